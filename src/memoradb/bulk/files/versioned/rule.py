"""The rule for imports and open tables: a file below a versioned table counts only if the table's metadata lists it.

It looks for metadata in the folders above each file, and replaces a table's files by those that ``deltalake`` or
PyIceberg lists. A pattern or a partition's folder gives the current files that it covers, and a missing file is an
error.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Hashable
from functools import cache, lru_cache
from typing import Final

from memoradb.core.errors import ArgumentError

from . import delta, iceberg
from .stores import Store, ancestors, joined, refuse_archived
from .table_files import TableFile

_HUDI: Final = ".hoodie"

_TABLES_CACHED_MAX: Final = 32
"""Tables whose lists of files are kept. Without them, each query and each file that a shell names would read a log."""


def current_files(store: Store, source: str, matches: Collection[str], files: Collection[str]) -> list[str]:
    """Replace the files that lie in Delta or Iceberg tables by the current ones, each as a ``TableFile``.

    Args:
        store: the place of all paths.
        source: the path or pattern that the user gave. It may name a metadata file of Iceberg, to choose a version.
        matches: the files and folders that it names.
        files: the data files in these.

    Raises:
        ArgumentError: a table cannot be read or lacks a file, or ``source`` covers none of its current files.
        MissingExtra: the library for a table's format is not installed.
    """
    source_path = store.spellings(source)[0]
    if root := iceberg.root_of(source_path):
        refuse_archived(root)
        listed = iceberg.read_files(store, root, os.path.basename(source_path))
        _require_files(store, listed)
        current, roots = [*listed], [root]
    else:
        current, roots = _without_superseded(store, matches, files, is_pattern=source not in matches)
    if roots and not current:
        hint = "Name the table's folder. If you did, the table is empty."
        raise ArgumentError(f"{source} holds no current rows of the table {roots[0]}.", hint=hint)
    return [*current]


def _without_superseded(
    store: Store, matches: Collection[str], files: Collection[str], is_pattern: bool
) -> tuple[list[str], list[str]]:
    """Return the current files, and the folders of the tables that were met."""

    @cache
    def marker_in(folder: str) -> str | None:
        return _marker_in(store, folder)

    markers: dict[str, str] = {}
    covered: set[str] = set()
    current: list[str] = []
    listed = set(files)
    for path in dict.fromkeys((*files, *matches)):
        spellings = store.spellings(path)
        covered.update(spellings)
        above = (folder for spelling in spellings for folder in ancestors(spelling))
        if path in listed:  # a file holds no markers, and each look may be a request
            above = (folder for folder in above if folder not in spellings)
        for folder in above:
            if marker := marker_in(folder):
                markers[folder] = marker
                break
        else:
            if path in listed:
                current.append(path)
    for root, marker in markers.items():
        table = _table_files(store, root, marker)
        if covered.isdisjoint(ancestors(root)):
            part = [file for file in table if not covered.isdisjoint(ancestors(file))]
            # A pattern cannot match a missing file, and would silently lose its rows.
            _require_files(store, table if is_pattern else part)
            current += part
        else:
            _require_files(store, table)
            current += table
    return current, list(markers)


def _marker_in(store: Store, folder: str) -> str | None:
    """Return the name of the folder of metadata that makes a folder a versioned table."""
    for marker in (_HUDI, delta.LOG):
        if store.has_folder(joined(folder, marker)):
            return marker
    if any(map(iceberg.METADATA_FILE.fullmatch, store.entries(joined(folder, iceberg.FOLDER)))):
        return iceberg.FOLDER
    return None


def _table_files(store: Store, root: str, marker: str) -> list[TableFile]:
    if marker == _HUDI:
        hint = "Write its current rows as plain Parquet, Delta or Iceberg."
        raise ArgumentError(f"{root} is a Hudi table, whose files also hold deleted rows.", hint=hint)
    refuse_archived(root)
    listing = frozenset(store.entries(joined(root, marker)).items())
    slot = _cache_slot(root, listing)
    if not slot:
        read_files = delta.read_files if marker == delta.LOG else iceberg.read_files
        slot.append(read_files(store, root))
    return slot[0]


@lru_cache(maxsize=_TABLES_CACHED_MAX)
def _cache_slot(root: str, listing: Hashable) -> list[list[TableFile]]:
    """Return the place for the files of a table whose metadata has this listing. The store is no part of the key."""
    return []


def _require_files(store: Store, files: Collection[TableFile]) -> None:
    for file in files:
        if not store.has_file(file):
            hint = "Restore the file, or repair the table with the tool that made it."
            raise ArgumentError(f"The table {file.version.root} lists {file}, which is missing.", hint=hint)
