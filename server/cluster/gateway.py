"""Lets the sessions of one event loop wait for the cluster, without occupying threads."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from functools import partial
from time import monotonic
from typing import Final

from memoradb.core.errors import ConnectionLost, NotLeader

from ..core import SessionCore
from ..scheduler import Task
from .group_commit import GroupCommit
from .link import Link
from .member import Member
from .texts import WriteTexts

REVIEW_SECONDS: Final = 0.02
"""Interval at which waits look for timeouts and cancellations, and refused requests are tried again."""

BARRIER_SECONDS: Final = 0.5
"""Time after which an unanswered read barrier is asked for again."""

DETOUR_SECONDS: Final = 0.1
"""How long short writes wait for one that had to go to a worker."""

FAREWELL_SECONDS: Final = 0.1
"""How long a former leader has to answer once its successor is known."""

CANCEL_SECONDS: Final = 2.0
"""How long the leader has to say whether a cancelled write had an effect."""


class LeaderWait:
    """The time for which a request may wait for the cluster. It starts to run at first use."""

    def __init__(self, milliseconds: int) -> None:
        self._seconds = min(milliseconds, 3_600_000) / 1e3
        self._end = 0.0

    def left(self) -> float:
        """Return the remaining seconds."""
        self._end = self._end or monotonic() + self._seconds
        return self._end - monotonic()


class Gateway:
    """One endpoint's access to the member and to the leader."""

    def __init__(self, member: Member, core: SessionCore) -> None:
        self.member, self.core = member, core
        self.texts = WriteTexts()
        self.group = GroupCommit(self.member)
        self._waits: dict[asyncio.Future[bool], tuple[Callable[[], object], float]] = {}
        self._loop: asyncio.AbstractEventLoop | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._is_woken = False
        self._asked = self._confirmed = -math.inf
        """When the latest read barrier began, and when the latest successful one did."""
        self.detours: set[object] = set()
        """The short writes that have lately gone to a worker, and are still there."""
        self._notes: object = None
        self._links: dict[int, Link] = {}
        self._in_transit = 0
        self.member.watch(self._changed)
        core.database.storage.is_finalized = member.is_finalized
        # Another thread asks this, so it looks in the order of a transaction's life.
        self.member.delay_handover(lambda: self._in_transit or len(core.transactions) or self._in_transit)

    @contextmanager
    def in_transit(self) -> Generator[None]:
        """Count a transaction as open while it begins or commits."""
        self._in_transit += 1
        try:
            yield
        finally:
            self._in_transit -= 1

    def _changed(self) -> None:
        self._wake()
        if (notes := self.core.database.storage.store.notes) is not self._notes:
            self._notes = notes
            self.core.database.backend.local().resume_models()

    # --- waiting

    async def until(self, condition: Callable[[], object], seconds: float = math.inf) -> bool:
        """Wait for a condition on the member, its store or a link. Return False after ``seconds``."""
        loop = self._loop = self._loop or asyncio.get_running_loop()
        done: asyncio.Future[bool] = loop.create_future()
        self._waits[done] = condition, monotonic() + seconds  # before the first look, or a wake-up could be missed
        self._timer = self._timer or loop.call_later(REVIEW_SECONDS, self._tick, loop)
        try:
            return bool(condition()) or await done
        finally:
            del self._waits[done]

    def _wake(self) -> None:
        """Have the loop review the waits. Thread-safe."""
        if self._waits and self._loop is not None and not self._is_woken:
            self._is_woken = True
            with suppress(RuntimeError):  # the loop has closed
                self._loop.call_soon_threadsafe(self._review)

    def _tick(self, loop: asyncio.AbstractEventLoop) -> None:
        self._timer = loop.call_later(REVIEW_SECONDS, self._tick, loop) if self._waits else None
        self._review()

    def _review(self) -> None:
        self._is_woken, now = False, monotonic()
        for done, (condition, end) in self._waits.items():
            if not done.done() and ((is_met := bool(condition())) or now >= end):
                done.set_result(is_met)

    @contextmanager
    def detour(self) -> Generator[None]:
        """Count the block among the ``detours``, for at most ``DETOUR_SECONDS``."""
        self.detours.add(mark := object())
        timer = asyncio.get_running_loop().call_later(DETOUR_SECONDS, self.detours.discard, mark)
        try:
            yield
        finally:
            timer.cancel()
            self.detours.discard(mark)
            self._wake()

    async def catch_up(self, task: Task, wait: LeaderWait, position: float = math.inf) -> None:
        """Wait until this member has all that the cluster has committed so far, or has ``position``.

        Concurrent callers share read barriers.

        Raises:
            NotLeader: the wait ran out.
            Cancelled, DeadlineExceeded: the task was stopped.
        """
        since = monotonic()

        def is_current() -> bool:
            if self._confirmed > since or self.member.committed >= position:
                return True
            if self._confirmed >= self._asked or monotonic() > self._asked + BARRIER_SECONDS:
                self._asked = monotonic()
                self.member.read_barrier(partial(self._passed, self._asked))
            return task.is_stopped

        if not await self.until(is_current, wait.left()):
            raise self.not_leader("cannot confirm that it is up to date")
        task.check_stopped()

    def _passed(self, asked: float, is_confirmed: bool) -> None:
        if is_confirmed:
            self._confirmed = max(self._confirmed, asked)
            self._wake()

    # --- the leader

    def not_leader(self, problem: str = "cannot reach a leader that has a majority") -> NotLeader:
        """Return the error for a request that this member could not serve."""
        member = self.member
        leader = 0 if member.leader == member.number else member.leader
        error = NotLeader(f"Member {member.number} {problem}.", leader=leader, address=member.address_of(leader))
        error.hint = f"The request had no effect. {error.hint if leader else 'Try again, or ask another member.'}"
        return error

    async def link(self, leader: int, task: Task, wait: LeaderWait) -> Link:
        """Return the connection to the leader, or raise ``NotLeader``."""
        link = self._links.get(leader)
        if link is None or link.is_closed:
            link = self._links[leader] = Link(self.member, leader, self._review)
        if not link.is_open:
            await self.until(
                lambda: link.is_open or link.is_closed or task.is_stopped or self.member.leader != leader, wait.left()
            )
        if not link.is_open:
            raise self.not_leader()
        return link

    async def answer(self, link: Link, number: int, task: Task, wait: LeaderWait) -> None:
        """Wait for the answer to a forwarded request, or raise ``ConnectionLost``. Pass on a cancellation."""
        member = self.member

        def is_over() -> bool:
            return link.has_answered(number) or link.is_closed

        while not is_over() and not task.is_stopped:
            if member.leader == link.leader:
                await self.until(lambda: is_over() or task.is_stopped or member.leader != link.leader)
            elif member.leader:
                if not await self.until(is_over, FAREWELL_SECONDS):
                    link.close()
            elif not await self.until(lambda: is_over() or task.is_stopped or member.leader, wait.left()):
                break
        if task.is_stopped and not is_over():
            link.cancel(number)
            await self.until(is_over, CANCEL_SECONDS)
        if not link.has_answered(number):
            raise ConnectionLost(f"The leader, member {link.leader}, did not answer.")

    def close(self) -> None:
        """Close the links. Call this on the loop."""
        self.group.close()
        for link in self._links.values():
            link.close()
