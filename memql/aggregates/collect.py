"""``collect`` by groups, whose values stay in columns."""

from __future__ import annotations

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray, ListColumn, RaggedColumn
from memoradb.core.numeric.arrays import all_true, run_starts, stably_sorted

from .aggregator import Aggregator, grown, present
from .pieces import Pieces


class Collect(Aggregator):
    """Keeps the values with their group numbers, and sorts them into one column of lists at the end."""

    def __init__(self) -> None:
        super().__init__()
        self._items = Pieces()
        self._sizes = np.zeros(0, np.int64)
        """The number of values in each group, as long as they arrive in the order of their groups."""
        self._last_group = 0
        self._codes: IntArray | None = None
        """The group of each value, once they no longer do."""

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        codes, column, weights = present(codes, columns[0], weights)
        if weights is not None:
            places = np.arange(len(column)).repeat(weights)
            codes, column = None if codes is None else codes.take(places), column.take(places)
        if not len(column):
            return
        if self._codes is None and not self._count_in_order(codes, len(column)):
            self._codes = self._all_codes()
        if self._codes is not None:
            start, stop = self._items.rows, self._items.rows + len(column)
            self._codes = grown(self._codes, stop)
            self._codes[start:stop] = 0 if codes is None else codes
        self._items.append(column)

    def _count_in_order(self, codes: IntArray | None, rows: int) -> bool:
        """Add values to the sizes of their groups and return True, unless they belong before an earlier value."""
        if codes is None:
            codes = np.zeros(1, np.int64)
        if codes[0] < self._last_group or not all_true(codes[1:] >= codes[:-1]):
            return False
        starts = run_starts(codes)
        self._last_group = codes.item(-1)
        self._sizes = grown(self._sizes, self._last_group + 1)
        self._sizes[codes.take(starts)] += np.diff(starts, append=rows)
        return True

    def _all_codes(self) -> IntArray:
        if self._codes is None:
            return np.arange(len(self._sizes)).repeat(self._sizes)
        return self._codes[: self._items.rows]

    def result(self) -> Column:
        offsets = np.zeros(self.groups + 1, np.int64)
        if not self._items.rows:
            return RaggedColumn(offsets, ListColumn([]))
        items = self._items.joined()
        if self._codes is None:
            np.cumsum(grown(self._sizes, self.groups)[: self.groups], out=offsets[1:])
            return RaggedColumn(offsets, items)
        codes = self._all_codes()
        np.cumsum(np.bincount(codes, minlength=self.groups), out=offsets[1:])
        self.check()
        _, order = stably_sorted(codes)
        self.check()
        return RaggedColumn(offsets, items.take(order))

    def part(self, groups: IntArray) -> Aggregator:
        out, numbers = Collect(), np.full(self.groups, -1, np.int64)
        out.groups, numbers[groups] = len(groups), np.arange(len(groups))
        codes = numbers.take(self._all_codes())
        if len(kept := np.flatnonzero(codes >= 0)):
            out.update(codes.take(kept), [self._items.joined().take(kept)], None, len(kept))
        return out

    @property
    def bytes(self) -> int:
        return self._items.bytes + 8 * (self.groups if self._codes is None else self._items.rows + self.groups)
