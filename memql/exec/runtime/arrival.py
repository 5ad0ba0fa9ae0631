"""Restores the order of rows after hash partitioning, so that a result does not depend on free memory.

Rows are numbered as they are first spilled. Each partition keeps their order, and so does its result. The results are
written to disk as sorted runs, and merged by number. Unlike a sort's runs, they need not have fitted in memory, so
their blocks are bounded in bytes rather than rows.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import Column, IntArray, Kind, TypedColumn
from memoradb.core.limits import SPILL_BYTES_MIN, SPILL_SHARE
from memoradb.core.ram.footprint import batch_bytes

from .context import Context
from .partitions import PARTITIONS, Partitions
from .spill import Place, Spill

ARRIVAL: Final = "\0arrival"
"""The name of the temporary column with each row's number, chosen not to clash with a variable."""


def arrivals(batch: Batch) -> IntArray:
    """Return the numbers of a batch that was read from ``OrderedPartitions``."""
    column = batch.columns[ARRIVAL]
    assert isinstance(column, TypedColumn)
    return column.data


class OrderedPartitions(Partitions):
    """Partitions whose rows have the column ``ARRIVAL``. Level 0 adds it, and deeper levels are given it."""

    def __init__(self, spill: Spill, level: int) -> None:
        super().__init__(spill, level)
        self._count = 0

    def add(self, batch: Batch, columns: Sequence[Column], row: IntArray | None) -> None:
        if self.level == 0:
            numbers = np.arange(self._count, self._count + batch.length)
            batch = batch.with_columns({ARRIVAL: TypedColumn(Kind.INTEGER, numbers)})
            self._count += batch.length
        super().add(batch, columns, row)

    def results(self, result_of: Callable[[int], Iterator[Batch]], context: Context) -> Iterator[Batch]:
        """Yield the results of all partitions in order of arrival. Each must keep ``ARRIVAL``, in ascending order."""
        # The merge holds a block of each run, and a copy of what it emits.
        block_bytes = min(context.memory_limit // SPILL_SHARE, SPILL_BYTES_MIN) // (2 * PARTITIONS)
        runs = [_Run(_blocks(result_of(number), block_bytes), self._spill) for number in range(PARTITIONS)]
        for batch in _merged(runs, context):
            if self.level == 0:
                batch = batch.only([name for name in batch.columns if name != ARRIVAL])
            for start in range(0, batch.length, context.rows_max):
                yield batch.slice(start, start + context.rows_max)


def _blocks(batches: Iterator[Batch], block_bytes: int) -> Iterator[Batch]:
    """Split and join batches into blocks of at most about ``block_bytes``, or of one row."""
    waiting: list[Batch] = []
    waiting_bytes = 0
    for batch in batches:
        size = batch_bytes(batch)
        if waiting and waiting_bytes + size > block_bytes:
            yield concat_batches(waiting)
            waiting, waiting_bytes = [], 0
        if size <= block_bytes:
            waiting.append(batch)
            waiting_bytes += size
            continue
        rows = max(1, batch.length * block_bytes // size)
        for start in range(0, batch.length, rows):
            yield batch.slice(start, start + rows)
    if waiting:
        yield concat_batches(waiting)


class _Block(Struct, frozen=True):
    """A spilled batch with the numbers of its first and last row."""

    place: Place
    first: int
    last: int


class _Run:
    """The result of one partition, on disk. A block is read only when its first row is due."""

    def __init__(self, blocks: Iterator[Batch], spill: Spill) -> None:
        self._spill = spill
        self.blocks: deque[_Block] = deque()
        for batch in blocks:
            numbers = arrivals(batch)
            self.blocks.append(_Block(spill.write(batch), int(numbers[0]), int(numbers[-1])))
        self._rest: Batch | None = None
        """The remaining rows of the first block, once it is read."""

    @property
    def bytes(self) -> int:
        """The size of the block in memory, if there is one."""
        return 0 if self._rest is None else self.blocks[0].place.size

    def take(self, last: int) -> Batch | None:
        """Remove and return the first block's rows up to the number ``last``, if it has any."""
        if self.blocks[0].first > last:
            return None
        rest = self._spill.read(self.blocks[0].place) if self._rest is None else self._rest
        count = int(arrivals(rest).searchsorted(last, "right"))
        if count == rest.length:
            self.blocks.popleft()
            self._rest = None
        else:
            self._rest = rest.slice(count, rest.length)
        return rest.slice(0, count) if count else None


def _merged(runs: list[_Run], context: Context) -> Iterator[Batch]:
    """Merge the runs. Equal numbers are the matches of one row in a join; they are in one run and keep its order."""
    with context.held() as memory:
        while runs := [run for run in runs if run.blocks]:
            last = min(run.blocks[0].last for run in runs)
            pieces = [piece for run in runs if (piece := run.take(last)) is not None]
            memory.keep_only(sum(run.bytes for run in runs))
            batch = concat_batches(pieces)
            yield batch if len(pieces) == 1 else batch.take(np.argsort(arrivals(batch), kind="stable"))
