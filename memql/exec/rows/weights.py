"""Operators that turn the weights of rows into duplicates, and counts into weights."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import TypedColumn

from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.traversal import unweighted, weighted_rows


class ExpandWeights(Operator):
    """Replace a row of weight n with n rows, so that volatile expressions are evaluated once for each."""

    input: Operator

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        return unweighted(context.batches(self.input, frame), context)


class ApplyWeights(Operator):
    """Let each row stand for as many rows as its column ``count`` says, and drop those for which that is zero."""

    input: Operator
    count: str

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            column = batch.columns[self.count]
            counts = np.asarray(column.data if isinstance(column, TypedColumn) else column.values(), np.int64)
            if counts.any():
                yield weighted_rows(batch.only([name for name in batch.columns if name != self.count]), counts)

    @property
    def switches(self) -> tuple[str, ...]:
        return ("count_by_subtraction",)

    def describe(self) -> str:
        return self.count
