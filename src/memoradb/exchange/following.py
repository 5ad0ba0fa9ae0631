"""Bring a store up to date with the instruction and memory files in the assistants' home folders."""

from __future__ import annotations

import os
from collections.abc import Collection
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from memoradb.memory.attribute import HasMemory
from memoradb.memory.operations.transfer import adopted, end_documents
from memoradb.memory.transfer.assistant_homes import Homes
from memoradb.memory.transfer.declarations import Document

from . import history
from .formats.documents import Reading
from .importing import Import


class _Following(Import):
    """An import that notes which files have nothing left."""

    def __init__(self, db: HasMemory, reading: Reading) -> None:
        super().__init__(db, reading, lambda *_: None)
        self.emptied: list[str] = []

    def add_document(self, document: Document, place: str, left_out: list[Any]) -> None:
        if document["id"] and not document["items"]:
            self.emptied.append(document["id"])
        super().add_document(document, place, left_out)


def read_changed(
    db: HasMemory, reading: Reading, homes: Homes, changed: Collection[str], gone: Collection[str]
) -> None:
    """Import the files with these real paths again, and end the lines of those that are gone or empty.

    They are read as parts of the same sources as by ``memoradb memory import --assistants``.
    """
    reading.has_file, reading.homes = changed.__contains__, homes
    following = _Following(db, reading)
    in_folders = [file for file in homes.files() if os.path.realpath(file) in changed]
    for source in history.file_sources(homes):
        if any(file.is_relative_to(source) for file in in_folders):
            following.run(source)
    ids = following.emptied + [id for path, id in imported_paths(db, reading.space).items() if path in gone]
    if ids:
        reading.report.memories["ended"] += db.memory.run(end_documents, {"ids": ids, "space": reading.space}).ended


def imported_paths(db: HasMemory, space: str | None) -> dict[str, str]:
    """Return the ids of the documents that came from files, by path."""
    documents = db.memory.run(adopted, {"space": space})
    return {unquote(one.path, errors="surrogateescape"): one.id for one in documents if one.path}


def deleted_before(db: HasMemory, homes: Homes, space: str | None) -> set[str]:
    """Return the files that were imported from the assistants' folders, and are no longer there."""
    folders = [home.resolve() for home in homes if home.is_dir()]
    missing = (path for path in imported_paths(db, space) if not os.path.lexists(path))
    return {path for path in missing if any(map(Path(path).is_relative_to, folders))}
