"""Grouping and sorting within one batch, following Cypher's equivalence and orderability rules.

Numbers, slots, dictionary strings and dates are mapped to order-preserving integers (``order_codes``). Rows are then
grouped with a direct-address array if the key space is not much larger than the row count, and otherwise by sorting.
``group_numbers`` groups across batches.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import chain
from operator import ne
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import (
    SHARED_ITEMS_MIN,
    CodedLists,
    Column,
    ConstantColumn,
    ElementIds,
    FloatArray,
    IntArray,
    Kind,
    PathColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
)
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import CHECKED_ITEMS, ITEMS, paced, paced_sorted, slices
from memoradb.core.limits import GROUPING_ROWS_MIN
from memoradb.core.numeric.arrays import distinct, extremes, true_positions
from memoradb.core.ram.footprint import step_size, weighed
from memoradb.core.ram.garbage import GradualList
from memoradb.core.semantics import equivalence_key, order_key
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import Value

from .string_sort import string_ranks

INTEGER_64_MAX: Final = np.iinfo(np.int64).max
_NULL: Final = INTEGER_64_MAX
_NAN: Final = INTEGER_64_MAX - 1
_CONTAINERS: Final = frozenset((list, dict))
ROOM_MAX: Final = 1 << 62
"""The exclusive upper bound of combined codes, chosen so that the sum of two fits in int64."""


def dense_room(rows: int) -> int:
    """Return the largest direct-address array, in entries, that is worth allocating for ``rows`` rows."""
    return 8 * rows + 65_536


# --- codes ------------------------------------------------------------------


def float_codes(data: FloatArray) -> IntArray:
    """Map floats to order-preserving integers. -0.0 equals 0.0, and NaN sorts last."""
    bits = (data + 0.0).view(np.int64)  # adding zero makes -0.0 into 0.0
    # Negative floats sort in reverse order of their bit patterns, so flip all their bits except the sign.
    codes = bits ^ ((bits >> 63) & INTEGER_64_MAX)
    nan = np.isnan(data)
    return np.where(nan, _NAN, codes) if nan.any() else codes


def order_codes(column: Column, rows: int) -> tuple[object, IntArray] | None:
    """Return (domain, order-preserving integer codes), or None if the column has no cheap encoding.

    Codes from different columns are comparable if their domains are equal. ``rows`` is the total number of rows to
    encode; a much larger dictionary is not worth ranking, unless most of its order is known.
    """
    if isinstance(column, TypedColumn):
        if column.kind == Kind.FLOAT:
            codes = float_codes(column.data)
        else:
            codes = column.data.astype(np.int64, copy=False)
        if column.mask is not None:
            if len(codes) and bool(((codes == _NULL) & ~column.mask).any()):
                return None
            codes = np.where(column.mask, _NULL, codes)
        return column.kind, codes
    if isinstance(column, StringColumn):
        if not len(column.dictionary) or column.dictionary.ranking_work() >= 4 * rows:
            return None
        by_code = column.dictionary.ranks()
        ranks = by_code.take(column.codes, mode="clip")
        missing = column.codes < 0
        of = (id(column.dictionary), len(by_code))
        return of, np.where(missing, _NULL, ranks) if missing.any() else ranks
    if isinstance(column, TemporalColumn) and len(column.arrays) == 1:
        codes = column.arrays[0].astype(np.int64, copy=False)
        return column.kind, codes if column.mask is None else np.where(column.mask, _NULL, codes)
    return None


def sequence_words(column: Column) -> tuple[object, list[IntArray]] | None:
    """Encode paths or short lists as arrays in which two rows are equal exactly if they are equivalent.

    Return the items' kind or dictionary, and the arrays: the lengths, then the items at each position, which are zero
    beyond a row's end. Return None for other columns, and for items that have no such encoding.
    """
    if isinstance(column, PathColumn):
        form, items = PathColumn, column.relationships
    elif not isinstance(column, RaggedColumn) or isinstance(column, CodedLists):
        return None
    elif isinstance(child := column.child, StringColumn):
        form, items = child.dictionary, child.codes
    elif isinstance(child, TypedColumn) and child.mask is None:
        form, items = child.kind, child.data
    else:
        return None
    starts, lengths = column.offsets[:-1], np.diff(column.offsets)
    if column.mask is not None:
        lengths[column.mask] = -1
    if not len(lengths) or lengths.max() > SHARED_ITEMS_MIN:
        return None
    items = float_codes(items.view(np.float64)) if form is Kind.FLOAT else items.astype(np.int64, copy=False)
    words = [lengths]
    if isinstance(column, PathColumn):  # its first node and its relationships decide the other nodes
        words.append(np.where(lengths < 0, 0, column.nodes.take(starts + np.arange(len(starts)))))
    for position in range(int(lengths.max())):
        words.append(np.where(position < lengths, items.take(starts + position, mode="clip"), 0))
    return form, words


def column_codes(column: Column) -> IntArray:
    """Return one integer per row, such that two rows get the same integer only if their values are equivalent."""
    codes = _encoded_codes(column)
    return _keyed_codes(column, equivalence_key)[0] if codes is None else codes


def _encoded_codes(column: Column) -> IntArray | None:
    """Implement ``column_codes`` on a column's arrays, or return None if it needs the values."""
    if isinstance(column, ConstantColumn):
        return np.zeros(len(column), np.int64)
    if isinstance(column, StringColumn):
        return column.codes.astype(np.int64)
    if isinstance(column, CodedLists):
        entries, codes = column.used()
        return column_codes(entries).take(codes)
    if isinstance(column, ElementIds):
        return column.ids
    if (ordered := order_codes(column, 0)) is not None:
        return ordered[1]
    if isinstance(column, TypedColumn):
        return _ranked(column.data, column.mask)
    if isinstance(column, TemporalColumn):
        return _temporal_ranks(column)
    if len(column) >= GROUPING_ROWS_MIN and (encoded := sequence_words(column)) is not None:
        return combined_codes(encoded[1], len(column))[0]
    return None


def _keyed_codes(column: Column, key: Callable[[Value], Any]) -> tuple[IntArray, list[Any]]:
    """Implement ``column_codes`` on a column's values. Also return the key of each code."""
    codes: dict[Any, int] = {}
    values = column.values()
    if _CONTAINERS.isdisjoint(map(type, values)):
        found = (codes.setdefault(equivalence_key(v), len(codes)) for v in weighed(values))
        return np.fromiter(found, np.int64, len(values)), list(codes)
    # Rows that repeat a list share one object, whose items are read once.
    _, first, which = np.unique(np.fromiter(map(id, values), np.uint64, len(values)), True, True)
    order = first.argsort()
    own = np.empty(len(first), np.int64)
    own[order] = [codes.setdefault(key(v), len(codes)) for v in weighed([values[i] for i in first[order].tolist()])]
    return own.take(which), list(codes)


def dense_ranks(codes: IntArray) -> tuple[IntArray, int]:
    """Return each code's rank among the distinct codes, and the number of distinct codes."""
    order = np.argsort(codes, kind="stable")
    ordered = codes.take(order)
    steps = np.zeros(len(codes), np.int64)
    np.not_equal(ordered[1:], ordered[:-1], out=steps[1:], casting="unsafe")
    np.cumsum(steps, out=steps)
    ranks = np.empty(len(codes), np.int64)
    ranks[order] = steps
    return ranks, int(steps[-1]) + 1 if len(steps) else 0


def combined_codes(parts: Sequence[IntArray], length: int) -> tuple[IntArray, int]:
    """Combine code columns, preserving order; return the codes and their exclusive bound (below ``ROOM_MAX``)."""
    if not length or not parts:
        return np.zeros(length, np.int64), 1
    combined: IntArray | None = None
    room = 1
    for part in parts:
        low, size = int(part.min()), 0
        size = int(part.max()) - low + 1
        if size >= ROOM_MAX:
            part, size = dense_ranks(part)
            low = 0
        shifted = part - low if low else part
        if combined is None:
            combined, room = shifted, size
            continue
        if room * size >= ROOM_MAX:
            check_cancelled()
            combined, room = dense_ranks(combined)
            if room * size >= ROOM_MAX:
                shifted, size = dense_ranks(shifted)
        combined = combined * size + shifted
        room *= size
    assert combined is not None
    return combined, room


def firsts(codes: IntArray, room: int) -> IntArray:
    """Return, for each row, the position of the first row with the same code. Codes are in ``range(room)``."""
    length = len(codes)
    if room <= dense_room(length):
        place = np.empty(room, np.int64)  # uninitialised entries are never read
        place[codes[::-1]] = np.arange(length - 1, -1, -1)  # written in reverse, so the first row wins
        return place.take(codes)
    order = np.argsort(codes, kind="stable")
    ordered = codes.take(order)
    changes = np.empty(length, np.bool_)
    changes[0] = True
    np.not_equal(ordered[1:], ordered[:-1], out=changes[1:])
    starts = np.flatnonzero(changes)
    first = np.empty(length, np.int64)
    first[order] = np.repeat(order.take(starts), np.diff(starts, append=length))
    return first


def group_rows(columns: Sequence[Column], row: IntArray | None, length: int) -> tuple[IntArray, IntArray]:
    """Return each row's group and each group's first row. Groups are numbered in order of first appearance."""
    if not length:
        return np.zeros(0, np.int64), np.zeros(0, np.int64)
    parts = [column_codes(c) for c in columns]
    if row is not None:
        parts.insert(0, row)
    return numbered(firsts(*combined_codes(parts, length)))


def numbered(first: IntArray) -> tuple[IntArray, IntArray]:
    """Convert the result of ``firsts`` into each row's group number and each group's first row."""
    chosen = np.flatnonzero(first == np.arange(len(first)))
    number = np.empty(len(first), np.int64)
    number[chosen] = np.arange(len(chosen))
    return number.take(first), chosen


def rows_by_code(codes: NDArray[Any]) -> tuple[list[IntArray], IntArray]:
    """Return the rows of each distinct code, and each row's position in the concatenation of those groups."""
    order = np.argsort(codes, kind="stable")
    places = np.empty(len(codes), np.int64)
    places[order] = np.arange(len(codes))
    return np.split(order, np.flatnonzero(np.diff(codes.take(order))) + 1), places


class LongLists:
    """Gives each long list a short key, so that a list which many groups share is not hashed and stored for each.

    The key starts with the list's length and ends. Only lists that agree in those are read in full.
    """

    def __init__(self) -> None:
        self._firsts: dict[Any, list[Value]] = {}
        self._numbers: dict[Any, dict[Any, int]] = {}
        self._recent: dict[int, tuple[Value, Any]] = {}
        """The lists of this batch with their keys, by ``id``. Holding a list keeps its ``id`` from being reused."""
        self._earlier: dict[int, tuple[Value, Any]] = {}

    def next_batch(self) -> None:
        """Forget the objects that the last batch did not have."""
        self._earlier, self._recent = self._recent, {}

    def key(self, value: Value) -> Any:
        """Return a key that is equal for two values exactly when they are equivalent."""
        if type(value) is not list or len(value) <= SHARED_ITEMS_MIN:
            return equivalence_key(value)
        known = self._recent.get(id(value)) or self._earlier.get(id(value)) or (value, self._new_key(value))
        self._recent[id(value)] = known
        return known[1]

    def _new_key(self, items: list[Value]) -> Any:
        outline = ("long list", len(items), equivalence_key(items[0]), equivalence_key(items[-1]))
        first = self._firsts.setdefault(outline, items)
        if first is items:
            return outline, 0
        numbers = self._numbers.get(outline) or self._numbers.setdefault(outline, {equivalence_key(first): 0})
        return outline, numbers.setdefault(equivalence_key(items), len(numbers))


def row_keys(
    columns: Sequence[Column], positions: IntArray, row: IntArray | None, key: Callable[[Value], Any] = equivalence_key
) -> list[tuple[Any, ...]]:
    """Return hashable keys for the rows at ``positions``. Equivalent rows have equal keys across batches."""
    lists: list[list[Any]] = [] if row is None else [row.take(positions).tolist()]
    lists.extend(_keys(column.take(positions), key) for column in columns)
    return list(zip(*lists, strict=True)) if lists else [()] * len(positions)


def _keys(column: Column, key: Callable[[Value], Any]) -> list[Any]:
    if isinstance(column, TypedColumn) and column.kind == Kind.INTEGER and column.mask is None:
        return column.values()  # an integer is its own key
    return list(map(key, weighed(column.values())))


def keyed_groups(
    columns: Sequence[Column], row: IntArray | None, length: int, key: Callable[[Value], Any]
) -> tuple[IntArray, IntArray, list[tuple[Any, ...]]]:
    """Return ``group_rows`` and the groups' ``row_keys``, computing the key of each value only once.

    A few rows of encoded scalars each form a group, since their keys cost less than grouping them.
    """
    if not length or (length < GROUPING_ROWS_MIN and all(isinstance(c, TypedColumn | StringColumn) for c in columns)):
        each = np.arange(length)
        return each, each, row_keys(columns, each, row, key)
    if row is not None:
        columns = [TypedColumn(Kind.INTEGER, row), *columns]
    parts: list[tuple[IntArray, list[Any] | None]] = []
    for column in columns:
        codes = _encoded_codes(column)
        parts.append(_keyed_codes(column, key) if codes is None else (codes, None))
    groups, first = numbered(firsts(*combined_codes([codes for codes, _ in parts], length)))
    lists: list[Iterable[Any]] = []
    for column, (codes, known) in zip(columns, parts, strict=True):
        if known is None:
            lists.append(_keys(column.take(first), key))
        else:
            lists.append(map(known.__getitem__, codes.take(first).tolist()))
    return groups, first, list(zip(*lists, strict=True)) if lists else [()]


# --- order ------------------------------------------------------------------

SORTED_PLAINLY: Final = 256
"""The number of rows below which ``np.lexsort`` is faster than packing the keys or selecting the least first."""

ENCODED_SORT_MIN: Final = 2_048
"""The number of rows from which unranked strings are sorted as bytes. Python sorts 600 in half the time."""

RANGES_MIN: Final = 128
"""The minimum number of ranges that the top-k prefilter splits its input into."""

RANGES_PER_ROW: Final = 8
"""The number of prefilter ranges per requested row."""

RANGE_ROWS_MIN: Final = 16
"""The minimum number of rows per range for the prefilter to be cheaper than partitioning all rows."""


def _ranked(data: Any, mask: Any) -> IntArray:
    ranks, _ = dense_ranks(data.astype(np.int64, copy=False))
    return ranks if mask is None else np.where(mask, _NULL, ranks)


def _temporal_ranks(column: TemporalColumn) -> IntArray:
    """Map temporal values to integers that preserve equality and order."""
    arrays = [array.astype(np.int64) for array in column.order_arrays()]
    found = arrays[0] if len(arrays) == 1 else combined_codes(arrays, len(column))[0]
    return found if column.mask is None else np.where(column.mask, _NULL, found)


def ranks(column: Column) -> IntArray:
    """Map any column to order-preserving integers."""
    if isinstance(column, ConstantColumn):
        return np.zeros(len(column), np.int64)
    if isinstance(column, CodedLists):
        entries, codes = column.used()
        return ranks(entries).take(codes)
    found = order_codes(column, len(column))
    if found is not None:
        return found[1]
    if isinstance(column, TypedColumn):
        return _ranked(column.data, column.mask)
    if isinstance(column, TemporalColumn):
        return _temporal_ranks(column)
    if isinstance(column, StringColumn) and len(column) >= ENCODED_SORT_MIN:
        return string_ranks(column)
    values = column.values()
    if set(map(type, values)) == {str}:
        if len(values) <= CHECKED_ITEMS:
            rank_of = dict(zip(sorted(set(values)), range(len(values)), strict=False))
            return np.fromiter(map(rank_of.__getitem__, values), np.int64, len(values))
        keys: list[Any] = values  # comparing strings directly is much faster than comparing order keys
    else:
        keys = GradualList(map(order_key, weighed(values)))
    size = step_size(values)
    order = paced_sorted(list(range(len(keys))), keys.__getitem__, size)
    ordered = list(map(keys.__getitem__, paced(order)))
    changes = map(ne, chain.from_iterable(slices(ordered[1:], size)), ordered)
    out = np.zeros(len(keys), np.int64)
    out[np.fromiter(paced(order), np.int64)[1:]] = np.fromiter(changes, np.int64).cumsum()
    del changes, ordered  # so that ``keys`` holds the last references
    return out


def sort_positions(keys: Sequence[tuple[Column, bool]], row: IntArray | None) -> IntArray:
    """Return the stable permutation that sorts by argument row, then by the (column, descending) keys."""
    arrays = []
    for column, descending in reversed(keys):
        rank = ranks(column)
        # ~x reverses an order of integers without overflow.
        arrays.append(~rank if descending else rank)
    if row is not None:
        arrays.append(row)
    packed = _packed_with_position(arrays[::-1])
    if packed is None and len(arrays) > 1 and len(arrays[0]) >= SORTED_PLAINLY:
        packed = _packed_with_position(list(map(_narrowed, arrays[::-1])))
    if packed is not None:
        codes, bits = packed
        codes.sort()  # several times faster than argsort
        return codes & ((1 << bits) - 1)
    if len(arrays[0]) * len(arrays) <= ITEMS:
        return np.lexsort(arrays)
    order = arrays[0].argsort(kind="stable")
    for array in arrays[1:]:
        check_cancelled()
        order = order.take(array.take(order).argsort(kind="stable"))
    return order


def _narrowed(keys: IntArray) -> IntArray:
    """Replace wide keys by their ranks if a sample has few different ones, as floats such as ratings have."""
    sample = keys[:: len(keys) // SORTED_PLAINLY]
    low, high = extremes(sample)
    if high - low <= len(keys) or 2 * len(distinct(sample)) > len(sample):
        return keys
    return distinct(keys).searchsorted(keys)


def _packed_with_position(arrays: Sequence[IntArray]) -> tuple[IntArray, int] | None:
    """Pack each row's keys and position into one sortable integer; return these and the position's bit width.

    Return None if they do not fit, or if there are too few rows to benefit.
    """
    length = len(arrays[0])
    if length < SORTED_PLAINLY:
        return None
    bits = length.bit_length()
    room = 1 << bits
    lows: list[int] = []
    sizes: list[int] = []
    for array in arrays:
        low = int(array.min())
        size = int(array.max()) - low + 1
        lows.append(low)
        sizes.append(size)
        room *= size
        if room >= ROOM_MAX:
            return None
    keys = np.zeros(length, np.int64)
    for array, low, size in zip(arrays, lows, sizes, strict=True):
        keys *= size
        keys += array
        keys -= low
    keys <<= bits
    keys |= np.arange(length)
    return keys, bits


def _near_first(rank: IntArray, count: int) -> IntArray | None:
    """Return a superset of the positions of the ``count`` smallest values, or None if it would prune little.

    The input is split into ranges. The ``count``-th smallest range minimum is an upper bound on the wanted values.
    """
    ranges = max(RANGES_MIN, RANGES_PER_ROW * count)
    size = len(rank) // ranges
    if size < RANGE_ROWS_MIN:
        return None
    least = rank[: size * ranges].reshape(ranges, size).min(axis=1)
    least.partition(count - 1)
    near = true_positions(rank <= least[count - 1])
    return near if 2 * len(near) < len(rank) else None


def least_positions(keys: Sequence[tuple[Column, bool]], count: int) -> IntArray:
    """Return ``sort_positions(keys, None)[:count]`` without sorting all rows.

    Quickselect on the first key accepts the rows below its ``count``-th value and passes ties on to the next key. Only
    the selected rows are sorted.
    """
    if not count:
        return np.zeros(0, np.int64)
    if len(keys[0][0]) < SORTED_PLAINLY and all(type(column) is TypedColumn for column, _ in keys):
        return sort_positions(keys, None)[:count]
    chosen: list[IntArray] = []
    pool: IntArray | None = None  # None: all rows
    for column, descending in keys:
        rank = ranks(column if pool is None else column.take(pool))
        if count >= len(rank):
            break
        rank = ~rank if descending else rank
        near = _near_first(rank, count)
        if near is not None:
            rank = rank.take(near)
            pool = near if pool is None else pool.take(near)
        ordered = rank.copy()
        ordered.partition(count - 1)
        bound = ordered[count - 1]
        below, ties = true_positions(rank < bound), true_positions(rank == bound)
        if pool is not None:
            below, ties = pool.take(below), pool.take(ties)
        chosen.append(below)
        pool = ties
        count -= len(below)
        if len(ties) == count:
            break
    if pool is None:
        return sort_positions(keys, None)
    kept = np.concatenate([*chosen, pool[:count]])
    kept.sort()
    return kept.take(sort_positions([(column.take(kept), descending) for column, descending in keys], None))
