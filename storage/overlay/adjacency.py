"""Adjacency lists for a transaction's uncommitted relationships, built on the first expansion."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray

from ..view import Direction
from .changes import Changes, RelationshipChunk

_Table = dict[int, list[tuple[int, int]]]
"""Maps a node to its (relationship, neighbour) pairs."""


class _Lists:
    """The adjacency lists of the first ``linked`` chunks of one type, or of all types."""

    def __init__(self) -> None:
        self.outgoing: _Table = {}
        self.incoming: _Table = {}
        self.loops: Counter[int] = Counter()
        self.linked = 0

    def link(self, chunks: Sequence[RelationshipChunk]) -> None:
        for chunk in chunks[self.linked :]:
            pairs = zip(chunk.sources.tolist(), chunk.targets.tolist(), strict=True)
            for slot, (source, target) in enumerate(pairs, chunk.start):
                self.outgoing.setdefault(source, []).append((slot, target))
                self.incoming.setdefault(target, []).append((slot, source))
                if source == target:
                    self.loops[source] += 1
            self.linked += 1


class OwnAdjacency:
    """A transaction's new relationships, indexed by type and endpoint."""

    def __init__(self, changes: Changes) -> None:
        self._changes = changes
        self._reset()

    def _reset(self) -> None:
        self._chunks: dict[str | None, list[RelationshipChunk]] = {None: []}
        """The chunks of each type. None stands for all, so that an expansion without a type reads one table."""
        self._lists: defaultdict[str | None, _Lists] = defaultdict(_Lists)
        self._rollbacks = self._changes.rollbacks

    def _lists_of(self, types: Sequence[str] | None) -> Iterator[_Lists]:
        if self._rollbacks != self._changes.rollbacks:
            self._reset()
        for chunk in self._changes.relationships.items[len(self._chunks[None]) :]:
            for name in (chunk.type, None):
                self._chunks.setdefault(name, []).append(chunk)
        for name in (None,) if types is None else dict.fromkeys(types):
            if chunks := self._chunks.get(name):
                self._lists[name].link(chunks)
                yield self._lists[name]

    def degrees(self, sources: IntArray, types: Sequence[str] | None, direction: Direction) -> IntArray:
        """Count the relationships that ``follow`` yields for each source."""
        nodes, counts = sources.tolist(), np.zeros(len(sources), np.int64)
        for lists in self._lists_of(types) if nodes else ():
            if direction is not Direction.IN:
                counts += [len(lists.outgoing.get(node, ())) for node in nodes]
            if direction is not Direction.OUT:
                counts += [len(lists.incoming.get(node, ())) for node in nodes]
            if direction is Direction.BOTH and lists.loops:
                counts -= [lists.loops.get(node, 0) for node in nodes]
        return counts

    def has_loop(self, sources: IntArray, types: Sequence[str] | None) -> BoolArray:
        """Return for each source whether the transaction has created a self-loop at it."""
        found = np.zeros(len(sources), np.bool_)
        for lists in self._lists_of(types):
            if lists.loops:
                found |= np.array([node in lists.loops for node in sources.tolist()], np.bool_)
        return found

    def follow(
        self, sources: IntArray, types: Sequence[str] | None, direction: Direction
    ) -> tuple[IntArray, IntArray, IntArray]:
        """Return unordered (source position, neighbour, relationship) arrays. BOTH yields a self-loop once."""
        positions: list[int] = []
        nodes: list[int] = []
        relationships: list[int] = []
        for lists in self._lists_of(types):
            for i, source in enumerate(sources.tolist()):
                hits: list[tuple[int, int]] = []
                if direction is not Direction.IN:
                    hits += lists.outgoing.get(source, ())
                if direction is not Direction.OUT:
                    both = direction is Direction.BOTH
                    hits += [hit for hit in lists.incoming.get(source, ()) if not (both and hit[1] == source)]
                for slot, other in hits:
                    positions.append(i)
                    nodes.append(other)
                    relationships.append(slot)
        return np.array(positions, np.int64), np.array(nodes, np.int64), np.array(relationships, np.int64)
