"""The internal aggregate for a grouping key that the other keys decide."""

from __future__ import annotations

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray, ListColumn, lift_column, take_or_null
from memoradb.core.numeric.arrays import first_places

from .aggregator import Aggregator, grown
from .pieces import Pieces


class Carried(Aggregator):
    """Keeps one value for each group, all of whose rows have the same one. Values are never compared."""

    def __init__(self) -> None:
        super().__init__()
        self._values = Pieces()
        self._places = np.zeros(1, np.int64)
        """For each group, its position in ``_values``, counted from 1. It is 0 until the group is seen."""

    def grow(self, groups: int) -> None:
        super().grow(groups)
        self._places = grown(self._places, groups)

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        assert codes is not None, "the deciding keys remain"
        unseen = np.flatnonzero(self._places.take(codes) == 0)
        if not len(unseen):
            return
        groups, first = first_places(codes.take(unseen))
        self._places[groups] = np.arange(1, len(groups) + 1) + self._values.rows
        self._values.append(columns[0].take(unseen.take(first)))

    def result(self) -> Column:
        return lift_column(self._values_of(np.arange(self.groups)))

    def _values_of(self, groups: IntArray) -> Column:
        if not self._values.rows:
            return ListColumn([None] * len(groups))
        return take_or_null(self._values.joined(), self._places.take(groups) - 1)

    def part(self, groups: IntArray) -> Aggregator:
        out = Carried()
        out.grow(len(groups))
        out.update(np.arange(len(groups)), [self._values_of(groups)], None, len(groups))
        return out

    @property
    def bytes(self) -> int:
        return self._places.nbytes + self._values.bytes
