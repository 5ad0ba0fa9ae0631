"""A join on inequalities, with any equalities beside them, which replaces a filtered cross product.

It adapts and treats errors as a ``ValueJoin`` does, and may pass on pairs that do not match: the filter above it stays.
Until the table pays off, each probe row searches an index if there is one, and otherwise scans the right side. The
matches of a probe row come in the order of the right side either way.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import reduce
from operator import and_
from typing import Final

import numpy as np
from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import Column, IntArray, node_column
from memoradb.core.columnar.weights import multiplied
from memoradb.core.values import Value

from ...kernels.compile import Evaluator, compile_expression, compile_predicate
from ...kernels.grouping import group_rows
from ...plan.expr import TRUE, Expr, Variable
from ...plan.printer import show, show_variable
from ..rows.hash_join import KEY_PREFIX, Half, without_null_keys
from ..rows.value_join import FAILURES, FEW_ROWS, START_ROWS, Key, Progress, ValueJoin
from ..runtime.context import Context, Held
from ..runtime.operator import DEMAND_GROWTH, Demand, Frame, Operator
from ..runtime.partitions import key_hashes
from ..runtime.reads import NodesWithLabels, Reads
from ..runtime.row_count import row_count
from ..runtime.traversal import degree_slices
from ..scans.index_lookup import Search
from ..scans.index_order import IndexOrder
from ..scans.index_scan import keep_labelled
from ..scans.key_bounds import compared
from .bounds import Bound
from .range_table import BYTES_PER_ROW, Limits, Pairs, RangeTable, Runs, all_pairs

_AMOUNT: Final = " amount"
"""Follows the name of a limit's column in that of its shift."""


class Seek(Struct, frozen=True):
    """A search for the nodes with ``labels`` at which the right side starts, by ``operands`` from one left row."""

    variable: str
    labels: tuple[str, ...]
    search: Search
    operands: tuple[Expr, ...]


class Nearest(Struct, frozen=True):
    """The consumer needs only the first matches of each left row, counted from the first bound.

    Their number is the sum of ``counts``, and ``test`` is the whole filter above the join.
    """

    counts: tuple[Expr, ...]
    test: Expr
    tests_more: bool
    """Whether that has conditions besides those of the join."""
    with_ties: bool
    """Whether it also needs all others that have the last value."""
    order: IndexOrder | None = None
    """The order in which the index of the join's ``Seek`` has them, if it does."""
    by_comparison: bool = False
    """Whether "first" is decided by ``<``, which unlike ORDER BY cannot rank all lists or points."""


class RangeHalf(Half, kw_only=True):
    """A build side with its range table."""

    ranges: RangeTable
    has_pure_groups: bool
    """Whether it is known that rows with equal hashes have equal keys."""


class RangeJoin(ValueJoin):
    """Join on ``bounds``, and on ``values`` if there are any.

    Attributes:
        sought: with a ``seek``, the right side without its first scan. The argument has the nodes that were found.
    """

    bounds: tuple[Bound, ...] = ()
    seek: Seek | None = None
    sought: Operator | None = None
    nearest: Nearest | None = None
    _bounds: tuple[dict[str, Evaluator], dict[str, Evaluator]] = ({}, {})
    """The columns that the bounds add to the left and to the right side."""
    _operands: tuple[Evaluator, ...] = ()
    _passing: Callable[[Batch, Context], IntArray] | None = None

    def __post_init__(self) -> None:
        super().__post_init__()
        left: dict[str, Evaluator] = {}
        right: dict[str, Evaluator] = {}
        for name, bound in zip(self._bound_names, self.bounds, strict=True):
            left[name] = compile_expression(bound.limit)
            right[name] = compile_expression(bound.value)
            if bound.shift is not None:
                left[name + _AMOUNT] = compile_expression(bound.shift.amount)
        self._bounds = (left, right)
        if self.seek is not None:
            self._operands = tuple(map(compile_expression, self.seek.operands))
        if self.nearest is not None:
            self._passing = compile_predicate(self.nearest.test)

    def with_nearest(self, bounds: tuple[Bound, ...], nearest: Nearest) -> RangeJoin:
        """Return this join for a consumer of the ``nearest`` matches, with its bounds in another order."""
        fields = {name: getattr(self, name) for name in self.__struct_fields__ if not name.startswith("_")}
        return type(self)(**fields | {"bounds": bounds, "nearest": nearest})

    @property
    def reads(self) -> Reads:
        if self.kept:
            return Reads(self.left, unchanging=(self.right,) if self.sought is None else (self.right, self.sought))
        return Reads(self.left, () if self.seek is None else (NodesWithLabels(self.seek.labels),))

    @property
    def _bound_names(self) -> list[str]:
        return [f"{KEY_PREFIX}bound {number}" for number in range(len(self.bounds))]

    def _keys(self) -> list[Key]:
        keys = super()._keys()
        for name, bound in zip(self._bound_names, self.bounds, strict=True):
            keys.append(Key(name, bound.limit, bound.test(Variable(name), Variable(name + _AMOUNT))))
            if bound.shift is not None:
                keys.append(Key(name + _AMOUNT, bound.shift.amount, TRUE))
        return keys

    def _hashed(self, batches: Iterator[Batch], side: int, context: Context) -> Iterator[Batch]:
        """Also add a column for this side of each bound."""
        names = [name for name, bound in zip(self._bound_names, self.bounds, strict=True) if bound.open_side is None]

        def with_bounds(batch: Batch) -> Batch:
            evaluators = self._bounds[side].items()
            return batch.with_columns({name: context.typed(evaluate(batch, context)) for name, evaluate in evaluators})

        for batch in super()._hashed(map(with_bounds, batches), side, context):
            batch = without_null_keys(batch, names)
            if batch.length:
                yield batch

    # --- the table

    @property
    def _may_merge(self) -> bool:
        return False

    def _half(self, held: list[Batch], by_row: bool, memory: Held, context: Context) -> Half:
        """Build a range table, or a hash table on the equalities alone if only that fits."""
        table_bytes = sum(batch.length for batch in held) * len(self.bounds) * BYTES_PER_ROW
        if not held or not memory.add_if_spare(table_bytes):
            return super()._half(held, by_row, memory, context)
        rows = concat_batches(held, context.check)
        by_value: dict[Expr, Column] = {}
        for name, bound in zip(self._bound_names, self.bounds, strict=True):
            by_value.setdefault(bound.value, rows.columns[name])
        columns = [by_value[bound.value] for bound in self.bounds]
        ranges = RangeTable(self.bounds, columns, self._hashes(rows), context)
        may_skip_rows = self.keys_only or self.nearest is not None
        is_pure = may_skip_rows and not self._has_collisions(rows, ranges, context)
        return RangeHalf(rows, ranges=ranges, has_pure_groups=is_pure)

    def _hashes(self, batch: Batch) -> IntArray | None:
        """Return one hash of the equality keys of each row, or None if there are no equalities."""
        if not self.values:
            return None
        return key_hashes([batch.columns[name] for name in self._hash_names], None, batch.length).view(np.int64)

    def _has_collisions(self, rows: Batch, ranges: RangeTable, context: Context) -> bool:
        keys = [context.typed(evaluate(rows, context)) for evaluate in self._values[1]]
        return bool(keys) and len(group_rows(keys, None, rows.length)[1]) > ranges.group_count

    def _met(self, left: Iterator[Batch], half: Half, by_row: bool, context: Context) -> Iterator[Batch]:
        for batch in left:
            yield from self._probed(batch, half, None, context)

    def _probed(self, batch: Batch, half: Half, demand: Demand | None, context: Context) -> Iterator[Batch]:
        if not isinstance(half, RangeHalf):
            yield from super()._probed(batch, half, demand, context)
            return
        limits = [Limits(batch.columns[name], batch.columns.get(name + _AMOUNT)) for name in self._bound_names]
        runs = half.ranges.runs(limits, self._hashes(batch), context)
        are_alike = runs.is_exact and half.has_pure_groups  # if one row of a run matches, all do
        if are_alike and self.keys_only and half.rows.weight is None:
            yield from self._counted_runs(batch, half, runs)
            return
        owners = batch.rows()
        if self.nearest is not None:
            candidates = half.ranges.pairs(self._nearest_runs(batch, half, runs, are_alike, context), True, context)
        elif demand is not None and bool((owners[1:] > owners[:-1]).all()):
            candidates = _on_demand(half.ranges, runs, demand, owners, context)
        else:
            candidates = half.ranges.pairs(runs, True, context)
        for positions, rows in _in_batches(candidates, context):
            yield from self._kept_pairs(batch, half.rows, positions, rows, None)

    def _counted_runs(self, batch: Batch, half: RangeHalf, runs: Runs) -> Iterator[Batch]:
        """Yield one match of each probe row, with the number of its matches as a weight."""
        positions = np.flatnonzero(runs.starts < runs.stops)
        if len(positions):
            pairs = self._pairs(batch, half.rows, positions, half.ranges.rows_at(runs.starts.take(positions)))
            weight = multiplied(pairs.weight, (runs.stops - runs.starts).take(positions))
            yield Batch(pairs.columns, pairs.length, pairs.row, weight)

    def _nearest_runs(self, batch: Batch, half: RangeHalf, runs: Runs, are_alike: bool, context: Context) -> Runs:
        """Shorten each run to an end that has enough matches."""
        assert self.nearest is not None
        if self.nearest.by_comparison and not runs.is_ordered:
            return runs
        wanted = min(_wanted(self.nearest, context), half.ranges.size)
        if are_alike and not self.nearest.tests_more:
            starts = np.maximum(runs.stops - wanted, runs.starts)
        else:
            starts = self._tested_starts(batch, half, runs, wanted, context)
        if self.nearest.with_ties:
            starts = np.where(starts < runs.stops, np.maximum(half.ranges.first_of_ties(starts), runs.starts), starts)
        return replace(runs, starts=starts)

    def _tested_starts(self, batch: Batch, half: RangeHalf, runs: Runs, wanted: int, context: Context) -> IntArray:
        """Find a start for each run from which it has ``wanted`` matches, by testing growing parts from its end."""
        size = wanted
        missing = np.full(batch.length, wanted)
        starts = runs.stops
        while (is_open := (missing > 0) & (starts > runs.starts)).any():
            earlier = np.where(is_open, np.maximum(starts - size, runs.starts), starts)
            part = replace(runs, starts=earlier, stops=starts)
            for positions, rows in _in_batches(half.ranges.pairs(part, False, context), context):
                passed = self._passed(self._pairs(batch, half.rows, positions, rows), context)
                np.subtract.at(missing, positions.take(passed), 1)
            starts = earlier
            size *= DEMAND_GROWTH
        return starts

    def _passed(self, pairs: Batch, context: Context) -> IntArray:
        """Return the positions of the pairs that the filter above will keep; none if it may raise instead."""
        assert self._passing is not None
        try:
            return self._passing(pairs, context)
        except FAILURES:
            return np.zeros(0, np.int64)

    # --- the index

    def _least_scans(self, rows: int, frame: Frame) -> float:
        scans = super()._least_scans(rows, frame)
        return scans if self.seek is None else min(scans, rows * self._share(START_ROWS))

    def _scanned(self, row: Batch, demand: Demand | None, progress: Progress, context: Context) -> Iterator[Batch]:
        """Search the index instead, unless a key of the row fails."""
        if self.seek is None or (demand is not None and demand.satisfied[row.rows()[0]]):
            return super()._scanned(row, demand, progress, context)
        try:
            keys = {name: evaluate(row, context).item(0) for name, evaluate in self._left_keys.items()}
            if self.nearest is not None and self.nearest.order is not None:
                limits = [keys[name] for name in self._bound_names]
                found = self._nearest_in_index(row, limits, progress, context)
            else:
                operands = [evaluate(row, context).item(0) for evaluate in self._operands]
                found = self._from_nodes(row, self.seek.search.slots(operands, context.view), progress, context)
        except FAILURES:
            return super()._scanned(row, demand, progress, context)
        progress.scans += self._share(START_ROWS)
        return found

    def _from_nodes(self, row: Batch, slots: IntArray, progress: Progress, context: Context) -> Iterator[Batch]:
        """Pair one left row with the rows of the right side that start at some nodes."""
        assert self.seek is not None and self.sought is not None
        progress.scans += self._share(len(slots))
        if len(self.seek.labels) > 1:
            _, slots = keep_labelled(slots, slots, self.seek.labels, context)
        for start in range(0, len(slots), context.rows_max):
            nodes = slots[start : start + context.rows_max]
            owners = np.arange(len(nodes)) if len(nodes) > 1 else None
            argument = Batch({self.seek.variable: node_column(nodes)}, len(nodes), owners)
            for right in context.batches(self.sought, Frame(argument, len(nodes))):
                yield from self._kept_pairs(row, right, np.zeros(right.length, np.int64), np.arange(right.length), None)

    def _nearest_in_index(
        self, row: Batch, limits: list[Value], progress: Progress, context: Context
    ) -> Iterator[Batch]:
        """Read the index away from the first bound, until the row has enough matches."""
        nearest = self.nearest
        assert nearest is not None and nearest.order is not None
        on_key = [
            compared(bound.operator, limit)
            for bound, limit in zip(self.bounds, limits, strict=True)
            if bound.is_plain and bound.value == self.bounds[0].value
        ]
        missing = _wanted(nearest, context)
        for page in nearest.order.pages(context.view, reduce(and_, on_key), missing, context.rows_max):
            for pairs in self._from_nodes(row, page, progress, context):
                missing -= len(self._passed(pairs, context))
                yield pairs
            if missing > 0:
                continue
            if nearest.with_ties:
                for ties in nearest.order.ties_after(context.view, page.item(-1), context.rows_max):
                    yield from self._from_nodes(row, ties, progress, context)
            return

    # --- EXPLAIN

    @property
    def name(self) -> str:
        return "RangeJoin"

    @property
    def switches(self) -> tuple[str, ...]:
        switches = ["range_join"]
        if not all(bound.is_plain for bound in self.bounds):
            switches.append("derived_bounds")
        if self.nearest is not None:
            switches.append("nearest_join")
        return tuple(switches)

    def _conditions(self) -> list[str]:
        return super()._conditions() + [bound.describe() for bound in self.bounds]

    def describe(self) -> str:
        text = super().describe()
        if self.nearest is not None:
            text += f"; nearest {' + '.join(map(show, self.nearest.counts))}"
        if self.seek is not None:
            text += f"; for few rows, {show_variable(self.seek.variable)} by {self.seek.search.name}"
        return text


def _wanted(nearest: Nearest, context: Context) -> int:
    return max(1, sum(row_count(count, Frame.top(), context, "LIMIT") for count in nearest.counts))


def _on_demand(table: RangeTable, runs: Runs, demand: Demand, owners: IntArray, context: Context) -> Iterator[Pairs]:
    """Yield candidates for a consumer that may stop early, given a different argument row for each probe row.

    A long run probably has a match among the first rows of the right side. So it is first paired with growing numbers
    of those, and listed only once that is no more work.
    """
    counts = runs.stops - runs.starts
    tried = np.zeros(len(counts), np.int64)
    start = 0
    stop = max(demand.rows, FEW_ROWS)
    while len(probes := np.flatnonzero((counts > stop) & ~demand.satisfied.take(owners))):
        for first, last in degree_slices(np.full(len(probes), stop - start), context.expand_rows_max):
            yield all_pairs(probes[first:last], start, stop)
        tried[probes] = stop
        start = stop
        stop *= DEMAND_GROWTH
    rest = replace(runs, stops=np.where(demand.satisfied.take(owners), runs.starts, runs.stops))
    for positions, rows in table.pairs(rest, True, context):
        new = np.flatnonzero(rows >= tried.take(positions))
        yield positions.take(new), rows.take(new)


def _in_batches(candidates: Iterable[Pairs], context: Context) -> Iterator[Pairs]:
    size = context.expand_rows_max
    for positions, rows in candidates:
        for start in range(0, len(rows), size):
            context.check()
            yield positions[start : start + size], rows[start : start + size]
