"""How slow a voter has been lately, and the timeouts that allow for it and its peers.

The election timeout is ten times the 99th percentile of sync times, plus the round trip, plus twice the timer's worst
lateness. Members exchange these figures, so a follower allows for a slow leader. Time for which a voter was itself
stalled does not count as anybody's silence.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping, Sequence
from typing import Final

from ..peers.connection import Timing

TICK_SECONDS: Final = 0.01
HEARTBEAT_SECONDS: Final = 0.05
ELECTION_SECONDS_MIN: Final = 0.15
ELECTION_SECONDS_MAX: Final = 3.0
ELECTION_SECONDS_IDLE: Final = 0.6
"""The timeout that an idle leader asks for, so that it can send fewer heartbeats. They dominate the idle cost."""
IDLE_SECONDS: Final = 3
"""Time without new entries after which a leader is idle."""
MEMORY_SECONDS: Final = 10
"""How long a measurement counts."""
LATE_SECONDS_MAX: Final = 0.5
"""The most lateness that is allowed for. A member that stalls for longer should lose its leadership."""


class Pace:
    """Recent sync times and timer lateness. All figures are seconds."""

    def __init__(self) -> None:
        self.syncs: list[float] = []
        """The duration of each sync in the current second."""
        self.lateness = 0.0
        """The worst lateness in the current second."""
        self.sync_p99 = self.late = 0.0
        self.timing = Timing(0.0, ELECTION_SECONDS_MIN)
        self.heartbeat = HEARTBEAT_SECONDS
        self._seconds: deque[tuple[list[float], float]] = deque(maxlen=MEMORY_SECONDS)
        self._led_index = self._idle_for = 0

    def advance(self, peers: Mapping[int, Timing], awaited: Sequence[int], led_index: int = 0) -> None:
        """End the current second and update the figures.

        Args:
            peers: the timing of the connected members.
            awaited: the members of which this one must hear a majority: its leader, or else all voters.
            led_index: the end of the log, if this member leads.
        """
        self._seconds.append((sorted(self.syncs), self.lateness))
        self.syncs, self.lateness = [], 0.0
        syncs = sorted(sync for second, _ in self._seconds for sync in second)
        self.sync_p99 = syncs[(len(syncs) - 1) * 99 // 100] if syncs else 0.0
        self.late = max(late for _, late in self._seconds)
        delay = 10 * self.sync_p99 + 2 * min(self.late, LATE_SECONDS_MAX)  # twice, as the next may be worse

        self._idle_for = self._idle_for + 1 if 0 < led_index == self._led_index else 0
        self._led_index, self.heartbeat = led_index, HEARTBEAT_SECONDS
        if self._idle_for >= IDLE_SECONDS:
            delay = max(delay, ELECTION_SECONDS_IDLE)
            if all(peer.patience >= ELECTION_SECONDS_IDLE for peer in peers.values()):
                self.heartbeat = ELECTION_SECONDS_IDLE / 3
        others = sorted([peers.get(member, Timing()).delay for member in awaited] or [0.0])[len(awaited) // 2]
        self.timing = Timing(delay, min(max(ELECTION_SECONDS_MIN, delay, others), ELECTION_SECONDS_MAX))
