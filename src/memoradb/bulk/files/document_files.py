"""Find the documents in a folder."""

from __future__ import annotations

import os
from typing import Final

from memoradb.core.errors import ArgumentError

from .file_groups import FORMATS, ending_of, is_visible, listing

ENDINGS: Final = (".md", ".markdown", ".txt", ".pdf", ".docx", ".html", ".htm")
TABLES: Final = ("documents", "passages")
"""The tables of a folder. A plan names them like files in it."""


def _files_in(folder: str) -> list[str]:
    """Return the paths of the visible files, from the folder. Unlike among tables, a name may begin with ``_``."""
    _, names = listing(folder)
    return sorted(
        name for name in names if is_visible(name.replace("_", "-")) and "node_modules" not in name.split(os.sep)
    )


def documents_in(folder: str) -> tuple[list[str], list[str]]:
    """Return the paths of the documents and of the other files from a folder, or raise ``ArgumentError``."""
    if not os.path.isdir(folder):
        raise ArgumentError(f"There is no folder {folder}.")
    names = _files_in(folder)
    documents = [name for name in names if name.lower().endswith(ENDINGS)]
    return documents, sorted(set(names).difference(documents))


def holds_only_documents(path: str) -> bool:
    """Return whether a path is a folder with documents and no tables. Text files alone may be either."""
    names = _files_in(path) if os.path.isdir(path) else []
    endings = set(map(ending_of, names))
    return endings.isdisjoint(FORMATS) and any(
        name.lower().endswith(ENDINGS) and ending_of(name) != ".txt" and name != "README.md" for name in names
    )
