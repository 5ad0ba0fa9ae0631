"""Multi-source breadth-first search: several independent searches advance together, level by level.

Each step expands a bounded number of relationships, and cancellation is checked between steps.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeAlias

import numpy as np

from memoradb.core.columns import BoolArray, IntArray
from memoradb.storage.view import Direction

from ..runtime.context import Context
from ..runtime.traversal import degree_slices
from .closed_trails import Allowed, closed_trails
from .frontier import Marks

Found: TypeAlias = tuple[IntArray, IntArray]
"""Parallel arrays of search numbers and the node slots that those searches reached."""


class BreadthFirst:
    """A group of breadth-first searches that share one visited set, keyed by ``search * nodes_top + node``."""

    def __init__(
        self,
        types: tuple[str, ...],
        direction: Direction,
        hops: tuple[int, int | None],
        starts: IntArray,
        allowed: Allowed | None,
        wanting: Callable[[IntArray], IntArray | None],
        context: Context,
    ) -> None:
        """Set up one search per entry of ``starts``.

        Args:
            types: the relationship types to traverse; empty means all.
            direction: the traversal direction.
            hops: the minimum (0 or 1) and maximum path length.
            starts: the start node of each search.
            allowed: an optional filter on relationships.
            wanting: takes search numbers and returns the positions of those that must continue, or None for all.
            context: the statement's execution context.
        """
        self._types = types
        self._direction = direction
        self._low, self._high = hops
        self._starts = starts
        self._top = context.view.nodes_top
        self._allowed = allowed
        self._wanting = wanting
        self._context = context
        self._marks = Marks(self._top * len(starts))
        self._finished: BoolArray | None = None
        self.looked_at = 0
        """The number of relationships examined so far."""

    def finish(self, number: IntArray) -> IntArray:
        """Stop the given searches and return the distinct numbers of those that were still running."""
        if self._finished is None:
            self._finished = np.zeros(len(self._starts), np.bool_)
        fresh = np.zeros(len(self._starts), np.bool_)
        fresh[number] = True
        fresh &= ~self._finished
        self._finished |= fresh
        return np.flatnonzero(fresh)

    def found(self) -> Iterator[Found]:
        """Yield each reachable node once per search."""
        return self.found_from(np.arange(len(self._starts)), self._starts)

    def found_from(self, number: IntArray, nodes: IntArray) -> Iterator[Found]:
        """Yield the reachable nodes, with search ``number[i]`` starting at ``nodes[i]``."""
        context = self._context
        single = len(self._starts) == 1
        undirected = self._direction is Direction.BOTH
        if self._low == 0 or undirected:
            self._marks.add(number * self._top + nodes)
        if self._low == 0:
            yield number, nodes
        elif undirected and self._high != 0:
            closed = closed_trails(self._types, self._high, self._starts, self._allowed, context)
            if len(closed):
                yield closed, self._starts.take(closed)
        hops = 0
        frontier: list[Found] = [(number, nodes)] if len(nodes) else []
        while frontier and (self._high is None or hops < self._high):
            hops += 1
            reached: list[Found] = []
            for number, nodes in _in_runs(frontier, context.expand_rows_max):
                degrees = context.view.degrees(nodes, self._types or None, self._direction)
                self.looked_at += int(degrees.sum())
                for start, stop in degree_slices(degrees, context.expand_rows_max):
                    context.check()
                    for fresh in self._step(number[start:stop], nodes[start:stop]):
                        found = (np.zeros(len(fresh), np.int64), fresh) if single else _divided(fresh, self._top)
                        reached.append(found)
                        yield found
            frontier = reached

    def _step(self, number: IntArray, nodes: IntArray) -> Iterator[IntArray]:
        """Expand ``nodes`` by one hop and yield the keys that were not visited before."""
        open_ = self._wanting(number)
        if open_ is not None and len(open_) < len(number):
            number, nodes = number.take(open_), nodes.take(open_)
        if self._finished is not None:
            kept = np.flatnonzero(~self._finished.take(number))
            number, nodes = number.take(kept), nodes.take(kept)
        if not len(nodes):
            return
        # A single node's degree can exceed the step size, so neighbours arrive in chunks.
        for ends, owners in self._ends(number, nodes):
            if not len(ends):
                continue
            fresh = self._marks.add(ends if owners is None else owners * self._top + ends)
            if len(fresh):
                yield fresh

    def _ends(self, number: IntArray, nodes: IntArray) -> Iterator[tuple[IntArray, IntArray | None]]:
        """Yield bounded chunks of (neighbours, search numbers); the numbers may be None for a single search."""
        context, allowed = self._context, self._allowed
        types, size = self._types or None, context.expand_rows_max
        if allowed is None and len(self._starts) == 1:
            ends = context.view.far_ends(nodes, types, self._direction)
            for start in range(0, len(ends), size):
                yield ends[start : start + size], None
            return
        found = context.view.expand(nodes, types, self._direction)
        owners = number.take(found.source_position)
        for start in range(0, len(owners), size):
            part = slice(start, start + size)
            ends, mine = found.node[part], owners[part]
            if allowed is not None:
                context.check()
                kept = allowed(found.relationship[part], mine)
                ends, mine = ends.take(kept), mine.take(kept)
            yield ends, mine


def _in_runs(parts: list[Found], size: int) -> Iterator[Found]:
    """Coalesce small frontier chunks into chunks of up to ``size`` nodes."""
    held: list[Found] = []
    rows = 0
    for part in parts:
        if held and rows + len(part[1]) > size:
            yield _together(held)
            held, rows = [], 0
        held.append(part)
        rows += len(part[1])
    yield _together(held)


def _together(parts: list[Found]) -> Found:
    if len(parts) == 1:
        return parts[0]
    return np.concatenate([number for number, _ in parts]), np.concatenate([nodes for _, nodes in parts])


def _divided(keys: IntArray, top: int) -> Found:
    number = keys // top
    return number, keys - number * top
