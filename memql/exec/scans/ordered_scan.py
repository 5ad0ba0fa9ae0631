"""The operator that gives a Top, ``min`` or ``max`` only the rows from the start of an index.

The planner assumes that matches are spread evenly over the index. They may all lie at its far end, so the scan switches
to the ordinary plan once it has used up that plan's estimated cost. That budget charges each subquery in full. The
choice ignores ranges on the sort key and limits in parameters, because one cached plan serves many pages.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from math import ceil

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, node_column, relationship_column
from memoradb.core.errors import MemQLError
from memoradb.core.limits import SORT_RUN_ROWS
from memoradb.storage.index.interval import EVERYTHING, Interval
from memoradb.storage.view import Element

from ...kernels.compile import Evaluator
from ...plan.expr import Expr
from ...plan.printer import show_variable
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator
from ..runtime.row_count import row_count
from .index_order import IndexOrder
from .key_bounds import Bounds


class OrderedIndexScan(Operator):
    """Run ``inner`` for the elements of an index in order, until it has produced the sum of ``counts`` rows.

    The output includes the first rows of ``fallback`` in that order, and the consumer selects them. If more than
    ``scanned_max`` elements would be needed, as under an unexpectedly selective filter, ``fallback`` runs instead.
    """

    inner: Operator
    fallback: Operator
    variable: str
    orders: tuple[IndexOrder, ...]
    """One order, or two for ``min`` and ``max`` together, which may then get a row twice."""
    counts: tuple[Expr, ...]
    with_ties: bool
    """Whether further sort keys need all elements that have the last value."""
    bounds: Bounds | None
    constants: tuple[Evaluator, ...]
    """Expressions without variables that may fail. If one does, ``fallback`` decides whether that is an error."""
    scanned_max: float
    has_subqueries: bool = False
    """Whether ``inner`` runs subqueries. Unlike its other work, they cost as much for each row of a large page."""

    @property
    def switches(self) -> tuple[str, ...]:
        return ("ordered_index_scan",)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        wanted = max(1, sum(row_count(count, frame, context, "LIMIT") for count in self.counts))
        is_few = wanted <= min(self.scanned_max, SORT_RUN_ROWS // 2)  # a larger Top can spill, unlike the held rows
        interval = self._interval(context) if frame.n == 1 and is_few else None
        for order in self.orders:
            if interval is None or not (yield from self._scan(order, interval, wanted, context)):
                yield from context.batches(self.fallback, frame)
                return

    def _interval(self, context: Context) -> Interval | None:
        try:
            for evaluate in self.constants:
                evaluate(Batch({}, 1), context)
            return EVERYTHING if self.bounds is None else self.bounds(context)
        except MemQLError:
            return None

    def _scan(
        self, order: IndexOrder, interval: Interval, wanted: int, context: Context
    ) -> Generator[Batch, None, bool]:
        """Yield the rows of the first elements and return True, or yield nothing and return False."""
        held: list[Batch] = []
        scanned = 0
        page_rows_max = context.rows_max
        if self.has_subqueries:  # the last page must not be many times the budget
            page_rows_max = min(page_rows_max, ceil(self.scanned_max))
        with context.held() as memory:
            for page in order.pages(context.view, interval, wanted, page_rows_max):
                if scanned > self.scanned_max:
                    return False
                scanned += len(page)
                for batch in self._rows(page, context):
                    held.append(batch)
                    wanted -= batch.length  # ignoring weights can only read too far
                    if wanted > 0:
                        memory.add(batch_bytes(batch))
                    else:
                        memory.keep_only(0)
                        yield from held
                        held.clear()
                if wanted <= 0:
                    if self.with_ties:
                        for ties in order.ties_after(context.view, page.item(-1), context.rows_max):
                            yield from self._rows(ties, context)
                    break
        yield from held
        return True

    def _rows(self, slots: IntArray, context: Context) -> Iterator[Batch]:
        column = node_column(slots) if self.orders[0].index.element is Element.NODE else relationship_column(slots)
        argument = Batch({self.variable: column}, len(slots), np.arange(len(slots)) if len(slots) > 1 else None)
        for batch in context.batches(self.inner, Frame(argument, len(slots))):
            yield Batch(batch.columns, batch.length, None, batch.weight)

    def describe(self) -> str:
        directions = " and ".join("DESC" if order.descending else "ASC" for order in self.orders)
        return f"{show_variable(self.variable)} by {self.orders[0].index.name} {directions}, or else the second plan"
