"""Checks a backup as ``memoradb check`` would check its restored directory, without writing one."""

from __future__ import annotations

from contextlib import suppress
from functools import lru_cache
from typing import Final

from msgspec import Struct

from memoradb.core.errors import BackupError, HistoryUnavailable, MemoraDBError
from memoradb.core.scalars.serializable import SerializableStruct
from memoradb.storage.disk.vfs import RealVfs, Vfs
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.history.log_records import LogRecords
from memoradb.storage.log.superblock import Superblock, write_superblock
from memoradb.storage.opening.check import Check
from memoradb.storage.opening.directory import find_cipher

from .catalog import Catalog, File, path_of
from .repository import Damaged, Repository, manifest_names
from .source import Source
from .target import COPY, Target
from .work import Meter, Progress

CACHED_FILES: Final = 64
_ROOT: Final = "/backup"


class Verified(SerializableStruct, Struct, frozen=True):
    """A backup's last entry, the hash of its state there, and what is wrong with it."""

    position: int
    transaction: int
    time_us: int
    state_hash: str
    source_hash: str
    """The database's hash at the same position; empty without a database, or if it does not have that state."""
    ranges: list[tuple[int, int]]
    """The first and last of the positions that can be restored."""
    problems: list[str]

    @property
    def ok(self) -> bool:
        """Whether no problem was found."""
        return not self.problems


def verify(
    target: Target, path: str | None = None, *, progress: Progress | None = None, vfs: Vfs | None = None
) -> Verified:
    """Read every object, replay the log, and compare state hashes with each checkpoint and the database at ``path``.

    Raises:
        BackupError: there is no backup, its manifests are unreadable, or it is another database's.
        StorageError: the target failed.
    """
    repository = Repository.open(target)
    catalog, problems, found = repository.catalog, list[str](), ""
    end = catalog.newest.end
    expected = "" if path is None else _source_hash(vfs or RealVfs(), path, catalog, target)
    meter, seen = Meter(progress, sum(file.size for file in catalog.files.values())), set[str]()
    problems += _damaged_manifests(repository)
    for stretch in catalog.stretches.values():
        try:
            files = repository.needed(catalog, stretch.number, stretch.first, stretch.end)
            directory = _Directory(repository, files, meter, seen)
            write_superblock(directory, _ROOT, Superblock(1, stretch.end.sequence))
            state_hash = directory.check(catalog.database, problems)
        except Damaged as error:
            problems.append(error.message)
        else:
            found = state_hash if stretch is catalog.newest else found
    if found and expected not in ("", found):
        problems.append(f"At position {end.position}, the backup has the state {found} and {path} has {expected}.")
    return Verified(end.position, end.transaction, end.time_us, found, expected, catalog.ranges, problems)


def _damaged_manifests(repository: Repository) -> list[str]:
    """Report the manifests of which only one copy is intact. Older versions wrote no second one."""
    present, location = set(repository.target.list("manifests")), repository.target.location
    names = [(name, number) for number in repository.chain for name in manifest_names(number)]
    expected = [(name, number) for name, number in names if name in present or not name.endswith(COPY)]
    damaged = [name for name, number in expected if repository.read_manifest(name, number) is None]
    if damaged and Repository.open(repository.target).chain.keys().isdisjoint(repository.chain):
        return []  # a concurrent backup has started another epoch
    return [f"The backup at {location} is damaged: {name} is not intact, but its other copy is." for name in damaged]


def _source_hash(vfs: Vfs, path: str, catalog: Catalog, target: Target) -> str:
    with Source(vfs, path, 0, lambda: None) as source, suppress(HistoryUnavailable):
        if source.database != catalog.database:
            raise BackupError(f"{target.location} holds the backup of another database ({catalog.database}).")
        _cipher = find_cipher(vfs, path)  # keeps the key unlocked
        source.hold_log(1)
        position = catalog.newest.end.position
        if source.last_purge is not None and position < source.last_purge.position:
            return ""  # the backup has nodes that have since left the database's history
        if (reached := source.boundary_at(position)) and reached.position == position:
            return LogRecords(vfs, path, source.database).state_at(position, keeps_requests=False).state_hash().hex()
    return ""


class _Stopped(Exception):
    """Carries an error of the target or the caller past the check, which would report it as damage."""

    def __init__(self, error: MemoraDBError) -> None:
        self.error = error


class _Directory(MemoryVfs):
    """A data directory whose files are fetched when they are read."""

    def __init__(self, repository: Repository, files: dict[str, File], meter: Meter, seen: set[str]) -> None:
        super().__init__()
        self._listed = {f"{_ROOT}/{path_of(name)}": name for name in files}
        for path in self._listed:
            self.make_directory(path.rpartition("/")[0])
            self.open(path, create=True).close()

        @lru_cache(CACHED_FILES)
        def fetch(name: str) -> bytes:
            try:
                data = repository.read(name, files[name])
                meter.add(0 if name in seen else len(data))
            except MemoraDBError as error:
                raise _Stopped(error) from error
            seen.add(name)
            return data

        self._fetch, self._seen = fetch, seen

    def check(self, database: str, problems: list[str]) -> str:
        """Add what is wrong to ``problems``, and return the state hash."""
        try:
            report = Check(self, _ROOT, database).run()
            for name in set(self._listed.values()) - self._seen:
                self._fetch(name)
        except _Stopped as stopped:
            raise stopped.error from None
        problems += (problem.message for problem in report.problems)
        return report.state_hash

    def read(self, path: str) -> bytes:
        return self._fetch(self._listed[path]) if path in self._listed else super().read(path)

    def map(self, path: str) -> memoryview:
        return memoryview(self.read(path))

    def map_over(self, path: str, offset: int, target: memoryview) -> None:
        target[:] = self.map(path)[offset : offset + len(target)]
