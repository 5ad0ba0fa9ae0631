"""Resolve an import's file arguments, or an exported directory, into groups of files."""

from __future__ import annotations

import fnmatch
import glob
import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

from memoradb.core.errors import ArgumentError, ConfigurationError

from .archives import open_archive, split_archive
from .blocks import read_blocks, size_of
from .foreign import refuse_ending, refuse_folder
from .frames import is_frame
from .workbooks import ENDINGS, sheet_paths, skipped_sheets, split_workbook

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
_BY_NAME: Final = "Name each file, or pass them as --nodes LABEL=PATH and --relationships TYPE=PATH."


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
    """Return a file's ending in lower case, ignoring ``.gz``. A sheet has that of its workbook."""
    path = (split_workbook(path) or (path,))[0]
    return os.path.splitext(path.lower().removesuffix(".gz"))[1]


def files_at(path: str) -> list[str]:
    """Expand a folder, archive, workbook or pattern to its files: headers first, then in the order of their numbers.

    Raises:
        ArgumentError: a folder or archive has no data, or the file needs another tool.
    """
    if book := split_workbook(path):
        return [path] if book[1] else sheet_paths(path)
    if member := split_archive(path):
        with open_archive(member[0]) as archive:
            names = [name for name in archive.namelist() if not name.endswith("/")]
        if member[1] in names:
            return [path]
        inner = member[1].rstrip("/") or "*"
        found = data_files(member[0], [*fnmatch.filter(names, inner), *fnmatch.filter(names, f"{inner}/*")])
    elif os.path.isdir(path):
        names = glob.glob("**", root_dir=path, recursive=True)
        found = data_files(path, [name for name in names if os.path.isfile(os.path.join(path, name))])
    elif not os.path.lexists(path) and (matches := _matches(path)):
        found = {file for match in matches for file in files_at(match)}
    else:
        refuse_ending(path, ending_of(path))
        return [path]
    if not found:
        raise ArgumentError(f"{path} holds no files to import.")
    refuse_folder(path, set(map(os.path.basename, found)))
    if len(endings := set(map(ending_of, found))) == 1:
        refuse_ending(path, endings.pop())
    if book := next((file for file in found if file.lower().endswith(ENDINGS)), None):
        raise ArgumentError(f"{path} holds the workbook {book}.", hint="Name each file, and unpack archives first.")
    return sorted(found, key=_order)


def data_files(folder: str, names: Sequence[str]) -> set[str]:
    """Drop markers such as ``_SUCCESS``, and files of no known format if there are others."""
    visible = [name for name in names if not re.search(r"(^|[/\\])[._][^=/\\]*([/\\]|$)", name)]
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


def _order(path: str) -> tuple[bool, bool, str, str]:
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
    elif re.fullmatch(r"(Sheet|Tabelle|Feuil|Hoja|Blad|Foglio) ?1?", name):
        name = os.path.splitext(os.path.basename(book[0]))[0]
    return "".join(word[0].upper() + word[1:] for word in re.findall(r"[^\W_]+", name)) or "Row"


def _named_groups(paths: Sequence[str], notes: list[str]) -> tuple[list[Any], list[Any]]:
    """Make a group of each file or sheet, named after it unless its header or an export names the rows."""
    nodes: list[Any] = []
    relationships: list[Any] = []
    for path in paths:
        if (book := split_workbook(path)) and not book[1]:
            notes += skipped_sheets(path)
        for file in files_at(path):
            header = b""
            if FORMATS.get(ending_of(file), "csv") == "csv":
                header = next((block.data for block in read_blocks(file, len, size=4096)), b"").partition(b"\n")[0]
            name, label = os.path.basename(file), label_of(file)
            is_named = name.startswith((NODES, RELATIONSHIPS)) or re.search(rb":LABEL|:TYPE|\b_labels|~label", header)
            if name.startswith(RELATIONSHIPS) or re.search(rb":START_ID|~from", header):
                relationships.append(file if is_named else {label.upper(): file})
            elif is_named:
                nodes.append(file)
            else:
                nodes.append({label: file})
                notes.append(f"{file}: each row is a node with the label `{label}` (--nodes LABEL=FILE sets this)")
    return nodes, relationships


def groups_in(
    directory: Any, endings: Sequence[str], nodes: FileGroups, relationships: FileGroups, notes: list[str]
) -> tuple[list[Any], list[Any]]:
    """Return the groups of nodes and of relationships in an exported directory, or in one or more files.

    Raises:
        ArgumentError: the directory is unreadable or has no matching files.
        ConfigurationError: ``nodes`` or ``relationships`` is given as well.
    """
    if nodes is not None or relationships is not None:
        raise ConfigurationError("Give a directory, or files of nodes and relationships, not both.")
    if is_frame(directory):
        raise ConfigurationError("A data frame has no name.", hint='Give it a label: nodes={"Person": frame}.')
    places = [os.fspath(path) for path in ([directory] if isinstance(directory, (str, os.PathLike)) else directory)]
    if len(places) != 1 or not is_folder(place := places[0]):
        if folder := next(filter(is_folder, places), None):
            raise ArgumentError(f"{folder} is a folder among other files.", hint=_BY_NAME)
        return _named_groups(places, notes)
    try:
        files = files_at(place) if split_archive(place) else [os.path.join(place, n) for n in os.listdir(place)]
    except OSError as error:
        raise ArgumentError(f"{place} is not a directory that can be read: {error}.", hint=_BY_NAME) from error
    files = sorted(file for file in files if file.endswith(tuple(endings)))
    found = [[f for f in files if os.path.basename(f).startswith(kind)] for kind in (NODES, RELATIONSHIPS)]
    if not any(found):
        raise ArgumentError(
            f"{place} holds no files {NODES}* or {RELATIONSHIPS}* that end in {' or '.join(endings)}.",
            hint=_BY_NAME,
        )
    return found[0], found[1]


def is_folder(path: str) -> bool:
    """Return whether a path names a directory, a zip archive or a folder in one."""
    member = split_archive(path)
    return os.path.isdir(path) or (member is not None and ending_of(member[1]) not in FORMATS)
