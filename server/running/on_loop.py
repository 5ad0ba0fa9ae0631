"""Run short statements and small commits on the event loop, and all others in a worker.

Threads that compute at the same time hand the interpreter back and forth at every NumPy call, which doubles their cost.
A writer among them keeps the writer lock while it waits for the interpreter, so other writes can wait for seconds. On
the loop, statements run one after another in the order of their arrival. One that overruns its budget, or would have to
wait, stops without effect and starts again in a worker. ``disk_waits`` does the waiting for the disk.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from time import thread_time_ns
from typing import Final, TypeVar

from msgspec import structs

from memoradb.core.concurrency.cancellation import CURRENT, Cancellation
from memoradb.core.errors import DeadlineExceeded, MemoraDBError
from memoradb.core.outcomes import depends_on_data
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.storage.overlay.overlay import Overlay
from memoradb.storage.store.graph_store import GraphStore
from memoradb.storage.transactions.transaction import Committed, Transaction
from memoradb.storage.view import GraphWriter

from ..core import SessionCore
from ..request import NOT_NOW, NotNow, Request
from ..transport.runs import is_light
from .disk_waits import Pending
from .scheduler import LEASE_NS, Task
from .short_statements import LOOP_BUDGET_NS, SHORT_NS, SHORT_ROWS_MAX, Usage, are_few, has_short_values
from .workers import Workers

T = TypeVar("T")

VALIDATED_COMMITS_MAX: Final = 100
"""A transaction that began more commits ago is validated in a worker, since that takes time for each of them."""


class _Budget(Cancellation):
    """Limits a run on the loop by processor time, so that a busy machine does not send it to a worker."""

    would_wait = _cancelled = False
    _others = ()
    _end_cpu_ns: int | None = None

    def __init__(self, task: Task, usage: Usage) -> None:
        """Raise if the task has been stopped."""
        now_ns = task.clock.monotonic_ns()
        end_ns = now_ns + LEASE_NS  # in case it waits without saying so
        self._clock, self._deadline_ns, self._usage = task.clock, end_ns, usage
        self._look_ns = now_ns + SHORT_NS
        """The run counts as computing until this time. Most end sooner, and save a system call."""
        if task.may_stop_by(end_ns):
            task.check_stopped()
            if task.deadline_ns is not None:
                self.end_by(task.deadline_ns)
                self._look_ns = min(self._look_ns, task.deadline_ns)

    def check_write(self, result: StatementResult, committing: GraphWriter | None) -> None:
        """Refuse a large write. Once it has taken effect, neither its commit nor its answer could be stopped."""
        is_small = result.row_count <= SHORT_ROWS_MAX and (not result.columns or is_light(result.values))
        is_small = is_small and are_few(result.summary.counters)
        if not is_small or (isinstance(committing, Overlay) and not has_short_values(committing)):
            self._usage.mean_ns = LOOP_BUDGET_NS
            raise DeadlineExceeded("The write is too large for the event loop.")

    def check(self) -> None:
        if self._clock.monotonic_ns() > self._look_ns:
            if self._end_cpu_ns is None:
                self._end_cpu_ns = thread_time_ns() + LOOP_BUDGET_NS - SHORT_NS
            elif thread_time_ns() > self._end_cpu_ns:
                self.end_by(0)
            super().check()

    def before_wait(self) -> None:
        self.would_wait = True
        raise DeadlineExceeded("The statement must not wait on the event loop.")


class OnLoop:
    """Chooses the thread for the statements and commits of one endpoint. Use it on the endpoint's loop."""

    def __init__(self, core: SessionCore, workers: Workers, before_write: Callable[[], None] = lambda: None) -> None:
        """``before_write`` is called under the writer lock, before a statement that commits on the loop."""
        self.core, self.workers, self._before_write = core, workers, before_write
        self._storage = core.database.storage

    def attempt(
        self,
        request: Request,
        task: Task,
        usage: Usage,
        options: Options,
        inside: Transaction | None,
        present: Callable[[StatementResult], T],
    ) -> T | NotNow:
        """Run a statement and present its result. Outside a transaction, a write needs ``try_write``."""
        self.workers.give_way()
        # As the thread's token and not the statement's, the budget saves a brief statement its registration.
        previous = CURRENT.set(budget := _Budget(task, usage))
        try:
            options.cancellation, options.check_write = None, budget.check_write
            result = self.core.execute(request, task, options, inside)
            if usage.writes:  # it has had its effect, and must not be stopped any more
                CURRENT.set(None)
            shown = present(result)
        except DeadlineExceeded:
            task.has_left_loop = True
            if budget.would_wait:
                task.before_wait()
            else:
                usage.add(LOOP_BUDGET_NS)
            return NOT_NOW
        finally:
            CURRENT.reset(previous)
            options.cancellation, options.check_write = task, None
        task.was_on_loop, task.rows = True, result.row_count
        return shown

    def try_write(
        self, request: Request, task: Task, usage: Usage, options: Options, present: Callable[[StatementResult], T]
    ) -> T | Pending[T] | NotNow:
        """Run an auto-commit write and apply it, if the writer lock is free."""
        if not self._try_lock():
            return NOT_NOW
        store = self._storage.store
        try:
            self._before_write()
            result = self.attempt(request, task, usage, structs.replace(options, commit="submit"), None, _itself)
        finally:
            self._storage.writer_lock.release()
        if result is NOT_NOW:
            return NOT_NOW
        if options.commit == "submit":
            return present(result)
        return self._when_published(store, result.summary.position or 0, task, partial(present, result))

    async def write(self, request: Request, task: Task, options: Options) -> StatementResult:
        """Run an auto-commit statement that may write, on the loop or else in a worker."""
        usage = self.core.usage(request, task)
        if usage is not None and usage.writes:
            outcome = self.try_write(request, task, usage, options, _itself)
            if outcome is not NOT_NOW:
                return await outcome if isinstance(outcome, Pending) else outcome
        return await self.workers.run(task, partial(self.core.execute, request, task, options))

    async def commit(
        self, transaction: Transaction, task: Task, commit: Callable[[bool], Committed], waits: bool
    ) -> Committed:
        """Call ``commit``, which takes the ``wait`` of ``Transaction.commit``."""
        store = self._storage.store
        if transaction.deadline_ns is not None:
            task.end_by(transaction.deadline_ns)
        is_on_loop = self._is_short_commit(transaction) and self._try_lock()
        try:
            if not is_on_loop:
                return await self.workers.run(task, partial(commit, waits))
            try:
                committed = commit(False)
            finally:
                self._storage.writer_lock.release()
        except MemoraDBError as error:
            if (is_on_loop or not waits) and depends_on_data(error):
                await self.workers.run(task, partial(self._storage.pipeline.await_state, store, store.position))
            raise
        outcome = self._when_published(store, committed.position, task, lambda: committed) if waits else committed
        return await outcome if isinstance(outcome, Pending) else outcome

    def _is_short_commit(self, transaction: Transaction) -> bool:
        store = self._storage.store
        if not transaction.is_open or not self.core.short.is_small(transaction) or not store.is_settled:
            return False
        behind = store.position - transaction.overlay.base.position
        return behind <= VALIDATED_COMMITS_MAX and transaction.fits_segment() and transaction.try_commit_turn()

    def _try_lock(self) -> bool:
        self.workers.give_way()  # one of them may hold the lock
        return self._storage.writer_lock.try_acquire()

    def _when_published(self, store: GraphStore, position: int, task: Task, answer: Callable[[], T]) -> T | Pending[T]:
        """Answer once a submitted commit is durable and visible."""
        task.is_shielded = True
        if store.snapshot().position >= position:
            return answer()
        return self.workers.sync(task, Pending(partial(self._storage.pipeline.await_commit, store, position), answer))


def _itself(result: StatementResult) -> StatementResult:
    return result
