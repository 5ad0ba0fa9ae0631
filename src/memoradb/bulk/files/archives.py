"""Treat a zip archive as a folder, so that ``data.zip/people.csv`` names a member. Nothing is extracted."""

from __future__ import annotations

import os
import re
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager

from memoradb.core.errors import ArgumentError


def split_archive(path: str) -> tuple[str, str] | None:
    """Return the archive that a path leads into, and the rest of the path, which may be empty."""
    for found in re.finditer(r"(?i)\.zip(?=[/\\]|$)", path):
        if os.path.isfile(path[: found.end()]):
            return path[: found.end()], path[found.end() + 1 :].replace(os.sep, "/")
    return None


@contextmanager
def open_archive(path: str) -> Iterator[zipfile.ZipFile]:
    """Open an archive, translating errors to ``ArgumentError``. Open members stay readable after the block."""
    try:
        with zipfile.ZipFile(path) as archive:
            yield archive
    except (zipfile.BadZipFile, OSError, KeyError, RuntimeError) as error:
        raise ArgumentError(f"{path} cannot be read: {error}.") from error
