"""Hash join of two subpatterns on their shared nodes.

The right (build) side is loaded into a ``hash_table``, and the left side probes it batch by batch. If the build side
exceeds its share of memory, both sides are partitioned to disk and joined partition by partition (the grace hash join;
Kitsuregawa, Tanaka and Moto-oka 1983). The matches come in the same order either way.

The weights of joined rows multiply. If no right column is read, matches only increase the left row's weight.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import BoolArray, Column, IntArray, Kind, RaggedColumn, TypedColumn
from memoradb.core.columnar.weights import multiplied, summed
from memoradb.core.numeric.array_sets import intersection_of
from memoradb.core.ram.footprint import batch_bytes
from memoradb.core.values import RelationshipRef

from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr
from ...plan.printer import show, show_variable
from ..runtime.arrival import OrderedPartitions
from ..runtime.context import Context, Held
from ..runtime.deferred_errors import error_last
from ..runtime.operator import Frame, Operator
from ..runtime.partitions import LEVELS_MAX, Partitions, key_hashes
from ..runtime.reads import Reads
from ..runtime.spill import Spill
from ..runtime.traversal import degree_slices, element_slots
from .hash_table import Table

KEY_PREFIX: Final = " hash "
"""The name prefix of the temporary columns that hold join values or their hashes."""


class Half(Struct):
    """The build side of a join: its rows and their hash table, which is None if there are no rows."""

    rows: Batch
    table: Table | None = None
    ways: IntArray | None = None
    """The weighted row count of each bucket; set if the join needs only match counts."""


class Kept:
    """A per-statement cache for a build side that all frames share. ``half`` is None until it is built."""

    __slots__ = ("bytes", "half")

    def __init__(self) -> None:
        self.half: Half | None = None
        self.bytes = 0

    def drop(self, context: Context) -> None:
        """Release the build side before the statement ends."""
        context.release(self.bytes)
        self.half, self.bytes = None, 0


class HashJoin(Operator):
    """Join left and right rows that agree on the node variables in ``keys``. Null keys never match.

    Attributes:
        shown: the right columns that later operators read.
        apart: pairs of left and right relationship (or list) variables that must have no relationship in common.
        correlated: the right side also reads the frame's argument, so the argument row is part of the key. Otherwise
            the right side runs once for all argument rows.
        values: pairs of left and right expressions that must also be equal. Only their hashes are compared, so a later
            filter must reject collisions.
        kept: build the uncorrelated right side for the first frame and reuse it for later frames.
    """

    left: Operator
    right: Operator
    keys: tuple[str, ...]
    shown: tuple[str, ...] = ()
    apart: tuple[tuple[str, str], ...] = ()
    correlated: bool = False
    values: tuple[tuple[Expr, Expr], ...] = ()
    kept: bool = False
    _values: tuple[list[Evaluator], list[Evaluator]] = ([], [])

    def __post_init__(self) -> None:
        self._values = (
            [compile_expression(mine) for mine, _ in self.values],
            [compile_expression(its) for _, its in self.values],
        )

    @property
    def reads(self) -> Reads:
        return Reads(self.left)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        left = context.batches(self.left, frame)
        first = next(left, None)
        if first is None:
            return
        left = self._hashed(chain([first], left), 0, context)
        kept = context.kept(self, Kept) if self.kept else None
        if kept is not None and kept.half is not None:
            yield from self._met(left, kept.half, False, context)
            return
        right = context.batches(self.right, frame.whole() if self.correlated else Frame.top())
        with context.spill() as spill:
            by_row = self.correlated and frame.n > 1
            yield from self._matched(left, self._hashed(right, 1, context), by_row, context, spill, 0, kept)

    def _hashed(self, batches: Iterator[Batch], side: int, context: Context) -> Iterator[Batch]:
        """Drop rows with a null key and add a hash column for each join value."""
        evaluators = self._values[side]
        for batch in batches:
            batch = without_null_keys(batch, self.keys)
            for number, evaluate in enumerate(evaluators):
                column = context.typed(evaluate(batch, context))
                batch = batch.with_columns({f"{KEY_PREFIX}{number}": hash_column(column)})
            if evaluators:
                batch = without_null_keys(batch, self._hash_names)
            if batch.length:
                yield batch

    @property
    def _slot_names(self) -> tuple[str, ...]:
        return self.keys

    @property
    def _hash_names(self) -> tuple[str, ...]:
        return tuple(f"{KEY_PREFIX}{number}" for number in range(len(self.values)))

    def _matched(
        self,
        left: Iterator[Batch],
        right: Iterator[Batch],
        by_row: bool,
        context: Context,
        spill: Spill,
        level: int,
        kept: Kept | None = None,
    ) -> Iterator[Batch]:
        """Join in memory, or partition both sides recursively if the build side exceeds its share of memory."""
        held: list[Batch] = []
        with context.held() as memory:
            for batch in right:
                held.append(batch)
                memory.add(batch_bytes(batch))
                if memory.crowded and level < LEVELS_MAX and (self.keys or self.values or by_row):
                    built = Partitions(spill, level)
                    self._deal(built, held, by_row)
                    held.clear()
                    memory.keep_only(0)
                    self._deal(built, right, by_row)
                    yield from self._in_parts(left, built, by_row, context, spill)
                    return
            half = self._half(held, by_row, memory, context)
            del held
            if kept is not None:
                kept.half, kept.bytes = half, memory.passed_on()
                context.hold(kept.bytes)  # until the statement ends
            yield from self._met(left, half, by_row, context)

    def _in_parts(
        self, left: Iterator[Batch], built: Partitions, by_row: bool, context: Context, spill: Spill
    ) -> Iterator[Batch]:
        """Partition the left side like the right one, and join each pair of partitions."""
        probes = OrderedPartitions(spill, built.level)

        def result_of(number: int) -> Iterator[Batch]:
            return self._matched(probes.of(number), built.of(number), by_row, context, spill, built.level + 1)

        with error_last(left) as batches:
            self._deal(probes, batches, by_row)
            yield from probes.results(result_of, context)

    def _half(self, held: list[Batch], by_row: bool, memory: Held, context: Context) -> Half:
        if not held:
            return Half(Batch({}, 0))
        rows = concat_batches(held, context.check)
        table = Table(self._parts(rows, by_row), context)
        memory.add(table.bytes)
        return Half(rows, table, self._ways(rows, table))

    def _met(self, left: Iterator[Batch], half: Half, by_row: bool, context: Context) -> Iterator[Batch]:
        """Probe the build side with each left batch and yield the matches."""
        if half.table is None:
            return
        for batch in left:
            if half.ways is not None:
                yield from self._counted(batch, by_row, half.table, half.ways)
            else:
                parts = self._parts(batch, by_row)
                yield from self._listed(batch, parts, *half.table.find(parts), half.rows, half.table, context)

    def _deal(self, parts: Partitions, batches: Iterable[Batch], by_row: bool) -> None:
        names = (*self._slot_names, *self._hash_names)
        for batch in batches:
            parts.add(batch, [batch.columns[name] for name in names], batch.rows() if by_row else None)

    def _parts(self, batch: Batch, by_row: bool) -> list[IntArray]:
        parts = [element_slots(batch.columns[name], Kind.NODE)[0] for name in self._slot_names]
        parts.extend(_integers(batch.columns[name]) for name in self._hash_names)
        if by_row or not parts:
            parts.insert(0, batch.rows() if by_row else np.zeros(batch.length, np.int64))
        return parts

    def _ways(self, built: Batch, table: Table) -> IntArray | None:
        """Return the weighted row count of each bucket, or None if the join needs the individual rows."""
        if self.shown or self.apart or self.values or not table.perfect:
            return None
        if built.weight is None:
            return table.counts
        ordered = np.repeat(np.arange(len(table.counts)), table.counts)
        return summed(built.weight.take(table.order), ordered, len(table.counts))

    def _counted(self, batch: Batch, by_row: bool, table: Table, ways: IntArray) -> Iterator[Batch]:
        factor = table.of_place(self._parts(batch, by_row), ways)
        kept = np.flatnonzero(factor)
        if len(kept):
            out = batch if len(kept) == batch.length else batch.take(kept)
            yield Batch(out.columns, out.length, out.row, multiplied(out.weight, factor.take(kept)))

    def _listed(
        self,
        batch: Batch,
        parts: list[IntArray],
        starts: IntArray,
        counts: IntArray,
        built: Batch,
        table: Table,
        context: Context,
    ) -> Iterator[Batch]:
        """Yield each probe row's matches among the ``counts`` table entries from ``starts`` on."""
        live = np.flatnonzero(counts)
        size = context.expand_rows_max
        for start, stop in degree_slices(counts.take(live), size):
            some = live[start:stop]
            here, begins = counts.take(some), starts.take(some)
            total = int(here.sum())
            # A single row can have more matches than fit in one batch.
            for low in range(0, total, size):
                context.check()
                if total <= size:
                    positions = np.repeat(some, here)
                    inner = np.repeat(begins - (np.cumsum(here) - here), here) + np.arange(total)
                else:
                    inner = begins[0] + np.arange(low, min(low + size, total))
                    positions = np.full(len(inner), some[0], np.int64)
                rows = table.order.take(inner)
                yield from self._kept_pairs(batch, built, positions, rows, table.equal(parts, positions, rows))

    def _kept_pairs(
        self, batch: Batch, built: Batch, positions: IntArray, rows: IntArray, keep: BoolArray | None
    ) -> Iterator[Batch]:
        """Yield the pairs in the mask ``keep`` that share no relationship."""
        for name, other in self.apart:
            differ = relationships_apart(batch.columns[name], built.columns[other], positions, rows)
            keep = differ if keep is None else keep & differ
        if keep is not None and not keep.all():
            kept = np.flatnonzero(keep)
            positions, rows = positions.take(kept), rows.take(kept)
        if len(positions):
            yield self._pairs(batch, built, positions, rows)

    def _pairs(self, batch: Batch, built: Batch, positions: IntArray, rows: IntArray) -> Batch:
        if not self.keys or self.values:
            batch = batch.only([name for name in batch.columns if not name.startswith(KEY_PREFIX)])
        if not self.shown:
            # No right column is read, so add up the matches as weights.
            weights = np.ones(len(rows), np.int64) if built.weight is None else built.weight.take(rows)
            factor = summed(weights, positions, batch.length)
            kept = np.flatnonzero(factor)
            out = batch.take(kept)
            return Batch(out.columns, out.length, out.row, multiplied(out.weight, factor.take(kept)))
        out = batch.take(positions)
        columns = {**out.columns, **{name: built.columns[name].take(rows) for name in self.shown}}
        weight = out.weight
        if built.weight is not None:
            weight = multiplied(weight, built.weight.take(rows))
        return Batch(columns, out.length, out.row, weight)

    @property
    def switches(self) -> tuple[str, ...]:
        return ("hash_join",)

    def _condition(self, sides: tuple[Expr, Expr]) -> str:
        return " = ".join(map(show, sides))

    def _conditions(self) -> list[str]:
        return [*map(show_variable, self.keys), *map(self._condition, self.values)]

    def describe(self) -> str:
        on = self._conditions()
        text = f"on {', '.join(on)}" if on else "each with each"
        if self.shown:
            text += f" with {', '.join(map(show_variable, self.shown))}"
        return text + ("; kept" if self.kept else "")


def hash_column(column: Column) -> TypedColumn:
    """Return a non-negative hash of each value, or null for null."""
    hashes = (key_hashes([column], None, len(column)) >> np.uint64(1)).astype(np.int64)
    return TypedColumn(Kind.INTEGER, hashes, column.nulls())


def _integers(column: Column) -> IntArray:
    assert isinstance(column, TypedColumn)
    return column.data


def without_null_keys(batch: Batch, keys: Sequence[str]) -> Batch:
    """Drop the rows that have a null in one of the columns ``keys``."""
    keep: BoolArray | None = None
    for name in keys:
        nulls = batch.columns[name].nulls()
        if nulls is not None:
            keep = ~nulls if keep is None else keep & ~nulls
    return batch if keep is None or keep.all() else batch.take(np.flatnonzero(keep))


def relationships_apart(left: Column, right: Column, positions: IntArray, rows: IntArray) -> BoolArray:
    """Return a mask that is true if ``left[positions[i]]`` and ``right[rows[i]]`` share no relationship.

    Each column holds either relationships or lists of relationships.
    """
    if isinstance(left, TypedColumn) and isinstance(right, TypedColumn):
        return left.data.take(positions) != right.data.take(rows)
    first_owner, first = _members(left, positions)
    second_owner, second = _members(right, rows)
    apart = np.ones(len(positions), np.bool_)
    common = intersection_of(first_owner << 32 | first, second_owner << 32 | second)
    apart[common >> 32] = False
    return apart


def _members(column: Column, positions: IntArray) -> tuple[IntArray, IntArray]:
    """Flatten the selected rows into parallel arrays of (index into ``positions``, relationship slot)."""
    taken = column.take(positions)
    if isinstance(taken, TypedColumn):
        return np.arange(len(positions)), taken.data
    if isinstance(taken, RaggedColumn) and isinstance(taken.child, TypedColumn):
        lengths = np.diff(taken.offsets)
        return np.repeat(np.arange(len(positions)), lengths), taken.child.data[taken.offsets[0] : taken.offsets[-1]]
    owners: list[int] = []
    slots: list[int] = []
    for i, value in enumerate(taken.values()):
        for item in value if isinstance(value, list) else [value]:
            if isinstance(item, RelationshipRef):
                owners.append(i)
                slots.append(item.slot)
    return np.array(owners, np.int64), np.array(slots, np.int64)
