"""Lets the sessions of one event loop wait for other servers, without occupying threads."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from memoradb.core.clock import monotonic

from ..running.scheduler import Task
from .link import Link

REVIEW_SECONDS: Final = 0.02
"""Interval at which waits look for timeouts and cancellations, and refused requests are tried again."""

CANCEL_SECONDS: Final = 2.0
"""How long a peer has to say whether a cancelled write had an effect."""


class Hold:
    """The time for which a request may wait for a leader or an owner. It starts to run at first use."""

    def __init__(self, milliseconds: int) -> None:
        self._seconds = min(milliseconds, 3_600_000) / 1e3
        self._end = 0.0

    def left(self) -> float:
        """Return the remaining seconds."""
        self._end = self._end or monotonic() + self._seconds
        return self._end - monotonic()


class Waits:
    """The conditions that requests are waiting for."""

    def __init__(self) -> None:
        self._waits: dict[asyncio.Future[bool], tuple[Callable[[], object], float]] = {}
        self._loop: asyncio.AbstractEventLoop | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._is_woken = False

    async def until(self, condition: Callable[[], object], seconds: float = math.inf) -> bool:
        """Wait for a condition. Return False after ``seconds``."""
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
                self._loop.call_soon_threadsafe(self.review)

    def _tick(self, loop: asyncio.AbstractEventLoop) -> None:
        self._timer = loop.call_later(REVIEW_SECONDS, self._tick, loop) if self._waits else None
        self.review()

    def review(self) -> None:
        """End the waits that are over. Call this on the loop."""
        self._is_woken, now = False, monotonic()
        for done, (condition, end) in self._waits.items():
            if not done.done() and ((is_met := bool(condition())) or now >= end):
                done.set_result(is_met)

    async def pass_on_cancellation(self, link: Link, number: int, task: Task) -> None:
        """If the task of an unanswered request has stopped, tell the peer, and wait for what became of it."""
        if task.is_stopped and not (link.has_answered(number) or link.is_closed):
            link.cancel(number)
            await self.until(lambda: link.has_answered(number) or link.is_closed, CANCEL_SECONDS)
