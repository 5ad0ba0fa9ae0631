"""The room that one checkpoint may use to reclaim space.

Reclaiming copies live values, and the originals go only two checkpoints later. What does not fit is left for then.
"""

from __future__ import annotations

from collections.abc import Callable
from math import inf

from msgspec import Struct


class Budget(Struct):
    """Free bytes on the disk and in memory, and what was granted of them. ``rest`` is called between steps."""

    disk_bytes: float = inf
    memory_bytes: float = inf
    rest: Callable[[], None] = lambda: None
    granted_bytes: float = 0
    has_granted: bool = False
    refused_bytes: float = 0

    def fits(self, size: float) -> bool:
        """Return whether the disk has room for a copy. Only the first may take the half that is left to writers."""
        if size <= 0:
            return True
        return self.granted_bytes + size <= (self.disk_bytes / 2 if self.granted_bytes else self.disk_bytes)

    def take(self, size: float, is_in_memory: bool = False) -> bool:
        """Reserve room for a copy, and return whether there was enough."""
        size = max(size, 0)
        if not self.fits(size) or (is_in_memory and size > self.memory_bytes):
            self.refused_bytes += size
            return False
        self.granted_bytes += size
        self.has_granted = True
        if is_in_memory:
            self.memory_bytes -= size
        return True
