"""``Transaction``, and running a function in one until it commits."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from types import AsyncGeneratorType, CoroutineType
from typing import Any, Final, TypeVar

from memoradb.core import sections
from memoradb.core.errors import ArgumentError, MemoraDBError, TransactionClosed, WriteConflict
from memoradb.core.forks import reset_in_children
from memoradb.core.origin import Origin
from memoradb.core.retry import run_retried
from memoradb.memory.attribute import HasMemory

from .backend import Backend, Interrupts, Settings, options_of
from .blocks import OPEN_BLOCKS, Block, note_commit
from .result import Result, reported

T = TypeVar("T")

OWN_CONFLICTS_MAX: Final = 2
"""The conflicts that a function may cause itself. After one it may still succeed, as when it writes only once."""


class Transaction(HasMemory):
    """An explicit transaction, whose statements commit atomically.

    Statements see the graph as of the start of the transaction, plus its own changes. Leaving the ``with`` block
    commits; an exception rolls back. Threads may share it: its statements and its commit run one at a time.

    >>> import memoradb
    >>> with memoradb.open(None) as db:
    ...     with db.transaction() as tx:
    ...         _ = tx.execute("CREATE (:City {name: 'Malmö'})")
    ...     db.execute("MATCH (c:City) RETURN c.name").value()
    'Malmö'
    """

    _block: Block | None = None
    _has_run = _was_ended = _is_torn = _is_busy = False

    def __init__(self, backend: Backend, begun: Any, settings: Settings, interrupts: Interrupts) -> None:
        self._backend, self._begun, self._settings = backend, begun, settings
        self._interrupts = interrupts
        self._lock = threading.RLock()
        """Held for each statement and the commit. A procedure of a statement may use the transaction again."""
        reset_in_children(self)

    def _after_fork(self) -> None:
        if self._lock.acquire(blocking=False):
            self._lock.release()
        else:  # a thread that the child lacks was in the middle of a statement
            self._lock, self._is_torn = threading.RLock(), True

    @reported
    def execute(
        self, query: str, parameters: Mapping[str, Any] | None = None, *, timeout_ms: int | None = None
    ) -> Result:
        """Run one statement. If it fails, it has no effect and the transaction stays open.

        Args:
            query: the statement.
            parameters: values for its ``$names``.
            timeout_ms: the time limit in milliseconds, from when the statements of other threads have ended.

        Raises:
            TransactionClosed: the transaction was committed or rolled back.
            DeadlineExceeded: the transaction exceeded its ``timeout_ms``.
            WriteConflict: with ``check="statement"``, the transaction can no longer commit, and was rolled back.
            MemoraDBError: see ``Database.execute``.
        """
        options = self._interrupts.applied_to(options_of(query, parameters, timeout_ms))
        with self._lock:
            self._check_idle()
            self._has_run = True
            settings, request = self._settings, (query, parameters, options)
            was_busy = self._is_busy
            try:
                self._is_busy = True
                if settings.log_duration is None:
                    statement = self._backend.execute(*request, None, self._begun)
                else:
                    statement = settings.execute_logged(self._backend, *request, None, self._begun)
            finally:
                self._is_busy = was_busy
        return Result(statement, settings.values)

    @property
    def is_open(self) -> bool:
        """Whether the transaction still accepts statements."""
        return self._begun.is_open and not self._is_torn

    @property
    def origin(self) -> Origin | None:
        """The author and reason to record with the commit; can be set until then."""
        return self._begun.origin

    @origin.setter
    def origin(self, origin: Origin | None) -> None:
        with self._lock:
            self._begun.origin = origin

    @sections.enters
    def commit(self) -> None:
        """Make the changes durable and visible.

        Raises:
            WriteConflict: a concurrent commit changed data that this transaction read or wrote; retry it.
            DeadlineExceeded: the transaction exceeded its ``timeout_ms``.
            TransactionClosed: the transaction was already committed or rolled back.
        """
        with self._lock:
            self._check_idle()
            self._note_end()
            was_busy = self._is_busy
            try:
                self._is_busy = True
                committed = self._begun.commit()
            finally:
                self._is_busy = was_busy
        if committed is not None and committed.transaction is not None and OPEN_BLOCKS.get():
            note_commit(self._settings.identity, committed.position)

    def rollback(self) -> None:
        """Discard the changes. Does nothing if the transaction has already ended.

        It stops a statement of another thread without waiting for it. That one fails with ``TransactionClosed``.
        """
        self._note_end()
        if not (self._backend.is_inherited or self._is_torn):
            sections.run_or_defer(self._begun.rollback)

    def _note_end(self) -> None:
        self._was_ended = True
        if self._block is not None:
            self._block.is_open = False

    def _check_idle(self) -> None:
        """Raise unless a statement or the commit can start. Requires the lock, so only this thread can be busy."""
        self._check_usable()
        if self._is_busy and not sections.local.state.is_in_callback:
            raise sections.refusal("another call of the same transaction")

    def _check_usable(self) -> None:
        self._backend.check_open()
        if self._backend.is_inherited or self._is_torn:
            raise TransactionClosed.by_fork()

    def __enter__(self) -> Transaction:
        self._check_usable()
        self._begun.check_open()
        if self._block is None:
            self._block = Block(self._settings.identity)
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None:
            self.rollback()
            return
        try:
            with self._lock:  # so that a commit in another thread has ended
                # If a time limit or the closing of its database has ended it, the commit says so.
                if not (self._was_ended and self._begun.is_ended):
                    self.commit()
        finally:
            self._note_end()


def run_until_committed(
    begin: Callable[[], Transaction], work: Callable[[Transaction], T], attempts: int, backend: Backend
) -> T:
    """Call ``work`` in a transaction from ``begin``, and again after a conflict that another attempt can avoid."""
    block: Block | None = None
    own_conflicts = 0

    def attempt(transaction: Transaction) -> T:
        nonlocal block
        block = transaction._block
        result = work(transaction)
        if isinstance(result, (CoroutineType, AsyncGeneratorType)) and not transaction._has_run:
            if isinstance(result, CoroutineType):
                result.close()  # or Python would also warn that it was never awaited
            raise ArgumentError(
                "`work` is an async function, so the transaction would end before its body runs.",
                hint="Make it a plain function, and call `await asyncio.to_thread(db.transaction, work)`.",
            )
        return result

    def check_failure(error: MemoraDBError) -> None:
        nonlocal own_conflicts
        if isinstance(error, WriteConflict) and block is not None and block.has_caused(error):
            own_conflicts += 1
            if own_conflicts == OWN_CONFLICTS_MAX:
                raise _own_conflict() from error

    return run_retried(begin, attempt, attempts, backend.clock, backend.random, _await_turn, check_failure)


def _await_turn(transaction: Transaction, turn: int) -> None:
    transaction.execute("CALL tx.awaitTurn($turn)", {"turn": turn})


def _own_conflict() -> WriteConflict:
    error = WriteConflict(
        "The function has twice conflicted with itself: it wrote through `db` what its transaction had read or "
        "written. Those writes are committed, but the transaction is not.",
        hint="Write through the transaction that the function is given, as in `tx.execute`.",
    )
    error.retryable = False  # pyright: ignore[reportAttributeAccessIssue] - programs know this error by its class
    return error
