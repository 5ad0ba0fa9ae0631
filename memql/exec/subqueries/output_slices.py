"""Adaptive slicing of outer batches, which bounds the inner rows that Apply and COLLECT buffer."""

from __future__ import annotations

from collections.abc import Iterator

from memoradb.core.columnar.batch import Batch

from ..runtime.context import Context
from ..runtime.operator import Operator

SLICE_ROWS = 4_096
"""The maximum number of outer rows per slice, if the inner plan can multiply rows."""


class OutputSlices:
    """Sizes slices of outer rows by the inner plan's fan-out: first as estimated, then as observed.

    The bound is approximate. A slice has at least one row and is not split if its fan-out is unexpectedly large.
    """

    def __init__(self, inner: Operator, context: Context, rows_max: int | None = None) -> None:
        self._rows_wanted = context.expand_rows_max
        self._rows_max = min(rows_max or SLICE_ROWS, context.rows_max)
        self._grows = inner.grows
        if not self._grows:
            self._size = context.rows_max
            return
        expected = 1.0 if inner.estimate is None else max(inner.estimate.rows, 1.0)
        self._size = self._bounded(self._rows_wanted / expected)

    def of(self, batch: Batch) -> Iterator[Batch]:
        """Yield slices of ``batch``. The caller reports each slice's output size through ``caused``."""
        start = 0
        while start < batch.length:
            stop = start + self._size
            yield batch.slice(start, stop)
            start = stop

    def caused(self, rows_in: int, rows_out: int) -> None:
        """Adapt the slice size after ``rows_in`` outer rows produced ``rows_out`` inner rows."""
        mean = max(rows_out, 1) / rows_in
        if not self._grows:
            return
        # Grow at most fourfold, because the next rows may be high-degree nodes.
        self._size = self._bounded(min(self._rows_wanted / mean, 4 * self._size))

    def _bounded(self, size: float) -> int:
        return int(max(1, min(size, self._rows_max)))
