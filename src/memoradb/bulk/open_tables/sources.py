"""Find the Parquet files that a path, folder or pattern names, on a disk or in an object store."""

from __future__ import annotations

import io
import os
import re
from fnmatch import fnmatchcase
from typing import Any, Final

from memoradb.backup.object_store import ObjectStore
from memoradb.core.errors import ArgumentError

from ..file_groups import data_files, files_at

_MARKERS: Final = {
    "_temporary": "is still being written, or its job has failed",
    "_delta_log": "is a Delta table, whose files also hold deleted rows",
    ".hoodie": "is a Hudi table, whose files also hold deleted rows",
    "metadata": "is an Iceberg table, whose files also hold deleted rows",
}
"""The folders which show that the files beside them are not simply the rows of a table."""


def files_of(source: str) -> dict[str, tuple[int, str]]:
    """Return the size of each file, and a text that changes when it is written. ``source`` is absolute, or a URL.

    Raises:
        ArgumentError: there is no such file, or the folder is no plain and complete table.
    """
    found = _local(source) if os.path.isabs(source) else _remote(source)
    if not found:
        raise ArgumentError(f"There is no file {source}.")
    return found


def _refuse_marked(source: str, names: set[str]) -> None:
    for marker in sorted(names.intersection(_MARKERS)):
        raise ArgumentError(f"{source} {_MARKERS[marker]}: it holds `{marker}`.", hint="Write it as plain Parquet.")


def _local(source: str) -> dict[str, tuple[int, str]]:
    try:
        if os.path.isdir(source):
            _refuse_marked(source, set(os.listdir(source)))
        stats = {path: os.stat(path) for path in files_at(source) if os.path.isfile(path)}
    except OSError as error:
        raise ArgumentError(f"{source} cannot be read: {error}.") from error
    return {path: (stat.st_size, str(stat.st_mtime_ns)) for path, stat in stats.items()}


def _remote(source: str) -> dict[str, tuple[int, str]]:
    bucket, pattern = _split(source)
    store, parts = ObjectStore(bucket), pattern.split("/") if pattern else []
    folder = re.sub(r"/?[^/]*[*\[].*", "", pattern)
    listed = store.stat(folder) or store.stat(folder.rpartition("/")[0])  # the second finds a single object
    below = {name: "/".join(name.split("/")[len(parts) :]) for name in listed if _matches(name.split("/"), parts)}
    _refuse_marked(source, {rest.partition("/")[0] for rest in below.values()})
    inner = data_files("", [rest for rest in below.values() if rest])
    names = sorted(name for name, rest in below.items() if not rest or rest in inner)
    # Some writers mark each folder with an empty object.
    return {f"{bucket}/{name}": (listed[name].size, _tag(listed[name].version)) for name in names if listed[name].size}


def _tag(version: Any) -> str:
    tag, modified = version
    return tag or modified.isoformat()


def _matches(name: list[str], pattern: list[str]) -> bool:
    """Return whether an object, or a folder above it, matches a pattern as in a shell."""
    return len(name) >= len(pattern) and all(
        one == part or (fnmatchcase(one, part) and not re.fullmatch(r"[._][^=]*", one))
        for one, part in zip(name, pattern, strict=False)
    )


def _split(url: str) -> tuple[str, str]:
    scheme, _, rest = url.partition("://")
    bucket, _, name = rest.partition("/")
    return f"{scheme}://{bucket}", name


class RemoteFiles:
    """Opens objects for reading in ranges, with one client for each bucket."""

    def __init__(self) -> None:
        self._stores: dict[str, ObjectStore] = {}

    def open(self, url: str, size: int) -> io.RawIOBase:
        """Return a file that can seek."""
        return _Object(*self._place(url), size)

    def size(self, url: str) -> int:
        """Return the bytes of an object."""
        store, name = self._place(url)
        return store.size(name)

    def _place(self, url: str) -> tuple[ObjectStore, str]:
        bucket, name = _split(url)
        if bucket not in self._stores:
            self._stores[bucket] = ObjectStore(bucket)
        return self._stores[bucket], name


class _Object(io.RawIOBase):
    def __init__(self, store: ObjectStore, name: str, size: int) -> None:
        self._store, self._name, self._size, self._position = store, name, size, 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        self._position = (0, self._position, self._size)[whence] + offset
        return self._position

    def readinto(self, buffer: Any) -> int:
        stop = min(self._size, self._position + len(buffer))
        data = self._store.read_range(self._name, self._position, stop) if stop > self._position else b""
        buffer[: len(data)] = data
        self._position += len(data)
        return len(data)
