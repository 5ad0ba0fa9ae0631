"""The ``meaning`` component: the z-score of the cosine between a question and the start of a memory."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import FloatArray, IntArray
from memoradb.core.vector_columns import matrix_of
from memoradb.storage.graph.bitmaps import bitmap_of

from ..schema import vector_index
from .filters import Filter, passing
from .space import Space

SAMPLE: Final = 128
"""Minimum number of evenly spaced memories from which the mean and spread of the cosines are estimated."""
ALONE: Final = 2.0
"""The z-score above which a memory is recalled even without a matching word."""
_STEP_ROWS: Final = 2_048


class Meaning:
    """Compares a question's vector with the stored vectors of the same embedder."""

    def __init__(self, space: Space, vector: NDArray[np.float32], embedder: str) -> None:
        self._space, self._vector, self._embedder = space, vector, embedder
        self._heads = space.corpus.rows_with("part", (0,))
        sample = self._cosines(self._heads[:: max(1, len(self._heads) // SAMPLE)])
        sample = sample[~np.isnan(sample)]
        self._mean, self._spread = (sample.mean(), sample.std() or 1.0) if len(sample) else (0.0, 1.0)

    def of(self, rows: IntArray) -> FloatArray:
        """Return the z-score of each passage; 0 unless it is the first of a memory that has a vector."""
        scores = (self._cosines(rows) - self._mean) / self._spread
        return np.where(np.isnan(scores) | (self._space.version.columns["part"].take(rows) > 0), 0.0, scores)

    def nearest(self, k: int, filters: list[Filter]) -> IntArray:
        """Return the first passages of those of the ``k`` nearest memories that score above ``ALONE``."""
        space, rows = self._space, passing(self._heads, filters)
        view, version, index = space.view, space.version, vector_index(space.view)
        fits = index is not None and dict(index.options)["dimensions"] == len(self._vector)
        if index is not None and fits and view.index_state(index.name).is_online and (links := space.reader.links()):
            is_all = len(rows) == len(view.nodes_with_label("Memory"))
            candidates = None if is_all else bitmap_of(version.slots.take(rows))
            last = links.last.take(view.vector_search(index.name, self._vector.tolist(), k, candidates).slots)
            rows = (last - version.columns["part"].take(last)).astype(np.int64)
        scores = self.of(rows)
        best = np.argsort(-scores, kind="stable")[:k]
        return rows.take(best.compress(scores.take(best) > ALONE))

    def _cosines(self, rows: IntArray) -> FloatArray:
        """Return the cosine of each passage's memory, or NaN."""
        found = np.full(len(rows), np.nan)
        for start in range(0, len(rows), _STEP_ROWS):
            check_cancelled()
            some = rows[start : start + _STEP_ROWS]
            own = np.flatnonzero([name == self._embedder for name in self._space.property(some, "embedder").values()])
            valid, matrix = matrix_of(self._space.property(some.take(own), "embedding"), len(self._vector), np.float32)
            found[start + own.take(valid)] = np.einsum("ij,j->i", matrix, self._vector)  # BLAS would start threads
        return found
