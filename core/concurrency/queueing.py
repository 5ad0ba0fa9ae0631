"""Serve waiting threads in the order of their arrival.

Python's locks, semaphores and conditions let the thread that has just returned something take it again, before a
waiter has woken. A few busy threads can then keep all others out for good.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from typing import Final, TypeVar

from ..clock import monotonic

T = TypeVar("T")

INTERVAL_SECONDS: Final = 0.02
"""The default time between a waiter's checks."""

ABSENCE_SECONDS: Final = 0.1
"""How late the first waiter may be for its next check before the others pass it. A server may have paused it, or its
thread may be running a signal handler, or be gone after a fork."""


class _Waiter:
    def __init__(self, interval_seconds: float) -> None:
        self.due = monotonic() + interval_seconds
        self.bell = threading.Lock()
        """Released to wake the waiter."""
        self.bell.acquire()


class WaitQueue:
    """The threads that wait for one resource. It has no lock, so a signal handler or finalizer cannot deadlock on it.

    A thread may take the resource directly only while there are no ``waiters``. After returning it, call ``wake``.
    """

    def __init__(self, is_exclusive: bool = False) -> None:
        """With ``is_exclusive``, a thread that is served does not wake the next, which could only go back to sleep."""
        self._is_exclusive = is_exclusive
        self.waiters = deque[_Waiter]()

    def wait(
        self, take: Callable[[], T | None], check: Callable[[], object] | None = None, seconds: float = INTERVAL_SECONDS
    ) -> T:
        """Wait for all earlier threads, and then until ``take`` returns something true. Return that.

        ``take`` must not block. ``check`` is called every ``seconds``, and may raise to end the wait.
        """
        me = _Waiter(seconds)
        taken = None
        try:
            self.waiters.append(me)
            while True:
                if self._first() is me and (taken := take()):
                    return taken
                if not me.bell.acquire(timeout=seconds) and check is not None:
                    check()
                me.due = monotonic() + seconds
                if me not in self.waiters:  # it was passed over, so those who are left came later
                    self.waiters.appendleft(me)
        finally:
            with suppress(ValueError):
                self.waiters.remove(me)
            if not (taken and self._is_exclusive):
                self.wake()

    def wake(self) -> None:
        """Let the first waiter try again."""
        if (first := self._first()) is not None:
            with suppress(RuntimeError):  # it has been woken already
                first.bell.release()

    def _first(self) -> _Waiter | None:
        """Return the first waiter, after dropping those before it that are absent."""
        while True:
            try:
                first = self.waiters[0]
            except IndexError:
                return None
            if monotonic() < first.due + ABSENCE_SECONDS:
                return first
            with suppress(ValueError):
                self.waiters.remove(first)


class FairSemaphore:
    """A semaphore whose waiters are served in order."""

    def __init__(self, count: int) -> None:
        self._permits = threading.Semaphore(count)
        self.queue = WaitQueue()

    def acquire(self, check: Callable[[], object] | None = None) -> None:
        """Take a permit. ``check`` is called regularly during a wait, and may raise to end it."""
        if self.queue.waiters or not self._take():
            self.queue.wait(self._take, check)

    def _take(self) -> bool:
        return self._permits.acquire(blocking=False)

    def release(self) -> None:
        """Return a permit."""
        self._permits.release()
        self.queue.wake()

    def __enter__(self) -> None:
        self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()
