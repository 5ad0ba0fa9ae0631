"""Background maintenance of the log.

It writes the superblock when idle, syncs under relaxed durability, and preallocates and compresses segments.
"""

from __future__ import annotations

from typing import Final

from memoradb.core.clock import Clock
from memoradb.core.errors import StorageError

from ..background.job import Policy
from ..background.supervisor import Supervisor
from .writer import LogWriter

IDLE_NS: Final = 100_000_000
"""Nanoseconds without a commit after which the log is idle. Also about what a crash loses in relaxed mode."""

RETRY_SECONDS: Final = 60.0
"""Seconds after which failed maintenance is retried at the latest, if no commit comes first."""

SEGMENTS_WAITING_MAX: Final = 4
"""Maximum number of full segments whose compression is deferred until the log is idle."""

_POLICY: Final = Policy("log", (IDLE_NS / 1e9, RETRY_SECONDS))


class IdleWatch:
    """Schedules the maintenance of one log. ``rest`` does the work; after ``start``, a background job calls it."""

    def __init__(self, writer: LogWriter, clock: Clock, supervisor: Supervisor) -> None:
        self._writer = writer
        self._clock = clock
        self._last_ns = clock.monotonic_ns()
        self._is_scheduled = False
        """Whether a step is due soon, so that a commit need not wake the job."""
        self.job = supervisor.add(_POLICY, self._step, waiting=lambda: writer.appended - writer.durable)

    def touch(self) -> None:
        """Record a commit, which restarts the idle timer."""
        self._last_ns = self._clock.monotonic_ns()
        if not self._is_scheduled:
            self._is_scheduled = True
            self.job.wake(IDLE_NS / 1e9)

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
            self.job.failed(error)
        if idle:
            writer.mark()
        if idle and not has_failed:  # only an idle log has tried all of its work
            self.job.succeeded()
        return idle

    def start(self) -> None:
        """Maintain the log in the background from now on."""
        self._writer.on_due = self.job.wake
        self.job.start(None)

    def _step(self) -> float | None:
        self._is_scheduled = False
        try:
            is_idle = self.rest(patient=self.job.failure is None)  # a retry must try all of the work
        finally:
            if self._writer.is_failed:  # the writer reports that to the next committer
                self.job.cancel()
        if not is_idle:
            return IDLE_NS / 1e9
        return None if self.job.failure is None else RETRY_SECONDS
