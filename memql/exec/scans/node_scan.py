"""Argument and label scans."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, Kind, TypedColumn
from memoradb.core.columnar.weights import multiplied
from memoradb.core.numeric.arrays import ascending, run_of, slots_of

from ...kernels.compile import label_mask
from ...plan.expr import LabelTest
from ..runtime.context import Context
from ..runtime.operator import DEMAND_GROWTH, Demand, Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, NodesWithLabels, Reads
from ..runtime.traversal import labelled


class ArgumentScan(Operator):
    """Emit the frame's argument rows."""

    variables: tuple[str, ...] = ()

    @property
    def makes_rows(self) -> bool:
        return False

    @property
    def row_expressions(self) -> tuple[()]:
        return ()

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        if frame.n == 1:
            yield frame.argument
            return
        for start in range(0, frame.n, context.rows_max):
            yield frame.argument.slice(start, start + context.rows_max)

    def describe(self) -> str:
        return ", ".join(self.variables)


def cross(
    batch: Batch,
    variable: str,
    slots: IntArray | range,
    rows_max: int,
    kind: Kind = Kind.NODE,
    demand: Demand | None = None,
) -> Iterator[Batch]:
    """Yield the cross product of ``batch`` and ``slots`` in bounded batches, in row order unless on demand."""
    count = len(slots)
    if not count:
        return
    if demand is not None:
        yield from _crossed_on_demand(batch, variable, slots, rows_max, kind, demand)
        return
    if batch.length == 1 or count >= rows_max:
        for i in range(batch.length):
            for start in range(0, count, rows_max):
                piece = slots[start : start + rows_max]
                if not batch.columns and batch.row is None and batch.weight is None:
                    yield Batch({variable: TypedColumn(kind, _array(piece))}, len(piece))
                    continue
                left = batch
                if batch.length > 1 or len(piece) > 1:
                    left = batch.take(np.full(len(piece), i, np.int64))
                yield left.with_columns({variable: TypedColumn(kind, _array(piece))})
        return
    step = max(1, rows_max // count)
    for start in range(0, batch.length, step):
        stop = min(start + step, batch.length)
        left = batch.take(np.repeat(np.arange(start, stop), count))
        yield left.with_columns({variable: TypedColumn(kind, np.tile(_array(slots), stop - start))})


def _array(slots: IntArray | range) -> IntArray:
    return ascending(slots.start, slots.stop) if isinstance(slots, range) else slots


def _crossed_on_demand(
    batch: Batch, variable: str, slots: IntArray | range, rows_max: int, kind: Kind, demand: Demand
) -> Iterator[Batch]:
    """Yield the cross product in growing rounds, skipping argument rows that are already satisfied."""
    start, size = 0, demand.rows
    if len(demand.satisfied) == 1:
        # With a single argument row there is nothing to interleave, so preserve row order.
        for i in range(batch.length):
            row = batch.slice(i, i + 1)
            start = 0
            while start < len(slots):
                piece = slots[start : start + min(size, rows_max)]
                yield from cross(row, variable, piece, rows_max, kind)
                start += len(piece)
                size = min(size * DEMAND_GROWTH, rows_max)
        return
    while start < len(slots):
        batch = demand.open(batch)
        if not batch.length:
            return
        piece = slots[start : start + min(size, rows_max)]
        yield from cross(batch, variable, piece, rows_max, kind)
        start += len(piece)
        size *= DEMAND_GROWTH


def growing(slots: BitMap, rows: int, rows_max: int, start: int = 0) -> Iterator[IntArray]:
    """Yield the slots after the first ``start``, in pieces that grow from ``rows`` to ``rows_max``."""
    count = len(slots)
    while start < count:
        rows = min(rows, rows_max)
        yield slots_of(slots[start : start + rows] if start or count > rows else slots)
        start, rows = start + rows, rows * DEMAND_GROWTH


class NodeScan(Operator):
    """Emit, for each input row, the nodes that have all of ``labels`` and satisfy ``test``.

    If ``variable`` is None, the node is unused and row weights are multiplied by the node count instead.
    """

    input: Operator
    variable: str | None
    labels: tuple[str, ...] = ()
    test: LabelTest | None = None

    @property
    def is_first_scan(self) -> bool:
        return isinstance(self.input, ArgumentScan)

    @property
    def reads(self) -> Reads:
        return Reads(self.input, (NodesWithLabels(self.labels),), marks_found=False)  # the question covers them all

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        slots: IntArray | range | None = None
        for batch in context.batches(self.input, frame):
            if self.variable is None:
                count = self._count(context)
                if count:
                    weight = multiplied(batch.weight, np.full(batch.length, count, np.int64))
                    yield Batch(batch.columns, batch.length, batch.row, weight)
                continue
            if slots is None:
                slots = self._slots(context)
            yield from cross(batch, self.variable, slots, frame.scan_rows or context.rows_max, demand=frame.demand)

    def _count(self, context: Context) -> int:
        return len(labelled(self.labels, context.view)) if self.test is None else len(self._slots(context))

    def _slots(self, context: Context) -> IntArray | range:
        """Return the matching slots in ascending order, as a range if contiguous to avoid allocating an array."""
        found = labelled(self.labels, context.view)
        if self.test is None and (run := run_of(found)) is not None:
            return run
        slots = np.asarray(found.to_array(), np.int64)
        return slots if self.test is None else slots.take(np.flatnonzero(label_mask(self.test, slots, context)))

    def describe(self) -> str:
        return f"({(self.variable or '').strip()}{''.join(f':{x}' for x in self.labels)})"
