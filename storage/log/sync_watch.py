"""Report a disk that hangs, by the age of the oldest commit that is not durable."""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Final

STALL_SECONDS: Final = 5.0
"""The age from which the disk counts as stalled: a warning is logged, and a server is unhealthy."""

REVIEW_SECONDS: Final = 1.0
"""Interval at which the age is checked while there are commits."""


class SyncWatch:
    """Logs the start and the end of each stall. It has its own thread, since any that uses the disk may hang."""

    def __init__(self, path: str | None) -> None:
        self.age: Callable[[], float] = lambda: 0.0
        """Returns the seconds for which the oldest unsynced commit has waited, or 0. It must not block."""
        self.runs_in_background = False
        self._path = path
        self._lock = threading.Lock()
        self._is_stalled = False
        self._touched = threading.Event()
        self._stopping = threading.Event()
        self._thread: threading.Thread | None = None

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
        if self._touched.is_set() or not self.runs_in_background:
            return
        with suppress(RuntimeError):  # the system refuses another thread; the next commit tries again
            if self._thread is None:
                thread = threading.Thread(target=self._run, name="memoradb-sync-watch", daemon=True)
                thread.start()
                self._thread = thread
            self._touched.set()

    def _run(self) -> None:
        while not self._stopping.is_set():
            self._touched.wait()
            self._touched.clear()
            while not self._stopping.wait(REVIEW_SECONDS):
                if not self.review() and not self.age():
                    break

    def stop(self) -> None:
        """End the thread."""
        self._stopping.set()
        self._touched.set()
        if self._thread is not None:
            self._thread.join()
