"""The operator for procedure calls."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from copy import copy
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, IntArray, ListColumn
from memoradb.core.concurrency.pieces import slices
from memoradb.core.errors import ProcedureError
from memoradb.core.ram.garbage import free_gradually
from memoradb.core.values import NodeRef, RelationshipRef, Value

from ...kernels.compile import Evaluator, compile_expression
from ...kernels.per_string import Memo
from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.calls import Callee, Table
from ..runtime.context import Context, batch_bytes
from ..runtime.disjoint_rows import columns_with_elements, single_rows
from ..runtime.lookahead import Lookahead, LooksAhead, Step
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import unweighted

CALLS_MAX: Final = 4_096
"""The number of calls that are made together, between two checks for cancellation."""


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


class ProcedureCall(LooksAhead):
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
    _arguments: tuple[Evaluator, ...] = ()

    def __post_init__(self) -> None:
        self._arguments = tuple(map(compile_expression, self.arguments))
        self._lookahead = Lookahead.of(map(Step, self.arguments))

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        procedure = context.procedures.lookup(self.procedure)
        if procedure is None:
            raise ProcedureError(f"There is no procedure `{self.procedure}`.", phase="runtime")
        for batch in self._pieces(frame, context):
            latest = _latest(context)
            columns = [a(batch, latest).values() for a in self._arguments]
            if procedure.batching is None or context.kernels == "never":
                for i in range(batch.length):
                    yield from self._single(procedure, batch, i, [c[i] for c in columns], context)
                continue
            calls, start = list(zip(*columns, strict=True)), 0
            for some in slices(calls, CALLS_MAX):
                for piece in procedure.batching.pieces(some):
                    stop = start + len(piece)
                    yield from self._together(procedure, batch.slice(start, stop), piece, calls[start:stop], context)
                    start = stop

    def _single(
        self, procedure: Callee, batch: Batch, row: int, arguments: Sequence[Value], context: Context
    ) -> Iterator[Batch]:
        """Make the call of one row."""
        context.check()
        rows = procedure.call(arguments, context)
        if procedure.is_void:
            yield batch.slice(row, row + 1)
        elif not isinstance(rows, list):
            owners = np.ndarray(rows.length, np.int64, np.int64(row).tobytes(), strides=(0,))  # a quick broadcast_to
            yield from self._joined(batch, owners, rows, context)
        else:
            try:
                for some in slices(rows, context.rows_max):
                    out = batch.take(np.full(len(some), row, np.int64))
                    yield out.with_columns({v: _column([r[f] for r in some], context) for f, v in self.yields})
            finally:
                free_gradually(rows)

    def _together(
        self,
        procedure: Callee,
        batch: Batch,
        piece: Sequence[Any],
        calls: Sequence[Sequence[Value]],
        context: Context,
    ) -> Iterator[Batch]:
        """Make the calls of a piece at once, or else one by one."""
        context.check()
        if (answers := procedure.call_many(piece, context)) is not None:
            yield from self._joined(batch, answers.owners, answers.table, context)
        elif len(piece) == 1:
            yield from self._single(procedure, batch, 0, calls[0], context)
        else:
            for i in range(len(piece)):
                yield from self._together(procedure, batch.slice(i, i + 1), piece[i : i + 1], calls[i : i + 1], context)

    def _pieces(self, frame: Frame, context: Context) -> Iterator[Batch]:
        """Yield the input in pieces whose arguments can be evaluated together."""
        for batch in unweighted(context.batches(self.input, frame.whole()), context):
            if self.per_row or columns_with_elements(batch, self.subjects, context):
                self._lookahead.run(batch, context)
                yield from single_rows(batch)
            else:
                yield batch

    def _joined(self, batch: Batch, owners: IntArray, table: Table, context: Context) -> Iterator[Batch]:
        """Join each row of ``table`` to the row of ``batch`` that ``owners`` names."""
        if not table.length:
            return
        whole = Batch({v: context.plain(table.column(f)) for f, v in self.yields}, table.length)
        with context.held() as memory:
            memory.add(batch_bytes(whole))
            for start in range(0, whole.length, context.rows_max):
                some = whole.slice(start, min(start + context.rows_max, whole.length))
                yield batch.take(owners[start : start + some.length]).with_columns(some.columns)

    def describe(self) -> str:
        shown = ", ".join(f if f == v else f"{f} AS {v}" for f, v in self.yields)
        call = f"{self.procedure}({', '.join(map(show, self.arguments))})"
        return f"{call} YIELD {shown}" if shown else call
