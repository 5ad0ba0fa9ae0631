"""The slots removed from an index, kept with their log positions for readers of older snapshots."""

from __future__ import annotations

import bisect


class Removals:
    """A list of (position, slot) removals, oldest first. Supports one writer and concurrent readers.

    ``last_change`` is the position of the latest change other than adding new elements. The writer advances it before
    modifying the index, and a reader with an older snapshot must recheck candidates against its own values.
    """

    def __init__(self) -> None:
        self.last_change = -1
        self._removed: list[tuple[int, int]] = []

    def note(self, slot: int, position: int) -> None:
        """Record a removal. Call this before removing ``slot`` from the index."""
        self._removed.append((position, slot))

    def __len__(self) -> int:
        return len(self._removed)

    def since(self, position: int) -> list[int]:
        """Return the slots removed or updated after ``position``, which remain candidates for a reader there."""
        removed = self._removed
        if self.last_change <= position or not removed:
            return []
        return [slot for _, slot in removed[bisect.bisect_right(removed, (position, 1 << 62)) :]]

    def prune(self, oldest: int | None) -> None:
        """Drop the removals up to position ``oldest``, or all of them if it is None (no readers)."""
        if self._removed:
            self._removed = [] if oldest is None else [r for r in self._removed if r[0] > oldest]
