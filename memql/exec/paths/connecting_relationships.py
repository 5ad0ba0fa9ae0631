"""Find the relationships that connect a batch of node pairs.

The endpoint that is expanded is called *near*, the other *far*. A direct-address *mark table* has one row per distinct
near node and one column per node slot. Each expanded relationship writes its number into its cell and each pair probes
one cell, so a probe takes constant time regardless of degree. Only written cells are cleared. Parallel relationships
collide in one cell; those overwritten are retried in another round. If the table would be too sparse (many low-degree
near nodes in a large graph), the relationships are sorted by endpoints and binary-searched instead.
If one side has very low degrees, each pair simply compares all neighbours of that side.
Once a statement has asked for more pairs than the types have relationships, it hashes all of them instead.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray, ragged_positions
from memoradb.core.numeric.arrays import distinct, true_positions
from memoradb.storage.view import Direction, LinkReads, LinkShape, reads_of

from ...kernels.integer_table import IntegerTable
from ...kernels.membership import Members
from ..runtime.context import Context
from ..runtime.traversal import degree_slices

CELLS: Final = 1 << 20
"""The number of four-byte cells in a mark table, chosen to stay in the L2 cache."""

TABLE_NS: Final = 70_000
"""The fixed cost of filling and clearing one mark table, in nanoseconds."""

MARK_NS: Final = 12
"""The cost of marking and clearing one relationship or probing for one pair, in nanoseconds."""

SORT_NS: Final = 60
"""The cost of sorting one relationship or binary-searching for one pair, in nanoseconds."""

SCAN_DEGREE: Final = 8
"""The mean degree up to which comparing all neighbours is faster than marking or sorting them."""

SAMPLE_PAIRS: Final = 128
"""The approximate number of pairs from which that mean is estimated."""

UNCOUNTED_MAX: Final = 1_024
"""The number of neighbours that are compared in less time than it takes to choose another method."""

HASHED_PAIRS_MIN: Final = 4_096
"""The fewest pairs of a statement for which all relationships are hashed."""

HASHED_MAX: Final = 1 << 18
"""The most relationships that are hashed; a larger table would miss the cache on every probe."""

HASHED_STEP: Final = 1 << 15
"""The number of relationships that are hashed between two checks for cancellation."""

HASHED_BYTES: Final = 64
"""The memory for each hashed relationship, in bytes."""


def ranked(values: IntArray) -> tuple[IntArray, IntArray]:
    """Return the sorted distinct values and each value's index among them. Values must be non-negative."""
    if not len(values):
        return values, values
    top = int(values.max()) + 1
    if top > 16 * len(values) + 1024:
        different = distinct(values)
        return different, np.searchsorted(different, values)
    met = np.zeros(top, np.bool_)
    met[values] = True
    different = np.flatnonzero(met)
    place = np.empty(top, np.int64)
    place[different] = np.arange(len(different))
    return different, place.take(values)


class _Side(Struct):
    """A batch of node pairs, oriented for expansion from the ``near`` endpoints."""

    near: IntArray
    far: IntArray
    direction: Direction
    different: IntArray
    """The distinct near nodes."""
    which: IntArray
    """For each pair, the index of its near node in ``different``."""
    degrees: IntArray
    """The degree of each node in ``different``."""

    @staticmethod
    def of(near: IntArray, far: IntArray, types: tuple[str, ...], direction: Direction, context: Context) -> _Side:
        different, which = ranked(near)
        degrees = context.view.degrees(different, types or None, direction)
        return _Side(near, far, direction, different, which, degrees)

    def cost(self, top: int) -> float:
        """Estimate the nanoseconds that the cheaper method takes, given that node slots are below ``top``."""
        return min(self.table_cost(top), SORT_NS * (int(self.degrees.sum()) + len(self.near)))

    def table_cost(self, top: int) -> float:
        """Estimate the nanoseconds that the lookup takes with mark tables."""
        tables = 1 + len(self.different) * top // CELLS
        return TABLE_NS * tables + MARK_NS * (int(self.degrees.sum()) + len(self.near))


def between(
    starts: IntArray, ends: IntArray, types: tuple[str, ...], direction: Direction, context: Context
) -> Iterator[tuple[IntArray, IntArray]]:
    """Yield unordered chunks of (pair index, relationship) for the relationships from ``starts`` to ``ends``.

    ``direction`` is relative to the start; a self-loop is found once. Depending on estimated cost, the lookup expands
    all starts, all ends, or the lower-degree endpoint of each pair. A transaction depends only on the pairs.
    """
    chunks = _between(starts, ends, types, direction, context)
    if (reads := reads_of(context.view)) is None:
        return chunks
    reads.link_lookup(LinkShape(types, direction, has_far=True), starts, ends)
    return _covered(chunks, reads)


def _covered(chunks: Iterator[tuple[IntArray, IntArray]], reads: LinkReads) -> Iterator[tuple[IntArray, IntArray]]:
    """Compute each chunk without recording expansions. Those of the consumer, between the chunks, are recorded."""
    while True:
        with reads.covered():
            chunk = next(chunks, None)
        if chunk is None:
            return
        yield chunk


def _between(
    starts: IntArray, ends: IntArray, types: tuple[str, ...], direction: Direction, context: Context
) -> Iterator[tuple[IntArray, IntArray]]:
    if not len(starts):
        return
    sides = ((starts, ends, direction), (ends, starts, direction.reversed))
    if len(starts) <= SAMPLE_PAIRS:
        for near, far, way in sides:
            most = context.view.degree_max(types or None, way)
            if most is not None and most * len(near) <= UNCOUNTED_MAX:
                yield _compared(near, far, types, way, context)
                return
    for near, far, way in sides if len(starts) > UNCOUNTED_MAX else ():
        is_one_node = near[0] == near[-1] and _runs(near) == 1
        if is_one_node and context.view.degrees(near[:1], types or None, way).item(0) <= len(near):
            yield from _from_one_node(near[:1], far, types, way, context)
            return
    step = 1 + len(starts) // SAMPLE_PAIRS
    is_shared = step > SCAN_DEGREE and _suits_marks(starts, ends)
    for near, far, way in sides:
        sample = context.view.degrees(near[::step].copy(), types or None, way)
        if step == 1 and int(sample.sum()) <= UNCOUNTED_MAX:
            yield _compared(near, far, types, way, context)
            return
        if int(sample.sum()) <= (2 if is_shared else SCAN_DEGREE) * len(sample):
            degrees = sample if step == 1 else context.view.degrees(near, types or None, way)
            if int(degrees.sum()) <= 2 * SCAN_DEGREE * len(near):
                for first, stop in degree_slices(degrees, 4 * context.expand_rows_max):
                    context.check()
                    pairs, relationships = _compared(near[first:stop], far[first:stop], types, way, context)
                    yield pairs + first, relationships
                return
    table = _pair_table(len(starts), types, direction is Direction.BOTH, context)
    if table is None:
        yield from _by_lookup(starts, ends, types, direction, context)
    else:
        yield from table.find(*((ends, starts) if direction is Direction.IN else (starts, ends)), context)


def _compared(
    near: IntArray, far: IntArray, types: tuple[str, ...], direction: Direction, context: Context
) -> tuple[IntArray, IntArray]:
    """Return (pair index, relationship) arrays, by comparing all neighbours of each near node with its far node."""
    found = context.view.expand(near, types or None, direction)
    hits = true_positions(found.node == far.take(found.source_position))
    return found.source_position.take(hits), found.relationship.take(hits)


def _from_one_node(
    node: IntArray, far: IntArray, types: tuple[str, ...], direction: Direction, context: Context
) -> Iterator[tuple[IntArray, IntArray]]:
    """Yield chunks of (pair index, relationship) for pairs that share their near node, such as a statement's anchor."""
    found = context.view.expand(node, types or None, direction)
    pairs = true_positions(Members(np.sort(found.node)).contain(far))
    for hits, edges in _by_search(found.node, far.take(pairs)) if len(pairs) else ():
        yield pairs.take(hits), found.relationship.take(edges)


class _PairTable:
    """All relationships of some types, hashed by their endpoints."""

    def __init__(self, types: tuple[str, ...], undirected: bool, context: Context) -> None:
        self._undirected, self._table = undirected, IntegerTable(check=context.check)
        slots, parts = context.view.relationships(types or None), [np.zeros(0, np.int64)]
        context.hold(HASHED_BYTES * len(slots))  # until the statement ends
        for start in range(0, len(slots), HASHED_STEP):
            context.check()
            parts.append(self._table.assign(self._keys(*context.view.endpoints(slots[start : start + HASHED_STEP])))[0])
        numbers = np.concatenate(parts)
        self._relationships = slots.take(numbers.argsort(kind="stable"))
        self._offsets = np.append(0, np.bincount(numbers).cumsum())

    def _keys(self, starts: IntArray, ends: IntArray) -> IntArray:
        return np.minimum(starts, ends) << 32 | np.maximum(starts, ends) if self._undirected else starts << 32 | ends

    def find(self, starts: IntArray, ends: IntArray, context: Context) -> Iterator[tuple[IntArray, IntArray]]:
        """Yield chunks of (pair index, relationship)."""
        numbers = self._table.find(self._keys(starts, ends))
        pairs = np.flatnonzero(numbers >= 0)
        numbers = numbers.take(pairs)
        counts = self._offsets.take(numbers + 1) - self._offsets.take(numbers)
        for start, stop in degree_slices(counts, CELLS):
            context.check()
            _, places = ragged_positions(self._offsets, numbers[start:stop])
            yield pairs[start:stop].repeat(counts[start:stop]), self._relationships.take(places)


def _pair_table(pairs: int, types: tuple[str, ...], undirected: bool, context: Context) -> _PairTable | None:
    """Count ``pairs`` as asked for, and return the statement's table if it is now worth building."""
    if not context.unchanging or context.overlay is not None:  # a transaction would record a read of the whole type
        return None
    key = ("pairs", types, undirected)
    known = context.memo.get(key, 0)
    if isinstance(known, int):
        known += pairs
        if known >= HASHED_PAIRS_MIN:
            size = sum(map(context.view.statistics.relationships, types or (None,)))
            room = (context.memory_limit - context.held_bytes) // 16
            if size <= min(2 * known, HASHED_MAX, room // HASHED_BYTES):
                known = _PairTable(types, undirected, context)
        context.memo[key] = known
    return None if isinstance(known, int) else known


def _suits_marks(starts: IntArray, ends: IntArray) -> bool:
    """Return whether marking, once for all pairs that share a node, beats more than two comparisons per pair."""
    runs = min(map(_runs, (starts, ends)))
    if runs * 2 * SCAN_DEGREE >= len(starts):
        return False
    tables = runs * max(int(starts.max()), int(ends.max())) // CELLS
    return TABLE_NS * tables < MARK_NS * len(starts)


def _runs(nodes: IntArray) -> int:
    return 1 + int(np.count_nonzero(nodes[1:] != nodes[:-1]))


def _by_lookup(
    starts: IntArray, ends: IntArray, types: tuple[str, ...], direction: Direction, context: Context
) -> Iterator[tuple[IntArray, IntArray]]:
    top = max(int(starts.max()), int(ends.max())) + 1
    sides = [_Side.of(starts, ends, types, direction, context)]
    if sides[0].cost(top) <= 2 * (TABLE_NS + MARK_NS * len(starts)):
        yield from _found(sides[0], types, top, context)  # near the minimum cost: the other side cannot gain much
        return
    sides.append(_Side.of(ends, starts, types, direction.reversed, context))
    costs = [side.cost(top) for side in sides]
    best = 0 if costs[0] <= costs[1] else 1
    if costs[best] > 4 * SORT_NS * len(starts):
        fewer = sides[0].degrees.take(sides[0].which) <= sides[1].degrees.take(sides[1].which)
        parts = [np.flatnonzero(fewer), np.flatnonzero(~fewer)]
        halves = [
            (rows, _Side.of(side.near.take(rows), side.far.take(rows), types, side.direction, context))
            for rows, side in zip(parts, sides, strict=True)
            if len(rows)
        ]
        if sum(half.cost(top) for _, half in halves) < costs[best]:
            for rows, half in halves:
                for positions, relationships in _found(half, types, top, context):
                    yield rows.take(positions), relationships
            return
    yield from _found(sides[best], types, top, context)


def _found(side: _Side, types: tuple[str, ...], top: int, context: Context) -> Iterator[tuple[IntArray, IntArray]]:
    order = np.argsort(side.which, kind="stable") if len(side.different) > 1 else np.arange(len(side.which))
    ordered = side.which.take(order)
    most, marks = len(side.different), None
    if side.table_cost(top) <= SORT_NS * (int(side.degrees.sum()) + len(side.near)):
        most = min(most, max(1, CELLS // top))
        marks = np.zeros(top * most, np.int32)
    for begin in range(0, len(side.different), most):
        until = min(begin + most, len(side.different))
        for first, stop in degree_slices(side.degrees[begin:until], 4 * context.expand_rows_max):
            context.check()
            start, end = begin + first, begin + stop
            low, high = np.searchsorted(ordered, (start, end))
            rows = order[low:high]
            near, far = ordered[low:high] - start, side.far.take(rows)
            found = context.view.expand(side.different[start:end], types or None, side.direction)
            if marks is not None:
                inside = np.flatnonzero(found.node < top)
                keys = found.source_position.take(inside) * top + found.node.take(inside)
                relationships = found.relationship.take(inside)
                hits = _by_marks(keys, near * top + far, marks)
            else:
                keys = found.source_position << 32 | found.node
                relationships = found.relationship
                hits = _by_search(keys, near << 32 | far)
            for pairs, edges in hits:
                context.check()
                yield rows.take(pairs), relationships.take(edges)


def _by_marks(keys: IntArray, wanted: IntArray, marks: NDArray[np.int32]) -> Iterator[tuple[IntArray, IntArray]]:
    """Yield the positions of equal entries in ``wanted`` and ``keys``. ``marks`` is all zeros before and after."""
    edges: IntArray | None = None
    asking: IntArray | None = None
    while len(keys):
        numbers = np.arange(1, len(keys) + 1, dtype=np.int32)
        marks[keys] = numbers
        cells = marks.take(wanted)
        hits = np.flatnonzero(cells)
        numbers_left = np.flatnonzero(marks.take(keys) != numbers)
        marks[keys] = 0
        if len(hits):
            found = cells.take(hits).astype(np.int64) - 1
            yield (hits if asking is None else asking.take(hits)), (found if edges is None else edges.take(found))
        if not len(numbers_left) or not len(hits):
            return
        # Only one of several parallel relationships kept its cell. Retry the others for the pairs that had a hit.
        keys = keys.take(numbers_left)
        edges = numbers_left if edges is None else edges.take(numbers_left)
        wanted = wanted.take(hits)
        asking = hits if asking is None else asking.take(hits)


def _by_search(keys: IntArray, wanted: IntArray) -> Iterator[tuple[IntArray, IntArray]]:
    """Yield the positions of equal entries in ``wanted`` and ``keys``, using sorting and binary search."""
    by_key = np.argsort(keys, kind="stable")
    keys = keys.take(by_key)
    first = np.searchsorted(keys, wanted, "left")
    counts = np.searchsorted(keys, wanted, "right") - first
    for start, stop in degree_slices(counts, CELLS):  # parallel relationships multiply the matches
        some = counts[start:stop]
        if total := int(some.sum()):
            inner = np.arange(total) - np.repeat(np.cumsum(some) - some, some)
            yield np.repeat(np.arange(start, stop), some), by_key.take(np.repeat(first[start:stop], some) + inner)
