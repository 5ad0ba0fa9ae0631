"""Brings a backup up to date with a data directory, from any process.

The directory records the target before anything is sent, so that an erasure waits for it.
"""

from __future__ import annotations

from collections.abc import Callable, Set
from contextlib import closing, suppress
from typing import Final

from msgspec import Struct

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.encoding.codec import crc32c
from memoradb.core.errors import BackupError, StorageError
from memoradb.core.scalars.serializable import SerializableStruct
from memoradb.storage.checkpoint.beginning import PAST
from memoradb.storage.checkpoint.container import decode_section
from memoradb.storage.checkpoint.manifest import PACKED
from memoradb.storage.checkpoint.packed import PackedBytes, cold_cache
from memoradb.storage.disk.backup_targets import KnownTarget, known_target, record_problem, record_target
from memoradb.storage.disk.cipher import FILE_MAGIC, check_sealed
from memoradb.storage.disk.vfs import RealVfs, Vfs
from memoradb.storage.erasure.register import PRECISION_US
from memoradb.storage.log.boundaries import Boundary, uncompressed
from memoradb.storage.opening.directory import read_format

from .catalog import Catalog, File, Piece, path_of
from .keep import Keep, thinned
from .plan import Plan, diverged
from .repository import PIECE_BYTES, Damaged, Overtaken, Repository
from .scrub import Depth, Scrub
from .source import Source
from .target import Target
from .work import THREADS, Meter, Progress, in_threads, rest

ATTEMPTS: Final = 8
"""Tries before a backup gives way to other backups, or reports that the source cannot be read."""


class _Undeleted(BackupError):
    """Objects with erased data are still in the target."""


class BackedUp(SerializableStruct, Struct, frozen=True):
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

    It also compares the size of every object, reads back what the latest state needs and, for some seconds, older
    history, and sends again what is damaged.

    Args:
        path: the data directory.
        target: the place of the backup.
        keep: a duration or a number of backups; what is older is dropped.
        progress: see ``Progress``.
        committed: returns the engine's position. A member's files alone may not show that its last entries committed.
        gentle: use one thread and pause often, because this process also answers clients.
        repair: read back every object, write a new catalog if the manifests are lost, and drop the moments that need
            what both the backup and the database have lost.
        vfs: the file system of ``path``.
        clock: the time source for ``keep`` and for reading back.

    Raises:
        BackupError: the target holds another database or timeline, is damaged, or is busy.
        StorageError: the directory or the target failed. The backup still holds all that it held before.
    """
    clock = clock or SystemClock()
    policy = None if keep is None else Keep(keep, clock)
    scrub = Scrub(clock, rest, 1) if gentle else Scrub(clock, check_cancelled, THREADS)
    sender = Sender(vfs or RealVfs(), path, target, policy, committed or int, scrub, progress)
    sender.send("repair" if repair else "run")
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
        scrub: Scrub,
        progress: Progress | None,
    ) -> None:
        self.repository = Repository(target)
        self._vfs, self._path, self._keep, self._committed, self._progress = vfs, path, keep, committed, progress
        self._scrub, self._rest, self._threads = scrub, scrub.rest, scrub.threads
        self.segment: int | None = None
        """The log segment that the next round starts in, if the backup has this directory's log."""
        self._run: int | None = None
        """The position recorded for ``keep``, so that a retry does not count as another backup."""
        self._must_list = True
        """Whether the next round looks for objects that an interrupted backup has left."""
        self.purged = 0
        """The source's last purged erasure in the latest round."""
        self.may_forget: Callable[[], bool] = lambda: True
        """Whether ``keep`` applies. It does not while the directory relies on the target for its own history."""

    def send(self, depth: Depth = "round") -> None:
        """Run one round, which counts as a backup for ``keep`` unless it is a "round". Do not reuse after a failure."""
        repository, lists = self.repository, self._must_list
        repository.fresh.clear()
        for _ in range(ATTEMPTS):
            with suppress(Overtaken):
                plan, source = self._plan(self._refresh(depth), is_home=False)
                self._announce(source)
                lists = lists or plan.base is not repository.catalog
                self._transfer(plan, set(repository.target.list("objects") if lists else ()), depth != "round")
                if depth != "round" or self._scrub.is_due:  # after new commits are safe, before anything is dropped
                    self._mend(source, depth)
                if not repository.is_replaced:
                    self.segment, self.purged = plan.segment, source.purged
                    self._must_list = self._tidy(lists)
                    self._confirm()
                    return
            lists = True  # the lost attempt may have sent what the winner has erased
        raise BackupError(
            f"Another backup keeps writing to {repository.target.location}.", hint="Try again when it has finished."
        )

    def send_as_owner(self) -> None:
        """Run one round against the catalog that was claimed or written last, or raise ``Overtaken``."""
        self.repository.fresh.clear()
        plan, source = self._plan(None, is_home=True)
        is_news = self.segment is None or source.purged != self.purged  # to the record that erasures consult
        if is_news:
            self._announce(source)
        replaces = plan.base is not self.repository.catalog
        self._transfer(plan, set(), False)
        self.segment, self.purged = plan.segment, source.purged
        # The next owner reads the epoch's manifests, with the log in them that a checkpoint has made needless.
        has_checkpoint = any(part.mark and part.mark.checkpoint for part in plan.parts.values())
        if self._tidy(replaces, has_checkpoint and not replaces) or is_news:
            try:
                self._confirm()
            except _Undeleted as error:  # it keeps the erasure waiting until the next epoch, but not the writers
                record_problem(self._vfs, self._path, self.repository.target.location, error.message)

    def _known(self) -> KnownTarget:
        return known_target(self._vfs, self._path, self.repository.target.location)

    def _announce(self, source: Source) -> None:
        """Make erasures wait for this target, before anything is sent to it."""
        known, catalog = self._known(), self.repository.catalog
        purged = {catalog.begun_ns: 0 if catalog.stretches else source.purged} | known.purged
        record_target(self._vfs, self._path, KnownTarget(known.location, purged, known.problem, known.followed_us))

    def _confirm(self) -> None:
        """Record the erasure that the backup has followed, once all older objects are gone."""
        repository, known = self.repository, self._known()
        begun, purged = repository.catalog.begun_ns, repository.catalog.purged
        if known.purged.get(begun, 0) < purged:
            repository.collect()
            if left := repository.leftovers():
                raise _Undeleted(
                    f"{known.location} does not let {len(left):,} older objects be deleted, which hold erased data.",
                    hint="New commits were sent. Lift the target's lock against deletion, and back up again.",
                )
        others = {other: last for other, last in known.purged.items() if other}  # 0 stood for this first backup
        minute_us = self._scrub.clock.now_ns() // 1000 // PRECISION_US * PRECISION_US
        record_target(self._vfs, self._path, KnownTarget(known.location, others | {begun: purged}, "", minute_us))

    def _refresh(self, depth: Depth) -> Boundary | None:
        """Read the catalog. If a repair has to go back to an earlier one, return how far the backup had come."""
        try:
            self.repository.refresh()
        except Damaged:
            if depth != "repair":
                raise
            return self.repository.recover()
        return None

    def _plan(self, reached: Boundary | None, *, is_home: bool, attempts: int = ATTEMPTS) -> tuple[Plan, Source]:
        try:
            with Source(self._vfs, self._path, self._committed(), self._rest) as source:
                location = self.repository.target.location
                plan = Plan(source, self.repository.catalog, self._keep, location, is_home=is_home)
                if reached and not source.may_have_had(reached):
                    raise diverged(location)
                source.check_purged()
                return plan, source
        except StorageError as error:
            if attempts == 1 or isinstance(error, BackupError):
                raise
        rest()  # files went away, as when a member adopts a checkpoint and drops even its held log
        return self._plan(reached, is_home=is_home, attempts=attempts - 1)

    def _mend(self, source: Source, depth: Depth) -> None:
        """Send again what the target has lost. If that is not possible, replace the catalog."""
        repository = self.repository
        damaged = self._scrub.damaged(repository, depth, self._progress if depth == "repair" else None)
        if not damaged:
            return
        objects, lost = repository.objects(), set[str]()
        if repository.refresh() and not damaged <= repository.objects().keys():
            raise Overtaken  # another backup may have merged or dropped them
        for stored in sorted(damaged & objects.keys()):
            name, piece = objects[stored]
            found = (data[piece.offset : piece.offset + piece.size] for data in source.versions(path_of(name)))
            if (data := next((data for data in found if crc32c(data) == piece.crc), None)) is None:
                lost.add(name)
            else:
                repository.resend(stored, data)
        if repository.mend_manifests(damaged) and not lost:
            return
        remainder, catalog = repository.without(lost), repository.catalog
        costs_history = remainder.stretches != catalog.stretches or any(f"/{PAST}/" in name for name in lost)
        if costs_history and depth != "repair":
            raise Damaged(
                f"The backup at {repository.target.location} is damaged: it has lost part of {min(lost)}, and the "
                "database no longer has that file.",
                hint="New commits were sent. `memoradb backup repair` drops the history up to the damage; to keep what "
                "is left of it, back up to a new target instead.",
            )
        repository.replace(remainder)

    def _transfer(self, plan: Plan, present: Set[str], is_run: bool) -> None:
        parts, change, catalog = plan.parts, plan.change, plan.base

        def send(job: tuple[str, int]) -> tuple[str, Piece]:
            name, offset = job
            data = parts[name].data
            if not offset:
                _check(name, data, f"{self._path}/{path_of(name)}", unpacks=bool(self.repository.catalog.stretches))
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
        if not self.repository.catalog.stretches:
            change.begun_ns = catalog.begun_ns or self._scrub.clock.now_ns()
        if catalog is not self.repository.catalog:
            self.repository.replace(catalog)
        # Read the format after the log, since it rises before anything that needs it is written.
        has_risen = self.repository.require(read_format(self._vfs, self._path))
        if change != Catalog() or self.repository.is_replaced or has_risen:
            self.repository.commit(change)

    def _tidy(self, collects: bool, ends_epoch: bool = False) -> bool:
        """Drop what is old, and bound the number of objects. Return whether an epoch was due."""
        repository = self.repository
        try:
            remainder = self._keep.remainder(repository) if self._keep and self.may_forget() else None
            if ends_epoch and remainder is None:  # under ``keep``, history may come to begin at any checkpoint
                remainder = repository.catalog if self._keep else thinned(repository)
            if is_due := remainder is not None or repository.is_epoch_over:
                repository.begin_epoch(remainder or repository.catalog)
        except Damaged:
            if repository.refresh():  # another backup has merged or dropped the pieces first
                raise Overtaken from None
            self._scrub.distrust()
            raise
        if is_due or collects:
            repository.collect()
        return is_due


def _check(name: str, data: memoryview, path: str, unpacks: bool) -> None:
    """Verify a file's checksums. A first backup need not unpack: its latest state needs no compressed file."""
    if data[: len(FILE_MAGIC)] == FILE_MAGIC:
        check_sealed(data, path)
    elif name.endswith(".bin") or (unpacks and name.endswith(f".bin{PACKED}")):
        dict(decode_section(PackedBytes(data, path, cold_cache(0)) if name.endswith(PACKED) else data, path).arrays)
    elif unpacks and "/log/" in name:
        uncompressed(data, path)
