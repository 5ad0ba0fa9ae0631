"""Find the ends of trails where a shortest walk need not be one, as for a least length of two or more.

The search lists trails, level by level, until they multiply. On a tree it never does anything else. From then on, the
trails that meet at a node become one *visit*, which keeps one of them as its *witness*. For the first ``low`` hops a
node is visited once per level, and later only once. Later hops are not stored, since they lead to different nodes and
so cannot repeat each other.

Where a witness cannot take a hop, another trail might have, so the search goes on with a walk. A node that only walks
reach is *doubtful*. Such nodes are few and near the start, and exact searches settle them: first a bounded attempt to
list all trails, which succeeds in sparse graphs, and then a search for a shortest trail to each, which succeeds quickly
in dense ones.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import closing
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.arrays import all_true, distinct, first_places

from ...plan.pattern import SEARCHED_LOW_MAX, Length
from ..runtime.sparse_array import SparseArray
from . import deep
from .breadth_first import Found, Searches, some_found
from .groups import Group
from .hops import Hops, some_moves
from .trails import UNREACHABLE, LengthLimit, Trails, at_least, extensions

LISTED_SEARCHES_MAX: Final = 16
"""Listing trails may cost one breadth-first search per doubtful node, as the alternative would, up to this many."""

REPEATED_SHARE: Final = 16
"""Trails multiply once 1/16 of them have led to a known end. In a dense graph, most of the next level would."""

LISTED_STEPS_MAX: Final = 8
"""The most trails of a level that is listed, in steps of ``Context.expand_rows_max``."""

LeastLengths: TypeAlias = Callable[[Hops, Length, IntArray, IntArray], IntArray]
"""Returns for each row the length of a shortest allowed trail between two nodes, or 0 if there is none."""

_NO_KEYS: Final = np.zeros(0, np.int64)


class Witnessed(Searches):
    """The searches for any ``low``. With ``each_length``, an end is found again at every length up to ``high``."""

    def __init__(
        self, hops: Hops, group: Group, starts: IntArray, length: Length, each_length: bool, settle: LeastLengths
    ) -> None:
        super().__init__(hops, group, starts, length.low, length.high)
        self._each_length = each_length
        self._least_lengths = settle
        self._trails_per_visit = 1.0
        self._trails = 0.0
        """A low estimate of the trails that the visits so far stand for."""
        self._held_bytes = 0

    def found(self) -> Iterator[Found]:
        ends = self._group.array()
        trails = yield from self._list(ends)
        if trails and trails.length != self._high:
            yield from self._search(trails, None if self._each_length or trails.length <= self._low else ends)

    def _list(self, ends: SparseArray) -> Generator[Found, None, Trails]:
        """List trails while that is cheap, add their keys to ``ends``, and return the longest."""
        hops, group = self._hops, self._group
        trails, repeated = Trails.at(self._starts), 0
        if not self._low:
            yield trails.row, trails.node, 0
        while trails and trails.length not in (self._high, SEARCHED_LOW_MAX):
            count = int(hops.degrees(trails.node).sum())
            bytes = 8 * count * (trails.length + 3)
            is_large = count > LISTED_STEPS_MAX * hops.context.expand_rows_max or not group.has_room(bytes)
            # Parallel relationships stay apart for one level, so that going back over the first hop raises no doubt.
            if (trails.length and is_large) or (trails.length > 1 and repeated * REPEATED_SHARE > self._trails):
                break
            self.looked_at += count
            if not (longer := list(trails.longer(hops))):
                return Trails.at(_NO_KEYS)
            trails = self._held(Trails.together(longer))
            keys = group.keys(trails.row, trails.node)
            keys = distinct(keys) if self._each_length or trails.length < self._low else ends.add(keys)
            self._trails += len(trails)
            repeated += len(trails) - len(keys)
            if trails.length >= self._low:
                yield *group.visits(keys), trails.length
            trails = trails.where(self._is_running(trails))
        return trails

    def _search(self, trails: Trails, known: SparseArray | None) -> Iterator[Found]:
        """Go on from all ``trails`` of one length. ``known`` has the ends that must not be found again."""
        group, length = self._group, trails.length
        stored = self._high if self._each_length and self._high is not None else max(self._low, length)
        visited = group.array()
        visits = trails
        if length == stored:
            visits = trails.take(visited.claim(group.keys(trails.row, trails.node)))
        elif length > 1:
            visits = trails.take(first_places(group.keys(trails.row, trails.node))[1])
        self._trails_per_visit = len(trails) / len(visits)
        is_trail = np.ones(len(visits), np.bool_)
        doubtful = [_NO_KEYS]
        while visits and length != self._high:
            may_stride = length >= stored and deep.is_narrow(length, len(visits), self._hops.context)
            if may_stride and all_true(is_trail) and (stride := self._witnessed_stride(visits, visited, length)):
                number, nodes = deep.unpacked(stride.visit)
                found = number, nodes, length + stride.depth
                if known is not None:
                    found = some_found(found, np.flatnonzero(known.take(group.keys(number, nodes)) == 0))
                yield found
                roots = stride.roots(deep.visits_of(visits.row, visits.node))[stride.last]
                visits = Trails(number[stride.last], nodes[stride.last], visits.relationships.take(roots, axis=1))
                is_trail = np.ones(len(visits), np.bool_)
                length += stride.count
                continue
            length += 1
            arrived = group.array() if length < stored else visited
            visits, is_trail = self._advanced(self._held(visits), is_trail, length <= stored, arrived)
            if arrived is not visited:
                arrived.release()
            if length < self._low:
                continue
            keys, is_end = group.keys(visits.row, visits.node), is_trail
            if known is not None:
                is_new = known.take(keys) == 0
                keys, is_end = keys.compress(is_new), is_end.compress(is_new)
            yield *group.visits(keys.compress(is_end)), length
            if self._each_length:
                yield from self._settled(keys.compress(~is_end), Length(length, length))
            elif not all_true(is_end):
                doubtful.append(keys.compress(~is_end))
            running = self._is_running(visits)
            visits, is_trail = visits.where(running), is_trail.compress(running)
        yield from self._settled(np.concatenate(doubtful), Length(self._low, self._high))

    def _witnessed_stride(self, visits: Trails, visited: SparseArray, length: int) -> deep.Levels | None:
        """Take a stride that stops short of the stored hops of the witnesses, since those raise doubts."""
        stored = set(visits.relationships.ravel().tolist())
        follow = self._hops.follow

        def follow_others(visit: int, most: int) -> Iterable[tuple[int, int]] | None:
            found = follow(visit, most)
            if found is None:
                return None
            hops = list(found)
            return hops if stored.isdisjoint(relationship for _, relationship in hops) else None

        return self._stride(follow_others, visits.row, visits.node, visited, length)

    def _held(self, trails: Trails) -> Trails:
        """Account for the trails of a level, in place of those before."""
        self._group.hold(trails.bytes - self._held_bytes)
        self._held_bytes = trails.bytes
        return trails

    def _is_running(self, trails: Trails) -> BoolArray:
        return np.ones(len(trails), np.bool_) if self._finished is None else ~self._finished.take(trails.row)

    def _advanced(
        self, visits: Trails, is_trail: BoolArray, is_stored: bool, arrived: SparseArray
    ) -> tuple[Trails, BoolArray]:
        """Return the visits after one more hop to keys that have not ``arrived``, and which of them have a witness."""
        group, hops = self._group, visits.length + is_stored
        # While no trails have been merged, a hop that none of them can take leads nowhere.
        has_all_trails = is_stored and self._trails_per_visit == 1
        witnesses: list[Trails] = []
        walks = [_NO_KEYS]
        arrivals = 0
        for moves in self._hops.moves(visits.node, visits.row):
            self.looked_at += len(moves.node)
            keys = group.keys(visits.row.take(moves.source_position), moves.node)
            if not is_stored:
                fresh = np.flatnonzero(arrived.take(keys) == 0)
                moves, keys = some_moves(moves, fresh), keys.take(fresh)
            before = visits.relationships.take(moves.source_position, axis=1)
            is_valid = is_trail.take(moves.source_position) & (before != moves.relationship).all(axis=0)
            valid = np.flatnonzero(is_valid)
            if len(valid) < len(keys) and not has_all_trails:
                walks.append(distinct(keys.compress(~is_valid)))
            arrivals += len(valid)
            first = valid.take(arrived.claim(keys.take(valid)))
            before = before.take(first, axis=1)
            if is_stored:
                before = np.concatenate((before, moves.relationship.take(first)[None, :]))
            witnesses.append(Trails(*group.visits(keys.take(first)), before))
        count = sum(map(len, witnesses))
        self._trails += self._trails_per_visit * arrivals
        self._trails_per_visit *= max(1, arrivals) / max(1, count)
        if len(walks) > 1 or not witnesses:
            doubts = arrived.add(np.concatenate(walks))
            witnesses.append(Trails(*group.visits(doubts), np.zeros((hops, len(doubts)), np.int64)))
        found = Trails.together(witnesses)
        return found, np.arange(len(found)) < count

    def _settled(self, keys: IntArray, length: Length) -> Iterator[Found]:
        """Yield those of the doubtful keys that a trail of such a length reaches."""
        if not len(keys) or not len(keys := self._open(distinct(keys))):
            return
        number, nodes = self._group.visits(keys)
        lengths = self._listed(keys, distinct(number), length)
        if lengths is None:
            lengths = self._least_lengths(self._hops.of_rows(number), length, self._starts.take(number), nodes)
        yield from self._by_length(keys, lengths)

    def _listed(self, keys: IntArray, searches: IntArray, length: Length) -> IntArray | None:
        """Return the least length for each of the sorted keys by listing all trails, or None if they are too many."""
        budget = self.looked_at * min(len(keys), LISTED_SEARCHES_MAX * len(searches)) // len(self._starts)
        context = self._hops.context
        budget += context.expand_rows_max
        if self._trails * len(searches) > budget * len(self._starts):
            return None
        lengths = np.full(len(keys), UNREACHABLE, np.int64)
        is_doubtful = self._group.array()
        is_doubtful.put(keys, 1)
        first = Trails.at(self._starts).take(searches)
        with closing(extensions(first, self._hops, LengthLimit(length.high, self._hops))) as all_trails:
            for trails in all_trails:
                budget -= len(trails)
                if budget < 0 or 2 * context.held_bytes > context.memory_limit:
                    lengths = None
                    break
                trails = at_least(trails, length.low)
                ends = self._group.keys(trails.row, trails.node)
                hits = np.flatnonzero(is_doubtful.take(ends))
                np.minimum.at(lengths, keys.searchsorted(ends.take(hits)), trails.lengths.take(hits))
        is_doubtful.release()
        return None if lengths is None else np.where(lengths == UNREACHABLE, 0, lengths)
