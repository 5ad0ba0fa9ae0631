"""The UNWIND operator."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import CodedLists, Column, ConstantColumn, Kind, RaggedColumn, TypedColumn
from memoradb.core.limits import LIST_LENGTH_MAX

from ...kernels.compile import Evaluator, compile_expression
from ...kernels.lists import PIECE_MIN
from ...plan.expr import Call, Expr, free_variables
from ...plan.printer import show, show_variable
from ..runtime.context import Context
from ..runtime.deferred_errors import prefixed
from ..runtime.operator import ColumnUse, Frame, Operator
from ..runtime.reads import ONLY_ITS_ROWS, Reads


class Unwind(Operator):
    """Emit one row per list element. Null produces no row; any other non-list value produces one row."""

    input: Operator
    source: Expr
    variable: str
    _source: Evaluator | None = None
    _range: tuple[Evaluator, ...] = ()
    """The arguments, if the source is a call of ``range``."""

    def __post_init__(self) -> None:
        self._source = compile_expression(self.source)
        if isinstance(self.source, Call) and self.source.function == "range":
            self._range = tuple(map(compile_expression, self.source.arguments))

    @property
    def column_use(self) -> ColumnUse:
        return ColumnUse.of(free_variables(self.source), (self.variable,))

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        evaluate = self._source
        assert evaluate is not None
        for batch in context.batches(self.input, frame):
            if self._range and batch.length == 1 and (numbers := self._numbers(batch, context)) is not None:
                for start in range(0, len(numbers), context.rows_max):
                    some = numbers[start : start + context.rows_max]
                    column = context.plain(TypedColumn(Kind.INTEGER, np.arange(len(some)) * some.step + some.start))
                    yield batch.take(np.zeros(len(some), np.int64)).with_columns({self.variable: column})
                continue
            for piece in prefixed(batch, lambda b: b.with_columns({" list": evaluate(b, context)})):
                column = piece.columns.pop(" list")
                for first, last in _parts(column, context.expand_rows_max):
                    some, lists = piece.slice(first, last), column.slice(first, last)
                    for part in _cut(lists, max(context.expand_rows_max, PIECE_MIN)) if last - first == 1 else (lists,):
                        context.check()
                        out = self._unwound(some, part, context)
                        for start in range(0, out.length, context.rows_max):
                            yield out.slice(start, start + context.rows_max)

    def _numbers(self, row: Batch, context: Context) -> range | None:
        """Return a row's range without building its list, or None if ``range`` would give null or fail."""
        start, end, step, *_ = *(argument(row, context).item(0) for argument in self._range), 1
        if {type(start), type(end), type(step)} != {int} or not step or (end - start) // step >= LIST_LENGTH_MAX:
            return None
        return range(start, end + (1 if step > 0 else -1), step)

    def _unwound(self, batch: Batch, column: Column, context: Context) -> Batch:
        if isinstance(column, RaggedColumn):
            child, starts, counts = column.spans()
            owners = np.repeat(np.arange(batch.length), counts)
            if isinstance(column, CodedLists) or len(owners) < len(child):
                child = child.take(np.arange(len(owners)) + (starts + counts - counts.cumsum()).take(owners))
            return batch.take(owners).with_columns({self.variable: context.typed(child)})
        if isinstance(column, ConstantColumn) and isinstance(column.value, list) and batch.length == 1:
            items, counts = column.value, np.array([len(column.value)])
        else:
            items, sizes = [], []
            for value in column.values():
                if isinstance(value, list):
                    items.extend(value)
                    sizes.append(len(value))
                elif value is None:
                    sizes.append(0)
                else:
                    items.append(value)
                    sizes.append(1)
            counts = np.array(sizes, np.int64)
        out = batch.take(np.repeat(np.arange(batch.length), counts))
        return out.with_columns({self.variable: context.lifted(items)})

    def describe(self) -> str:
        return f"{show(self.source)} AS {show_variable(self.variable)}"


def _cut(column: Column, items_max: int) -> Iterator[Column]:
    """Split the list of a single-row column into chunks of at most ``items_max`` items."""
    if isinstance(column, RaggedColumn):
        child, (start,), (length,) = column.spans()
        if length > items_max:
            for first in range(start, start + length, items_max):
                part = child.slice(first, min(first + items_max, int(start + length)))
                yield RaggedColumn(np.array([0, len(part)]), part)
            return
    else:
        value = column.item(0)
        if isinstance(value, list) and len(value) > items_max:
            for first in range(0, len(value), items_max):
                yield ConstantColumn(value[first : first + items_max], 1)
            return
    yield column


def _parts(column: Column, rows_max: int) -> Iterator[tuple[int, int]]:
    """Yield row ranges that have at most ``rows_max`` list items in total or consist of a single row.

    Unwinding a batch of 16K rows with 100K items each at once would exhaust memory.
    """
    if isinstance(column, ConstantColumn):
        sizes = np.full(len(column), len(column.value) if isinstance(column.value, list) else 1, np.int64)
    elif isinstance(column, RaggedColumn):
        sizes = column.lengths()
    else:
        sizes = np.array([len(v) if isinstance(v, list) else 1 for v in column.values()], np.int64)
    ends = np.cumsum(sizes)
    first = done = 0
    while first < len(ends):
        last = max(first + 1, int(np.searchsorted(ends, done + rows_max, side="right")))
        yield first, last
        first, done = last, int(ends[last - 1])
