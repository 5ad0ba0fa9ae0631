"""``Transaction``, and running a function in one until it commits."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from functools import cached_property
from types import AsyncGeneratorType, CoroutineType
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec import structs

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.errors import ArgumentError, ConfigurationError, TransactionClosed
from memoradb.core.isolation import STATEMENT_CHECKS
from memoradb.core.origin import Origin
from memoradb.core.retry import run_retried
from memoradb.memory.attribute import HasMemory
from memoradb.memql.options import PLAIN_OPTIONS, Options

from .backend import Backend, Interrupts, Settings, options_of
from .enclosing_transaction import OPEN_BLOCKS, Block, ended_block, inherited_block, innermost_block, watched_exit
from .result import Result, reported
from .savepoint import Savepoint

if TYPE_CHECKING:
    from memoradb.core.spaces import Spaces
    from memoradb.memql.result import StatementResult


class Terms(NamedTuple):
    """What a transaction is begun with."""

    mode: str
    """The result of ``core.isolation.mode_of``."""
    timeout_ms: int | None = None
    origin: Origin | None = None


def block_around(backend: Backend, settings: Settings) -> Block | None:
    """Return the block that a call through a database is in, if any.

    A procedure's call belongs to its statement instead. The call of a finalizer or a signal handler that has
    interrupted one of ours is like another thread's. Requires ``sections.enter``, which counts the calls.
    """
    block = innermost_block(settings.identity) if OPEN_BLOCKS.get() else None
    if block is None or sections.local.state.calls > 1 or backend.is_in_statement:
        return None
    return block


def _transaction_to_join(block: Block | None) -> Transaction | None:
    """Return the transaction of a block. Raise ``TransactionError`` if the calling thread or task cannot join it."""
    if block is not None and not block.is_own:
        raise inherited_block()
    transaction = None if block is None else block.transaction
    if transaction is not None and transaction._was_ended:
        raise ended_block()
    return transaction


class Transaction(HasMemory):
    """An explicit transaction, whose statements commit atomically.

    Statements see the graph as of the start of the transaction, plus its own changes. Leaving the ``with`` block
    commits; an exception rolls back. Inside the block, calls through the database belong to it too. Threads may share
    it: its statements and its commit run one at a time.

    >>> import memoradb
    >>> with memoradb.open(None) as db:
    ...     with db.transaction() as tx:
    ...         _ = tx.execute("CREATE (:City {name: 'Malmö'})")
    ...     db.execute("MATCH (c:City) RETURN c.name").value()
    'Malmö'
    """

    _block: Block | None = None
    _exit: Callable[[], object] | None = None
    """See ``watched_exit``."""
    _outer: Transaction | None = None
    """The transaction in which this one is a savepoint."""
    _has_run = _was_ended = _is_torn = _is_busy = False

    def __init__(
        self,
        caller: Backend,
        settings: Settings,
        interrupts: Interrupts,
        terms: Terms,
        joins: bool = False,
    ) -> None:
        """Begin with the rights of the back end ``caller``. Inside a block, one that ``joins`` is nested."""
        self._caller = caller
        self._settings = settings
        self._interrupts = interrupts
        self._terms = terms
        self._lock = threading.RLock()
        """Held for each statement and the commit. A procedure of a statement may use the transaction again."""
        self._begun_in = block_around(caller, settings)
        if (outer := _transaction_to_join(self._begun_in) if joins else None) is None:
            self._backend, self._begun = caller.begin(*terms)
        else:
            self._nest_in(outer)
        reset_in_children(self)

    def _nest_in(self, outer: Transaction) -> None:
        """Become a savepoint in another transaction."""
        _check_nesting(self._terms.mode, outer._root._terms.mode)
        _, timeout_ms, origin = self._terms
        self._begun = Savepoint(outer._begun, outer._root._run, outer._depth, self._caller.clock, timeout_ms, origin)
        self._backend = outer._backend
        self._lock = outer._lock
        self._outer = outer

    @property
    def _root(self) -> Transaction:
        return self if self._outer is None else self._outer._root

    @property
    def _unended(self) -> Transaction | None:
        """This transaction, or else the nearest around it that nobody has committed or rolled back."""
        if not self._was_ended:
            return self
        return None if self._outer is None else self._outer._unended

    @property
    def _depth(self) -> int:
        return 0 if self._outer is None else self._outer._depth + 1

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
        options = self._caller.with_rights(options)
        if self._outer is None:
            return Result(self._run(query, parameters, options), self._settings.values)
        return Result(self._join(query, parameters, options), self._settings.values)

    def _join(self, query: str, parameters: Mapping[str, Any] | None, options: Options) -> StatementResult:
        """Run a statement of any handle, whose options have that handle's rights."""
        if self._outer is not None:
            with self._lock:
                self._has_run = True
                return self._outer._join(query, parameters, self._begun.limited(options))
        if options.caller.spaces != self._spaces:
            options = structs.replace(options, has_own_spaces=True)
        return self._run(query, parameters, options)

    @cached_property
    def _spaces(self) -> Spaces | None:
        return self._caller.with_rights(PLAIN_OPTIONS).caller.spaces

    def _run(self, query: str, parameters: Mapping[str, Any] | None, options: Options) -> StatementResult:
        with self._lock:
            self._check_idle()
            self._has_run = True
            settings, request = self._settings, (query, parameters, options)
            was_busy = self._is_busy
            try:
                self._is_busy = True
                if settings.log_duration is None:
                    return self._backend.execute(*request, None, self._begun)
                return settings.execute_logged(self._backend, *request, None, self._begun)
            finally:
                self._is_busy = was_busy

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
            if self._outer is not None:
                self._commit_savepoint()
                return
            self._check_idle()
            self._was_ended = True
            was_busy = self._is_busy
            try:
                self._is_busy = True
                self._begun.commit()
            finally:
                self._is_busy = was_busy

    def _commit_savepoint(self) -> None:
        try:
            self._check_usable()
            self._root._check_idle()
            self._begun.commit()
        except BaseException:  # its changes must not stay in the outer transaction
            self.rollback()
            raise
        self._was_ended = True

    def rollback(self) -> None:
        """Discard the changes. Does nothing if the transaction has already ended.

        It stops a statement of another thread without waiting for it. That one fails with ``TransactionClosed``.
        """
        self._was_ended = True
        if not (self._backend.is_inherited or self._is_torn):
            sections.run_or_defer(self._begun.rollback)

    def _leave_block(self) -> None:
        """Let no further call join. A transaction that ends earlier keeps its block, which then refuses writes."""
        if self._block is not None:
            self._block.end()

    def _check_idle(self) -> None:
        """Raise unless a statement or the commit can start. Requires the lock, so only this thread can be busy."""
        self._check_usable()
        if self._is_busy and not sections.local.state.is_in_callback:
            raise sections.refusal("another call of the same transaction")

    def _check_usable(self) -> None:
        self._caller.check_open()
        if self._backend.is_inherited or self._is_torn:
            raise TransactionClosed.by_fork()

    def __enter__(self) -> Transaction:
        self._check_usable()
        self._begun.check_open()
        if self._block is None and not self._caller.is_in_statement:
            if self._outer is None and not self._has_run:
                self._move_into_block()
            self._block = Block(self._settings.identity, (self._exit and self._exit()) or self)
            try:
                self._block.begin()
            except BaseException:  # such as Ctrl-C, after which ``__exit__`` is not called
                self._leave_block()
                self.rollback()
                raise
        return self

    def _move_into_block(self) -> None:
        """Turn a transaction from ``begin`` into a savepoint, now that it is known to be a nested block."""
        if self._begun_in is not None and self._begun_in.is_open:
            self._terms = self._terms._replace(origin=self.origin)
            self._begun.rollback()
            if (outer := _transaction_to_join(self._begun_in)) is not None:
                self._nest_in(outer)

    @watched_exit
    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._leave_block()
        if kind is not None:
            self.rollback()
            return
        with self._lock:  # so that a commit in another thread has ended
            # If a time limit or the closing of its database has ended it, the commit says so.
            if not (self._was_ended and self._begun.is_ended):
                self.commit()


def run_until_committed[T](
    begin: Callable[[], Transaction], work: Callable[[Transaction], T], attempts: int, backend: Backend
) -> T:
    """Call ``work`` in a transaction from ``begin``, and again after a conflict."""

    def attempt(transaction: Transaction) -> T:
        result = work(transaction)
        if isinstance(result, (CoroutineType, AsyncGeneratorType)) and not transaction._has_run:
            if isinstance(result, CoroutineType):
                result.close()  # or Python would also warn that it was never awaited
            raise ArgumentError(
                "`work` is an async function, so the transaction would end before its body runs.",
                hint="Make it a plain function, and call `await asyncio.to_thread(db.transaction, work)`.",
            )
        return result

    return run_retried(begin, attempt, attempts, backend.clock, backend.random, _await_turn)


def _await_turn(transaction: Transaction, turn: int) -> None:
    transaction.execute("CALL tx.awaitTurn($turn)", {"turn": turn})


def _check_nesting(inner: str, outer: str) -> None:
    """Raise if a nested block asks for more than the transaction around it gives."""
    if inner.startswith("serializable") and not outer.startswith("serializable"):
        raise ConfigurationError(
            "A serializable transaction cannot be nested in one with snapshot isolation.",
            hint="Give both the same `isolation`.",
        )
    if inner.endswith(STATEMENT_CHECKS) and not outer.endswith(STATEMENT_CHECKS):
        raise ConfigurationError('A nested transaction can have `check="statement"` only if the outer one has.')
