"""The adjacency delta: relationships added since the base was built, as linked lists in int32 arrays.

``head[node]`` is a node's newest edge and ``next[edge]`` its predecessor, so an insert costs two writes per direction.
Readers take no locks. The writer grows an array before anything points past its old end, and sets ``head`` last.
Readers must therefore read ``head`` before the other arrays.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import IntArray, ragged_positions
from memoradb.core.footprint import array_bytes
from memoradb.core.growth import grown

Int32Array = NDArray[np.int32]

_NONE = np.zeros(0, np.int64)

COUNTED_MIN = 1_024
"""Minimum number of nodes in a request that justifies counting the degrees of all nodes."""

ROUND_EDGES = 500
"""The edges that a scan reads in the time of one round of ``walk``, which scans once its rounds have cost as much."""

ROUNDS_MIN = 16
"""The rounds that cost as much as the smallest scan."""

FEW = 32
"""Up to this many sources and edges, following links one by one is faster than with arrays."""


class Chains:
    """The per-node linked lists for one direction."""

    __slots__ = ("head", "next")

    def __init__(self) -> None:
        self.head: Int32Array = np.zeros(0, np.int32)
        self.next: Int32Array = np.zeros(0, np.int32)

    def link(self, keys: Int32Array, first: int) -> None:
        """Prepend edges ``first``, ``first + 1``, ... to the lists of the nodes in ``keys``."""
        count = len(keys)
        self.head = grown(self.head, int(keys.max()) + 1, len(self.head), -1)
        self.next = grown(self.next, first + count, first, -1)
        if count == 1:
            key = int(keys[0])
            self.next[first] = self.head[key]
            self.head[key] = first
            return
        order = np.argsort(keys, kind="stable")
        ordered = keys.take(order)
        edges = (order + first).astype(np.int32)
        starts = np.flatnonzero(np.concatenate([[True], ordered[1:] != ordered[:-1]]))
        links = np.empty(count, np.int32)
        links[1:] = edges[:-1]
        links[starts] = self.head.take(ordered.take(starts))
        self.next[edges] = links
        ends = np.concatenate([starts[1:], [count]]) - 1
        self.head[ordered.take(ends)] = edges.take(ends)

    def link_one(self, key: int, edge: int) -> None:
        """Prepend one edge to the list of node ``key``."""
        if key >= len(self.head):
            self.head = grown(self.head, key + 1, len(self.head), -1)
        if edge >= len(self.next):
            self.next = grown(self.next, edge + 1, edge, -1)
        self.next[edge] = self.head[key]
        self.head[key] = edge

    def few_edges(self, keys: IntArray) -> tuple[list[int], list[int]] | None:
        """Return the key's position and the number of each edge in some lists, or None if they are not ``FEW``."""
        if len(keys) > FEW:
            return None
        head, positions, edges = self.head, list[int](), list[int]()
        for position, key in enumerate(keys.tolist()):
            edge = head.item(key) if key < len(head) else -1
            while edge >= 0:
                if len(edges) == FEW:
                    return None
                positions.append(position)
                edges.append(edge)
                edge = self.next.item(edge)
        return positions, edges


class Delta:
    """The relationships added since the base was built, linked in both directions."""

    __slots__ = ("_degrees", "count", "incoming", "outgoing", "relationship", "source", "target")

    def __init__(self) -> None:
        self.source: Int32Array = np.zeros(0, np.int32)
        self.target: Int32Array = np.zeros(0, np.int32)
        self.relationship: Int32Array = np.zeros(0, np.int32)
        self.count = 0
        self.outgoing = Chains()
        self.incoming = Chains()
        self._degrees: dict[bool, tuple[int, IntArray]] = {}
        """Cached (edge count, degree array) per direction."""

    def append(self, sources: Int32Array, targets: Int32Array, relationships: Int32Array) -> None:
        """Append relationships, which must be in slot order."""
        first, stop = self.count, self.count + len(sources)
        if first == stop:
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
        heads = (self.outgoing.head, self.outgoing.next, self.incoming.head, self.incoming.next)
        return array_bytes(self.source, self.target, self.relationship, *heads)

    def edges(self) -> tuple[Int32Array, Int32Array, Int32Array]:
        """Return the (source, target, relationship) arrays, in slot order."""
        count = self.count
        return self.source[:count], self.target[:count], self.relationship[:count]

    def degrees(self, outgoing: bool, at_once: int) -> tuple[int, IntArray] | None:
        """Return (edges counted, degree per node). Nodes beyond the array have degree zero.

        The result is cached until the delta grows. On a cache miss, return None if the request covers fewer than
        ``COUNTED_MIN`` nodes (``at_once``).
        """
        count = self.count
        known = self._degrees.get(outgoing)
        if known is None or known[0] != count:
            if at_once < COUNTED_MIN:
                return None
            near = self.source if outgoing else self.target
            known = self._degrees[outgoing] = count, np.bincount(near[:count])
        return known

    def walk(self, sources: IntArray, outgoing: bool) -> tuple[IntArray, IntArray, IntArray]:
        """Follow the sources' lists and return unordered (source position, neighbour, relationship) arrays."""
        chains = self.outgoing if outgoing else self.incoming
        if few := chains.few_edges(sources):
            if not few[0]:
                return _NONE, _NONE, _NONE
            return self._with_ends(np.array(few[0], np.int64), np.array(few[1], np.int32), outgoing)
        head = chains.head
        inside = (sources < len(head)).nonzero()[0]
        edges = head.take(sources.take(inside))
        following = chains.next
        positions: list[IntArray] = []
        found: list[Int32Array] = []
        while True:
            live = (edges >= 0).nonzero()[0]
            if not len(live):
                break
            if len(live) != len(edges):
                inside, edges = inside.take(live), edges.take(live)
            positions.append(inside)
            found.append(edges)
            edges = following.take(edges)
            if len(found) >= ROUNDS_MIN and len(found) * ROUND_EDGES >= self.count:  # a hub takes a round for each edge
                live = (edges >= 0).nonzero()[0]
                if len(live):
                    lists, rest = self._scanned(sources.take(inside.take(live)), edges.take(live), outgoing)
                    positions.append(inside.take(live).take(lists))
                    found.append(rest)
                break
            check_cancelled()
        if not found:
            return _NONE, _NONE, _NONE
        return self._with_ends(np.concatenate(positions), np.concatenate(found), outgoing)

    def _scanned(self, sources: IntArray, newest: Int32Array, outgoing: bool) -> tuple[IntArray, Int32Array]:
        """Find the edges of each source up to its ``newest`` by one scan. Return (source position, edge) arrays."""
        nodes, firsts, which = np.unique(sources, return_index=True, return_inverse=True)
        near = (self.source if outgoing else self.target)[: int(newest.max()) + 1]
        edges = np.flatnonzero(np.isin(near, nodes))
        owners = nodes.searchsorted(near.take(edges))
        is_older = edges <= newest.take(firsts).take(owners)
        edges, owners = edges.compress(is_older), owners.compress(is_older)
        offsets, places = ragged_positions(np.append(0, np.bincount(owners, minlength=len(nodes)).cumsum()), which)
        by_owner = edges.take(owners.argsort(kind="stable")).astype(np.int32)
        return np.arange(len(sources)).repeat(np.diff(offsets)), by_owner.take(places)

    def _with_ends(self, positions: IntArray, edges: Int32Array, outgoing: bool) -> tuple[IntArray, IntArray, IntArray]:
        ends = self.target if outgoing else self.source
        return positions, ends.take(edges).astype(np.int64), self.relationship.take(edges).astype(np.int64)
