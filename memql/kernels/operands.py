"""Brings the operands of a large batch into the forms that kernels accept, wherever their values came from."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import numpy as np

from memoradb.core.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    MapColumn,
    RepeatedColumn,
    StringColumn,
    TypedColumn,
    lift_column,
)
from memoradb.core.derived_dictionary import DerivedDictionary
from memoradb.core.errors import MemQLError

TYPING: Final = "typing"
"""The name that disables ``typed`` and ``per_entry`` in ``Context.kernels_off``."""

UNTYPED: Final = frozenset((ListColumn, RepeatedColumn, MapColumn))
"""The classes of the columns that ``typed`` may convert."""


def typed(column: Column) -> Column:
    """Return ``column`` as a typed column if its values allow it. Strings are encoded only if they are repeated."""
    if isinstance(column, MapColumn):
        return MapColumn({key: typed(values) for key, values in column.entries.items()})
    if isinstance(column, RepeatedColumn) and set(map(type, column.entries.items)) - {type(None)} == {str}:
        if len(column.entries) == 1:
            return ConstantColumn(column.entries.item(0), len(column))
        dictionary = DerivedDictionary()
        codes = dictionary.intern_all([text or "" for text in column.entries.items]).astype(np.int32)
        if (nulls := column.entries.nulls()) is not None:
            codes[nulls] = -1
        return StringColumn(codes.take(column.codes), dictionary)
    return lift_column(column)


def per_entry(columns: list[Column], evaluate: Callable[[list[Column], int], Column]) -> Column | None:
    """Evaluate a pure function once for each value of a repeated column, if all other arguments are constants."""
    varying = [column for column in columns if not isinstance(column, ConstantColumn)]
    if len(varying) != 1 or not isinstance(repeated := varying[0], RepeatedColumn):
        return None
    entries, codes = repeated.used()
    arguments = [entries if column is repeated else column.slice(0, len(entries)) for column in columns]
    try:
        return evaluate(arguments, len(entries)).take(codes)
    except MemQLError:  # the first row that fails may have another entry
        return None


def integers(column: Column) -> IntArray | None:
    """Return one integer for each row, or None for other types. A null row has an arbitrary one."""
    if isinstance(column, TypedColumn) and column.kind == Kind.INTEGER:
        return column.data
    if isinstance(column, ConstantColumn) and type(column.value) is int:
        return np.full(len(column), column.value, np.int64)
    return None


def any_null(columns: Sequence[Column]) -> BoolArray | None:
    """Return a mask of the rows in which any column is null, or None if there are none."""
    masks = [mask for column in columns if (mask := column.nulls()) is not None and mask.any()]
    return np.logical_or.reduce(masks) if masks else None
