"""External merge sort that merges in chunks of bounded size.

Each run samples its sort keys at regular intervals (*fences*). The sorted fences of all runs split the output into
bounded chunks (Li et al., On the versatility of parallel sorting by regular sampling, 1993). Ties are broken by run and
position, so binary search finds an exact split point in every run. Each chunk is concatenated from the runs and sorted
again, which is stable because runs are kept in arrival order.

Fences are compared with the scalar ``order_key``, so runs with different column encodings can be merged. This costs a
few comparisons per run and chunk, and none per row.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import Column, IntArray, ListColumn
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.pieces import paced_sorted
from memoradb.core.limits import SORT_RUN_ROWS
from memoradb.core.ram.garbage import GradualList
from memoradb.core.semantics import order_key

from ...kernels.grouping import sort_positions
from ..runtime.context import Context, batch_bytes
from ..runtime.spill import Place, Spill

FENCE_ROWS: Final = 1_024
"""The number of rows between fences, which is also the size of a block on disk."""

LISTED_RUN_ROWS: Final = 8_192
"""The number of rows per run if keys are Python objects, which take about ten microseconds each to sort."""

MERGED_RUNS_MAX: Final = 64
"""The merge fan-in: when a level has this many disk runs, they are merged into one longer run."""

Key = tuple[Any, ...]


class _Descending:
    """Wraps a key component to reverse its sort order."""

    __slots__ = ("key",)

    def __init__(self, key: Any) -> None:
        self.key = key

    def __lt__(self, other: _Descending) -> bool:
        return other.key < self.key

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Descending) and self.key == other.key

    __hash__ = None  # pyright: ignore[reportAssignmentType]


class Ordering:
    """A sort order given as (column name, descending) pairs. With ``by_row``, the argument row sorts first."""

    def __init__(self, keys: Sequence[tuple[str, bool]], by_row: bool) -> None:
        self._keys = keys
        self._by_row = by_row

    def columns(self, batch: Batch) -> list[tuple[Column, bool]]:
        """Return the key columns of ``batch`` with their descending flags."""
        return [(batch.columns[name], descending) for name, descending in self._keys]

    def row_of(self, batch: Batch) -> IntArray | None:
        """Return the argument rows if they are part of the sort key, otherwise None."""
        return batch.rows() if self._by_row else None

    def sorted(self, batch: Batch) -> Batch:
        """Return ``batch`` stably sorted."""
        return batch.take(sort_positions(self.columns(batch), self.row_of(batch)))

    def key(self, batch: Batch, position: int) -> Key:
        """Return the sort key of one row."""
        parts: list[Any] = [int(batch.rows()[position])] if self._by_row else []
        for name, descending in self._keys:
            part = order_key(batch.columns[name].item(position))
            parts.append(_Descending(part) if descending else part)
        return tuple(parts)


class _Keys:
    """A lazy sequence of a sorted batch's keys, for binary search."""

    def __init__(self, ordering: Ordering, batch: Batch) -> None:
        self._ordering = ordering
        self._batch = batch

    def __len__(self) -> int:
        return self._batch.length

    def __getitem__(self, position: int) -> Key:
        return self._ordering.key(self._batch, position)


class MemoryRun:
    """A sorted run held in memory as one batch."""

    def __init__(self, batch: Batch, ordering: Ordering) -> None:
        self._batch = batch
        self._keys = _Keys(ordering, batch)
        self.length = batch.length
        self.bytes = batch_bytes(batch)
        self.fences = [(self._keys[i], i) for i in range(FENCE_ROWS - 1, batch.length, FENCE_ROWS)]

    def cut(self, key: Key, after: bool, low: int) -> int:
        """Return the insertion point of ``key``, at least ``low``: before equal rows, or ``after`` them."""
        return (bisect_right if after else bisect_left)(self._keys, key, low)

    def read(self, start: int, stop: int) -> Iterator[Batch]:
        """Yield the rows from ``start`` up to ``stop``."""
        if start < stop:
            yield self._batch.slice(start, stop)


class DiskRun:
    """A sorted run in a spill file, read sequentially with one block cached in memory."""

    def __init__(self, places: list[Place], last: list[Key], spill: Spill, ordering: Ordering) -> None:
        self._places = places
        self._last = last
        self._spill = spill
        self._ordering = ordering
        self._starts = np.cumsum([0, *(p.rows for p in places)]).tolist()
        self._block = -1
        self._batch: Batch | None = None
        self.length: int = self._starts[-1]
        self.fences = [(key, stop - 1) for key, stop in zip(last, self._starts[1:], strict=True)]

    def _load(self, block: int) -> Batch:
        if block != self._block or self._batch is None:
            self._batch, self._block = self._spill.read(self._places[block]), block
        return self._batch

    def cut(self, key: Key, after: bool, low: int) -> int:
        # The split point is in the first block whose last row does not precede it.
        block = (bisect_right if after else bisect_left)(self._last, key)
        if block == len(self._places):
            return self.length
        start = self._starts[block]
        keys = _Keys(self._ordering, self._load(block))
        return max(low, start + (bisect_right if after else bisect_left)(keys, key))

    def read(self, start: int, stop: int) -> Iterator[Batch]:
        while start < stop:
            block = bisect_right(self._starts, start) - 1
            first, end = self._starts[block], min(stop, self._starts[block + 1])
            yield self._load(block).slice(start - first, end - first)
            start = end


Run = MemoryRun | DiskRun


def merged(runs: Sequence[Run], ordering: Ordering, context: Context) -> Iterator[Batch]:
    """Merge the runs into chunks of about ``SORT_RUN_ROWS`` rows. Earlier runs win ties."""
    if len(runs) == 1:
        run = runs[0]
        for start in range(0, run.length, SORT_RUN_ROWS):
            pieces = list(run.read(start, min(start + SORT_RUN_ROWS, run.length)))
            yield concat_batches(pieces)
        return
    # (key, run, position) identifies a unique position in the output.
    fences = [(key, number, position) for number, run in enumerate(runs) for key, position in run.fences]
    fences = paced_sorted(fences, tuple, FENCE_ROWS)
    # A chunk holds one block per fence inside it, plus less than one block per run.
    step = 2 * max(run.length for run in runs) // FENCE_ROWS
    step = max(LISTED_RUN_ROWS // FENCE_ROWS, min(step, SORT_RUN_ROWS // FENCE_ROWS))
    lows = [0] * len(runs)
    for fence in [*fences[step - 1 : -1 : step], None]:
        pieces: list[Batch] = []
        for number, run in enumerate(runs):
            context.check()
            if fence is None:
                high = run.length
            elif fence[1] == number:
                high = fence[2] + 1
            else:
                high = run.cut(fence[0], number < fence[1], lows[number])
            pieces.extend(run.read(lows[number], high))
            lows[number] = high
        if pieces:
            piece = concat_batches(pieces)
            yield piece if len(pieces) == 1 else ordering.sorted(piece)


class ExternalSort:
    """Sorts batches in memory and spills sorted runs once it exceeds its share of the statement's memory.

    Large numbers of runs are merged in several passes (Knuth 1998, section 5.4).
    """

    def __init__(self, ordering: Ordering, context: Context, spill: Spill) -> None:
        self._ordering = ordering
        self._context = context
        self._spill = spill
        self._memory = context.held()
        self._loose: list[Batch] = []
        self._loose_rows = self._loose_bytes = 0
        self._runs: list[MemoryRun] = GradualList()
        self._runs_bytes = 0
        self._levels: list[list[DiskRun]] = []

    def __enter__(self) -> ExternalSort:
        return self

    def __exit__(self, *_: object) -> None:
        self._loose, self._runs, self._levels = [], [], []
        self._memory.__exit__()

    def add(self, batch: Batch) -> None:
        """Add a batch, which must include the key columns."""
        self._loose.append(batch)
        self._loose_rows += batch.length
        self._loose_bytes += batch_bytes(batch)
        self._memory.keep_only(self._loose_bytes + self._runs_bytes)
        if self._loose_rows >= self._run_rows(batch):
            self._close_run()
        if self._memory.crowded and (self._loose_rows > 1 or self._runs):
            self._close_run()
            self._write()

    def _run_rows(self, batch: Batch) -> int:
        """Return the target run length, which is shorter if keys must be compared in Python."""
        listed = any(isinstance(column, (ListColumn, VectorColumn)) for column, _ in self._ordering.columns(batch))
        return LISTED_RUN_ROWS if listed else SORT_RUN_ROWS

    def _close_run(self) -> None:
        if not self._loose:
            return
        run = MemoryRun(self._ordering.sorted(concat_batches(self._loose)), self._ordering)
        self._runs.append(run)
        self._runs_bytes += run.bytes
        self._loose, self._loose_rows, self._loose_bytes = [], 0, 0
        self._memory.keep_only(self._runs_bytes)
        self._context.check()

    def _write(self) -> None:
        """Merge all in-memory runs into one run on disk."""
        self._keep(self._written(self._runs), 0)
        self._runs, self._runs_bytes = GradualList(), 0
        self._memory.keep_only(0)

    def _keep(self, run: DiskRun, level: int) -> None:
        if level == len(self._levels):
            self._levels.append([])
        runs = self._levels[level]
        runs.append(run)
        if len(runs) == MERGED_RUNS_MAX:
            self._levels[level] = []
            self._keep(self._written(runs), level + 1)

    def _written(self, runs: Sequence[Run]) -> DiskRun:
        places: list[Place] = []
        last: list[Key] = []
        for piece in merged(runs, self._ordering, self._context):
            for start in range(0, piece.length, FENCE_ROWS):
                self._context.check()
                block = piece.slice(start, start + FENCE_ROWS)
                places.append(self._spill.write(block))
                last.append(self._ordering.key(block, block.length - 1))
        return DiskRun(places, last, self._spill, self._ordering)

    def result(self) -> Iterator[Batch]:
        """Yield all rows in sort order. ``add`` must not be called afterwards."""
        self._close_run()
        runs: list[Run] = [run for level in reversed(self._levels) for run in level]
        runs.extend(self._runs)
        if runs:
            yield from merged(runs, self._ordering, self._context)
