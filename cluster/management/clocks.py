"""Compares the members' wall clocks, by the times in their reports."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Mapping
from typing import Final

from memoradb.core.clock import SKEW_US_MAX

SAMPLES: Final = 3
"""Successive samples that must all show a difference. A report that was held up looks like a slow clock."""


class Clocks:
    """How far each member's clock is ahead of this member's, in microseconds."""

    def __init__(self) -> None:
        self._latest: dict[int, int] = {}
        self._samples: dict[int, deque[int]] = {}

    def hear(self, member: int, offset_us: int) -> None:
        """Take the difference between a report's time and that of its arrival."""
        self._latest[member] = offset_us

    def sample(self) -> None:
        """Keep each member's latest difference, so that a backlog of reports counts once."""
        for member, offset_us in self._latest.items():
            self._samples.setdefault(member, deque([0], SAMPLES)).append(offset_us)
        self._latest.clear()

    def offsets_us(self, members: Iterable[int]) -> dict[int, int]:
        """Return the lasting differences of those members that report their time."""
        return {member: min(self._samples[member], key=abs) for member in members if member in self._samples}


def clock_problem(offsets_us: Mapping[int, int], member: int) -> str:
    """Say how a member's clock differs, or nothing if it agrees with most.

    >>> [clock_problem({1: 0, 2: 60_000_000, 3: 60_001_000}, member) for member in (1, 2)]
    ['Its clock is 60 s behind that of member 2.', '']
    """
    if member not in offsets_us:
        return ""
    own_us = offsets_us[member]
    differing = [other for other in sorted(offsets_us) if abs(own_us - offsets_us[other]) > SKEW_US_MAX]
    if 2 * len(differing) < len(offsets_us):
        return ""
    seconds = (own_us - offsets_us[differing[0]]) / 1e6
    return (
        f"Its clock is {abs(seconds):,.0f} s {'ahead of' if seconds > 0 else 'behind'} that of member {differing[0]}."
    )
