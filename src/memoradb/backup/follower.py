"""Keeps a backup within seconds of a running database."""

from __future__ import annotations

import logging
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from msgspec import Struct

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.errors import BackupError, ConfigurationError, StorageError
from memoradb.storage.background.job import Policy
from memoradb.storage.background.supervisor import Supervisor
from memoradb.storage.disk.backup_targets import record_problem
from memoradb.storage.disk.holds import Hold
from memoradb.storage.disk.purged import read_purged
from memoradb.storage.disk.vfs import RealVfs, Vfs
from memoradb.storage.log.segment import segment_numbers

from .keep import Keep
from .scrub import Scrub
from .sender import Sender
from .target import Target
from .work import rest

INTERVAL_SECONDS: Final = 1.0
RETRY_SECONDS: Final = 3.0
IDLE_NS: Final = 30 * 10**9
"""The time between rounds without commits, which send questions and notice a lost target."""
STOP_SECONDS: Final = 10.0
"""How long ``stop`` waits for the last round."""
HELD_SEGMENTS_MAX: Final = 64
FREE_BYTES_MIN: Final = 256 << 20
"""While the target fails, the log is held up to this many segments, and while this much of the disk is free."""

_log = logging.getLogger("memoradb.backup")


class Status(Struct, frozen=True):
    """How far a continuous backup is."""

    position: int
    behind_positions: int
    behind_seconds: float
    """The time since the backup last had every commit, or 0 if it has them now."""
    sent_bytes: int
    failures: int
    error: str | None
    """Why the latest round failed."""
    holds_log: bool
    """Whether unsent log is safe from retention. Without it, the backup may get a gap."""


class Follower:
    """Runs a round of backup about once a second."""

    def __init__(
        self,
        path: str,
        connect: Callable[[], Target],
        committed: Callable[[], int] | None = None,
        *,
        location: str = "",
        keep: str | int | None = None,
        vfs: Vfs | None = None,
        clock: Clock | None = None,
        supervisor: Supervisor | None = None,
    ) -> None:
        """Prepare to follow ``path``. ``connect`` is called again after a failure; see ``back_up`` for the rest.

        ``supervisor`` is that of the database, if this process has it open.
        """
        self._path, self._connect, self._committed = path, connect, committed or int
        self._location = location
        """The target's location, under which erasures learn of failures."""
        self._polls = committed is None
        """Whether only a round can tell that there are new commits."""
        self._vfs, self._clock = vfs or RealVfs(), clock or SystemClock()
        self._keep = None if keep is None else Keep(keep, self._clock)
        if self._keep and self._keep.count:
            raise ConfigurationError(f'A continuous backup keeps a duration, such as "30d", not {keep!r} backups.')
        self._sender: Sender | None = None
        self._scrub = Scrub(self._clock, rest, 1)
        self._hold: Hold | None = None
        self._sent_segment: int | None = None
        """The log's newest segment at the last successful round, or else at the first round."""
        self._position = self._sent_before = 0
        self._level_ns = self._round_ns = self._clock.monotonic_ns()
        self._is_stopping = self._is_abandoned = False
        self._supervisor = supervisor or Supervisor(path, self._clock)
        # It needs no lock on the directory: a backup may run in any process.
        policy = Policy("backup", (RETRY_SECONDS, RETRY_SECONDS), is_awaited=False)
        self._job = self._supervisor.add(policy, self._scheduled_step, waiting=lambda: self.status().behind_positions)

    def start(self) -> None:
        """Follow in the background from now on."""
        self._job.start()

    def stop(self) -> None:
        """Send the last commits, if the target takes them in time, and stop."""
        self._is_stopping = True
        self._job.finish(STOP_SECONDS)
        self._is_abandoned = True
        behind, failure = self.status().behind_positions, self._job.failure
        if behind and failure:  # the next backup may fail too, and the backup's position may be unknown
            _log.warning("The backup is not up to date, because its last attempt failed: %s", failure.explanation)
        elif behind:
            _log.warning("The backup lacks the last %d log entries. The next backup sends them.", behind)

    def status(self) -> Status:
        """Return the current state, without waiting for the target."""
        behind = max(0, self._committed() - self._position)
        error = failure.reason if (failure := self._job.failure) else None
        is_behind = behind or (self._polls and error)
        seconds = (self._clock.monotonic_ns() - self._level_ns) / 1e9 if is_behind else 0.0
        sent = self._sent_before + (sender.repository.sent_bytes if (sender := self._sender) else 0)
        failures = self._supervisor.failures.counts["backup"]
        return Status(self._position, behind, seconds, sent, failures, error, self._hold is not None)

    def _scheduled_step(self) -> float | None:
        if not self._is_stopping:
            self.step()
            return RETRY_SECONDS if self._job.failure else INTERVAL_SECONDS
        if not self._is_abandoned:
            self._scrub.distrust()  # nothing checks the backup after this round
            self.step()
        self._replace_hold(None)
        return None

    def step(self) -> None:
        """Run a round if one is due. A failure shows in the status and the log."""
        now = self._clock.monotonic_ns()
        try:
            if self._sender and not self._polls and self._committed() <= self._position:
                self._level_ns = now
                is_purged = read_purged(self._vfs, self._path) > self._sender.purged
                if not (is_purged or self._is_stopping or now - self._round_ns >= IDLE_NS):
                    return
            self._round()
        except Exception as error:  # the target may raise anything, and is connected again
            self._fail(error)
            return
        if self._job.failure:
            _log.info("The backup has caught up.")
        self._level_ns = self._round_ns = now
        self._job.succeeded()

    def _round(self) -> None:
        if self._sent_segment is None:
            self._replace_hold(Hold(self._vfs, self._path, segment=1))
            self._sent_segment = self._newest_segment()
        if self._sender is None:
            target = self._connect()
            self._sender = Sender(self._vfs, self._path, target, self._keep, self._committed, self._scrub, self._check)
        self._sender.send()
        self._position = self._sender.repository.catalog.newest.end.position
        segment = self._sender.segment or self._newest_segment()
        if self._hold is None or self._hold.segment != segment:
            self._replace_hold(Hold(self._vfs, self._path, segment=segment))
        self._sent_segment = segment

    def _check(self, _done: int, _total: int) -> None:
        if self._is_abandoned:
            raise BackupError("The database was closed before its backup finished.")

    def _fail(self, error: Exception) -> None:
        record_problem(self._vfs, self._path, self._location, self._job.failed(error).reason)
        if sender := self._sender:  # connect again: an emptied target has also lost its keys
            self._sender, self._sent_before = None, self._sent_before + sender.repository.sent_bytes
        with suppress(StorageError):
            free = self._vfs.free_bytes(self._path)
            is_long = self._newest_segment() - (self._sent_segment or 0) > HELD_SEGMENTS_MAX
            if self._hold is not None and (is_long or (free is not None and free < FREE_BYTES_MIN)):
                _log.warning("The log is no longer held for the backup, which may lack the moments of this outage.")
                self._replace_hold(None)

    def _newest_segment(self) -> int:
        return max(segment_numbers(self._vfs.list(f"{self._path}/log")), default=1)

    def _replace_hold(self, hold: Hold | None) -> None:
        old, self._hold = self._hold, hold
        if old is not None:
            old.release()
