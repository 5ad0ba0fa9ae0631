"""Run short statements and small commits on the event loop, and all others in a worker.

Threads that compute at the same time hand the interpreter back and forth at every NumPy call, which doubles their cost.
A writer among them keeps the writer lock while it waits for the interpreter, so other writes can wait for seconds. On
the loop, statements run one after another in the order of their arrival. One that overruns its budget, or would have to
wait, stops without effect and starts again in a worker. A worker also does the waiting for the disk.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from time import thread_time_ns
from typing import Final, TypeVar

from msgspec import structs

from memoradb.core.cancellation import CURRENT, Cancellation
from memoradb.core.errors import DeadlineExceeded
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.storage.store.graph_store import GraphStore
from memoradb.storage.transactions.transaction import Committed, Transaction

from .core import SessionCore
from .request import Request
from .scheduler import LEASE_NS, Task
from .short_statements import LOOP_BUDGET_NS, SHORT_NS, Usage
from .workers import Workers

T = TypeVar("T")

VALIDATED_COMMITS_MAX: Final = 100
"""A transaction that began more commits ago is validated in a worker, since that takes time for each of them."""


class _Budget(Cancellation):
    """Limits a run on the loop by processor time, so that a busy machine does not send it to a worker."""

    would_wait = False

    def __init__(self, task: Task) -> None:
        now_ns = task.clock.monotonic_ns()
        super().__init__(task.clock, now_ns + LEASE_NS)  # in case it waits without saying so
        self._end_cpu_ns: int | None = None
        self._look_ns = now_ns + SHORT_NS
        """The run counts as computing until this time. Most end sooner, and save a system call."""
        if task.deadline_ns is not None:
            self.end_by(task.deadline_ns)
            self._look_ns = min(self._look_ns, task.deadline_ns)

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
        self._engine, self._storage = core.database.query_engine, core.database.storage

    def usage(self, request: Request, task: Task) -> Usage | None:
        """Return the usage of a request's statement if it should be tried on the loop."""
        # The loop must not wait for a sync folder, nor for the history.
        if task.is_long or request.as_of is not None or self._engine.arrivals is not None:
            return None
        return self.core.short.get(request.text)

    def attempt(self, usage: Usage, task: Task, options: Options, work: Callable[[Options], T]) -> list[T]:
        """Run ``work`` here. Return its result in a list, which is empty if it must run in a worker instead."""
        self.workers.give_way()
        task.check_stopped()
        previous = CURRENT.set(budget := _Budget(task))
        try:
            found = work(structs.replace(options, cancellation=budget))
        except DeadlineExceeded:
            if budget.would_wait:
                task.before_wait()
            else:
                usage.add(LOOP_BUDGET_NS)
            return []
        finally:
            CURRENT.reset(previous)
        task.was_on_loop = True
        return [found]

    async def execute(
        self, request: Request, task: Task, options: Options, inside: Transaction | None = None
    ) -> StatementResult:
        """Run a statement that may write, as ``SessionCore.execute`` does."""
        work = partial(self.core.execute, request, task, inside=inside)
        usage = self.usage(request, task)
        if usage is None or not usage.writes:
            pass
        elif inside is not None:
            for result in self.attempt(usage, task, options, work):
                return result
        elif options.commit != "refuse" and self._try_lock():
            store = self._storage.store
            try:
                self._before_write()
                results = self.attempt(usage, task, structs.replace(options, commit="submit"), work)
            finally:
                self._storage.writer_lock.release()
            for result in results:
                if options.commit == "wait":
                    await self._published(store, result.summary.position or 0, task)
                return result
            del store  # it would keep files mapped that a purge removes
        return await self.workers.run(task, partial(work, options))

    async def commit(
        self, transaction: Transaction, task: Task, commit: Callable[[bool], Committed], waits: bool
    ) -> Committed:
        """Call ``commit``, which takes the ``wait`` of ``Transaction.commit``."""
        if not (self._is_short_commit(transaction) and self._try_lock()):
            return await self.workers.run(task, partial(commit, waits))
        store = self._storage.store
        try:
            committed = commit(False)
        finally:
            self._storage.writer_lock.release()
        if waits:
            await self._published(store, committed.position, task)
        return committed

    def _is_short_commit(self, transaction: Transaction) -> bool:
        store = self._storage.store
        if not transaction.is_open or not self.core.short.is_small(transaction) or not store.is_settled:
            return False
        behind = store.position - transaction.overlay.base.position
        return behind <= VALIDATED_COMMITS_MAX and transaction.try_commit_turn()

    def _try_lock(self) -> bool:
        self.workers.give_way()  # one of them may hold the lock
        return self._storage.writer_lock.try_acquire()

    async def _published(self, store: GraphStore, position: int, task: Task) -> None:
        """Wait until a submitted commit is durable and visible. The waits of concurrent commits share a sync."""
        task.is_shielded = True
        if store.snapshot().position < position:
            await self.workers.run(task, partial(self._storage.await_commit, store, position), computes=False)
