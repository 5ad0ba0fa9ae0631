"""Transactions: an overlay on a snapshot, validated and logged at commit.

An exclusive transaction holds the writer lock from the start, so it never conflicts. An explicit transaction is
optimistic and locks only to commit. It fails if a concurrent commit changed data that it wrote or, when serializable,
read (see ``validation``). Read-only transactions need no validation: they serialize at their snapshot.

An explicit transaction that times out is rolled back even if its owner has abandoned it. Its writes and snapshot are
released, and later statements and the commit raise DeadlineExceeded.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, Final, cast

import msgspec

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import CURRENT, check_cancelled
from memoradb.core.errors import (
    ArgumentError,
    Cancelled,
    ConfigurationError,
    ConstraintError,
    DeadlineExceeded,
    MemoraDBError,
    TransactionClosed,
    TransactionError,
    WriteConflict,
)
from memoradb.core.isolation import STATEMENT_CHECKS, check_mode
from memoradb.core.origin import Origin
from memoradb.core.outcomes import depends_on_data
from memoradb.core.spaces import Spaces

from ..overlay import Overlay
from ..overlay.read_set import ReadSet
from ..overlay.recorder import Recorder
from ..store.snapshot import Snapshot
from ..view import Counters, GraphWriter
from .contender import Contender
from .validation import check_commit
from .writer_queue import Turn

if TYPE_CHECKING:
    from ..overlay.guests import Guests
    from .registry import TransactionRegistry

SMALL_COMMIT_BYTES: Final = 32 << 10
"""Log bytes that a commit of a few hundred changes may need besides its values."""


def check_begin(isolation: str, timeout_ms: int | None) -> None:
    """Raise ConfigurationError if the isolation level or timeout is invalid."""
    check_mode(isolation)
    if timeout_ms is not None and (type(timeout_ms) is not int or timeout_ms < 0):
        raise ConfigurationError(f"timeout_ms is a number of milliseconds, not {timeout_ms!r}.")


def store_replaced() -> WriteConflict:
    """Build the error for a transaction that began before ``LogFollower.replace_store``."""
    return WriteConflict(
        "The state that the transaction read was replaced, by a cluster or a purge.", hint="Run it again."
    )


def _guarded(snapshot: Snapshot) -> Overlay:
    from ..overlay.guarded import GuardedOverlay

    assert snapshot.spaces is not None
    return GuardedOverlay(snapshot, snapshot.spaces)


class Committed(msgspec.Struct, frozen=True):
    """The result of a commit. ``transaction`` is None if nothing was written."""

    position: int
    transaction: int | None
    counters: Counters


class _Released:
    """Raises for an attribute that a closed transaction has deleted. Unlike a property, it costs no call until then."""

    def __get__(self, transaction: Transaction | None, owner: type) -> _Released:
        if transaction is None:
            return self
        raise transaction._closed()


class Transaction:
    """An exclusive single-statement transaction, and the base class of explicit ones. Not thread-safe."""

    overlay: Overlay = cast("Overlay", _Released())
    """The underlying overlay, for planning and commit. Reads through it bypass the read set."""
    reads: ReadSet | None = None
    """The read set, or None if reads are not validated."""
    number = 0
    """The number of an explicit transaction; see ``TransactionRegistry.numbers``."""
    principal: str | None = None
    """The name of the client that the transaction belongs to."""
    turn: Turn | None = None
    """The turn of an auto-commit statement, which ``CommitPipeline.submit`` passes on before the wait for the disk."""
    contender: Contender | None = None
    """Takes the turns of an explicit transaction."""
    is_fresh = False
    """Whether it is an explicit transaction whose client has seen nothing of it, so that its snapshot can change."""
    checks_statements = False
    """Whether each statement is checked for unique keys and conflicts, and not only the commit."""
    guests: Guests | None = None
    """Set once a statement has had other spaces than the transaction."""
    used_ns = 0
    """The time that a server has spent on its statements, from which it estimates the cost of the commit."""

    def __init__(self, registry: TransactionRegistry, snapshot: Snapshot) -> None:
        self._registry = registry
        self._start_at(snapshot)
        self.spaces = snapshot.spaces
        self.is_open = True

    def _start_at(self, snapshot: Snapshot) -> None:
        self.overlay = overlay = Overlay(snapshot) if snapshot.spaces is None else _guarded(snapshot)
        overlay.memory = self._registry.memory.share()

    @property
    def view(self) -> GraphWriter:
        """The graph as the transaction sees it."""
        return self.overlay

    @property
    def origin(self) -> Origin | None:
        """The provenance recorded with the commit. It can be set until then."""
        return self.overlay.changes.origin

    @origin.setter
    def origin(self, origin: Origin | None) -> None:
        self.overlay.changes.origin = origin
        if origin is not None and self.principal is None:
            self.principal = origin.principal

    def keep_lock(self) -> bool:
        """Return whether the transaction holds the writer lock. If so, it keeps the lock until it ends."""
        return True

    def fits_segment(self) -> bool:
        """Estimate whether a small commit fits into the log's segment. Starting the next one waits for the disk."""
        memory = self.overlay.memory
        written = 0 if memory is None else memory.written
        return not self._registry.pipeline.would_sync(SMALL_COMMIT_BYTES + 2 * written)

    def try_commit_turn(self) -> bool:
        """Take the turn that the commit needs, if any. Return False if the commit would have to wait for it."""
        return self.contender is None or self.contender.take_commit_turn(self.overlay, waits=False)

    def check_committable(self) -> None:
        """Raise a TransactionError if the transaction can no longer commit."""

    def check_waiting(self) -> None:
        """Raise if the commit should stop waiting for the writer lock."""
        self.check_committable()
        check_cancelled()

    @property
    def is_ended(self) -> bool:
        """Whether the owner committed or rolled back the transaction. False after a timeout."""
        return not self.is_open

    def check_open(self) -> None:
        """Raise a TransactionError if the transaction has ended or timed out."""
        if not self.is_open:
            raise self._closed()

    def commit(self, wait: bool = True) -> Committed:
        """Make the changes durable, then visible. The transaction ends even if this fails.

        Without ``wait``, the caller must withhold the result until it is published; see ``CommitPipeline.submit``.

        Raises:
            WriteConflict: a concurrent commit changed data that this transaction wrote or read.
            UniqueViolation: the changes violate a uniqueness constraint.
            DeadlineExceeded: the transaction timed out.
            ReadOnlyDatabase, DiskFull: the log does not accept writes.
            OutcomeUnknown: the changes are in the log, but its sync failed or outlasted the time limit.
        """
        self.check_open()
        return self._registry.pipeline.commit(self, wait)

    @property
    def has_changes(self) -> bool:
        """Whether there is anything to commit."""
        overlay = self.overlay
        return overlay.changes.counters != Counters() or not overlay.changeset().is_empty

    def try_commit_reads(self) -> Committed | None:
        """Commit if it has only read published data, which needs no validation, lock or disk. Otherwise return None."""
        if not self.is_open or self.has_changes:
            return None
        base = self.overlay.base
        if base.position > base.store.snapshot().position:
            return None
        self.check_committable()
        self.end()
        return Committed(base.position, None, Counters())

    def _closed(self) -> MemoraDBError:
        """Build the error for using a closed transaction."""
        return TransactionClosed("The transaction was committed or rolled back before.")

    def rollback(self) -> None:
        """Discard the changes. Idempotent."""
        self.end()

    def fail(self) -> None:
        """Roll back after an error that ``depends_on_data``, and wait until the state that caused it is committed."""
        self.rollback()
        base = self.overlay.base
        self._registry.pipeline.await_state(base.store, base.position)

    def end(self) -> None:
        """Close the transaction and release the writer lock. Idempotent."""
        if self.is_open:
            self.is_open = False
            self._registry.writer_lock.release()

    def begin_statement(self) -> None:
        """Mark the start of a statement."""

    def end_statement(self) -> None:
        """Mark the end of a statement."""

    @property
    def deadline_ns(self) -> int | None:
        """The deadline on the engine's monotonic clock, or None without a timeout."""
        return None

    def __enter__(self) -> Transaction:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is not None and depends_on_data(error):
            self.fail()
        elif self.is_open:
            self.rollback()


class ExplicitTransaction(Transaction):
    """An optimistic multi-statement transaction. Another thread may expire it."""

    def __init__(
        self,
        registry: TransactionRegistry,
        snapshot: Snapshot,
        isolation: str,
        timeout_ms: int | None,
        deadline_ns: int | None,
    ) -> None:
        self._isolation = isolation.removesuffix(STATEMENT_CHECKS)
        self.checks_statements = self._isolation != isolation
        super().__init__(registry, snapshot)
        self.contender = self._contender = Contender(registry.contention)
        self.is_fresh = True
        self._timeout_ms = timeout_ms
        self._deadline_ns = deadline_ns
        self._guard = threading.RLock()
        """Protects state transitions, which a signal handler's rollback may interrupt. No statement runs under it."""
        self._is_running = False
        self._aborted: Callable[[], MemoraDBError] | None = None
        """Builds the error that tells the owner why the transaction was rolled back."""
        self._savepoints: dict[str, object] = {}
        """By name, oldest first."""
        self.number = next(registry.numbers)
        self.began_ns = registry.clock.monotonic_ns()

    def _start_at(self, snapshot: Snapshot) -> None:
        super()._start_at(snapshot)
        self.reads = ReadSet() if self._isolation == "serializable" else None
        self._use(self.overlay)

    def _use(self, overlay: Overlay) -> None:
        self.overlay = overlay
        self._view: GraphWriter | None = None if self.reads is None else Recorder(overlay, self.reads)

    def take_turn(self, turn: Turn) -> bool:
        """Wait for a turn during the first statement. Return whether the transaction has restarted on a newer snapshot.

        Raises:
            Cancelled, DeadlineExceeded: see ``Turn.acquire``. The transaction is unchanged.
            WriteConflict: too many writers are waiting.
        """
        if turn.would_wait_for_itself:
            return False
        self._contender.turn = turn
        if not turn.acquire():
            refusal = WriteConflict("Too many transactions are waiting for their turn.", hint="Run it again later.")
            refusal.turn = turn.queue.number
            raise refusal
        self.check_open()
        self._registry.pipeline.await_applied()  # the previous holder passes the turn on before its commit is durable
        snapshot = self._registry.current.snapshot(self.spaces)
        if snapshot.position == self.overlay.base.position:
            return False
        origin = self.origin
        self._start_at(snapshot)
        self.origin = origin
        return True

    def set_savepoint(self, name: str) -> None:
        """Mark the present state. An earlier savepoint of that name goes, and so do those after it."""
        if name in self._savepoints:
            self._drop_savepoints_after(name)
        self._savepoints[name] = self.overlay.savepoint()

    def roll_back_to(self, name: str) -> None:
        """Undo the writes since a savepoint, which stays. What was read since then still counts for conflicts."""
        if name not in self._savepoints:
            raise ArgumentError(f"The transaction has no savepoint {name!r:.80}.")
        self._drop_savepoints_after(name)
        self.overlay.rollback_to(self._savepoints[name])

    def _drop_savepoints_after(self, name: str) -> None:
        while next(reversed(self._savepoints)) != name:
            self._savepoints.popitem()

    @contextmanager
    def seen_by(self, spaces: Spaces | None) -> Generator[None]:
        """Let the running statement read and write with some spaces. After the first, each statement needs this."""
        if self.guests is None:
            from ..overlay.guests import Guests

            self.guests = Guests(self.overlay)
        self.is_fresh = False
        try:
            with self.guests.visit(spaces) as overlay:
                self._use(overlay)
                yield
        finally:
            self._use(self.guests.host)

    def check_not_lost(self) -> None:
        """Roll back if a concurrent commit has made the transaction's own commit certain to fail.

        Raises:
            WriteConflict: it has, and later statements and the commit raise the same.
        """
        registry = self._registry
        if self.guests is not None and self.overlay is not self.guests.host:
            return  # a guest sees only some of the changes, so its statement is checked when it has ended
        if self.overlay.base.position == registry.current.store.position or not self.has_changes:
            return
        changeset = self.overlay.changeset()
        with registry.writer_lock.held(self.check_waiting):
            try:
                self.check_open()  # the store may have been replaced
                with suppress(ConstraintError):  # a later statement may still add a missing property
                    check_commit(registry.current.store, self, changeset)
            except WriteConflict as conflict:
                self.abort(partial(copy, copy(conflict)))  # the traceback of the original refers to this transaction
                raise

    def keep_lock(self) -> bool:
        return False

    def check_committable(self) -> None:
        if self._deadline_ns is not None:
            self.expire_if_due(self._registry.clock.monotonic_ns())
        if self._aborted is not None:
            raise self._closed()

    @property
    def view(self) -> GraphWriter:
        self.is_fresh = False
        return self._view or self.overlay

    @property
    def deadline_ns(self) -> int | None:
        return self._deadline_ns

    @property
    def is_ended(self) -> bool:
        return not self.is_open and self._aborted is None

    def begin_statement(self) -> None:
        """Mark the start of a statement. Its view stays valid until ``end_statement``.

        Raises:
            DeadlineExceeded: the transaction timed out.
            TransactionClosed: the transaction was committed or rolled back.
        """
        if self._deadline_ns is not None:
            self.expire_if_due(self._registry.clock.monotonic_ns())
        with self._guard:
            if not self.is_open:
                raise self._closed()
            self._is_running = True

    def end_statement(self) -> None:
        """Mark the end of a statement.

        Raises:
            DeadlineExceeded: the transaction timed out during the statement, whose changes are discarded.
            TransactionClosed: another thread rolled the transaction back.
        """
        if self._deadline_ns is not None:
            self.expire_if_due(self._registry.clock.monotonic_ns())
        with self._guard:
            self._is_running = False
            if self.is_open:
                return
            self._let_go()
        raise self._closed()

    def _closed(self) -> MemoraDBError:
        return super()._closed() if self._aborted is None else self._aborted()

    def _timed_out(self) -> TransactionError:
        return DeadlineExceeded(
            f"The transaction was open longer than its {self._timeout_ms} ms, and was rolled back.",
            hint="Run it again, with a larger timeout_ms where it needs more.",
        )

    def expire_if_due(self, now_ns: int) -> None:
        """Roll back if the deadline has passed. Thread-safe; a running statement keeps its view."""
        if self._deadline_ns is not None and now_ns > self._deadline_ns:
            self.abort(self._timed_out)

    def terminate(self) -> None:
        """Roll back from any thread. The owner's next statement or commit raises Cancelled."""
        self.abort(lambda: Cancelled("The transaction was terminated, and was rolled back."))

    def abort(self, error: Callable[[], MemoraDBError]) -> None:
        """Roll back from any thread. The owner's next statement or commit raises ``error()``."""
        with self._guard:
            if not self.is_open:
                return
            self._aborted, self.is_open = error, False
            if not self._is_running:
                self._let_go()
        self._contender.release()
        self._registry.timeouts.forget(self)

    def commit(self, wait: bool = True) -> Committed:
        with sections.CRITICAL:
            return self._commit(wait)

    def _commit(self, wait: bool) -> Committed:
        self.begin_statement()
        outer = None
        try:
            self._contender.take_commit_turn(self.overlay, waits=not self._registry.writer_lock.is_mine())
            if self._deadline_ns is not None:
                outer = CURRENT.set(self._registry.limit_until(self._deadline_ns))
            return self._registry.pipeline.commit(self, wait)
        finally:
            if outer is not None:
                CURRENT.reset(outer)
            self._is_running = False
            self.end()

    def fail(self) -> None:
        self.rollback()  # its snapshot is committed

    def end(self) -> None:
        with self._guard:
            self.is_open = False
            if not self._is_running:
                self._let_go()
        self._contender.release()
        if self._deadline_ns is not None:
            self._registry.timeouts.forget(self)

    def _let_go(self) -> None:
        """Release the changes, the read set and the snapshot, so that undo can be pruned."""
        vars(self).pop("overlay", None)
        self._view = self.reads = self.guests = None
