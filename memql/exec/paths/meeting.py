"""Enumerate the trails between two bound nodes by meeting in the middle (PathEnum, Sun and others 2021).

The search holds all *heads*, the trails of i hops from the source, and all *tails*, those of j hops to the target.
Joining them gives the trails of i + j hops. Each step extends the side with fewer relationships, so results come in
order of length, and it does not matter which end the planner calls the source. Distances to the opposite end prune
both sides. Once neither side fits in memory, the tails stay as they are and the heads go on depth-first. They
also do so once the trails are long, since each step copies them.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.arrays import distinct

from ..runtime.sparse_array import SparseArray
from ..runtime.traversal import degree_slices
from . import deep
from .breadth_first import BreadthFirst
from .groups import Group
from .hops import Hops
from .trails import UNREACHABLE, LengthLimit, Trails, at_least, chunk_rows, extensions

SIDE_CHUNKS: Final = 8
"""The size of one side, in chunks: at most 16 MB of relationships, and this fraction of the memory limit."""

PRUNED_SHARE: Final = 32
"""A step of less than this fraction of a chunk is not pruned; its cost is the overhead of calls, not its trails."""

MEETING_HOPS_MAX: Final = 64
"""The length from which the heads go on alone. Sides that are so long and still fit in memory hardly branch."""


class Meeting:
    """Searches from each row's node in ``sources`` to its node in ``targets``."""

    def __init__(self, hops: Hops, sources: IntArray, targets: IntArray, low: int, limit: LengthLimit) -> None:
        self._hops, self._back = hops, hops.reversed()
        self._context = hops.context
        self._sources, self._targets = sources, targets
        self._low, self._limit = low, limit

    def trails(self) -> Iterator[Trails]:
        """Yield the trails of an allowed length."""
        heads, tails = Trails.at(self._sources), Trails.at(self._targets)
        yield from self._joined(heads, tails)
        waiting = [(heads, tails)]
        with self._context.held() as memory:
            while waiting:
                heads, tails = waiting.pop()
                memory.keep_only(sum(side.bytes for sides in waiting for side in sides))
                waiting += yield from self._grown(heads, tails)

    def _grown(self, heads: Trails, tails: Trails) -> Generator[Trails, None, list[tuple[Trails, Trails]]]:
        """Yield longer trails. If several rows outgrow the memory, return the sides of each half of them."""
        context, limit = self._context, self._limit
        to_target = _Distances(self._back, self._targets, heads.row, limit.high)
        to_source = _Distances(self._hops, self._sources, heads.row, limit.high)
        with context.held() as memory:
            while heads := limit.within(heads, tails.length + 1):
                memory.keep_only(heads.bytes + tails.bytes)
                chunk = chunk_rows(max(heads.length, tails.length), context)
                heads, tails, ahead, behind = self._paired(heads, tails)
                if min(ahead, behind) * PRUNED_SHARE > chunk:
                    to_target.grow(min(ahead, behind))
                    to_source.grow(min(ahead, behind))
                    heads = limit.within(heads, to_target.of(heads.node))
                    tails = limit.within(tails, to_source.of(tails.node))
                    heads, tails, ahead, behind = self._paired(heads, tails)
                side_bytes = 8 * min(ahead, behind) * (max(heads.length, tails.length) + 3)
                if min(ahead, behind) > SIDE_CHUNKS * chunk or side_bytes * SIDE_CHUNKS > context.memory_limit:
                    if heads.row[0] != heads.row[-1]:
                        return _halves(heads, tails)
                    yield from self._depth_first(heads, tails, to_target)
                    break
                if heads.length + tails.length >= MEETING_HOPS_MAX and deep.is_enabled(context):
                    yield from self._depth_first(heads, tails, to_target)
                    break
                longer = list(heads.longer(self._hops) if ahead <= behind else tails.longer(self._back))
                if not longer:
                    break
                if ahead <= behind:
                    heads = Trails.together(longer)
                else:
                    tails = Trails.together(longer)
                yield from self._joined(heads, tails)
        return []

    def _paired(self, heads: Trails, tails: Trails) -> tuple[Trails, Trails, int, int]:
        """Drop the rows that have only one side left. Also return the relationships at the end of each side."""
        count = len(self._sources)
        if count > 1:
            has_both = (np.bincount(heads.row, minlength=count) > 0) & (np.bincount(tails.row, minlength=count) > 0)
            heads, tails = heads.where(has_both.take(heads.row)), tails.where(has_both.take(tails.row))
        return heads, tails, int(self._hops.degrees(heads.node).sum()), int(self._back.degrees(tails.node).sum())

    def _depth_first(self, heads: Trails, tails: Trails, to_target: _Distances) -> Iterator[Trails]:
        to_target.grow(UNREACHABLE)
        limit, table = self._limit, _Table(tails, self._hops)
        for longer in extensions(heads, self._hops, limit, _TowardsTails(to_target, tails.length, limit)):
            longer = at_least(longer, self._low - tails.length)
            if not isinstance(longer, Trails):
                longer = longer.where(table.has(longer.node))
            for chunk in longer.chunks():
                for some_heads, some_tails in table.pairs(chunk, limit):
                    yield self._whole(some_heads, some_tails)

    def _joined(self, heads: Trails, tails: Trails) -> Iterator[Trails]:
        if heads.length + tails.length < self._low:
            return
        if len(tails) <= len(heads):
            for some_heads, some_tails in _Table(tails, self._hops).pairs(heads, self._limit):
                yield self._whole(some_heads, some_tails)
        else:
            for some_tails, some_heads in _Table(heads, self._hops).pairs(tails, self._limit):
                yield self._whole(some_heads, some_tails)

    def _whole(self, heads: Trails, tails: Trails) -> Trails:
        """Append each tail to its head, unless they share a relationship."""
        shorter, longer = sorted((heads.relationships, tails.relationships), key=len)
        disjoint = np.ones(len(heads), np.bool_)
        for hop in shorter:
            disjoint &= (longer != hop).all(axis=0)
        relationships = np.concatenate((heads.relationships, tails.relationships[::-1]))
        return Trails(heads.row, self._targets.take(heads.row), relationships).where(disjoint)


def _halves(heads: Trails, tails: Trails) -> list[tuple[Trails, Trails]]:
    """Split both sides, which are in the order of their rows. The earlier rows come last, for a stack."""
    middle = (heads.row[0] + heads.row[-1]) // 2
    later = heads.where(heads.row > middle), tails.where(tails.row > middle)
    return [later, (heads.where(heads.row <= middle), tails.where(tails.row <= middle))]


class _Table:
    """The trails of one side, sorted by row and last node."""

    def __init__(self, trails: Trails, hops: Hops) -> None:
        self._trails, self._context = trails, hops.context
        self._top = hops.context.view.nodes_top
        keys = trails.row * self._top + trails.node
        self._order = keys.argsort(kind="stable")
        self._keys = keys.take(self._order)
        self._nodes = SparseArray(self._top)
        self._nodes.put(trails.node, 1)

    def has(self, nodes: IntArray) -> BoolArray:
        """Return a mask of the nodes at which a trail of this side ends."""
        return self._nodes.take(nodes) != 0

    def pairs(self, others: Trails, limit: LengthLimit) -> Iterator[tuple[Trails, Trails]]:
        """Yield aligned chunks of ``others`` and of this side's trails that end at the same node."""
        candidates = np.flatnonzero(self._nodes.take(others.node))
        if not len(candidates):
            return
        keys = others.row.take(candidates) * self._top + others.node.take(candidates)
        first = self._keys.searchsorted(keys, "left")
        counts = self._keys.searchsorted(keys, "right") - first
        for start, stop in degree_slices(counts, chunk_rows(others.length + self._trails.length, self._context)):
            self._context.check()
            some, repeats = candidates[start:stop], counts[start:stop]
            if limit.demand is None or limit.within(others.take(some), self._trails.length):
                total = repeats.cumsum()
                places = (first[start:stop] - (total - repeats)).repeat(repeats) + np.arange(total[-1])
                yield others.take(some.repeat(repeats)), self._trails.take(self._order.take(places))


class _Distances:
    """Lower bounds on the distance to the nearest of the ``ends`` of some ``rows``, from a search that runs on request.

    The caller lets it examine as many relationships as the enumeration does, so pruning at most doubles the work.
    """

    def __init__(self, hops: Hops, ends: IntArray, rows: IntArray, high: int) -> None:
        self._known = SparseArray(hops.context.view.nodes_top, np.int32)
        """UNREACHABLE minus the distance, by slot."""
        self._radius = 0
        self._budget = 0
        self._examined = 0
        self._steps = self._search(hops, ends, rows, high)

    def _search(self, hops: Hops, ends: IntArray, rows: IntArray, high: int) -> Iterator[int]:
        rows = distinct(rows)
        starts = distinct(ends.take(rows))
        with Group(0, 1, hops.context) as group:
            search = BreadthFirst(hops.of_rows(rows).relaxed(), group, starts[:1], 0, high)
            for _, nodes, lengths in search.found_from_all(starts):
                self._known.put(nodes, UNREACHABLE - lengths)
                self._radius = int(np.max(lengths, initial=self._radius))
                yield search.looked_at
        self._radius = UNREACHABLE

    def grow(self, relationships: int) -> None:
        """Examine about this many more relationships."""
        self._budget += relationships
        while self._examined < self._budget and self._radius < UNREACHABLE:
            self._examined = next(self._steps, self._examined)

    def of(self, nodes: IntArray) -> IntArray:
        """Return the bound for each node."""
        return np.minimum(UNREACHABLE - self._known.take(nodes).astype(np.int64), self._radius)

    def of_one(self, node: int) -> int:
        """Return the bound for one node."""
        return min(UNREACHABLE - self._known.reader()(node), self._radius)


class _TowardsTails(Struct, frozen=True):
    """The ``Guide`` of heads that must meet tails of ``tail_length`` hops."""

    to_target: _Distances
    tail_length: int
    limit: LengthLimit

    def pruned(self, trails: Trails) -> Trails:
        trails = self.limit.within(trails, np.maximum(self.to_target.of(trails.node), self.tail_length + 1))
        if self.limit.demand is None:
            return trails
        return trails.take(self.to_target.of(trails.node).argsort(kind="stable"))  # the first rows must come early

    def remaining(self, node: int) -> int:
        return max(self.to_target.of_one(node), self.tail_length + 1)
