"""One open database directory: store, log, checkpoints, transactions. The place to start reading storage.

    write:  begin -> overlay -> commit: validate, append to the log, apply; wait until committed; publish
    read:   snapshot
    open:   lock, newest good checkpoint, replay the log after it

Four positions say how far a commit has come: *appended* to the log, *durable* on the disk, *committed* by the
sequencer (the local one commits what is durable), *published* to readers. Only the writer sees what is not committed
yet: the next statement builds on it, while the disk still works on it, and both share one sync (group commit). Where
a sync fails nothing that waited for it is ever published, and the database takes no more writes.

Without a path everything is in memory: no log, no files.
"""

from __future__ import annotations

import threading
import uuid as uuids
from collections.abc import Callable, Iterable
from contextlib import suppress

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.errors import (
    DatabaseClosed,
    OutcomeUnknown,
    ReadOnlyDatabase,
)
from memoradb.core.limits import HISTORY_MEMORY_BYTES, HISTORY_VIEW_BYTES
from memoradb.core.origin import Origin

from .changeset import Changeset, encode
from .checkpoint.checkpointer import Checkpointer
from .checkpoint.retention import Retention
from .disk.vfs import Lock, RealVfs, Vfs
from .history import Answered, History
from .history.log_records import LogRecords
from .history.memory_records import MemoryRecords
from .log.durability import check_durability
from .log.maintenance import IdleWatch
from .log.writer import LogWriter
from .memory_limit import MemoryPool
from .opening.directory import open_directory
from .opening.recovery import recover
from .overlay import Overlay
from .store.apply import apply
from .store.graph_store import GraphStore
from .store.index_builder import IndexBuilder
from .store.replay import Replay
from .store.snapshot import Snapshot
from .transactions.disk_space import DiskSpace
from .transactions.gil_handoff import GilHandoff
from .transactions.sequencer import LocalSequencer, MemorySequencer, Sequencer
from .transactions.transaction import Committed, ExplicitTransaction, Isolation, Transaction, check_begin
from .transactions.validation import check_commit
from .transactions.writer_lock import WriterLock
from .view import Statistics


class Engine:
    """Opens, reads, writes, closes. Use ``Engine.open``."""

    def __init__(
        self,
        store: GraphStore,
        sequencer: Sequencer,
        vfs: Vfs,
        path: str | None = None,
        lock: Lock | None = None,
        clock: Clock | None = None,
        checkpointed: int | None = None,
        memory_limit: int | None = None,
        retention: Retention | None = None,
        history_cache: int = HISTORY_VIEW_BYTES,
        log: LogWriter | None = None,
        members: Callable[[], str] = str,
    ) -> None:
        """Use ``open`` for anything but a sequencer of one's own.

        Args:
            store: as of the newest committed record.
            sequencer: goes on after it.
            vfs: the disk.
            path: the data directory, None in memory.
            lock: on the directory.
            clock: tells idleness.
            checkpointed: position of the newest checkpoint, None where there is none.
            memory_limit: as in ``open``.
            retention: what of the past is kept; all of it if None.
            history_cache: as in ``open``.
            log: what the sequencer writes to; None in memory.
            members: what checkpoints are to remember of who shares the log.
        """
        self.store = store
        self.path = path
        self.memory = MemoryPool(memory_limit, self._measure_memory)
        self.memory.measure(store)
        self.space = DiskSpace(vfs, path) if path is not None else None
        self._sequencer = sequencer
        self._vfs = vfs
        self._lock = lock
        self._clock = clock or SystemClock()
        self._write_lock = WriterLock()
        self._publish_lock = threading.Lock()
        self._timed: set[ExplicitTransaction] = set()
        """Open transactions that have a time-out: an abandoned one must not hold its snapshot for ever."""
        self._timing = threading.Lock()
        """Held while a commit gets its time and its place in the log."""
        self._passed_us = -1
        """No commit gets a time up to this one any more."""
        self._appended = store.position
        """Position of the newest commit that has both."""
        self._failed: BaseException | None = None
        self._closed = False
        self._gil_handoff: GilHandoff | None = None
        """Where there are other threads, and none of them waits for the disk."""
        self.commits = 0
        store.snapshot()
        store.undo.clock = self._clock
        in_memory = retention.bytes if retention is not None else None
        in_memory = HISTORY_MEMORY_BYTES if in_memory is None else in_memory
        self._past = MemoryRecords(store.uuid, store.position, in_memory) if path is None else None
        self._log_records = None if path is None else LogRecords(vfs, path, store.uuid)
        records = self._past or self._log_records
        assert records is not None
        forgets = path is None or (retention is not None and not retention.is_all)
        self.history = History(
            records,
            self.snapshot,
            history_cache,
            vfs=vfs if path else None,
            directory=f"{path}/metadata",
            forgets=forgets,
        )
        """The states and changes of the past."""
        self._idle: IdleWatch | None = None
        self.checkpointer: Checkpointer | None = None
        self._log = log
        if log is not None and path is not None:
            self.checkpointer = Checkpointer(
                store,
                vfs,
                path,
                log,
                self._write_lock,
                self._publish,
                clock or SystemClock(),
                retention,
                checkpointed,
                members=members,
            )
            log.expect(self._write_lock.present)
            self._idle = IdleWatch(log, self._clock)

    # --- opening

    @staticmethod
    def open(
        path: str | None,
        *,
        vfs: Vfs | None = None,
        clock: Clock | None = None,
        durability: str = "strict",
        history: str = "all",
        create: bool = True,
        new_uuid: Callable[[], str] = lambda: str(uuids.uuid4()),
        background: bool = True,
        memory_limit: int | None = None,
        history_cache: int = HISTORY_VIEW_BYTES,
        note: str = "",
        lock: Lock | None = None,
    ) -> Engine:
        """Open the database at ``path``, or one in memory.

        Args:
            path: the data directory.
            vfs: the disk; the operating system's if None.
            clock: tells idleness.
            durability: ``strict``, ``group`` or ``relaxed``; see ``log.durability``.
            history: how much of the past is kept: ``all``, a duration (``7d``) or bytes of log (``10GB``).
            create: make a database where there is none.
            new_uuid: names a new database.
            background: let a thread do what is due when nothing happens; else ``rest`` does it when called.
            memory_limit: bytes that graph and open transactions may take together; None: as many as there are.
            history_cache: bytes that states of the past may take while nobody reads them.
            note: what others read who find the directory locked.
            lock: on the directory, if it was taken before.

        Raises:
            DatabaseLocked: another process has it open.
            ForeignDirectory: not a directory of this program or version; nothing was touched.
            CorruptionError: what must be there cannot be read.
        """
        check_durability(durability)
        retention = Retention.parse(history)
        vfs = vfs or RealVfs()
        if path is None:
            engine = Engine(
                GraphStore(new_uuid()),
                MemorySequencer(),
                vfs,
                clock=clock,
                memory_limit=memory_limit,
                retention=retention,
                history_cache=history_cache,
            )
            if background:
                engine.store.builder = IndexBuilder(engine.store, engine._write_lock)
                engine._gil_handoff = GilHandoff(engine._clock)
            return engine
        path = path.rstrip("/") or "/"
        uuid, lock = open_directory(vfs, path, create, new_uuid, note=note, lock=lock)
        try:
            vfs.make_directory(f"{path}/log")
            store, reader, checkpoint = recover(vfs, path, uuid)
            writer = LogWriter(vfs, f"{path}/log", uuid, reader, durability, path)
            sequencer = LocalSequencer(writer)
            engine = Engine(
                store,
                sequencer,
                vfs,
                path,
                lock,
                clock,
                checkpoint or None,
                memory_limit,
                retention,
                history_cache,
                writer,
            )
        except BaseException:
            lock.release()
            raise
        if background and engine._idle is not None and engine.checkpointer is not None:
            store.builder = IndexBuilder(store, engine._write_lock)
            engine._idle.start()
            engine.checkpointer.start()
            engine._gil_handoff = GilHandoff(engine._clock) if writer.is_relaxed else None
        return engine

    # --- reading

    def snapshot(self) -> Snapshot:
        """The newest committed state."""
        if self._closed:
            raise DatabaseClosed("The database is closed.")
        return self.store.snapshot()

    @property
    def position(self) -> int:
        """Log position of the newest committed transaction."""
        return self.store.snapshot().position

    @property
    def uuid(self) -> str:
        """The graph's identity."""
        return self.store.uuid

    @property
    def statistics(self) -> Statistics:
        """Of the newest committed state."""
        return self.store.snapshot().statistics

    def metrics(self) -> dict[str, int | float]:
        """Counters for monitoring."""
        found: dict[str, int | float] = {
            "nodes": self.statistics.nodes(),
            "relationships": self.statistics.relationships(),
            "commits": self.commits,
            "transactions": self._sequencer.transaction,
            "log_position": self.position,
            "undo_bytes": self.store.undo.bytes,
            **self.history.metrics(),
        }
        decoded = self.store.decoded.statistics
        found |= {"decoded_cache_bytes": decoded.bytes, "decoded_cache_hits": decoded.hits}
        found |= {"decoded_cache_misses": decoded.misses, "decoded_cache_hit_rate": decoded.hit_rate}
        found |= self.memory.metrics() | (self.space.metrics() if self.space is not None else {})
        writer = self._log
        if writer is not None:
            assert self.checkpointer is not None
            found |= {"checkpoints": self.checkpointer.count, "checkpoint_failures": self.checkpointer.failures}
            found |= {"log_bytes": writer.bytes, "log_syncs": writer.syncs, "durable_position": writer.durable}
            found |= {"log_segments": writer.segments, "log_archived_bytes": writer.archive.compressed_bytes}
        return found

    # --- writing

    def begin(
        self,
        exclusive: bool = False,
        isolation: Isolation = "serializable",
        timeout_ms: int | None = None,
        origin: Origin | None = None,
    ) -> Transaction:
        """A transaction on the newest state.

        Args:
            exclusive: hold the writer's lock until it commits or ends, and begin on what the writer before it left,
                even while that is on its way to the disk: such transactions run one after another and never conflict.
            isolation: of one that is not exclusive: ``serializable`` validates what it read, ``snapshot`` what it wrote
                alone.
            timeout_ms: roll it back after so many milliseconds; None: it may stay open.
            origin: who asks for it, and why.

        Raises:
            ConfigurationError: no such isolation, or no such time.
        """
        transaction = self._begin(exclusive, isolation, timeout_ms)
        if origin is not None:
            transaction.origin = origin
        return transaction

    def _begin(self, exclusive: bool, isolation: Isolation, timeout_ms: int | None) -> Transaction:
        if self._closed:
            raise DatabaseClosed("The database is closed.")
        if exclusive:
            self._write_lock.acquire()
            try:
                return Transaction(self, self.store.head())
            except BaseException:
                self._write_lock.release()
                raise
        check_begin(isolation, timeout_ms)
        if timeout_ms is None:
            return ExplicitTransaction(self, self.store.snapshot(), isolation, None, None)
        now = self._clock.monotonic_ns()
        self.expire(now)
        deadline = now + timeout_ms * 1_000_000
        transaction = ExplicitTransaction(self, self.store.snapshot(), isolation, timeout_ms, deadline)
        self._timed.add(transaction)
        return transaction

    def answered(self, request: str, since_us: int) -> Answered | None:
        """The transaction with a request's id that was committed at a time or later; None where there is none.

        Args:
            request: ``Origin.request``.
            since_us: microseconds since 1970; the log is read from there.

        Raises:
            HistoryUnavailable: not all is kept that was committed since then.
        """
        return self.history.answered(request, since_us)

    def monotonic_ns(self) -> int:
        """The clock that deadlines go by."""
        return self._clock.monotonic_ns()

    def expire(self, now_ns: int) -> None:
        """Roll back the transactions whose time is up."""
        for transaction in list(self._timed):
            transaction.expire_if_due(now_ns)

    def forget(self, transaction: ExplicitTransaction) -> None:
        """It is over; called by it."""
        self._timed.discard(transaction)

    def commit(self, transaction: Transaction) -> Committed:
        """Validate, log, apply, wait, publish; called by ``Transaction.commit``. The transaction ends with it."""
        committed = self.submit(transaction)
        self._publish(committed.position)
        if self._timed:
            self.expire(self._clock.monotonic_ns())
        if committed.transaction is not None:
            if self._gil_handoff is not None:
                self._gil_handoff.end()
            if self._idle is not None:
                self._idle.touch()
                assert self.checkpointer is not None
                self.checkpointer.touch()
        return committed

    def submit(self, transaction: Transaction) -> Committed:
        """The first half of ``commit``: validate, log and apply. It stands in the order, and may yet be lost.

        Nobody may be told that it happened, nor see it, before its position is committed: see ``publish``.
        """
        overlay = transaction.overlay
        number = None
        try:
            changeset = overlay.changeset()
            # A statement that changed nothing still answers from what it saw: that must be committed, too.
            position = overlay.base.position
            if not changeset.is_empty:
                if transaction.is_exclusive:
                    position, number = self._write(transaction, overlay, changeset)
                else:
                    with self._write_lock:
                        position, number = self._write(transaction, overlay, changeset)
        finally:
            transaction.end()
        return Committed(position, number, overlay.counters)

    def _write(self, transaction: Transaction, overlay: Overlay, changeset: Changeset) -> tuple[int, int]:
        """Check, log and apply; by who holds the writer's lock. Position and number of the transaction."""
        self._check_writable()
        check_commit(self.store, transaction, changeset)
        past, sequencer = self._past, self._sequencer
        payload = b"" if isinstance(sequencer, MemorySequencer) else encode(changeset)
        if self.space is not None:
            self.space.admit(changeset, len(payload))
        with self._timing:
            time_us = max(self._clock.now_ns() // 1_000, self._passed_us + 1)
            position = self._appended = sequencer.append(payload, time_us)
        self._apply(changeset, position)
        number = sequencer.transaction
        if past is not None:
            past.append(position, number, time_us, changeset)
        elif self._log_records is not None:
            self._log_records.append(position, number, time_us, payload)
        self.memory.committed(overlay.memory, self.store)
        self.commits += 1
        return position, number

    def pass_time(self, time_us: int) -> None:
        """Return once all commits up to a time, in microseconds since 1970, are visible; none will come with one later.

        So the state at a moment that was read once stays what it was. What is yet to come is not passed.
        """
        with self._timing:
            # The present microsecond goes on: what its clock says may be read, then written, then read again.
            self._passed_us = max(self._passed_us, min(time_us, self._clock.now_ns() // 1_000 - 1))
            position = self._appended
        with suppress(ReadOnlyDatabase, OutcomeUnknown):  # then what was on its way does not become visible
            self._publish(position)
            while self.position < position and self._failed is None and not self._closed:
                self.history.wait_beyond(position - 1, 1.0)  # its writer is about to apply it

    def _check_writable(self) -> None:
        if self._closed:
            raise DatabaseClosed("The database is closed.")
        if self._failed is not None:
            raise ReadOnlyDatabase(
                f"A commit failed half-way: {self._failed!r}.", hint="Nothing is lost: open the database again."
            )
        if self._lock is not None and self._lock.is_inherited:
            raise ReadOnlyDatabase(
                "This process was forked from the one that has the database open, and can only read what it saw then.",
                hint="Open the database again in the child.",
            )

    def _apply(self, changeset: Changeset, position: int) -> None:
        try:
            apply(self.store, changeset, position)
        except BaseException as error:
            self._failed = error  # the log has all of it, memory a half: only opening it again mends that
            raise

    def _publish(self, position: int) -> None:
        """Wait until ``position`` is committed, and let readers see it."""
        if self.store.snapshot().position >= position:
            return
        self.publish(self._sequencer.wait(position))

    def publish(self, position: int) -> None:
        """Everything up to ``position`` is committed: let readers see it."""
        with self._publish_lock:
            self.store.publish(position)
        self.history.published()

    def follow(self, changes: Iterable[tuple[int, bytes]]) -> None:
        """Apply what others committed: positions and encoded changesets, in order; readers see them at once.

        Raises:
            CorruptionError: one cannot be understood. The database takes no more until it is opened again.
        """
        with self._write_lock:
            self._check_writable()
            replay, size = Replay(self.store, keep_undo=True), 0
            if self._log_records is not None:
                self._log_records.skip()
            try:
                for position, payload in changes:
                    replay.add(position, payload)
                    size += len(payload)
                    self.commits += 1
                replay.flush()
            except BaseException as error:
                self._failed = error
                raise
            self.memory.grew(2 * size, self.store)
        self.history.published()

    def _measure_memory(self) -> None:
        """A write does not fit as far as is known: see how much is taken, and let a checkpoint make files of more."""
        with self._write_lock:
            self.memory.measure(self.store)
        if self.checkpointer is not None:
            self.checkpointer.hurry()

    def release_writer(self) -> None:
        """An exclusive transaction is over; called by it."""
        self._write_lock.release()

    def settle(self) -> None:
        """After bulk loads: fold deltas into bases, seal indexes."""
        with self._write_lock:
            self._check_writable()
            self.store.fold()
            for index in self.store.indexes.values():
                index.seal()

    # --- checkpoints

    def checkpoint(self) -> None:
        """Write the newest state as files, so that opening need not replay the log up to here.

        Others read and write meanwhile.

        Raises:
            DiskFull: no room; the log still tells everything.
            ReadOnlyDatabase: the database takes no more writes.
        """
        if self.checkpointer is not None:
            self._check_writable()
            self.checkpointer.checkpoint()

    def rest(self) -> None:
        """Do what is due when nothing happens: see ``idle``. A thread does it unless ``open`` was told otherwise."""
        self.expire(self._clock.monotonic_ns())
        if self._idle is not None:
            self._idle.rest()

    def await_indexes(self, name: str | None, seconds: float) -> bool:
        """Wait until an index, or all of them, can be asked; whether they can within so many seconds.

        Raises:
            EntityNotFound: there is no index of that name.
        """

        def online() -> bool:
            view = self.store.snapshot()
            names = [name] if name is not None else [d.name for d in view.indexes()]
            return all(view.index_state(n).is_online for n in names)

        builder = self.store.builder
        return online() if builder is None else builder.wait(online, seconds)

    def close(self) -> None:
        """Checkpoint if anything changed, close the log, release the directory. A second time is no error.

        Raises:
            StorageError: the checkpoint or the last sync failed; the database is closed all the same.
        """
        if self._lock is not None and self._lock.is_inherited:
            self._closed = True  # the files are the parent's
            return
        if self.store.builder is not None:
            self.store.builder.stop()
        if self._idle is not None:
            self._idle.stop()
        if self.checkpointer is not None:
            self.checkpointer.stop()
        try:
            # Not under the writer's lock: another thread's checkpoint may wait for it.
            stopped = self._log is not None and self._log.is_failed
            if not self._closed and not stopped and self._failed is None:
                self.checkpoint()
        finally:
            with self._write_lock:
                closed, self._closed = self._closed, True
                if not closed:
                    self.history.published()  # whoever waits for more learns that there will be none
                    try:
                        self._sequencer.close()
                    finally:
                        if self._lock is not None:
                            self._lock.release()
