"""EXISTS, COUNT and COLLECT subqueries, evaluated once per slice of a batch.

The inner plan receives the columns that it needs with new ``row`` numbers, by which its results are grouped. If a slice
raises, its rows are rerun individually, so that the first failing row determines the error. An uncorrelated subquery
(``Once``) is evaluated for one row and treated as a constant.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final, TypeAlias

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    RaggedColumn,
    TypedColumn,
    concat,
)
from memoradb.core.errors import MemQLError
from memoradb.core.numeric.arrays import offsets_of
from memoradb.core.values import Value

from ...aggregates.sums import Count
from ...plan.expr import Subquery
from ...syntax.ast_expr import SubqueryKind
from ..runtime.operator import Frame, Operator, argument_frame
from ..runtime.traversal import unweighted
from .output_slices import OutputSlices
from .uncorrelated import Once

if TYPE_CHECKING:
    from ..runtime.context import Context


def compile_subquery(expr: Subquery) -> Callable[[Batch, Context], Column]:
    """Compile a subquery expression, which must already have a physical plan."""
    plan = expr.plan
    assert isinstance(plan, Operator), "the planner makes subqueries physical"
    run = _RUNS[expr.kind]
    if isinstance(plan, Once):
        return _constant(plan.input, expr, run)

    def evaluate(batch: Batch, context: Context) -> Column:
        if batch.length == 1:
            return run(plan, expr, batch, context)[0]
        columns: list[Column] = []
        # Only COLLECT buffers its inner rows.
        slices = OutputSlices(plan, context, None if run is _collect else context.rows_max)
        for piece in slices.of(batch):
            try:
                found, rows = run(plan, expr, piece, context)
                columns.append(found)
                slices.caused(piece.length, rows)
            except MemQLError:
                if piece.length == 1:
                    raise
                for i in range(piece.length):
                    columns.append(run(plan, expr, piece.slice(i, i + 1), context)[0])
        return concat(columns) if columns else ListColumn([])

    return evaluate


Found: TypeAlias = tuple[Column, int]
"""A subquery's result column and the number of inner rows consumed to compute it."""

_Run: TypeAlias = "Callable[[Operator, Subquery, Batch, Context], Found]"


def _constant(plan: Operator, expr: Subquery, run: _Run) -> Callable[[Batch, Context], Column]:
    """Return an evaluator that runs an uncorrelated subquery once and broadcasts its value."""

    def evaluate(batch: Batch, context: Context) -> Column:
        if not batch.length:
            return ConstantColumn(None, 0)
        value = context.kept(expr, lambda: [run(plan, expr, Batch.unit(), context)[0].item(0)])[0]
        return ConstantColumn(value, batch.length)

    return evaluate


def has_rows(plan: Operator, frame: Frame, context: Context) -> tuple[BoolArray, int]:
    """Return a mask of the argument rows for which ``plan`` has a row, and the number of rows consumed."""
    frame = frame.asked(1)
    assert frame.demand is not None
    found, rows = frame.demand.satisfied, 0
    for inner in context.batches(plan, frame):
        found[inner.rows()] = True
        rows += inner.length
        if found.all():
            break
    return found, rows


def count_rows(plan: Operator, frame: Frame, context: Context) -> Found:
    """Count the rows of ``plan`` for each argument row."""
    counts, rows = Count(), 0
    counts.grow(frame.n)
    for inner in context.batches(plan, frame):
        counts.update(inner.rows(), [], inner.weight, inner.length)
        rows += inner.length
    return counts.result(), rows


def _exists(plan: Operator, expr: Subquery, piece: Batch, context: Context) -> Found:
    found, rows = has_rows(plan, argument_frame(piece, expr.arguments), context)
    return TypedColumn(Kind.BOOLEAN, found), rows


def _count(plan: Operator, expr: Subquery, piece: Batch, context: Context) -> Found:
    return count_rows(plan, argument_frame(piece, expr.arguments), context)


def _collect(plan: Operator, expr: Subquery, piece: Batch, context: Context) -> Found:
    """Evaluate COLLECT by grouping the inner values into one list per outer row."""
    assert expr.result is not None
    parts: list[Column] = []
    owners: list[IntArray] = []
    rows = 0
    with context.held() as memory:
        for inner in unweighted(context.batches(plan, argument_frame(piece, expr.arguments)), context):
            rows += inner.length
            memory.add(_COLLECTED_BYTES * inner.length)
            parts.append(inner.columns[expr.result])
            owners.append(inner.rows())
        if not parts:
            empty: list[list[Value]] = [[] for _ in range(piece.length)]
            return ListColumn(list(empty)), 0
        values, owner = concat(parts), np.concatenate(owners)
        if len(owner) > 1 and bool((owner[1:] < owner[:-1]).any()):
            order = np.argsort(owner, kind="stable")
            values = values.take(order)
        sizes = np.bincount(owner, minlength=piece.length)
    return context.plain(RaggedColumn(offsets_of(sizes), values)), rows


_RUNS: Final[dict[SubqueryKind, _Run]] = {
    SubqueryKind.EXISTS: _exists,
    SubqueryKind.COUNT: _count,
    SubqueryKind.COLLECT: _collect,
}

_COLLECTED_BYTES = 40
"""The estimated bytes per collected value: a list entry and a small object."""
