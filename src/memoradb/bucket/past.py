"""The files of a database that only its history needs. They stay in the store until something reads them.

If the store is away, reading them raises ``TargetUnavailable``. A limited history is not applied to the store while the
copy relies on files that it has not fetched.
"""

from __future__ import annotations

import threading
from collections.abc import Iterable, Mapping

from memoradb.backup.catalog import File, path_of
from memoradb.backup.repository import Damaged, Repository
from memoradb.core.errors import BackupError, StorageError, TargetUnavailable
from memoradb.storage.disk.derived import is_derived

from .places import CacheVfs


class FetchingVfs(CacheVfs):
    """The file system of one copy. It lists the deferred files as if they were there, so no purge can miss one."""

    def __init__(self, repository: Repository, directory: str) -> None:
        self._repository, self._directory = repository, directory
        self._deferred: dict[str, tuple[str, File]] = {}
        """The name and the pieces in the catalog, by path."""
        self._lock = threading.Lock()

    def defer(self, files: Mapping[str, File]) -> None:
        """Add files of the catalog that were not downloaded."""
        self._deferred = {f"{self._directory}/{path_of(name)}": (name, file) for name, file in files.items()}
        for folder in {path.rpartition("/")[0] for path in self._deferred}:
            self.make_directory(folder)

    def is_complete(self) -> bool:
        """Return whether the copy needs nothing more from the store."""
        return not self._deferred

    def close(self) -> None:
        """Keep late downloads out of the directory, which the next opening uses again."""
        with self._lock:
            self._deferred = {}

    def exists(self, path: str) -> bool:
        return path in self._deferred or super().exists(path)

    def list(self, path: str) -> list[str]:
        prefix = f"{path}/"
        inside = [file.removeprefix(prefix) for file in self._deferred.copy() if file.startswith(prefix)]
        return sorted({*(name for name in inside if "/" not in name), *super().list(path)})

    def read(self, path: str) -> bytes:
        self._fetch(path)
        return super().read(path)

    def map(self, path: str) -> memoryview:
        self._fetch(path)
        return super().map(path)

    def write_parts(self, path: str, parts: Iterable[bytes | memoryview], sync_directory: bool = True) -> int:
        self._fetch(path)  # or a later download would undo the write
        return super().write_parts(path, parts, sync_directory)

    def remove(self, path: str) -> None:
        with self._lock:
            self._deferred.pop(path, None)
        super().remove(path)

    def _fetch(self, path: str) -> None:
        if (found := self._deferred.get(path)) is None:
            return
        try:
            contents = self._download(*found)  # without the lock, so that a slow store holds up no other thread
        except StorageError as error:
            if path not in self._deferred:
                return
            is_lasting = isinstance(error, BackupError) and not error.retryable
            raise (BackupError if is_lasting else TargetUnavailable)(
                f"The history cannot be fetched from the store. {error.message}",
                hint="The present state is not affected. Ask again when the store has its objects and answers.",
            ) from error
        with self._lock:
            if path in self._deferred:  # otherwise a purge may have rewritten it since
                super().write_parts(path, [contents])
                del self._deferred[path]

    def _download(self, name: str, file: File) -> bytes:
        try:
            return self._repository.read(name, self._repository.catalog.files.get(name, file))
        except Damaged:  # a new epoch may have merged the pieces, which only a reader follows
            reader = Repository.open(self._repository.target)
        try:
            return reader.read(name, file)
        except Damaged:
            if not is_derived(name):
                raise
            return b""  # opening the checkpoint reports the file, and builds its index from the columns
