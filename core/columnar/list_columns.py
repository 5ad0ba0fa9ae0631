"""Typed lists: lists of only strings or of only integers, as offsets into one column of items.

They keep this form from an import or a statement, through the changeset and the store, to the kernels.
"""

from __future__ import annotations

from itertools import chain
from operator import length_hint
from types import NoneType
from typing import Any, Final

import numpy as np

from ..numeric.arrays import largest, offsets_of
from .columns import (
    Column,
    ConstantColumn,
    Kind,
    ListColumn,
    RaggedColumn,
    StringColumn,
    TypedColumn,
    renumbered,
)
from .derived_dictionary import DerivedDictionary

ITEMS_MAX: Final = 1_024
"""The most items of a typed list. A longer one stays a Python object, which its readers share and need not decode."""

TYPED_ROWS_MIN: Final = 16
"""The number of lists from which a transaction and its changeset hold them as arrays."""

_LISTS: Final = frozenset((list, NoneType))
_ITEM_TYPES: Final = ({str}, {int}, set[type]())


class TypedLists(RaggedColumn):
    """Lists that any property may hold, so that a write need not check their items.

    The offsets go from 0 to the number of items, a null has no items, and no item is null.
    """

    child: StringColumn | TypedColumn  # pyright: ignore[reportIncompatibleVariableOverride]


def typed_lists(column: Column) -> TypedLists | None:
    """Convert a column of such lists and nulls, with one type of item. Return None for any other column.

    Strings get a dictionary that has no others, so the result can be kept or logged whatever becomes of its source.

    >>> typed_lists(ListColumn([["a", "b"], None, ["a"]])).child.codes.tolist()
    [0, 1, 0]
    >>> typed_lists(ListColumn([["a"], [1]]))
    """
    if isinstance(column, ConstantColumn):
        one = _of_objects(ListColumn([column.value]))
        return one and typed_lists(one.copied(np.zeros(len(column), np.int64)))
    if isinstance(column, ListColumn):
        return _of_objects(column)
    if not isinstance(column, RaggedColumn) or not len(column) or largest(column.lengths()) > ITEMS_MAX:
        return None
    offsets, mask = column.offsets, column.mask
    if mask is not None and (mask.all() or np.diff(offsets).compress(mask).any()):
        return _of_objects(ListColumn(column.values()))
    items = _typed_items(column.child.slice(offsets.item(0), offsets.item(-1)))
    return None if items is None else TypedLists(offsets - offsets.item(0), items, mask)


def is_typed_list(value: Any) -> bool:
    """Return whether a single value is a list that ``typed_lists`` would convert."""
    return type(value) is list and len(value) <= ITEMS_MAX and set(map(type, value)) in _ITEM_TYPES  # pyright: ignore[reportUnknownArgumentType]


def _of_objects(column: ListColumn) -> TypedLists | None:
    lists: list[Any] = column.items
    first: Any = next((value for value in lists if value), None)  # which rules out most other columns at once
    if first is not None and (type(first) is not list or type(first[0]) not in (str, int)):  # pyright: ignore[reportUnknownArgumentType]
        return None
    kinds = set(map(type, lists))
    if list not in kinds or not kinds <= _LISTS:
        return None
    lengths = np.fromiter(map(length_hint, lists), np.int64, len(lists))  # 0 for null
    if largest(lengths) > ITEMS_MAX:
        return None
    items = _typed_items(ListColumn(list(chain.from_iterable(filter(None, lists)))))
    return None if items is None else TypedLists(offsets_of(lengths), items, column.nulls())


def _typed_items(items: Column) -> StringColumn | TypedColumn | None:
    """Return strings as codes, and integers as an array. No items at all count as strings."""
    if len(items) and isinstance(items, StringColumn | TypedColumn):
        if (nulls := items.nulls()) is not None and nulls.any():
            return None
        if isinstance(items, StringColumn):
            return _with_own_dictionary(items)
        return TypedColumn(Kind.INTEGER, items.data) if items.kind is Kind.INTEGER else None
    values: list[Any] = items.values()
    kinds = set(map(type, values))
    if kinds == {int}:
        return TypedColumn(Kind.INTEGER, np.array(values, np.int64))
    if not kinds <= {str}:
        return None
    dictionary = DerivedDictionary()
    return StringColumn(dictionary.intern_all(values).astype(np.int32), dictionary)


def _with_own_dictionary(items: StringColumn) -> StringColumn:
    count = len(items.dictionary)
    used, codes = renumbered(items.codes, count)
    strings = items.dictionary.strings()[:count] if used is None else items.dictionary.decode(used.tolist())
    return StringColumn(codes.astype(np.int32, copy=False), DerivedDictionary(strings))
