"""Brings a backup up to date with a data directory, from any process."""

from __future__ import annotations

from collections.abc import Callable, Set
from contextlib import closing, suppress
from typing import Final

from msgspec import Struct

from memoradb.core.cancellation import check_cancelled
from memoradb.core.clock import Clock, SystemClock
from memoradb.core.codec import crc32c
from memoradb.core.errors import BackupError, StorageError
from memoradb.storage.checkpoint.container import decode_section
from memoradb.storage.checkpoint.manifest import PACKED
from memoradb.storage.checkpoint.packed import PackedBytes, cold_cache
from memoradb.storage.disk.vfs import RealVfs, Vfs
from memoradb.storage.log.boundaries import uncompressed

from .catalog import Catalog, File, Piece, path_of
from .keep import Keep
from .plan import Plan
from .repository import PIECE_BYTES, Damaged, Overtaken, Repository
from .source import Source
from .target import Target
from .work import THREADS, Meter, Progress, in_threads, rest

ATTEMPTS: Final = 8
"""Tries before a backup gives way to other backups, or reports that the source cannot be read."""


class BackedUp(Struct, frozen=True):
    """The last entry that a backup holds, what this run did, and the size of the backup's files."""

    position: int
    transaction: int
    time_us: int
    sent_bytes: int
    sent_objects: int
    removed_objects: int
    total_bytes: int


def back_up(
    path: str,
    target: Target,
    *,
    keep: str | int | None = None,
    progress: Progress | None = None,
    committed: Callable[[], int] | None = None,
    gentle: bool = False,
    repair: bool = False,
    vfs: Vfs | None = None,
    clock: Clock | None = None,
) -> BackedUp:
    """Send what the target lacks of a database, which may be open. Running it again resumes an interrupted backup.

    Args:
        path: the data directory.
        target: the place of the backup.
        keep: a duration or a number of backups; what is older is dropped.
        progress: see ``Progress``.
        committed: returns the engine's position. A member's files alone may not show that its last entries committed.
        gentle: use one thread and pause often, because this process also answers clients.
        repair: read every object, and send the damaged ones again. Missing ones are always sent again.
        vfs: the file system of ``path``.
        clock: the time source for ``keep``.

    Raises:
        BackupError: the target holds another database or timeline, is damaged, or is busy.
        StorageError: the directory or the target failed. The backup still holds all that it held before.
    """
    policy = None if keep is None else Keep(keep, clock or SystemClock())
    sender = Sender(vfs or RealVfs(), path, target, policy, committed or int, gentle, progress)
    sender.send(is_run=True, repair=repair)
    done = sender.repository
    end, total = done.catalog.newest.end, sum(file.size for file in done.catalog.files.values())
    counts = done.sent_bytes, done.sent_objects, done.removed_objects
    return BackedUp(end.position, end.transaction, end.time_us, *counts, total)


class Sender:
    """Sends one directory to one target, in rounds. See ``back_up`` for the arguments."""

    def __init__(
        self,
        vfs: Vfs,
        path: str,
        target: Target,
        keep: Keep | None,
        committed: Callable[[], int],
        gentle: bool,
        progress: Progress | None,
    ) -> None:
        self.repository = Repository(target)
        self._vfs, self._path, self._keep, self._committed, self._progress = vfs, path, keep, committed, progress
        self._rest, self._threads = (rest, 1) if gentle else (check_cancelled, THREADS)
        self.segment: int | None = None
        """The log segment that the next round starts in, if the backup has this directory's log."""
        self._run: int | None = None
        """The position recorded for ``keep``, so that a retry does not count as another backup."""
        self._must_list = True
        """Whether the next round compares the target's objects with the catalog."""

    def send(self, is_run: bool = False, repair: bool = False) -> None:
        """Run one round, which with ``is_run`` counts as a backup for ``keep``. After a failure, use a new sender."""
        repository, lists = self.repository, self._must_list
        damaged = self._damaged() if repair else set[str]()  # once, or a continuous backup would always overtake it
        for _ in range(ATTEMPTS):
            with suppress(Overtaken):
                repository.refresh()
                plan, source = self._plan()
                present = set(repository.target.list("objects") if lists else ()) - damaged
                lost = self._resend(source, present) if lists else []
                self._transfer(plan, present, is_run)
                self._refuse_losses(lost)  # after new commits are safe, and before anything old is dropped
                self.segment = plan.segment
                self._must_list = self._tidy(lists)
                return
        raise BackupError(
            f"Another backup keeps writing to {repository.target.location}.", hint="Try again when it has finished."
        )

    def _plan(self, attempts: int = ATTEMPTS) -> tuple[Plan, Source]:
        try:
            with Source(self._vfs, self._path, self._committed(), self._rest) as source:
                return Plan(source, self.repository.catalog, self._keep, self.repository.target.location), source
        except StorageError as error:
            if attempts == 1 or isinstance(error, BackupError):
                raise
        rest()  # files went away, as when a member adopts a checkpoint and drops even its held log
        return self._plan(attempts - 1)

    def _damaged(self) -> set[str]:
        """Read the catalog's objects, and return those that fail their checksums."""
        self.repository.refresh()
        objects, intact = self.repository.objects(), set[str]()

        def read(stored: str) -> int:
            with suppress(Damaged):
                self.repository.read_piece(*objects[stored])
                intact.add(stored)
            return objects[stored][1].size

        meter = Meter(self._progress, sum(piece.size for _, piece in objects.values()))
        with closing(in_threads(read, objects, self._threads)) as sizes:
            for size in sizes:
                meter.add(size)
        return objects.keys() - intact

    def _resend(self, source: Source, present: Set[str]) -> list[str]:
        """Send the objects again that the target has lost, and return those that the database has lost too."""
        lost: list[str] = []
        repository = self.repository
        missing = {stored: found for stored, found in repository.objects().items() if stored not in present}
        if missing and repository.refresh():
            raise Overtaken
        for stored, (name, piece) in missing.items():
            found = (data[piece.offset : piece.offset + piece.size] for data in source.versions(path_of(name)))
            data = next((data for data in found if crc32c(data) == piece.crc), None)
            if data is None:
                lost.append(stored)
            else:
                repository.write(stored, data)
        return lost

    def _refuse_losses(self, lost: list[str]) -> None:
        needed = self.repository.objects() if lost else {}
        for stored in filter(needed.__contains__, lost):
            raise Damaged(
                f"The backup at {self.repository.target.location} is damaged: {stored} is lost, and the database "
                f"no longer has {path_of(needed[stored][0])}.",
                hint="Back up to a new target. New commits were sent, but only `restore --salvage` may reach them.",
            )

    def _transfer(self, plan: Plan, present: Set[str], is_run: bool) -> None:
        parts, change, catalog = plan.parts, plan.change, self.repository.catalog

        def send(job: tuple[str, int]) -> tuple[str, Piece]:
            name, offset = job
            data = parts[name].data
            if not offset:
                _check(name, data, f"{self._path}/{path_of(name)}", unpacks=bool(catalog.stretches))
            return name, self.repository.send(name, offset, data[offset : offset + PIECE_BYTES], present)

        jobs = [(name, at) for name, part in parts.items() for at in range(part.offset, len(part.data), PIECE_BYTES)]
        meter = Meter(self._progress, sum(len(part.data) - part.offset for part in parts.values()))
        with closing(in_threads(send, jobs, self._threads)) as sent:
            for name, piece in sent:
                change.files.setdefault(name, File([], parts[name].mark)).pieces.append(piece)
                meter.add(piece.size)
                self._rest()
        position = max(stretch.end.position for stretch in (catalog.stretches | change.stretches).values())
        if is_run and {position, self._run}.isdisjoint(catalog.runs):
            self._run = position
            change.runs.append(position)
        if change != Catalog():
            self.repository.commit(change)

    def _tidy(self, collects: bool) -> bool:
        """Drop what is old, and bound the number of objects. Return whether an epoch was due."""
        repository = self.repository
        try:
            remainder = self._keep and self._keep.remainder(repository)
            if is_due := remainder is not None or repository.is_epoch_over:
                repository.begin_epoch(remainder or repository.catalog)
        except Damaged:
            if repository.refresh():  # another backup has merged or dropped the pieces first
                raise Overtaken from None
            raise
        if is_due or collects:
            repository.collect()
        return is_due


def _check(name: str, data: memoryview, path: str, unpacks: bool) -> None:
    """Verify a file's checksums. A first backup need not unpack: its latest state needs no compressed file."""
    if name.endswith(".bin") or (unpacks and name.endswith(f".bin{PACKED}")):
        dict(decode_section(PackedBytes(data, path, cold_cache(0)) if name.endswith(PACKED) else data, path).arrays)
    elif unpacks and "/log/" in name:
        uncompressed(data, path)
