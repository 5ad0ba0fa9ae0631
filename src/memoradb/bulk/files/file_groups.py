"""Resolve an import's file arguments into groups of files."""

from __future__ import annotations

import fnmatch
import glob
import os
import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from memoradb.core.errors import ArgumentError, ConfigurationError

from ..values.frames import is_frame
from .archives import open_archive, split_archive
from .foreign import refuse_ending, refuse_folder
from .text_blocks import size_of
from .versioned.rule import current_files
from .versioned.stores import DISK
from .versioned.table_files import TableFile
from .workbooks import ENDINGS, sheet_paths, split_workbook, takes_book_name

FileGroups = Mapping[str, Any] | Sequence[Any] | str | os.PathLike[str] | None
"""One path, a sequence of groups, or a mapping from labels or type to the files of a group."""

NODES: Final = "nodes-"
RELATIONSHIPS: Final = "relationships-"
"""File name prefixes in an exported directory."""
FORMATS: Final = {
    **dict.fromkeys((".csv", ".tsv", ".tab", ".psv", *ENDINGS), "csv"),
    ".parquet": "parquet",
    **dict.fromkeys((".arrow", ".feather"), "arrow"),
    **dict.fromkeys((".jsonl", ".ndjson", ".json"), "jsonl"),
    **dict.fromkeys((".graphml", ".xml"), "graphml"),
}
"""The format of each file ending."""


def file_groups(given: FileGroups, frames: bool = False) -> list[tuple[tuple[str, ...], list[str]]]:
    """Return (labels or type, files) for each group. With ``frames``, a data frame may replace a file.

    Raises:
        ConfigurationError: a group is neither a path nor a list of paths.

    >>> file_groups({"Person:Actor": ["a.csv", "b.csv"]}), file_groups(["c.csv", "d.csv"])
    ([(('Person', 'Actor'), ['a.csv', 'b.csv'])], [((), ['c.csv']), ((), ['d.csv'])])
    """
    if given is None:
        return []
    if isinstance(given, (str, os.PathLike)) or is_frame(given):
        return [((), paths_of(given, frames))]
    if isinstance(given, Mapping):
        return [
            (tuple(part for part in names.split(":") if part), paths_of(files, frames))
            for names, files in given.items()
        ]
    groups: list[tuple[tuple[str, ...], list[str]]] = []
    for item in given:
        if isinstance(item, (str, os.PathLike, Mapping)):
            groups.extend(file_groups(item, frames))
        else:
            groups.append(((), paths_of(item, frames)))
    return groups


def paths_of(given: object, frames: bool = False) -> list[Any]:
    """Expand a path or a non-empty sequence of paths to files, or raise ``ConfigurationError``."""
    found: list[Any] = []
    for item in given if isinstance(given, Sequence) and not isinstance(given, str) and given else [given]:
        if isinstance(item, (str, os.PathLike)):
            found += files_at(os.fspath(item))
        elif frames and is_frame(item):
            found.append(item)
        else:
            hint = "import_tables takes data frames." if is_frame(item) else None
            raise ConfigurationError(f"Files are given as a path or a list of paths, not as {given!r}.", hint=hint)
    return found


def ending_of(path: str) -> str:
    """Return a file's ending in lower case, ignoring ``.gz``. A sheet or a member has that of its file."""
    if isinstance(path, TableFile):  # Trino gives them no ending
        return ".parquet"
    path = (split_workbook(path) or split_object(path) or (path,))[0]
    return os.path.splitext(path.lower().removesuffix(".gz"))[1]


def files_at(path: str, reads_tables: bool = True) -> list[str]:
    """Expand a folder, archive, workbook or pattern to its files: headers first, then in the order of their numbers.

    Of a Delta or Iceberg table, only the current files count. A caller that reads no Parquet can turn that off.

    Raises:
        ArgumentError: a folder or archive has no data, or the file needs another tool.
    """
    if book := split_workbook(path):
        return [path] if book[1] else sheet_paths(path)
    if isinstance(path, TableFile) or split_object(path):
        return [path]
    matches, found = _expand(path, reads_tables)
    if found == {path}:
        if not _is_archived(path):
            refuse_ending(path, ending_of(path))
        return list(found)
    for match in filter(found.__contains__, matches):
        refuse_ending(match, ending_of(match))
    if not found:
        raise ArgumentError(f"{path} holds no files to import.")
    refuse_folder(path, set(map(os.path.basename, found)))
    if len(endings := set(map(ending_of, found))) == 1:
        refuse_ending(path, endings.pop())
    if book := next((file for file in found if file.lower().endswith(ENDINGS)), None):
        raise ArgumentError(f"{path} holds the workbook {book}.", hint="Name each file, and unpack archives first.")
    return sorted(found, key=part_order)


def covers_versioned_table(path: str) -> bool:
    """Return whether a file, folder or pattern covers files of a Delta or Iceberg table."""
    _, files = _expand(path, reads_tables=True)
    return any(isinstance(file, TableFile) for file in files)


def _expand(path: str, reads_tables: bool) -> tuple[list[str], set[str]]:
    """Return the files and folders that a path or pattern names, and the data files in these."""
    matches = [path]
    if not split_archive(path) and not os.path.lexists(path):
        matches = _matches(path) or matches
    found = {file for match in matches for file in _files_in(match)}
    if reads_tables and _may_be_table(path):
        found = set(current_files(DISK, path, matches, found))
    return matches, found


def _files_in(path: str) -> Collection[str]:
    """Return the data files in a folder or archive, the sheets of a workbook, or else the path itself."""
    if split_workbook(path):
        return sheet_paths(path)
    if os.path.isdir(path) or (split_archive(path) and not _is_archived(path)):
        return data_files(*listing(path))
    return [path]


def _may_be_table(path: str) -> bool:
    """Return false for a file of another format than Parquet, which is read even if it lies in a table's folder."""
    if FORMATS.get(ending_of(path), "parquet") == "parquet" or path.endswith(".metadata.json"):
        return True
    return not (os.path.isfile(path) or _is_archived(path))


def split_object(path: str) -> tuple[str, str] | None:
    """Return the JSON file that a path such as ``shop.json/orders`` leads into, and the member's name."""
    found = re.fullmatch(r"(?is)(.+?\.json(?:\.gz)?)[/\\](.+)", path)
    return (found[1], found[2]) if found and (os.path.isfile(found[1]) or _is_archived(found[1])) else None


def _is_archived(path: str) -> bool:
    if (member := split_archive(path)) is None or member[1].endswith("/"):
        return False
    with open_archive(member[0]) as archive:
        return member[1] in archive.namelist()


def listing(path: str) -> tuple[str, list[str]]:
    """Return a folder or an archive, and the names of the files in it that a path covers."""
    if member := split_archive(path):
        with open_archive(member[0]) as archive:
            names = [name for name in archive.namelist() if not name.endswith("/")]
        inner = member[1].rstrip("/") or "*"
        return member[0], [*fnmatch.filter(names, inner), *fnmatch.filter(names, f"{inner}/*")]
    names = [n for n in glob.glob("**", root_dir=path, recursive=True) if os.path.isfile(os.path.join(path, n))]
    # `memoradb import .` creates its database among the files.
    databases = tuple(name.removesuffix("memoradb.json") for name in names if name.endswith(f"{os.sep}memoradb.json"))
    return path, [name for name in names if not name.startswith(databases)]


def is_visible(name: str) -> bool:
    """Return whether a file in a folder is neither hidden, a marker such as ``_SUCCESS``, nor Excel's lock."""
    return not re.search(r"(^|[/\\])([._]|~\$)[^=/\\]*([/\\]|$)", name)


def data_files(folder: str, names: Sequence[str]) -> set[str]:
    """Keep the visible files, without those of no known format if there are others."""
    visible = list(filter(is_visible, names))
    known = [name for name in visible if ending_of(name) in FORMATS and ending_of(name) not in ENDINGS]
    return {os.path.join(folder, name) for name in known or visible}


def _matches(pattern: str) -> list[str]:
    """Match a shell pattern, or else a regular expression for the file name, as Neo4j's tool does."""
    found = glob.glob(pattern, recursive=True)
    folder, name = os.path.split(pattern)
    if not found and re.search(r"[*+\[\\]", name):
        with suppress(re.error, OSError):
            return [os.path.join(folder, file) for file in os.listdir(folder or ".") if re.fullmatch(name, file)]
    return found


def part_order(path: str) -> tuple[bool, bool, str, str]:
    """Return the key that sorts the files of a table: its header first, then by their numbers."""
    numbered = re.sub(r"\d+", lambda digits: digits[0].zfill(20), path)
    return not size_of(path), "header" not in os.path.basename(path).lower(), numbered, path


def label_of(path: str) -> str:
    """Return the label for a file or sheet: its name, with each word capitalised.

    >>> label_of("in/order_details (2).csv.gz")
    'OrderDetails'
    """
    name = os.path.basename(path)
    if (book := split_workbook(path)) is None:
        name = re.sub(r"(?i)( \(\d+\))?\.\w+(\.gz)?$", "", name)
    elif takes_book_name(*book):
        name = os.path.splitext(os.path.basename(book[0]))[0]
    return label_for(name)


def label_for(name: str) -> str:
    """Return a name with each word capitalised, and without anything between the words."""
    return "".join(word[0].upper() + word[1:] for word in re.findall(r"[^\W_]+", name)) or "Row"


def is_folder(path: str) -> bool:
    """Return whether a path names a directory, a zip archive or a folder in one."""
    member = split_archive(path)
    return os.path.isdir(path) or (member is not None and ending_of(path) not in FORMATS)
