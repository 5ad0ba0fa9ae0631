"""Typed lists: lists of only strings or of only integers, as offsets into one column of items.

They keep this form from an import or a statement, through the changeset and the store, to the kernels.
"""

from __future__ import annotations

from itertools import chain
from operator import length_hint
from types import NoneType
from typing import Any, Final

import numpy as np

from .columns import Column, ConstantColumn, Kind, ListColumn, RaggedColumn, StringColumn, TypedColumn
from .derived_dictionary import DerivedDictionary

_LISTS: Final = frozenset((list, NoneType))


class TypedLists(RaggedColumn):
    """Lists that any property may hold, so that a write need not check their items.

    The offsets go from 0 to the number of items, a null has no items, and no item is null.
    """

    child: StringColumn | TypedColumn  # pyright: ignore[reportIncompatibleVariableOverride]


def typed_lists(column: Column) -> TypedLists | None:
    """Convert a column that has only such lists, all with one type of item, and perhaps nulls. Otherwise return None.

    >>> typed_lists(ListColumn([["a", "b"], None, ["a"]])).child.codes.tolist()
    [0, 1, 0]
    >>> typed_lists(ListColumn([["a"], [1]]))
    """
    if type(column) is TypedLists:
        return column
    if isinstance(column, ConstantColumn):
        one = typed_lists(ListColumn([column.value]))
        return one and typed_lists(one.copied(np.zeros(len(column), np.int64)))
    if isinstance(column, ListColumn):
        return _of_objects(column)
    if not isinstance(column, RaggedColumn) or not len(column):
        return None
    offsets, mask = column.offsets, column.mask
    if mask is not None and (mask.all() or np.diff(offsets).compress(mask).any()):
        return _of_objects(ListColumn(column.values()))
    items = _typed_items(column.child.slice(offsets.item(0), offsets.item(-1)))
    return None if items is None else TypedLists(offsets - offsets.item(0), items, mask)


def _of_objects(column: ListColumn) -> TypedLists | None:
    lists: list[Any] = column.items
    first = next((value for value in lists if value is not None), None)
    if type(first) is not list or (first and type(first[0]) not in (str, int)):  # pyright: ignore[reportUnknownArgumentType]
        return None
    if not _LISTS.issuperset(map(type, lists)):
        return None
    items = _typed_items(ListColumn(list(chain.from_iterable(filter(None, lists)))))
    if items is None:
        return None
    offsets = np.zeros(len(lists) + 1, np.int64)
    np.cumsum(np.fromiter(map(length_hint, lists), np.int64, len(lists)), out=offsets[1:])  # 0 for null
    return TypedLists(offsets, items, column.nulls())


def _typed_items(items: Column) -> StringColumn | TypedColumn | None:
    """Return strings as codes, and integers as an array. No items at all count as strings."""
    if len(items) and (
        isinstance(items, StringColumn) or (isinstance(items, TypedColumn) and items.kind is Kind.INTEGER)
    ):
        nulls = items.nulls()
        return None if nulls is not None and nulls.any() else items
    values: list[Any] = items.values()
    kinds = set(map(type, values))
    if kinds == {int}:
        return TypedColumn(Kind.INTEGER, np.array(values, np.int64))
    if not kinds <= {str}:
        return None
    dictionary = DerivedDictionary()
    return StringColumn(dictionary.intern_all(values).astype(np.int32), dictionary)
