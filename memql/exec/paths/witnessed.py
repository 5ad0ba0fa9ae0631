"""Find the ends of trails where a shortest walk need not be one, as for a least length of two or more.

The search follows walks. For the first ``low`` hops it visits each node once per level, and from then on only once.
Each visit keeps one *witness*, a trail that leads there, if any arrival is one. Only its first ``low`` hops are stored,
since the later ones visit different nodes and so cannot repeat each other.

A node that no walk reaches is no end, and one with a witness is an end at that length. The others are *doubtful*. They
are few and near the start, and exact searches settle them: first a bounded attempt to list all trails, which succeeds
in sparse graphs, and then a search for a shortest trail to each, which succeeds quickly in dense ones.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.arrays import distinct
from memoradb.core.columns import BoolArray, IntArray

from ..runtime.scratch import Scratch
from .breadth_first import Found, Searches
from .frontier import Marks
from .hops import Hops, some_moves
from .trails import LengthLimit, Trails, extensions

LISTED_SEARCHES_MAX: Final = 16
"""Listing trails may cost one breadth-first search per doubtful node, as the alternative would, up to this many."""

LeastLengths: TypeAlias = Callable[[Hops, IntArray, IntArray], IntArray]
"""Returns for each row the length of a shortest allowed trail between two nodes, or 0 if there is none."""


class Witnessed(Searches):
    """The searches for any ``low`` above 0."""

    def __init__(self, hops: Hops, starts: IntArray, low: int, high: int | None, least_lengths: LeastLengths) -> None:
        super().__init__(hops, starts, low, high)
        self._least_lengths = least_lengths
        self._size = self._top * len(starts)
        self._trails_per_visit = 1.0
        self._trails = 0.0
        """A low estimate of the trails that the visits so far stand for."""

    def found(self) -> Iterator[Found]:
        visits, is_trail = Trails.at(self._starts), np.ones(len(self._starts), np.bool_)
        length = 0
        if self._low > 1:
            # Parallel relationships stay apart for one level, so that going back over the first hop raises no doubt.
            if not (first := list(visits.longer(self._hops))):
                return
            visits, length = Trails.together(first), 1
            is_trail = np.ones(len(visits), np.bool_)
        visited = Marks(self._size)
        doubtful: list[IntArray] = []
        with self._hops.context.held() as memory:
            while visits and length != self._high:
                memory.keep_only(9 * self._size + visits.bytes)
                length += 1
                visits, is_trail = self._advanced(visits, is_trail, length, visited)
                if length < self._low:
                    continue
                keys = visits.row * self._top + visits.node
                visited.see(keys)
                doubtful.append(keys.compress(~is_trail))
                yield visits.row.compress(is_trail), visits.node.compress(is_trail), length
                if self._finished is not None:
                    running = ~self._finished.take(visits.row)
                    visits, is_trail = visits.where(running), is_trail.compress(running)
        if doubtful and len(keys := self._open(distinct(np.concatenate(doubtful)))):
            yield from self._settled(keys)

    def _advanced(self, visits: Trails, is_trail: BoolArray, length: int, visited: Marks) -> tuple[Trails, BoolArray]:
        """Return the visits after ``length`` hops, and which of them have a witness."""
        arrived = Marks(self._size)
        witnesses = Scratch(self._size, np.int64)  # the earlier visit's position plus 1, then the relationship
        reached = [np.zeros(0, np.int64)]
        arrivals = 0
        for moves in self._hops.moves(visits.node, visits.row):
            self.looked_at += len(moves.node)
            keys = visits.row.take(moves.source_position) * self._top + moves.node
            if length > self._low:
                fresh = np.flatnonzero(visited.seen(keys) == 0)
                moves, keys = some_moves(moves, fresh), keys.take(fresh)
            before = moves.source_position
            valid = is_trail.take(before) & (visits.relationships.take(before, axis=1) != moves.relationship).all(
                axis=0
            )
            arrivals += int(np.count_nonzero(valid))
            witnesses.put(keys.compress(valid), ((before + 1) << 32 | moves.relationship).compress(valid))
            reached.append(arrived.add(keys.compress(valid) if length == 2 <= self._low else keys))
        keys = np.concatenate(reached)
        chosen = witnesses.array.take(keys)
        self._trails += self._trails_per_visit * arrivals
        self._trails_per_visit *= max(1, arrivals) / max(1, int(np.count_nonzero(chosen)))
        relationships = visits.relationships.take((chosen >> 32) - 1, axis=1)
        if length <= self._low:
            relationships = np.concatenate((relationships, chosen[None, :] & 0xFFFFFFFF))
        return Trails(*np.divmod(keys, self._top), relationships), chosen > 0

    def _settled(self, keys: IntArray) -> Iterator[Found]:
        """Yield those of the sorted doubtful keys that a trail reaches."""
        number, nodes = np.divmod(keys, self._top)
        lengths = self._listed(keys, distinct(number))
        if lengths is None:
            lengths = self._least_lengths(self._hops.of_rows(number), self._starts.take(number), nodes)
        yield from self._by_length(keys, lengths)

    def _listed(self, keys: IntArray, searches: IntArray) -> IntArray | None:
        """Return the least length for each key by listing all trails, or None if they are too many."""
        budget = self.looked_at * min(len(keys), LISTED_SEARCHES_MAX * len(searches)) // len(self._starts)
        budget += self._hops.context.expand_rows_max
        if self._trails * len(searches) > budget * len(self._starts):
            return None
        lengths = np.zeros(len(keys), np.int64)
        is_doubtful = Marks(self._size)
        is_doubtful.see(keys)
        first = Trails.at(self._starts).take(searches)
        with closing(extensions(first, self._hops, LengthLimit(self._high, self._hops))) as all_trails:
            for trails in all_trails:
                budget -= len(trails)
                if budget < 0:
                    return None
                if trails.length >= self._low:
                    ends = trails.row * self._top + trails.node
                    hits = keys.searchsorted(ends.compress(is_doubtful.seen(ends)))
                    known = lengths.take(hits)
                    lengths[hits.compress((known == 0) | (known > trails.length))] = trails.length
        return lengths
