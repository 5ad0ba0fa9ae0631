"""Background maintenance of the log.

It writes the superblock when idle, syncs under relaxed durability, and preallocates and compresses segments.
"""

from __future__ import annotations

import threading
from typing import Final

from memoradb.core.clock import Clock
from memoradb.core.errors import StorageError

from ..background import BackgroundFailures
from .writer import LogWriter

IDLE_NS: Final = 100_000_000
"""Nanoseconds without a commit after which the log is idle. Also about what a crash loses in relaxed mode."""

RETRY_SECONDS: Final = 60.0
"""Seconds after which failed maintenance is retried, if no commit comes first."""

SEGMENTS_WAITING_MAX: Final = 4
"""Maximum number of full segments whose compression is deferred until the log is idle."""


class IdleWatch:
    """Schedules the maintenance of one log. ``rest`` does the work; ``start`` runs it in a background thread."""

    def __init__(self, writer: LogWriter, clock: Clock, failures: BackgroundFailures | None = None) -> None:
        self._writer = writer
        self._clock = clock
        self._touched = threading.Event()
        self._due = threading.Event()
        self._stopping = False
        self._last_ns = clock.monotonic_ns()
        self._thread: threading.Thread | None = None
        self.failures = failures or BackgroundFailures()

    def touch(self) -> None:
        """Record a commit, which restarts the idle timer."""
        self._last_ns = self._clock.monotonic_ns()
        if not self._touched.is_set():
            self._touched.set()

    def wake(self) -> None:
        """Request maintenance without waiting for the log to become idle."""
        self._due.set()
        self._touched.set()

    def rest(self, patient: bool = False) -> bool:
        """Run due maintenance and, if the log is idle, update the superblock. Return whether it was idle.

        With ``patient``, a busy log may accumulate several full segments before they are compressed, because background
        work slows the writer and can usually wait until a burst ends.

        Raises:
            ReadOnlyDatabase: a sync failed, and the log accepts no more writes.
        """
        writer = self._writer
        idle = self._clock.monotonic_ns() - self._last_ns >= IDLE_NS
        has_failed = False
        if (idle or writer.is_relaxed) and writer.durable < writer.appended:
            writer.sync()
        try:
            writer.tend(SEGMENTS_WAITING_MAX if patient and not idle else 0)
        except StorageError as error:
            if writer.is_failed:
                raise
            has_failed = True  # retried later, at the latest when a commit needs the segment
            self.failures.failed("log", error)
        if idle:
            writer.mark()
        if idle and not has_failed:  # only an idle log has tried all of its work
            self.failures.succeeded("log")
        return idle

    def start(self) -> None:
        """Start a background thread that calls ``rest`` until ``stop``."""
        self._thread = threading.Thread(target=self._run, name="memoradb-idle", daemon=True)
        self._writer.on_due = self.wake
        self._thread.start()

    def _run(self) -> None:
        while True:
            self._touched.wait(RETRY_SECONDS if self.failures.is_failing("log") else None)
            self._due.wait(IDLE_NS / 1e9)
            if self._stopping:
                return
            self._due.clear()
            self._touched.clear()
            try:
                idle = self.rest(patient=True)
            except Exception as error:
                self.failures.failed("log", error)
                if self._writer.is_failed:
                    return  # the writer reports the failure to the next committer
                idle = False
            if not idle:
                self._touched.set()

    def stop(self) -> None:
        """Stop the background thread and wait for it to exit."""
        self._writer.on_due = None
        self._stopping = True
        self.wake()
        if self._thread is not None:
            self._thread.join()
            self._thread = None
