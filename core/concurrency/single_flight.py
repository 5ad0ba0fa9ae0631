"""Let one thread do a piece of work that several need, such as filling a cache entry."""

from __future__ import annotations

import threading
from collections.abc import Callable, Hashable
from typing import Final, TypeVar

from .forks import reset_in_children

T = TypeVar("T")

POLL_SECONDS: Final = 0.005
"""How often a waiting thread checks whether it should stop."""


class SingleFlight:
    """Runs the work for one key in one thread at a time. Other keys are not held up."""

    def __init__(self) -> None:
        self._running: dict[Hashable, threading.RLock] = {}
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._running = {}

    def run(self, key: Hashable, work: Callable[[], T], while_waiting: Callable[[], None]) -> T:
        """Call ``work``, which should first look for the result of an earlier thread. That one may have failed.

        ``while_waiting`` is called before any wait and then regularly, and may raise to end it.
        """
        own = threading.RLock()
        with own:  # Ctrl-C can skip a ``finally``, but not this release
            try:
                while (other := self._running.setdefault(key, own)) is not own:
                    while_waiting()
                    if other.acquire(timeout=POLL_SECONDS):
                        other.release()
                        self._remove(key, other)
                return work()
            finally:
                self._remove(key, own)

    def _remove(self, key: Hashable, lock: threading.RLock) -> None:
        if self._running.get(key) is lock:
            self._running.pop(key, None)
