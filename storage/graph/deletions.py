"""The latest deletions of relationships in their order, which tell how two snapshots differ."""

from __future__ import annotations

from array import array
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray

DELETIONS_KEPT: Final = 1 << 16
"""The number of deletions that stay listed. Twice as many, the most that are held, take 512 KiB."""


class RecentDeletions:
    """A store's deletions are numbered from 0, so a snapshot with n deleted relationships has seen those below n.

    Supports one writer and concurrent readers.
    """

    def __init__(self) -> None:
        self._window = 0, array("I")
        """The number of the first listed deletion, and the slots. The array only grows, until both are replaced."""

    @property
    def memory_bytes(self) -> int:
        """Memory used by the list."""
        _, listed = self._window
        return listed.itemsize * len(listed)

    def append(self, slots: IntArray, total: int) -> None:
        """List newly deleted slots, with which the store has ``total`` deletions."""
        first, listed = self._window
        latest = array("I", slots[-DELETIONS_KEPT:].astype(np.uint32).tobytes())
        if first + len(listed) + len(latest) != total:  # after loading a checkpoint, or a very large delete
            self._window = total - len(latest), latest
            return
        listed.extend(latest)
        if len(listed) > 2 * DELETIONS_KEPT:
            self._window = total - DELETIONS_KEPT, listed[-DELETIONS_KEPT:]

    def covers(self, start: int, stop: int) -> bool:
        """Return whether the deletions from ``start`` to before ``stop`` are still listed."""
        first, _ = self._window
        return start == stop or first <= start

    def between(self, start: int, stop: int) -> IntArray | None:
        """Return the slots of those deletions, or None if they are no longer listed."""
        first, listed = self._window
        if not self.covers(start, stop):  # the window only moves forward, so the one read above covers no less
            return None
        return np.array(listed[start - first : stop - first], np.int64)
