"""Expansion of weighted rows into duplicates."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

import numpy as np

from memoradb.core.batch import Batch

from ..runtime.context import Context
from ..runtime.operator import Frame, Operator


class ExpandWeights(Operator):
    """Replace a row of weight n with n rows, so that volatile expressions are evaluated once for each."""

    input: Operator

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        return unweighted(context.batches(self.input, frame), context)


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
