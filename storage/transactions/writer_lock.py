"""The lock that serializes writers.

Its holder and waiters are about to append to the log, so ``log.group_commit`` uses their count to size a group.
"""

from __future__ import annotations

import threading


class WriterLock:
    """A reentrant lock that counts its waiters."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._counting = threading.Lock()
        self._waiting = 0
        self._depth = 0
        """The recursion depth. Only the holder modifies it."""

    def present(self) -> int:
        """Return the number of threads that hold or are waiting for the lock."""
        return self._waiting + (self._depth > 0)

    def acquire(self) -> None:
        """Acquire the lock; reentrant."""
        if not self._lock.acquire(blocking=False):
            with self._counting:
                self._waiting += 1
            try:
                self._lock.acquire()
            finally:
                with self._counting:
                    self._waiting -= 1
        self._depth += 1

    def release(self) -> None:
        """Release the lock. The holder must call this once per ``acquire``."""
        self._depth -= 1
        self._lock.release()

    def __enter__(self) -> None:
        self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()
