"""Enumerate trails: paths that repeat no relationship.

Chunks of trails are extended depth-first, which bounds memory by depth times chunk size. Long trails go on
in the loop of ``deep``, where they share their beginnings.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence
from itertools import chain, pairwise
from typing import Final, Protocol

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.arrays import run_starts

from ..runtime.context import Context
from ..runtime.operator import Demand
from . import deep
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
    # If the size shrank at every hop of a deep search, each level would split off a remainder and stay on the stack.
    room = length + 1 if length < deep.DEPTH_MIN else 1 << length.bit_length()
    return max(1, min(context.expand_rows_max, hops // room))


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
    def lengths(self) -> IntArray:
        """The length of each trail."""
        return np.full(len(self.row), self.length, np.int64)

    def chunks(self) -> Iterator[Trails]:
        """Yield these trails, as ``LongTrails.chunks`` would."""
        if self:
            yield self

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


class LongTrails(Struct, frozen=True):
    """Trails of ascending lengths, as positions in a ``deep.Descent``. Only ``chunks`` lists their relationships."""

    row: IntArray
    node: IntArray
    lengths: IntArray
    position: IntArray
    descent: deep.Descent
    context: Context

    def __len__(self) -> int:
        return len(self.row)

    def where(self, mask: BoolArray) -> LongTrails:
        """Return the trails for which ``mask`` is true."""
        row, node, lengths, position = (c.compress(mask) for c in (self.row, self.node, self.lengths, self.position))
        return LongTrails(row, node, lengths, position, self.descent, self.context)

    def chunks(self) -> Iterator[Trails]:
        """Yield the trails in non-empty chunks of equal length and bounded size."""
        for first, stop in pairwise([*run_starts(self.lengths).tolist(), len(self)]):
            size = chunk_rows(self.lengths.item(first), self.context)
            for start in range(first, stop, size):
                self.context.check()
                part = slice(start, min(start + size, stop))
                yield Trails(
                    self.row[part], self.node[part], self.descent.relationships(self.position[part].tolist()).T
                )


def at_least(trails: Trails | LongTrails, low: int) -> Trails | LongTrails:
    """Keep the trails of at least ``low`` hops."""
    if isinstance(trails, Trails):
        return trails if trails.length >= low else _NO_TRAILS
    return trails.where(trails.lengths >= low)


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

    def highs(self, rows: IntArray) -> list[int]:
        """Return the greatest length that each of some rows still wants."""
        highs = np.full(len(rows), self.high)
        if self.demand is not None:
            arguments = self._batch.rows().take(rows)
            if self._longest is not None:
                highs = np.minimum(highs, self._longest.take(arguments))
            highs[self.demand.satisfied.take(arguments)] = 0
        return highs.tolist()


_NO_TRAILS: Final = Trails.at(np.zeros(0, np.int64))


class Guide(Protocol):
    """Steers a search towards its target."""

    def pruned(self, trails: Trails) -> Trails:
        """Choose and order the trails that are worth extending."""
        ...

    def remaining(self, node: int) -> int:
        """Return a lower bound on the further hops of a trail at ``node``."""
        ...


def extensions(
    first: Trails, hops: Hops, limit: LengthLimit, guide: Guide | None = None
) -> Generator[Trails | LongTrails]:
    """Yield the trails that extend ``first``."""
    context = hops.context
    stack: list[tuple[Trails, Iterator[Trails | LongTrails], int]] = []
    """Chunks, each with its further extensions and the length at which those are extended in turn."""
    with context.held() as memory:

        def descend(trails: Trails) -> None:
            if trails := limit.within(trails, 1) if guide is None else guide.pruned(trails):
                memory.add(trails.bytes)
                end = deep.stride_end(trails.length - 1, trails.length, len(trails), context)
                if end is not None and (strides := _in_loop(trails, hops, limit, guide, end)) is not None:
                    stack.append((trails, strides, end))
                else:
                    stack.append((trails, trails.longer(hops), trails.length + 1))

        descend(first)
        while stack:
            shorter, chunks, end = stack[-1]
            trails = next(chunks, None) if limit.demand is None or limit.within(shorter, 1) else None
            if trails is None or (isinstance(trails, Trails) and _has_one_chunk(shorter, hops)):
                memory.add(-shorter.bytes)
                stack.pop()
            if not trails:
                continue
            yield trails
            if isinstance(trails, Trails):
                descend(trails)
            else:
                for last in reversed(list(trails.where(trails.lengths == end).chunks())):
                    descend(last)


def _has_one_chunk(trails: Trails, hops: Hops) -> bool:
    """Return whether deep trails are extended in one chunk. If they stayed on the stack, memory would be quadratic."""
    return trails.length >= deep.DEPTH_MIN and hops.degrees(trails.node).sum() <= chunk_rows(
        trails.length, hops.context
    )


def _in_loop(
    trails: Trails, hops: Hops, limit: LengthLimit, guide: Guide | None, end: int
) -> Iterator[LongTrails] | None:
    """Extend ``trails`` as ``deep.descend`` does. The state of a step is the position of the trail that it extends."""
    follow = hops.follow
    searches = (trails.row << 32).tolist()
    highs = limit.highs(trails.row)

    def successors(step: deep.Step, most: int | None) -> list[deep.Step] | None:
        length, node, _, origin = step
        if length + (1 if guide is None else guide.remaining(node)) > highs[origin]:
            return []
        if most is None:
            chunks = hops.listed_moves(np.array([node]), trails.row[origin : origin + 1])
            found = chain.from_iterable(moves for _, moves in chunks)
        elif (found := follow(searches[origin] | node, most)) is None:
            return None
        steps: list[deep.Step] = []
        for neighbour, relationship in found:
            steps.append((length + 1, neighbour, relationship, origin))
        if guide is not None and len(steps) > 1:
            remaining = guide.remaining
            steps.sort(key=lambda longer: remaining(longer[1]))  # the first rows must come early
        return steps

    def starts() -> Iterator[deep.Start]:
        for origin, path in enumerate(trails.relationships.T):
            yield deep.Start((trails.length, trails.node.item(origin), path.item(-1), origin), path[:-1], path[:-1])

    def listed(descents: Iterator[deep.Descent]) -> Iterator[LongTrails]:
        for descent in descents:
            order = descent.length.argsort(kind="stable")  # the order of the batched search
            order = order.compress(descent.length.take(order) > trails.length)
            rows = trails.row.take(np.array(descent.states, np.int64).take(order))
            yield LongTrails(rows, descent.node.take(order), descent.length.take(order), order, descent, hops.context)
            highs[:] = limit.highs(trails.row)

    descents = deep.descend(starts(), successors, deep.Unique.RELATIONSHIP, end, hops.context)
    return None if descents is None else listed(descents)
