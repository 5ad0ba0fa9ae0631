"""Compares the time and memory of a statement on two graphs, of which one is four times as large.

A statement may grow as fast as its input, its result or its best spelling, whichever grows fastest. Linear work then
has a ratio of 1 to what is allowed, and quadratic work a ratio of 4.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ..strategies.queries import Query
from .stopwatch import FLOOR_MS, LIMIT_MS, Stopwatch, Timing, Way

STEP: Final = 4
"""The ratio of the sizes of two graphs."""

SIZES: Final = (1_000, 1_000 * STEP, 1_000 * STEP**2)
"""A statement is judged on the last two. If it would be stopped on the last, it is judged on the first two."""

EXCESS_MAX: Final = 2.0
"""The ratio to the allowed growth above which a statement is reported: halfway between linear and quadratic."""

FLOOR_BYTES: Final = 4 << 20
"""Less memory counts as this, since batches that are not yet full may grow faster than the input."""


class Cost(NamedTuple):
    """What a statement takes on one graph."""

    timing: Timing
    peak_bytes: int

    @property
    def amounts(self) -> dict[str, float]:
        """The amount of each resource, but at least its floor."""
        return {"time": max(self.timing.ms, FLOOR_MS), "memory": max(self.peak_bytes, FLOOR_BYTES)}


class Excess(NamedTuple):
    """A spelling whose use of a resource grows ``growth`` times, where ``allowed`` times would do."""

    name: str
    resource: str
    growth: float
    allowed: float
    best: str


class GrowthTrial:
    """The costs of the spellings of one read on two graphs. ``stopwatches`` has one for each of ``SIZES``."""

    def __init__(self, spellings: Mapping[str, Query], stopwatches: Sequence[Stopwatch]) -> None:
        self.ways = {name: Way(query) for name, query in spellings.items()}
        middle = self._costs(stopwatches[1])
        has_room = all(cost.timing.ms * STEP**2 < LIMIT_MS for cost in middle.values())
        self.larger = 2 if has_room else 1
        """The position of the larger graph in ``SIZES``."""
        self.small = middle if has_room else self._costs(stopwatches[0])
        self.large = self._costs(stopwatches[2]) if has_room else middle
        # Noise only adds time, so a suspect counts with its least.
        for name in {excess.name for excess in self.excesses() if excess.resource == "time"}:
            again = stopwatches[self.larger].measure(self.ways[name])
            if again.ms < self.large[name].timing.ms:
                self.large[name] = self.large[name]._replace(timing=again)

    def _costs(self, stopwatch: Stopwatch) -> dict[str, Cost]:
        return {name: Cost(stopwatch.measure(way), stopwatch.peak_bytes(way)) for name, way in self.ways.items()}

    def excesses(self) -> list[Excess]:
        """Return the spellings and resources that grow much faster than they may."""
        found: list[Excess] = []
        for resource in ("time", "memory"):
            amounts = {name: cost.amounts[resource] for name, cost in self.large.items()}
            growths = {name: amounts[name] / cost.amounts[resource] for name, cost in self.small.items()}
            best = min(amounts, key=amounts.__getitem__)
            result_growth = self.large[best].timing.rows / max(self.small[best].timing.rows, 1)
            allowed = max(STEP, result_growth, growths[best])
            for name, growth in growths.items():
                if growth > EXCESS_MAX * allowed:
                    found.append(Excess(name, resource, growth, allowed, best))
        return found
