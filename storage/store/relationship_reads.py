"""Reads of a snapshot's relationships: scans, expansions and degrees."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial, reduce
from itertools import compress, product
from operator import add, or_
from typing import Any

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import all_true, distinct, slots_of

from ..graph.adjacency import AdjacencyState, Listed, list_hops
from ..graph.bitmaps import contained, slots_except
from ..graph.sums import listed_sums, neighbour_sums
from ..view import (
    Direction,
    Element,
    HopReader,
    Hops,
    Neighbours,
    Number,
    part_of,
    sums_of,
)
from .facts import loops_of
from .names import LISTED_MAX, ListedNames, Names
from .pinned import Pinned

_NONE = np.zeros(0, np.int64)
_NO_SLOTS = BitMap()


class RelationshipReads(Pinned):
    """The part of a snapshot that reads the relationship table and the adjacency."""

    _untyped: list[AdjacencyState] | None = None
    """The states that an expansion without a type visits, once there is a combined adjacency."""

    def relationship_types(self) -> Sequence[str]:
        names = self.store.listed_types
        if len(names) != len(self._adjacency):  # types are never removed
            if len(self._adjacency) > LISTED_MAX:
                return Names(self.counts_by_type.keys, self.counts_by_type.__contains__)
            names = self.store.listed_types = ListedNames(self._adjacency)
        return names

    def type_codes(self, slots: IntArray) -> NDArray[Any]:
        """Return the type code of each relationship."""
        return self.store.relationships.type_code.take(slots)

    def type_names(self, codes: NDArray[Any]) -> dict[str, int]:
        """Return a mapping from type name to code for the given codes."""
        return {self.store.types[code]: code for code in codes.tolist()}

    def relationship_count(self) -> int:
        return self.relationships_top - len(self._dead_relationships)

    def relationships(self, types: Sequence[str] | None = None) -> IntArray:
        states = [] if types is None else self._states(list(dict.fromkeys(types)))
        if states and 8 * sum(state.size + state.delta.count for state in states) < self.relationships_top:
            parts = [part for state in states for part in (state.outgoing.relationship, state.delta.edges()[2])]
            slots = np.sort(np.concatenate(parts)).astype(np.int64)
            return self._without_dead(slots[: slots.searchsorted(self.relationships_top)])
        slots = slots_except(self._dead_relationships, 0, self.relationships_top)
        if types is None:
            return slots
        type_code = self.store.relationships.type_code
        own = type_code[: len(slots)] if len(slots) == self.relationships_top else type_code.take(slots)
        return slots.compress(is_in(own, [self.store.type_codes[t] for t in types if t in self._adjacency]))

    def _without_dead(self, slots: IntArray) -> IntArray:
        if not len(self._dead_relationships) or not len(slots):
            return slots
        return slots.compress(self._alive(slots))

    def _alive(self, relationships: IntArray) -> BoolArray:
        """Return a mask of the relationships that are not deleted. Slots must exist in this snapshot."""
        dead = self._dead_relationships
        if len(relationships) < 64:
            return ~contained(relationships, dead)
        return ~self._members(None, dead, Element.RELATIONSHIP, relationships)

    def relationship_type(self, slots: IntArray) -> list[str]:
        types = self.store.types
        return [types[c] for c in self.store.relationships.type_code.take(slots).tolist()]

    def coded_types(self, slots: IntArray) -> tuple[NDArray[Any], Sequence[str]]:
        return self.type_codes(slots), self.store.types[:]

    def endpoints(self, slots: IntArray) -> tuple[IntArray, IntArray]:
        table = self.store.relationships
        return table.source.take(slots).astype(np.int64), table.target.take(slots).astype(np.int64)

    def relationship_is_live(self, slot: int) -> bool:
        return slot < self.relationships_top and slot not in self._dead_relationships

    def by_type(self, relationships: IntArray) -> Iterator[tuple[str, IntArray, IntArray]]:
        """Group relationships by type and yield (type, start nodes, end nodes)."""
        for code, slots in self.store.relationships.by_type_code(relationships):
            yield self.store.types[code], *self.endpoints(slots)

    def adjacency_state(self, type: str) -> AdjacencyState | None:
        """Return the adjacency pinned for a relationship type, or None if the type is unknown."""
        return self._adjacency.get(type)

    def _states(self, types: Sequence[str] | None, sources: int = 1) -> list[AdjacencyState]:
        """Return the states with the relationships of ``types``, for expanding a number of ``sources``."""
        if types is not None:
            return [self._adjacency[t] for t in types if t in self._adjacency]
        if self._untyped is None:
            deleted = self._unguarded_dead_relationships
            self._untyped = self.store.combined.states(self._adjacency, self.relationships_top, deleted, sources)
        return self._untyped or list(self._adjacency.values())

    def _may_hide(self, state: AdjacencyState) -> bool:
        """Return whether ``state`` may contain relationships that are deleted here, or that a guard hides."""
        return bool(state.delta.deleted) or self._dead_relationships is not self._unguarded_dead_relationships

    def _is_plain(self, state: AdjacencyState) -> bool:
        """Return whether the base of ``state`` has exactly the relationships that this snapshot sees."""
        return not state.delta.count and state.top <= self.relationships_top and not self._may_hide(state)

    def _visible_part(self, state: AdjacencyState, found: Followed) -> Followed:
        if (state.delta.count or state.top > self.relationships_top) and len(found[2]):
            found = _kept(found, found[2] < self.relationships_top)
        if self._dead_relationships and len(found[2]) and self._may_hide(state):
            found = _kept(found, self._alive(found[2]))
        return found

    def _follow(self, state: AdjacencyState, sources: IntArray, outgoing: bool) -> Followed:
        """Return ordered (source position, neighbour, relationship) arrays visible in this snapshot."""
        if not self._is_plain(state) and (few := self._follow_few(state, sources, outgoing)):
            return _arrays(few)
        return self._visible_part(state, state.follow(sources, outgoing))

    def _follow_few(self, state: AdjacencyState, sources: IntArray, outgoing: bool) -> Listed | None:
        """Return what ``_follow`` does as lists, or None if that would take longer."""
        return list_hops(sources, partial(self._hops_in, state, outgoing))

    def _ends(self, state: AdjacencyState, sources: IntArray, outgoing: bool) -> IntArray:
        """Return only the neighbour array of ``_follow``."""
        if self._is_plain(state):
            return (state.outgoing if outgoing else state.incoming).ends(sources)
        if few := self._follow_few(state, sources, outgoing):
            return np.array(few[1], np.int64)
        return self._visible_part(state, state.follow(sources, outgoing))[1]

    def _follow_first(self, state: AdjacencyState, sources: IntArray, outgoing: bool, count: int) -> Followed:
        """Like ``_follow``, but may stop after the first ``count`` relationships of each source."""
        if few := self._follow_few(state, sources, outgoing):
            return _arrays(few)
        csr = state.outgoing if outgoing else state.incoming
        degrees, length = csr.degrees(sources), count
        while len(hubs := (degrees > length).nonzero()[0]):
            positions, nodes, relationships = self._visible_part(state, csr.part(sources.take(hubs), 0, length))
            if np.bincount(positions, minlength=len(hubs)).min() >= count:
                parts = [(hubs.take(positions), nodes, relationships)]
                if len(others := (degrees <= length).nonzero()[0]):
                    positions, nodes, relationships = self._follow(state, sources.take(others), outgoing)
                    parts.append((others.take(positions), nodes, relationships))
                return _merged(parts)
            length *= 2  # too many of them were deleted
        return self._follow(state, sources, outgoing)

    def expand(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> Neighbours:
        return _expanded(self._states(types, len(sources)), sources, direction, self._follow)

    def hop_reader(self, types: Sequence[str] | None, direction: Direction) -> HopReader:
        sides = (True,) if direction is Direction.OUT else (False,) if direction is Direction.IN else (True, False)
        if types is not None and len(types) == len(sides) == 1 and types[0] in self._adjacency:
            return partial(self._hops_in, self._adjacency[types[0]], sides[0])
        return partial(self._merged_hops, types, sides)

    def _merged_hops(self, types: Sequence[str] | None, sides: Sequence[bool], node: int, most: int) -> Hops | None:
        ends: dict[int, int] = {}  # by relationship, so that a self-loop counts once
        for state in self._states(types):
            for outgoing in sides:
                if (hops := self._hops_in(state, outgoing, node, most - len(ends))) is None:
                    return None
                ends.update(zip(hops[1], hops[0], strict=True))
        relationships = sorted(ends)
        return [ends[relationship] for relationship in relationships], relationships

    def _hops_in(self, state: AdjacencyState, outgoing: bool, node: int, most: int) -> Hops | None:
        found = state.follow_one(node, outgoing, most)
        if found is None or not (slots := found[1]):
            return found
        top, dead = self.relationships_top, self._dead_relationships
        if slots[-1] < top and not (dead and self._may_hide(state) and any(map(dead.__contains__, slots))):
            return found
        keep = [slot < top and slot not in dead for slot in slots]
        return list(compress(found[0], keep)), list(compress(slots, keep))

    def relationship_at(self, slot: int) -> tuple[str, int, int]:
        table = self.store.relationships
        return self.store.types[table.type_code.item(slot)], table.source.item(slot), table.target.item(slot)

    def far_ends(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        parts: list[IntArray] = []
        for state in self._states(types, len(sources)):
            if direction is not Direction.IN:
                parts.append(self._ends(state, sources, True))
            if direction is not Direction.OUT:
                parts.append(self._ends(state, sources, False))
        if len(parts) == 1:
            return parts[0]
        return np.concatenate(parts) if parts else _NONE

    def expand_part(
        self, sources: IntArray, types: Sequence[str] | None, direction: Direction, first: int, stop: int
    ) -> Neighbours:
        states = self._states(types, len(sources))
        if len(states) == 1 and direction is not Direction.BOTH and self._is_plain(states[0]):
            csr = states[0].outgoing if direction is Direction.OUT else states[0].incoming
            return Neighbours(*csr.part(sources, first, stop))
        # The first relationships of the merged lists are among the first of each list.
        found = _expanded(states, sources, direction, partial(self._follow_first, count=stop))
        if len(sources) == 1:
            return Neighbours(found.source_position[first:stop], found.node[first:stop], found.relationship[first:stop])
        return part_of(found, first, stop)

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        found = self._sums(sources, None, types, direction)
        if found is None:
            nodes = distinct(sources)  # a hub can occur in every row
            neighbours = self.expand(nodes, types, direction)
            return np.bincount(neighbours.source_position, minlength=len(nodes)).take(nodes.searchsorted(sources))
        return found

    def loop_candidates(self, sources: IntArray, types: Sequence[str] | None) -> IntArray:
        loops = self._loops(types)
        if not loops:
            return np.zeros(0, np.int64)
        if len(loops) >= len(sources):  # the caller's own test is less work than listing the loops
            return np.arange(len(sources))
        return np.flatnonzero(is_in(sources, self.endpoints(slots_of(loops))[0]))

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> int | None:
        total = 0
        for state in self._states(types):
            for outgoing in (True, False):
                if direction is not (Direction.IN if outgoing else Direction.OUT):
                    most = (state.outgoing if outgoing else state.incoming).most
                    if most is None:
                        return None
                    total += most + (state.delta.outgoing if outgoing else state.delta.incoming).longest
        return total

    def neighbour_sums(
        self, sources: IntArray, values: NDArray[Number], types: Sequence[str] | None, direction: Direction
    ) -> NDArray[Number]:
        found = self._sums(sources, values, types, direction)
        return sums_of(self.expand(sources, types, direction), values, len(sources)) if found is None else found

    def _sums(
        self, sources: IntArray, values: NDArray[Any] | None, types: Sequence[str] | None, direction: Direction
    ) -> NDArray[Any] | None:
        """Sum over neighbours directly on the adjacency arrays. Return None if the caller must expand."""
        is_exact = values is None or values.dtype == np.int64
        if types is not None:
            types = list(dict.fromkeys(types))
        elif not is_exact:  # the rounding of floats must not depend on whether the types have been combined yet
            types = list(self.counts_by_type)
        states, top = self._states(types, len(sources)), self.relationships_top
        if any(state.top > top for state in states):
            return None
        sides = (True, False) if direction is Direction.BOTH else (direction is Direction.OUT,)
        unseen = self._unseen(states, types)
        loops = self._loops(types) if direction is Direction.BOTH else _NO_SLOTS
        if (unseen or loops) and not is_exact:
            return None  # subtracting from a sum of floats would be inexact
        if (corrections := len(unseen) + len(loops)) > len(sources):
            if corrections > _raw_sums(states, sources, sides, None, top).sum():
                return None  # listing the sources' relationships is less work
        total = _raw_sums(states, sources, sides, values, top)
        if unseen:
            starts, ends = self.endpoints(self._of_types(slots_of(unseen), types))
            for outgoing in sides:
                near, far = (starts, ends) if outgoing else (ends, starts)
                total -= listed_sums(near, far, sources, values)
        if loops:  # both directions have counted them
            total -= listed_sums(*self.endpoints(slots_of(loops)), sources, values)
        return total

    def _unseen(self, states: Sequence[AdjacencyState], types: Sequence[str] | None) -> BitMap:
        """Return the relationships of ``states`` that are deleted or hidden, and maybe hidden ones of other types."""
        if not self._dead_relationships or not any(map(self._may_hide, states)):
            return _NO_SLOTS
        deleted = self._unguarded_dead_relationships
        unseen = reduce(or_, (state.delta.deleted for state in states)) & deleted
        stored = sum(state.count_below(self.relationships_top) for state in states)
        seen = self.relationship_count() if types is None else sum(self.counts_by_type.get(t, 0) for t in types)
        return unseen if stored - len(unseen) == seen else unseen | (self._dead_relationships - deleted)

    def _loops(self, types: Sequence[str] | None) -> BitMap:
        """Return the self-loops that this snapshot sees."""
        if not (loops := loops_of(None, self)):
            return loops
        if types is not None:
            loops = reduce(or_, (loops_of(type, self) for type in types), _NO_SLOTS)
        return loops - self._dead_relationships

    def _of_types(self, slots: IntArray, types: Sequence[str] | None) -> IntArray:
        if types is None:
            return slots
        is_wanted = np.zeros(len(self._adjacency), np.bool_)
        is_wanted[[self.store.type_codes[t] for t in types if t in self._adjacency]] = True
        return slots.compress(is_wanted.take(self.type_codes(slots)))


Followed = tuple[IntArray, IntArray, IntArray]


def _arrays(few: Listed) -> Followed:
    return np.array(few[0], np.int64), np.array(few[1], np.int64), np.array(few[2], np.int64)


def _expanded(
    states: Sequence[AdjacencyState],
    sources: IntArray,
    direction: Direction,
    follow: Callable[[AdjacencyState, IntArray, bool], Followed],
) -> Neighbours:
    """Merge what ``follow`` finds in each state and direction."""
    parts: list[Followed] = []
    for state in states:
        if direction is not Direction.IN:
            parts.append(follow(state, sources, True))
        if direction is not Direction.OUT:
            incoming = follow(state, sources, False)
            if direction is Direction.BOTH and len(incoming[0]):
                # The outgoing pass already returned the self-loops.
                incoming = _kept(incoming, incoming[1] != sources.take(incoming[0]))
            parts.append(incoming)
    return Neighbours(*(parts[0] if len(parts) == 1 else _merged(parts)))


def _merged(parts: list[Followed]) -> Followed:
    """Merge expansions that are each ordered by source position and relationship."""
    parts = [part for part in parts if len(part[0])]
    if len(parts) <= 1:
        return parts[0] if parts else (_NONE, _NONE, _NONE)
    positions, nodes, relationships = (np.concatenate(arrays) for arrays in zip(*parts, strict=True))
    order = np.argsort(positions << 32 | relationships, kind="stable")  # merges the sorted parts in linear time
    return positions.take(order), nodes.take(order), relationships.take(order)


def _raw_sums(
    states: Sequence[AdjacencyState], sources: IntArray, sides: Sequence[bool], values: NDArray[Any] | None, top: int
) -> NDArray[Any]:
    """Add up ``neighbour_sums``, which includes deleted relationships, over states and directions."""
    if not states:
        return np.zeros(len(sources), np.int64 if values is None else values.dtype)
    lists = product(sides, states)
    return reduce(add, (neighbour_sums(state, sources, outgoing, values, top) for outgoing, state in lists))


def _kept(found: Followed, keep: BoolArray) -> Followed:
    """Filter the rows of an expansion by a mask."""
    if all_true(keep):
        return found
    rows = np.flatnonzero(keep)
    positions, nodes, relationships = found
    return positions.take(rows), nodes.take(rows), relationships.take(rows)
