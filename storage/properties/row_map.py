"""The rows in which a column keeps the values of its slots.

The first rows are a *window* of consecutive slots, found by subtraction. A dense column has no others. Slots outside
the window are *listed*: they get the following rows, and are found by binary search. The window cannot grow after that.

A slot's row never changes, and the writer assigns it before it writes the value. Readers take no locks.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.ram.footprint import ENTRY_BYTES, array_bytes

NO_ROW: Final = 1 << 40
"""The row of a slot that has none. It is beyond every array, and so reads as null."""

RECENT_MAX: Final = 256
"""Number of singly listed slots that share one copy of the sorted arrays."""

_NONE: Final = np.zeros(0, np.int64)


class RowMap:
    """Maps slots to rows. Single writer."""

    __slots__ = ("_lookup", "base", "listed", "width")

    def __init__(self, base: int = 0, width: int = 0, slots: IntArray = _NONE, rows: IntArray = _NONE) -> None:
        self.base: Final = base
        """The first slot of the window."""
        self.width = width
        self.listed = len(slots)
        self._lookup: tuple[IntArray, IntArray, dict[int, int]] = (slots, rows, {})
        """(sorted slots, their rows, the rows of recently listed slots), replaced atomically."""

    def __len__(self) -> int:
        return self.width + self.listed

    @property
    def top(self) -> int:
        """The slot after the highest that has a row."""
        slots, _, recent = self._lookup
        return max([self.base + self.width - 1, *slots[-1:].tolist(), *recent]) + 1

    @property
    def memory_bytes(self) -> int:
        """Memory used by the listed slots."""
        slots, rows, recent = self._lookup
        return array_bytes(slots, rows) + ENTRY_BYTES * len(recent) if self.listed else 0

    def row(self, slot: int) -> int:
        """Return the row of a slot, or ``NO_ROW``."""
        if 0 <= slot - self.base < self.width:
            return slot - self.base
        slots, rows, recent = self._lookup
        if len(slots) and slot <= slots.item(-1):
            place = slots.searchsorted(slot)
            if slots.item(place) == slot:
                return rows.item(place)
        return recent.get(slot, NO_ROW)

    def rows(self, slots: IntArray) -> IntArray:
        """Return the row of each slot, or ``NO_ROW``."""
        found = np.subtract(slots, self.base, dtype=np.int64)
        is_outside = found.view(np.uint64) >= self.width
        if not np.count_nonzero(is_outside):
            return found
        found[is_outside] = NO_ROW
        listed, rows, recent = self._lookup
        if len(listed):
            _search(listed, rows, slots, found)
        if recent:
            _search(*_sorted(recent.copy()), slots, found)
        return found

    def add(self, slot: int) -> int:
        """List a slot that has no row, and return its row."""
        row, recent = len(self), self._lookup[2]
        self.listed += 1
        recent[slot] = row
        if len(recent) >= RECENT_MAX:
            self.merged()
        return row

    def add_all(self, slots: IntArray) -> IntArray:
        """List distinct slots that have no rows, and return their rows."""
        rows, recent = np.arange(len(self), len(self) + len(slots)), self._lookup[2]
        self.listed += len(slots)
        if len(recent) + len(slots) < RECENT_MAX:
            recent.update(zip(slots.tolist(), rows.tolist(), strict=True))
        else:
            self.merged()
            order = slots.argsort()
            self._insert(slots.take(order), rows.take(order))
        return rows

    def merged(self) -> tuple[IntArray, IntArray]:
        """Return the listed slots in order, and their rows. The arrays never change. Writer only."""
        if recent := self._lookup[2]:
            self._insert(*_sorted(recent))
        return self._lookup[:2]

    def _insert(self, new_slots: IntArray, new_rows: IntArray) -> None:
        slots, rows, _ = self._lookup
        places = slots.searchsorted(new_slots)
        self._lookup = (np.insert(slots, places, new_slots), np.insert(rows, places, new_rows), {})


def _sorted(rows: dict[int, int]) -> tuple[IntArray, IntArray]:
    slots = np.fromiter(rows, np.int64, len(rows))
    order = slots.argsort()
    return slots.take(order), np.fromiter(rows.values(), np.int64, len(rows)).take(order)


def _search(listed: IntArray, rows: IntArray, slots: IntArray, found: IntArray) -> None:
    """Write the rows of those ``slots`` that are ``listed`` to ``found``."""
    places = listed.searchsorted(slots)
    np.copyto(found, rows.take(places, mode="clip"), where=listed.take(places, mode="clip") == slots)
