"""Counts the memory that structures take when they load on first use.

Any reader may load a structure, and no structure knows its database. So the count is for the whole process. It only
tells a ``MemoryPool`` by how much its last measurement may be too low.
"""

from __future__ import annotations

from typing import Final


class Loads:
    """A running total. Thread-safe, because the interpreter does not switch threads within an addition."""

    def __init__(self) -> None:
        self.bytes = 0

    def note(self, size: int = 0) -> None:
        """Record a finished load of about ``size`` private bytes. Even a small one changes the total."""
        self.bytes += size + 1


LOADS: Final = Loads()
