"""Wait for the disk on behalf of an event loop, which must never sync.

The loop applies a small commit itself, and hands its position to one thread. The commits that arrive during a sync
share the next one, and one wake-up of the loop. If the disk hangs, the loop answers each write at its time limit.

Later requests of the same connection wait behind the write.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from collections import deque
from collections.abc import Callable, Generator
from concurrent.futures import Executor
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import Any, Final

from memoradb.core import outcomes
from memoradb.core.clock import monotonic
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.storage.log.group_commit import COMPANY_SECONDS

IDLE_SECONDS: Final = 1.0
"""Time without a commit after which the thread returns to its pool, since a server may have many databases."""

REVIEW_SECONDS: Final = 0.1
"""Interval at which the time limits of waiting writes are checked. One timer for all costs a write nothing."""

_log = logging.getLogger("memoradb.server")


class AwaitedReply[T]:
    """Passes an answer or an error from a callback to a coroutine."""

    def __init__(self) -> None:
        self._box: list[Any] = []
        self._is_set = asyncio.Event()

    def set(self, outcome: T | Exception) -> None:
        """Store the outcome."""
        self._box.append(outcome)
        self._is_set.set()

    async def get(self) -> T:
        """Return or raise the outcome. It is not kept, since an error's traceback would form a cycle with it."""
        await self._is_set.wait()
        if isinstance(self._box[0], Exception):
            raise self._box.pop()
        return self._box.pop()


class Pending[T]:
    """The answer to a write that is not durable yet. Unlike a future, it calls back without a turn of the loop."""

    def __init__(self, wait: Callable[[], None], answer: Callable[[], T]) -> None:
        self._wait: Callable[[], None] | None = wait
        self._answer = answer
        self._error: Exception | None = None
        self._callbacks: list[Callable[[T | Exception], None]] = []

    def then(self, callback: Callable[[T | Exception], None]) -> None:
        """Have the loop call back with the answer or the error. Ask at once, before any other statement runs."""
        self._callbacks.append(callback)

    def __await__(self) -> Generator[Any, None, T]:
        reply: AwaitedReply[T] = AwaitedReply()
        self.then(reply.set)
        return reply.get().__await__()

    def wait(self) -> None:
        """Block until the write is durable or has failed."""
        wait, self._wait = self._wait, None  # it keeps the store's files mapped
        assert wait is not None
        try:
            wait()
        except Exception as error:
            self._error = error

    def settle(self, failure: Exception | None = None) -> None:
        """Call back, on the loop. A ``failure`` takes the place of an outcome that is not known yet."""
        try:
            outcome = failure or self._error or self._answer()
        except Exception as error:
            outcome = error
        for callback in self._callbacks:
            try:
                callback(outcome)
            except Exception:  # the other writes of this sync still need their answers
                _log.exception("The answer to a write could not be sent.")


class Syncer:
    """The thread that waits for the commits of one event loop and one database."""

    def __init__(self, executor: Executor) -> None:
        self._executor = executor
        self._queue: SimpleQueue[Pending[Any] | None] = SimpleQueue()
        self._lock = threading.Lock()
        self._is_running = False
        self.finished: deque[Pending[Any]] = deque()
        """The writes that wait for ``settle``."""
        self._waking = threading.Lock()
        """Held from asking the loop to wake up until it does, which a busy loop takes long for."""
        self._unanswered: dict[Pending[Any], tuple[Cancellation, float]] = {}
        """The time limit of each write, and when its wait began. Only the loop uses this."""
        self._timer: asyncio.TimerHandle | None = None

    def add(self, pending: Pending[Any], limit: Cancellation) -> None:
        """Wait for a write, and then settle it on the running loop."""
        self._unanswered[pending] = limit, monotonic()
        if self._timer is None:
            self._review_later()
        with self._lock:
            self._queue.put(pending)
            was_running, self._is_running = self._is_running, True
        if not was_running:
            with suppress(RuntimeError):  # the system refuses another thread; the job stays queued for an existing one
                self._executor.submit(self._run, asyncio.get_running_loop())

    def settle(self) -> None:
        """Answer the finished writes, on the loop. A busy loop calls this between two statements."""
        while self.finished:
            self._answer(self.finished.popleft())

    def _answer(self, pending: Pending[Any], failure: Exception | None = None) -> None:
        if self._unanswered.pop(pending, None) is not None:
            pending.settle(failure)

    def _review_later(self) -> None:
        # No write is overdue before its minimum wait, so with a sound disk the loop is rarely woken.
        _, oldest = next(iter(self._unanswered.values()))
        seconds = max(REVIEW_SECONDS, oldest + outcomes.PATIENCE_SECONDS_MIN - monotonic())
        self._timer = asyncio.get_running_loop().call_later(seconds, self._review)

    def _review(self) -> None:
        """Answer the writes whose time is over. The thread still publishes them if their sync returns."""
        self.settle()
        for pending, (limit, since) in list(self._unanswered.items()):
            if limit.left_ms == 0 and monotonic() - since >= outcomes.PATIENCE_SECONDS_MIN:
                self._answer(pending, outcomes.after_append(outcomes.overdue()))
        self._timer = None
        if self._unanswered:
            self._review_later()

    def close(self) -> None:
        """Release the thread once the writes so far are durable."""
        self._queue.put(None)

    def _run(self, loop: asyncio.AbstractEventLoop) -> None:
        while True:
            if not self._sync_group(loop):
                with self._lock:
                    if self._queue.empty():
                        self._is_running = False
                        return

    def _sync_group(self, loop: asyncio.AbstractEventLoop) -> bool:
        """Wait for the next writes, of which the first syncs for all. Return whether to expect more."""
        try:
            group = [self._queue.get(timeout=IDLE_SECONDS)]
        except Empty:
            return False
        # While the loop works through other clients' requests, more commits are on their way.
        if self._waking.acquire(timeout=COMPANY_SECONDS):
            self._waking.release()
        while not self._queue.empty():
            group.append(self._queue.get())
        for pending in filter(None, group):
            pending.wait()
            self.finished.append(pending)
        if self._waking.acquire(blocking=False):
            try:
                loop.call_soon_threadsafe(self._wake)
            except RuntimeError:  # the loop has closed
                self._waking.release()
                return False
        return None not in group

    def _wake(self) -> None:
        self._waking.release()  # first, so that a write that finishes from now on gets a wake-up of its own
        self.settle()
