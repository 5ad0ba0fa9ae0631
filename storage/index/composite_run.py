"""The bulk-loaded part of a composite index: immutable sorted rows of keys, with their slots.

There is one array per key, and rows are sorted lexicographically. Rows that agree in their leading keys therefore form
a contiguous range (a ``Stretch``) ordered by the next key. Strings are stored as their ranks in sort order, so string
ranges and prefixes are contiguous too.
"""

from __future__ import annotations

import bisect
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import chain, pairwise
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, Dictionary, IntArray, Kind, StringColumn, TypedColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.ram.footprint import array_bytes
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Value

from ..properties.string_order import inverse
from .condition import Keys
from .frozen import TOGETHER_MIN, CommonValues, are_gone
from .ordered import sorted_rows
from .run_keys import NUMBERS, Coding, keys_of

Stretch: TypeAlias = tuple[int, int]


class _Numbers:
    """A key column of a run. Among rows that agree in the earlier keys, the ``nulls`` come last."""

    dictionary: Dictionary | None = None

    def __init__(self, keys: NDArray[Any], nulls: BoolArray | None, coding: Coding = NUMBERS) -> None:
        self.nulls = nulls
        self.keys = keys if nulls is None else np.where(nulls, 0, keys)
        self._coding = coding

    @property
    def arrays(self) -> list[NDArray[Any]]:
        """The arrays by which rows are sorted."""
        return [self.keys] if self.nulls is None else [self.nulls, self.keys]

    def first_null(self, start: int, stop: int) -> int:
        """Return the row at which the nulls of a stretch begin."""
        return stop if self.nulls is None else bisect.bisect_left(self.nulls.data, True, start, stop)

    def number(self, value: Value) -> Any:
        """Return the stored form of ``value``, or None if it cannot occur in this column."""
        return self._coding.key(value) if type(value) in self._coding.types and value == value else None

    def numbers(self, values: Sequence[Value]) -> tuple[NDArray[Any], BoolArray]:
        """Return the stored form of each value, and a mask of the values that can occur in this column."""
        stored = float if self.keys.dtype.kind == "f" else int
        dtype = np.float64 if stored is float else np.int64
        if self._coding is NUMBERS and set(map(type, values)) == {stored}:
            keys = np.array(values, dtype)
            return keys, keys == keys
        exact = [_converted(key, stored) for key in map(self.number, values)]
        return np.array([key or 0 for key in exact], dtype), np.array([key is not None for key in exact], np.bool_)

    def between(self, condition: Keys, within: Stretch) -> Stretch:
        """Narrow the row range ``within`` to the rows that satisfy the condition's range or prefix."""
        start, stop = within
        view = self.keys.data
        for bound in (condition.low, condition.high):
            if condition.prefix is not None or (bound is not None and self.number(bound.value) is None):
                return start, start
        low, high = condition.low, condition.high
        if low is not None:
            search = bisect.bisect_left if low.inclusive else bisect.bisect_right
            start = search(view, self.number(low.value), start, stop)
        if high is not None:
            search = bisect.bisect_right if high.inclusive else bisect.bisect_left
            stop = search(view, self.number(high.value), start, stop)
        return start, stop

    def value(self, row: int) -> Value:
        """Return the value in a row."""
        return None if self.nulls is not None and self.nulls[row] else self._decoded(self.keys.item(row))

    def _decoded(self, key: Any) -> Value:
        return self._coding.value(key)


class _Strings(_Numbers):
    """A string key column of a run, stored as ranks in sort order."""

    def __init__(self, column: StringColumn) -> None:
        self.dictionary = self._dictionary = column.dictionary
        self._ranks = column.dictionary.ranks()
        super().__init__(self._ranks.astype(np.int32)[column.codes], column.nulls())

    @cached_property
    def _codes(self) -> memoryview:
        return inverse(self._ranks, np.int32).data

    def number(self, value: Value) -> int | None:
        code = self._dictionary.code(value) if type(value) is str else -1
        return self._ranks.item(code) if 0 <= code < len(self._ranks) else None

    def numbers(self, values: Sequence[Value]) -> tuple[NDArray[Any], BoolArray]:
        strings = [value if type(value) is str else None for value in values]
        known = {string: -1 if string is None else self._dictionary.code(string) for string in dict.fromkeys(strings)}
        codes = np.fromiter(map(known.__getitem__, strings), np.int64, len(strings))
        return self._ranks.take(codes, mode="clip"), (codes >= 0) & (codes < len(self._ranks))

    def between(self, condition: Keys, within: Stretch) -> Stretch:
        low, high, prefix = condition.low, condition.high, condition.prefix
        codes, string = self._codes, self._dictionary.string
        first, last = 0, len(codes)
        for bound in (low, high):
            if bound is not None and type(bound.value) is not str:
                return within[0], within[0]
        if prefix is not None:
            size = len(prefix)
            first = bisect.bisect_left(codes, prefix, key=string)
            last = bisect.bisect_right(codes, prefix, first, key=lambda code: string(code)[:size])
        if low is not None:
            first = (bisect.bisect_left if low.inclusive else bisect.bisect_right)(codes, low.value, key=string)
        if high is not None:
            last = (bisect.bisect_right if high.inclusive else bisect.bisect_left)(codes, high.value, key=string)
        start = bisect.bisect_left(self.keys.data, first, *within)
        return start, max(start, bisect.bisect_left(self.keys.data, last, *within))

    def _decoded(self, key: Any) -> Value:
        return self._dictionary.string(self._codes[key])


class CompositeRun:
    """Sorted rows of keys. Removed slots stay in the arrays, listed in ``gone``."""

    def __init__(self, parts: Sequence[_Numbers], slots: IntArray) -> None:
        unsorted = chain.from_iterable(part.arrays for part in parts)
        *self._arrays, self.slots = sorted_rows(*unsorted, slots.astype(np.uint32))
        arrays = iter(self._arrays)
        for part in parts:
            if part.nulls is not None:
                part.nulls = next(arrays)
            part.keys = next(arrays)
        self._parts = parts
        self.common = CommonValues(self.slots)
        self.gone = BitMap()
        self.top = int(slots.max()) + 1

    def __len__(self) -> int:
        return len(self.slots)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        return array_bytes(self.slots, *self._arrays) + self.gone.__sizeof__()

    @property
    def dictionaries(self) -> list[Dictionary | None]:
        """The dictionary of each key that has strings."""
        return [part.dictionary for part in self._parts]

    def equal(self, values: Sequence[Value]) -> Stretch:
        """Return the range of rows whose leading keys are equivalent to ``values``."""
        start, stop = 0, len(self)
        for part, value in zip(self._parts, values, strict=False):
            if value is None:
                start = part.first_null(start, stop)
                continue
            key, stop = part.number(value), part.first_null(start, stop)
            if key is None:
                return start, start
            start = bisect.bisect_left(part.keys.data, key, start, stop)
            stop = bisect.bisect_right(part.keys.data, key, start, stop)
        return start, stop

    def find(self, values: Sequence[Value]) -> list[int]:
        """Return the slots of the live rows that equal ``values``, ascending."""
        start, stop = self.equal(values)
        if start == stop:
            return []
        found: list[int] = self.slots[start:stop].tolist()
        return [slot for slot in found if slot not in self.gone] if self.gone else found

    def find_all(self, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        """Return the (row, slot) pairs of the live rows whose leading keys equal a row of ``columns``."""
        count = len(columns[0])
        if count < TOGETHER_MIN:
            rows = zip(*columns, strict=True)
            stretches = [(0, 0) if None in row else self.equal(row) for row in rows]
            starts, stops = np.array(stretches, np.int64).reshape(count, 2).T
        else:
            starts, stops = self._stretches(columns)
        lengths = stops - starts
        owners = np.repeat(np.arange(count), lengths)
        slots = self.slots.take(np.arange(len(owners)) + (stops - lengths.cumsum()).take(owners)).astype(np.int64)
        if not self.gone:
            return owners, slots
        live = ~are_gone(slots, self.gone)
        return owners.compress(live), slots.compress(live)

    def _stretches(self, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        """Return the starts and stops of ``equal`` for many rows. Null matches nothing."""
        first = self._parts[0]
        keys, occurs = first.numbers(columns[0])
        keys = keys.astype(first.keys.dtype)  # or NumPy would convert the whole run
        starts = first.keys.searchsorted(keys)
        stops = np.where(occurs, first.keys.searchsorted(keys, "right"), starts)
        for part, values in zip(self._parts[1:], columns[1:], strict=False):
            check_cancelled()
            keys, occurs = part.numbers(values)
            stops = np.where(occurs, stops, starts)
            if part.nulls is not None:
                stops = _bisected(part.nulls, np.less, True, starts, stops)
            starts = _bisected(part.keys, np.less, keys, starts, stops)
            stops = _bisected(part.keys, np.less_equal, keys, starts, stops)
        return starts, stops

    def candidates(self, condition: Keys) -> IntArray:
        """Return the slots of the live rows that satisfy ``condition``, in any order."""
        start, stop = self.equal(condition.equal)
        if condition.has_next and start < stop:
            part = self._parts[len(condition.equal)]
            start, stop = part.between(condition, (start, part.first_null(start, stop)))
        slots = self.slots[start:stop].astype(np.int64)
        return slots.compress(~are_gone(slots, self.gone)) if self.gone else slots

    @cached_property
    def distinct(self) -> int:
        """The number of distinct rows, including removed ones."""
        return int(self._first().sum())

    def items(self) -> Iterator[tuple[tuple[Any, ...], list[int]]]:
        """Yield each distinct tuple of values with its live slots."""
        starts = np.flatnonzero(self._first())
        slots = self.slots.tolist()
        rows = zip(*(map(part.value, starts.tolist()) for part in self._parts), strict=True)
        for row, (start, stop) in zip(rows, pairwise([*starts.tolist(), len(self)]), strict=True):
            kept = [slot for slot in slots[start:stop] if slot not in self.gone]
            if kept:
                yield row, kept

    def _first(self) -> BoolArray:
        """Return a mask of the rows that differ from their predecessor."""
        first = np.zeros(len(self), np.bool_)
        first[:1] = True
        for array in self._arrays:
            first[1:] |= array[1:] != array[:-1]
        return first


def _converted(key: Any, stored: type[int | float]) -> int | float | None:
    """Return the number of a column's type that equals ``key``, or None."""
    if key is None or (stored is int and not INTEGER_MIN <= key <= INTEGER_MAX):
        return None
    return stored(key) if stored(key) == key else None


def _bisected(
    keys: NDArray[Any], precedes: np.ufunc, wanted: NDArray[Any] | bool, starts: IntArray, stops: IntArray
) -> IntArray:
    """Return the first row of each sorted stretch whose key does not precede the wanted one, by binary search."""
    for _ in range(int((stops - starts).max()).bit_length()):
        middles = (starts + stops) >> 1
        is_before = precedes(keys.take(middles, mode="clip"), wanted) & (middles < stops)
        starts, stops = np.where(is_before, middles + 1, starts), np.where(is_before, stops, middles)
    return starts


def run_of_rows(slots: IntArray, columns: Sequence[Column]) -> CompositeRun | None:
    """Build a run from the rows that have a first key and no NaN.

    Return None if no row qualifies, or if a column has neither a coding nor a dictionary.
    """
    if not all(isinstance(column, StringColumn | TypedColumn | TemporalColumn) for column in columns):
        return None
    nulls = columns[0].nulls()
    is_kept = np.ones(len(slots), np.bool_) if nulls is None else ~nulls
    for column in columns:
        if isinstance(column, TypedColumn) and column.kind is Kind.FLOAT:
            is_kept &= ~np.isnan(column.data)
    if not is_kept.all():
        rows = np.flatnonzero(is_kept)
        slots, columns = slots.take(rows), [column.take(rows) for column in columns]
    if not len(slots):
        return None
    parts: list[_Numbers] = []
    for column in columns:
        if isinstance(column, StringColumn) and len(column.dictionary):
            parts.append(_Strings(column))
        elif (coded := keys_of(column)) is not None:
            keys, coding = coded
            parts.append(_Numbers(keys, column.nulls(), coding))
        else:
            return None
    return CompositeRun(parts, slots)
