"""Find the best hits that satisfy a condition, in the cheaper of two ways.

*Checking hits* fetches more hits than are wanted and tests them, which suits a condition that is expensive or that
many elements satisfy. Otherwise an ordinary plan finds all that satisfy it, and the index gets them as a *bitmap*. A
cached plan meets other parameters than it was made for, so each run measures the share on a sample before it chooses.
A condition that is a cheap set expression (``exec.sets``) needs neither sample nor rows: its bitmap serves both ways.

Either way, a condition raises an error only for an element that ranks above the last hit.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import reduce
from itertools import accumulate, pairwise
from math import inf, sqrt
from operator import or_
from typing import Final

import numpy as np
from msgspec import Struct
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, Kind
from memoradb.core.concurrency.pieces import slices
from memoradb.core.errors import MemQLError
from memoradb.core.values import NodeRef, RelationshipRef, Value
from memoradb.storage.graph.bitmaps import bitmap_of, contained
from memoradb.storage.view import IndexKind, Scored

from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import element_slots
from ..sets.operators import SetChoice
from .node_scan import cross
from .search_request import Probe, best_of

MATCHING_GUESS: Final = 0.02
"""The assumed share of an index that a full-text query matches."""

_SAMPLE: Final = np.sort(np.arange(128) * (sqrt(5) - 1) / 2 % 1)
"""Where to sample, as fractions of the nodes. Multiples of the golden ratio do not resonate with periodic data."""

PATTERN_CHECKS_NS: Final = 600_000
"""The fixed cost of testing a condition with a pattern twice, on the sample and on the hits, in nanoseconds."""


def hits_to_fetch(count: float, share: float) -> int:
    """Return how many hits nearly always include ``count`` that pass, if each does with probability ``share``."""
    return int((count + 2.5 * sqrt(count * (1 - share))) / max(share, 1e-9)) + 1


class SearchCosts(Struct, frozen=True):
    """The costs of finding ``count`` hits among ``rows`` elements of which a ``share`` passes, in nanoseconds."""

    rows: float
    index_ns: dict[IndexKind, tuple[float, float]]
    """For each kind of index: fetching one hit, and scoring one given element."""
    test_ns: float = 0.0
    """Testing one hit."""
    candidates_ns: float = 0.0
    """Finding all elements that pass."""
    bitmap_row_ns: float = 0.0

    def of_checking(self, kind: IndexKind, count: float | None, share: float) -> float:
        """Estimate fetching and testing hits until enough pass."""
        fetched, (hit_ns, row_ns) = self._fetched(count, share), self.index_ns[kind]
        return min(fetched * hit_ns, self.rows * row_ns) + fetched * self.test_ns

    def of_bitmap(self, kind: IndexKind, count: float | None, share: float) -> float:
        """Estimate building the bitmap and searching within it."""
        passing, (hit_ns, row_ns) = self.rows * share, self.index_ns[kind]
        search_ns = min(self._fetched(count, share) * hit_ns, passing * row_ns)
        return self.candidates_ns + passing * self.bitmap_row_ns + search_ns

    def prefers_bitmap(self, kind: IndexKind, count: float | None, share: float) -> bool:
        """Return whether the bitmap is the cheaper way."""
        return self.of_bitmap(kind, count, share) < self.of_checking(kind, count, share)

    def for_each_of(self, probes: Sequence[Probe]) -> SearchCosts:
        """Return the costs for one of ``probes``, which share a bitmap and have the same index and effort."""
        kind = probes[0].index.kind
        hit_ns, row_ns = self.index_ns[kind]
        return replace(
            self,
            index_ns={kind: (hit_ns * probes[0].effort, row_ns)},
            candidates_ns=self.candidates_ns / len(probes),
            bitmap_row_ns=self.bitmap_row_ns / len(probes),
        )

    def _fetched(self, count: float | None, share: float) -> float:
        return self.rows * MATCHING_GUESS if count is None else min(self.rows, hits_to_fetch(count, share))


class Condition(Struct, frozen=True):
    """The compiled condition of a search on ``variable``, which also ``reads`` some input columns.

    ``share`` is its estimated selectivity, which a sample of the nodes with any of the ``sampled`` labels corrects.
    """

    variable: str
    kind: Kind
    reads: tuple[str, ...]
    positions: Callable[[Batch, Context], IntArray]
    costs: SearchCosts
    share: float
    sampled: tuple[str, ...]

    def runs(self, batch: Batch) -> Iterator[range]:
        """Yield the runs of input rows for which the condition is certainly the same."""
        columns, start = [batch.columns[name] for name in self.reads], 0
        for row in range(1, batch.length) if columns else ():
            if not all(_is_same(column.item(start), column.item(row)) for column in columns):
                yield range(start, row)
                start = row
        yield range(start, batch.length)


def _is_same(first: Value, second: Value) -> bool:
    """Return whether no expression can tell two values apart. Equality is not enough, as with 1 and 1.0."""
    if first is second:
        return True
    return type(first) is type(second) and type(first) in (int, str, NodeRef, RelationshipRef) and first == second


class SearchFilter:
    """Applies a condition as it is for ``row``. ``candidates`` is the plan that finds all elements that satisfy it."""

    def __init__(self, condition: Condition, candidates: Operator, row: Batch, context: Context) -> None:
        self._condition, self._context = condition, context
        self._candidates: Operator | None = candidates
        self._row = Batch({name: row.columns[name] for name in condition.reads}, 1)
        self._bitmap: BitMap | None = None
        self._costs = costs = condition.costs
        self._set = self._as_set(PATTERN_CHECKS_NS)
        if self._set is None:
            self._share = self._sampled_share()
        else:
            self._share = min(1.0, max(len(self._set), 1) / max(costs.rows, 1.0))
            self._costs = replace(costs, test_ns=costs.bitmap_row_ns, candidates_ns=0.0)

    def _as_set(self, time_ns_max: float) -> BitMap | None:
        """Return all elements that satisfy the condition, if set operations find them within that time."""
        plan = self._candidates
        return plan.members(self._row, self._context, time_ns_max) if isinstance(plan, SetChoice) else None

    def best(self, probes: Sequence[Probe], count: int | None) -> Sequence[Scored]:
        """Return ``best_of`` the elements that satisfy the condition."""
        return self._best(probes, count, self._share, 0)

    def _best(self, probes: Sequence[Probe], count: int | None, share: float, fetch_min: int) -> Sequence[Scored]:
        """Search on the assumption that a ``share`` of the hits passes, and again for the probes with too few."""
        if self._costs.for_each_of(probes).prefers_bitmap(probes[0].index.kind, count, share):
            self._build_bitmap()
        if self._bitmap is not None or count == 0:
            return best_of(probes, count, self._bitmap)
        fetch = max(fetch_min, hits_to_fetch(count or 0, share))
        found = []
        for some in slices(probes, max(1, self._context.rows_max // fetch)):
            offers = best_of(some, None if count is None else fetch)
            for probe, hits, passing in zip(some, offers, self._passing_each(offers, count), strict=True):
                if count is None or len(passing) == count or len(hits.slots) < fetch:
                    found.append(replace(hits, slots=hits.slots[passing], scores=hits.scores[passing]))
                else:
                    found += self._best([probe], count, max(len(passing), 0.5) / fetch, 2 * fetch)
        return found

    def _passing_each(self, offers: Sequence[Scored], count: int | None) -> list[IntArray]:
        """Return ``_passing`` for each offer, if possible from one evaluation of the condition."""
        if len(offers) > 1:
            with suppress(MemQLError):  # it may concern an element that ranks below the last hit
                slots = np.concatenate([offer.slots for offer in offers])
                passes = np.zeros(len(slots), np.bool_)
                passes[self._passing(slots, None)] = True
                ends = accumulate((len(offer.slots) for offer in offers), initial=0)
                return [passes[start:stop].nonzero()[0][:count] for start, stop in pairwise(ends)]
        return [self._passing(offer.slots, count) for offer in offers]

    def _sampled_share(self) -> float:
        condition = self._condition
        least = 1 / max(condition.costs.rows, 1.0)
        nodes = condition.sampled and reduce(or_, map(self._context.view.nodes_with_label, condition.sampled))
        if len(nodes) < len(_SAMPLE):
            return max(condition.share, least)
        ranks = (_SAMPLE * len(nodes)).astype(np.int64).tolist()
        try:
            passed = len(self._passing(np.array([*map(nodes.__getitem__, ranks)], np.int64), None))
        except MemQLError:
            return 1.0
        # Too high a guess costs a second search, so go two standard errors lower.
        low = max(passed - 2 * sqrt(passed * (1 - passed / len(_SAMPLE))), passed / 2)
        return low / len(_SAMPLE) or max(min(condition.share, 0.5 / len(_SAMPLE)), least)

    def _build_bitmap(self) -> None:
        """Run the plan of the candidates, at most once."""
        if self._candidates is None:
            return
        self._bitmap = self._as_set(inf) if self._set is None else self._set
        plan, self._candidates = self._candidates, None
        if self._bitmap is not None:
            return
        found = BitMap()
        try:
            for batch in self._context.batches(plan, Frame(self._row, 1)):
                found |= bitmap_of(element_slots(batch.columns[self._condition.variable], self._condition.kind)[0])
        except MemQLError:
            return  # checking hits raises the error again if it matters
        self._bitmap = found

    def _passing(self, slots: IntArray, count: int | None) -> IntArray:
        """Return the positions of the first ``count`` elements that satisfy the condition."""
        condition, context = self._condition, self._context
        context.check()
        if not len(slots):
            return slots
        if self._set is not None:
            return contained(slots, self._set).nonzero()[0][:count]
        if len(slots) <= context.rows_max:
            (batch,) = cross(self._row, condition.variable, slots, len(slots), condition.kind)
            try:
                return condition.positions(batch, context)[:count]
            except MemQLError:
                if len(slots) == 1:
                    raise
        half = len(slots) // 2
        first = self._passing(slots[:half], count)
        if len(first) == count:
            return first
        return np.concatenate([first, half + self._passing(slots[half:], count and count - len(first))])
