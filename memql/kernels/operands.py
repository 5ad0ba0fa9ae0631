"""Brings the operands of a large batch into the forms that kernels accept, wherever their values came from."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    MapColumn,
    RepeatedColumn,
    TypedColumn,
    lift_column,
)
from memoradb.core.columnar.derived_dictionary import DerivedDictionary

TYPING: Final = "typing"
"""The name that disables ``typed`` in ``Context.kernels_off``."""

UNTYPED: Final = frozenset((ListColumn, RepeatedColumn, MapColumn))
"""The classes of the columns that ``typed`` may convert."""


def typed(column: Column) -> Column:
    """Return ``column`` as a typed column if its values allow it. Strings are encoded only if they are repeated."""
    if isinstance(column, MapColumn):
        return MapColumn({key: typed(values) for key, values in column.entries.items()})
    if isinstance(column, RepeatedColumn) and set(map(type, column.entries.items)) - {type(None)} == {str}:
        if len(column.entries) == 1:
            return ConstantColumn(column.entries.item(0), len(column))
        return DerivedDictionary().encode(column.entries.items).take(column.codes)
    return lift_column(column)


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
