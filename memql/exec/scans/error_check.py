"""Raise the errors of a predicate on the matches that a join never forms. ``optimize.join_errors`` plans this."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray, Kind
from memoradb.core.errors import MemQLError
from memoradb.storage.view import Element

from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr
from ...plan.printer import show
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from .index_lookup import Scan
from .node_scan import cross


class ErrorCheck(Operator):
    """Pass the input on. After each batch, run ``matches`` from wherever ``operand`` fails, only to let it raise.

    Attributes:
        element: the pattern variable that ``operand`` reads, and its candidates; None if it reads the input.
        kept: the statement does not change the candidates, so they are tested once.
    """

    input: Operator
    matches: Operator
    operand: Expr
    element: tuple[str, Scan] | None
    kept: bool
    _operand: Evaluator | None = None

    def __post_init__(self) -> None:
        self._operand = compile_expression(self.operand)

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in context.batches(self.input, frame):
            yield batch
            wanted = batch if frame.demand is None else frame.demand.open(batch)
            for rows in self._suspects(wanted, context) if wanted.length else ():
                argument = Batch(rows.columns, rows.length, np.arange(rows.length) if rows.length > 1 else None)
                for _ in context.batches(self.matches, Frame(argument, rows.length)):
                    pass

    def _suspects(self, batch: Batch, context: Context) -> Iterator[Batch]:
        """Yield the input rows on which the operand fails, or each of them with each element on which it does."""
        if self.element is None:
            if len(positions := self._failing(batch, context)):
                yield batch.take(positions)
            return
        variable, scan = self.element
        kind = Kind.NODE if scan.element is Element.NODE else Kind.RELATIONSHIP
        failing = context.memo.get(id(self)) if self.kept else None
        if failing is None:
            slots, start = scan.slots((), context.view), 0
            found = [slots[:0]]
            for piece in cross(Batch({}, 1), variable, slots, context.rows_max, kind):
                found.append(slots.take(start + self._failing(piece, context)))
                start += piece.length
            failing = context.memo[id(self)] = np.concatenate(found)
        yield from cross(batch, variable, failing, context.rows_max, kind)

    def _failing(self, batch: Batch, context: Context) -> IntArray:
        """Find the positions at which the operand fails, by bisection."""
        assert self._operand is not None
        context.check()
        try:
            self._operand(batch, context)
            return np.zeros(0, np.int64)
        except MemQLError:
            if batch.length == 1:
                return np.zeros(1, np.int64)
        half = batch.length // 2
        first, second = batch.slice(0, half), batch.slice(half, batch.length)
        return np.concatenate([self._failing(first, context), half + self._failing(second, context)])

    def describe(self) -> str:
        return show(self.operand)
