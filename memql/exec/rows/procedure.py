"""The operator for procedure calls."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.batch import Batch
from memoradb.core.columns import Column, ListColumn
from memoradb.core.errors import ProcedureError
from memoradb.core.garbage import free_gradually
from memoradb.core.pieces import slices
from memoradb.core.values import NodeRef, RelationshipRef, Value

from ...kernels.compile import compile_expression
from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.calls import Table
from ..runtime.context import Context, batch_bytes
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import unweighted


def _column(items: list[Value], context: Context) -> Column:
    """Build a column. A few values that are not elements stay a list, since no kernel would repay converting them."""
    return context.lifted(items) if type(items[0]) in (NodeRef, RelationshipRef) else context.typed(ListColumn(items))


class ProcedureCall(Operator):
    """Call a procedure for each input row and join its results to the row. Void procedures pass rows through."""

    input: Operator
    procedure: str
    arguments: tuple[Expr, ...]
    yields: tuple[tuple[str, str], ...]

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        procedure = context.procedures.lookup(self.procedure)
        if procedure is None:
            raise ProcedureError(f"There is no procedure `{self.procedure}`.", phase="runtime")
        arguments = [compile_expression(a) for a in self.arguments]
        for batch in unweighted(context.batches(self.input, frame.whole()), context):
            columns = [a(batch, context).values() for a in arguments]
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
