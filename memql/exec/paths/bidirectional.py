"""Vectorised bidirectional breadth-first search (Pohl 1971), for a group of pairs at once.

Each side keeps a frontier, a visited set and the predecessor edges of each level. The side that has less to do
advances, and a pair is done once it reaches nodes that the other side has visited. Every shortest path passes through
exactly one of these meeting nodes. Paths are reconstructed level by level in chunks of bounded size.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from math import inf
from typing import Literal, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.arrays import distinct, run_starts

from ..runtime.context import Context
from ..runtime.traversal import degree_slices
from . import deep
from .groups import FIRST_SEARCHES, Group, groups
from .hops import Hops
from .trails import chunk_rows

Wanted: TypeAlias = Literal["length", "one", "all"]
"""What is wanted of the shortest paths of each pair."""

_Partial: TypeAlias = tuple[IntArray, IntArray, IntArray]
"""Partly reconstructed paths: the keys at which they are, the position of each one's parent, and their new hops."""


class _Level(Struct, frozen=True):
    """The predecessor edges of one level: ``relationship`` leads from the key ``origin`` to ``key``. Sorted by key.

    A stride has the edges of ``depth`` levels together.
    """

    key: IntArray
    origin: IntArray
    relationship: IntArray
    depth: int = 1


class _Side:
    """The state of the forward or the backward searches."""

    def __init__(self, hops: Hops, group: Group, starts: IntArray, wanted: Wanted) -> None:
        self._hops, self._group, self._wanted = hops, group, wanted
        self.visited = group.array()
        self.levels: list[_Level] = []
        self.depth = 0
        self._expanded = 0
        self._move_to(self.visited.add(group.keys(np.arange(len(starts)), starts)))

    def _move_to(self, frontier: IntArray) -> None:
        self.frontier = frontier
        self.pairs, self._nodes = self._group.visits(frontier)

    @property
    def work(self) -> int:
        """The nodes that this side will have expanded after its next step."""
        return self._expanded + len(self.frontier)

    def keep(self, is_open: BoolArray) -> None:
        """Go on only with the pairs that are open."""
        if len(kept := is_open.take(self.pairs).nonzero()[0]) < len(self.pairs):
            self._move_to(self.frontier.take(kept))

    def advance(self, other: _Side, high: int | None) -> None:
        """Advance the frontier, but not past the first level that meets ``other``, or a total depth of ``high``."""
        is_narrow = deep.is_narrow(self.depth, len(self.frontier), self._hops.context)
        if not is_narrow or not self._stride(other, None if high is None else high - other.depth):
            self._step()

    def _stride(self, other: _Side, high: int | None) -> bool:
        group = self._group
        self._hops.context.check()
        frontier = deep.visits_of(self.pairs, self._nodes)
        is_visited = group.reader(self.visited)
        stride = deep.levels(self._hops.follow, frontier, is_visited, self.depth, high, group.reader(other.visited))
        if stride is None:
            return False
        if self._wanted != "all":
            stride = stride.firsts()
        keys = group.keys(*deep.unpacked(stride.visit))
        self.visited.put(keys, 1)
        if self._wanted != "length":
            group.hold(3 * keys.nbytes)
            origins = group.keys(*deep.unpacked(stride.origin))
            self.levels.append(_sorted_level([(keys, origins, stride.relationship)], stride.count))
        self.depth += stride.count
        self._expanded += len(self.frontier) + stride.last.start
        self._move_to(distinct(keys[stride.last]))
        return True

    def _step(self) -> None:
        group, size = self._group, self._hops.context.expand_rows_max
        reached: list[IntArray] = [self.frontier[:0]]
        edges: list[tuple[IntArray, IntArray, IntArray]] = []
        for start, stop in degree_slices(self._hops.degrees(self._nodes), size):
            for moves in self._hops.moves_of_slice(self._nodes, self.pairs, start, stop, size):
                keys = group.keys(self.pairs.take(moves.source_position), moves.node)
                if self._wanted == "length":
                    reached.append(self.visited.add(keys))
                    continue
                new = self.visited.claim(keys) if self._wanted == "one" else (self.visited.take(keys) == 0).nonzero()[0]
                group.hold(3 * new.nbytes)
                origins = self.frontier.take(moves.source_position.take(new))
                edges.append((keys.take(new), origins, moves.relationship.take(new)))
        if edges:
            self.levels.append(_Level(*edges[0]) if len(edges) == 1 and self._wanted == "one" else _sorted_level(edges))
            keys = self.levels[-1].key
            reached = [keys if self._wanted == "one" else self.visited.add(keys)]
        self.depth += 1
        self._expanded += len(self.frontier)
        self._move_to(reached[-1] if len(reached) <= 2 else np.concatenate(reached))


def _sorted_level(edges: list[tuple[IntArray, IntArray, IntArray]], depth: int = 1) -> _Level:
    keys, origins, relationships = map(np.concatenate, zip(*edges, strict=True))
    order = keys.argsort(kind="stable")
    return _Level(keys.take(order), origins.take(order), relationships.take(order), depth)


class Meetings(Struct, frozen=True):
    """The keys at which some pairs of a group have met, and the levels of both sides up to there."""

    group: Group
    keys: IntArray
    length: int
    before: list[_Level]
    after: list[_Level]

    @property
    def rows(self) -> IntArray:
        """The row of each key."""
        return self.keys // self.group.top + self.group.first

    def paths(self, context: Context) -> Iterator[tuple[IntArray, IntArray]]:
        """Yield rows and a matrix with the relationships of a path for each, from the meeting node to both ends."""
        levels, middle = [*reversed(self.before), *reversed(self.after)], len(self.before)
        size = chunk_rows(self.length, context)
        stack: list[Iterator[_Partial]] = []
        parts: list[_Partial] = []
        """The current chunk of each iterator on the stack."""
        here = self.keys
        while True:
            if len(parts) == middle:  # the second half starts at the meeting node again
                here = self.keys.take(_ancestors(parts, len(here))[0])
            if len(parts) == len(levels):
                met, hops = _ancestors(parts, len(here))
                halves = [*(part[:, ::-1] for part in reversed(hops[:middle])), *hops[middle:]]
                yield self.rows.take(met), np.concatenate(halves, 1)
            else:
                level = levels[len(parts)]
                stack.append((_steps if level.depth == 1 else _strides)(here, level, size))
            part = None
            while stack and (part := next(stack[-1], None)) is None:
                stack.pop()
            if part is None:
                return
            context.check()
            parts[len(stack) - 1 :] = [part]
            here = part[0]


def _ancestors(parts: list[_Partial], count: int) -> tuple[IntArray, list[IntArray]]:
    """Return for the ``count`` paths of the last chunk the position of their meeting key, and their hops by chunk."""
    positions = np.arange(count)
    hops: list[IntArray] = []
    for _, parents, relationships in reversed(parts):
        hops.append(relationships.take(positions, axis=0))
        positions = parents.take(positions)
    return positions, hops[::-1]


def _steps(here: IntArray, level: _Level, size: int) -> Iterator[_Partial]:
    """Extend each partial path by every predecessor edge in ``level``."""
    first = level.key.searchsorted(here, "left")
    counts = level.key.searchsorted(here, "right") - first
    for start, stop in degree_slices(counts, size):
        some = counts[start:stop]
        total = some.cumsum()
        rows = np.arange(start, stop).repeat(some)
        ways = (first[start:stop] - (total - some)).repeat(some) + np.arange(int(total[-1]))
        yield level.origin.take(ways), rows, level.relationship.take(ways)[:, None]


def _strides(here: IntArray, level: _Level, size: int) -> Iterator[_Partial]:
    """Extend each partial path by every sequence of predecessor edges through a stride."""
    firsts = level.key.searchsorted(level.origin, "left").tolist()
    stops = level.key.searchsorted(level.origin, "right").tolist()

    def sequences() -> Iterator[list[int]]:
        """Yield the position of a partial path, followed by edges."""
        for row, key in enumerate(here.tolist()):
            edges = [row]
            stack = [iter(range(level.key.searchsorted(key, "left"), level.key.searchsorted(key, "right")))]
            while stack:
                edge = next(stack[-1], None)
                if edge is None:
                    stack.pop()
                    edges.pop()
                elif len(stack) == level.depth:
                    yield [*edges, edge]
                else:
                    edges.append(edge)
                    stack.append(iter(range(firsts[edge], stops[edge])))

    found = sequences()
    while chunk := list(islice(found, size)):
        matrix = np.array(chunk)
        yield level.origin.take(matrix[:, -1]), matrix[:, 0], level.relationship.take(matrix[:, 1:])


def shared_work(hops: Hops, shareable: Sequence[IntArray]) -> float:
    """Bound the relationships that one search from each distinct node of one of the ends ``shareable`` examines."""
    if not shareable or len(shareable[0]) <= FIRST_SEARCHES:
        return inf
    searches = min(len(distinct(nodes)) for nodes in shareable)
    return inf if 2 * searches > len(shareable[0]) else searches * hops.relationship_count()


class Bidirectional:
    """Searches between the different nodes ``sources[i]`` and ``targets[i]`` in row i of ``hops``.

    Once the remaining pairs promise to cost more than ``shared_work``, the search stops, and leaves the rows from
    ``done`` on to the caller.
    """

    def __init__(
        self, hops: Hops, sources: IntArray, targets: IntArray, high: int | None, shared_work: float, wanted: Wanted
    ) -> None:
        self._hops, self._sources, self._targets = hops, sources, targets
        self._high, self._shared_work = high, shared_work
        self._wanted: Wanted = wanted
        self.done = 0

    def meetings(self) -> Iterator[Meetings]:
        """Yield where the pairs meet that have a path of at most ``high`` hops."""
        count, work = len(self._sources), 0
        for group in groups(count, self._hops.context, None if self._shared_work == inf else FIRST_SEARCHES):
            with group:
                found = list(self._met(group))
                group.confirm()
                yield from found
                self.done, work = group.stop, work + group.keys_handled
                if work * (count - self.done) > self._shared_work * self.done:
                    return

    def _met(self, group: Group) -> Iterator[Meetings]:
        rows = slice(group.first, group.stop)
        hops = self._hops if group.count == len(self._sources) else self._hops.of_rows(np.arange(rows.start, rows.stop))
        before = _Side(hops, group, self._sources[rows], self._wanted)
        after = _Side(hops.reversed(), group, self._targets[rows], self._wanted)
        while len(before.frontier) and len(after.frontier) and before.depth + after.depth != self._high:
            side, other = (before, after) if before.work <= after.work else (after, before)
            side.advance(other, self._high)
            keys = side.frontier.compress(other.visited.take(side.frontier))
            if len(keys):
                if self._wanted != "all":
                    keys = keys[:1] if group.count == 1 else _one_for_each_pair(keys, group)
                yield Meetings(group, keys, before.depth + after.depth, before.levels[:], after.levels[:])
                if group.count == 1:
                    return
            if group.count > 1:
                is_open = np.zeros(group.count, np.bool_)
                is_open[side.pairs] = True
                is_open[keys // group.top] = False
                side.keep(is_open)
                other.keep(is_open)


def _one_for_each_pair(keys: IntArray, group: Group) -> IntArray:
    keys = np.sort(keys)
    return keys.take(run_starts(keys // group.top))
