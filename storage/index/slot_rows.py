"""The row that each element has in a full-text or vector index.

An array by slot would grow with every element that the graph has ever had. This is a page table instead: only the
pages of slots that have had a row exist. An index makes a new one whenever it renumbers its rows.
"""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct, largest
from memoradb.core.numeric.growth import grown

PAGE_BITS: Final = 7
"""A page has 128 slots. An element that is alone in it takes 512 bytes, and the directory a byte for 32 slots."""


class SlotRows:
    """Maps slots to rows, or to -1. Supports one writer and concurrent readers, who read the directory first."""

    def __init__(self) -> None:
        self._starts: NDArray[np.int32] = np.zeros(0, np.int32)
        """The directory: where each page starts in ``_after``. Missing pages share the first, which stays empty."""
        self._after: NDArray[np.int32] = np.zeros(1 << PAGE_BITS, np.int32)
        """One more than each row, so that new memory needs no filling."""
        self._used = len(self._after)

    @property
    def memory_bytes(self) -> int:
        """Memory used by the directory and the pages."""
        return self._starts.nbytes + self._used * self._after.itemsize

    def take(self, slots: IntArray) -> IntArray:
        """Return the row of each slot."""
        starts = self._starts
        if not len(starts):
            return np.full(len(slots), -1)
        places = starts.take(slots >> PAGE_BITS, mode="clip") + (slots & ((1 << PAGE_BITS) - 1))
        return np.subtract(self._after.take(places), 1, dtype=np.int64)

    def get(self, slot: int) -> int:
        """Return the row of one slot."""
        return self._after.item(self._place(slot)) - 1

    def remove(self, slot: int) -> None:
        """Leave a slot without a row."""
        self._after[self._place(slot)] = 0

    def remove_all(self, slots: IntArray) -> IntArray:
        """Leave distinct slots without a row, and return the rows that they had."""
        rows = self.take(slots)
        held = slots.compress(rows >= 0)
        self.put(held, np.full(len(held), -1))
        return rows.compress(rows >= 0)

    def _place(self, slot: int) -> int:
        page, offset = divmod(slot, 1 << PAGE_BITS)
        return self._starts.item(page) + offset if page < len(self._starts) else 0

    def put(self, slots: IntArray, rows: IntArray) -> None:
        """Set the rows of some slots. If a slot repeats, its last row counts."""
        if not len(slots):
            return
        if len(slots) == 1 and (place := self._place(slots.item(0))) >> PAGE_BITS:  # the usual case in a commit
            self._after[place] = rows.item(0) + 1
            return
        pages = slots >> PAGE_BITS
        # The directory ends with a missing page, to which ``take`` clips all later ones.
        starts = self._starts = grown(self._starts, largest(pages) + 2, len(self._starts))
        places = starts.take(pages)
        if not places.all():
            new = distinct(pages.compress(places == 0))
            stop = self._used + (len(new) << PAGE_BITS)
            self._after = grown(self._after, stop, self._used)
            starts[new] = np.arange(self._used, stop, 1 << PAGE_BITS)
            self._used, places = stop, starts.take(pages)
        self._after[places + (slots & ((1 << PAGE_BITS) - 1))] = rows + 1
