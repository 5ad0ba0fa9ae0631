"""Branch and bound for ``ORDER BY length(p) LIMIT k``: once k rows are known, longer paths need not be listed."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import TypedColumn, lift

from ...kernels.boolean import Evaluator
from ...kernels.compile import compile_expression
from ...plan.expr import Expr
from ...plan.printer import show, show_variable
from ..runtime.context import Context
from ..runtime.operator import Demand, Frame, Operator
from ..runtime.row_count import row_count
from .trails import UNREACHABLE


class LengthBound(Operator):
    """Pass rows on to a Top, and tell the repeated ``relationship`` below which lengths can still enter it.

    The first sort ``key`` is that relationship's length plus ``offset``. With ``ties``, further keys follow, so paths
    as long as the k-th are still needed. Any filter may lie in between, since only the rows that arrive here count.
    """

    input: Operator
    relationship: str
    key: Expr
    offset: int
    ties: bool
    limit: Expr
    skip: Expr | None
    _key: Evaluator | None = None

    def __post_init__(self) -> None:
        self._key = compile_expression(self.key)

    @property
    def makes_rows(self) -> bool:
        return False

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        assert self._key is not None
        wanted = row_count(self.limit, frame, context, "LIMIT")
        if self.skip is not None:
            wanted += row_count(self.skip, frame, context, "SKIP")
        demand = Demand.of(frame.n, context.rows_max)
        longest = demand.longest[self.relationship] = np.full(frame.n, UNREACHABLE, np.int64)
        best = np.zeros(0, np.int64)  # the argument row and then the length of the first rows, sorted
        for batch in context.batches(self.input, Frame(frame.argument, frame.n, demand)):
            yield batch
            if wanted > context.rows_max:
                continue  # keeping so many lengths sorted would cost more than the bound saves
            keys = self._key(batch, context)
            keys = keys if isinstance(keys, TypedColumn) else lift(keys.values())
            assert isinstance(keys, TypedColumn)
            # Ignoring weights can only leave the bound too high.
            best = np.sort(np.concatenate((best, batch.rows() << 32 | (keys.data - self.offset))))
            rows = best >> 32
            ranks = np.arange(1, len(best) + 1) - rows.searchsorted(rows)
            last = best.compress(ranks == wanted)
            longest[last >> 32] = (last & 0xFFFFFFFF) - (0 if self.ties else 1)
            best = best.compress(ranks <= wanted)

    @property
    def switches(self) -> tuple[str, ...]:
        return ("length_bound",)

    def describe(self) -> str:
        return f"{show_variable(self.relationship)} by {show(self.key)}"
