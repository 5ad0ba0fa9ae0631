"""Adjacency lists for a transaction's uncommitted relationships, built on the first expansion."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

import numpy as np

from memoradb.core.columns import IntArray

from ..view import Direction
from .changes import Changes

_Table = dict[int, list[tuple[int, int]]]
"""Maps a node to its (relationship, neighbour) pairs."""


class OwnAdjacency:
    """A transaction's new relationships, indexed by type and endpoint."""

    def __init__(self, changes: Changes) -> None:
        self._changes = changes
        self._tables: dict[str, tuple[_Table, _Table]] = {}
        self._loops: Counter[tuple[str, int]] = Counter()
        self._linked = 0
        self._rollbacks = changes.rollbacks

    def _link(self) -> None:
        changes = self._changes
        if self._rollbacks != changes.rollbacks:
            self._tables, self._loops, self._linked, self._rollbacks = {}, Counter(), 0, changes.rollbacks
        for chunk in changes.relationships.items[self._linked :]:
            outgoing, incoming = self._tables.setdefault(chunk.type, ({}, {}))
            pairs = zip(chunk.sources.tolist(), chunk.targets.tolist(), strict=True)
            for slot, (source, target) in enumerate(pairs, chunk.start):
                outgoing.setdefault(source, []).append((slot, target))
                incoming.setdefault(target, []).append((slot, source))
                if source == target:
                    self._loops[chunk.type, source] += 1
            self._linked += 1

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        """Count the relationships that ``follow`` yields for each source."""
        self._link()
        nodes, counts = sources.tolist(), np.zeros(len(sources), np.int64)
        for name, (outgoing, incoming) in self._tables.items():
            if nodes and (types is None or name in types):
                if direction is not Direction.IN:
                    counts += [len(outgoing.get(node, ())) for node in nodes]
                if direction is not Direction.OUT:
                    counts += [len(incoming.get(node, ())) for node in nodes]
                if direction is Direction.BOTH and self._loops:
                    counts -= [self._loops.get((name, node), 0) for node in nodes]
        return counts

    def follow(
        self, sources: IntArray, types: Sequence[str] | None, direction: Direction
    ) -> tuple[IntArray, IntArray, IntArray]:
        """Return unordered (source position, neighbour, relationship) arrays. BOTH yields a self-loop once."""
        self._link()
        positions: list[int] = []
        nodes: list[int] = []
        relationships: list[int] = []
        for outgoing, incoming in (t for name, t in self._tables.items() if types is None or name in types):
            for i, source in enumerate(sources.tolist()):
                hits: list[tuple[int, int]] = []
                if direction is not Direction.IN:
                    hits += outgoing.get(source, ())
                if direction is not Direction.OUT:
                    both = direction is Direction.BOTH
                    hits += [hit for hit in incoming.get(source, ()) if not (both and hit[1] == source)]
                for slot, other in hits:
                    positions.append(i)
                    nodes.append(other)
                    relationships.append(slot)
        return np.array(positions, np.int64), np.array(nodes, np.int64), np.array(relationships, np.int64)
