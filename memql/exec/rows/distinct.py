"""Duplicate elimination, done separately for each argument row of the frame."""

from __future__ import annotations

from collections.abc import Collection, Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, IntArray

from ...kernels.group_numbers import GroupNumbers
from ...kernels.grouping import group_rows
from ...plan.printer import show_variable
from ..runtime.arrival import OrderedPartitions
from ..runtime.context import Context
from ..runtime.deferred_errors import error_last
from ..runtime.operator import Frame, Operator
from ..runtime.partitions import LEVELS_MAX
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.spill import Spill


def distinct_rows(
    batches: Iterator[Batch], columns: tuple[str, ...], frame: Frame, context: Context, carried: Collection[str] = ()
) -> Iterator[Batch]:
    """Stream the first occurrence of each combination of ``columns``, with only those columns and weight 1.

    Once the hash table exceeds its share of memory, rows with unseen keys are spilled. They follow in their order when
    the input has ended. The ``carried`` columns are not compared, because the others decide them.
    """
    keys = tuple(name for name in columns if name not in carried)
    with context.spill() as spill:
        yield from _distinct((batch.only(columns) for batch in batches), keys, frame, context, spill, 0)


def _distinct(
    batches: Iterator[Batch], columns: tuple[str, ...], frame: Frame, context: Context, spill: Spill, level: int
) -> Iterator[Batch]:
    with context.held() as memory:
        seen = GroupNumbers(frame.n if frame.n > 1 else None, context.grouping_rows_min, context.check)
        for batch in batches:
            batch = _typed(batch, context)
            _, fresh = seen.assign(*_keys(batch, columns, frame), batch.length)
            if not len(fresh):
                continue
            memory.keep_only(seen.bytes)
            is_crowded = memory.crowded
            yield batch if len(fresh) == batch.length else batch.take(fresh)
            if is_crowded and level < LEVELS_MAX and columns:
                break
        else:
            return
        rest = OrderedPartitions(spill, level)
        with error_last(batches) as remaining:
            for batch in remaining:
                batch = _typed(batch, context)
                _, first = group_rows(*_keys(batch, columns, frame), batch.length)
                batch = batch.take(first)
                unknown = np.flatnonzero(seen.find(*_keys(batch, columns, frame), batch.length) < 0)
                if len(unknown):
                    batch = batch.take(unknown)
                    rest.add(batch, *_keys(batch, columns, frame))
            del seen
            memory.keep_only(0)
            yield from rest.results(lambda n: _distinct(rest.of(n), columns, frame, context, spill, level + 1), context)


def _typed(batch: Batch, context: Context) -> Batch:
    """Give the columns their types and drop the weights."""
    return Batch({name: context.typed(column) for name, column in batch.columns.items()}, batch.length, batch.row)


def _keys(batch: Batch, columns: tuple[str, ...], frame: Frame) -> tuple[list[Column], IntArray | None]:
    """Return the key columns, and the argument rows if the frame has several."""
    return [batch.columns[name] for name in columns], batch.rows() if frame.n > 1 else None


class Distinct(Operator):
    """Emit one row per distinct combination of ``columns``."""

    input: Operator
    columns: tuple[str, ...]
    carried: frozenset[str] = frozenset()

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        return distinct_rows(context.batches(self.input, frame), self.columns, frame, context, self.carried)

    def describe(self) -> str:
        return ", ".join(map(show_variable, self.columns))
