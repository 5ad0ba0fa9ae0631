"""The operator for procedure calls."""

from __future__ import annotations

from collections.abc import Iterator
from copy import copy

import numpy as np

from memoradb.core.batch import Batch
from memoradb.core.columns import Column, ListColumn
from memoradb.core.errors import ProcedureError
from memoradb.core.garbage import free_gradually
from memoradb.core.pieces import slices
from memoradb.core.values import NodeRef, RelationshipRef, Value

from ...kernels.compile import compile_expression
from ...kernels.per_string import Memo
from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.calls import Table
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import unweighted
from ..runtime.turns import holds_elements, single_rows


def _column(items: list[Value], context: Context) -> Column:
    """Build a column. A few values that are not elements stay a list, since no kernel would repay converting them."""
    return context.lifted(items) if type(items[0]) in (NodeRef, RelationshipRef) else context.typed(ListColumn(items))


def _latest(context: Context) -> Context:
    """Return a context that also sees what procedures without a mode have written during a statement that reads."""
    if context.own is None:
        return context
    latest = copy(context)
    latest.view, latest.unchanging, latest.memo = context.own.view, False, Memo()
    return latest


class ProcedureCall(Operator):
    """Call a procedure for each input row and join its results to the row. Void procedures pass rows through.

    A procedure that ``writes`` may change what the arguments of later rows read. Each row's arguments are then
    evaluated just before its call: with ``per_row``, or if a column in ``subjects`` holds graph elements.
    """

    input: Operator
    procedure: str
    arguments: tuple[Expr, ...]
    yields: tuple[tuple[str, str], ...]
    writes: bool = False
    per_row: bool = False
    subjects: tuple[str, ...] = ()

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        procedure = context.procedures.lookup(self.procedure)
        if procedure is None:
            raise ProcedureError(f"There is no procedure `{self.procedure}`.", phase="runtime")
        arguments = [compile_expression(a) for a in self.arguments]
        for batch in self._pieces(frame, context):
            latest = _latest(context)
            columns = [a(batch, latest).values() for a in arguments]
            for i in range(batch.length):
                context.check()
                rows = procedure.call([c[i] for c in columns], context)
                if procedure.is_void:
                    yield batch.slice(i, i + 1)
                    continue
                if not isinstance(rows, list):
                    yield from self._joined(batch.slice(i, i + 1), rows, context)
                    continue
                try:
                    for some in slices(rows, context.rows_max):
                        out = batch.take(np.full(len(some), i, np.int64))
                        yield out.with_columns({v: _column([r[f] for r in some], context) for f, v in self.yields})
                finally:
                    free_gradually(rows)

    def _pieces(self, frame: Frame, context: Context) -> Iterator[Batch]:
        """Yield the input in pieces whose arguments can be evaluated together."""
        for batch in unweighted(context.batches(self.input, frame.whole()), context):
            if self.per_row or any(holds_elements(batch.columns[name]) for name in self.subjects):
                yield from single_rows(batch)
            else:
                yield batch

    def _joined(self, row: Batch, table: Table, context: Context) -> Iterator[Batch]:
        if not table.length:
            return
        whole = Batch({v: context.plain(table.column(f)) for f, v in self.yields}, table.length)
        with context.held() as memory:
            memory.add(batch_bytes(whole))
            for start in range(0, whole.length, context.rows_max):
                some = whole.slice(start, min(start + context.rows_max, whole.length))
                yield row.take(np.zeros(some.length, np.int64)).with_columns(some.columns)

    def describe(self) -> str:
        shown = ", ".join(f if f == v else f"{f} AS {v}" for f, v in self.yields)
        call = f"{self.procedure}({', '.join(map(show, self.arguments))})"
        return f"{call} YIELD {shown}" if shown else call
