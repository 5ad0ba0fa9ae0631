"""The checks that let an inner plan which writes run for several outer rows at once (``optimize.update_bodies``)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import pairwise, repeat
from typing import Final, Protocol, TypeAlias

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray

from ...kernels.grouping import group_rows
from ..runtime.context import Context
from ..runtime.disjoint_rows import columns_with_elements, single_rows
from ..runtime.operator import Operator

RunRows: TypeAlias = Callable[[Batch], Iterable[Batch]]
"""Runs an inner plan once for some outer rows, and returns the output of its clause."""


STATEMENT_STATE: Final = "speculation"
"""The key in ``Context.memo`` of what attempts have shown. All transactions of a statement share its value."""


class OrderMatters(Exception):
    """An attempt was invalid because of these outer ``rows``, or of unknown ones."""

    def __init__(self, rows: IntArray | None = None) -> None:
        self.rows = rows


class Speculator(Protocol):
    """Runs rows together whose independence can be checked only afterwards; see ``writes.speculation``."""

    @property
    def has_waves(self) -> bool: ...

    def run(self, inner: Operator, rows: Batch, run_rows: RunRows, context: Context) -> Iterator[Batch]: ...

    def run_dependent(self, rows: Batch, run_rows: RunRows, context: Context) -> Iterator[Batch]: ...


def run_alone(rows: Batch, run_rows: RunRows, context: Context) -> Iterator[Batch]:
    """Run one row after another, and count them for PROFILE."""
    if context.profile is not None:
        context.profile.took(repeat("rows alone", rows.length))
    for row in single_rows(rows):
        yield from run_rows(row)


class Independence(Struct, frozen=True):
    """What must hold of outer rows that run together."""

    subjects: tuple[str, ...] = ()
    """These columns hold no graph elements."""
    owners: tuple[tuple[str, ...], ...] = ()
    """No two rows agree on all columns of one of these groups."""
    speculates: bool = False
    """Their SET items can be checked only afterwards."""

    def may_hold(self, batch: Batch, context: Context) -> bool:
        """Return whether ``pieces`` applies to these rows."""
        return not columns_with_elements(batch, self.subjects, context)

    def pieces(self, batch: Batch) -> Iterable[Batch]:
        """Cut ``batch`` into consecutive runs of rows that are independent."""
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
