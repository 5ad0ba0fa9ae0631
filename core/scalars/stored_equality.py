"""Whether two property values are the same as stored: 1 differs from 1.0, and 0.0 from -0.0, but NaN equals NaN."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import chain, compress, repeat
from operator import eq, is_
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..columnar.columns import BoolArray, Column, Kind, RaggedColumn, TypedColumn, lift_column, packed, packed_values
from ..columnar.vector_columns import VectorColumn
from ..temporal.columns import TemporalColumn
from ..values import Value


def is_same(one: Value, other: Value) -> bool:
    """Compare two values. Null equals null.

    >>> is_same([1], [1.0]), is_same(float("nan"), float("nan"))
    (False, True)
    """
    kind = type(one)  # pyright: ignore[reportUnknownVariableType]
    if kind is not type(other):
        return False
    if kind is float:
        return one == other != 0 or one.hex() == other.hex()
    return one == other if kind is not list else len(one) == len(other) and all(map(is_same, one, other))


def are_same(ones: Column, others: Column) -> BoolArray:
    """Run ``is_same`` on each row of two columns."""
    is_null, is_other_null = _nulls(ones), _nulls(others)
    if not (is_null.any() or is_other_null.any()):
        return _are_same_present(ones, others)
    same = is_null & is_other_null
    rows = np.flatnonzero(~(is_null | is_other_null))
    if len(rows):
        same[rows] = _are_same_present(ones.take(rows), others.take(rows))
    return same


def _nulls(column: Column) -> BoolArray:
    mask = column.nulls()
    return np.zeros(len(column), np.bool_) if mask is None else mask


def _are_same_present(ones: Column, others: Column) -> BoolArray:
    """Compare columns without nulls."""
    ones, others = lift_column(ones), lift_column(others)
    if isinstance(ones, TypedColumn) and isinstance(others, TypedColumn):
        if ones.kind != others.kind:
            return np.zeros(len(ones), np.bool_)
        return _are_same_floats(ones.data, others.data) if ones.kind == Kind.FLOAT else ones.data == others.data
    if isinstance(ones, TemporalColumn) and isinstance(others, TemporalColumn):
        return _are_same_times(ones, others)
    if isinstance(ones, RaggedColumn) and isinstance(others, RaggedColumn):
        return _are_same_lists(ones, others)
    if isinstance(ones, VectorColumn) or isinstance(others, VectorColumn):
        ones, others = packed(ones), packed(others)
    return _are_same_items(packed_values(ones), packed_values(others))


def _are_same_lists(ones: RaggedColumn, others: RaggedColumn) -> BoolArray:
    lengths = ones.lengths()
    same = lengths == others.lengths()
    rows = np.flatnonzero(same & (lengths > 0))
    if len(rows):
        items, other_items = (lists.copied(rows).child for lists in (ones, others))
        same[rows.repeat(lengths.take(rows))[~are_same(items, other_items)]] = False
    return same


def _are_same_floats(ones: NDArray[Any], others: NDArray[Any]) -> BoolArray:
    return ((ones == others) & (np.signbit(ones) == np.signbit(others))) | (np.isnan(ones) & np.isnan(others))


def _are_same_times(ones: TemporalColumn, others: TemporalColumn) -> BoolArray:
    if ones.kind != others.kind:
        return np.zeros(len(ones), np.bool_)
    arrays = list(others.arrays)
    if ones.zones is not None and others.zones is not None:
        codes = {zone: code for code, zone in enumerate(ones.zones.entries())}
        arrays[-1] = np.array([codes.get(zone, -1) for zone in others.zones.entries()], np.int64).take(arrays[-1])
    return np.logical_and.reduce(list(map(eq, ones.arrays, arrays)))


def _are_same_items(ones: Sequence[Value], others: Sequence[Value]) -> BoolArray:
    """Compare Python values, with one pass for each type."""
    kinds = set(map(type, ones))
    if len(kinds) == 1 and kinds == set(map(type, others)):
        return _are_same_of_type(next(map(type, ones)), ones, others)
    same = np.zeros(len(ones), np.bool_)
    for kind in dict.fromkeys(map(type, ones)):
        rows = _have_type(ones, kind) & _have_type(others, kind)
        same[rows] = _are_same_of_type(kind, _chosen(ones, rows), _chosen(others, rows))
    return same


def _are_same_of_type(kind: type, ones: Sequence[Value], others: Sequence[Value]) -> BoolArray:
    if kind is float:
        return _are_same_floats(np.array(ones), np.array(others))
    if kind is not list:
        return _each(eq, ones, others)
    lengths = np.fromiter(map(len, ones), np.int64, len(ones))
    same = lengths == np.fromiter(map(len, others), np.int64, len(others))
    items, other_items = (list(chain.from_iterable(_chosen(lists, same))) for lists in (ones, others))
    owners = np.repeat(np.flatnonzero(same), lengths[same])
    same[owners[~_are_same_items(items, other_items)]] = False
    return same


def _each(test: Callable[[Any, Any], Any], ones: Sequence[Value], others: Sequence[Value]) -> BoolArray:
    return np.fromiter(map(test, ones, others), np.bool_, len(ones))


def _have_type(items: Sequence[Value], kind: type) -> BoolArray:
    return np.fromiter(map(is_, map(type, items), repeat(kind)), np.bool_, len(items))


def _chosen(items: Sequence[Value], mask: BoolArray) -> list[Value]:
    return list(compress(items, mask.tolist()))
