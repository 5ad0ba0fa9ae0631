"""Read the shortlisted rows of some queries from the column, and rank them by their exact scores."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import accumulate, chain, pairwise
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import FloatArray, IntArray
from memoradb.core.numeric.arrays import distinct

from .similarity import STEP_NUMBERS, Points, Similarity

PAIRS_MAX: Final = 1 << 16
"""Pairs of a query and a row that are ranked together, which takes some 50 bytes for each."""

Ranked = tuple[IntArray, FloatArray]
"""Rows and their scores, best first."""


def _joined(parts: list[IntArray]) -> IntArray:
    return parts[0] if len(parts) == 1 else np.concatenate([np.zeros(0, np.int64), *parts])


class Scorer(Struct, frozen=True):
    """Finds the ``k`` best of some visible rows. ``read`` yields them with their points; ``slots`` breaks ties."""

    k: int
    similarity: Similarity
    read: Callable[[IntArray], Iterator[tuple[IntArray, Points]]]
    slots: IntArray

    def best(self, query: Points, rows: IntArray) -> Ranked:
        """Return the best of ``rows``."""
        parts = [(some, self.similarity.scores(points, query)) for some, points in self.read(rows)]
        if not parts:
            return rows[:0], np.zeros(0)
        rows, scores = parts[0] if len(parts) == 1 else map(np.concatenate, zip(*parts, strict=True))
        order = np.lexsort((self.slots[rows], -scores))[: self.k]
        return rows[order], scores[order]

    def best_of_each(self, queries: Sequence[Points], lists: Sequence[list[IntArray]]) -> list[Ranked]:
        """Return ``best`` for each query and the parts of its rows. A row that several queries have is read once."""
        if len(queries) <= 1 or sum(map(len, chain(*lists))) > PAIRS_MAX:
            return [self.best(query, _joined(parts)) for query, parts in zip(queries, lists, strict=True)]
        counts = [sum(map(len, parts)) for parts in lists]
        rows, owners = _joined([*chain(*lists)]), np.arange(len(lists)).repeat(counts)
        by_row = rows.argsort()
        rows, owners = rows[by_row], owners[by_row]
        scores = self._scores(rows, np.array(queries), owners)
        order = np.lexsort((self.slots[rows], -scores, owners))
        rows, scores = rows[order], scores[order]
        found = []
        for start, stop in pairwise(accumulate(counts, initial=0)):
            best = slice(start, min(stop, start + self.k))
            found.append((rows[best], scores[best]))
        return found

    def _scores(self, rows: IntArray, queries: Points, owners: IntArray) -> FloatArray:
        """Score each of the ascending ``rows`` against the query that ``owners`` names."""
        scores, step = np.zeros(len(rows)), 2 * STEP_NUMBERS // queries.shape[1]
        for some, points in self.read(distinct(rows)):
            first, stop = rows.searchsorted((some[0], some[-1] + 1)).tolist()
            for start in range(first, stop, step):
                part = slice(start, min(start + step, stop))
                own = points.take(some.searchsorted(rows[part]), axis=0)
                scores[part] = self.similarity.scores(own, queries.take(owners[part], axis=0))
        return scores
