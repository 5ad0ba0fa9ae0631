"""Arrays with an entry for every node, of which a statement may use only a few.

Zeroing such an array costs more than a small search of a large graph. So an array that was hardly used is cleared entry
by entry, and kept for the next statement.
"""

from __future__ import annotations

from collections import deque
from typing import Any, Final

import numpy as np
from numpy.typing import DTypeLike, NDArray

from memoradb.core.columns import IntArray

CACHE_LINE_BYTES: Final = 64
"""Once there were as many writes as the array has cache lines, undoing them is no cheaper than zeroing a new one."""

SPARE_BYTES_MAX: Final = 1 << 24
"""The largest array that is kept, which bounds the memory that an idle process holds."""

_SPARE: Final[deque[NDArray[np.uint8]]] = deque(maxlen=3)
"""Zeroed buffers, shared by all threads. An undirected search needs three at once."""


class Scratch:
    """An array of zeros. Read ``array`` only while this object lives, and make entries non-zero only with ``put``."""

    _written: list[IntArray] | None = None
    """The keys to clear, or None if the array will not be reused."""

    def __init__(self, size: int, dtype: DTypeLike) -> None:
        size_bytes = size * np.dtype(dtype).itemsize
        self._buffer = _zeroed(size_bytes)
        self.array: NDArray[Any] = self._buffer[:size_bytes].view(dtype)
        self._writes_left = len(self._buffer) // CACHE_LINE_BYTES
        if len(self._buffer) <= SPARE_BYTES_MAX:
            self._written = []

    def put(self, keys: IntArray, values: NDArray[Any] | int) -> None:
        """Assign to some entries."""
        if self._written is not None and len(keys):
            self._writes_left -= len(keys)
            if self._writes_left < 0:
                self._written = None
            else:
                self._written.append(keys.copy())
        self.array[keys] = values

    def __del__(self) -> None:
        if self._written is not None:
            for keys in self._written:
                self.array[keys] = 0
            _SPARE.append(self._buffer)


def _zeroed(size_bytes: int) -> NDArray[np.uint8]:
    try:
        buffer = _SPARE.pop()
    except IndexError:
        buffer = None
    if buffer is None or len(buffer) < size_bytes:
        buffer = np.zeros(size_bytes + size_bytes // 8, np.uint8)  # it still fits after some commits have added nodes
    return buffer
