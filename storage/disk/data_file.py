"""The description of a checkpoint's file in its manifest."""

from __future__ import annotations

import msgspec


class DataFile(msgspec.Struct, frozen=True):
    """Describes one immutable checkpoint file; ``path`` is relative to the data directory."""

    section: str
    path: str
    size: int
    hash: str
    rows: int = 0
    """Number of elements that the file covers, if applicable."""
    min: float | int | None = None
    """The smallest value in a numeric file; ``max`` is the largest."""
    max: float | int | None = None
