"""SKIP and LIMIT, applied per argument row. A weighted row that straddles a bound has its weight reduced."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.columnar.weights import SATURATED, narrowed, widened
from memoradb.core.numeric.arrays import all_true, run_starts
from memoradb.core.values import INTEGER_MAX

from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.row_count import row_count


class Window:
    """Selects rows ``skip`` to ``skip + count`` of a stream, counting separately for each argument row."""

    def __init__(self, skip: int, count: int | None, frame: Frame) -> None:
        self._skip = skip
        # Row counters have 64 bits, so a larger bound is the same as no bound.
        self._end = None if count is None or skip + count > INTEGER_MAX else skip + count
        self._seen = np.zeros(max(frame.n, 1), np.int64)

    def full(self) -> BoolArray | None:
        """Return a mask of the argument rows that have reached the limit, or None if there is no limit."""
        return None if self._end is None else self._seen >= self._end

    def satisfied(self) -> bool:
        """Return whether every argument row has reached the limit."""
        full = self.full()
        return full is not None and all_true(full)

    def take(self, batch: Batch) -> Batch | None:
        """Advance over ``batch`` and return its rows inside the window, or None if there are none."""
        if len(self._seen) == 1 and batch.weight is None:
            return self._sliced(batch)
        rows, weights = batch.rows(), batch.weights()
        before = self._counted(rows, weights)
        skipped = np.maximum(self._skip - before, 0)
        passed: IntArray = np.where(weights == SATURATED, SATURATED, weights - skipped)
        if self._end is not None:
            passed = np.minimum(passed, self._end - np.maximum(before, self._skip))
        kept = np.flatnonzero(passed > 0)
        if not len(kept):
            return None
        out = batch.take(kept) if len(kept) < batch.length else batch
        weight = None if batch.weight is None else passed.take(kept)
        return Batch(out.columns, out.length, out.row, weight)

    def _sliced(self, batch: Batch) -> Batch | None:
        """Implement ``take`` as a slice, for unweighted rows of a single argument row."""
        before = self._seen.item(0)
        after = before + batch.length
        self._seen[0] = min(after, SATURATED)
        start = max(self._skip - before, 0)
        stop = batch.length if self._end is None or after <= self._end else self._end - before
        return batch.slice(start, stop) if start < stop else None

    def _counted(self, rows: IntArray, weights: IntArray) -> IntArray:
        """Return each row's weighted offset within its argument row, and advance the counters."""
        weights = widened(weights, int(self._seen.max()))
        seen = self._seen.astype(weights.dtype, copy=False)
        order = np.argsort(rows, kind="stable")
        sorted_rows, sorted_weights = rows.take(order), weights.take(order)
        total = np.cumsum(sorted_weights)
        starts = run_starts(sorted_rows)
        base = np.repeat(total.take(starts) - sorted_weights.take(starts), np.diff(starts, append=len(rows)))
        before = np.empty_like(weights)
        before[order] = seen.take(sorted_rows) + total - sorted_weights - base
        np.add.at(seen, rows, weights)
        self._seen = narrowed(seen)
        return narrowed(before)


class Limit(Operator):
    """Emit the first ``count`` rows. With ``exhaust``, drain the input anyway because it writes."""

    input: Operator
    count: Expr
    exhaust: bool = False

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        count = row_count(self.count, frame, context, "LIMIT")
        window = Window(0, count, frame)
        if self.exhaust:
            for batch in context.batches(self.input, frame.whole()):
                out = window.take(batch)
                if out is not None:
                    yield out
            return
        if window.satisfied():
            return
        asked = frame.asked(min(count, context.rows_max))
        for batch in context.batches(self.input, asked):
            out = window.take(batch)
            full = window.full()
            if full is not None and asked.demand is not None:
                asked.demand.satisfied |= full
            if out is not None:
                yield out
            if window.satisfied():
                return

    def describe(self) -> str:
        return show(self.count)


class Skip(Operator):
    """Discard the first ``count`` rows."""

    input: Operator
    count: Expr

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        window = Window(row_count(self.count, frame, context, "SKIP"), None, frame)
        for batch in context.batches(self.input, frame):
            out = window.take(batch)
            if out is not None:
                yield out

    def describe(self) -> str:
        return show(self.count)
