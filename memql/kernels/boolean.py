"""Vectorised short-circuit evaluation of AND, OR, CASE and coalesce, and the IS NULL test."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import (
    SHARED_ITEMS_MIN,
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    RaggedColumn,
    RepeatedColumn,
    TypedColumn,
    concat,
    lift,
    lift_column,
    lists_like,
    take_or_null,
)
from memoradb.core.errors import MemQLError, TypeMismatch
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from . import bounds

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

Evaluator = Callable[[Batch, "Context"], Column]


def check(value: Value) -> None:
    """Raise TypeMismatch unless ``value`` is true, false or null."""
    if value is not True and value is not False and value is not None:
        raise TypeMismatch(f"A predicate must be true, false or null, not {type_name(value)}.")


def truth_arrays(column: Column) -> tuple[BoolArray, BoolArray | None]:
    """Return masks of the true rows and the null rows (None if no nulls). They may alias the column's arrays."""
    if isinstance(column, TypedColumn) and column.kind == Kind.BOOLEAN:
        if column.mask is None:
            return column.data, None
        return column.data & ~column.mask, column.mask
    if isinstance(column, ConstantColumn):
        check(column.value)
        whole = np.ones if column.value is True else np.zeros
        return whole(column.length, np.bool_), column.nulls()
    values = column.values()
    for value in values:
        check(value)
    true = np.fromiter((v is True for v in values), np.bool_, len(values))
    null = np.fromiter((v is None for v in values), np.bool_, len(values))
    return true, null if null.any() else None


class Operand(Struct, frozen=True):
    """A compiled subexpression and its variables, so that running it on a row subset copies only those columns."""

    evaluate: Evaluator
    variables: tuple[str, ...]

    def on(self, batch: Batch, rows: IntArray, context: Context) -> Column:
        """Evaluate the operand on the given rows of ``batch``, which must be in ascending order."""
        if len(rows) == batch.length:
            return self.evaluate(batch, context)
        return self.evaluate(batch.only([v for v in self.variables if v in batch.columns]).take(rows), context)


def _either(a: BoolArray | None, b: BoolArray | None) -> BoolArray | None:
    return b if a is None else a if b is None else a | b


def _combine(operands: tuple[Operand, ...], deciding: bool) -> Evaluator:
    """Build AND (``deciding`` False) or OR (True), evaluating each operand only on rows still undecided.

    The masks ``true`` and ``null`` hold the three-valued result of the operands evaluated so far.
    """

    def evaluate(batch: Batch, context: Context) -> Column:
        if batch.length < context.kernel_rows_min:
            return _combine_few(operands, deciding, batch, context)
        true, null = truth_arrays(operands[0].evaluate(batch, context))
        owned = False
        for operand in operands[1:]:
            waiting = ~true if deciding else true if null is None else true | null
            count = int(np.count_nonzero(waiting))
            if not count:
                break
            if count == batch.length:
                next_true, next_null = truth_arrays(operand.evaluate(batch, context))
                true, null = _decided(true, null, next_true, next_null, deciding)
                owned = False
                continue
            rows = np.flatnonzero(waiting)
            next_true, next_null = truth_arrays(operand.on(batch, rows, context))
            before_null = None if null is None else null.take(rows)
            next_true, next_null = _decided(true.take(rows), before_null, next_true, next_null, deciding)
            if not owned:
                true, owned = true.copy(), True
                null = None if null is None else null.copy()
            true[rows] = next_true
            if null is None and next_null is not None:
                null = np.zeros(batch.length, np.bool_)
            if null is not None:
                null[rows] = False if next_null is None else next_null
        return TypedColumn(Kind.BOOLEAN, true, null if null is not None and null.any() else None)

    return evaluate


def _decided(
    true: BoolArray, null: BoolArray | None, next_true: BoolArray, next_null: BoolArray | None, deciding: bool
) -> tuple[BoolArray, BoolArray | None]:
    """Combine the masks of undecided rows with those of the next operand."""
    unknown = _either(null, next_null)
    if deciding:  # OR: no earlier operand was true
        return next_true, None if unknown is None else unknown & ~next_true
    if unknown is None:
        return true & next_true, None
    # AND: a row that involves a null is null unless the new operand is false.
    passed = next_true if next_null is None else next_true | next_null
    return true & next_true, unknown & passed


def _combine_few(operands: tuple[Operand, ...], deciding: bool, batch: Batch, context: Context) -> Column:
    values = list(operands[0].evaluate(batch, context).values())
    for value in values:
        check(value)
    for operand in operands[1:]:
        waiting = [i for i, v in enumerate(values) if v is not deciding]
        if not waiting:
            break
        column = operand.on(batch, np.array(waiting, np.int64), context)
        for i, other in zip(waiting, column.values(), strict=True):
            check(other)
            if other is deciding:
                values[i] = deciding
            elif other is None:
                values[i] = None
    return ListColumn(values)


def conjunction(operands: tuple[Operand, ...]) -> Evaluator:
    """Return an evaluator for short-circuit, three-valued AND."""
    return _combine(operands, False)


def disjunction(operands: tuple[Operand, ...]) -> Evaluator:
    """Return an evaluator for short-circuit, three-valued OR."""
    return _combine(operands, True)


def is_null(operand: Evaluator, negated: bool) -> Evaluator:
    """Return an evaluator for IS NULL, or for IS NOT NULL if ``negated``."""

    def evaluate(batch: Batch, context: Context) -> Column:
        column = operand(batch, context)
        if isinstance(column, ConstantColumn):
            return ConstantColumn((column.value is None) != negated, column.length)
        mask = column.nulls()
        if mask is None:
            return ConstantColumn(negated, len(column))
        return TypedColumn(Kind.BOOLEAN, ~mask if negated else mask)

    return evaluate


def assembled(parts: Sequence[tuple[IntArray | None, Column]], length: int, context: Context) -> Column:
    """Scatter (positions, values) parts into one column of ``length`` rows.

    Positions of None mean all rows. Later parts overwrite earlier ones, and unassigned rows are null.
    """
    if parts and len(parts[-1][1]) == length:  # as when coalesce meets a property that no node has
        return parts[-1][1]
    if length >= context.kernel_rows_min:
        typed = [(rows, _typed(column)) for rows, column in parts if not _is_null(column)]
        kinds = {column.kind for _, column in typed if column is not None}
        if len(kinds) == 1 and all(column is not None for _, column in typed):
            if any(isinstance(column, bounds.BoundedColumn) for _, column in typed):
                return bounds.assembled([(rows, column) for rows, column in typed if column is not None], length)
            return _assembled_typed(kinds.pop(), typed, length)
        if (lists := _assembled_lists(parts, length)) is not None:
            return lists
    out: list[Value] = [None] * length
    for rows, column in parts:
        for i, value in zip(range(length) if rows is None else rows.tolist(), column.values(), strict=True):
            out[i] = value
    return ListColumn(out)


def _is_null(column: Column) -> bool:
    return isinstance(column, ConstantColumn) and column.value is None


def _typed(column: Column) -> TypedColumn | None:
    """Return ``column`` as a typed column, or None. A constant becomes one row for broadcasting."""
    if isinstance(column, ConstantColumn):
        column = lift([column.value])
    elif isinstance(column, RepeatedColumn):
        column = lift_column(column)
    return column if isinstance(column, TypedColumn) else None


def _assembled_typed(kind: Kind, parts: Sequence[tuple[IntArray | None, TypedColumn | None]], length: int) -> Column:
    columns = [(slice(None) if rows is None else rows, column) for rows, column in parts if column is not None]
    data = np.zeros(length, columns[0][1].data.dtype)
    mask = np.ones(length, np.bool_)
    for rows, column in columns:
        data[rows] = column.data
        mask[rows] = False if column.mask is None else column.mask
    return TypedColumn(kind, data, mask if mask.any() else None)


def _assembled_lists(parts: Sequence[tuple[IntArray | None, Column]], length: int) -> Column | None:
    """Implement ``assembled`` if the parts are ragged lists and short constant ones, as in ``coalesce(n.tags, [])``."""
    model = next((column for _, column in parts if isinstance(column, RaggedColumn)), None)
    if model is None:
        return None
    columns: list[Column] = []
    sources, count = np.full(length, -1, np.int64), 0
    for rows, column in parts:
        if isinstance(column, ConstantColumn):
            if column.value is None:
                continue
            if type(column.value) is not list or len(column.value) > SHARED_ITEMS_MIN:
                return None
            column = RaggedColumn(np.array([0, len(column.value)]), lift(column.value))
        elif not isinstance(column := lists_like(model, column), RaggedColumn):
            return None
        sources[slice(None) if rows is None else rows] = np.arange(count, count + len(column))  # a constant broadcasts
        columns.append(column)
        count += len(column)
    return take_or_null(concat(columns), sources)


def coalesce(operands: tuple[Operand, ...]) -> Evaluator:
    """Return an evaluator that picks each row's first non-null operand."""

    def evaluate(batch: Batch, context: Context) -> Column:
        first = operands[0].evaluate(batch, context)
        null = first.nulls()
        if null is None:
            return first
        parts: list[tuple[IntArray | None, Column]] = [(None, first)]
        rows = np.flatnonzero(null)
        for operand in operands[1:]:
            if not len(rows):
                break
            column = operand.on(batch, rows, context)
            parts.append((rows, column))
            null = column.nulls()
            if null is None:
                break
            rows = rows.compress(null)
        return assembled(parts, batch.length, context)

    return evaluate


def case(branches: tuple[tuple[Operand, Operand], ...], otherwise: Operand) -> Evaluator:
    """Return an evaluator for CASE that runs each branch only on the rows that select it."""

    def evaluate(batch: Batch, context: Context) -> Column:
        parts: list[tuple[IntArray | None, Column]] = []
        rows = np.arange(batch.length)
        for condition, value in branches:
            if not len(rows):
                break
            true, _ = truth_arrays(condition.on(batch, rows, context))
            chosen = rows.compress(true)
            if len(chosen):
                parts.append((chosen, value.on(batch, chosen, context)))
                rows = rows.compress(~true)
        if len(rows):
            parts.append((rows, otherwise.on(batch, rows, context)))
        return assembled(parts, batch.length, context)

    return evaluate


def lenient(holds: Callable[[Batch, Context], IntArray]) -> Evaluator:
    """Return an evaluator that is true for the rows that a compiled predicate keeps or fails on."""

    def evaluate(batch: Batch, context: Context) -> Column:
        passed = np.zeros(batch.length, np.bool_)
        passed[kept_or_failing(holds, batch, context)[0]] = True
        return context.plain(TypedColumn(Kind.BOOLEAN, passed))

    return evaluate


def kept_or_failing(
    holds: Callable[[Batch, Context], IntArray], batch: Batch, context: Context
) -> tuple[IntArray, bool]:
    """Return the positions of the rows for which a compiled predicate is true or raises, and whether any raised."""
    try:
        return holds(batch, context), False
    except MemQLError:
        if batch.length == 1:
            return np.zeros(1, np.int64), True
    context.check()
    middle = batch.length // 2
    first, _ = kept_or_failing(holds, batch.slice(0, middle), context)
    second, _ = kept_or_failing(holds, batch.slice(middle, batch.length), context)
    return np.concatenate((first, second + middle)), True
