"""Linked lists of edges by node, for one direction of the adjacency delta.

``head[node]`` is a node's newest edge and ``next[edge]`` its predecessor. Readers take no locks. The writer grows an
array before anything points past its old end, and sets ``head`` last. Readers must therefore read ``head`` first.
"""

from __future__ import annotations

from itertools import repeat
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import run_starts
from memoradb.core.numeric.growth import grown
from memoradb.core.ram.footprint import ENTRY_BYTES, array_bytes

from .csr import DENSE_ROWS_MAX, NO_SLOTS, Int32Array, sorted_keys

LOOKUPS_MAX: Final = 1_024
"""The dictionary lookups that take as long as the fixed cost of a table in ``is_in``."""


class Chains:
    """The lists of a relationship type that has ``base_size`` further relationships in its base."""

    __slots__ = ("_base_size", "_nodes_top", "head", "length", "longest", "next")

    def __init__(self, base_size: int) -> None:
        self.head: dict[int, int] | Int32Array = {}
        """A dictionary while the type is too rare for an array over all nodes."""
        self.next = NO_SLOTS
        self.length = NO_SLOTS
        """For each edge, the length of the list that begins with it."""
        self.longest = 0
        self._base_size = base_size
        self._nodes_top = 0

    @property
    def memory_bytes(self) -> int:
        """Memory used by the lists."""
        head = self.head
        head_bytes = ENTRY_BYTES * len(head) if isinstance(head, dict) else array_bytes(head)
        return head_bytes + array_bytes(self.next, self.length)

    # --- writing

    def link(self, keys: Int32Array, first: int) -> None:
        """Prepend edges ``first``, ``first + 1``, ... to the lists of the nodes in ``keys``."""
        count = len(keys)
        self._reserve(int(keys.max()) + 1, first + count, first)
        ordered, order = sorted_keys(keys)
        edges = (order + first).astype(np.int32)
        starts = run_starts(ordered)
        stops = np.append(starts[1:], count)
        nodes = ordered.take(starts)
        before = self.newest(nodes)
        links = np.empty(count, np.int32)
        links[1:] = edges[:-1]
        links[starts] = before
        self.next[edges] = links
        lengths = np.arange(1, count + 1) + (self.lengths(before) - starts).repeat(stops - starts)
        self.length[edges] = lengths
        self.longest = max(self.longest, int(lengths.max()))
        if isinstance(self.head, dict):
            self.head.update(zip(nodes.tolist(), edges.take(stops - 1).tolist(), strict=True))
        else:
            self.head[nodes] = edges.take(stops - 1)

    def link_one(self, key: int, edge: int) -> None:
        """Prepend one edge to the list of node ``key``."""
        if key >= self._nodes_top or edge >= len(self.next):
            self._reserve(key + 1, edge + 1, edge)
        before = self.newest_of(key)
        self.next[edge] = before
        self.length[edge] = length = 1 if before < 0 else self.length.item(before) + 1
        if length > self.longest:
            self.longest = length
        self.head[key] = edge

    def _reserve(self, nodes_top: int, edges: int, used: int) -> None:
        """Make room for more nodes and edges, and choose the form of ``head`` that suits their numbers."""
        self.next = grown(self.next, edges, used)
        self.length = grown(self.length, edges, used)
        head, top = self.head, max(self._nodes_top, nodes_top)
        rows_max = DENSE_ROWS_MAX * (self._base_size + edges)
        if isinstance(head, dict):
            if top <= rows_max:
                array = np.full(top, -1, np.int32)
                array[list(head)] = list(head.values())
                self.head = array
        elif top > len(head) and top > 2 * rows_max:  # the margin keeps it from changing back and forth
            nodes = np.flatnonzero(head >= 0)
            self.head = dict(zip(nodes.tolist(), head.take(nodes).tolist(), strict=True))
        else:
            self.head = grown(head, top, len(head), -1)
        self._nodes_top = max(top, len(self.head))

    # --- reading

    def newest_of(self, key: int) -> int:
        """Return the newest edge of a node, or -1."""
        head = self.head
        if isinstance(head, dict):
            return head.get(key, -1)
        return head.item(key) if key < len(head) else -1

    def newest(self, keys: NDArray[Any]) -> Int32Array:
        """Return the newest edge of each node, or -1."""
        head = self.head
        if not isinstance(head, dict):
            edges = head.take(keys, mode="clip")
            edges[keys >= len(head)] = -1
            return edges
        if len(keys) <= len(head) + LOOKUPS_MAX:
            return _looked_up(head, keys)
        edges = np.full(len(keys), -1, np.int32)
        listed = np.flatnonzero(is_in(keys, np.fromiter(head.copy(), np.int64)))
        edges[listed] = _looked_up(head, keys.take(listed))
        return edges

    def lengths(self, edges: Int32Array) -> Int32Array:
        """Return the length of the list that begins with each edge; 0 for -1."""
        return np.where(edges < 0, 0, self.length.take(edges))

    def few_edges(self, keys: list[int], most: int) -> dict[int, list[int]] | None:
        """Return the edges, oldest first, of those nodes that have any; None if there are more than ``most``."""
        found: dict[int, list[int]] = {}
        for key in keys if self.longest else ():
            if (edge := self.newest_of(key)) < 0:
                continue
            most -= self.length.item(edge)
            if most < 0:
                return None
            found[key] = self.edges_up_to(edge)
        return found

    def edges_up_to(self, edge: int) -> list[int]:
        """Return the list that begins with ``edge``, oldest first."""
        edges: list[int] = []
        before = self.next.data
        while edge >= 0:
            edges.append(edge)
            edge = before[edge]
        return edges[::-1]


def _looked_up(head: dict[int, int], keys: NDArray[Any]) -> Int32Array:
    return np.fromiter(map(head.get, keys.tolist(), repeat(-1)), np.int32, len(keys))
