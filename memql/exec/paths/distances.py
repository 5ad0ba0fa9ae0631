"""Distances to the end of a path pattern, by breadth-first search in the product of graph and automaton.

The search allows repeated elements, so a distance is a lower bound for trails and acyclic paths. Several searches run
at once: a *key* is ``search * nodes_top + node``.
"""

from __future__ import annotations

from math import inf

import numpy as np

from memoradb.core.arrays import distinct
from memoradb.core.batch import Batch
from memoradb.core.columns import BoolArray, IntArray

from ..runtime.context import Context, Held
from ..runtime.scratch import Scratch
from .automaton import Automaton, Walks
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
        memory: Held,
        prefix: Walks | None = None,
    ) -> None:
        self.automaton, self.batch, self.ends = automaton, batch, ends
        self.top = context.view.nodes_top
        self._context, self._memory, self._prefix = context, memory, prefix
        self._known: dict[int, Scratch] = {}
        """For each state, two entries per key: the distance and the fewest loops, as UNREACHABLE minus the value."""
        self._starts = [np.zeros(0, np.int64)]
        self._waiting = {(0, -automaton.final, 0): [np.arange(len(ends)) * self.top + ends]}
        """The keys to visit, by (distance, negated state, loops), which is also the order of the visits."""

    @property
    def _radius(self) -> int:
        return min(self._waiting)[0] if self._waiting else UNREACHABLE

    def of(self, state: int, keys: IntArray) -> IntArray:
        """Return the distance of each key, or a lower bound if the search has not reached it yet."""
        if state not in self._known:
            return np.full(len(keys), self._radius, np.int64)
        return np.minimum(UNREACHABLE - self._known[state].array.take(2 * keys).astype(np.int64), self._radius)

    def starts(self) -> IntArray:
        """Finish the search and return the keys from which the whole pattern can be walked."""
        self.grow(UNREACHABLE)
        return np.concatenate(self._starts)

    def reach(self, state: int, keys: IntArray) -> None:
        """Search until the distances of ``keys`` are exact."""
        while self._waiting and self.of(state, keys).max() >= self._radius:
            self.grow(self._radius + 1)

    def grow(self, radius: int) -> None:
        """Search until all distances below ``radius`` are exact."""
        automaton = self.automaton
        while self._radius < radius:
            distance, negated, loops = first = min(self._waiting)
            state = -negated
            keys = self._unvisited(state, loops, distinct(np.concatenate(self._waiting.pop(first))))
            known = self._known[state]
            known.put(2 * keys, np.maximum(known.array.take(2 * keys), UNREACHABLE - distance))
            known.put(2 * keys + 1, UNREACHABLE - loops)
            if not state:
                self._starts.append(keys)
            searches, nodes = np.divmod(keys, self.top)
            for transition, following in automaton.exits(state, loops, True):
                count = loops + 1 if following == state and automaton.loops[state][1] != inf else 0
                for moves in transition.moves(nodes, self.batch, searches, self._context, True):
                    found = searches.take(moves.origin) * self.top + moves.nodes[:, -1]
                    if self._prefix is not None and moves.length:
                        found = found.compress(self._avoids(moves, self._prefix))
                    if len(found := self._unvisited(following, count, found)):
                        parts = self._waiting.setdefault((distance + moves.length, -following, count), [])
                        parts.append(found)
                        if len(parts) > 64:
                            parts[:] = [distinct(np.concatenate(parts))]

    def _unvisited(self, state: int, loops: int, keys: IntArray) -> IntArray:
        """Keep the keys that are new, or have more of a bounded loop left than at any earlier visit."""
        if state not in self._known:
            self._memory.add(8 * len(self.ends) * self.top)
            self._known[state] = Scratch(2 * len(self.ends) * self.top, np.int32)
        return keys.compress(self._known[state].array.take(2 * keys + 1) < UNREACHABLE - loops)

    def _avoids(self, moves: Walks, prefix: Walks) -> BoolArray:
        keep = np.ones(len(moves), np.bool_)
        if self.automaton.trail:
            keep &= ~np.isin(moves.relationships, prefix.relationships).any(1)
        if self.automaton.distinct_nodes:
            closes = self.automaton.may_close and prefix.nodes[0, 0] == self.ends[0]
            keep &= ~np.isin(moves.nodes[:, :-1], prefix.nodes[0, int(closes) :]).any(1)
        return keep
