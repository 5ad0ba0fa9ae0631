"""The lock that serializes writers.

Its holder and waiters are about to append to the log, so ``log.group_commit`` uses their count to size a group.

A holder that only reads a snapshot can *offer* the lock. A waiter takes an offered lock without the holder's help, so
the wait is bounded even if the holder is paused or blocked in a procedure.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial
from threading import get_ident
from typing import Final

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import before_wait
from memoradb.core.concurrency.queueing import WaitQueue

SLICE_SECONDS: Final = 0.02
"""Interval between a waiter's cancellation checks, and the minimum age of an offer that it takes."""

PATIENCE_SLICES: Final = 3
"""Number of slices after which a waiter takes an offered lock."""

FAVOURED_SLICES: Final = 250
"""Number of slices after which a waiter takes the lock from a favoured holder."""


class WriterLock:
    """A reentrant lock that knows its waiters, and serves them in order."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self.waiting: set[int] = set()
        """The ids of the waiting threads."""
        self.queue = WaitQueue(is_exclusive=True)
        self._owner: int | None = None
        """The holder's thread id; None while the lock is free or offered."""
        self._depth = 0
        """The recursion depth. Only the holder modifies it."""
        self._offer: dict[int, tuple[int, object]] = {}
        """The slices to wait and a unique mark, by offering thread. The thread that pops the entry owns the lock."""

    def present(self) -> int:
        """Return the number of threads that hold or are waiting for the lock."""
        return len(self.waiting) + (self._depth > 0)

    def is_mine(self) -> bool:
        """Return whether the calling thread holds the lock, offered or not."""
        me = get_ident()
        return self._owner == me or me in self._offer

    def acquire(self, check: Callable[[], None] | None = None) -> None:
        """Acquire the lock; reentrant, which withdraws an offer.

        ``check`` may raise to end the wait. Maintenance passes none: it waits indefinitely and takes no offer.
        """
        if self.waiting or not self._lock.acquire(False):
            if self.keep():
                self._depth += 1
                return
            self._wait(check)
        self._owner, self._depth = get_ident(), 1

    def try_acquire(self) -> bool:
        """Acquire the lock if it is free and has no waiters. Return whether it was."""
        if self.waiting or not self._lock.acquire(False):
            return False
        self._owner, self._depth = get_ident(), 1
        return True

    def _wait(self, check: Callable[[], None] | None) -> None:
        slices = 0
        seen = None

        def on_slice() -> None:
            nonlocal slices, seen
            if check is None:
                return
            sections.pause()
            check()
            slices += 1
            offer = self._offer.copy()
            if offer == seen and any(slices >= due and self._offer.pop(t, None) for t, (due, _) in offer.items()):
                self.release()  # to the first waiter, which may be another
            seen = offer

        self.waiting.add(get_ident())
        try:
            if check is not None:
                before_wait()
            self.queue.wait(partial(self._lock.acquire, False), on_slice, SLICE_SECONDS)
        finally:
            self.waiting.discard(get_ident())

    def offer(self, is_favoured: bool = False) -> None:
        """Let waiters take the lock, unless it is held recursively. Call ``keep`` before relying on it again."""
        if self._depth == 1:
            self._owner = None
            self._offer[get_ident()] = FAVOURED_SLICES if is_favoured else PATIENCE_SLICES, object()

    def surrender(self) -> None:
        """Release the lock if the calling thread has offered it."""
        if self._offer.pop(get_ident(), None):
            self.release()

    @contextmanager
    def held(self, check: Callable[[], None]) -> Generator[None]:
        """Hold the lock in a critical section, after a wait that ``check`` may end."""
        with sections.CRITICAL:
            self.acquire(check)
            try:
                yield
            finally:
                self.release()

    @contextmanager
    def keeping_offer(self) -> Generator[None]:
        """Renew the calling thread's offer, if it has one, after a block that withdraws it."""
        me = get_ident()
        offer = self._offer.get(me)
        try:
            yield
        finally:
            if offer is not None and self._owner == me:
                self._owner = None
                self._offer[me] = offer

    @contextmanager
    def released(self) -> Generator[None]:
        """Release the lock for a block, however often the calling thread holds it. An offered lock is given up."""
        self.surrender()
        depth = self._depth if self.is_mine() else 0
        for _ in range(depth):
            self.release()
        try:
            yield
        finally:
            for _ in range(depth):
                self.acquire()

    def keep(self) -> bool:
        """Withdraw the calling thread's offer, if any. Return whether it holds the lock."""
        me = get_ident()
        if self._offer.pop(me, None):
            self._owner = me
        return self._owner == me

    def release(self) -> None:
        """Release the lock. The holder must call this once per ``acquire``."""
        self._depth -= 1
        if not self._depth:
            self._owner = None
            self._lock.release()
            if self.waiting:
                self.queue.wake()

    def __enter__(self) -> None:
        """Hold the lock for maintenance, in a critical section."""
        sections.CRITICAL.__enter__()
        try:
            self.acquire()
        except BaseException:  # a repeated Ctrl-C
            sections.CRITICAL.__exit__()
            raise

    def __exit__(self, *_: object) -> None:
        self.release()
        sections.CRITICAL.__exit__()
