"""Decides which parts of an index or a column are rewritten, from their sizes and deletions alone.

Rewriting a part copies what is alive in it. So it waits until enough has died to pay for the copy, and small parts join
their neighbours only as often as they multiply in size. The idea of one pure policy is Tantivy's.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from typing import Final, NamedTuple

from msgspec import Struct


class Part(NamedTuple):
    """The sizes of the live and the dead entries of a segment, in any one unit."""

    live: float
    dead: float = 0


class MergePolicy(Struct, frozen=True):
    """The limits on waste and on the number of segments."""

    dead_per_live: float
    """A part with more dead entries than this for each live one is rewritten."""
    growth: float = 2
    """A merge takes in a neighbour of up to this many times its own size."""
    size_max: float = inf
    """No merge takes in a neighbour beyond this size, which bounds its time and the room that it needs."""

    def is_wasteful(self, live: float, dead: float) -> bool:
        """Return whether a part is worth rewriting for its dead entries."""
        return dead > self.dead_per_live * live

    def joining(self, neighbours: Sequence[float], size: float) -> int:
        """Return how many neighbours, whose sizes are given nearest first, join a part that is written anyway.

        >>> MergePolicy(1).joining([1, 3, 100], 1)
        2
        """
        for count, neighbour in enumerate(neighbours):
            if neighbour > min(self.growth * size, self.size_max - size):
                return count
            size += neighbour
        return len(neighbours)

    def merges(self, parts: Sequence[Part]) -> list[range]:
        """Return the ranges of consecutive parts that should each become one, without their dead entries.

        >>> MergePolicy(1, size_max=10).merges([Part(9), Part(1, 8), Part(0, 9), Part(2), Part(9, 1)])
        [range(1, 4)]
        """
        found: list[range] = []
        stop = 0
        for first, part in enumerate(parts):
            if first < stop or not self.is_wasteful(*part):
                continue
            earliest, stop, size = stop, first + 1, part.live
            while stop < len(parts) and self._follows(parts[stop], size):
                size += parts[stop].live
                stop += 1
            earlier = [neighbour.live for neighbour in reversed(parts[earliest:first])]
            found.append(range(first - self.joining(earlier, size), stop))
        return found

    def _follows(self, part: Part, size: float) -> bool:
        if self.is_wasteful(*part):  # it is copied anyway, so its size relative to the merge does not matter
            return size + part.live <= self.size_max
        return self.joining([part.live], size) > 0


VALUES: Final = MergePolicy(dead_per_live=1 / 4)
"""For property values and sorted runs, which are quick to copy."""

ENTRIES: Final = MergePolicy(dead_per_live=3 / 4)
"""For the entries of an index, which stays below twice its fresh size. With the share of ``VALUES``, replacing a third
of the texts would rewrite the whole of a full-text index. With a share of 1, replacing all would not."""

ANY_WASTE: Final = MergePolicy(dead_per_live=0)
"""For an erasure, and for parts that must follow a decision about others."""
