"""What the readers of a table's metadata need of the place that holds it."""

from __future__ import annotations

import os
import re
from collections.abc import Hashable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, Protocol

from memoradb.core.errors import ArgumentError

from ..archives import open_archive, split_archive


class Store(Protocol):
    """A disk, an archive or a bucket. Paths are absolute, or URLs."""

    def spellings(self, path: str) -> Sequence[str]:
        """Return the absolute form of a path, and then the one without symbolic links if that differs."""
        ...

    def located(self, location: str) -> str:
        """Return the path for a location in a table's metadata, which may be spelled as for Hadoop."""
        ...

    def has_folder(self, path: str) -> bool:
        """Return whether a folder exists. One that may not be looked for does not."""
        ...

    def has_file(self, path: str) -> bool: ...

    def entries(self, folder: str) -> Mapping[str, Hashable]:
        """Return the names in a folder, each with a value that changes when it is written; none if it is forbidden."""
        ...

    def read(self, path: str) -> bytes:
        """Return the contents of a file. Raise ``FileNotFoundError`` if it is missing."""
        ...


def ancestors(path: str) -> Iterator[str]:
    """Yield a path and the folders above it, nearest first.

    >>> list(ancestors("s3://bucket/a/b"))
    ['s3://bucket/a/b', 's3://bucket/a', 's3://bucket']
    """
    while True:
        yield path
        parent = os.path.dirname(path)
        if parent == path or ("://" in path and "://" not in parent):
            return
        path = parent


def joined(folder: str, name: str) -> str:
    """Return the path of a name below a folder or URL. The parts of the name are separated by slashes."""
    if "://" in folder:
        return f"{folder}/{name}"
    return os.path.normpath(os.path.join(folder, name))


class _Disk:
    """The file system. A zip archive counts as a folder whose tables are found, but cannot be read."""

    def spellings(self, path: str) -> Sequence[str]:
        return list(dict.fromkeys((os.path.abspath(path), os.path.realpath(path))))

    def located(self, location: str) -> str:
        return re.sub(r"\Afile:(//)?", "", location)

    def has_folder(self, path: str) -> bool:
        return os.path.isdir(path) or bool(_archived_entries(path))

    def has_file(self, path: str) -> bool:
        return os.path.isfile(path)

    def entries(self, folder: str) -> Mapping[str, Hashable]:
        try:
            names = os.listdir(folder)
        except OSError:
            return _archived_entries(folder)
        return {name: file_stamp(os.path.join(folder, name)) for name in names}

    def read(self, path: str) -> bytes:
        return Path(path).read_bytes()


def file_stamp(path: str) -> Hashable:
    """Return a value that changes when a local file is written, or None if there is no such file."""
    try:
        stat = os.stat(path)
    except OSError:
        return None
    return stat.st_size, stat.st_mtime_ns


def _archived_entries(folder: str) -> Mapping[str, Hashable]:
    member = split_archive(folder)
    if member is None:
        return {}
    prefix = f"{member[1]}/"
    with open_archive(member[0]) as archive:
        return {name.removeprefix(prefix): None for name in archive.namelist() if name.startswith(prefix)}


def refuse_archived(root: str) -> None:
    """Raise ``ArgumentError`` if a table lies in a zip archive."""
    if split_archive(root):
        raise ArgumentError(f"{root} is a Delta or Iceberg table in an archive.", hint="Unpack it first.")


DISK: Final[Store] = _Disk()
