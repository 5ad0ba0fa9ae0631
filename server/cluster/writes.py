"""Run writes on the leader, so that no outcome lacks a majority or rests on an outdated state.

A write is applied and proposed in one step. Its wait for a majority then happens on the event loop.
"""

from __future__ import annotations

from typing import Final

from memoradb.core.errors import DiskFull, NotLeader
from memoradb.core.origin import Origin
from memoradb.core.outcomes import in_doubt
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.storage.transactions.transaction import Committed, Transaction

from ..forwarding.waits import CANCEL_SECONDS, Hold
from ..options import RequestOptions
from ..request import Request
from ..running.on_loop import OnLoop
from ..running.scheduler import Task
from ..running.writes import Write
from .gateway import Gateway

MAKE_WAY_SECONDS: Final = 2.0
"""How long a write that does not fit on the disk waits for another member to take over."""

QUORUM_SECONDS: Final = 60.0
"""Maximum wait for a majority while this member leads. A leader without one steps down much sooner."""


class LeaderWrite(Write):
    """One attempt at a write, in one term of this member's leadership."""

    _commits = "submit"

    def __init__(
        self, gateway: Gateway, on_loop: OnLoop, task: Task, origin: Origin, options: RequestOptions, wait: Hold
    ) -> None:
        self._store = gateway.core.database.storage.store  # first, so that the request table is not an older one
        super().__init__(on_loop, task, origin, options)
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
