"""The internal aggregate for a grouping key that the other keys decide."""

from __future__ import annotations

import numpy as np

from memoradb.core.arrays import first_places
from memoradb.core.columns import Column, IntArray, lift
from memoradb.core.footprint import column_bytes

from .aggregator import Aggregator, grown


class Carried(Aggregator):
    """Keeps one value for each group, all of whose rows have the same one. Values are never compared."""

    def __init__(self) -> None:
        super().__init__()
        self._values = np.zeros(1, object)
        self._seen = np.zeros(1, np.bool_)
        self._bytes = 0

    def grow(self, groups: int) -> None:
        super().grow(groups)
        self._values, self._seen = grown(self._values, groups), grown(self._seen, groups)

    def update(self, codes: IntArray | None, columns: list[Column], weights: IntArray | None, rows: int) -> None:
        assert codes is not None, "the deciding keys remain"
        unseen = np.flatnonzero(~self._seen.take(codes))
        if not len(unseen):
            return
        groups, first = first_places(codes.take(unseen))
        column = columns[0].take(unseen.take(first))
        self._values[groups] = np.fromiter(column.values(), object, len(groups))
        self._seen[groups] = True
        self._bytes += column_bytes(column)

    def result(self) -> Column:
        return lift(self._values[: self.groups].tolist())

    def part(self, groups: IntArray) -> Aggregator:
        out = Carried()
        out.groups = len(groups)
        out._values, out._seen = self._values.take(groups), self._seen.take(groups)
        out._bytes = self._bytes * len(groups) // max(self.groups, 1)
        return out

    @property
    def bytes(self) -> int:
        return self._values.nbytes + self._seen.nbytes + self._bytes
