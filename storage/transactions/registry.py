"""Begin the transactions of one database, and keep track of the open ones."""

from __future__ import annotations

from itertools import count
from weakref import ref

from memoradb.core.concurrency.cancellation import CURRENT, Cancellation, check_cancelled
from memoradb.core.origin import PROGRAM, Origin
from memoradb.core.spaces import Spaces

from .commit_pipeline import CommitParts, CommitPipeline
from .preemptible import PreemptibleTransaction
from .transaction import ExplicitTransaction, Transaction, check_begin


class TransactionRegistry:
    """Begins transactions, and gives them the parts of the database that they use."""

    def __init__(self, parts: CommitParts, pipeline: CommitPipeline) -> None:
        self.pipeline = pipeline
        self.current = parts.current
        self.writer_lock = parts.writer_lock
        self.contention = parts.contention
        self.timeouts = parts.timeouts
        self.memory = parts.memory
        self.clock = parts.clock
        self.numbers = count(1)
        """Numbers the transactions as they begin, for operators. The log numbers commits separately."""
        self._explicit: set[ref[ExplicitTransaction]] = set()

    def begin_exclusive(self, origin: Origin | None = None, spaces: Spaces | None = None) -> Transaction:
        """Begin a transaction that holds the writer lock until it ends; see ``Engine.begin``."""
        return _with_origin(self._begin_locked(Transaction, origin, spaces), origin)

    def begin_maintenance(self, origin: Origin | None = None) -> Transaction:
        """Begin an exclusive transaction without taking the writer lock from a long statement, which would rerun."""
        with self.writer_lock:
            return self.begin_exclusive(origin)

    def begin_preemptible(
        self, origin: Origin | None = None, is_favoured: bool = False, spaces: Spaces | None = None
    ) -> PreemptibleTransaction:
        """Begin a transaction that is exclusive until it keeps other writers waiting; a favoured one for longer."""
        transaction = self._begin_locked(PreemptibleTransaction, origin, spaces)
        self.writer_lock.offer(is_favoured)
        return _with_origin(transaction, origin)

    def _begin_locked[T: Transaction](self, kind: type[T], origin: Origin | None, spaces: Spaces | None) -> T:
        if self.current.is_closed:
            raise self.current.closed_error()
        check_cancelled()
        self.writer_lock.acquire(check_cancelled)
        try:
            if self.current.is_closed:  # during the wait
                raise self.current.closed_error()
            if origin is not None:
                self.pipeline.check_new(origin)  # before a retry can fail on the effects of its first attempt
            head = self.current.store.head()
            return kind(self, head if spaces is None else head.guarded(spaces))
        except BaseException:
            self.writer_lock.release()
            raise

    def begin_explicit(
        self, isolation: str, timeout_ms: int | None, origin: Origin | None, spaces: Spaces | None
    ) -> Transaction:
        """Begin an optimistic transaction; see ``Engine.begin``."""
        snapshot = self.current.snapshot(spaces)
        check_begin(isolation, timeout_ms)
        if timeout_ms is None:
            transaction = ExplicitTransaction(self, snapshot, isolation, None, None)
        else:
            deadline_ns = self.clock.monotonic_ns() + timeout_ms * 1_000_000
            self.timeouts.expire()
            transaction = ExplicitTransaction(self, snapshot, isolation, timeout_ms, deadline_ns)
            self.timeouts.watch(transaction)
        self._explicit.add(ref(transaction, self._explicit.discard))
        return _with_origin(transaction, origin)

    def list_open(self) -> list[ExplicitTransaction]:
        """Return the explicit transactions that are open."""
        self.timeouts.expire()
        return [found for held in self._explicit.copy() if (found := held()) is not None and found.is_open]

    def limit_until(self, deadline_ns: int) -> Cancellation:
        """Return the calling thread's token with a further deadline."""
        outer = CURRENT.get()
        return Cancellation(self.clock, deadline_ns, () if outer is None else (outer,))


def _with_origin[T: Transaction](transaction: T, origin: Origin | None) -> T:
    if origin is not None:
        transaction.origin = origin
    elif (program := PROGRAM.get()) is not None:
        transaction.origin = Origin(program)
    return transaction
