"""Locks that the program's threads take. Holding one is a critical section; see ``sections``.

A plain lock is enough if it is only taken inside sections, as during a commit or by a background job. A plain ``RLock``
is enough for a block without calls, in which neither a handler nor the garbage collector can run.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Final

from . import sections
from .clock import monotonic
from .sections import CRITICAL

SLICE_SECONDS: Final = 0.02
"""Interval at which a thread that waits for a lock lets signal handlers run."""

FORK_POLL_SECONDS: Final = 0.001
FORK_POLLS_MAX: Final = 1_000
"""How often a fork looks whether other threads have released their locks. A holder may be waiting for the fork."""

_holders: Final[dict[SectionLock, int]] = {}
"""The thread that holds each lock."""


class SectionLock:
    """A reentrant lock for ``with``. Its holder is in a critical section, and its waiters are not."""

    __slots__ = ("_depth", "_lock")

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._depth = 0

    def __enter__(self) -> None:
        CRITICAL.__enter__()
        if _holders.get(self) != (me := threading.get_ident()):
            try:
                if not self._lock.acquire(False):
                    self._wait()
            except BaseException:
                CRITICAL.__exit__()
                raise
            _holders[self] = me
        self._depth += 1

    def _wait(self) -> None:
        while not self._lock.acquire(True, SLICE_SECONDS):
            sections.pause()

    def __exit__(self, *_: object) -> None:
        self._depth -= 1
        if not self._depth:
            del _holders[self]
            self._lock.release()
        CRITICAL.__exit__()


class SectionCondition(SectionLock):
    """A condition variable, whose section pauses during a wait. Ctrl-C can leave a ``threading.Condition`` locked."""

    __slots__ = ("_waiters",)

    def __init__(self) -> None:
        super().__init__()
        self._waiters: set[threading.Lock] = set()

    def wait(self, seconds: float | None = None) -> bool:
        """Release the lock until ``notify_all`` or a timeout, and return whether it was notified."""
        waiter = threading.Lock()
        waiter.acquire()
        self._waiters.add(waiter)
        depth, self._depth = self._depth, 0
        del _holders[self]
        self._lock.release()
        try:
            timeout = -1 if seconds is None else min(max(seconds, 0), threading.TIMEOUT_MAX)
            return sections.interruptibly(waiter.acquire, True, timeout)
        finally:
            self._lock.acquire()
            _holders[self] = threading.get_ident()
            self._depth = depth
            self._waiters.discard(waiter)

    def wait_for(self, predicate: Callable[[], bool], seconds: float | None = None) -> bool:
        """Wait until ``predicate`` holds, or for at most ``seconds``, and return its last result."""
        end = None if seconds is None else monotonic() + seconds
        while not predicate():
            if not self.wait(None if end is None else end - monotonic()):
                return predicate()
        return True

    def notify_all(self) -> None:
        """Wake all waiters. Requires the lock."""
        while self._waiters:
            self._waiters.pop().release()


def await_other_holders() -> None:
    """Wait until no other thread holds a lock, which a forked child would inherit with half changed state."""
    for _ in range(FORK_POLLS_MAX):
        if set(_holders.copy().values()) <= {threading.get_ident()}:
            return
        time.sleep(FORK_POLL_SECONDS)
