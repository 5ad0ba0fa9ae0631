"""Read the notes that imports left up to 0.9.0. They tell of files and progress, but not of what was made."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any, NamedTuple

from memoradb.core.encoding.codec import digest
from memoradb.storage.source_notes import OLD_FILE_NOTE, OLD_PATHS_NOTE, OLD_PROGRESS_NOTE

from ..files.addresses import canonical, is_database
from ..files.identity import file_identity, hash_of
from ..files.urls import is_url
from ..files.versioned.table_files import TableFile
from .ledger import Progress
from .versions import Version


class OldImport(NamedTuple):
    """An import of the same files by the same plan."""

    progress: Progress
    nodes: int
    is_finished: bool
    notes: list[str]
    """The names of its notes."""


def old_import(notes: Mapping[str, Any], version: Version) -> OldImport | None:
    """Return what an earlier release has done with this version of a source."""
    hashed = hash_of(version.identity)
    if (note := notes.get(OLD_PROGRESS_NOTE + hashed)) is None:
        return None
    parts, relationship_parts, nodes, _, _, _, is_finished, *later = note  # each release has added some
    progress = Progress(tuple(tuple(map(tuple, runs)) for runs in parts), relationship_parts, *later[:3])
    names = [name for name in (OLD_PROGRESS_NOTE + hashed, OLD_PATHS_NOTE + hashed) if name in notes]
    return OldImport(progress, nodes, is_finished, names)


def old_file(notes: Mapping[str, Any], version: Version) -> str | None:
    """Return one of a source's files of which an earlier release has loaded some rows or all."""
    if not any(name.startswith((OLD_FILE_NOTE, OLD_PATHS_NOTE)) for name in notes):
        return None
    unfinished = {path for name, paths in notes.items() if name.startswith(OLD_PATHS_NOTE) for path in paths}
    for file in version.files:
        path = file.version.root if isinstance(file, TableFile) else file
        content = [canonical(file)] if is_database(file) else file_identity(file)[1:]
        hashed = digest(os.fsencode(path if is_url(path) else os.path.abspath(path))).hex()[:16]
        if hashed in unfinished or OLD_FILE_NOTE + hash_of(content) in notes:
            return file
    return None
