"""Multi-source breadth-first search: several independent searches advance together, level by level.

Each step expands a bounded number of relationships, and cancellation is checked between steps.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeAlias

import numpy as np

from memoradb.core.columns import BoolArray, IntArray
from memoradb.storage.view import Direction

from ..runtime.traversal import degree_slices
from .closed_trails import closed_trails
from .frontier import Marks
from .hops import Hops

Found: TypeAlias = tuple[IntArray, IntArray, int]
"""Parallel arrays of search numbers and the node slots that those searches reached, and the number of hops."""

_Frontier: TypeAlias = tuple[IntArray, IntArray]


class Searches:
    """Searches for the ends of trails of ``low`` to ``high`` hops; number i is row i of ``hops``, from ``starts[i]``.

    They share arrays that are indexed by the *key* ``number * nodes_top + node``.
    """

    def __init__(self, hops: Hops, starts: IntArray, low: int, high: int | None) -> None:
        self._hops, self._starts = hops, starts
        self._low, self._high = low, high
        self._top = hops.context.view.nodes_top
        self._finished: BoolArray | None = None
        self.is_wanted: Callable[[IntArray], BoolArray] | None = None
        """If set, tells which keys matter. Others may be left out."""
        self.looked_at = 0
        """The number of relationships examined so far."""

    def found(self) -> Iterator[Found]:
        """Yield each end once per search, with the least length of a trail to it."""
        raise NotImplementedError

    def finish(self, number: IntArray) -> IntArray:
        """Stop the given searches and return the distinct numbers of those that were still running."""
        if self._finished is None:
            self._finished = np.zeros(len(self._starts), np.bool_)
        fresh = np.zeros(len(self._starts), np.bool_)
        fresh[number] = True
        fresh &= ~self._finished
        self._finished |= fresh
        return np.flatnonzero(fresh)

    def _open(self, keys: IntArray) -> IntArray:
        """Keep the keys that are worth a search of their own."""
        if self._finished is not None:
            keys = keys.compress(~self._finished.take(keys // self._top))
        return keys if self.is_wanted is None else keys.compress(self.is_wanted(keys))

    def _by_length(self, keys: IntArray, lengths: IntArray) -> Iterator[Found]:
        """Yield the keys whose length is positive."""
        for length in sorted(set(lengths.tolist()) - {0}):
            number, nodes = np.divmod(keys.compress(lengths == length), self._top)
            yield number, nodes, length


class BreadthFirst(Searches):
    """The searches for a ``low`` of 0 or 1, where a shortest walk is a trail.

    The exception is an undirected walk that leaves its start and returns over one relationship. So ``closed_trails``
    decides whether such a search reaches its own start.
    """

    def found(self) -> Iterator[Found]:
        number = np.arange(len(self._starts))
        yield from self._levels(number, self._starts)
        if self._low and self._hops.direction is Direction.BOTH:
            keys = self._open(number * self._top + self._starts)
            number, starts = np.divmod(keys, self._top)
            if len(keys):
                yield from self._by_length(keys, closed_trails(self._hops.of_rows(number), starts, self._high))

    def found_from_all(self, nodes: IntArray) -> Iterator[Found]:
        """Run a single search from all of the distinct ``nodes`` instead of from its start."""
        return self._levels(np.zeros(len(nodes), np.int64), nodes)

    def _levels(self, number: IntArray, nodes: IntArray) -> Iterator[Found]:
        """Yield the reachable nodes, nearest first, with search ``number[i]`` starting at ``nodes[i]``."""
        context = self._hops.context
        single = len(self._starts) == 1
        marks = Marks(self._top * len(self._starts))
        if self._low == 0 or self._hops.direction is Direction.BOTH:
            marks.see(number * self._top + nodes)
        if self._low == 0:
            yield number, nodes, 0
        length = 0
        frontier: list[_Frontier] = [(number, nodes)] if len(nodes) else []
        with context.held() as memory:
            memory.add(marks.bytes)
            while frontier and length != self._high:
                length += 1
                reached: list[_Frontier] = []
                for number, nodes in _in_runs(frontier, context.expand_rows_max):
                    for keys in self._neighbours(number, nodes):
                        if len(fresh := marks.add(keys)):
                            found = (np.zeros(len(fresh), np.int64), fresh) if single else _divided(fresh, self._top)
                            reached.append(found)
                            yield found[0], found[1], length
                frontier = reached

    def _neighbours(self, all_numbers: IntArray, all_nodes: IntArray) -> Iterator[IntArray]:
        """Expand the nodes of the running searches by one hop, and yield bounded chunks of keys."""
        hops, size = self._hops, self._hops.context.expand_rows_max
        degrees = hops.degrees(all_nodes)
        for start, stop in degree_slices(degrees, size):
            hops.context.check()
            self.looked_at += int(degrees[start:stop].sum())
            number, nodes = all_numbers[start:stop], all_nodes[start:stop]
            if self._finished is not None:
                kept = np.flatnonzero(~self._finished.take(number))
                number, nodes = number.take(kept), nodes.take(kept)
            if not len(nodes):
                continue
            if hops.is_filtered or len(self._starts) > 1:
                for moves in hops.moves_of_slice(nodes, number, 0, len(nodes), size):
                    yield number.take(moves.source_position) * self._top + moves.node
            else:
                ends = hops.context.view.far_ends(nodes, hops.types, hops.direction)
                for first in range(0, len(ends), size):
                    yield ends[first : first + size]


def _in_runs(parts: list[_Frontier], size: int) -> Iterator[_Frontier]:
    """Coalesce small frontier chunks into chunks of up to ``size`` nodes."""
    held: list[_Frontier] = []
    rows = 0
    for part in parts:
        if held and rows + len(part[1]) > size:
            yield _together(held)
            held, rows = [], 0
        held.append(part)
        rows += len(part[1])
    yield _together(held)


def _together(parts: list[_Frontier]) -> _Frontier:
    if len(parts) == 1:
        return parts[0]
    return np.concatenate([number for number, _ in parts]), np.concatenate([nodes for _, nodes in parts])


def _divided(keys: IntArray, top: int) -> _Frontier:
    number = keys // top
    return number, keys - number * top
