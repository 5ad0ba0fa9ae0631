"""Expansion of weighted rows into duplicates."""

from __future__ import annotations

from collections.abc import Iterator

from memoradb.core.batch import Batch

from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import unweighted


class ExpandWeights(Operator):
    """Replace a row of weight n with n rows, so that volatile expressions are evaluated once for each."""

    input: Operator

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        return unweighted(context.batches(self.input, frame), context)
