"""Find the Parquet files that a path, folder or pattern names, on a disk or in an object store."""

from __future__ import annotations

import io
import os
import re
from collections.abc import Hashable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final

from memoradb.backup.object_store import ObjectStore
from memoradb.backup.target import Stat
from memoradb.core.errors import ArgumentError, BackupError

from ..files.file_groups import data_files, files_at
from ..files.versioned.rule import current_files
from ..files.versioned.stores import ancestors

_UNFINISHED: Final = "_temporary"
"""The folder in which Spark and Hadoop keep the files of a job until it succeeds."""


def files_of(source: str) -> dict[str, tuple[int, str]]:
    """Return the size of each file, and a text that changes when it is written. ``source`` is absolute, or a URL.

    The current files of a Delta or Iceberg table are given as ``TableFile``.

    Raises:
        ArgumentError: there is no such file, or the table is incomplete or cannot be read.
    """
    found = _local(source) if os.path.isabs(source) else _remote(source)
    if not found:
        raise ArgumentError(f"There is no file {source}.")
    return found


def _refuse_unfinished(source: str, names: set[str]) -> None:
    if _UNFINISHED in names:
        message = f"{source} is still being written, or its job has failed: it holds `{_UNFINISHED}`."
        raise ArgumentError(message, hint="Wait for the job, or run it again.")


def _local(source: str) -> dict[str, tuple[int, str]]:
    try:
        if os.path.isdir(source):
            _refuse_unfinished(source, set(os.listdir(source)))
        stats = {path: os.stat(path) for path in files_at(source) if os.path.isfile(path)}
    except OSError as error:
        raise ArgumentError(f"{source} cannot be read: {error}.") from error
    return {path: (stat.st_size, str(stat.st_mtime_ns)) for path, stat in stats.items()}


def _remote(source: str) -> dict[str, tuple[int, str]]:
    url, pattern = _split(source)
    bucket = _Bucket(url)
    parts = pattern.split("/") if pattern else []
    folder = re.sub(r"/?[^/]*[*\[].*", "", pattern)
    listed = bucket.list(folder) or bucket.list(folder.rpartition("/")[0])  # the second finds a single object
    below = {name: "/".join(name.split("/")[len(parts) :]) for name in listed if _matches(name.split("/"), parts)}
    _refuse_unfinished(source, {rest.partition("/")[0] for rest in below.values()})
    inner = data_files("", [rest for rest in below.values() if rest])
    # Some writers mark each folder with an empty object.
    files = [f"{url}/{name}" for name, rest in below.items() if (not rest or rest in inner) and listed[name].size]
    matches = {"/".join([url, *name.split("/")[: len(parts)]]) for name in below}
    stats = {file: bucket.stat(file) for file in sorted(current_files(bucket, source, matches, files))}
    return {file: (stat.size, _tag(stat.version)) for file, stat in stats.items()}


class _Bucket:
    """A ``versioned.stores.Store`` that lists each folder once, with all that is below it."""

    def __init__(self, url: str) -> None:
        self._url = url
        self._store = ObjectStore(url)
        self._listed: set[str] = set()
        self._folders: dict[str, dict[str, Stat]] = {}
        """The objects directly in each folder that was found, by the folder's URL."""

    def list(self, folder: str) -> dict[str, Stat]:
        """Return the objects below a folder, by their names in the bucket."""
        found = self._store.stat(folder)
        self._listed.add(f"{self._url}/{folder}".removesuffix("/"))
        for key, stat in found.items():
            parent, _, name = f"{self._url}/{key}".rpartition("/")
            if parent not in self._folders:
                for above in ancestors(parent):
                    self._folders.setdefault(above, {})
            self._folders[parent][name] = stat
        return found

    def stat(self, path: str) -> Stat:
        """Return what the listing says of an object that exists."""
        folder, _, name = path.rpartition("/")
        return self._folders[folder][name]

    def spellings(self, path: str) -> Sequence[str]:
        return [path]

    def located(self, location: str) -> str:
        location = re.sub(r"\As3[an]://", "s3://", location)
        return re.sub(r"\A(?:abfs|wasb)s?://([^@/]+)@[^/]+", r"az://\1", location)

    def has_folder(self, path: str) -> bool:
        self.entries(path)
        return path in self._folders

    def has_file(self, path: str) -> bool:
        folder, _, name = path.rpartition("/")
        return name in self.entries(folder)

    def entries(self, folder: str) -> Mapping[str, Hashable]:
        url, name = _split(folder)
        if url == self._url and self._listed.isdisjoint(ancestors(folder)):
            try:
                self.list(name)
            except BackupError as error:
                if " answered 403" not in error.message:  # rights often end at the table's own prefix
                    raise
        return self._folders.get(folder, {})

    def read(self, path: str) -> bytes:
        url, name = _split(path)
        data = self._store.read(name) if url == self._url else None
        if data is None:
            raise FileNotFoundError(f"{path} is missing")
        return data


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
