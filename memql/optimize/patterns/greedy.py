"""Greedy join ordering for patterns that are too large for dynamic programming (Fegaras 1998).

The next step is always the one with the smallest fan-out. Candidates wait in a priority queue, so planning takes a few
microseconds per pattern element.

It takes the square root of each chance that a cycle closes. Otherwise a pattern with several cycles would expect no
rows, and every later step would seem free.
"""

from __future__ import annotations

import heapq
from itertools import count
from math import inf
from typing import Final

from .access_path import AccessPath
from .bitsets import PatternIndex
from .estimates import Estimates
from .extensions import Extensions
from .joins import Joins
from .partial_plan import State
from .subgraphs import bits

SEEK_ROWS_MAX: Final = 1_000.0
"""An index lookup with at most this many estimated rows is a candidate start anywhere in the pattern."""

STALE_RATIO: Final = 2.0
"""A candidate is queued again if its fan-out has grown by this factor, as when later steps show its source is a hub."""


class GreedySearch:
    """One greedy search over a pattern graph."""

    def __init__(self, pattern: PatternIndex, estimates: Estimates, extensions: Extensions, joins: Joins) -> None:
        self._joins = joins
        self._pattern = pattern
        self._estimates = estimates
        self._extensions = extensions
        self._queue: list[tuple[float, int, int]] = []
        """A heap of (fan-out, insertion order, bitset of the vertices to bind)."""
        self._order = count()
        self._dependent: dict[int, list[AccessPath]] = {}
        """For each variable's bit, the access paths whose lookup value reads that variable."""

    def complete(self, state: State, start: str | None = None) -> State:
        """Extend the partial plan ``state`` until it covers the whole pattern.

        If no lookup or bound node offers a beginning, scan ``start``, or else the node with the fewest candidates.
        """
        pattern = self._pattern
        self._seed(state)
        starts = [(min(p.rows for p in paths), variable) for variable, paths in pattern.paths.items()]
        if start is not None:
            starts.append((-inf, start))
        heapq.heapify(starts)
        while state.bound & pattern.all_nodes != pattern.all_nodes:
            connected = bool(self._queue)
            if connected:
                offered, _, vertices = heapq.heappop(self._queue)
            else:
                offered, vertices = inf, pattern.bit[heapq.heappop(starts)[1]]
            if vertices & state.bound:
                continue
            if connected:
                choices = [found[0] for found in self._extensions.extended(state, vertices, True)]
            else:
                paths = pattern.paths[pattern.vertices[vertices.bit_length() - 1]]
                choices = [self._extensions.bind(state, p)[0] for p in paths if self._is_usable(p, state)]
                if self._joins.compares(vertices):
                    alone = [self._extensions.bind(State(0, 0, 0, 0, 1.0, 0.0), p)[0] for p in paths if not p.needs]
                    choices = [found[0] for found in self._joins.by_value(state, alone)] or choices
            if not choices:
                continue
            best = min(choices, key=lambda s: s.cost + s.rows)
            if state.rows and (fan_out := best.rows / state.rows) > STALE_RATIO * offered:
                self._offer(vertices, fan_out)
                continue
            state = best
            for vertex in bits(vertices):
                self._offer_neighbours(pattern.vertices[vertex], state)
        return self._extensions.closed(state, None)[0]

    def around(self, anchor: str, vertices: int) -> State | None:
        """Match ``vertices`` from ``anchor`` alone; return None if they are not connected to it."""
        pattern = self._pattern
        path = min((path for path in pattern.paths[anchor] if not path.needs), key=lambda path: path.cost)
        state = self._extensions.bind(State(0, 0, 0, 0, 1.0, 0.0), path)[0]
        while missing := vertices & ~state.bound:
            choices = [found[0] for bit in bits(missing) for found in self._extensions.extended(state, 1 << bit, True)]
            if not choices:
                return None
            state = min(choices, key=lambda s: (s.rows, s.cost))
        return state

    def _seed(self, state: State) -> None:
        """Queue the index lookups and the neighbours of the nodes that are already bound."""
        pattern = self._pattern
        for relationship, path in pattern.relationship_paths:
            if self._is_usable(path, state):
                self._offer(pattern.ends[relationship.variable], path.rows)
        for paths in pattern.paths.values():
            for path in paths:
                for bit in bits(pattern.mask_of(path.needs)):
                    self._dependent.setdefault(1 << bit, []).append(path)
                if path.rows <= SEEK_ROWS_MAX:
                    self._offer_lookup(path, state)
        for variable in pattern.labels:
            if pattern.bit[variable] & state.bound:
                self._offer_neighbours(variable, state)

    def _offer_neighbours(self, variable: str, state: State) -> None:
        """Queue the expands and lookups that binding ``variable`` has made possible."""
        pattern = self._pattern
        for relationship in pattern.incident[variable]:
            far = relationship.other_end(variable)
            if not pattern.bit[far] & state.bound and relationship.variable not in pattern.graph.arguments:
                for reached in self._extensions.follow(state, relationship):
                    self._offer(pattern.bit[far], reached.rows / max(state.rows, 1e-9) * self._estimates.share(far))
        for path in self._dependent.get(pattern.bit[variable], ()):
            self._offer_lookup(path, state)

    def _offer_lookup(self, path: AccessPath, state: State) -> None:
        if path.search is not None and self._is_usable(path, state):
            self._offer(self._pattern.bit[path.variable], path.rows * self._estimates.share(path.variable, path))

    def _offer(self, vertices: int, fan_out: float) -> None:
        heapq.heappush(self._queue, (fan_out, next(self._order), vertices))

    def _is_usable(self, path: AccessPath, state: State) -> bool:
        return self._pattern.mask_of(path.needs) & ~state.bound == 0
