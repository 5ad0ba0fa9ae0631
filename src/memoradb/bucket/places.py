"""The two places of a database: a prefix of the store, and a folder of the cache."""

from __future__ import annotations

import os
from collections.abc import Sequence

from memoradb.backup.folder import Folder
from memoradb.backup.location import locate, target_at
from memoradb.backup.target import Stat, Target
from memoradb.storage.disk.vfs import File, RealFile, RealVfs

from .meter import Metered


class _Prefix:
    """The part of a ``Target`` below a folder. All prefixes share its connections."""

    def __init__(self, inner: Target, folder: str) -> None:
        self.location = f"{inner.location}/{folder}"
        self._inner, self._start = inner, f"{folder}/"

    def read(self, name: str) -> bytes | None:
        return self._inner.read(self._start + name)

    def write(self, name: str, data: bytes | memoryview, durable: bool = False) -> None:
        self._inner.write(self._start + name, data, durable)

    def create(self, name: str, data: bytes) -> bool:
        return self._inner.create(self._start + name, data)

    def list(self, folder: str) -> list[str]:
        return [name.removeprefix(self._start) for name in self._inner.list(self._start + folder)]

    def stat(self, folder: str) -> dict[str, Stat]:
        return {name.removeprefix(self._start): stat for name, stat in self._inner.stat(self._start + folder).items()}

    def delete(self, names: Sequence[str]) -> None:
        self._inner.delete([self._start + name for name in names])

    def conceal(self, digest: str) -> str:
        return self._inner.conceal(digest)


def store_at(given: str) -> Target:
    """Return the object store or folder that a user has named, or raise ``ConfigurationError``."""
    return Folder(location) if os.path.isabs(location := locate(given)) else target_at(location)


def below(root: Target, folder: str) -> Target:
    """Return the target that a folder of another one holds."""
    if isinstance(root, Metered):
        return Metered(below(root.inner, folder), root.meter)
    return Folder(f"{root.location}/{folder}") if isinstance(root, Folder) else _Prefix(root, folder)


class _UnsyncedFile(RealFile):
    def sync(self) -> None:
        pass


class CacheVfs(RealVfs):
    """Files that are never read after a crash, and so need no sync."""

    def open(self, path: str, create: bool = False) -> File:
        return _UnsyncedFile(path, create)

    def sync_directory(self, path: str) -> None:
        pass

    def _sync(self, descriptor: int, is_one_of_many: bool) -> None:
        pass
