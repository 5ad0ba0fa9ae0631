"""What a history with a duration needs in order to expire on time, however little is written.

History begins at a checkpoint, and the log is removed in whole segments. So each of the ``HISTORY_STEPS`` in which
something was committed ends with a checkpoint and a new segment. A state then outlasts the duration by at most one step
and two intervals between sweeps.

Those checkpoints are missing after a purge, and where the history was longer when it was written. The states between
the remaining ones are then hidden by their time, and their files go with the next checkpoint that expires.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from itertools import pairwise
from typing import Final

from ..disk.vfs import Vfs
from ..log.place import place_before
from .manifest import KEPT
from .thinning import HISTORY_STEPS, Summary

SWEEPS: Final = 2 * HISTORY_STEPS
"""The least number of sweeps in a duration, which keeps the delay within a quarter of it."""
GRACE_US_MAX: Final = 86_400_000_000
"""The longest that an operator gets to correct a clock before files are removed by it: a day."""


class Expiry:
    """Judges the age of a data directory's log and checkpoints at one moment."""

    def __init__(self, vfs: Vfs, path: str, duration_us: int, now_us: int) -> None:
        self._vfs, self._path = vfs, path
        self._expired_us = now_us - duration_us
        self._step_began_us = now_us - duration_us // HISTORY_STEPS
        self.overdue_us = self._expired_us - duration_us // HISTORY_STEPS - duration_us // SWEEPS
        """A state that ended by this time cannot wait for the next sweep."""

    def needs_segment(self, position: int) -> bool:
        """Return whether the active segment may have a commit that is a step old. ``position`` is the latest."""
        start = place_before(self._vfs, f"{self._path}/log", sys.maxsize).group(0)
        return position > start.index and start.time_us <= self._step_began_us

    def needs_checkpoint(self, position: int, checkpoints: Sequence[Summary]) -> bool:
        """Return whether a commit that is a step old may be in no checkpoint."""
        newest = checkpoints[-1] if checkpoints else Summary()
        return position > newest.position and newest.time_us <= self._step_began_us

    def needs_fallback(self, checkpoints: Sequence[Summary]) -> bool:
        """Return whether the checkpoint before the newest has expired. It goes only when another is written."""
        places = {(checkpoint.position, checkpoint.segment) for checkpoint in checkpoints[-KEPT:]}
        return len(places) > 1 and checkpoints[-1].time_us <= self._expired_us


class OpeningJump:
    """Delays the removal of files if a whole duration seems to have passed while the database was closed.

    That is either a long pause or a wrong clock. The history is hidden on time in both cases, which can be undone.
    """

    def __init__(self, path: str, opened_us: int) -> None:
        self._path, self._opened_us = path, opened_us
        self._has_warned = False

    def trusted_us(self, checkpoints: Sequence[Summary], duration_us: int, now_us: int, seen_us: int = 0) -> int:
        """Return the time before a recent jump, or else ``now_us``.

        A gap between checkpoints counts too, so that a commit and a restart under the wrong clock do not end the wait.
        ``seen_us`` is a time at which an earlier process had the database open, perhaps without a commit.
        """
        known = [seen_us, *(c.time_us for c in checkpoints if c.position)]
        times = sorted(time_us for time_us in known if 0 < time_us < self._opened_us)
        return before_jump([*times, self._opened_us], duration_us, now_us)

    def warn(self, duration_us: int) -> None:
        """Log once that files are kept. It is no failure, since the clock may well be right."""
        if not self._has_warned:
            import logging  # slow to load

            self._has_warned = True
            logging.getLogger("memoradb.storage").warning(
                "%s: By the clock, the whole history expired while the database was closed. Its files stay for up to "
                "%.3g hours. If the clock is wrong, correct it, and the history is readable again.",
                self._path,
                grace_us(duration_us) / 3.6e9,
            )


def before_jump(times_us: Sequence[int], duration_us: int, now_us: int) -> int:
    """Return the time before a recent gap of more than a duration in the ascending times, or else ``now_us``."""
    for before_us, after_us in pairwise(times_us):
        if after_us - before_us > duration_us and now_us < after_us + grace_us(duration_us):
            return min(before_us, now_us)
    return now_us


def grace_us(duration_us: int) -> int:
    """Return for how long a gap counts as recent."""
    return min(duration_us // HISTORY_STEPS, GRACE_US_MAX)
