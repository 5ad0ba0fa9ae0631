"""An open result, whose records a client pulls while the statement may still be running."""

from __future__ import annotations

import asyncio
from array import array
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Sequence
from itertools import accumulate
from typing import Any

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Value
from memoradb.memql.result import Shown, StatementResult

from ..running.scheduler import Task
from ..running.streaming import ResultStream
from ..transport.eager import start_eagerly
from ..transport.runs import is_short, runs
from ..transport.traffic import STEP_BYTES, Payload
from .packing import Packer

Send = Callable[[bytes], Awaitable[None]]
Outcome = dict[str, Any] | Exception


class _Run:
    """Some encoded records, and how many of them the client has taken."""

    def __init__(self, records: list[bytes]) -> None:
        self.data, self._offsets = b"".join(records), array("q", accumulate(map(len, records), initial=0))
        self.left = len(records)
        self.size = len(self.data) + self._offsets.itemsize * self.left

    def take(self, count: int) -> bytes:
        start = self._offsets[-1 - self.left]
        self.left -= count
        return self.data[start : self._offsets[-1 - self.left]]


class Records(ResultStream[_Run]):
    """The records of one statement."""

    ending: dict[str, Any] | None = None
    """The metadata after the last record, once the statement has succeeded."""
    _error: Exception | None = None
    _running: asyncio.Task[None] | None = None
    _in_flight: Payload | None = None
    _is_buffering = _is_discarding = False

    def __init__(self, task: Task, packer: Packer) -> None:
        super().__init__(task)
        self.packer = packer
        self._runs: deque[_Run] = deque()
        self._waiters: list[asyncio.Future[None]] = []

    # --- the statement's side

    def encode(self, run: list[list[Value]], is_light: bool) -> _Run:
        return _Run(self.packer.records(run))

    def parts(self, pieces: Sequence[Sequence[Shown]]) -> Iterable[_Run]:
        return () if self._is_discarding else super().parts(pieces)

    async def send(self, part: _Run) -> None:
        if not self._is_discarding:
            self._runs.append(part)
            self.buffered_bytes += part.size if self._is_buffering else 0
            self._notify()
            await self._until(lambda: self._is_buffering or not self._runs)

    def keep(self, result: StatementResult) -> None:
        """Encode a result that is too small to stream."""
        self.columns = result.columns
        if self.has_begun or not (result.row_count and result.columns):
            return
        if is_short(result):
            self._runs.append(self.encode(result.values, True))
            return
        kept: list[_Run] = []  # an attempt on the loop may run out of time half-way
        self._in_flight = in_flight = Payload(is_owed=result.summary.query_type != "r")
        for run in runs(result.values):
            if result.summary.query_type == "r":  # a write has happened, and gets its answer
                check_cancelled()
            kept.append(self.encode(*run))
            in_flight.count(kept[-1].size)
        self._runs += kept

    def end(self, outcome: Outcome) -> None:
        """Take the statement's ``ending`` or its error."""
        if isinstance(outcome, Exception):
            self._error = outcome.with_traceback(None) if isinstance(outcome, MemoraDBError) else outcome
            self._drop()
        else:
            self.ending = outcome
            self._notify()

    def run(self, statement: Awaitable[dict[str, Any]], reply: Callable[[Outcome], None]) -> None:
        """Start a statement that is not short. ``reply`` gets its outcome, and calls ``end``."""

        async def complete() -> None:
            try:
                reply(await statement)
                if self.buffered_bytes:
                    await self.wait_for(self._until(lambda: not self._runs))
            except Exception as error:
                reply(error)

        self._running = start_eagerly(complete())

    # --- the client's side

    async def wait_started(self) -> None:
        """Wait until the statement has its first records, or has ended."""
        if self.ending is None:
            await self._until(lambda: self._has_ended or (self.has_begun and self._runs))
            self._raise_error()
        self._purged_at_start = self.purged

    async def take(self, count: int, send: Send | None) -> bool:
        """Send the next records, or all for -1. Without ``send``, skip them. Return whether more follow."""
        if count < 0 and send is None:  # the statement goes on, since it may yet fail
            self._is_discarding = True
            self._drop()
        while True:
            if not self._runs and self.ending is None:
                await self._until(lambda: self._has_ended or self._runs)
            self._raise_error()
            if not (self._runs and count):
                return bool(self._runs)
            self.check_not_purged(self._purged_at_start)
            self.note_progress()
            run = self._runs[0]
            taken = run.left if count < 0 else min(count, run.left)
            data, count = run.take(taken), max(-1, count - taken)
            if not run.left:
                self.buffered_bytes = max(0, self.buffered_bytes - self._runs.popleft().size)
                self._notify()
            if send is not None:
                for start in range(0, len(data), STEP_BYTES):
                    await send(data[start : start + STEP_BYTES])

    async def buffer(self) -> None:
        """Let the statement finish and keep its records, because its transaction is to run another."""
        self._is_buffering = True
        self._notify()
        await self._until(lambda: self._has_ended)
        self._raise_error()

    def close(self) -> None:
        """Cancel the statement, and free the records."""
        self._is_discarding, self._error = True, None
        if self._running is not None:
            self.task.cancel()
        self._drop()

    async def wait_closed(self) -> None:
        """Wait until the statement has left its transaction."""
        if self._running is not None:
            await self._running

    @property
    def _has_ended(self) -> bool:
        return self.ending is not None or self._error is not None

    def _raise_error(self) -> None:
        if self._error is not None:
            raise self._error

    def _drop(self) -> None:
        self._runs.clear()
        self._in_flight, self.buffered_bytes = None, 0
        self._notify()

    async def _until(self, condition: Callable[[], object]) -> None:
        while not condition():
            self._waiters.append(waiter := self._loop.create_future())
            await waiter

    def _notify(self) -> None:
        while self._waiters:
            if not (waiter := self._waiters.pop()).done():
                waiter.set_result(None)
