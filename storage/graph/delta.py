"""The adjacency delta: the relationships that were added or deleted since the base was built."""

from __future__ import annotations

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray, ragged_positions
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.growth import grown
from memoradb.core.ram.footprint import array_bytes

from .chains import Chains
from .csr import NO_SLOTS, Int32Array

_NONE = np.zeros(0, np.int64)

FEW = 32
"""Up to this many sources and edges, following links one by one is faster than with arrays."""

ROUND_EDGES = 500
"""The edges that a scan reads in the time of one round of ``walk``, which takes a round for each edge of a list."""

ROUNDS_MIN = 16
"""The rounds that cost as much as the smallest scan."""

SINGLY_MAX = 16
"""Up to this many relationships, appending them one by one is faster than with arrays."""

_NOTHING_DELETED = BitMap()


class Delta:
    """The relationships added since the base was built, linked in both directions."""

    __slots__ = ("count", "deleted", "incoming", "outgoing", "relationship", "source", "target")

    def __init__(self, base_size: int = 0) -> None:
        self.source = self.target = self.relationship = NO_SLOTS
        self.count = 0
        self.outgoing = Chains(base_size)
        self.incoming = Chains(base_size)
        self.deleted = _NOTHING_DELETED
        """The deleted relationships that the base or this delta still contains. Copy-on-write."""

    @property
    def changes(self) -> int:
        """The number of additions and deletions."""
        return self.count + len(self.deleted)

    def count_below(self, top: int) -> int:
        """Return the number of added relationships whose slots are below ``top``."""
        count = self.count
        if not count or self.relationship.item(count - 1) < top:
            return count
        return int(self.relationship[:count].searchsorted(np.int32(top)))

    def append(self, sources: Int32Array, targets: Int32Array, relationships: Int32Array) -> None:
        """Append relationships, which must be in slot order."""
        first, stop = self.count, self.count + len(sources)
        if len(sources) <= SINGLY_MAX:
            for edge in zip(sources.tolist(), targets.tolist(), relationships.tolist(), strict=True):
                self.append_one(*edge)
            return
        self.source = grown(self.source, stop, first)
        self.target = grown(self.target, stop, first)
        self.relationship = grown(self.relationship, stop, first)
        self.source[first:stop] = sources
        self.target[first:stop] = targets
        self.relationship[first:stop] = relationships
        self.outgoing.link(sources, first)
        self.incoming.link(targets, first)
        self.count = stop

    def append_one(self, source: int, target: int, relationship: int) -> None:
        """Append one relationship, whose slot must be the highest so far."""
        first = self.count
        if first >= min(len(self.source), len(self.target), len(self.relationship)):
            self.source = grown(self.source, first + 1, first)
            self.target = grown(self.target, first + 1, first)
            self.relationship = grown(self.relationship, first + 1, first)
        self.source[first], self.target[first], self.relationship[first] = source, target, relationship
        self.outgoing.link_one(source, first)
        self.incoming.link_one(target, first)
        self.count = first + 1

    @property
    def memory_bytes(self) -> int:
        """Memory used by the delta's arrays."""
        lists = self.outgoing.memory_bytes + self.incoming.memory_bytes
        return lists + array_bytes(self.source, self.target, self.relationship)

    def edges(self) -> tuple[Int32Array, Int32Array, Int32Array]:
        """Return the (source, target, relationship) arrays, in slot order."""
        count = self.count
        return self.source[:count], self.target[:count], self.relationship[:count]

    def degrees(self, sources: IntArray, outgoing: bool, top: int) -> Int32Array | None:
        """Return the degree of each source, or None if one of them has a relationship from the slot ``top`` on."""
        chains = self.outgoing if outgoing else self.incoming
        edges = chains.newest(sources)
        newest = int(edges.max(initial=-1))
        return None if newest >= 0 and self.relationship.item(newest) >= top else chains.lengths(edges)

    def walk(self, sources: IntArray, outgoing: bool) -> tuple[IntArray, IntArray, IntArray]:
        """Follow the sources' lists and return unordered (source position, neighbour, relationship) arrays."""
        chains = self.outgoing if outgoing else self.incoming
        if len(sources) <= FEW and (few := chains.few_edges(keys := sources.tolist(), FEW)) is not None:
            if not few:
                return _NONE, _NONE, _NONE
            owners = [position for position, key in enumerate(keys) for _ in few.get(key, ())]
            listed = [edge for key in keys for edge in few.get(key, ())]
            return self._with_ends(np.array(owners, np.int64), np.array(listed, np.int32), outgoing)
        edges = chains.newest(sources)
        inside = (edges >= 0).nonzero()[0]
        edges = edges.take(inside)
        following = chains.next
        positions: list[IntArray] = []
        found: list[Int32Array] = []
        rounds_max = max(ROUNDS_MIN, self.count // ROUND_EDGES)
        if chains.longest > rounds_max and (is_hub := chains.length.take(edges) > rounds_max).any():
            hubs = inside.compress(is_hub)
            lists, of_hubs = self._scanned(sources.take(hubs), edges.compress(is_hub), outgoing)
            positions.append(hubs.take(lists))
            found.append(of_hubs)
            inside, edges = inside.compress(~is_hub), edges.compress(~is_hub)
        while len(edges):
            check_cancelled()
            positions.append(inside)
            found.append(edges)
            edges = following.take(edges)
            live = (edges >= 0).nonzero()[0]
            if len(live) != len(edges):
                inside, edges = inside.take(live), edges.take(live)
        if not found:
            return _NONE, _NONE, _NONE
        return self._with_ends(np.concatenate(positions), np.concatenate(found), outgoing)

    def _scanned(self, sources: IntArray, newest: Int32Array, outgoing: bool) -> tuple[IntArray, Int32Array]:
        """Find the edges of each source up to its ``newest`` by one scan. Return (source position, edge) arrays."""
        nodes, firsts, which = np.unique(sources, return_index=True, return_inverse=True)
        near = (self.source if outgoing else self.target)[: int(newest.max()) + 1]
        edges = np.flatnonzero(is_in(near, nodes))
        owners = nodes.searchsorted(near.take(edges))
        is_older = edges <= newest.take(firsts).take(owners)
        edges, owners = edges.compress(is_older), owners.compress(is_older)
        offsets, places = ragged_positions(np.append(0, np.bincount(owners, minlength=len(nodes)).cumsum()), which)
        by_owner = edges.take(owners.argsort(kind="stable")).astype(np.int32)
        return np.arange(len(sources)).repeat(np.diff(offsets)), by_owner.take(places)

    def _with_ends(self, positions: IntArray, edges: Int32Array, outgoing: bool) -> tuple[IntArray, IntArray, IntArray]:
        ends = self.target if outgoing else self.source
        return positions, ends.take(edges).astype(np.int64), self.relationship.take(edges).astype(np.int64)
