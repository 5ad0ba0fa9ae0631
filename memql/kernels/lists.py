"""List and map constructors, comprehensions, quantifiers and ``reduce``.

Comprehensions and quantifiers evaluate their body over the flattened elements of all rows. List results are ragged
columns: offsets into one column of elements. ``reduce`` advances through all rows' lists in lockstep.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice, pairwise
from typing import TYPE_CHECKING, Final, TypeAlias, TypeVar

import numpy as np

from memoradb.core.allocation import SHORT_LIST, counted, new_list, require
from memoradb.core.arrays import stably_sorted
from memoradb.core.batch import Batch, concat_batches
from memoradb.core.columns import (
    BoolArray,
    CodedLists,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    MapColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
    concat,
    maps_of,
)
from memoradb.core.errors import MemQLError, TypeMismatch
from memoradb.core.footprint import column_bytes
from memoradb.core.limits import GROUPING_ROWS_MIN
from memoradb.core.pieces import ITEMS, paced
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.core.vector_columns import VectorColumn

from ..syntax.ast_expr import QuantifierKind
from . import boolean, strings
from .boolean import Evaluator
from .compare import equal
from .membership import in_coded, in_constant, in_shared, shared_list
from .per_string import Memo

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

T = TypeVar("T")

BY_ITEM: Final = "by item"
"""The name in ``Context.kernels_off`` that makes a shared list be flattened like any other."""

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


def map_of(entries: tuple[tuple[str, Evaluator], ...]) -> Evaluator:
    """Return an evaluator for a map literal such as ``{a: 1}``."""
    keys = [k for k, _ in entries]

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [v(batch, context) for _, v in entries]
        if not columns:
            return ListColumn([{} for _ in range(batch.length)])
        if len(columns) > SHORT_LIST:
            return _per_row(columns, batch.length, lambda row: dict(zip(keys, row, strict=True)))
        if batch.length >= context.grouping_rows_min:
            return context.plain(MapColumn(dict(zip(keys, columns, strict=True))))
        return ListColumn(maps_of(keys, [c.values() for c in columns]))

    return evaluate


def merged(parts: tuple[Evaluator, ...]) -> Evaluator:
    """Return an evaluator that merges a map projection's parts. Later keys win; a null first part gives null."""

    def evaluate(batch: Batch, context: Context) -> Column:
        columns = [p(batch, context) for p in parts]
        maps = [c for c in columns if isinstance(c, MapColumn)]
        empty = [c for c in columns if isinstance(c, ConstantColumn) and c.value == {}]
        if maps and len(maps) + len(empty) == len(columns):
            return MapColumn({key: values for part in maps for key, values in part.entries.items()})
        out: list[Value] = []
        for row in zip(*(c.values() for c in columns), strict=True):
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


Pieces: TypeAlias = Iterator[tuple[IntArray, Batch]]
"""Bounded chunks of (outer row of each element, batch with the element variable bound)."""


class Flattened:
    """Presents a column of lists as one row per element. ``nulls`` masks the rows whose list is null."""

    def __init__(self, outer: Batch, column: Column, variable: str, context: Context) -> None:
        self.rows = outer.length
        self.nulls: BoolArray | None = None
        self._outer = outer
        self._column = column
        self._variable = variable
        self._context = context

    def consumed(self, consume: Callable[[Pieces], T]) -> T:
        """Pass all elements to ``consume``. Those of one row come in order, but perhaps between those of others.

        If many rows share a list, each of its items comes as a constant beside all rows, which kernels prefer.
        """
        context = self._context
        if self.rows >= context.grouping_rows_min and BY_ITEM not in context.kernels_off:
            items = shared_list(self._column)
            if items and self.rows >= context.grouping_rows_min * min(len(items), SHORT_LIST):
                with suppress(MemQLError):  # the first row that fails may do so on a later item
                    return consume(self._by_item(items))
        return consume(self._by_row())

    def _by_item(self, items: list[Value]) -> Pieces:
        owners = np.arange(self.rows)
        for item in items:
            self._context.check()
            yield owners, self._outer.with_columns({self._variable: ConstantColumn(item, self.rows)})

    def _by_row(self) -> Pieces:
        context, column = self._context, self._column
        if isinstance(column, RaggedColumn) and context.kernels != "never":
            self.nulls = column.mask
            items, starts, counts = column.spans()
        else:
            items, counts = self._chained(column.values())
            starts = counts[:0]
        offsets = np.zeros(self.rows + 1, np.int64)
        np.cumsum(counts, out=offsets[1:])
        step = max(context.expand_rows_max, PIECE_MIN)
        total = int(offsets[-1])
        for start in range(0, total, step):
            context.check()
            ends = offsets if total <= step else offsets.clip(start, start + step)
            owners = np.repeat(np.arange(self.rows), ends[1:] - ends[:-1])
            if isinstance(items, chain):
                some = context.lifted(list(islice(items, step)))
            elif type(column) is RaggedColumn and column.mask is None:
                first = start + int(starts[0])
                some = items if len(owners) == len(items) else items.slice(first, first + len(owners))
            else:
                some = items.take(np.arange(start, start + len(owners)) + (starts - offsets[:-1]).take(owners))
            yield owners, self._outer.take(owners).with_columns({self._variable: some})

    def _chained(self, lists: list[Value]) -> tuple[chain[Value], IntArray]:
        """Return the concatenated elements and the length of each row's list."""
        counts = np.zeros(len(lists), np.int64)
        missing: list[int] = []
        items: list[Value] = []
        for i, value in enumerate(lists):
            if value is None:
                missing.append(i)
            elif type(value) is list:
                counts[i] = len(value)
                items.append(value)
            else:
                raise TypeMismatch(f"Expected a list, not {type_name(value)}.")
        if missing:
            self.nulls = np.zeros(len(lists), np.bool_)
            self.nulls[missing] = True
        return chain.from_iterable(items), counts

    def gathered(self, owners: Sequence[IntArray], items: Sequence[Column]) -> Column:
        """Regroup the results for the pieces into one list per outer row. ``owners`` has the row of each result."""
        counts = np.zeros(self.rows, np.int64)
        for rows in owners:
            counts += np.bincount(rows, minlength=self.rows)
        if any(later[0] < earlier[-1] for earlier, later in pairwise(owners)):
            items = [concat(items).take(stably_sorted(np.concatenate(owners))[1])]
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

        def lists(pieces: Pieces) -> Column:
            rows: list[IntArray] = []
            made: list[Column] = []
            for owners, inner in pieces:
                if test is not None:
                    kept = test(inner, context)
                    owners, inner = owners.take(kept), inner.take(kept)
                if inner.length:
                    rows.append(counted(owners, owners.nbytes) if len(rows) else owners)
                    made.append(_charged(inner.columns[variable] if body is None else body(inner, context)))
            return elements.gathered(rows, made)

        return context.plain(elements.consumed(lists))

    return evaluate


def quantifier(kind: QuantifierKind, variable: str, source: Evaluator, predicate: Evaluator) -> Evaluator:
    """Return an evaluator for ``all``, ``any``, ``none`` or ``single``, using three-valued logic."""

    def evaluate(batch: Batch, context: Context) -> Column:
        column = source(batch, context)
        if batch.length == 1:
            return ListColumn([_quantify_one(kind, variable, batch, column.item(0), predicate, context)])
        elements = Flattened(batch, column, variable, context)

        def outcomes(pieces: Pieces) -> IntArray:
            counts = np.zeros((3, batch.length), np.int64)
            for owners, inner in pieces:
                true, null = boolean.truth_arrays(predicate(inner, context))
                null = np.zeros(len(true), np.bool_) if null is None else null
                for number, which in enumerate((true, null, ~true & ~null)):
                    counts[number] += np.bincount(owners.compress(which), minlength=batch.length)
            return counts

        truth, unknown = _verdicts(kind, *elements.consumed(outcomes))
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
        elements, places, lengths = items.spans()
        rows, ends = np.arange(batch.length), places + lengths
        finished: list[Batch] = []
        while True:
            context.check()
            has_more = places < ends.take(rows)
            if not has_more.all():
                ended, going = np.flatnonzero(~has_more), np.flatnonzero(has_more)
                finished.append(Batch({accumulator: held.take(ended)}, len(ended), rows.take(ended)))
                if not len(going):
                    break
                batch, held, rows, places = batch.take(going), held.take(going), rows.take(going), places.take(going)
            held = step(batch.with_columns({accumulator: held, variable: elements.take(places)}), context)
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


def in_ragged(a: Column, b: RaggedColumn) -> Column | None:
    """Compute ``a IN b`` by comparing each row with each of its items, if the ``=`` kernel supports them."""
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
    if isinstance(b, CodedLists):
        found = in_coded(a, b, memo)
        return in_ragged(a, b) if found is None and b.spans()[2].sum() <= SHORT_LIST * len(b) else found
    if isinstance(b, RaggedColumn):
        return in_ragged(a, b)
    found = in_constant(a, b, memo)
    return in_shared(a, b, memo) if found is None else found


def size(column: Column, memo: Memo | None = None) -> Column | None:
    """Compute ``size`` for ragged lists, packed vectors and dictionary-encoded strings."""
    if isinstance(column, RaggedColumn):
        return TypedColumn(Kind.INTEGER, column.spans()[2], column.mask)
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
