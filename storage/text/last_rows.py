"""Each node's last row in a full-text index, for an index that covers few of the graph's nodes."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import ArrayLike

from .segment import Numbers
from .table import Version

SPARSE_NODES_PER_ROW: Final = 250
"""After a write, sorting takes about 250 ns for each row, and copying an array by slot 1 ns for each node."""


class SparseLastRows:
    """Reads like the array of ``Version.last_rows``, with -1 at every slot that has no live row."""

    def __init__(self, version: Version) -> None:
        rows = np.flatnonzero(version.alive())
        rows = rows.take(version.slots.take(rows).argsort(kind="stable"))
        # A first entry for slot -1 gives every search a predecessor.
        self._slots = np.concatenate(([-1], version.slots.take(rows)))
        self._rows = np.concatenate(([-1], rows), dtype=np.int32)
        self.nbytes = self._slots.nbytes + self._rows.nbytes

    def take(self, slots: ArrayLike, mode: str = "clip") -> Numbers:
        """Return the row of each slot. No slot is out of range, so ``mode`` makes no difference."""
        slots = np.asarray(slots, np.int64)
        places = self._slots.searchsorted(slots, "right") - 1
        return np.where(self._slots.take(places) == slots, self._rows.take(places), -1)

    def item(self, slot: int) -> int:
        return self.take(slot).item()
