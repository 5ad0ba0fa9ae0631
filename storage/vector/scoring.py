"""Read the shortlisted rows of some queries from the column, and rank them by their exact scores."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import accumulate, pairwise

import numpy as np
from msgspec import Struct

from memoradb.core.arrays import distinct
from memoradb.core.columns import FloatArray, IntArray
from memoradb.core.pieces import slices

from .similarity import STEP_NUMBERS, Points, Similarity


class Scorer(Struct, frozen=True):
    """Finds the ``k`` best of some visible rows. ``read`` yields them with their points; ``slots`` breaks ties."""

    k: int
    similarity: Similarity
    read: Callable[[IntArray], Iterator[tuple[IntArray, Points]]]
    slots: IntArray

    def best(self, query: Points, rows: IntArray) -> tuple[IntArray, FloatArray]:
        """Return the best of ``rows`` and their scores, best first."""
        parts = [(some, self.similarity.scores(points, query)) for some, points in self.read(rows)]
        if not parts:
            return rows[:0], np.zeros(0)
        rows, scores = parts[0] if len(parts) == 1 else map(np.concatenate, zip(*parts, strict=True))
        order = np.lexsort((self.slots[rows], -scores))[: self.k]
        return rows[order], scores[order]

    def best_of_each(self, queries: Sequence[Points], lists: Sequence[IntArray]) -> list[tuple[IntArray, FloatArray]]:
        """Return ``best`` for each query and its rows. A row that several queries have is read once."""
        if len(queries) == 1:
            return [self.best(queries[0], lists[0])]
        matrix, rows = np.array(queries), np.concatenate(lists)
        owners = np.arange(len(lists)).repeat([*map(len, lists)])
        by_row = rows.argsort()
        rows, owners, scores = rows[by_row], owners[by_row], np.zeros(len(rows))
        for some, points in self.read(distinct(rows)):
            pairs = np.arange(rows.searchsorted(some[0]), rows.searchsorted(some[-1], "right"))
            for piece in slices(pairs, STEP_NUMBERS // matrix.shape[1]):
                scores[piece] = self.similarity.scores(points[some.searchsorted(rows[piece])], matrix[owners[piece]])
        order = np.lexsort((self.slots[rows], -scores, owners))
        rows, scores = rows[order], scores[order]
        found = []
        for start, stop in pairwise(accumulate(map(len, lists), initial=0)):
            best = slice(start, min(stop, start + self.k))
            found.append((rows[best], scores[best]))
        return found
