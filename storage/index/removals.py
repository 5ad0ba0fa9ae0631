"""The slots removed from an index, kept with their log positions for readers of older snapshots."""

from __future__ import annotations

import bisect
from operator import itemgetter

from pyroaring import BitMap

from memoradb.core.ram.footprint import bitmap_bytes


class Removals:
    """A list of (position, slot) removals, oldest first. Supports one writer and concurrent readers.

    ``last_change`` is the position of the latest change other than adding new elements. The writer advances it before
    modifying the index, and a reader with an older snapshot must recheck candidates against its own values.
    """

    def __init__(self) -> None:
        self.last_change = -1
        self._removed: list[tuple[int, int]] = []
        self._batches: list[tuple[int, BitMap]] = []
        self.batch_bytes = 0
        """Memory used by the batches, which ``len`` does not count."""

    def note(self, slot: int, position: int) -> None:
        """Record a removal. Call this before removing ``slot`` from the index."""
        self._removed.append((position, slot))

    def note_all(self, slots: BitMap, position: int) -> None:
        """Record a batch of removals, whose bitmap must not change afterwards. Call this before removing them."""
        if slots:
            self._batches.append((position, slots))
            self.batch_bytes += bitmap_bytes(slots)

    def __len__(self) -> int:
        return len(self._removed)

    def since(self, position: int) -> list[int]:
        """Return the slots removed or updated after ``position``, which remain candidates for a reader there."""
        if self.last_change <= position:
            return []
        removed = self._removed
        found = [slot for _, slot in removed[bisect.bisect_right(removed, (position, 1 << 62)) :]]
        batches = self._batches
        for _, slots in batches[bisect.bisect_right(batches, position, key=itemgetter(0)) :]:
            found += slots.to_array()
        return found

    def prune(self, oldest: int | None) -> None:
        """Drop the removals up to position ``oldest``, or all of them if it is None (no readers)."""
        if self._removed:
            self._removed = [] if oldest is None else [r for r in self._removed if r[0] > oldest]
        if self._batches:
            self._batches = [] if oldest is None else [batch for batch in self._batches if batch[0] > oldest]
            self.batch_bytes = sum(bitmap_bytes(slots) for _, slots in self._batches)
