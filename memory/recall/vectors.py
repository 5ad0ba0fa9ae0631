"""In-memory embeddings of memories, compared with a question by exact scan."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columns import FloatArray
from memoradb.core.growth import grown


class Vectors:
    """Append-only float32 vectors of one dimension. Diverging versions are layered as in ``Postings``."""

    def __init__(self, below: Vectors | None = None) -> None:
        self._below = below
        self._first = 0 if below is None else below.count
        self._rows: NDArray[np.float32] = np.zeros((0, 0), np.float32)
        self.count = self._first

    def add(self, vector: NDArray[np.float32]) -> int:
        """Append a vector and return its position."""
        used = self.count - self._first
        if not used:
            self._rows = np.zeros((0, len(vector)), np.float32)
        self._rows = grown(self._rows, used + 1, used)
        self._rows[used] = vector
        self.count += 1
        return self.count - 1

    def products(self, vector: NDArray[np.float32]) -> FloatArray:
        """Return the inner product of ``vector`` with every stored vector, by position."""
        own = self._rows[: self.count - self._first]
        found = own @ vector if len(own) else np.zeros(0, np.float32)
        if self._below is not None:
            found = np.concatenate((self._below.products(vector)[: self._first], found))
        return found.astype(np.float64)
