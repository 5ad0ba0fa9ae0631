"""List and map constructors, comprehensions, quantifiers and ``reduce``.

Comprehensions and quantifiers evaluate their body over the flattened elements of all rows. List results are ragged
columns: offsets into one column of elements. ``reduce`` advances through all rows' lists in lockstep.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import chain, islice, repeat
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.core.allocation import SHORT_LIST, counted, new_list, require
from memoradb.core.batch import Batch, concat_batches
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
from memoradb.core.footprint import column_bytes
from memoradb.core.lazy_columns import MapColumn
from memoradb.core.limits import GROUPING_ROWS_MIN
from memoradb.core.pieces import ITEMS, paced
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.core.vector_columns import VectorColumn

from ..syntax.ast_expr import QuantifierKind
from . import boolean, strings
from .boolean import Evaluator
from .compare import equal
from .membership import in_constant, in_shared
from .per_string import Memo

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

_ELEMENT_BYTES: Final = 32
_RAGGED_MAX: Final = 1 << 19
"""Maximum elements of a comprehension's ragged result, which later steps convert in single calls."""


def list_of(items: tuple[Evaluator, ...]) -> Evaluator:
    """Return an evaluator for a list literal such as ``[a, b]``."""

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [i(batch, context) for i in paced(items)]
        if all(isinstance(c, ConstantColumn) for c in columns):
            return ConstantColumn([c.value for c in columns if isinstance(c, ConstantColumn)], batch.length)
        if batch.length >= GROUPING_ROWS_MIN and (elements := _of_elements(columns)) is not None:
            return elements
        return _per_row(columns, batch.length, list)

    return evaluate


def _of_elements(columns: list[Column]) -> Column | None:
    """Keep a short list of nodes or of relationships in arrays, as ``nodes(p)`` is."""
    for kind in (Kind.NODE, Kind.RELATIONSHIP):
        slots = [c.data for c in columns if isinstance(c, TypedColumn) and c.kind == kind and c.mask is None]
        if len(slots) == len(columns) <= SHORT_LIST:
            items = np.column_stack(slots).ravel()
            return RaggedColumn(np.arange(0, len(items) + 1, len(slots)), TypedColumn(kind, items))
    return None


def _per_row(columns: list[Column], length: int, make: Callable[[tuple[Value, ...]], Value]) -> Column:
    """Build a list or map from each row of ``columns``. Wide ones are counted, and built a few rows at a time."""
    if len(columns) <= SHORT_LIST:
        return ListColumn([make(row) for row in zip(*(c.values() for c in columns), strict=True)])
    row_bytes = _ELEMENT_BYTES * len(columns)
    require(row_bytes * length)
    out: list[Value] = []
    for start in range(0, length, PIECE_MIN):
        rows = zip(*(c.slice(start, start + PIECE_MIN).values() for c in paced(columns)), strict=True)
        out += [counted(make(row), row_bytes) for row in rows]
    return ListColumn(out)


def map_of(entries: tuple[tuple[str, Evaluator], ...], is_argument: bool = False) -> Evaluator:
    """Return an evaluator for a map literal such as ``{a: 1}``. An argument keeps its columns, for kernels."""
    keys = [k for k, _ in entries]

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [v(batch, context) for _, v in entries]
        if not columns:
            return ListColumn([{} for _ in range(batch.length)])
        if len(columns) > SHORT_LIST:
            return _per_row(columns, batch.length, lambda row: dict(zip(keys, row, strict=True)))
        if is_argument and batch.length >= context.grouping_rows_min:
            return MapColumn(dict(zip(keys, columns, strict=True)))
        rows = zip(*(c.values() for c in columns), strict=True)
        return ListColumn(list(map(dict, map(zip, repeat(keys), rows))))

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
                entries.update(part if len(part) <= SHORT_LIST else paced(part.items()))
            out.append(entries if len(entries) <= SHORT_LIST else counted(entries, _ELEMENT_BYTES * len(entries)))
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
        # Repeating a ragged row for each element would copy its list each time.
        long: dict[str, Column] = {
            name: ListColumn(lists.values())
            for name, lists in outer.columns.items()
            if isinstance(lists, RaggedColumn) and np.diff(lists.offsets).max(initial=0) > SHORT_LIST
        }
        self._outer = outer.with_columns(long) if long else outer
        self._variable = variable
        self._context = context
        self._items, counts = self._elements(column, context)
        self._offsets: IntArray = np.zeros(outer.length + 1, np.int64)
        np.cumsum(counts, out=self._offsets[1:])

    def _elements(self, column: Column, context: Context) -> tuple[Column | chain[Value], IntArray]:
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
                items.append(value)
            else:
                raise TypeMismatch(f"Expected a list, not {type_name(value)}.")
        if missing:
            self.nulls = np.zeros(len(column), np.bool_)
            self.nulls[missing] = True
        return chain.from_iterable(items), counts

    def pieces(self) -> Iterator[tuple[IntArray, Batch]]:
        """Yield bounded chunks of (outer row of each element, batch with the element variable bound)."""
        context, items = self._context, self._items
        step = max(context.expand_rows_max, PIECE_MIN)
        total = int(self._offsets[-1])
        for start in range(0, total, step):
            context.check()
            ends = self._offsets if total <= step else self._offsets.clip(start, start + step)
            owners = np.repeat(np.arange(self.rows), ends[1:] - ends[:-1])
            if isinstance(items, chain):
                some = context.lifted(list(islice(items, step)))
            else:
                some = items if total <= step else items.slice(start, start + step)
            yield owners, self._outer.take(owners).with_columns({self._variable: some})

    def gathered(self, counts: IntArray, items: Sequence[Column]) -> Column:
        """Regroup per-element results into one list per outer row, of the lengths ``counts``."""
        offsets = np.zeros(self.rows + 1, np.int64)
        np.cumsum(counts, out=offsets[1:])
        if offsets[-1] <= _RAGGED_MAX:
            child = concat(items) if items else ListColumn([])
            return RaggedColumn(offsets, _charged(child) if len(items) > 1 else child, self.nulls)
        values = chain.from_iterable(paced(column.values()) for column in items)
        item_bytes = max(_ELEMENT_BYTES, column_bytes(items[0]) // len(items[0]))
        out: list[Value] = []
        for row, count in enumerate(counts.tolist()):
            made = new_list(count, "A list comprehension", item_bytes)
            made += islice(values, count)
            out.append(None if self.nulls is not None and self.nulls[row] else made)
        return ListColumn(out)


def _charged(column: Column) -> Column:
    """Count a long column of elements against the memory limit. Large elements are already counted."""
    if len(column) < ITEMS:
        return column
    return counted(column, min(column_bytes(column), len(column) * SHORT_LIST * _ELEMENT_BYTES))


def comprehension(
    variable: str, source: Evaluator, test: Callable[[Batch, Context], IntArray] | None, body: Evaluator | None
) -> Evaluator:
    """Return an evaluator for ``[x IN source WHERE test | body]``."""

    def evaluate(batch: Batch, context: Context) -> Column:
        elements = Flattened(batch, source(batch, context), variable, context)
        counts = np.zeros(batch.length, np.int64)
        made: list[Column] = []
        for owners, inner in elements.pieces():
            if test is not None:
                kept = test(inner, context)
                owners, inner = owners.take(kept), inner.take(kept)
            if inner.length:
                counts += np.bincount(owners, minlength=batch.length)
                made.append(_charged(inner.columns[variable] if body is None else body(inner, context)))
        return context.plain(elements.gathered(counts, made))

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
        holds = predicate(batch.with_columns({variable: context.lifted([item])}), context).item(0)
        boolean.check(holds)
        true, null, false = true + (holds is True), null + (holds is None), false + (holds is False)
        if (kind is QuantifierKind.ALL and false) or (kind in (QuantifierKind.ANY, QuantifierKind.NONE) and true):
            break
    return verdict(kind, true, null, false)


def verdict(kind: QuantifierKind, true: int, null: int, false: int) -> bool | None:
    """Return a quantifier's result for one list, given its counts of true, null and false."""
    counts = (np.array([n], np.int64) for n in (true, null, false))
    truth, unknown = _verdicts(kind, *counts)
    return None if unknown[0] else bool(truth[0])


def reduction(accumulator: str, initial: Evaluator, variable: str, source: Evaluator, step: Evaluator) -> Evaluator:
    """Return an evaluator for ``reduce(accumulator = initial, variable IN source | step)``."""

    def by_columns(batch: Batch, held: Column, items: RaggedColumn, context: Context) -> Column:
        rows, places = np.arange(batch.length), items.offsets[:-1]
        finished: list[Batch] = []
        while True:
            context.check()
            has_more = places < items.offsets.take(rows + 1)
            if not has_more.all():
                ended, going = np.flatnonzero(~has_more), np.flatnonzero(has_more)
                finished.append(Batch({accumulator: held.take(ended)}, len(ended), rows.take(ended)))
                if not len(going):
                    break
                batch, held, rows, places = batch.take(going), held.take(going), rows.take(going), places.take(going)
            held = step(batch.with_columns({accumulator: held, variable: items.child.take(places)}), context)
            places = places + 1
        results = concat_batches(finished)
        return results.columns[accumulator].take(results.rows().argsort(kind="stable"))

    def evaluate(batch: Batch, context: Context) -> Column:
        first, items = initial(batch, context), source(batch, context)
        if isinstance(items, RaggedColumn) and items.mask is None and batch.length >= max(1, context.kernel_rows_min):
            return by_columns(batch, first, items, context)
        held, lists = list(first.values()), items.values()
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
    """Compute ``a IN b`` for shared lists or a ragged column of lists."""
    found = in_constant(a, b, memo)
    if found is not None:
        return found
    return in_ragged(a, b) if isinstance(b, RaggedColumn) else in_shared(a, b, memo)


def size(column: Column, memo: Memo | None = None) -> Column | None:
    """Compute ``size`` for ragged lists, packed vectors and dictionary-encoded strings."""
    if isinstance(column, RaggedColumn):
        return TypedColumn(Kind.INTEGER, np.diff(column.offsets), column.mask)
    if isinstance(column, VectorColumn) and column.others is None:
        sizes = np.zeros(len(column), np.int64)
        for block, positions, _ in column.by_block():
            sizes[positions] = block.layout.dimensions
        return TypedColumn(Kind.INTEGER, sizes, column.nulls())
    return strings.size(column, memo) if isinstance(column, StringColumn) else None


def as_list(column: Column) -> Column | None:
    """Return a column that holds only lists and nulls as it is."""
    is_lists = isinstance(column, ListColumn) and {list, type(None)}.issuperset(map(type, column.values()))
    return column if is_lists or isinstance(column, RaggedColumn) else None


KERNELS: dict[str, Callable[..., Column | None]] = {"size": size, "as list": as_list}
