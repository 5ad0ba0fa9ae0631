"""Reads of a node's neighbours as a set.

A cached set is brought to the reader's version, later or earlier, from the rows of the relationship table and the
deletions in between. It does not refer to the adjacency, so merges and checkpoints do not affect it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.array_sets import is_in

from ..graph.adjacency import FEW_EDGES, FEW_SOURCES
from ..graph.neighbour_sets import changed, incident, set_of, set_of_few
from ..view import Direction, NeighbourSet
from .hub_cache import SET_BYTES, CachedSet, Hub, Version
from .relationship_reads import RelationshipReads

CACHED_DEGREE_MIN: Final = 1_024
"""The degree from which a set is cached. Building a smaller one takes less time than updating it."""

SCANNED_PER_READ: Final = 20
"""Testing a row of the relationship table takes 0.5 ns, and putting a neighbour into a bitmap 10 ns."""


def hub_of(slot: int, types: Sequence[str] | None, direction: Direction) -> Hub:
    """Return the cache key, which does not depend on the order of the types."""
    return Hub(slot, None if types is None else tuple(sorted(set(types))), direction)


class NeighbourReads(RelationshipReads):
    """The part of a snapshot that reads neighbour sets. The cache holds only unguarded ones."""

    def neighbours(self, slot: int, types: Sequence[str] | None, direction: Direction) -> BitMap:
        return self.neighbour_set(slot, types, direction).nodes

    def neighbour_set(self, slot: int, types: Sequence[str] | None, direction: Direction) -> NeighbourSet:
        hub, version = hub_of(slot, types, direction), self._version()
        cached = self.store.hubs.get(hub)
        if cached is not None and cached.version == version:
            return cached.neighbours
        if cached is None and (hops := self.hop_reader(hub.types, direction)(slot, FEW_EDGES)) is not None:
            return set_of_few(hops[0])
        check_cancelled()
        found, degree = None, self.stored_degree(slot, hub.types, direction)
        if cached is not None and self._work_from(cached, degree) < degree:
            found = self._updated(hub, cached)
        if found is None:
            found = self._built(hub)
        if cached is not None or degree >= CACHED_DEGREE_MIN:
            self.store.hubs.put(hub, found, version)
        return found

    def neighbour_set_work(self, slot: int, types: Sequence[str] | None, direction: Direction, forgone: int = 0) -> int:
        return self._unguarded_work(hub_of(slot, types, direction), forgone)

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        if len(sources) <= FEW_SOURCES and len(self._dead_relationships) >= CACHED_DEGREE_MIN:
            if (found := self._degrees_by_sets(sources, types, direction)) is not None:
                return found
        return super().degrees(sources, types, direction)

    def _degrees_by_sets(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray | None:
        """Read degrees from sets. Return None if subtracting the deleted and hidden relationships is less work."""
        unseen = len(self._dead_relationships) - len(self._unguarded_dead_relationships)
        unseen += sum(len(state.delta.deleted) for state in self._states(types))
        if unseen < CACHED_DEGREE_MIN:
            return None
        hubs = [slot for slot in sources.tolist() if self.stored_degree(slot, types, direction) >= CACHED_DEGREE_MIN]
        works = [self._unguarded_work(hub_of(slot, types, direction), unseen // len(hubs)) for slot in hubs]
        if not hubs or any(works):
            return None
        return np.array([self.neighbour_set(slot, types, direction).degree for slot in sources.tolist()], np.int64)

    def _version(self) -> Version:
        return Version(self.relationships_top, len(self._unguarded_dead_relationships))

    def stored_degree(self, slot: int, types: Sequence[str] | None, direction: Direction) -> int:
        """Count the relationships that building a set reads, including those that this snapshot does not see."""
        total = 0
        for state in self._states(types):
            if direction is not Direction.IN:
                total += state.degree(slot, True)
            if direction is not Direction.OUT:
                total += state.degree(slot, False)
        return total

    def _unguarded_work(self, hub: Hub, forgone: int) -> int:
        cache, version = self.store.hubs, self._version()
        cached = cache.get(hub)
        if cached is not None and cached.version == version:
            return 0
        degree = self.stored_degree(hub.slot, hub.types, hub.direction)
        if cached is None:
            size = SET_BYTES + min(2 * degree, self.nodes_top // 8)  # as arrays of 16 bits, or a bit for each node
            work, can_cache = degree, degree >= CACHED_DEGREE_MIN and size <= cache.capacity_bytes
        else:
            work, can_cache = self._work_from(cached, degree), cached.version < version
        return int(max(0, work - cache.credit(hub, forgone))) if can_cache else work

    def _work_from(self, cached: CachedSet, degree: int) -> int:
        """Return the work of updating a cached set, or ``degree`` if it has to be built again or that is less."""
        earlier, later = sorted((cached.version, self._version()))
        if not self.store.deletions.covers(earlier.deleted, later.deleted):
            return degree
        return min(degree, (later.created - earlier.created) // SCANNED_PER_READ + later.deleted - earlier.deleted)

    def _built(self, hub: Hub) -> NeighbourSet:
        source = np.array([hub.slot], np.int64)
        if hub.direction is Direction.BOTH:  # ``far_ends`` would yield a self-loop twice
            return set_of(self.expand(source, hub.types, hub.direction).node)
        return set_of(self.far_ends(source, hub.types, hub.direction))

    def _updated(self, hub: Hub, cached: CachedSet) -> NeighbourSet | None:
        """Bring a cached set to this snapshot's version. Return None if the deletions are no longer listed."""
        earlier, later = sorted((cached.version, self._version()))
        deletions = self.store.deletions.between(earlier.deleted, later.deleted)
        if deletions is None:
            return None
        created = self._far_ends_among(hub, slice(earlier.created, later.created))
        deleted = self._far_ends_among(hub, deletions)
        if cached.version == earlier:
            return changed(cached.neighbours, added=created, removed=deleted)
        return changed(cached.neighbours, added=deleted, removed=created)

    def _far_ends_among(self, hub: Hub, slots: slice | IntArray) -> IntArray:
        """Return the far ends of a hub's relationships among some slots, deleted or not."""
        table, codes = self.store.relationships, self.store.type_codes
        positions, ends = incident(hub.slot, hub.direction, table.source[slots], table.target[slots])
        if hub.types is None or not len(ends):
            return ends
        wanted = [codes[type] for type in hub.types if type in codes]  # a type may be newer than this snapshot
        return ends.compress(is_in(table.type_code[slots].take(positions), wanted))
