"""DISTINCT inside an aggregate: one step that removes duplicates, before the ordinary aggregator."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, Kind, TypedColumn, concat
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.limits import BATCH_ROWS, GROUPING_ROWS_MIN
from memoradb.core.numeric.arrays import extremes

from ..kernels.group_numbers import GroupNumbers
from ..kernels.grouping import dense_room
from .aggregator import Aggregator, present
from .sorted_set import SortedSet

SORTED_MAX: Final = 16_384
"""The rows after which sorted pairs move to a table, if that can address them directly."""

VALUE_BITS: Final = 38
"""The bits for the value in a packed pair. The others have its group."""


class Distinct(Aggregator):
    """Passes each distinct (group, value) pair to another aggregator once.

    A table of the pairs tells which rows are new. If ``inner`` ignores the order of rows, sparse elements and integers
    are instead packed with their group and sorted, which is quicker, and reach it at the end.
    """

    def __init__(self, inner: Aggregator, keeps_order: bool) -> None:
        super().__init__()
        self.groups = inner.groups
        self._inner, self._keeps_order = inner, keeps_order
        self._pairs = GroupNumbers(check=check_cancelled)
        self._sorted = SortedSet()
        self._kind, self._is_packed, self._sorted_rows = Kind.INTEGER, False, 0

    def grow(self, groups: int) -> None:
        super().grow(groups)
        self._inner.check = self.check
        self._inner.grow(groups)

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        if len(columns) > 1:  # the further arguments count in every row, so duplicates only become null
            fresh = self._fresh(codes, columns[0])
            places = np.full(rows, len(fresh), np.int64)
            places[fresh] = np.arange(len(fresh))
            values = concat([columns[0].take(fresh), ConstantColumn(None, 1)]).take(places)
            self._inner.update(codes, [values, *columns[1:]], None, rows)
            return
        codes, column, _ = present(codes, columns[0], None)
        codes, column = _without_repeats(codes, column)
        if len(column) and (self._keeps_order or not self._sort(codes, column)):
            self._number_sorted()
            self._number(codes, column)

    def _sort(self, codes: IntArray | None, column: Column) -> bool:
        """Add the rows to the sorted set; return False if the table must be used instead."""
        if self._pairs.count or not isinstance(column, TypedColumn) or column.data.dtype != np.int64:
            return False
        if self._sorted.size and (self._kind, self._is_packed) != (column.kind, codes is not None):
            return False
        keys, rows = column.data, self._sorted_rows + len(column)
        if codes is None:
            if rows > SORTED_MAX:
                return False
        else:
            least, most = extremes(keys)
            if least < 0 or most >> VALUE_BITS or self.groups >> (63 - VALUE_BITS):
                return False
            if self._sorted_rows <= SORTED_MAX < rows and self.groups * (most - least) <= dense_room(rows):
                return False
            keys = codes.astype(np.int64, copy=False) << VALUE_BITS | keys
        self._kind, self._is_packed, self._sorted_rows = column.kind, codes is not None, rows
        self._sorted.add(keys)
        return True

    def _sorted_pairs(self) -> Iterator[tuple[IntArray, Column]]:
        """Yield the groups and values of the sorted set, in batches."""
        keys = self._sorted.keys()
        for start in range(0, len(keys), BATCH_ROWS):
            check_cancelled()
            some = keys[start : start + BATCH_ROWS]
            if self._is_packed:
                yield some >> VALUE_BITS, TypedColumn(self._kind, some & (1 << VALUE_BITS) - 1)
            else:
                yield np.zeros(len(some), np.int64), TypedColumn(self._kind, some)

    def _numbered_pairs(self) -> Iterator[tuple[IntArray, Column]]:
        """Yield the groups and values of the table, in batches."""
        for start in range(0, self._pairs.count, BATCH_ROWS):
            codes, values = self._pairs.key_columns(start, min(start + BATCH_ROWS, self._pairs.count))
            assert isinstance(codes, TypedColumn)
            yield codes.data, values

    def _number_sorted(self) -> None:
        """Move the pairs from the sorted set into the table."""
        if self._sorted.size:
            for codes, values in self._sorted_pairs():
                self._number(codes, values)
            self._sorted = SortedSet()

    def _fresh(self, codes: IntArray | None, column: Column) -> IntArray:
        """Add pairs to the table, and return the rows whose pair is new."""
        groups = TypedColumn(Kind.INTEGER, np.zeros(len(column), np.int64) if codes is None else codes)
        return self._pairs.assign([groups, column], None, len(column))[1]

    def _number(self, codes: IntArray | None, column: Column) -> None:
        fresh = self._fresh(codes, column)
        if len(fresh) < len(column):
            codes, column = None if codes is None else codes.take(fresh), column.take(fresh)
        self._inner.update(codes, [column], None, len(fresh))

    def result(self) -> Column:
        if not self._sorted.size:
            return self._inner.result()
        inner = self._inner.part(np.arange(self.groups))  # a copy, since the pairs stay in the sorted set
        for codes, values in self._sorted_pairs():
            inner.update(codes if self._is_packed else None, [values], None, len(values))
        return inner.result()

    def part(self, groups: IntArray) -> Aggregator:
        out = Distinct(self._inner.part(groups), self._keeps_order)
        number = np.full(self.groups, -1, np.int64)
        number[groups] = np.arange(len(groups))
        for codes, values in self._sorted_pairs() if self._sorted.size else self._numbered_pairs():
            mine = number.take(codes)
            kept = np.flatnonzero(mine >= 0)
            if self._sorted.size:
                out.update(mine.take(kept), [values.take(kept)], None, len(kept))
            elif len(kept):
                out._fresh(mine.take(kept), values.take(kept))
        return out

    @property
    def bytes(self) -> int:
        return self._inner.bytes + self._pairs.bytes + 16 * self._sorted.size  # with the copy that a merge makes


def _without_repeats(codes: IntArray | None, column: Column) -> tuple[IntArray | None, Column]:
    """Drop the rows that equal the one before, if most do. Later hops and longer branches repeat a node like that."""
    if codes is None or not isinstance(column, TypedColumn) or len(column) < GROUPING_ROWS_MIN:
        return codes, column
    is_new = np.ones(len(column), np.bool_)
    is_new[1:] = (column.data[1:] != column.data[:-1]) | (codes[1:] != codes[:-1])
    if 2 * np.count_nonzero(is_new) > len(column):
        return codes, column
    kept = np.flatnonzero(is_new)
    return codes.take(kept), column.take(kept)
