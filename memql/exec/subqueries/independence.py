"""The checks that let an inner plan which writes run for several outer rows at once (``optimize.update_bodies``)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import pairwise
from typing import TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.batch import Batch

from ...kernels.grouping import group_rows
from ..runtime.context import Context
from ..runtime.operator import Operator
from ..runtime.turns import columns_with_elements, single_rows

RunRows: TypeAlias = Callable[[Batch], Iterable[Batch]]
"""Runs an inner plan once for some outer rows, and returns the output of its clause."""


class Independence(Struct, frozen=True):
    """What must hold of outer rows that run together."""

    subjects: tuple[str, ...] = ()
    """These columns hold no graph elements."""
    owners: tuple[tuple[str, ...], ...] = ()
    """No two rows agree on all columns of one of these groups."""
    speculate: Callable[[Operator, Batch, RunRows, Context], Iterable[Batch]] | None = None
    """Runs the rows if their independence can be checked only afterwards; see ``writes.speculation``."""

    def pieces(self, batch: Batch, context: Context) -> Iterable[Batch]:
        """Cut ``batch`` into consecutive runs of rows that are independent."""
        if batch.length == 1:
            return (batch,)
        if columns_with_elements(batch, self.subjects, context):
            return single_rows(batch)
        repeats = np.full(batch.length, -1)
        for names in self.owners:
            groups, _ = group_rows([batch.columns[name] for name in names], None, batch.length)
            order = groups.argsort(kind="stable")
            again = np.flatnonzero(np.diff(groups.take(order)) == 0)
            np.maximum.at(repeats, order.take(again + 1), order.take(again))
        cuts = [0]
        for row in np.flatnonzero(repeats >= 0).tolist():
            if repeats[row] >= cuts[-1]:
                cuts.append(row)
        return (batch.slice(start, stop) for start, stop in pairwise((*cuts, batch.length)))
