"""How slow a voter has been lately, and the election timeout that allows for it."""

from __future__ import annotations

from collections import deque
from typing import Final

ELECTION_SECONDS_MIN: Final = 0.15
ELECTION_SECONDS_MAX: Final = 3.0
MEMORY_SECONDS: Final = 10
"""How long a measurement counts."""
LATE_SECONDS_MAX: Final = 0.5
"""The most lateness that is allowed for. A member that stalls for longer should lose its leadership."""


def election_seconds(delay: float) -> float:
    """Return the minimum election timeout among members that may be ``delay`` seconds slow."""
    return min(max(ELECTION_SECONDS_MIN, delay), ELECTION_SECONDS_MAX)


class Pace:
    """Recent sync times and timer lateness, in seconds. Call ``advance`` once a second.

    >>> pace = Pace()
    >>> pace.syncs += [0.04] * 50 + [2.0]
    >>> pace.advance()
    >>> election_seconds(pace.delay)
    0.4
    >>> for _ in range(MEMORY_SECONDS):
    ...     pace.advance()
    >>> election_seconds(pace.delay)
    0.15
    """

    def __init__(self) -> None:
        self.syncs: list[float] = []
        """The duration of each sync in the current second."""
        self.lateness = 0.0
        """The worst lateness in the current second."""
        self.sync_p99 = self.late = self.late_max = 0.0
        self._seconds: deque[tuple[list[float], float]] = deque(maxlen=MEMORY_SECONDS)

    def advance(self) -> None:
        """End the current second and update the figures."""
        self._seconds.append((sorted(self.syncs), self.lateness))
        self.syncs, self.lateness = [], 0.0
        syncs = sorted(sync for second, _ in self._seconds for sync in second)
        self.sync_p99 = syncs[(len(syncs) - 1) * 99 // 100] if syncs else 0.0
        self.late = max(late for _, late in self._seconds)
        self.late_max = max(self.late_max, self.late)

    @property
    def delay(self) -> float:
        """The time that others should allow this member. Lateness counts twice, as the next may be worse."""
        return 10 * self.sync_p99 + 2 * min(self.late, LATE_SECONDS_MAX)
