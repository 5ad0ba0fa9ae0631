"""Resolve an import's file arguments, or an exported directory, into groups of files."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any, Final

from memoradb.core.errors import ArgumentError, ConfigurationError

FileGroups = Mapping[str, Any] | Sequence[Any] | str | os.PathLike[str] | None
"""One path, a sequence of groups, or a mapping from labels or type to the files of a group."""

NODES: Final = "nodes-"
RELATIONSHIPS: Final = "relationships-"
"""File name prefixes in an exported directory."""


def file_groups(given: FileGroups) -> list[tuple[tuple[str, ...], list[str]]]:
    """Return (labels or type, files) for each group.

    Raises:
        ConfigurationError: a group is neither a path nor a list of paths.

    >>> file_groups({"Person:Actor": ["a.csv", "b.csv"]}), file_groups(["c.csv", "d.csv"])
    ([(('Person', 'Actor'), ['a.csv', 'b.csv'])], [((), ['c.csv']), ((), ['d.csv'])])
    """
    if given is None:
        return []
    if isinstance(given, (str, os.PathLike)):
        return [((), [os.fspath(given)])]
    if isinstance(given, Mapping):
        return [(tuple(part for part in names.split(":") if part), paths_of(files)) for names, files in given.items()]
    groups: list[tuple[tuple[str, ...], list[str]]] = []
    for item in given:
        if isinstance(item, (str, os.PathLike, Mapping)):
            groups.extend(file_groups(item))
        else:
            groups.append(((), paths_of(item)))
    return groups


def paths_of(given: object) -> list[str]:
    """Convert a path or a non-empty sequence of paths to a list of strings, or raise ``ConfigurationError``."""
    if isinstance(given, (str, os.PathLike)):
        return [os.fspath(given)]
    if isinstance(given, Sequence) and given and all(isinstance(p, (str, os.PathLike)) for p in given):
        return [os.fspath(path) for path in given]
    raise ConfigurationError(f"Files are given as a path or a list of paths, not as {given!r}.")


def groups_in(
    directory: str | os.PathLike[str], endings: Sequence[str], nodes: FileGroups, relationships: FileGroups
) -> tuple[list[str], list[str]]:
    """Return the node files and the relationship files in an exported directory.

    Raises:
        ArgumentError: the directory is unreadable or has no matching files.
        ConfigurationError: ``nodes`` or ``relationships`` is given as well.
    """
    if nodes is not None or relationships is not None:
        raise ConfigurationError("Give a directory, or files of nodes and relationships, not both.")
    place = os.fspath(directory)
    try:
        names = sorted(name for name in os.listdir(place) if name.endswith(tuple(endings)))
    except OSError as error:
        raise ArgumentError(f"{place} is not a directory that can be read: {error}.") from error
    found = [[os.path.join(place, n) for n in names if n.startswith(kind)] for kind in (NODES, RELATIONSHIPS)]
    if not any(found):
        raise ArgumentError(
            f"{place} holds no files {NODES}* or {RELATIONSHIPS}* that end in {' or '.join(endings)}.",
            hint="That is how an export calls them; give files of other names as `nodes` and `relationships`.",
        )
    return found[0], found[1]
