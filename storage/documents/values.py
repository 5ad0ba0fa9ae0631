"""The doc values of the document index in memory: one record of fixed size for each entry."""

from __future__ import annotations

from typing import Any, Final

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import slots_of

from ..graph.bitmaps import bitmap_of
from ..index.slot_rows import SlotRows
from ..merge_policy import ENTRIES

Records = NDArray[Any]
"""A structured array with a field for each doc value."""

ROWS_MIN: Final = 64


class Values:
    """Supports one writer and concurrent readers: a record never changes, and is complete before its slot has it."""

    def __init__(self, slots: IntArray, records: Records) -> None:
        self.slots = BitMap()
        """The nodes that have a record."""
        self.rows = SlotRows()
        self.records = np.zeros(1, records.dtype)
        """Has room for more, and keeps the records that were removed."""
        self.flagged = {name: BitMap() for name in records.dtype.names or () if records.dtype[name].kind == "b"}
        """For each boolean doc value, the nodes of which it is true."""
        self._count = 0
        self.put(slots, records)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        return self.records.nbytes + self.rows.memory_bytes

    def put(self, slots: IntArray, records: Records) -> None:
        """Add the records of nodes that have none."""
        first, stop = self._count, self._count + len(slots)
        if stop > len(self.records):
            larger = np.zeros(stop + max(ROWS_MIN, stop // 4), records.dtype)
            larger[:first] = self.records[:first]
            self.records = larger
        self.records[first:stop] = records
        for name, nodes in self.flagged.items():
            if np.count_nonzero(records[name]):
                nodes.update(bitmap_of(slots.compress(records[name])))
        self._count = stop
        self.rows.put(slots, np.arange(first, stop))
        self.slots |= bitmap_of(slots)

    def without(self, removed: BitMap) -> Values:
        """Remove the records of some nodes that have one. Return a new table if this one has become wasteful."""
        for nodes in (self.slots, *self.flagged.values()):
            nodes.difference_update(removed)
        self.rows.remove_all(slots_of(removed))
        if not ENTRIES.is_wasteful(len(self.slots), self._count - len(self.slots) - ROWS_MIN):
            return self
        slots = slots_of(self.slots)
        return Values(slots, self.records.take(self.rows.take(slots)))
