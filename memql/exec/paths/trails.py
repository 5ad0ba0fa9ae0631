"""Enumerate trails: paths that repeat no relationship.

Chunks of trails are extended depth-first, which bounds memory by depth times chunk size.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columns import BoolArray, IntArray

from ..runtime.context import Context
from ..runtime.operator import Demand
from .hops import Hops

CHUNK_HOPS: Final = 1 << 18
"""The maximum number of hops in a chunk, so that longer trails come in smaller chunks."""

BYTES_PER_CHUNK_HOP: Final = 512
"""The bytes of a statement's memory limit for each hop of a chunk. A depth-first search holds one chunk per level."""

UNREACHABLE: Final = (1 << 31) - 1
"""The distance of a node from which the pattern cannot be completed."""

MANY_PATHS_HINT: Final = (
    "The statement lists all paths of a repeated relationship, and there may be very many. If only their ends matter, "
    "use DISTINCT or EXISTS, with no condition on a whole path and one such relationship in each MATCH. For the fewest "
    "hops, use ANY SHORTEST. For the lowest sum of a property, CALL db.path.cheapest(a, b, 'key') YIELD path, weight. "
    "A lower upper bound, as in [*..3], also helps, but leaves out longer paths."
)


def chunk_rows(length: int, context: Context) -> int:
    """Return how many paths of ``length`` hops fit in a chunk."""
    hops = min(CHUNK_HOPS, context.memory_limit // BYTES_PER_CHUNK_HOP)
    return max(1, min(context.expand_rows_max, hops // (length + 1)))


class Trails(Struct, frozen=True):
    """Trails of equal length: the input row and last node of each, and their relationships, shaped (hops, trails)."""

    row: IntArray
    node: IntArray
    relationships: IntArray

    @staticmethod
    def at(nodes: IntArray) -> Trails:
        """Create an empty trail at the node of each row."""
        return Trails(np.arange(len(nodes)), nodes, np.zeros((0, len(nodes)), np.int64))

    @staticmethod
    def together(parts: Sequence[Trails]) -> Trails:
        """Concatenate at least one chunk."""
        if len(parts) == 1:
            return parts[0]
        rows, nodes = np.concatenate([part.row for part in parts]), np.concatenate([part.node for part in parts])
        return Trails(rows, nodes, np.concatenate([part.relationships for part in parts], axis=1))

    def __len__(self) -> int:
        return len(self.row)

    @property
    def length(self) -> int:
        """The number of relationships in each trail."""
        return len(self.relationships)

    @property
    def bytes(self) -> int:
        """The size in memory."""
        return self.relationships.nbytes + 2 * self.node.nbytes

    def take(self, positions: IntArray) -> Trails:
        """Return the trails at ``positions``."""
        return Trails(self.row.take(positions), self.node.take(positions), self.relationships.take(positions, axis=1))

    def where(self, mask: BoolArray) -> Trails:
        """Return the trails for which ``mask`` is true."""
        return self if mask.all() else self.take(np.flatnonzero(mask))

    def longer(self, hops: Hops) -> Iterator[Trails]:
        """Yield all extensions by one hop, in non-empty chunks that keep the order of the trails."""
        for moves in hops.moves(self.node, self.row, chunk_rows(self.length, hops.context)):
            before = self.relationships.take(moves.source_position, axis=1)
            relationships = np.concatenate((before, moves.relationship[None, :]))
            found = Trails(self.row.take(moves.source_position), moves.node, relationships)
            if self.length:
                found = found.where((before != moves.relationship).all(axis=0))
            if found:
                yield found


class LengthLimit:
    """The greatest length of interest for each row of ``hops``. A ``demand`` lowers it while the search runs."""

    def __init__(self, high: int | None, hops: Hops, demand: Demand | None = None, variable: str | None = None) -> None:
        self.high = UNREACHABLE - 1 if high is None else min(high, UNREACHABLE - 1)
        self.demand = demand
        self._batch = hops.batch
        self._longest = None if demand is None or variable is None else demand.longest.get(variable)

    def within(self, trails: Trails, more: IntArray | int) -> Trails:
        """Keep the trails that are still wanted after ``more`` further hops."""
        length = trails.length + more
        if self.demand is None:
            if isinstance(length, int):
                return trails if length <= self.high else _NO_TRAILS
            return trails.where(length <= self.high)
        arguments = self._batch.rows().take(trails.row)
        wanted = ~self.demand.satisfied.take(arguments) & (length <= self.high)
        if self._longest is not None:
            wanted &= length <= self._longest.take(arguments)
        return trails.where(wanted)


_NO_TRAILS: Final = Trails.at(np.zeros(0, np.int64))


def extensions(
    first: Trails, hops: Hops, limit: LengthLimit, pruned: Callable[[Trails], Trails] | None = None
) -> Generator[Trails, None, None]:
    """Yield the trails that extend ``first``. ``pruned`` chooses and orders the trails that are worth extending."""
    context = hops.context
    stack: list[tuple[Trails, Iterator[Trails]]] = []
    with context.held() as memory:

        def descend(trails: Trails) -> None:
            if trails := limit.within(trails, 1) if pruned is None else pruned(trails):
                memory.add(trails.bytes)
                stack.append((trails, trails.longer(hops)))

        descend(first)
        while stack:
            shorter, chunks = stack[-1]
            trails = next(chunks, None) if limit.demand is None or limit.within(shorter, 1) else None
            if trails is None:
                memory.add(-shorter.bytes)
                stack.pop()
                continue
            yield trails
            descend(trails)
