"""A column of imported strings, which a commit need not check or encode again."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from ..values import Value
from .columns import BoolArray, Column, ListColumn


class TextColumn(ListColumn):
    """Strings, at least one, and nulls. ``text`` is their joined UTF-8; ``lengths`` counts bytes, with -1 for null."""

    __slots__ = ("lengths", "text")

    def __init__(self, items: list[Value], lengths: NDArray[np.int32], text: memoryview) -> None:
        super().__init__(items)
        self.lengths, self.text = lengths, text

    def slice(self, start: int, stop: int) -> Column:
        """Return some rows. All rows keep their encoded text, since an import usually commits a part in one piece."""
        return self if start == 0 and stop >= len(self) else super().slice(start, stop)

    def nulls(self) -> BoolArray | None:
        mask = self.lengths < 0
        return mask if mask.any() else None
