"""A discrete-event scheduler. Virtual time jumps to the next event, so simulations never sleep."""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from typing import Any, Final, TypeAlias

Action: TypeAlias = Callable[[Any], None]

SECOND: Final = 1_000_000
MILLISECOND: Final = 1_000
"""All simulator times are in microseconds."""


class Schedule:
    """Runs actions in time order, breaking ties by the order in which they were scheduled."""

    def __init__(self) -> None:
        self.now = 0
        self._planned: list[tuple[int, int, Action, Any]] = []
        self._count = 0

    def after(self, delay: int, action: Action, argument: Any = None) -> None:
        """Schedule ``action(argument)`` to run after ``delay`` microseconds."""
        self._count += 1
        heappush(self._planned, (self.now + delay, self._count, action, argument))

    def run(self, until: int) -> None:
        """Advance virtual time to ``until``, running all actions that become due."""
        planned = self._planned
        while planned and planned[0][0] <= until:
            self.now, _, action, argument = heappop(planned)
            action(argument)
        self.now = max(self.now, until)


_MASK: Final = (1 << 64) - 1


def chance(seed: int, *place: int) -> float:
    """Hash the arguments to a pseudo-random number in [0, 1) with SplitMix64 (Steele, Lea and Flood 2014).

    Unlike a shared random stream, this makes a message's fate independent of traffic on other links, so removing one
    fault while shrinking leaves the other draws unchanged.
    """
    value = seed
    for number in place:
        value = (value ^ number) * 0x9E3779B97F4A7C15 & _MASK
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9 & _MASK
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB & _MASK
        value ^= value >> 31
    return value / (1 << 64)
