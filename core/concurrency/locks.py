"""Locks that the program's threads take. Holding one is a critical section; see ``sections``.

A plain lock is enough if it is only taken inside sections, as during a commit or by a background job. A plain ``RLock``
is enough for a block without calls, in which neither a handler nor the garbage collector can run.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Final

from ..clock import monotonic
from . import sections
from .sections import CRITICAL

SLICE_SECONDS: Final = 0.02
"""Interval at which a thread that waits for a lock lets signal handlers run."""

FORK_POLL_SECONDS: Final = 0.001
FORK_WAIT_SECONDS: Final = 1.0
"""How long a fork waits for other threads to release their locks. A holder may be waiting for the fork."""

_holders: Final[dict[SectionLock, int]] = {}
"""The thread that holds each lock."""
_takers: Final[set[int]] = set()
"""The threads that may be about to get a lock. Each enters itself before it looks at ``_forks``."""
_forks: Final[dict[int, float]] = {}
"""The thread that is forking, and the time after which others no longer wait for it."""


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
                self._take(me, sections.pause)
            except BaseException:
                CRITICAL.__exit__()
                raise
        self._depth += 1

    def _take(self, me: int, while_waiting: Callable[[], None]) -> None:
        _takers.add(me)
        if _forks or not self._lock.acquire(False):
            while (is_barred := _is_barred(me)) or not self._lock.acquire(True, SLICE_SECONDS):
                _takers.discard(me)
                if is_barred:
                    time.sleep(FORK_POLL_SECONDS)
                while_waiting()
                _takers.add(me)
        _holders[self] = me
        _takers.discard(me)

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
            self._take(threading.get_ident(), lambda: None)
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


def _is_barred(thread: int) -> bool:
    """Return whether a thread must wait for another's fork. One that holds a lock goes on, so that it releases it."""
    is_forking = any(forker != thread and monotonic() < end for forker, end in _forks.copy().items())
    return is_forking and thread not in _holders.copy().values()


def exclude_other_holders() -> None:
    """Wait until no other thread holds a lock, and let none take one until ``admit_other_holders``.

    A forked child would inherit such a lock, with half changed state.
    """
    me = threading.get_ident()
    end = monotonic() + FORK_WAIT_SECONDS
    while True:
        _forks[me] = monotonic() + FORK_WAIT_SECONDS  # another library's fork handler may need a barred thread
        others = {*_takers.copy(), *_holders.copy().values()} - {me}
        if not others or monotonic() >= end:
            return
        admit_other_holders()  # a holder may be waiting for another thread
        time.sleep(FORK_POLL_SECONDS)


def admit_other_holders() -> None:
    """Let other threads take locks again."""
    _forks.clear()


def forget_takers() -> None:
    """Forget the threads that a forked child lacks, so that its own forks do not wait for them."""
    _takers.clear()
