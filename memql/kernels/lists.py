"""List and map constructors, comprehensions, quantifiers and ``reduce``.

Comprehensions and quantifiers evaluate their body over the flattened elements of all rows. List results are ragged
columns: offsets into one column of elements. ``reduce`` advances through all rows' lists in lockstep.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.batch import Batch
from memoradb.core.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
    concat,
    ragged_positions,
)
from memoradb.core.errors import TypeMismatch
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from ..syntax.ast_expr import QuantifierKind
from . import boolean, strings
from .boolean import Evaluator
from .compare import equal, in_constant
from .per_string import Memo

if TYPE_CHECKING:
    from ..exec.runtime.context import Context


def list_of(items: tuple[Evaluator, ...]) -> Evaluator:
    """Return an evaluator for a list literal such as ``[a, b]``."""

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [i(batch, context) for i in items]
        if all(isinstance(c, ConstantColumn) for c in columns):
            return ConstantColumn([c.value for c in columns if isinstance(c, ConstantColumn)], batch.length)
        return ListColumn([list(row) for row in zip(*(c.values() for c in columns), strict=True)])

    return evaluate


def map_of(entries: tuple[tuple[str, Evaluator], ...]) -> Evaluator:
    """Return an evaluator for a map literal such as ``{a: 1}``."""
    keys = [k for k, _ in entries]

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [v(batch, context) for _, v in entries]
        if not columns:
            return ListColumn([{} for _ in range(batch.length)])
        rows = zip(*(c.values() for c in columns), strict=True)
        return ListColumn([dict(zip(keys, row, strict=True)) for row in rows])

    return evaluate


def merged(parts: tuple[Evaluator, ...]) -> Evaluator:
    """Return an evaluator that merges a map projection's parts. Later keys win; a null first part gives null."""

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [p(batch, context).values() for p in parts]
        out: list[Value] = []
        for row in zip(*columns, strict=True):
            if row[0] is None:
                out.append(None)
                continue
            entries: dict[str, Value] = {}
            for part in row:
                entries.update(part)
            out.append(entries)
        return ListColumn(out)

    return evaluate


# --- elements of all rows at once --------------------------------------------


PIECE_MIN: Final = 32
"""The minimum chunk size for list elements, regardless of the configured batch size."""


class Flattened:
    """Presents a column of lists as one row per element. ``nulls`` masks the rows whose list is null."""

    def __init__(self, outer: Batch, column: Column, variable: str, context: Context) -> None:
        self.rows = outer.length
        self.nulls: BoolArray | None = None
        self._outer = outer
        self._variable = variable
        self._context = context
        self._items, counts = self._elements(column, context)
        self._owners: IntArray = np.repeat(np.arange(outer.length), counts)

    def _elements(self, column: Column, context: Context) -> tuple[Column | list[Value], IntArray]:
        """Return the concatenated elements and the length of each row's list."""
        if isinstance(column, RaggedColumn) and context.kernels != "never":
            if column.mask is None:
                return column.child, np.diff(column.offsets)
            self.nulls = column.mask
            live = np.flatnonzero(~column.mask)
            offsets, inner = ragged_positions(column.offsets, live)
            counts = np.zeros(len(column), np.int64)
            counts[live] = np.diff(offsets)
            return column.child.take(inner), counts
        counts = np.zeros(len(column), np.int64)
        missing: list[int] = []
        items: list[Value] = []
        for i, value in enumerate(column.values()):
            if value is None:
                missing.append(i)
            elif type(value) is list:
                counts[i] = len(value)
                items.extend(value)
            else:
                raise TypeMismatch(f"Expected a list, not {type_name(value)}.")
        if missing:
            self.nulls = np.zeros(len(column), np.bool_)
            self.nulls[missing] = True
        return items, counts

    def pieces(self) -> Iterator[tuple[IntArray, Batch]]:
        """Yield bounded chunks of (outer row of each element, batch with the element variable bound)."""
        context, items = self._context, self._items
        step = max(context.expand_rows_max, PIECE_MIN)
        for start in range(0, len(self._owners), step):
            context.check()
            owners = self._owners[start : start + step]
            some = context.lifted(items[start : start + step]) if isinstance(items, list) else items
            if some is items and len(owners) < len(self._owners):
                some = some.slice(start, start + step)
            yield owners, self._outer.take(owners).with_columns({self._variable: some})

    def gathered(self, owners: Sequence[IntArray], items: Sequence[Column]) -> RaggedColumn:
        """Regroup per-element results into one list per outer row."""
        offsets = np.zeros(self.rows + 1, np.int64)
        for some in owners:
            offsets[1:] += np.bincount(some, minlength=self.rows)
        np.cumsum(offsets, out=offsets)
        return RaggedColumn(offsets, concat(items) if items else ListColumn([]), self.nulls)


def comprehension(
    variable: str, source: Evaluator, test: Callable[[Batch, Context], IntArray] | None, body: Evaluator | None
) -> Evaluator:
    """Return an evaluator for ``[x IN source WHERE test | body]``."""

    def evaluate(batch: Batch, context: Context) -> Column:
        elements = Flattened(batch, source(batch, context), variable, context)
        owned: list[IntArray] = []
        made: list[Column] = []
        for owners, inner in elements.pieces():
            if test is not None:
                kept = test(inner, context)
                owners, inner = owners.take(kept), inner.take(kept)
            if inner.length:
                owned.append(owners)
                made.append(inner.columns[variable] if body is None else body(inner, context))
        return context.plain(elements.gathered(owned, made))

    return evaluate


def quantifier(kind: QuantifierKind, variable: str, source: Evaluator, predicate: Evaluator) -> Evaluator:
    """Return an evaluator for ``all``, ``any``, ``none`` or ``single``, using three-valued logic."""

    def evaluate(batch: Batch, context: Context) -> Column:
        column = source(batch, context)
        if batch.length == 1:
            return ListColumn([_quantify_one(kind, variable, batch, column.item(0), predicate, context)])
        elements = Flattened(batch, column, variable, context)
        counts = np.zeros((3, batch.length), np.int64)
        for owners, inner in elements.pieces():
            true, null = boolean.truth_arrays(predicate(inner, context))
            null = np.zeros(len(true), np.bool_) if null is None else null
            for number, which in enumerate((true, null, ~true & ~null)):
                counts[number] += np.bincount(owners.compress(which), minlength=batch.length)
        truth, unknown = _verdicts(kind, *counts)
        if elements.nulls is not None:
            unknown = unknown | elements.nulls
        return context.plain(TypedColumn(Kind.BOOLEAN, truth, unknown if unknown.any() else None))

    return evaluate


def _verdicts(kind: QuantifierKind, true: IntArray, null: IntArray, false: IntArray) -> tuple[BoolArray, BoolArray]:
    """Return the quantifier's true and null masks, given each list's counts of true, null and false."""
    match kind:
        case QuantifierKind.ANY:
            return true > 0, (true == 0) & (null > 0)
        case QuantifierKind.ALL:
            return (false == 0) & (null == 0), (false == 0) & (null > 0)
        case QuantifierKind.NONE:
            return (true == 0) & (null == 0), (true == 0) & (null > 0)
        case QuantifierKind.SINGLE:
            return (true == 1) & (null == 0), (true <= 1) & (null > 0)


def _quantify_one(
    kind: QuantifierKind, variable: str, batch: Batch, items: Value, predicate: Evaluator, context: Context
) -> Value:
    """Evaluate a quantifier for one row, element by element; ``all``, ``any`` and ``none`` short-circuit."""
    if items is None:
        return None
    if type(items) is not list:
        raise TypeMismatch(f"{kind.value}() takes a list, not {type_name(items)}.")
    true = null = false = 0
    for item in items:
        context.check()
        verdict = predicate(batch.with_columns({variable: context.lifted([item])}), context).item(0)
        boolean.check(verdict)
        true, null, false = true + (verdict is True), null + (verdict is None), false + (verdict is False)
        if (kind is QuantifierKind.ALL and false) or (kind in (QuantifierKind.ANY, QuantifierKind.NONE) and true):
            break
    counts = (np.array([n], np.int64) for n in (true, null, false))
    truth, unknown = _verdicts(kind, *counts)
    return None if unknown[0] else bool(truth[0])


def reduction(accumulator: str, initial: Evaluator, variable: str, source: Evaluator, step: Evaluator) -> Evaluator:
    """Return an evaluator for ``reduce(accumulator = initial, variable IN source | step)``."""

    def evaluate(batch: Batch, context: Context) -> Column:
        held = list(initial(batch, context).values())
        lists = source(batch, context).values()
        for value in lists:
            if value is not None and type(value) is not list:
                raise TypeMismatch(f"reduce() takes a list, not {type_name(value)}.")
        out: list[Value] = [None if items is None else start for start, items in zip(held, lists, strict=True)]
        rows = [i for i, items in enumerate(lists) if items]
        place = 0
        while rows:
            context.check()
            inner = batch if len(rows) == batch.length else batch.take(np.array(rows, np.int64))
            inner = inner.with_columns(
                {
                    accumulator: context.lifted([out[i] for i in rows]),
                    variable: context.lifted([lists[i][place] for i in rows]),
                }
            )
            for i, value in zip(rows, step(inner, context).values(), strict=True):
                out[i] = value
            place += 1
            rows = [i for i in rows if len(lists[i]) > place]
        return ListColumn(out)

    return evaluate


# --- kernels -----------------------------------------------------------------


def in_ragged(a: Column, b: Column) -> Column | None:
    """Compute ``a IN b`` for a ragged column ``b`` whose elements the ``=`` kernel supports."""
    if not isinstance(b, RaggedColumn):
        return None
    counts = np.diff(b.offsets)
    owners = np.repeat(np.arange(len(b)), counts)
    child = b.child.slice(int(b.offsets[0]), int(b.offsets[-1])) if len(b.offsets) else b.child
    same = equal(a.take(owners), child)
    if same is None:
        return None
    true, null = boolean.truth_arrays(same)
    hits = np.bincount(owners.compress(true), minlength=len(b))
    unknown = None if null is None else np.bincount(owners.compress(null), minlength=len(b))
    mask = np.zeros(len(b), np.bool_) if unknown is None else (hits == 0) & (unknown > 0)
    if b.mask is not None:
        mask |= b.mask
    return TypedColumn(Kind.BOOLEAN, hits > 0, mask if mask.any() else None)


def in_list(a: Column, b: Column, memo: Memo | None = None) -> Column | None:
    """Compute ``a IN b`` for a constant list or a ragged column of lists."""
    found = in_constant(a, b, memo)
    return in_ragged(a, b) if found is None else found


def size(column: Column, memo: Memo | None = None) -> Column | None:
    """Compute ``size`` for ragged lists and dictionary-encoded strings."""
    if isinstance(column, RaggedColumn):
        return TypedColumn(Kind.INTEGER, np.diff(column.offsets), column.mask)
    return strings.size(column, memo) if isinstance(column, StringColumn) else None


KERNELS: dict[str, Callable[..., Column | None]] = {"size": size}
