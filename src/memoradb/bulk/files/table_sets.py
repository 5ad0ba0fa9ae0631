"""List the tables in files, workbooks and folders, for an import that is not told what each of them holds."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Sequence
from pathlib import PurePath
from typing import Any, Final

from memoradb.core.errors import ArgumentError, ConfigurationError

from ..values.frames import is_frame
from .addresses import is_database, not_alone
from .archives import split_archive
from .file_groups import (
    FORMATS,
    NODES,
    RELATIONSHIPS,
    FileGroups,
    ending_of,
    file_groups,
    files_at,
    is_folder,
    is_visible,
    label_for,
    label_of,
    listing,
    part_order,
)
from .foreign import refuse_exported_tables
from .text_blocks import peek, size_of
from .versioned.rule import current_files
from .versioned.stores import DISK, ancestors
from .versioned.table_files import TableFile
from .workbooks import ENDINGS, skipped_sheets, split_workbook

_EXPORTED: Final = (".csv", ".csv.gz", ".parquet", ".arrow", ".feather")
_PART: Final = re.compile(r"(?i)(?:part-\d.*|(?:data_|part_?|chunk_?)?\d+(?:_\d+)?|header)\.[a-z.]+")
"""The names that Spark, DuckDB, Hive and people give to the files of one table."""
_SHOWN_MAX: Final = 5
"""Files that a note names."""


def groups_in(
    directory: Any, forms: Collection[str], nodes: FileGroups, relationships: FileGroups, notes: list[str]
) -> tuple[list[Any], list[Any], list[str]]:
    """Add the tables at one or more paths to the groups of nodes and of relationships, unless these have them.

    A table whose name or header does not say what it holds joins the nodes, and its first file the third list.

    Raises:
        ArgumentError: a folder has no files of these formats.
    """
    if is_frame(directory):
        raise ConfigurationError("A data frame has no name.", hint='Give it a label: nodes={"Person": frame}.')
    given = [[{":".join(names): files} for names, files in file_groups(side, True)] for side in (nodes, relationships)]
    taken = {
        os.path.abspath(file)
        for _, files in file_groups([*given[0], *given[1]], True)
        for file in files
        if not is_frame(file)
    }
    found: tuple[list[Any], list[Any], list[str]] = [], [], []
    for path in [directory] if isinstance(directory, (str, os.PathLike)) else directory:
        for label, files in tables_at(os.fspath(path), forms, notes):
            if not (files := [file for file in files if os.path.abspath(file) not in taken]):
                continue
            name, header = os.path.basename(files[0]), ""
            if FORMATS.get(ending_of(files[0]), "csv") == "csv" and not name.startswith((NODES, RELATIONSHIPS)):
                header = peek(files[0], 4096).partition("\n")[0]
            is_named = name.startswith((NODES, RELATIONSHIPS)) or re.search(r":LABEL|:TYPE|\b_labels|~label", header)
            if name.startswith(RELATIONSHIPS) or re.search(r":START_ID|~from", header):
                found[1].append(files if is_named else {label.upper(): files})
            elif is_named:
                found[0].append(files)
            else:
                found[0].append({label: files})
                found[2].append(files[0])
    return found[0] + given[0], found[1] + given[1], found[2]


def tables_at(path: str, forms: Collection[str], notes: list[str]) -> list[tuple[str, list[str]]]:
    """Return the label and the files of each table at a path. Of a folder, only files of these formats count."""
    if is_database(path):
        raise not_alone(path)
    if not is_folder(path):
        if (book := split_workbook(path)) and not book[1]:
            notes += skipped_sheets(path)
        places: dict[str, list[str]] = {}
        for file in files_at(path):
            places.setdefault(file.version.root if isinstance(file, TableFile) else file, []).append(file)
        return [(_label_at(place, files), files) for place, files in places.items()]
    folder, names = listing(path)
    visible = [os.path.join(folder, name) for name in names if is_visible(name)]
    books = [file for file in visible if file.lower().endswith(ENDINGS) and os.path.isfile(file)]
    # ``files_at`` refuses what needs another tool, and takes any ending if none is known.
    reads_tables = "parquet" in forms
    if books:
        known = [file for file in visible if ending_of(file) in FORMATS]
        if reads_tables:
            known = current_files(DISK, path, [path], known)
    else:
        known = files_at(path, reads_tables)
    roots = {file.version.root for file in known if isinstance(file, TableFile)}
    for root in roots.difference(ancestors(os.path.abspath(path))):
        refuse_exported_tables(path, root)
    wanted = [
        file for file in known if FORMATS.get(ending_of(file)) in (*forms, None) and (file in books or size_of(file))
    ]
    tables = _exported(path, wanted) or _outermost(sorted(wanted))
    if not tables:
        raise ArgumentError(f"{path} holds no files to import as {' or '.join(forms)}.")
    unread = set(visible).difference(*tables.values())
    roots_read = roots.intersection(tables)
    if others := sorted(file for file in unread if roots_read.isdisjoint(ancestors(os.path.abspath(file)))):
        shown = ", ".join(os.path.relpath(file, path) for file in others[:_SHOWN_MAX])
        more = f" and {len(others) - _SHOWN_MAX:,} more" if others[_SHOWN_MAX:] else ""
        notes.append(f"{path}: left out {shown}{more}; name a table's file to import it")
    found: list[tuple[str, list[str]]] = []
    for place, files in tables.items():
        if place in books:
            found += tables_at(place, forms, notes)
        else:
            found.append((_label_at(place, files), sorted(files, key=part_order)))
    return found


def _label_at(place: str, files: Sequence[str]) -> str:
    """Return the label for a table that is one file, or a folder."""
    return label_of(place) if place in files else label_for(PurePath(os.path.abspath(place)).stem)


def _exported(path: str, files: Sequence[str]) -> dict[str, list[str]]:
    """Return the files that an export wrote into a folder, each as a table."""
    near = [file for file in files if split_archive(path) or len(PurePath(os.path.relpath(file, path)).parts) == 1]
    ours = (file for file in near if os.path.basename(file).startswith((NODES, RELATIONSHIPS)))
    return {file: [file] for file in sorted(ours) if file.endswith(_EXPORTED)}


def _outermost(files: Sequence[str]) -> dict[str, list[str]]:
    """Group files by their table: the file itself, or the folder of its parts. Deeper folders often hold old copies."""
    tables: dict[str, list[str]] = {}
    for file in files:
        place, folder = file, os.path.dirname(file)
        if _PART.fullmatch(os.path.basename(file)) and ending_of(file) not in ENDINGS:
            place = folder
        while FORMATS.get(ending_of(file)) != "csv" and "=" in os.path.basename(folder):  # see ``partitions``
            place = folder = os.path.dirname(folder)
        if isinstance(file, TableFile):
            place = file.version.root
        tables.setdefault(place, []).append(file)
    depths = {place: len(PurePath(os.path.abspath(place)).parts) for place in tables}
    # Parts that lie beside whole tables are no nearer than these.
    beside = {place for place in tables if any(os.path.dirname(other) == place != other for other in tables)}
    nearest = min((depth + (place in beside) for place, depth in depths.items()), default=0)
    return {place: files for place, files in tables.items() if depths[place] <= nearest}
