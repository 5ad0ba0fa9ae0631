"""Find the argument rows of an inner plan that no expression can tell apart.

This is stricter than the equivalence of DISTINCT: 1 and 1.0, or 0.0 and -0.0, are different arguments. Lists and maps
are the same only if they are one object, as they are when an expansion has repeated them.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import (
    CodedLists,
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    MapColumn,
    StringColumn,
    TypedColumn,
    lift,
)
from memoradb.core.temporal.columns import TemporalColumn

from ...kernels.grouping import combined_codes, firsts, numbered

_PLAIN_TYPES: Final = frozenset((str, int, type(None)))
"""The types whose values Python finds equal only if they are the same argument."""


def distinct_arguments(rows: Batch) -> tuple[IntArray, Batch]:
    """Return each row's position among the distinct rows, and those rows in the order of their first appearance."""
    numbers, first = numbered(_first_equal_rows(rows))
    distinct = Batch(rows.columns, rows.length)
    return numbers, distinct if len(first) == rows.length else distinct.take(first)


def among_known(known: Batch | None, distinct: Batch) -> tuple[IntArray, Batch]:
    """Append the new rows of ``distinct`` to ``known``; return the position of each of its rows, and the result."""
    if known is None:
        return np.arange(distinct.length), distinct
    positions = _first_equal_rows(concat_batches((known, distinct)))[known.length :]
    new = np.flatnonzero(positions >= known.length)
    positions[new] = known.length + np.arange(len(new))
    return positions, concat_batches((known, distinct.take(new))) if len(new) else known


def _first_equal_rows(rows: Batch) -> IntArray:
    """Return, for each row, the position of the first row with the same arguments."""
    parts = [part for column in rows.columns.values() for part in _codes(column)]
    return firsts(*combined_codes(parts, rows.length))


def _codes(column: Column) -> list[IntArray]:
    """Return arrays in all of which two rows agree only if they hold the same value."""
    if isinstance(column, CodedLists):
        return [column.codes]
    if isinstance(column, MapColumn):
        return [codes for values in column.entries.values() for codes in _codes(values)]
    if isinstance(column, ListColumn):
        column = lift(column.items)
    match column:
        case ConstantColumn():
            return []
        case StringColumn():
            return [column.codes.astype(np.int64)]
        case TypedColumn():
            arrays = (column.data.view(np.int64) if column.kind is Kind.FLOAT else column.data,)
        case TemporalColumn():
            arrays = column.arrays
        case ListColumn(items=items) if _PLAIN_TYPES.issuperset(map(type, items)):
            last_position = dict(zip(items, range(len(items)), strict=True))
            return [np.fromiter(map(last_position.__getitem__, items), np.int64, len(items))]
        case ListColumn(items=items):
            return [np.fromiter(map(id, items), np.int64, len(items))]
        case _:
            return [np.arange(len(column))]  # comparing paths or vectors would cost more than it is likely to save
    if column.mask is not None:
        arrays = (column.mask, *(np.where(column.mask, 0, array) for array in arrays))
    return [array.astype(np.int64, copy=False) for array in arrays]
