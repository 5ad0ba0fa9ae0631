"""Reads of a snapshot's relationships: scans, expansions and degrees."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.arrays import distinct
from memoradb.core.columns import BoolArray, IntArray

from ..graph.adjacency import AdjacencyState
from ..graph.bitmaps import bitmap_of, contained
from ..graph.sums import neighbour_sums
from ..view import (
    Direction,
    Neighbours,
    Number,
    part_of,
    sums_of,
)
from .facts import loops_of
from .names import Names
from .pinned import Pinned

_NONE = np.zeros(0, np.int64)


class RelationshipReads(Pinned):
    """The part of a snapshot that reads the relationship table and the adjacency."""

    def relationship_types(self) -> Sequence[str]:
        return Names(self.counts_by_type.keys, self.counts_by_type.__contains__)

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
        slots = np.arange(self.relationships_top)
        if types is not None:
            codes = [self.store.type_codes[t] for t in types if t in self._adjacency]
            slots = slots.compress(np.isin(self.store.relationships.type_code[: self.relationships_top], codes))
        return self._without_dead(slots)

    def _without_dead(self, slots: IntArray) -> IntArray:
        if not len(self._dead_relationships) or not len(slots):
            return slots
        return slots.compress(self._alive(slots))

    def _alive(self, relationships: IntArray) -> BoolArray:
        """Return a mask of the relationships that are not deleted. Slots must exist in this snapshot."""
        dead = self._dead_relationships
        if len(relationships) < 64:
            return ~contained(relationships, dead)
        return ~self._members(None, dead, self.relationships_top, relationships)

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
        codes = self.store.relationships.type_code.take(relationships)
        starts, ends = self.endpoints(relationships)
        for code in distinct(codes).tolist():
            kept = np.flatnonzero(codes == code)
            yield self.store.types[code], starts.take(kept), ends.take(kept)

    def adjacency_state(self, type: str) -> AdjacencyState | None:
        """Return the adjacency pinned for a relationship type, or None if the type is unknown."""
        return self._adjacency.get(type)

    def _states(self, types: Sequence[str] | None) -> list[AdjacencyState]:
        if types is None:
            return list(self._adjacency.values())
        return [self._adjacency[t] for t in types if t in self._adjacency]

    def _follow(self, state: AdjacencyState, sources: IntArray, outgoing: bool) -> tuple[IntArray, IntArray, IntArray]:
        """Return ordered (source position, neighbour, relationship) arrays visible in this snapshot."""
        found = state.follow(sources, outgoing)
        relationships = found[2]
        if (state.delta.count or state.top > self.relationships_top) and len(relationships):
            found = _kept(found, relationships < self.relationships_top)
        if len(self._dead_relationships) and len(found[2]):
            found = _kept(found, self._alive(found[2]))
        return found

    def expand(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> Neighbours:
        parts: list[tuple[IntArray, IntArray, IntArray]] = []
        for state in self._states(types):
            if direction is not Direction.IN:
                parts.append(self._follow(state, sources, True))
            if direction is not Direction.OUT:
                positions, nodes, relationships = self._follow(state, sources, False)
                if direction is Direction.BOTH and len(positions):
                    # The outgoing pass already returned the self-loops.
                    kept = np.flatnonzero(nodes != sources.take(positions))
                    positions, nodes, relationships = (
                        positions.take(kept),
                        nodes.take(kept),
                        relationships.take(kept),
                    )
                parts.append((positions, nodes, relationships))
        parts = [p for p in parts if len(p[0])]
        if not parts:
            return Neighbours(_NONE, _NONE, _NONE)
        if len(parts) == 1:
            return Neighbours(*parts[0])
        positions, nodes, relationships = (np.concatenate(c) for c in zip(*parts, strict=True))
        order = np.argsort(positions << 32 | relationships, kind="stable")  # merges the sorted parts in linear time
        return Neighbours(positions.take(order), nodes.take(order), relationships.take(order))

    def far_ends(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        parts: list[IntArray] = []
        for state in self._states(types):
            whole = not state.delta.count and state.top <= self.relationships_top and not len(self._dead_relationships)
            for outgoing in (True, False):
                if direction is not (Direction.IN if outgoing else Direction.OUT):
                    csr = state.outgoing if outgoing else state.incoming
                    parts.append(csr.ends(sources) if whole else self._follow(state, sources, outgoing)[1])
        if len(parts) == 1:
            return parts[0]
        return np.concatenate(parts) if parts else _NONE

    def expand_part(
        self, sources: IntArray, types: Sequence[str] | None, direction: Direction, first: int, stop: int
    ) -> Neighbours:
        states = self._states(types)
        plain = len(states) == 1 and direction is not Direction.BOTH and not len(self._dead_relationships)
        if not plain or states[0].delta.count or states[0].top > self.relationships_top:
            return part_of(self.expand(sources, types, direction), first, stop)
        csr = states[0].outgoing if direction is Direction.OUT else states[0].incoming
        inside = np.flatnonzero(sources < csr.rows)
        rows = sources.take(inside)
        starts = csr.offsets.take(rows).astype(np.int64) + first
        counts = np.maximum(np.minimum(csr.offsets.take(rows + 1), starts + (stop - first)) - starts, 0)
        ends = np.cumsum(counts)
        edges = np.repeat(starts - (ends - counts), counts) + np.arange(int(ends[-1]) if len(ends) else 0)
        nodes, relationships = csr.node.take(edges).astype(np.int64), csr.relationship.take(edges).astype(np.int64)
        return Neighbours(np.repeat(inside, counts), nodes, relationships)

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        found = self._sums(sources, None, types, direction)
        if found is None:
            nodes = distinct(sources)  # a hub can occur in every row
            neighbours = self.expand(nodes, types, direction)
            return np.bincount(neighbours.source_position, minlength=len(nodes)).take(nodes.searchsorted(sources))
        return found

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> int | None:
        total = 0
        for state in self._states(types):
            for outgoing in (True, False):
                if direction is not (Direction.IN if outgoing else Direction.OUT):
                    most = (state.outgoing if outgoing else state.incoming).most
                    if most is None:
                        return None
                    total += most + state.delta.count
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
        names = [t for t in (self._adjacency if types is None else dict.fromkeys(types)) if t in self._adjacency]
        states = [self._adjacency[t] for t in names]
        if any(s.top > self.relationships_top for s in states) or len(self._dead_relationships) > 8 * len(sources):
            return None
        if len(self._dead_relationships) and values is not None and values.dtype != np.int64:
            return None  # subtracting deleted relationships from a float sum would be inexact
        if direction is Direction.BOTH and any(loops_of(name, self) for name in names):
            return None
        total: NDArray[Any] | None = None
        for outgoing in (True, False):
            if direction is (Direction.IN if outgoing else Direction.OUT):
                continue
            for state in states:
                sums = neighbour_sums(state, sources, outgoing, values, self.relationships_top)
                total = sums if total is None else total + sums
            if len(self._dead_relationships) and total is not None:
                total -= self._dead_sums(names, values, outgoing).take(sources)
        if total is None:
            return np.zeros(len(sources), np.int64 if values is None else values.dtype)
        return total

    def _dead_sums(self, types: Sequence[str], values: NDArray[Any] | None, outgoing: bool) -> IntArray:
        """Return, per node, the contribution of its deleted relationships of ``types``."""
        codes = [self.store.type_codes[t] for t in types]
        slots = np.asarray(self._dead_relationships.to_array(), np.int64)
        slots = slots.compress(np.isin(self.store.relationships.type_code.take(slots), codes))
        starts, ends = self.endpoints(slots)
        near, far = (starts, ends) if outgoing else (ends, starts)
        sums = np.zeros(self.nodes_top, np.int64)
        if values is not None:
            known = np.flatnonzero(far < len(values))
            near, far = near.take(known), far.take(known)
        np.add.at(sums, near, 1 if values is None else values.take(far))
        return sums

    def neighbours(self, slot: int, types: Sequence[str] | None, direction: Direction) -> BitMap:
        found: list[BitMap] = []
        for state in self._states(types):
            for outgoing in (True, False):
                if direction in (Direction.BOTH, Direction.OUT if outgoing else Direction.IN):
                    known = state.neighbours(slot, outgoing, self.relationships_top, self._dead_relationships)
                    if known is None:
                        known = bitmap_of(self._follow(state, np.array([slot], np.int64), outgoing)[1])
                    found.append(known)
        if len(found) == 1:
            return found[0]
        return BitMap.union(*found) if found else BitMap()


Followed = tuple[IntArray, IntArray, IntArray]


def _kept(found: Followed, keep: BoolArray) -> Followed:
    """Filter the rows of an expansion by a mask."""
    if keep.all():
        return found
    rows = np.flatnonzero(keep)
    positions, nodes, relationships = found
    return positions.take(rows), nodes.take(rows), relationships.take(rows)
