"""Vectorised bidirectional breadth-first search (Pohl 1971).

Each side keeps a frontier, a visited set and the predecessor edges of each level. The side with the smaller frontier
advances until it reaches nodes that the other side has visited. Every shortest path passes through exactly one of these
meeting nodes. Each step expands a bounded number of relationships, and paths are reconstructed level by level in chunks
of bounded size.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

import numpy as np
from msgspec import Struct

from memoradb.core.arrays import first_places
from memoradb.core.columns import IntArray

from ..runtime.context import Held
from ..runtime.traversal import degree_slices
from .frontier import Marks
from .hops import Hops, some_moves


class _Level(Struct, frozen=True):
    """The predecessor edges of one level: ``relationship`` leads from ``origin`` to ``node``. Sorted by node."""

    node: IntArray
    origin: IntArray
    relationship: IntArray


class _Side:
    """The state of the forward or the backward search."""

    def __init__(self, marks: Marks, start: int, hops: Hops) -> None:
        self.marks = marks
        self.hops = hops
        self.frontier = np.array([start], np.int64)
        self.levels: list[_Level] = []
        marks.add(self.frontier)

    def forget(self, start: int) -> None:
        """Clear the marks that this search set, so that the next search can reuse the array."""
        self.marks.forget(np.array([start], np.int64))
        for level in self.levels:
            self.marks.forget(level.node)


class Bidirectional:
    """Runs successive bidirectional searches for the rows of ``hops``, reusing the visited sets."""

    def __init__(self, hops: Hops, memory: Held) -> None:
        self._hops, self._back = hops, hops.reversed()
        self._context = hops.context
        top = hops.context.view.nodes_top
        memory.add(2 * top)
        self._marks = (Marks(top), Marks(top))

    def distance(self, row: int, source: int, target: int, high: int | None) -> int:
        """Return the least length, up to ``high``, of a path between two distinct nodes, or -1."""
        before, after = _Side(self._marks[0], source, self._hops), _Side(self._marks[1], target, self._back)
        meeting = self._meet(before, after, high, row, every=False)
        before.forget(source)
        after.forget(target)
        return len(before.levels) + len(after.levels) if len(meeting) else -1

    def paths(
        self, row: int, source: int, target: int, high: int | None, every: bool
    ) -> Generator[IntArray, None, None]:
        """Yield the shortest paths of at most ``high`` hops between two distinct nodes.

        Each result is a matrix of relationship slots with one path per row. Unless ``every`` is set, only one path is
        produced.
        """
        before, after = _Side(self._marks[0], source, self._hops), _Side(self._marks[1], target, self._back)
        try:
            meeting = self._meet(before, after, high, row, every)
            if len(meeting):
                yield from self._read_off(meeting, before.levels, after.levels, every)
        finally:
            before.forget(source)
            after.forget(target)

    def _meet(self, before: _Side, after: _Side, high: int | None, row: int, every: bool) -> IntArray:
        hops = 0
        while len(before.frontier) and len(after.frontier) and (high is None or hops < high):
            hops += 1
            side, other = (before, after) if len(before.frontier) <= len(after.frontier) else (after, before)
            self._advance(side, row, every)
            meeting = side.frontier.compress(other.marks.seen(side.frontier))
            if len(meeting):
                return meeting
        return np.zeros(0, np.int64)

    def _advance(self, side: _Side, row: int, every: bool) -> None:
        """Advance the frontier of ``side`` by one level."""
        context, hops = self._context, side.hops
        parts: list[tuple[IntArray, IntArray, IntArray]] = []
        for start, stop in degree_slices(hops.degrees(side.frontier), context.expand_rows_max):
            context.check()
            sources = side.frontier[start:stop]
            found = context.view.expand(sources, hops.types, hops.direction)
            found = some_moves(found, (side.marks.seen(found.node) == 0).nonzero()[0])
            if hops.is_filtered:
                found = hops.allowed(found, sources, np.full(len(sources), row, np.int64))
            if not len(found.node):
                continue
            nodes, origins, relationships = found.node, sources.take(found.source_position), found.relationship
            if not every:
                nodes, one = first_places(nodes)
                side.marks.see(nodes)
                origins, relationships = origins.take(one), relationships.take(one)
            parts.append((nodes, origins, relationships))
        if not parts:
            side.frontier = np.zeros(0, np.int64)
            return
        if len(parts) == 1 and not every:
            side.frontier = parts[0][0]
            side.levels.append(_Level(*parts[0]))
            return
        nodes, origins, relationships = map(np.concatenate, zip(*parts, strict=True))
        side.frontier = side.marks.add(nodes) if every else nodes
        order = nodes.argsort(kind="stable")
        side.levels.append(_Level(nodes.take(order), origins.take(order), relationships.take(order)))

    def _read_off(
        self, meeting: IntArray, before: list[_Level], after: list[_Level], every: bool
    ) -> Iterator[IntArray]:
        """Reconstruct paths depth-first, from the meeting nodes back to the source and then on to the target."""
        levels = [*reversed(before), *reversed(after)]
        nodes = meeting if every else meeting[:1]
        stack: list[Iterator[tuple[IntArray, IntArray, IntArray]]] = [
            iter(((nodes, nodes, np.zeros((len(nodes), 0), np.int64)),))
        ]
        while stack:
            self._context.check()
            part = next(stack[-1], None)
            if part is None:
                stack.pop()
                continue
            if len(stack) > len(levels):
                hops = part[2]
                yield np.concatenate(
                    [hops[:, len(before) - 1 :: -1] if before else hops[:, :0], hops[:, len(before) :]], 1
                )
                if not every:
                    return
                continue
            place = len(stack) - 1
            stack.append(self._steps(part, levels[place], place == len(before), every))

    def _steps(
        self, part: tuple[IntArray, IntArray, IntArray], level: _Level, turns: bool, every: bool
    ) -> Iterator[tuple[IntArray, IntArray, IntArray]]:
        """Extend each partial path by every predecessor edge in ``level``.

        If ``turns`` is set, the source half is complete and the target half starts from the meeting node.
        """
        here, met, hops = part
        here = met if turns else here
        first = level.node.searchsorted(here, "left")
        counts = level.node.searchsorted(here, "right") - first
        if not every:
            counts = np.minimum(counts, 1)
        for start, stop in degree_slices(counts, self._context.expand_rows_max):
            some = counts[start:stop]
            total = some.cumsum()
            rows = np.arange(start, stop).repeat(some)
            ways = (first[start:stop] - (total - some)).repeat(some) + np.arange(int(total[-1]))
            longer = np.concatenate([hops.take(rows, axis=0), level.relationship.take(ways)[:, None]], axis=1)
            yield level.origin.take(ways), met.take(rows), longer
