"""Distances to the end of a path pattern, by breadth-first search in the product of graph and automaton.

The search allows repeated elements, so a distance is a lower bound for trails and acyclic paths. A group of searches
runs at once.
"""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Callable
from math import inf

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct

from ..runtime.context import Context
from ..runtime.sparse_array import SparseArray
from . import deep
from .automaton import Automaton, Walks
from .groups import Group
from .long_walks import SingleMoves
from .trails import UNREACHABLE


class Distances:
    """Searches backwards from ``ends``, one for each row of ``batch``, as far as the caller asks.

    With ``prefix``, a single walk, the search avoids the elements that a continuation of it must not repeat.
    """

    def __init__(
        self,
        automaton: Automaton,
        batch: Batch,
        ends: IntArray,
        context: Context,
        group: Group,
        prefix: Walks | None = None,
    ) -> None:
        self.automaton, self.batch, self.ends = automaton, batch, ends
        self.group = group
        self._context, self._prefix = context, prefix
        self._known: dict[int, SparseArray] = {}
        """For each state and key, UNREACHABLE minus the distance."""
        self._loops: dict[int, SparseArray] = {}
        """The same for the fewest loops, in the states whose loop is bounded."""
        self._single_moves = SingleMoves(automaton, batch, context, backwards=True)
        self._starts = [np.zeros(0, np.int64)]
        self._waiting: dict[tuple[int, int, int], list[IntArray]] = {}
        """The keys to visit, by (distance, negated state, loops), which is also the order of the visits."""
        self._wait((0, -automaton.final, 0), group.keys(np.arange(len(ends)), ends))

    @property
    def _radius(self) -> int:
        return min(self._waiting)[0] if self._waiting else UNREACHABLE

    def of(self, state: int, keys: IntArray) -> IntArray:
        """Return the distance of each key, or a lower bound if the search has not reached it yet."""
        if state not in self._known:
            return np.full(len(keys), self._radius, np.int64)
        return np.minimum(UNREACHABLE - self._known[state].take(keys).astype(np.int64), self._radius)

    def reader(self) -> Callable[[int, int], int]:
        """Return the form of ``of`` for a state and a single visit. It is valid until the search goes on."""
        readers = {state: self.group.reader(known) for state, known in self._known.items()}
        radius = self._radius
        return lambda state, visit: min(UNREACHABLE - readers[state](visit), radius) if state in readers else radius

    def starts(self) -> IntArray:
        """Finish the search and return the keys from which the whole pattern can be walked."""
        self.grow(UNREACHABLE)
        return np.concatenate(self._starts)

    def reach(self, state: int, keys: IntArray) -> None:
        """Search until the distances of ``keys`` are exact."""
        while self._waiting and self.of(state, keys).max() >= self._radius:
            if not self._stride(UNREACHABLE):
                self.grow(self._radius + 1)

    def grow(self, radius: int) -> None:
        """Search until all distances below ``radius`` are exact."""
        automaton = self.automaton
        while self._radius < radius:
            if self._stride(radius):
                continue
            distance, negated, loops = first = min(self._waiting)
            state = -negated
            keys = self._visit(state, loops, distance, self._waiting.pop(first))
            if not state:
                self._starts.append(keys)
            searches, nodes = self.group.visits(keys)
            for transition, following in automaton.exits(state, loops, True):
                count = loops + 1 if following == state and automaton.loops[state][1] != inf else 0
                for moves in transition.moves(nodes, self.batch, searches, self._context, True):
                    found = self.group.keys(searches.take(moves.origin), moves.nodes[:, -1])
                    if self._prefix is not None and moves.length:
                        found = found.compress(self._avoids(moves, self._prefix))
                    if len(found := self._unvisited(following, count, found)):
                        self._wait((distance + moves.length, -following, count), found)

    def _stride(self, radius: int) -> bool:
        """Do what ``grow`` does visit by visit, if the search is deep and narrow. Return whether it has advanced."""
        automaton, group, depth = self.automaton, self.group, self._radius
        if self._prefix is not None or depth < deep.DEPTH_MIN:
            return False
        if not deep.is_narrow(
            depth, sum(len(keys) for parts in self._waiting.values() for keys in parts), self._context
        ):
            return False
        self._context.check()
        heap: list[tuple[int, int, int, int]] = []
        for order, parts in self._waiting.items():
            heap += [(*order, visit) for visit in deep.visits_of(*group.visits(np.concatenate(parts))).tolist()]
        heapq.heapify(heap)
        waiting_bytes = 8 * len(heap)
        known = {state: group.reader(array) for state, array in (self._known | self._loops).items()}
        arrivals: dict[int, dict[int, tuple[int, int]]] = defaultdict(dict)
        """By state and visit, the least distance and the fewest loops."""

        def is_new(state: int, loops: int, visit: int) -> bool:
            if visit in arrivals[state]:
                return loops < arrivals[state][visit][1]
            entry = known[state](visit) if state in known else 0
            return entry < UNREACHABLE - loops if state in self._loops else not entry

        def successors(distance: int, state: int, loops: int, visit: int) -> list[tuple[int, int, int, int]] | None:
            found: list[tuple[int, int, int, int]] = []
            for transition, following in automaton.exits(state, loops, True):
                moves = self._single_moves.of(transition, visit, deep.HUB_HOPS)
                if moves is None:
                    return None
                count = loops + 1 if following == state and automaton.loops[state][1] != inf else 0
                for nodes, _ in moves:
                    end = visit & ~deep.NODE_MASK | nodes[-1]
                    if is_new(following, count, end):
                        found.append((distance + transition.length, -following, count, end))
            return found

        steps = 0
        stop = min(radius, 2 * depth)
        while 0 < len(heap) <= 2 * deep.FRONTIER_MAX and heap[0][0] < stop and steps < deep.STRIDE_HOPS:
            distance, negated, loops, visit = heap[0]
            state = -negated
            found: list[tuple[int, int, int, int]] | None = []
            if is_new(state, loops, visit):
                if (found := successors(distance, state, loops, visit)) is None:
                    break
                arrivals[state][visit] = arrivals[state].get(visit, (distance,))[0], loops
            heapq.heappop(heap)
            for entry in found:
                heapq.heappush(heap, entry)
            steps += 1
        if not steps:
            return False
        group.hold(-waiting_bytes)
        self._waiting = {}
        for distance, negated, loops, visit in heap:
            self._wait((distance, negated, loops), group.keys(*deep.unpacked(np.array([visit]))))
        for state, reached in arrivals.items():
            if reached:
                self._record(state, reached)
        return True

    def _record(self, state: int, arrivals: dict[int, tuple[int, int]]) -> None:
        """Store the distance and the loops of some new visits."""
        keys = self.group.keys(*deep.unpacked(np.array(list(arrivals))))
        distances, loops = (UNREACHABLE - np.array(list(arrivals.values()), np.int32)).T
        self._allocate(state)
        self._known[state].claim(keys, distances)
        if state in self._loops:
            self._loops[state].put(keys, loops)
        if not state:
            self._starts.append(keys)

    def _allocate(self, state: int) -> None:
        if state not in self._known:
            self._known[state] = self.group.array(np.int32)
            if state in self.automaton.loops and self.automaton.loops[state][1] != inf:
                self._loops[state] = self.group.array(np.int32)

    def _wait(self, visit: tuple[int, int, int], keys: IntArray) -> None:
        parts = self._waiting.setdefault(visit, [])
        parts.append(keys)
        self.group.hold(keys.nbytes)
        if len(parts) > 64:
            self.group.hold(-sum(part.nbytes for part in parts))
            parts[:] = [distinct(np.concatenate(parts))]
            self.group.hold(parts[0].nbytes)

    def _visit(self, state: int, loops: int, distance: int, parts: list[IntArray]) -> IntArray:
        """Record the arrival at some keys, and return those from which the search must go on."""
        self._allocate(state)
        keys = np.concatenate(parts)
        self.group.hold(-keys.nbytes)
        fresh = self._known[state].claim(keys, np.full(len(keys), UNREACHABLE - distance, np.int32))
        if state not in self._loops:
            return keys.take(fresh)
        keys = self._unvisited(state, loops, distinct(keys))
        self._loops[state].put(keys, UNREACHABLE - loops)
        return keys

    def _unvisited(self, state: int, loops: int, keys: IntArray) -> IntArray:
        """Keep the keys that are new, or have more of a bounded loop left than at any earlier visit."""
        if state in self._loops:
            return keys.compress(self._loops[state].take(keys) < UNREACHABLE - loops)
        return keys.compress(self._known[state].take(keys) == 0) if state in self._known else keys

    def _avoids(self, moves: Walks, prefix: Walks) -> BoolArray:
        keep = np.ones(len(moves), np.bool_)
        if self.automaton.trail:
            keep &= ~is_in(moves.relationships, prefix.relationships).any(1)
        if self.automaton.distinct_nodes:
            closes = self.automaton.may_close and prefix.nodes[0, 0] == self.ends[0]
            keep &= ~is_in(moves.nodes[:, :-1], prefix.nodes[0, int(closes) :]).any(1)
        return keep
