"""Helpers for traversal operators: slot extraction, relationship uniqueness, weights and slicing by degree."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import reduce
from operator import and_
from typing import TypeAlias

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    IntArray,
    Kind,
    RaggedColumn,
    TypedColumn,
    ragged_positions,
)
from memoradb.core.columnar.weights import multiplied
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import TypeMismatch
from memoradb.core.numeric.arrays import distinct
from memoradb.core.semantics import type_name
from memoradb.core.values import NodeRef, RelationshipRef
from memoradb.storage.view import Direction, GraphView

from .context import Context
from .operator import DEMAND_GROWTH
from .sparse_array import SparseArray

Predicate: TypeAlias = Callable[[Batch, Context], IntArray]
"""A compiled predicate, which returns the positions of the matching rows of a batch."""


def element_slots(column: Column, kind: Kind) -> tuple[IntArray, IntArray | None]:
    """Return the slots of the non-null elements and their row positions (None if no row is null)."""
    if isinstance(column, TypedColumn) and column.kind == kind:
        if column.mask is None:
            return column.data, None
        live = np.flatnonzero(~column.mask)
        return (column.data, None) if len(live) == len(column) else (column.data.take(live), live)
    wanted = NodeRef if kind == Kind.NODE else RelationshipRef
    values = column.values()
    live = []
    slots = []
    for i, value in enumerate(values):
        if isinstance(value, wanted):
            live.append(i)
            slots.append(value.slot)
        elif value is not None:
            raise TypeMismatch(f"Expected a {kind.name.lower()}, not {type_name(value)}.")
    positions = None if len(live) == len(values) else np.array(live, np.int64)
    return np.array(slots, np.int64), positions


def with_nodes(batch: Batch, *names: str) -> tuple[Batch, list[IntArray]]:
    """Drop the rows in which any named variable is null; return the batch and each variable's node slots.

    Raises:
        TypeMismatch: a value is neither a node nor null.
    """
    slots: list[IntArray] = []
    for name in names:
        found, live = element_slots(batch.columns[name], Kind.NODE)
        if live is not None:
            batch, slots = batch.take(live), [known.take(live) for known in slots]
        slots.append(found)
    return batch, slots


def labelled(labels: Sequence[str], view: GraphView) -> BitMap:
    """Return the nodes that have all of ``labels``, or all nodes if ``labels`` is empty."""
    if not labels:
        return view.nodes()
    return reduce(and_, map(view.nodes_with_label, labels))


def relationship_conflicts(batch: Batch, name: str, relationships: IntArray, positions: IntArray) -> BoolArray:
    """Return a mask that is true if ``relationships[i]`` occurs in column ``name`` of row ``positions[i]``."""
    column = batch.columns[name]
    if isinstance(column, TypedColumn):
        return column.data.take(positions) == relationships
    if isinstance(column, RaggedColumn) and isinstance(column.child, TypedColumn):
        offsets, inner = ragged_positions(column.offsets, positions)
        owners = np.repeat(np.arange(len(positions)), np.diff(offsets))
        hits = owners.compress(column.child.data.take(inner) == relationships.take(owners))
        return np.bincount(hits, minlength=len(positions)) > 0
    values = column.values()
    found = np.zeros(len(relationships), np.bool_)
    for i, (position, slot) in enumerate(zip(positions.tolist(), relationships.tolist(), strict=True)):
        check_cancelled()
        held = values[position]
        items = held if isinstance(held, list) else [held]
        found[i] = any(isinstance(r, RelationshipRef) and r.slot == slot for r in items)
    return found


def unweighted(batches: Iterable[Batch], context: Context) -> Iterator[Batch]:
    """Repeat each row by its weight, in batches of bounded size: one row can stand for billions."""
    for batch in batches:
        if batch.weight is None:
            yield batch
            continue
        total, start = np.minimum(batch.weight, context.rows_max + 1).cumsum(), 0
        while start < batch.length:
            base = int(total[start - 1]) if start else 0
            stop = max(start + 1, int(np.searchsorted(total, base + context.rows_max, "right")))
            for piece in _pieces(batch.slice(start, stop), context.rows_max):
                context.check()
                yield piece
            start = stop


def _pieces(batch: Batch, rows_max: int) -> Iterator[Batch]:
    """Expand the weights of ``batch``, splitting a single heavy row across batches of ``rows_max`` rows."""
    assert batch.weight is not None
    if batch.length > 1:
        yield batch.expanded()
        return
    left = int(batch.weight[0])
    while left:
        count = min(left, rows_max)
        out = batch.take(np.zeros(count, np.int64))
        out.weight = None
        yield out
        left -= count


def is_plain(column: Column) -> bool:
    """Return whether ``column`` is a typed relationship column without nulls."""
    return isinstance(column, TypedColumn) and column.kind == Kind.RELATIONSHIP and column.mask is None


def degree_slices(degrees: IntArray, rows_max: int, rows_first: int | None = None) -> Iterator[tuple[int, int]]:
    """Yield ranges of sources with a total degree of at most ``rows_max``, or else of a single source.

    If ``rows_first`` is given, the budget starts there and grows by a factor of ``DEMAND_GROWTH`` per range.
    """
    start, count = 0, len(degrees)
    if rows_first is None and count and int(degrees.sum()) <= rows_max:
        yield start, count
        return
    total = np.cumsum(degrees)
    size = rows_max if rows_first is None else min(rows_first, rows_max)
    while start < count:
        base = int(total[start - 1]) if start else 0
        stop = int(np.searchsorted(total, base + size, "right"))
        stop = max(stop, start + 1)
        yield start, stop
        start = stop
        size = min(size * DEMAND_GROWTH, rows_max)


ROUND_NEIGHBOURS = 4
"""The number of neighbours per source in the first round of an expansion that can stop early."""


def expansion_rounds(
    degrees: IntArray, wanting: Callable[[IntArray], IntArray], rows_max: int
) -> Iterator[tuple[IntArray, int, int]]:
    """Schedule an expansion in growing rounds, yielding (sources, first neighbour index, stop index).

    ``wanting`` narrows sources to those whose argument row needs more results. On high-degree nodes the first few
    neighbours usually suffice: at 50% selectivity this takes 0.2 ms instead of 30 ms, and at worst it breaks even.
    """
    sources = np.arange(len(degrees))
    first, stop = 0, ROUND_NEIGHBOURS
    while True:
        sources = wanting(sources.compress(degrees.take(sources) > first))
        if not len(sources):
            return
        shown = np.minimum(degrees.take(sources), stop) - first
        for a, b in degree_slices(shown, rows_max):
            piece = wanting(sources[a:b])
            if len(piece):
                yield piece, first, stop
        first, stop = stop, stop * DEMAND_GROWTH


def counted_rows(batch: Batch, positions: IntArray) -> Batch:
    """Select the rows at ``positions``, collapsing repeated positions into one weighted row."""
    return weighted_rows(batch, np.bincount(positions, minlength=batch.length))


def weighted_rows(batch: Batch, counts: IntArray) -> Batch:
    """Multiply each row's weight by its count, and drop the rows whose count is zero."""
    rows = np.flatnonzero(counts)
    out = batch.take(rows)
    return Batch(out.columns, out.length, out.row, multiplied(out.weight, counts.take(rows)))


class LabelledDegrees:
    """Counts and caches, per node, the relationships that lead to a node with all of ``labels``.

    An expansion to an unused, labelled target needs only this count. A node recurs once per predecessor, so with the
    cache two hops over 2.4M relationships examine 2.4M neighbours instead of 57M. Statistics cannot replace the label
    check: they describe the latest commit, not an older snapshot or a transaction's own changes.
    """

    def __init__(self, types: tuple[str, ...], direction: Direction, labels: tuple[str, ...]) -> None:
        self._types = types or None
        self._direction = direction
        self._labels = labels
        self._known: SparseArray | None = None
        """Each count plus one, by slot."""

    def of(self, sources: IntArray, context: Context) -> IntArray:
        """Return the count for each node in ``sources``."""
        known, top = self._known, context.view.nodes_top
        if known is None or top > known.size:  # the statement may have created nodes
            known = self._known = SparseArray(top if known is None else 2 * top, np.int32)
        fresh = distinct(sources.compress(known.take(sources) == 0))
        if len(fresh):
            degrees = context.view.degrees(fresh, self._types, self._direction)
            for start, stop in degree_slices(degrees, 4 * context.expand_rows_max):
                context.check()
                part = fresh[start:stop]
                found = context.view.expand(part, self._types, self._direction)
                keep = np.ones(len(found.node), np.bool_)
                for label in self._labels:
                    keep &= context.view.has_label(found.node, label)
                known.put(part, np.bincount(found.source_position.compress(keep), minlength=len(part)) + 1)
        return np.subtract(known.take(sources), 1, dtype=np.int64)


def arrow(
    source: str,
    relationship: str | None,
    target: str | None,
    types: tuple[str, ...],
    direction: Direction,
    labels: tuple[str, ...] = (),
    length: str = "",
) -> str:
    """Format a traversal step for EXPLAIN, omitting unused variables."""
    inner = (relationship or "").strip() + (":" + "|".join(types) if types else "") + length
    left = "<-" if direction is Direction.IN else "-"
    right = "->" if direction is Direction.OUT else "-"
    end = (target or "").strip() + "".join(f":{x}" for x in labels)
    return f"({source.strip()}){left}[{inner}]{right}({end})"
