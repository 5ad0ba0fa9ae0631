"""The one place that decides a commit's time."""

from __future__ import annotations

from collections.abc import Mapping

from memoradb.core.clock import Clock
from memoradb.core.errors import StorageError
from memoradb.core.values import Value

from ..background.failures import BackgroundFailures
from .setbacks import is_far_behind, notes_for, time_text


class CommitClock:
    """Follows the wall clock, but never goes back behind the log or a closed time. The caller serialises the calls."""

    def __init__(self, clock: Clock, failures: BackgroundFailures) -> None:
        self._clock, self._failures = clock, failures
        self.log_us = 0
        """The time of the log's last entry. The caller sets it after each append."""
        self._closed_us = -1
        self._reported_us = 0

    def _now_us(self) -> int:
        return self._clock.now_ns() // 1_000

    def resume(self, log_us: int) -> None:
        """Continue a log that an earlier process or another member has written."""
        self.log_us = log_us
        if self._is_behind():
            self._report()

    def close(self, time_us: int) -> None:
        """Give all later commits a time after this one, unless it is in the future."""
        # Leave the current microsecond open: a caller may read, write and read again within one clock tick.
        self._closed_us = max(self._closed_us, min(time_us, self._now_us() - 1))

    def stamp(self, notes: Mapping[str, Value]) -> tuple[int, dict[str, Value] | None]:
        """Return the next commit's time, and the updates to the store's ``notes`` that it must carry."""
        now_us = self._clock.now_ns() // 1_000
        if now_us >= self.log_us and now_us > self._closed_us:
            return now_us, None
        if is_far_behind(now_us, self._closed_us):
            self._closed_us = -1  # a mere read under a wrong clock must not move the log into the future
        if is_far_behind(now_us, self.log_us):
            self._report()
            return self.log_us, notes_for(notes, self.log_us, now_us)
        return max(now_us, self.log_us, self._closed_us + 1), None

    def _is_behind(self) -> bool:
        return is_far_behind(self._now_us(), self.log_us)

    def _report(self) -> None:
        if self._reported_us == self.log_us:
            return
        self._reported_us = self.log_us
        reason = StorageError(
            f"The last commit is of {time_text(self.log_us)}, but the clock showed {time_text(self._now_us())}. "
            "New commits get that commit's time until the clock reaches it. Check the clock, and name past states "
            "by their transaction or position."
        )
        self._failures.failed("clock", reason, matters=self._is_behind)
