"""Evaluates a pure function once for each distinct value of its coded arguments, instead of once for each row.

A column is *coded* if its rows are positions in a table of values: a dictionary, or the entries that an expansion has
repeated. The results are coded too, so a chain such as ``toInteger(split(x, '-')[1])`` never works on rows. Velox
evaluates dictionary-encoded input in this way.

The function runs on the first row of each value, in the order of the rows. So it sees no value that no row has, and
its first error is that of row-by-row evaluation.

If values rarely repeat, the call goes row by row, until half of a batch repeats or the rows are twice the dictionary's
size. In a statement that writes, the results of a function that may read the graph last for one batch. The caches count
towards the statement's memory, and a call that would take them over an eighth of it keeps no results between batches.
The switch is ``kernel per value``.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from math import prod
from operator import is_
from types import NoneType
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import (
    CodedLists,
    Column,
    ConstantColumn,
    IntArray,
    ListColumn,
    RepeatedColumn,
    StringColumn,
    TypedColumn,
    concat,
    lift,
)
from memoradb.core.columnar.derived_dictionary import DerivedDictionary
from memoradb.core.numeric.arrays import all_true, ascending, distinct, distinct_places, true_positions
from memoradb.core.ram.footprint import column_bytes
from memoradb.core.scalars.allocation import counted, memory_limit

from .grouping import ROOM_MAX, dense_room

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

Codes: TypeAlias = NDArray[Any]
Evaluate: TypeAlias = Callable[[list[Column], int], Column]
"""Computes a function from its arguments and their length."""

PER_VALUE: Final = "per value"
"""The name that disables ``per_value`` in ``Context.kernels_off``."""

ROWS_PER_VALUE_MIN: Final = 2
"""The mean number of rows for each value, from which results are kept. Keeping a string that no other row needs
can double a cheap function's time."""

ENTRIES_PER_ROW_MAX: Final = 8
"""The cached Python values for each row, up to which a result refers to all of them. Some readers visit every entry of
a ``RepeatedColumn``, and eight such visits take about as long as one call of a cheap function."""

MEMORY_SHARE: Final = 8
"""The caches of a statement together take at most 1/8 of its memory limit, which is half of what makes a sort spill."""

_INTERNED_BYTES: Final = 80
"""The size of a string's entry in a ``DerivedDictionary``, without the string."""

_CODE_BYTES: Final = 9
"""The size of a code's flag and place."""


class _Coding(Struct, frozen=True):
    """Rows with equal ``codes`` have the same value, also in other columns with the same ``table``.

    The table may grow. Codes are below ``size``, and -1 stands for ``size - 1``.
    """

    table: object
    size: int
    codes: Codes


class CodedNumbers(TypedColumn):
    """Numbers or booleans that ``per_value`` has computed. Kernels read the array, and other functions the codes."""

    __slots__ = ("coding",)

    def __init__(self, rows: TypedColumn, coding: _Coding) -> None:
        super().__init__(rows.kind, rows.data, rows.mask)
        self.coding = coding


_CODED: Final = (StringColumn, RepeatedColumn, CodedLists, CodedNumbers)


def _coding(column: Column) -> _Coding:
    if isinstance(column, StringColumn):
        return _Coding(column.dictionary, len(column.dictionary) + 1, column.codes)  # one more for null
    if isinstance(column, RepeatedColumn):
        return _Coding(column.entries.items, len(column.entries), column.codes)
    if isinstance(column, CodedLists):
        return _Coding(column.entries, len(column.entries), column.codes)
    assert isinstance(column, CodedNumbers)
    return column.coding


def coded_arguments(columns: Sequence[Column]) -> list[Column]:
    """Return the columns that are not constant if all of them are coded, and otherwise none."""
    coded: list[Column] = []
    for column in columns:
        if isinstance(column, _CODED):
            coded.append(column)
        elif not isinstance(column, ConstantColumn):
            return []
    return coded


def precedes_kernels(coded: Sequence[Column], has_kernel: bool) -> bool:
    """Return whether ``per_value`` is quicker on these arguments than the function's kernels would be."""
    column = coded[0]
    lists = [each.entries for each in coded if isinstance(each, CodedLists)]
    if len(lists) == len(coded):  # kernels read long lists in place, whereas a function needs them as objects
        return prod(max(len(entries), len(entries.child)) for entries in lists) <= len(column)
    if len(coded) > 1:  # they may have as many combinations as rows
        return False
    if isinstance(column, StringColumn):  # its kernels keep their own results, and read strings without decoding them
        return not has_kernel
    return isinstance(column, RepeatedColumn)


class _Results:
    """The results of one call for some ``inputs``: the constants, and the tables of the coded arguments."""

    def __init__(self, inputs: Sequence[object] = (), sizes: Sequence[int] = ()) -> None:
        self.inputs = inputs
        self.sizes = sizes
        """The sizes of the tables if there are several, because the combined codes depend on them."""
        self.rows_offered = 0
        self.bytes = 0
        self._column: Column | None = None
        self._is_known = np.zeros(0, np.bool_)
        self._places: IntArray = np.zeros(0, np.int64)
        """The position in ``_column`` for each code that is known."""
        self._by_code: Column | None = None
        """A small table's typed results in the order of their codes, which saves a gather in each batch."""
        self._table = object()
        """Identifies these results in a ``_Coding``, without keeping them alive."""

    def missing_rows(self, codes: Codes, size: int) -> IntArray:
        """Return the rows whose value has no result yet."""
        if self._column is None:
            return ascending(0, len(codes))
        self._grow(size)
        is_known = self._is_known.take(codes)
        return np.zeros(0, np.int64) if all_true(is_known) else true_positions(~is_known)

    def first_rows(self, rows: IntArray, codes: Codes, size: int) -> IntArray:
        """Return those of the ``missing_rows`` that have their value first. ``codes`` has only their codes."""
        self._grow(size)
        self._places[codes[::-1]] = rows[::-1]  # written in reverse, so the first row wins
        return rows.compress(self._places.take(codes) == rows)

    def _grow(self, size: int) -> None:
        if size <= len(self._places):
            return
        is_known = np.zeros(size, np.bool_)
        places = np.empty(size, np.int64)
        kept = max(0, len(self._places) - 1)  # the last cell also served code -1, which now means another value
        is_known[:kept] = self._is_known[:kept]
        places[:kept] = self._places[:kept]
        self.bytes += _CODE_BYTES * (size - len(self._places))
        self._is_known = is_known
        self._places = places
        self._by_code = None

    def add(self, codes: Codes, found: Column, encode: Callable[[Column], Column]) -> None:
        """Append the results for some distinct codes."""
        column = self._column
        known = 0 if column is None else len(column)
        self._is_known[codes] = True
        self._places[codes] = ascending(known, known + len(codes))
        if column is None:
            column = encode(found)
        elif type(column) is ListColumn:
            column.items += found.values()  # in place, so that the next call of a chain recognises its table
        else:
            column = encode(concat([column, encode(found)]))
        self._by_code = None
        self._column = column

    def at(self, codes: Codes, size: int) -> Column:
        """Return the results for known codes as a coded column."""
        column = self._column
        assert column is not None
        if self._by_code is None and size <= len(codes) and isinstance(column, (TypedColumn, StringColumn)):
            self._by_code = column.take(np.where(self._is_known, self._places, 0))
        found = _repeated(column, self._places.take(codes)) if self._by_code is None else self._by_code.take(codes)
        return CodedNumbers(found, _Coding(self._table, size, codes)) if isinstance(found, TypedColumn) else found


def _repeated(column: Column, places: IntArray) -> Column:
    """Work like ``take``, but keep Python values coded even if only other batches repeat them."""
    if type(column) is ListColumn and len(places) < 2 * len(column) <= 2 * ENTRIES_PER_ROW_MAX * len(places):
        return RepeatedColumn(column, places)
    return column.take(places)


class _Site:
    """What one call in a statement keeps between batches."""

    def __init__(self) -> None:
        self.results = _Results()
        self.is_full = False
        """Whether the cache has outgrown its share of memory. Each batch then stands alone."""
        self.charged_bytes = 0
        self._strings = DerivedDictionary()
        """The dictionary of all results, whatever the inputs, so that grouping can compare codes across batches."""
        self._strings_bytes = 0

    def results_for(self, inputs: list[object], sizes: list[int]) -> _Results:
        """Return the kept results if they are for the same objects. Equal ones may differ, as 1, 1.0 and true do."""
        kept = self.results
        if len(inputs) != len(kept.inputs) or not all(map(is_, inputs, kept.inputs)) or sizes != kept.sizes:
            self.results = _Results(inputs, sizes)
        return self.results

    def add(self, results: _Results, codes: Codes, found: Column, room_bytes: int) -> None:
        """Add to ``results`` and charge the statement, or give the cache up if it would exceed ``room_bytes``."""
        found_bytes = column_bytes(found) + _INTERNED_BYTES * len(found)
        needed = self._strings_bytes + results.bytes + found_bytes
        if needed > room_bytes:
            self.is_full = True
            self.results = _Results()
        elif needed > self.charged_bytes and not self.is_full:
            counted(self, needed - self.charged_bytes)
            self.charged_bytes = needed
        known = len(self._strings)
        results.add(codes, found, self._encode)
        interned_bytes = found_bytes * min(len(found), len(self._strings) - known) // len(found)
        self._strings_bytes += interned_bytes  # the dictionary outlasts ``results``
        results.bytes += found_bytes - interned_bytes

    def _encode(self, column: Column) -> Column:
        """Convert Python values that are all strings, numbers or booleans of one type. Copy others to a new list."""
        if type(column) is not ListColumn:
            return column
        kinds = set(map(type, column.items)) - {NoneType}
        if not kinds:
            return ConstantColumn(None, len(column))  # later results decide the type
        if kinds in ({bool}, {int}, {float}):
            return lift(column.items)
        if kinds == {str} and not self.is_full:  # an operator can spill strings, but not their dictionary
            return self._strings.encode(column.items)
        return ListColumn(list(column.items))


def per_value(
    call: object, columns: list[Column], evaluate: Evaluate, context: Context, reads_graph: bool
) -> Column | None:
    """Evaluate a call for which there are ``coded_arguments``. Return None while their values rarely repeat.

    ``call`` identifies the call's cache in the statement, and ``evaluate`` must not be volatile. If it ``reads_graph``,
    a statement that writes keeps its results only for this batch.
    """
    codings = [_coding(column) for column in columns if not isinstance(column, ConstantColumn)]
    sizes = [coding.size for coding in codings]
    if (size := prod(sizes)) >= ROOM_MAX:
        return None
    codes = _combined(codings)

    inputs: list[object] = [coding.table for coding in codings]
    inputs += [column.value for column in columns if isinstance(column, ConstantColumn)]
    if reads_graph:
        inputs.append(context.view if context.unchanging else object())
    sites: dict[object, _Site] = context.memo.setdefault(_Site, {})
    site = sites.get(call) or sites.setdefault(call, _Site())
    results = _Results() if site.is_full else site.results_for(inputs, sizes if len(sizes) > 1 else [])
    results.rows_offered += len(codes)

    rows = results.missing_rows(codes, size)
    if not len(rows):
        return results.at(codes, size)
    missing = codes if len(rows) == len(codes) else codes.take(rows)
    # Values repeat if the rows so far outnumber the table, or if this batch has few new ones. A single coded argument
    # other than a dictionary exists only because they do.
    is_in_doubt = len(codings) > 1 or any(isinstance(column, StringColumn) for column in columns)
    if is_in_doubt and results.rows_offered < ROWS_PER_VALUE_MIN * size:
        if len(codes) < ROWS_PER_VALUE_MIN * len(distinct(missing)):
            return None
    if size > dense_room(results.rows_offered):  # number the values of this batch, and keep no results
        used, numbers = distinct_places(codes)
        results = _Results()
        size = len(used)
        rows = ascending(0, len(codes))
        missing = codes = rows if numbers is None else numbers

    rows = results.first_rows(rows, missing, size)
    found = evaluate([column.take(rows) for column in columns], len(rows))
    others_bytes = sum(other.charged_bytes for other in sites.values() if other is not site)
    site.add(results, codes.take(rows), found, memory_limit() // MEMORY_SHARE - others_bytes)
    return results.at(codes, size)


def _combined(codings: Sequence[_Coding]) -> Codes:
    """Return one code for each row's combination of values."""
    if len(codings) == 1:
        return codings[0].codes
    codes = np.zeros(len(codings[0].codes), np.int64)
    for coding in codings:
        codes *= coding.size
        codes += coding.codes if coding.codes.min() >= 0 else coding.codes % coding.size
    return codes
