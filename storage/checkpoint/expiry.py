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
from typing import Final

from ..disk.vfs import Vfs
from ..log.place import place_before
from .manifest import KEPT
from .thinning import HISTORY_STEPS, Summary

SWEEPS: Final = 2 * HISTORY_STEPS
"""The least number of sweeps in a duration, which keeps the delay within a quarter of it."""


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
