"""The commit of a transaction, from submitting to publishing. Pebble's ``commitPipeline`` is the model."""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.clock import Clock
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import (
    CURRENT,
    Cancellation,
    Reporting,
    before_wait,
    check_cancelled,
    uninterrupted,
)
from memoradb.core.errors import (
    ConsensusError,
    DeadlineExceeded,
    DuplicateRequest,
    MemoraDBError,
    OutcomeUnknown,
    ReadOnlyDatabase,
    SnapshotTooOld,
    StorageError,
)
from memoradb.core.origin import Origin
from memoradb.core.outcomes import PATIENCE_SECONDS_MIN, after_append, depends_on_data, overdue, patience_seconds
from memoradb.core.rng import Random, SystemRandom

from ..changeset import Changeset, encode
from ..changeset.origin import SALT_BYTES, salt_prefix
from ..checkpoint.checkpointer import Checkpointer
from ..format_policy import FormatPolicy
from ..history import Answered, History
from ..history.commit_clock import CommitClock
from ..history.memory_records import MemoryRecords
from ..index import upkeep
from ..log.io_thread import IoThread
from ..log.sync_watch import SyncWatch
from ..log.writer import LogWriter
from ..memory_limit import MemoryPool
from ..store.apply import apply, settle_indexes
from ..store.graph_store import GraphStore
from ..store.prepared import ROWS_MIN, prepared
from .contender import written_by
from .contention import Contention
from .current_store import CurrentStore
from .disk_space import DiskSpace
from .gil_handoff import GilHandoff
from .new_indexes import NewIndexes
from .sequencer import MemorySequencer, Sequencer
from .timeouts import Timeouts
from .transaction import Committed, Transaction, store_replaced
from .validation import check_commit, too_old
from .writer_lock import WriterLock
from .writer_queue import LEASE_SECONDS

if TYPE_CHECKING:
    from ..disk.cipher import Cipher
    from ..history.log_records import LogRecords
    from .size_quota import SizeQuota

PACED_BYTES_MIN = 64 << 10
"""Log bytes from which a commit lets a server answer reads while it is applied."""


class CommitParts(Struct, frozen=True, kw_only=True):
    """What a commit needs of its database. The optional parts are None in a database without files."""

    current: CurrentStore
    writer_lock: WriterLock
    sequencer: Sequencer
    """Gives each changeset its log position, and tells when that is committed."""
    log: LogWriter | None
    """The sequencer's log, if this process writes it."""
    sync_watch: SyncWatch
    formats: FormatPolicy
    cipher: Cipher | None
    clock: Clock
    commit_clock: CommitClock
    history: History
    memory_records: MemoryRecords | None
    """The history of a database without files. Any other has ``log_records``."""
    log_records: LogRecords | None
    checkpointer: Checkpointer | None
    memory: MemoryPool
    space: DiskSpace | None
    contention: Contention
    timeouts: Timeouts
    check_notes: Callable[[GraphStore, Transaction, Changeset], None]
    """Validates changed graph notes, which ``validation`` does not cover."""
    on_progress: Callable[[], None] | None
    """Called now and then while a changeset is being applied, with the writer lock held."""
    on_written: Callable[[], None]
    """Called after a commit with changes, to schedule maintenance."""
    on_published: Callable[[], None]
    """Called outside the pipeline's own locks when readers can see a new state."""


class CommitPipeline:
    """Takes transactions through validation, the log and the store, and makes them visible.

    A commit is *appended* to the log, *applied* to the store, *durable* on disk, *committed* by the sequencer and
    *published* to readers. A local sequencer commits what is durable, or under ``relaxed`` durability what is appended.

    ``submit`` appends and applies, under the writer lock. ``await_commit`` waits for the sequencer without that lock,
    and publishes. The next writer therefore runs during the previous one's disk write, and shares its sync (group
    commit). If commits were applied only after their sync, each writer that builds on another would need its own.

    Invariants:

    1. Changesets are validated, appended and applied one at a time, in log order.
    2. ``published <= committed``, and ``published <= applied <= appended``. Only writers see what is applied but not
       published, and their results wait until it is, also an error that depends on it. A caller of ``submit``, or of
       ``commit`` without ``wait``, must see to that itself.
    3. Every check that can refuse a commit comes before the append. A failure after it leaves the outcome unknown, as
       does a sync that fails or outlasts the time limit; see ``core.outcomes``. If applying or syncing fails, the
       database is read-only until it is reopened.
    4. Timestamps never decrease in log order, and no commit gets a time that ``pass_time`` has closed, unless the
       clock has since jumped back by seconds; see ``CommitClock``.
    5. The history has a changeset before the store has it.
    6. Neither a signal handler nor cancellation interrupts a commit after its append; see ``concurrency.sections``.
       A time limit ends only the wait for the sequencer.
    7. Locks are taken in this order: the writer lock, ``self._publishing``, ``self._timing``.
    """

    def __init__(self, parts: CommitParts) -> None:
        self._parts = parts
        self._current = parts.current
        self.count = 0
        """Commits with changes since opening, including those that a follower has applied."""
        self.random: Random = SystemRandom()
        """The source of the salt in log payloads."""
        self.size_quota: SizeQuota | None = None
        """Set while a server serves the database."""
        self.gil_handoff: GilHandoff | None = None
        """Set if background threads are enabled and commits do not block on the disk."""
        self.after_commit: Callable[[int], None] | None = None
        """Called in the committing thread, outside all locks, with the first slot that a new node can have."""
        self._publishing = threading.Lock()
        self._timing = threading.Lock()
        """Held while a commit is assigned its timestamp and log position."""
        self._appended = parts.current.store.position
        """Log position of the latest appended commit."""
        self._late_commits = IoThread()
        """Publishes the commits whose writers have stopped waiting."""

    def commit(self, transaction: Transaction, wait: bool = True) -> Committed:
        """Validate, log and apply a transaction, wait for its commit, and publish it. Ends the transaction."""
        parts = self._parts
        store = transaction.overlay.base.store
        first_new = transaction.overlay.base.nodes_top
        with sections.CRITICAL:
            try:
                committed = self.submit(transaction)
            except MemoraDBError as error:
                if wait and depends_on_data(error):
                    self.await_state(store, store.position)  # it was validated against the latest state
                raise
            # It may have committed before it was applied.
            if wait or parts.sequencer.committed >= committed.position:
                if committed.transaction is None:
                    self.await_state(store, committed.position)
                else:
                    self.await_commit(store, committed.position)
            if parts.timeouts.watched:
                parts.timeouts.expire()
            if committed.transaction is not None:
                if self.gil_handoff is not None:
                    self.gil_handoff.end()
                parts.on_written()
                if wait and parts.checkpointer is not None:
                    parts.checkpointer.throttle()
        if self.after_commit is not None and committed.transaction is not None:
            self.after_commit(first_new)
        return committed

    def submit(self, transaction: Transaction) -> Committed:
        """Run the first half of ``commit``: validate, log and apply.

        The transaction now has a log position but can still be lost. It must not be acknowledged or made visible until
        that position is committed; see ``publish``.
        """
        parts = self._parts
        overlay = transaction.overlay
        number = None
        preparing = ()
        try:
            changeset = overlay.changeset()
            # Even without changes, the result depends on the state that was read, so wait for that to commit.
            position = overlay.base.position
            if not changeset.is_empty:
                if CURRENT.get() is not None:
                    settle_indexes(self._current.store, changeset)  # while the wait can still be cancelled
                began = parts.clock.monotonic_ns()
                indexes = None
                if changeset.create_indexes and not changeset.size:
                    indexes = NewIndexes(overlay.base.plain, changeset)
                payload = b"" if isinstance(parts.sequencer, MemorySequencer) else self._payload(changeset)
                ready = changeset
                # A short record can bring long texts under an index, by a label.
                if len(payload) >= PACED_BYTES_MIN or not payload or changeset.labels:
                    created = changeset.new_relationships or changeset.new_nodes
                    if len(payload) >= PACED_BYTES_MIN or (created and created[0].count >= ROWS_MIN):
                        ready = prepared(self._current.store, changeset)
                    preparing = self._current.store.indexes.values()
                    upkeep.prepare(self._current.store, preparing, ready)
                prepared_ns = parts.clock.monotonic_ns() - began
                token = CURRENT.get()
                paced = token if len(payload) >= PACED_BYTES_MIN else None
                must_lock = not transaction.keep_lock()
                if must_lock:
                    parts.writer_lock.acquire(partial(self._check_waiting, transaction))
                applying = paced and paced.for_commit()  # a commit must not stop half-way
                if parts.on_progress is not None:
                    applying = Reporting(parts.clock, parts.on_progress, (applying,) if applying else ())
                previous = CURRENT.set(applying)
                try:
                    if must_lock:
                        transaction.check_committable()
                    position, number = self._write(transaction, changeset, ready, payload, indexes, prepared_ns, token)
                finally:
                    CURRENT.reset(previous)
                    if must_lock:
                        parts.writer_lock.release()
        except SnapshotTooOld as error:
            raise too_old() from error
        finally:
            for index in preparing:
                index.prepare(None)
            transaction.end()
            if transaction.turn is not None:
                transaction.turn.release()
        return Committed(position, number, overlay.counters)

    def _check_waiting(self, transaction: Transaction) -> None:
        transaction.check_waiting()
        # A server's COMMIT outwaits other writers whatever its time limit, but not one that hangs on the disk.
        token = CURRENT.get()
        if token is not None and token.least_left_ms == 0 and self._parts.sync_watch.age() >= PATIENCE_SECONDS_MIN:
            raise overdue()

    def would_sync(self, payload_bytes: int) -> bool:
        """Return whether a commit of this size would wait for the disk even before it is appended."""
        return self._parts.log is not None and self._parts.log.would_sync(payload_bytes)

    def _payload(self, changeset: Changeset) -> bytes:
        salt = salt_prefix(self.random.bytes(SALT_BYTES))
        return encode(changeset, salt, has_latest_format=self._parts.formats.has_latest_format())

    def _sealed(self, payload: bytes) -> bytes:
        return payload if self._parts.cipher is None else self._parts.cipher.seal(payload)

    def _write(
        self,
        transaction: Transaction,
        changeset: Changeset,
        ready: Changeset,
        payload: bytes,
        indexes: NewIndexes | None,
        prepared_ns: int,
        token: Cancellation | None,
    ) -> tuple[int, int]:
        """Validate, log and apply under the writer lock. Return (log position, transaction number).

        ``ready`` is ``changeset`` itself, or its ``prepared`` equivalent. ``token`` limits a wait before the append.
        """
        parts = self._parts
        store = self._current.store
        self._current.check_writable()
        if transaction.overlay.base.store is not store:
            raise store_replaced()
        if (origin := changeset.origin) is not None:
            self.check_new(origin)
        if changeset.notes:
            parts.check_notes(store, transaction, changeset)
        check_commit(store, transaction, changeset if indexes is None else indexes.catch_up())
        if parts.space is not None:
            parts.space.admit(changeset, len(payload), store.indexes.values())
        quota = self.size_quota
        growth = None if quota is None else quota.admit(store, transaction, changeset)
        logged = self._sealed(payload)
        parts.sync_watch.touch()
        if token is not None and parts.log is not None and parts.log.would_sync(len(logged)):
            token.before_wait()
            if (seconds := patience_seconds(token)) is not None:
                parts.log.make_room(len(logged), seconds)
        position = None
        try:
            with self._timing:
                time_us, reading = parts.commit_clock.stamp(store.notes)
                if reading:
                    notes = (*changeset.notes, *reading.items())
                    changeset = replace(changeset, notes=notes)
                    ready = replace(ready, notes=notes)
                    payload = payload and self._payload(changeset)  # empty in memory
                    logged = self._sealed(payload)
                position = self._appended = parts.sequencer.append(logged, time_us)
                parts.commit_clock.log_us = time_us
            parts.sync_watch.touch()  # again, since the watch may have looked just before the append
            number = parts.sequencer.transaction
            # History comes first, because another committer may publish the changeset as soon as it is applied.
            if parts.memory_records is not None:
                parts.memory_records.append(position, number, time_us, changeset)
            elif parts.log_records is not None:
                parts.log_records.append(position, number, time_us, payload)
            if origin is not None and origin.request is not None and store.requests:
                store.requests.add(origin.request, position)
            began = parts.clock.monotonic_ns()
            apply(store, ready, position, indexes and indexes.built)
            if parts.checkpointer is not None:
                parts.checkpointer.add_replay(prepared_ns + parts.clock.monotonic_ns() - began)
            parts.memory.committed(transaction.overlay.memory, store)
            if quota is not None and growth is not None:
                quota.applied(growth, position)
            if parts.contention.is_recent:
                parts.contention.note_change(written_by(transaction.overlay), position)
        except BaseException as error:
            # Unless the log refused the entry, log and store may now disagree. Only reopening repairs that.
            if position is not None or not isinstance(error, MemoraDBError):
                self._current.failed = error
                if isinstance(error, MemoryError) or (position is not None and isinstance(error, Exception)):
                    raise after_append(error) from error
            raise
        self.count += 1
        return position, number

    def outcome(self, request: str, after: int | None = None) -> Answered | None:
        """Look a request up in the request table, and wait for its commit. Return None if it is not in the log.

        Call this when a write raises DuplicateRequest. If the log no longer has the entry, only the position is set.

        Raises:
            OutcomeUnknown: the table does not reach back to ``after``, or leadership was lost during the wait.
        """
        store = self._current.store
        position = None if store.requests is None else store.requests.find(request, after)
        if position is None:
            return None
        self.await_commit(store, position)
        return self._parts.history.answer_at(position)

    def check_new(self, origin: Origin) -> None:
        """Raise DuplicateRequest if the request table has the id of a write."""
        if origin.request is not None and (table := self._current.store.requests):
            if first := table.find(origin.request, origin.after):
                raise DuplicateRequest(f"The request is already in the log, at position {first}.", first=first)

    def await_commit(self, store: GraphStore, position: int) -> None:
        """Wait for the commit of a write that was appended at ``position`` of ``store``.

        Raises:
            OutcomeUnknown: the log has stopped, the time limit is over, or leadership was lost.
            ProposalDropped: a cluster has committed another entry in its place.
        """
        try:
            self.await_published(store, position)
        except DeadlineExceeded as error:
            self._late_commits.submit(partial(self._publish_late, store, position))
            raise after_append(error) from None
        except StorageError as error:
            raise after_append(error) from error

    def _publish_late(self, store: GraphStore, position: int) -> None:
        with suppress(MemoraDBError):  # the next write reports it
            self.await_published(store, position)
            self._parts.on_written()

    def await_state(self, store: GraphStore, position: int) -> None:
        """Wait for the commit of a state that a write without effect has read. Any error means "not done"."""
        try:
            self.await_published(store, position)
        except OutcomeUnknown:
            raise store_replaced() from None

    def await_applied(self) -> None:
        """Wait briefly until the commits that have been applied so far are published."""
        position = self._current.store.position
        if self._current.position < position:
            before_wait()
            self._parts.history.wait_beyond(position - 1, LEASE_SECONDS)

    def await_pending(self, position: int) -> None:
        """Wait for the commit of what has been applied, up to ``position``."""
        store = self._current.store
        self.await_state(store, min(position, store.position))

    def await_published(self, store: GraphStore, position: int) -> None:
        """Wait until ``position`` of ``store`` is committed, then publish it. Raises like ``Sequencer.wait``."""
        if self._parts.sequencer.committed < position:
            before_wait()
        if store.snapshot().position >= position:
            return
        if store is self._current.store:
            with sections.CRITICAL:  # this thread may be the one that syncs for the others
                self.publish(self._parts.sequencer.wait(position))
        # In the new store, another entry may have that position.
        if store is not self._current.store and store.snapshot().position < position:
            raise OutcomeUnknown("Leadership changed before the change was committed.")

    def publish_whole(self, store: GraphStore, position: int) -> None:
        """Publish a state for a checkpoint, which must not contain half a commit or skip one in the log."""
        self._current.check_writable()
        self.await_published(store, position)

    def publish(self, position: int) -> None:
        """Make the changes up to ``position``, which must be committed, visible to readers."""
        with self._publishing:
            self._current.store.publish(position)
        self._parts.on_published()

    def pass_time(self, time_us: int) -> None:
        """Close a timestamp: wait until commits up to ``time_us`` are visible, and give new ones later times.

        This makes reads as of a time repeatable. ``time_us`` is in microseconds since the epoch; times in the future
        are not closed.
        """
        with sections.CRITICAL, self._timing:
            self._parts.commit_clock.close(time_us)
            store, position = self._current.store, self._appended
        with suppress(ReadOnlyDatabase, ConsensusError):  # the pending commits will never become visible
            self.await_published(store, position)
            while self._is_pending(store, position):
                self._parts.history.wait_beyond(position - 1, 1.0)  # a writer is about to apply this position

    def not_before(self, time_us: int) -> None:
        """Give later commits at least this time, at which an earlier process or another member left the log."""
        with self._timing:
            self._parts.commit_clock.resume(time_us)

    def _is_pending(self, store: GraphStore, position: int) -> bool:
        """Return whether an appended position of ``store`` is unpublished, and can still be published."""
        current = self._current
        if current.store is not store or current.failed is not None or current.is_closed:
            return False
        return current.position < position

    def metrics(self) -> dict[str, int | float]:
        """Return the commits' part of ``Engine.metrics``."""
        return {
            "commits": self.count,
            "transactions": self._parts.sequencer.transaction,
            "log_position": self._current.position,
            "log_unsynced_seconds": self._parts.sync_watch.age(),
            "undo_bytes": self._current.store.undo.bytes,
        }

    @contextmanager
    def overtaking(self) -> Generator[None]:
        """Lock the store for a change that was committed elsewhere. A long statement loses the writer lock."""
        with uninterrupted(), self._parts.writer_lock.held(check_cancelled):
            self._current.check_writable()
            with self._publishing:
                yield
        self._parts.on_published()

    def continue_with(self, store: GraphStore) -> None:
        """Make ``store`` the current one. Call this while ``overtaking``."""
        with self._timing:
            self._current.store = store
            self._appended = store.position

    @contextmanager
    def paused(self) -> Generator[None]:
        """Keep all commits from being stamped or published. Requires the writer lock."""
        with self._publishing, self._timing:
            yield
