"""Select the k shortest paths, or groups of paths, between pairs of nodes.

First comes iterative deepening (IDA*) for all pairs at once. Each round lists the paths of one length per pair, and
``Distances`` prunes the moves that cannot arrive in time.

Deepening alone would try every trail before it gave up on a pair with fewer than k paths. The pairs that are open after
a few rounds therefore get a best-first search that recomputes the distances without the elements of each prefix, as
Yen's algorithm does. For one quantified relationship, it drops a dead end at its first fork past the lower bound.
"""

from __future__ import annotations

import heapq
import itertools
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct

from ..runtime.context import Context
from ..runtime.traversal import degree_slices
from . import deep
from .automaton import Walks, depth_first
from .distances import Distances
from .groups import Group
from .long_walks import Admits, LongWalks, SingleMoves
from .trails import UNREACHABLE, chunk_rows

ROUNDS: Final = 7
"""The rounds of deepening for k paths. The first follows k prefixes per pair, each later one four times as many."""

EMPTY_ROUNDS: Final = 4
"""The rounds of deepening for k groups that may find nothing. Each follows all prefixes."""


class Selection:
    """Selects among the paths from each of ``keys`` to the end of its search; ``accepted`` filters whole paths."""

    def __init__(
        self,
        distances: Distances,
        keys: IntArray,
        count: int,
        groups: bool,
        accepted: Callable[[Walks], Walks],
        context: Context,
    ) -> None:
        self._distances, self._automaton = distances, distances.automaton
        self._count, self._groups, self._accepted, self._context = count, groups, accepted, context
        self._longest = min(self._automaton.longest, UNREACHABLE - 1)
        self._search, self._start = distances.group.visits(keys)
        distances.reach(0, keys)
        self._missing = np.full(len(keys), count, np.int64)
        self._length = distances.of(0, keys)
        """For each pair, the length to try now. All shorter paths have been yielded."""
        self._next = self._length.copy()
        """The length to try in the next round: the same again if this round left out prefixes."""

    def paths(self) -> Iterator[Walks]:
        """Yield the selected paths; their ``origin`` is a position in ``keys``."""
        for number in itertools.count() if self._groups else range(ROUNDS):
            pairs = self._open()
            if self._groups:
                pairs = pairs.compress(number - (self._count - self._missing.take(pairs)) < EMPTY_ROUNDS)
            if not len(pairs):
                break
            self._distances.grow(int(self._length.take(pairs).max()))
            self._next[pairs] = UNREACHABLE
            yield from self._group(pairs) if self._groups else self._some(pairs, self._count * 4**number)
            self._length = self._next.copy()
        for pair in self._open().tolist():
            yield from self._best_first(pair)

    def _open(self) -> IntArray:
        return np.flatnonzero((self._missing > 0) & (self._length <= self._longest))

    # --- iterative deepening

    def _group(self, pairs: IntArray) -> Iterator[Walks]:
        found = np.zeros(len(self._missing), np.bool_)
        for walks in self._round(pairs, None):
            found[walks.origin] = True
            yield walks
        self._missing -= found

    def _some(self, pairs: IntArray, width: int) -> Iterator[Walks]:
        before = self._missing.copy()
        found: list[Walks] = []
        with self._context.held() as memory:
            for walks in self._round(pairs, width):
                found.append(walks.take(np.flatnonzero(_ranks(walks.origin) < self._missing.take(walks.origin))))
                np.subtract.at(self._missing, found[-1].origin, 1)
                memory.add(found[-1].bytes)
            again = (self._missing > 0) & (self._next == self._length)
            self._missing[again] = before[again]
            for walks in found:
                yield walks.take(np.flatnonzero(~again.take(walks.origin)))

    def _round(self, pairs: IntArray, width: int | None) -> Iterator[Walks]:
        first = Walks.at(self._start.take(pairs), pairs)
        moves = SingleMoves(self._automaton, self._distances.batch, self._context)
        in_loop = LongWalks(moves, self._search, self._admits(width)).extended
        for walks in depth_first(
            first, lambda w: self._longer(w, width), self._automaton.accepts, self._context, in_loop
        ):
            if new := walks.take(np.flatnonzero(self._length.take(walks.origin) == walks.length)):
                yield self._accepted(new)

    def _admits(self, width: int | None) -> Admits:
        """Return the form of the pruning in ``_longer`` for single walks."""
        distance_of, final = self._distances.reader(), self._automaton.final
        prefixes = Counter[int]()
        paths = Counter[int]()

        def admits(pair: int, state: int, node: int, length: int) -> bool:
            if not self._missing.item(pair):
                return False
            wanted = self._length.item(pair)
            least = length + distance_of(state, self._search.item(pair) << 32 | node)
            if least > wanted:
                self._next[pair] = min(self._next.item(pair), least)
                return False
            if state == final and length < wanted:
                return False
            if width is None:
                return True
            prefixes[pair] += 1
            paths[pair] += state == final
            # Discarded strides count too. Together they take up to 4 * FRONTIER_MAX steps for each hop.
            if paths[pair] > width or prefixes[pair] > (width + 4 * deep.FRONTIER_MAX) * (wanted + final):
                self._next[pair] = wanted
                return False
            return True

        return admits

    def _longer(self, walks: Walks, width: int | None) -> Iterator[Walks]:
        """Extend walks by the moves that can arrive in time. A node that many of them share is expanded once."""
        distances, context = self._distances, self._context
        walks = walks.take(np.flatnonzero(self._missing.take(walks.origin)))
        keys = distances.group.keys(self._search.take(walks.origin), walks.nodes[:, -1])
        different = distinct(keys)
        head = different.searchsorted(keys) << 32
        searches, nodes = distances.group.visits(different)
        for transition, state in self._automaton.exits(walks.state, walks.loops):
            length = walks.length + transition.length
            spare = self._length.take(walks.origin) - length
            for moves in transition.moves(nodes, distances.batch, searches, context):
                left = distances.of(state, distances.group.keys(searches.take(moves.origin), moves.nodes[:, -1]))
                # Sorted by node and distance, the moves that suit a walk are a range.
                order, ranked = _in_order(moves.origin, left, int(spare.max()))
                ranked = np.append(ranked, len(nodes) << 32)
                stop = ranked.searchsorted(head + spare, "right")
                np.minimum.at(self._next, walks.origin, ranked.take(stop) - head + length)
                counts = stop - ranked.searchsorted(head)
                if width is not None:
                    counts = self._narrowed(walks.origin, counts, width)
                for a, b in degree_slices(counts, chunk_rows(length, context)):
                    rows = np.arange(a, b).repeat(counts[a:b])
                    chosen = moves.take(order.take(stop.take(rows) - 1 - _ranks(rows)))
                    yield from self._automaton.joined(walks.take(rows), chosen, state).pieces(context)

    def _narrowed(self, pairs: IntArray, counts: IntArray, width: int) -> IntArray:
        """Reduce ``counts`` to a sum of ``width`` for each pair, and note the pairs that lose moves."""
        before = counts.cumsum() - counts
        room = np.maximum(width - before + before.take(pairs.searchsorted(pairs)), 0)
        cut = pairs.compress(counts > room)
        self._next[cut] = self._length.take(cut)
        return np.minimum(counts, room)

    # --- best-first search

    def _best_first(self, pair: int) -> Iterator[Walks]:
        self._distances.grow(UNREACHABLE)
        missing, longest, last = int(self._missing[pair]), self._longest, -1
        newest = itertools.count(-1, -1)  # ties go depth-first
        heap = [(0, 0, Walks.at(self._start[pair : pair + 1], np.array([pair])))]
        with self._context.held() as memory:
            memory.add(heap[0][2].bytes)
            while heap and heap[0][0] <= longest:
                self._context.check()
                bound, _, walk = heapq.heappop(heap)
                memory.add(-walk.bytes)
                if not self._automaton.accepts(walk):
                    for least, child in self._children(walk):
                        memory.add(child.bytes)
                        heapq.heappush(heap, (max(bound, least), next(newest), child))
                elif walk.length >= self._length[pair] and self._accepted(walk):
                    yield walk
                    missing -= not self._groups or walk.length != last
                    last = walk.length
                    if not missing:
                        longest = last if self._groups else -1

    def _children(self, walk: Walks) -> Iterator[tuple[int, Walks]]:
        """Yield the extensions of one walk that may be completed, each with a lower bound on the final length."""
        automaton, distances, context = self._automaton, self._distances, self._context
        search = self._search.take(walk.origin)
        children = list(automaton.longer(walk, distances.batch, search, context))
        left = [distances.of(c.state, distances.group.keys(search, c.nodes[:, -1])) for c in children]
        forks = sum(int((x < UNREACHABLE).sum()) for x in left) > 1
        if forks and (automaton.trail or automaton.distinct_nodes):
            with Group(0, 1, context) as group:
                row, end = distances.batch.take(search), distances.ends.take(search)
                around = Distances(automaton, row, end, context, group, walk)
                around.reach(walk.state, walk.nodes[:, -1])
                left = [np.maximum(x, around.of(c.state, c.nodes[:, -1])) for x, c in zip(left, children, strict=True)]
        for child, lengths in zip(children, left, strict=True):
            for i in np.flatnonzero(lengths + child.length <= self._longest).tolist():
                context.check()
                yield child.length + int(lengths[i]), child.take(np.array([i]))


def _in_order(origins: IntArray, left: IntArray, spare: int) -> tuple[IntArray, IntArray]:
    """Sort moves by their node, then by the distance ``left``. Return their positions and those two numbers in one.

    Most moves lead further than ``spare``. Of those, only each node's nearest are kept, for the next round's length.
    """
    is_far = left > spare
    nearest = np.full(int(origins.max()) + 1, UNREACHABLE, np.int64)
    np.minimum.at(nearest, origins, np.where(is_far, left, UNREACHABLE))
    one_of_them = np.full(len(nearest), -1, np.int64)
    candidates = np.flatnonzero(left == nearest.take(origins))
    one_of_them[origins.take(candidates)] = candidates
    kept = np.concatenate((np.flatnonzero(~is_far), one_of_them.compress(one_of_them >= 0)))
    ranked = (origins.take(kept) << 32) + left.take(kept)
    order = ranked.argsort()
    return kept.take(order), ranked.take(order)


def _ranks(ordered: IntArray) -> IntArray:
    """Number the equal values of a sorted array from 0."""
    return np.arange(len(ordered)) - ordered.searchsorted(ordered)
