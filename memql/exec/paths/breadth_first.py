"""Multi-source breadth-first search: several independent searches advance together, level by level.

Each step expands a bounded number of relationships, and cancellation is checked between steps.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.storage.view import Direction

from ..runtime.sparse_array import SparseArray
from ..runtime.traversal import degree_slices
from . import deep
from .closed_trails import closed_trails
from .groups import Group
from .hops import Hops

Found: TypeAlias = tuple[IntArray, IntArray, IntArray | int]
"""Parallel arrays of search numbers and the node slots that those searches reached, and the hops to each or to all."""


def some_found(found: Found, kept: IntArray) -> Found:
    """Return the ends at the positions ``kept``."""
    number, nodes, lengths = found
    return number.take(kept), nodes.take(kept), lengths if isinstance(lengths, int) else lengths.take(kept)


class Searches:
    """Searches for the ends of trails of ``low`` to ``high`` hops: one for each row of ``hops`` and ``starts``."""

    def __init__(self, hops: Hops, group: Group, starts: IntArray, low: int, high: int | None) -> None:
        self._hops, self._group, self._starts = hops, group, starts
        self._low, self._high = low, high
        if group.nodes_met is not None:
            group.nodes_met.append(starts)
        self._finished: BoolArray | None = None
        self.is_wanted: Callable[[IntArray], NDArray[Any]] | None = None
        """If set, tells which keys matter. Others may be left out."""
        self.looked_at = 0
        """The number of relationships examined so far."""

    def found(self) -> Iterator[Found]:
        """Yield each end once per search, with the least length of a trail to it."""
        raise NotImplementedError

    def finish(self, number: IntArray) -> None:
        """Stop the given searches."""
        if self._finished is None:
            self._finished = np.zeros(len(self._starts), np.bool_)
        self._finished[number] = True

    def _open(self, keys: IntArray) -> IntArray:
        """Keep the keys that are worth a search of their own."""
        if self._finished is not None:
            keys = keys.compress(~self._finished.take(keys // self._group.top))
        return keys if self.is_wanted is None else keys.compress(self.is_wanted(keys))

    def _stride(
        self, follow: deep.Follow, number: IntArray, nodes: IntArray, visited: SparseArray, length: int
    ) -> deep.Levels | None:
        """Advance the running searches by several levels if possible, and return one hop to each new visit."""
        self._hops.context.check()
        frontier = deep.visits_of(number, nodes)
        if self._finished is not None:
            frontier = frontier.compress(~self._finished.take(number))
        stride = deep.levels(follow, frontier, self._group.reader(visited), length, self._high)
        if stride is None:
            return None
        self.looked_at += stride.examined
        visited.put(self._group.keys(*deep.unpacked(stride.visit)), 1)
        return stride.firsts()

    def _by_length(self, keys: IntArray, lengths: IntArray) -> Iterator[Found]:
        """Yield the keys whose length is positive."""
        for length in sorted(set(lengths.tolist()) - {0}):
            yield *self._group.visits(keys.compress(lengths == length)), length


class BreadthFirst(Searches):
    """The searches for a ``low`` of 0 or 1, where a shortest walk is a trail.

    The exception is an undirected walk that leaves its start and returns over one relationship. So ``closed_trails``
    decides whether such a search reaches its own start.
    """

    def found(self) -> Iterator[Found]:
        number = np.arange(len(self._starts))
        yield from self._levels(number, self._starts)
        if self._low and self._hops.direction is Direction.BOTH:
            keys = self._open(self._group.keys(number, self._starts))
            number, starts = self._group.visits(keys)
            yield from self._by_length(keys, closed_trails(self._hops.of_rows(number), self._group, starts, self._high))

    def found_from_all(self, nodes: IntArray) -> Iterator[Found]:
        """Run a single search from all of the distinct ``nodes`` instead of from its start."""
        return self._levels(np.zeros(len(nodes), np.int64), nodes)

    def _levels(self, number: IntArray, nodes: IntArray) -> Iterator[Found]:
        """Yield the reachable nodes, nearest first, with search ``number[i]`` starting at ``nodes[i]``."""
        group = self._group
        visited = group.array()
        if self._low == 0 or self._hops.direction is Direction.BOTH:
            visited.put(group.keys(number, nodes), 1)
        if self._low == 0:
            yield number, nodes, 0
        length = 0
        while len(nodes) and length != self._high:
            if deep.is_narrow(length, len(nodes), self._hops.context) and (
                stride := self._stride(self._hops.follow, number, nodes, visited, length)
            ):
                number, nodes = deep.unpacked(stride.visit)
                yield number, nodes, length + stride.depth
                number, nodes = number[stride.last], nodes[stride.last]
                length += stride.count
                continue
            length += 1
            reached: list[tuple[IntArray, IntArray]] = []
            for keys in self._neighbours(number, nodes):
                if len(fresh := visited.add(keys)):
                    reached.append(group.visits(fresh))
                    yield *reached[-1], length
            if not reached:
                break
            number, nodes = reached[0] if len(reached) == 1 else map(np.concatenate, zip(*reached, strict=True))
        visited.release()

    def _neighbours(self, all_numbers: IntArray, all_nodes: IntArray) -> Iterator[IntArray]:
        """Expand the nodes of the running searches by one hop, and yield bounded chunks of keys."""
        hops, size = self._hops, self._hops.context.expand_rows_max
        if hops.is_filtered and self._finished is None and hops.fit_one_step(len(all_nodes)):
            hops.context.check()
            moves = hops.context.view.expand(all_nodes, hops.types, hops.direction)
            self.looked_at += len(moves.node)
            if len(moves.node) and len((moves := hops.allowed(moves, all_nodes, all_numbers)).node):
                yield self._group.keys(all_numbers.take(moves.source_position), moves.node)
            return
        degrees = hops.degrees(all_nodes)
        for start, stop in degree_slices(degrees, size):
            hops.context.check()
            number, nodes, counts = all_numbers[start:stop], all_nodes[start:stop], degrees[start:stop]
            if self._finished is not None:
                kept = np.flatnonzero(~self._finished.take(number))
                number, nodes, counts = number.take(kept), nodes.take(kept), counts.take(kept)
            if not (total := int(counts.sum())):
                continue
            self.looked_at += total
            if hops.is_filtered or len(self._starts) > 1:
                for moves in hops.moves_of_slice(nodes, number, 0, len(nodes), size):
                    yield self._group.keys(number.take(moves.source_position), moves.node)
            else:
                ends = hops.context.view.far_ends(nodes, hops.types, hops.direction)
                for first in range(0, len(ends), size):
                    yield ends[first : first + size]
