"""Run writes on the leader, so that no outcome lacks a majority or rests on an outdated state.

A write is applied and proposed in one step. Its wait for a majority then happens on the event loop. A short write also
runs there, which saves two handoffs between threads.
"""

from __future__ import annotations

from functools import partial
from time import thread_time_ns
from typing import Final

from msgspec import structs

from memoradb.core.cancellation import Cancellation
from memoradb.core.clock import Clock
from memoradb.core.errors import (
    DeadlineExceeded,
    DiskFull,
    NotLeader,
)
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.storage.transactions.transaction import Committed, Transaction

from ..attempts import in_doubt
from ..forwarding.waits import CANCEL_SECONDS, Hold
from ..local_route import LOOP_BUDGET_NS
from ..options import RequestOptions
from ..request import Request
from ..scheduler import Task
from ..workers import Workers
from ..writes import Write
from .gateway import Gateway

MAKE_WAY_SECONDS: Final = 2.0
"""How long a write that does not fit on the disk waits for another member to take over."""

QUORUM_SECONDS: Final = 60.0
"""Maximum wait for a majority while this member leads. A leader without one steps down much sooner."""


class _Budget(Cancellation):
    """Limits a write on the loop by processor time, so that a busy machine does not send it to a worker."""

    def __init__(self, clock: Clock) -> None:
        self._began_ns, self._end_ns = clock.monotonic_ns(), 0
        super().__init__(clock, self._began_ns + 10 * LOOP_BUDGET_NS)  # in case it waits for something

    def check(self) -> None:
        if (
            self._clock.monotonic_ns() > self._began_ns + LOOP_BUDGET_NS // 2
        ):  # reading the processor time is a system call
            self._end_ns = self._end_ns or thread_time_ns() + LOOP_BUDGET_NS // 2
            if thread_time_ns() > self._end_ns:
                self.end_by(0)
            super().check()


class LeaderWrite(Write):
    """One attempt at a write, in one term of this member's leadership."""

    _commits = "submit"

    def __init__(
        self, gateway: Gateway, workers: Workers, task: Task, origin: Origin, options: RequestOptions, wait: Hold
    ) -> None:
        self._store = gateway.core.database.storage.store  # first, so that the request table is not an older one
        super().__init__(gateway.core, workers, task, origin, options)
        self._gateway, self._wait, self._term = gateway, wait, gateway.member.leading

    async def statement(self, request: Request, options: Options) -> StatementResult:
        try:
            return await super().statement(request, options)
        except DiskFull:
            await self._make_way()
            raise

    async def commit(self, transaction: Transaction | None) -> Committed:
        if transaction is not None:
            member = self._gateway.member  # a leader pauses briefly for each change of membership
            await self._gateway.until(lambda: member.leading or member.leader != member.number, CANCEL_SECONDS)
        try:
            return await super().commit(transaction)
        except DiskFull:
            await self._make_way()
            raise

    async def _make_way(self) -> None:
        """Raise ``NotLeader`` if another member, which may have room, can take the write."""
        if self._gateway.member.make_way() and not self._is_applied():
            if await self._gateway.until(lambda: not self._leads(), MAKE_WAY_SECONDS):
                raise NotLeader("The leader's disk is full, and it is handing over.")

    async def _execute(self, request: Request, options: Options) -> StatementResult:
        gateway, lock, task = self._gateway, self._storage.writer_lock, self._task
        in_worker = partial(super()._execute, request, options)
        if not gateway.texts.is_short(request.text):
            gateway.texts.ran(request.text, (result := await in_worker()).plan)
            return result
        while not lock.try_acquire():
            # Only one short write waits in a worker. A queue there would keep the lock from the loop for good.
            if not gateway.detours:
                with gateway.detour():
                    return await in_worker()
            await gateway.until(lambda: not gateway.detours or task.is_stopped)
            task.check_stopped()
        try:
            budget = _Budget(self._core.database.query_engine.clock)
            gateway.group.join(self._store.position)
            return self._core.execute(request, task, structs.replace(options, cancellation=budget))
        except DeadlineExceeded:
            pass  # it had no effect, and starts again in a worker
        finally:
            lock.release()
        gateway.texts.overran(request.text)
        return await in_worker()

    async def _committed(self, position: int) -> None:
        store, storage, member, task = self._store, self._storage, self._gateway.member, self._task

        def is_decided() -> bool:
            return store.snapshot().position >= position or storage.store is not store

        await self._gateway.until(
            lambda: is_decided() or member.leader != member.number or task.is_stopped, QUORUM_SECONDS
        )
        if not is_decided():
            await self._gateway.until(lambda: is_decided() or task.is_stopped, self._wait.left())
            await self._gateway.until(is_decided, CANCEL_SECONDS / 2 if task.is_stopped else 0)
        if store.snapshot().position < position:
            raise in_doubt("No majority has confirmed it.")

    async def _confirm(self) -> None:
        store, gateway = self._store, self._gateway
        position = store.position
        await gateway.catch_up(self._task, self._wait)
        await gateway.until(lambda: store.snapshot().position >= position or not self._leads(), self._wait.left())
        if store.snapshot().position < position or not self._leads():
            raise NotLeader("The leader has changed.")

    def _leads(self) -> bool:
        return 0 < self._term == self._gateway.member.leading and self._storage.store is self._store

    def _check_leads(self) -> None:
        if not self._leads():
            raise NotLeader("The leader has changed.")
