"""The rows that may be among the nearest to a query. Only these are read from the column and scored exactly."""

from __future__ import annotations

from collections.abc import Callable
from itertools import chain
from math import inf
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columns import FloatArray, IntArray

from .probe import Distances, Probe
from .quantiser import ROUNDING_MARGIN
from .segment import JUDGED_RANK, Segment
from .similarity import Points

TIED_ROWS_MAX: Final = 1_024
"""Rows of a segment beyond ``k`` that wait to be scored. More are scored at once, which bounds a batch's memory."""

_STEPS_MAX: Final = 1e30
"""A float32 number above any distance between codes."""


class Goal(Struct, frozen=True):
    """What the queries that are searched together have in common."""

    k: int
    effort: float
    """The factor by which the search is wider than usual; infinite if it is exact."""
    rounding: float
    """The rounding error of a score, as a squared distance."""
    best: Callable[[Points, IntArray], tuple[IntArray, FloatArray]]
    """Returns the ``k`` best of some rows for a query, with their exact scores."""


class _Part(Struct, frozen=True):
    """The rows of a segment within ``radius``. None is nearer than ``least`` steps, less the query's ``error``."""

    way: str
    rows: IntArray
    least: Distances | None
    error: float
    radius: float


class Shortlist:
    """Collects what the segments find for the query ``point``."""

    __slots__ = ("_greatest", "_parts", "_probe", "goal", "point", "radius", "tenth")

    def __init__(self, point: Points, goal: Goal) -> None:
        self.point, self.goal = point, goal
        self.radius = inf
        """A distance that includes ``k`` rows, and all whose rounded scores may be as good."""
        self.tenth = inf
        """A distance that includes ``JUDGED_RANK`` rows."""
        self._greatest: dict[Segment, list[float]] = {}
        """Upper bounds on the distances of each segment's nearest rows."""
        self._parts: dict[Segment, _Part] = {}
        self._probe: Probe | None = None

    def probe(self, segment: Segment) -> Probe:
        """Return the query in the coordinates of ``segment``."""
        if self._probe is None or not self._probe.suits(segment):
            self._probe = Probe(segment, self.point)
        return self._probe

    def put(self, segment: Segment, way: str, members: IntArray | None, squared: Distances) -> None:
        """Keep the near ones of ``members``, or of all, in place of what another way has found in ``segment``."""
        goal, error, errors = self.goal, self.probe(segment).error, segment.errors
        if goal.effort < inf:
            error, errors = error * segment.likely_share, segment.likely_errors
        if members is not None:
            errors = errors[members]
        distances = np.sqrt(squared)
        self._narrow(segment, distances + errors, error)
        distances -= errors
        near = (distances <= self._reach(segment, error)).nonzero()[0]
        rows, least = segment.rows[near if members is None else members[near]], distances[near]
        if len(rows) > goal.k + TIED_ROWS_MAX:
            rows, least = goal.best(self.point, rows)[0], None
        self._parts[segment] = _Part(way, rows, least, error, self.radius)

    def _narrow(self, segment: Segment, greatest: Distances, error: float) -> None:
        """Update the radii from upper bounds on the distances of some members, in steps."""
        k, step = self.goal.k, segment.quantiser.step
        count = max(k, JUDGED_RANK)
        if len(greatest) > count:
            greatest.partition(count - 1)
        # Bounds beyond both radii change nothing, and would be sorted again for each later segment.
        useful = inf if segment in self._parts else max(self.radius, self.tenth) / step
        self._greatest[segment] = [(steps + error) * step for steps in greatest[:count].tolist() if steps <= useful]
        bounds = sorted(chain.from_iterable(self._greatest.values()))
        if len(bounds) >= k:
            self.radius = (bounds[k - 1] ** 2 * ROUNDING_MARGIN + self.goal.rounding) ** 0.5
        if len(bounds) >= JUDGED_RANK:
            self.tenth = bounds[JUDGED_RANK - 1]

    def _reach(self, segment: Segment, error: float) -> float:
        """Return the radius in steps from the rounded query."""
        return min(ROUNDING_MARGIN * (self.radius / segment.quantiser.step + error), _STEPS_MAX)

    def rows(self) -> list[IntArray]:
        """Return the rows within the radius, in parts."""
        found = []
        for segment, part in self._parts.items():
            if part.least is None or part.radius <= self.radius or not len(part.rows):
                found.append(part.rows)
            else:
                found.append(part.rows[part.least <= self._reach(segment, part.error)])
        return found

    def ways(self) -> set[str]:
        """Return the ways that have found the rows."""
        return {part.way for part in self._parts.values()} or {"exact"}
