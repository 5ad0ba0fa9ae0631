"""Batched Apply: run a correlated inner plan once per slice of outer rows instead of once per row.

The inner plan receives the outer columns that it needs, with new ``row`` numbers and weight 1. Its output is joined
back by ``row`` with a stable sort. If a read-only inner plan raises, it is rerun one outer row at a time, so that the
rows before the failing one are emitted first.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain, islice

import numpy as np

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, ListColumn, take_or_null
from memoradb.core.columnar.weights import multiplied
from memoradb.core.errors import MemQLError, QueryMemoryExceeded
from memoradb.core.semantics import type_name

from ...kernels.compile import compile_expression
from ...plan.expr import Expr
from ...plan.nodes import ApplyKind
from ...plan.printer import show, show_variable
from ..runtime.context import Context, batch_bytes
from ..runtime.deferred_errors import prefixed
from ..runtime.disjoint_rows import columns_with_elements, single_rows
from ..runtime.lookahead import Lookahead, inner_lookahead, is_repeatable
from ..runtime.operator import ColumnUse, Frame, Operator, argument_frame
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.traversal import unweighted
from ..runtime.write_log import log_of
from .independence import Independence, RunRows, Speculator, run_alone
from .output_slices import OutputSlices


class Apply(Operator):
    """Run a correlated subquery clause and combine its rows with the outer rows according to ``kind``.

    ``updating`` means that the inner plan writes, so outer weights are expanded. Then ``independence`` tells which rows
    may run together, and is None if any may depend on each other. ``speculator`` tries those that need a check.
    """

    outer: Operator
    inner: Operator
    kind: ApplyKind
    variables: tuple[str, ...]
    arguments: tuple[str, ...]
    updating: bool = False
    independence: Independence | None = None
    speculator: Speculator | None = None
    must_fit: bool = True
    """Whether it is an error if the inner rows of a slice exceed the memory limit. Otherwise they are streamed."""
    _lookahead: Lookahead = Lookahead()

    def __post_init__(self) -> None:
        if self.updating:
            self._lookahead = inner_lookahead(self.inner)

    @property
    def name(self) -> str:
        return self.kind.value

    @property
    def column_use(self) -> ColumnUse | None:
        return None if self.updating else ColumnUse.of(self.arguments, self.variables)

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        def run_rows(rows: Batch) -> Iterator[Batch]:
            return self._joined(rows, context, stream=rows.length == 1)

        slices = OutputSlices(self.inner, context)
        retried = (MemQLError,) if self.must_fit else (MemQLError, QueryMemoryExceeded)
        outer = context.batches(self.outer, frame.whole() if self.updating else frame)
        for batch in unweighted(outer, context) if self.updating else outer:
            if self.updating and self._lookahead.is_needed(context):
                self._lookahead.run_inside(self.inner, (batch,), self.arguments, context)
            for piece in slices.of(batch):
                if self.updating:
                    yield from _updated(self, piece, run_rows, context)
                    continue
                if piece.length == 1:
                    yield from run_rows(piece)
                    continue
                try:
                    found = list(run_rows(piece))
                except retried:
                    for row in single_rows(piece):
                        yield from run_rows(row)
                    continue
                slices.caused(piece.length, sum(b.length for b in found))
                yield from found

    def _joined(self, piece: Batch, context: Context, stream: bool) -> Iterator[Batch]:
        start = argument_frame(piece, self.arguments)
        if self.kind in (ApplyKind.SEMI, ApplyKind.ANTI):
            start = start.asked(1)
        inner = context.batches(self.inner, start)
        match self.kind:
            case ApplyKind.UNIT:
                for _ in inner:
                    pass
                yield piece
            case ApplyKind.SEMI | ApplyKind.ANTI:
                assert start.demand is not None
                found = start.demand.satisfied
                for batch in inner:
                    found[batch.rows()] = True
                    if found.all():
                        break
                rows = np.flatnonzero(found if self.kind is ApplyKind.SEMI else ~found)
                if len(rows):
                    yield piece.take(rows)
            case ApplyKind.CROSS | ApplyKind.OPTIONAL:
                yield from self._with_inner(piece, inner, context, stream)

    def _with_inner(self, piece: Batch, inner: Iterator[Batch], context: Context, stream: bool) -> Iterator[Batch]:
        if stream:
            hit = False
            for batch in inner:
                hit = True
                yield self._join(piece, batch, False)
            if not hit and self.kind is ApplyKind.OPTIONAL:
                yield self._miss(piece)
            return
        held: list[Batch] = []
        with context.held() as memory:
            for batch in inner:
                memory.add(batch_bytes(batch, context.parameter_columns))
                held.append(batch)
            if not held:
                if self.kind is ApplyKind.OPTIONAL:
                    yield self._miss(piece)
                return
            out = self._join(piece, concat_batches(held, context.check), self.kind is ApplyKind.OPTIONAL)
            for start in range(0, out.length, context.rows_max):
                yield out.slice(start, start + context.rows_max)

    def _miss(self, piece: Batch) -> Batch:
        return piece.with_columns({v: ConstantColumn(None, piece.length) for v in self.variables})

    def _join(self, piece: Batch, inner: Batch, optional: bool) -> Batch:
        """Join inner rows to outer rows, in outer order. With ``optional``, pad unmatched rows with nulls."""
        rows = inner.rows()
        if len(rows) > 1 and bool((rows[1:] < rows[:-1]).any()):
            order = np.argsort(rows, kind="stable")
            inner = inner.take(order)
            rows = rows.take(order)
        counts = np.bincount(rows, minlength=piece.length)
        positions: IntArray | None = None
        if optional and not (hit := counts > 0).all():
            shown = np.maximum(counts, 1)
            rows = np.repeat(np.arange(piece.length), shown)
            positions = np.full(len(rows), -1, np.int64)
            positions[np.repeat(hit, shown)] = np.arange(inner.length)
        # If every outer row appears exactly once, its columns can be reused without copying.
        once = len(rows) == piece.length and (piece.length == 1 or int(counts.max()) <= 1)
        out = piece if once else piece.take(rows)
        columns = dict(out.columns)
        for name in self.variables:
            column = inner.columns[name]
            columns[name] = column if positions is None else take_or_null(column, positions)
        weight = out.weight
        if inner.weight is not None:
            own = inner.weight
            if positions is not None:
                own = np.where(positions < 0, 1, own.take(np.maximum(positions, 0)))
            weight = own if weight is None else multiplied(weight, own)
        return Batch(columns, out.length, out.row, weight)

    def describe(self) -> str:
        return (", ".join(map(show_variable, self.variables)) + (_how(self) if self.updating else "")).strip()


class Foreach(Operator):
    """Run ``inner`` for its side effects on each element of a list. Input rows pass through unchanged.

    ``independence`` and ``speculator`` are those of ``Apply``, for the elements. ``inner`` can change the lists of
    later rows with ``per_row``, or if a column in ``subjects`` holds graph elements.
    """

    input: Operator
    variable: str
    source: Expr
    inner: Operator
    arguments: tuple[str, ...]
    independence: Independence | None = None
    speculator: Speculator | None = None
    per_row: bool = False
    subjects: tuple[str, ...] = ()
    _lookahead: Lookahead = Lookahead()

    def __post_init__(self) -> None:
        self._lookahead = inner_lookahead(self.inner)

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        source = compile_expression(self.source)

        def with_lists(batch: Batch) -> Batch:
            return batch.with_columns({self.variable: _lists(source(batch, context))})

        def all_elements(batch: Batch) -> Iterator[Batch]:
            yield from self._elements(with_lists(batch), context.rows_max, context)

        for batch in unweighted(context.batches(self.input, frame.whole()), context):
            if self._lookahead.is_needed(context) and is_repeatable(self.source, context):
                self._lookahead.run_inside(self.inner, all_elements(batch), self.arguments, context)
            one_by_one = self.per_row or columns_with_elements(batch, self.subjects, context)
            for piece in single_rows(batch) if one_by_one else (batch,):
                context.check()
                for rows in prefixed(piece, with_lists):
                    self._run_body(rows, context)
            yield batch

    def _run_body(self, batch: Batch, context: Context) -> None:
        """Run ``inner`` on the elements of the lists in the column ``variable``."""

        def run_rows(rows: Batch) -> Iterable[Batch]:
            for _ in context.batches(self.inner, argument_frame(rows, self.arguments)):
                pass
            return ()

        for rows in self._elements(batch, context.rows_max, context):
            for _ in _updated(self, rows, run_rows, context):
                pass

    def _elements(self, batch: Batch, count: int, context: Context) -> Iterator[Batch]:
        """Yield a row for each element of the lists in the column ``variable``, ``count`` at a time."""
        lists = batch.columns[self.variable].values()
        outer = batch.narrowed(frozenset(self.arguments) - {self.variable})
        ends, items, done = np.cumsum(list(map(len, lists))), chain.from_iterable(lists), 0
        while some := list(islice(items, count)):
            if len(some) == batch.length == 1:
                rows = outer.with_columns({self.variable: ListColumn(some)})
            else:
                owners = ends.searchsorted(np.arange(done, done + len(some)), "right")
                rows = outer.take(owners).with_columns({self.variable: context.lifted(some)})
            done += len(some)
            yield rows

    def describe(self) -> str:
        return f"{show_variable(self.variable)} IN {show(self.source)}" + (
            "  row by row" if self.per_row else _how(self)
        )


def _updated(clause: Apply | Foreach, rows: Batch, run_rows: RunRows, context: Context) -> Iterator[Batch]:
    """Yield the output of ``run_rows``, which runs the updating body of ``clause``, as for one row after another."""
    independence = clause.independence
    log = log_of(clause, context)
    # An enclosing clause that speculates also validates this body, which therefore makes no attempts of its own.
    speculator = clause.speculator if log is None and context.trace is None else None

    def run_logged(piece: Batch) -> Iterable[Batch]:
        if log is not None:
            log.record(piece.narrowed(frozenset()))
        return run_rows(piece)

    if rows.length == 1:
        yield from run_logged(rows)
    elif independence is None or not independence.may_hold(rows, context):
        yield from (run_alone if speculator is None else speculator.run_dependent)(rows, run_logged, context)
    else:
        for piece in independence.pieces(rows):
            if not independence.speculates or log is not None:
                yield from run_logged(piece)
            elif speculator is None:
                yield from run_alone(piece, run_rows, context)
            else:
                yield from speculator.run(clause.inner, piece, run_rows, context)


def _how(clause: Apply | Foreach) -> str:
    """Return the EXPLAIN suffix that says how the rows of an updating body will be tried."""
    has_waves = clause.speculator is not None and clause.speculator.has_waves
    if clause.independence is None:
        return "  in waves" if has_waves else "  row by row"
    if clause.independence.speculates:
        return "  together, or else in waves" if has_waves else "  together, or else singly"
    return ""


def _lists(column: Column) -> Column:
    """Check that FOREACH was given lists, and replace null by an empty one."""
    values = column.values()
    for value in values:
        if value is not None and not isinstance(value, list):
            raise MemQLError(
                f"FOREACH takes a list, not {type_name(value)}.", kind="TypeError", detail="InvalidArgumentType"
            )
    return ListColumn([value or [] for value in values])
