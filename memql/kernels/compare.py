"""Comparison kernels for typed columns. They return None to fall back to scalar evaluation."""

from __future__ import annotations

import operator
from collections.abc import Callable
from itertools import repeat
from typing import Any

import numpy as np

from memoradb.core.columnar.columns import (
    BoolArray,
    CodedLists,
    Column,
    ConstantColumn,
    Dictionary,
    IntArray,
    Kind,
    ListColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
)
from memoradb.core.columnar.list_columns import typed_lists
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.numeric.arrays import item_positions, offsets_of
from memoradb.core.scalars.allocation import SHORT_LIST
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN

from . import byte_search, temporal, vectors
from .membership import in_constant
from .per_string import ConvertedColumn, Memo, remembered, unconverted
from .ragged import true_counts
from .strings import predicate, searched, string_nulls

_NUMERIC = (Kind.INTEGER, Kind.FLOAT)
_EXACT_FLOAT = 1 << 53
_SCALAR: dict[str, Callable[[Any, Any], bool]] = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}

RANKS_SHARE = 4
"""The maximum number of dictionary entries per row so far at which strings are compared by their sorted ranks.

A stored dictionary keeps its ranks for later statements, so it is sorted early. With 1, every search for Debian's
mutual dependencies (``bench real``) spends a quarter of its time decoding names.
"""

TRANSLATED_SHARE = 32
"""The minimum rows for each string that ``=`` looks up in another dictionary, instead of decoding both columns."""


def _joined(a: BoolArray | None, b: BoolArray | None) -> BoolArray | None:
    return b if a is None else a if b is None else a | b


def _operand(column: Column, other: Column) -> tuple[Any, BoolArray | None] | None:
    """Return a numeric operand as (array or scalar, null mask), or None if it is not numeric."""
    if isinstance(column, TypedColumn):
        return (column.data, column.mask) if column.kind in _NUMERIC else None
    if isinstance(column, ConstantColumn) and isinstance(other, TypedColumn):
        value = column.value
        if type(value) is int and INTEGER_MIN <= value <= INTEGER_MAX:
            return value, None
        return (value, None) if type(value) is float else None
    return None


def _mixed_is_exact(a: Column, b: Column) -> bool:
    """Return whether numpy compares the operands exactly; it converts integers to float64 if types are mixed."""
    kinds = set()
    for column in (a, b):
        if isinstance(column, TypedColumn):
            kinds.add(column.kind)
        elif isinstance(column, ConstantColumn):
            kinds.add(Kind.INTEGER if type(column.value) is int else Kind.FLOAT)
    if len(kinds) == 1:
        return True
    for column in (a, b):
        if isinstance(column, TypedColumn) and column.kind == Kind.INTEGER and len(column):
            if max(abs(int(column.data.min())), abs(int(column.data.max()))) > _EXACT_FLOAT:
                return False
        if isinstance(column, ConstantColumn) and type(column.value) is int and abs(column.value) > _EXACT_FLOAT:
            return False
    return True


def _numeric(
    compute: Callable[[Any, Any], Any], of_temporals: Callable[[Column, Column], Column | None]
) -> Callable[[Column, Column], Column | None]:
    def kernel(a: Column, b: Column) -> Column | None:
        if isinstance(a, TemporalColumn) or isinstance(b, TemporalColumn):
            return of_temporals(a, b)
        x, y = _operand(a, b), _operand(b, a)
        if x is None or y is None or not _mixed_is_exact(a, b):
            return None
        return TypedColumn(Kind.BOOLEAN, compute(x[0], y[0]), _joined(x[1], y[1]))

    return kernel


_order_kernels = {
    "<": _numeric(np.less, temporal.ordered("<")),
    "<=": _numeric(np.less_equal, temporal.ordered("<=")),
    ">": _numeric(np.greater, temporal.ordered(">")),
    ">=": _numeric(np.greater_equal, temporal.ordered(">=")),
}


class _Ranks:
    """Sorts a dictionary once a statement has compared enough of its strings, in all batches, to pay for that."""

    def __init__(self, dictionary: Dictionary) -> None:
        self._dictionary = dictionary
        self._ranks: IntArray | None = None
        self._rows_unranked = 0

    def after(self, rows: int) -> IntArray | None:
        """Count further rows. Return the rank of each code, or None if sorting does not pay yet."""
        if self._ranks is None or len(self._ranks) < len(self._dictionary):
            self._rows_unranked += rows
            if not 0 < len(self._dictionary) <= RANKS_SHARE * self._rows_unranked:
                return None
            self._ranks = self._dictionary.ranks()
            self._rows_unranked = 0
        return self._ranks


def _by_text(compare: Callable[[str, str], bool], a: StringColumn, b: StringColumn) -> Column:
    """Compare the decoded strings of two columns."""
    mask = _joined(string_nulls(a), string_nulls(b))
    rows = np.arange(len(a)) if mask is None else np.flatnonzero(~mask)
    found = np.zeros(len(a), np.bool_)
    found[rows] = np.fromiter(map(compare, a.take(rows).values(), b.take(rows).values()), np.bool_, len(rows))
    return TypedColumn(Kind.BOOLEAN, found, mask)


def _equal_by_translation(a: StringColumn, b: StringColumn) -> Column:
    """Compute ``=`` across dictionaries, by looking up the strings of the smaller one if rows repeat them."""
    if len(a.dictionary) < len(b.dictionary):
        a, b = b, a
    if TRANSLATED_SHARE * len(b.dictionary) > len(b):
        return _by_text(operator.eq, a, b)
    codes = np.array([*map(a.dictionary.code, b.dictionary.strings()), -1], np.int32)
    return TypedColumn(Kind.BOOLEAN, a.codes == codes.take(b.codes), _joined(string_nulls(a), string_nulls(b)))


def _ordered(
    name: str, flipped: str, compare: Callable[[Any, Any], Any], kernel: Callable[[Column, Column], Column | None]
) -> Callable[..., Column | None]:
    """Build an inequality kernel that handles strings itself and passes other types to ``kernel``."""
    scalar: Callable[[str, str], bool] = _SCALAR[name]
    mirrored: Callable[[str, str], bool] = _SCALAR[flipped]
    right = predicate(name, lambda strings, bound: map(scalar, strings, repeat(bound)))
    left = predicate(flipped, lambda strings, bound: map(mirrored, strings, repeat(bound)))

    def ordered(a: Column, b: Column, memo: Memo | None = None) -> Column | None:
        if isinstance(b, ConstantColumn) and type(b.value) is str:
            return right(a, b, memo)
        if isinstance(a, ConstantColumn) and type(a.value) is str:
            return left(b, a, memo)
        if isinstance(a, StringColumn) and isinstance(b, StringColumn):
            if a.dictionary is not b.dictionary:
                return _by_text(scalar, a, b)
            ranks = remembered(memo, (_Ranks, a.dictionary), lambda: _Ranks(a.dictionary)).after(len(a))
            if ranks is None:
                return _by_text(scalar, a, b)
            found = compare(ranks.take(a.codes, mode="clip"), ranks.take(b.codes, mode="clip"))
            return TypedColumn(Kind.BOOLEAN, found, _joined(string_nulls(a), string_nulls(b)))
        return kernel(a, b)

    return ordered


_numeric_equal = _numeric(np.equal, temporal.equal)
_equal_strings = searched("=", operator.eq, byte_search.equals)


def equal(a: Column, b: Column) -> Column | None:
    """Compute ``=`` on numbers, strings, booleans, temporal values, vectors, lists, nodes or relationships."""
    if isinstance(a, ConstantColumn):
        a, b = b, a
    if isinstance(a, ListColumn):
        return _equal_strings(a, b)
    if isinstance(a, VectorColumn):
        return vectors.equal(a, b)
    if isinstance(a, RaggedColumn):
        return _equal_lists(a, b)
    if isinstance(a, StringColumn):
        mask = string_nulls(a)
        if isinstance(b, ConstantColumn):
            if b.value is None:
                return None
            if isinstance(a, ConvertedColumn) and type(b.value) is str and unconverted(a, ("=", b.value))[1]:
                return _equal_strings(a, b, a.memo)
            code = a.dictionary.code(b.value) if type(b.value) is str else -2
            return TypedColumn(Kind.BOOLEAN, a.codes == (code if code >= 0 else -2), mask)
        if isinstance(b, StringColumn) and b.dictionary is a.dictionary:
            return TypedColumn(Kind.BOOLEAN, a.codes == b.codes, _joined(mask, string_nulls(b)))
        return _equal_by_translation(a, b) if isinstance(b, StringColumn) else None
    if isinstance(a, TypedColumn) and isinstance(b, TypedColumn) and a.kind == b.kind and a.kind not in _NUMERIC:
        return TypedColumn(Kind.BOOLEAN, a.data == b.data, _joined(a.mask, b.mask))
    if isinstance(b, ConstantColumn) and type(b.value) is bool and isinstance(a, TypedColumn):
        return TypedColumn(Kind.BOOLEAN, a.data == b.value, a.mask) if a.kind == Kind.BOOLEAN else None
    return _numeric_equal(a, b)


def _equal_lists(a: RaggedColumn, b: Column) -> Column | None:
    """Compare the items of the lists that have the same length."""
    if isinstance(b, ConstantColumn) and (one := typed_lists(ListColumn([b.value]))) is not None:
        b = CodedLists(np.zeros(len(a), np.int64), one)
    if not isinstance(b, RaggedColumn):
        return None
    a_items, a_starts, lengths = a.spans()
    b_items, b_starts, b_lengths = b.spans()
    found, mask = lengths == b_lengths, _joined(a.mask, b.mask)
    offsets = offsets_of(np.where(found, lengths, 0))
    if not offsets[-1]:
        return TypedColumn(Kind.BOOLEAN, found, mask)
    if offsets[-1] > SHORT_LIST * len(a):  # rows may share long lists, and the scalar form stops at a difference
        return None
    same = equal(a_items.take(item_positions(a_starts, offsets)), b_items.take(item_positions(b_starts, offsets)))
    if not isinstance(same, TypedColumn):
        return None
    found &= true_counts(~same.data if same.mask is None else ~same.data & ~same.mask, offsets) == 0
    if same.mask is not None:
        mask = _joined(mask, found & (true_counts(same.mask, offsets) > 0))
    return TypedColumn(Kind.BOOLEAN, found, mask)


def not_equal(a: Column, b: Column) -> Column | None:
    """Compute ``<>`` by negating ``equal``."""
    same = equal(a, b)
    return TypedColumn(Kind.BOOLEAN, ~same.data, same.mask) if isinstance(same, TypedColumn) else None


def negated(a: Column) -> Column | None:
    """Compute ``NOT`` on a boolean column."""
    if isinstance(a, TypedColumn) and a.kind == Kind.BOOLEAN:
        return TypedColumn(Kind.BOOLEAN, ~a.data, a.mask)
    return None


KERNELS: dict[str, Callable[..., Column | None]] = {
    "=": equal,
    "<>": not_equal,
    "<": _ordered("<", ">", np.less, _order_kernels["<"]),
    "<=": _ordered("<=", ">=", np.less_equal, _order_kernels["<="]),
    ">": _ordered(">", "<", np.greater, _order_kernels[">"]),
    ">=": _ordered(">=", "<=", np.greater_equal, _order_kernels[">="]),
    "NOT": negated,
    "IN": in_constant,
}

REMEMBERING = frozenset(("<", "<=", ">", ">=", "IN"))
"""The kernels that take the statement's ``memo`` after their column arguments."""
