"""Report a disk that hangs, by the age of the oldest commit that is not durable."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Final

from ..background.job import Policy
from ..background.supervisor import Supervisor

STALL_SECONDS: Final = 5.0
"""The age from which the disk counts as stalled: a warning is logged, and a server is unhealthy."""

REVIEW_SECONDS: Final = 1.0
"""Interval at which the age is checked while there are commits."""


class SyncWatch:
    """Logs the start and the end of each stall. It is a job of its own, since any that uses the disk may hang."""

    def __init__(self, path: str | None, supervisor: Supervisor) -> None:
        self.age: Callable[[], float] = lambda: 0.0
        """Returns the seconds for which the oldest unsynced commit has waited, or 0. It must not block."""
        self._path = path
        self._lock = threading.Lock()
        self._is_stalled = False
        self._is_scheduled = False
        self.job = supervisor.add(Policy("sync_watch"), self._step)

    def review(self) -> bool:
        """Return whether the disk is stalled, and log it if that has changed."""
        with self._lock:
            age = self.age()
            is_stalled = age >= STALL_SECONDS
            was_stalled, self._is_stalled = self._is_stalled, is_stalled
        if is_stalled != was_stalled:
            import logging  # slow to load

            log = logging.getLogger("memoradb.storage")
            if is_stalled:
                log.warning("%s: The disk is stalled: a commit has waited %.0f seconds for its sync.", self._path, age)
            else:
                log.warning("%s: The stalled sync has ended.", self._path)
        return is_stalled

    def touch(self) -> None:
        """Announce a commit. The caller holds the writer lock."""
        if not self._is_scheduled:
            self._is_scheduled = True
            self.job.wake(REVIEW_SECONDS)

    def _step(self) -> float | None:
        self._is_scheduled = False
        return REVIEW_SECONDS if self.review() or self.age() else None
