"""``collect`` by groups, whose values stay in columns."""

from __future__ import annotations

import numpy as np

from memoradb.core.arrays import all_true, stably_sorted
from memoradb.core.columns import Column, IntArray, ListColumn, RaggedColumn

from .aggregator import Aggregator, grown, present
from .pieces import Pieces


class Collect(Aggregator):
    """Keeps the values with their group numbers, and sorts them into one column of lists at the end."""

    def __init__(self) -> None:
        super().__init__()
        self._items = Pieces()
        self._codes = np.zeros(0, np.int64)
        """The group of each value. Values beyond its end belong to group 0, so a single group needs no room here."""

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        codes, column, weights = present(codes, columns[0], weights)
        if weights is not None:
            places = np.arange(len(column)).repeat(weights)
            codes, column = None if codes is None else codes.take(places), column.take(places)
        if not len(column):
            return
        if codes is not None:
            start, stop = self._items.rows, self._items.rows + len(column)
            self._codes = grown(self._codes, stop)
            self._codes[start:stop] = codes
        self._items.append(column)

    def _all_codes(self) -> IntArray:
        return grown(self._codes, self._items.rows)[: self._items.rows]

    def result(self) -> Column:
        if not self._items.rows:
            return RaggedColumn(np.zeros(self.groups + 1, np.int64), ListColumn([]))
        items = self._items.joined()
        if self.groups == 1:
            return RaggedColumn(np.array([0, len(items)], np.int64), items)
        codes = self._all_codes()
        offsets = np.zeros(self.groups + 1, np.int64)
        np.cumsum(np.bincount(codes, minlength=self.groups), out=offsets[1:])
        if not all_true(codes[1:] >= codes[:-1]):
            self.check()
            _, order = stably_sorted(codes)
            self.check()
            items = items.take(order)
        return RaggedColumn(offsets, items)

    def part(self, groups: IntArray) -> Aggregator:
        out, numbers = Collect(), np.full(self.groups, -1, np.int64)
        out.groups, numbers[groups] = len(groups), np.arange(len(groups))
        codes = numbers.take(self._all_codes())
        if len(kept := np.flatnonzero(codes >= 0)):
            out.update(codes.take(kept), [self._items.joined().take(kept)], None, len(kept))
        return out

    @property
    def bytes(self) -> int:
        return self._items.bytes + 8 * (min(self._items.rows, len(self._codes)) + self.groups)
