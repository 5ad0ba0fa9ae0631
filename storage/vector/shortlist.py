"""The rows that may be among the nearest to a query. Only these are read from the column and scored exactly."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence
from itertools import chain
from math import inf, sqrt
from operator import add, sub
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import FloatArray, IntArray
from memoradb.core.numeric.arrays import distinct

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
    """What a way has found in one segment."""

    segment: Segment
    rows: IntArray
    least: list[float]
    """Lower bounds on their distances from the rounded query, in steps; empty if the rows are known to be the best."""
    error: float
    """That of the rounded query."""


class Shortlist:
    """Collects what the segments find for the query ``point``."""

    __slots__ = ("_count", "_greatest", "_parts", "_probe", "_ways", "goal", "point", "radius", "tenth")

    def __init__(self, point: Points, goal: Goal) -> None:
        self.point, self.goal = point, goal
        self._count = max(goal.k, JUDGED_RANK)
        self.radius = inf
        """A distance that includes ``k`` rows, and all whose rounded scores may be as good."""
        self.tenth = inf
        """A distance that includes ``JUDGED_RANK`` rows."""
        self._greatest: dict[Segment, list[float]] = {}
        """Upper bounds on the distances of each segment's nearest rows."""
        self._parts: list[_Part] = []
        self._ways: dict[Segment, str] = {}
        """The last way in which each segment was searched."""
        self._probe: Probe | None = None

    def probe(self, segment: Segment) -> Probe:
        """Return the query in the coordinates of ``segment``."""
        if self._probe is None or not self._probe.suits(segment):
            self._probe = Probe.of(segment, self.point)
        return self._probe

    @staticmethod
    def probes(shortlists: Sequence[Shortlist], segment: Segment) -> list[Probe]:
        """Return the ``probe`` of each shortlist. More than a few are faster to round together."""
        if len(shortlists) > 4 and not ((known := shortlists[0]._probe) and known.suits(segment)):
            queries = np.array([shortlist.point for shortlist in shortlists])
            for shortlist, probe in zip(shortlists, Probe.of_each(segment, queries), strict=True):
                shortlist._probe = probe
        return [shortlist.probe(segment) for shortlist in shortlists]

    def put(self, segment: Segment, way: str, members: IntArray | None, squared: Distances) -> None:
        """Keep the near ones of ``members``, or of all. Another way may have searched ``segment`` before."""
        goal, error, errors = self.goal, self.probe(segment).error, segment.errors
        if goal.effort < inf:
            error, errors = error * segment.likely_share, segment.likely_errors
        if members is not None:
            errors = errors[members]
        distances = np.sqrt(squared)
        greatest = distances + errors
        if len(greatest) > self._count:
            greatest.partition(self._count - 1)
        self._narrow(segment, greatest[: self._count].tolist(), error)
        distances -= errors
        near = (distances <= self._reach(segment, error)).nonzero()[0]
        rows = segment.rows[near if members is None else members[near]]
        if len(rows) > goal.k + TIED_ROWS_MAX:
            self._parts.append(_Part(segment, goal.best(self.point, rows)[0], [], error))
        else:
            self._parts.append(_Part(segment, rows, distances[near].tolist(), error))
        self._ways[segment] = way

    def put_sorted(self, segment: Segment, way: str, members: IntArray, squared: Distances) -> None:
        """Run ``put`` for the results of a graph, nearest first. For so few, lists are faster than arrays."""
        if len(members) > TIED_ROWS_MAX:
            return self.put(segment, way, members, squared)
        error = self.probe(segment).error * segment.likely_share
        errors, distances = segment.likely_errors[members].tolist(), squared.tolist()
        self._narrow(segment, map(add, map(sqrt, distances[: self._count]), errors), error)
        reach = self._reach(segment, error)
        count = bisect_right(distances, (reach + max(errors)) ** 2)
        least = [*map(sub, map(sqrt, distances[:count]), errors)]
        while least and least[-1] > reach:
            least.pop()
        self._parts.append(_Part(segment, segment.rows[members[: len(least)]], least, error))
        self._ways[segment] = way

    def _narrow(self, segment: Segment, greatest: Iterable[float], error: float) -> None:
        """Update the radii from upper bounds on the distances of the nearest members, in steps."""
        k, step = self.goal.k, segment.quantiser.step
        # Bounds beyond both radii change nothing, and would be sorted again for each later segment.
        useful = max(self.radius, self.tenth) / step
        self._greatest[segment] = [(steps + error) * step for steps in greatest if steps <= useful]
        bounds = sorted(chain(*self._greatest.values()))
        if len(bounds) >= k:
            self.radius = min(self.radius, sqrt(bounds[k - 1] ** 2 * ROUNDING_MARGIN + self.goal.rounding))
        if len(bounds) >= JUDGED_RANK:
            self.tenth = min(self.tenth, bounds[JUDGED_RANK - 1])

    def _reach(self, segment: Segment, error: float) -> float:
        """Return the radius in steps from the rounded query."""
        return min(ROUNDING_MARGIN * (self.radius / segment.quantiser.step + error), _STEPS_MAX)

    def rows(self) -> list[IntArray]:
        """Return the rows within the radius, in parts."""
        found = []
        for part in self._parts:
            reach = self._reach(part.segment, part.error)
            if not part.least or max(part.least) <= reach:
                found.append(part.rows)
            else:
                found.append(part.rows[[least <= reach for least in part.least]])
        return found if len(found) == len(self._ways) else [distinct(np.concatenate(found))]

    def ways(self) -> set[str]:
        """Return the ways that have found the rows."""
        return set(self._ways.values()) or {"exact"}
