"""List and map constructors, comprehensions, quantifiers and ``reduce``.

Comprehensions and quantifiers evaluate their body over the flattened elements of all rows. List results are ragged
columns: offsets into one column of elements. ``reduce`` advances through all rows' lists in lockstep.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import chain, islice, pairwise
from typing import TYPE_CHECKING, Final, TypeAlias, TypeVar

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import (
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
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.pieces import ITEMS, paced
from memoradb.core.errors import MemQLError, TypeMismatch
from memoradb.core.limits import GROUPING_ROWS_MIN
from memoradb.core.numeric.arrays import offsets_of, stably_sorted
from memoradb.core.ram.footprint import column_bytes
from memoradb.core.scalars.allocation import SHORT_LIST, counted, new_list, require
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from ..syntax.ast_expr import QuantifierKind
from . import boolean, strings
from .boolean import Evaluator
from .compare import equal
from .membership import in_coded, in_constant, in_shared, shared_list
from .per_string import Memo
from .ragged import flattened, true_counts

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


class Loop(Struct, frozen=True):
    """The ``variable IN source`` of a comprehension or a quantifier, and the ``outer`` columns that its body reads."""

    variable: str
    source: Evaluator
    outer: frozenset[str]


class Piece:
    """A bounded number of elements. Those between two ``offsets`` belong to one of the outer ``rows``."""

    def __init__(self, rows: slice, offsets: IntArray) -> None:
        self.rows = rows
        self.offsets = offsets

    @cached_property
    def owners(self) -> IntArray:
        """The outer row of each element."""
        return np.arange(self.rows.start, self.rows.stop).repeat(self.offsets[1:] - self.offsets[:-1])


def _piece(offsets: IntArray, start: int, stop: int) -> Piece:
    """Return the piece that has the elements from ``start`` up to ``stop``."""
    first = int(offsets.searchsorted(start, "right")) - 1
    last = int(offsets.searchsorted(stop))
    ends = offsets[first : last + 1] - start
    ends[0] = 0  # other pieces have the rest of the first and the last list
    ends[-1] = stop - start
    return Piece(slice(first, last), ends)


Pieces: TypeAlias = Iterator[tuple[Piece, Batch]]
"""Each piece with the batch for the loop's body."""


class Flattened:
    """Presents a column of lists as one row per element. ``nulls`` masks the rows whose list is null."""

    def __init__(self, outer: Batch, column: Column, loop: Loop, context: Context) -> None:
        self.rows = outer.length
        self.nulls: BoolArray | None = None
        self._outer = outer.narrowed(loop.outer)
        self._column = column
        self._variable = loop.variable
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
        piece = Piece(slice(0, self.rows), np.arange(self.rows + 1))
        for item in items:
            self._context.check()
            yield piece, self._outer.with_columns({self._variable: ConstantColumn(item, self.rows)})

    def _by_row(self) -> Pieces:
        context, column = self._context, self._column
        if isinstance(column, RaggedColumn) and context.kernels != "never":
            self.nulls = column.mask
            items, starts, counts = column.spans()
            is_adjacent = not isinstance(column, CodedLists) and counts.sum() == len(items)  # a null may hide items
        else:
            items, counts = self._chained(column.values())
            starts, is_adjacent = counts[:0], False
        offsets = offsets_of(counts)
        step = max(context.expand_rows_max, PIECE_MIN)
        total = int(offsets[-1])
        for start in range(0, total, step):
            context.check()
            stop = min(start + step, total)
            piece = Piece(slice(0, self.rows), offsets) if total <= step else _piece(offsets, start, stop)
            if isinstance(items, chain):
                some = context.lifted(list(islice(items, step)))
            elif is_adjacent:
                some = items if total <= step else items.slice(start, stop)
            else:
                some = items.take(np.arange(start, stop) + (starts - offsets[:-1]).take(piece.owners))
            yield piece, self._inner(piece, some)

    def _inner(self, piece: Piece, elements: Column) -> Batch:
        outer = self._outer
        if outer.columns or outer.row is not None or outer.weight is not None:
            return outer.take(piece.owners).with_columns({self._variable: elements})
        return Batch({self._variable: elements}, len(elements))  # without the owners, which cost more than most tests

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
        offsets = offsets_of(counts)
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


def comprehension(loop: Loop, test: Callable[[Batch, Context], IntArray] | None, body: Evaluator | None) -> Evaluator:
    """Return an evaluator for ``[x IN source WHERE test | body]``."""

    def evaluate(batch: Batch, context: Context) -> Column:
        elements = Flattened(batch, loop.source(batch, context), loop, context)

        def lists(pieces: Pieces) -> Column:
            rows: list[IntArray] = []
            made: list[Column] = []
            for piece, inner in pieces:
                owners = piece.owners
                if test is not None:
                    kept = test(inner, context)
                    owners, inner = owners.take(kept), inner.take(kept)
                if inner.length:
                    rows.append(counted(owners, owners.nbytes) if len(rows) else owners)
                    made.append(_charged(inner.columns[loop.variable] if body is None else body(inner, context)))
            return elements.gathered(rows, made)

        return context.plain(elements.consumed(lists))

    return evaluate


def quantifier(kind: QuantifierKind, loop: Loop, predicate: Evaluator) -> Evaluator:
    """Return an evaluator for ``all``, ``any``, ``none`` or ``single``, using three-valued logic."""

    def evaluate(batch: Batch, context: Context) -> Column:
        column = loop.source(batch, context)
        if batch.length == 1:
            return ListColumn([_quantify_one(kind, loop.variable, batch, column.item(0), predicate, context)])
        elements = Flattened(batch, column, loop, context)

        def outcomes(pieces: Pieces) -> IntArray:
            counts = np.zeros((2, batch.length), np.int64)
            for piece, inner in pieces:
                hit, null = boolean.truth_arrays(predicate(inner, context))
                if kind is QuantifierKind.ALL:
                    hit = ~hit if null is None else ~(hit | null)
                counts[0, piece.rows] += true_counts(hit, piece.offsets)
                if null is not None:
                    counts[1, piece.rows] += true_counts(null, piece.offsets)
            return counts

        truth, unknown = _verdicts(kind, *elements.consumed(outcomes))
        if elements.nulls is not None:
            unknown = unknown | elements.nulls
        return context.plain(TypedColumn(Kind.BOOLEAN, truth, unknown if unknown.any() else None))

    return evaluate


def _verdicts(kind: QuantifierKind, hits: IntArray, null: IntArray) -> tuple[BoolArray, BoolArray]:
    """Return the quantifier's true and null masks. ``hits`` counts false elements for ``all``, and else true ones."""
    match kind:
        case QuantifierKind.ANY:
            return hits > 0, (hits == 0) & (null > 0)
        case QuantifierKind.ALL | QuantifierKind.NONE:
            return (hits == 0) & (null == 0), (hits == 0) & (null > 0)
        case QuantifierKind.SINGLE:
            return (hits == 1) & (null == 0), (hits <= 1) & (null > 0)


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
    hits = false if kind is QuantifierKind.ALL else true
    truth, unknown = _verdicts(kind, np.array([hits], np.int64), np.array([null], np.int64))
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
    offsets, items = flattened(b)
    if isinstance(a, ConstantColumn):
        same = equal(items, ConstantColumn(a.value, len(items)))
    else:
        same = equal(a.take(np.arange(len(b)).repeat(np.diff(offsets))), items)
    if same is None:
        return None
    true, null = boolean.truth_arrays(same)
    found = true_counts(true, offsets) > 0
    mask = np.zeros(len(b), np.bool_) if null is None else ~found & (true_counts(null, offsets) > 0)
    if b.mask is not None:
        mask |= b.mask
    return TypedColumn(Kind.BOOLEAN, found, mask if mask.any() else None)


def in_list(a: Column, b: Column, memo: Memo | None = None) -> Column | None:
    """Compute ``a IN b`` for shared lists or a ragged column of lists."""
    if isinstance(b, CodedLists):
        found = in_coded(a, b, memo)
        return in_ragged(a, b) if found is None and b.lengths().sum() <= SHORT_LIST * len(b) else found
    if isinstance(b, RaggedColumn):
        return in_ragged(a, b)
    found = in_constant(a, b, memo)
    return in_shared(a, b, memo) if found is None else found


def size(column: Column, memo: Memo | None = None) -> Column | None:
    """Compute ``size`` for ragged lists, packed vectors and dictionary-encoded strings."""
    if isinstance(column, RaggedColumn):
        return TypedColumn(Kind.INTEGER, column.lengths(), column.mask)
    if isinstance(column, VectorColumn) and column.others is None:
        sizes = np.zeros(len(column), np.int64)
        for block, positions, _ in column.by_block():
            sizes[positions] = block.layout.dimensions
        return TypedColumn(Kind.INTEGER, sizes, column.nulls())
    return strings.size(column, memo) if isinstance(column, StringColumn) else None


def is_empty(column: Column) -> Column | None:
    """Compute ``isEmpty`` for ragged lists."""
    return TypedColumn(Kind.BOOLEAN, column.lengths() == 0, column.mask) if isinstance(column, RaggedColumn) else None


def as_list(column: Column) -> Column | None:
    """Return a column that holds only lists and nulls as it is."""
    is_lists = isinstance(column, ListColumn) and {list, type(None)}.issuperset(map(type, column.values()))
    return column if is_lists or isinstance(column, RaggedColumn) else None


KERNELS: dict[str, Callable[..., Column | None]] = {"size": size, "isempty": is_empty, "as list": as_list}
