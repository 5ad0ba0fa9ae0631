"""Exact scores. A *point* is a vector as an index compares it: float32, and of length 1 under cosine similarity."""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator, Sequence
from math import sqrt
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, FloatArray, IntArray
from memoradb.core.columnar.vector_columns import matrix_of, vector_column
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.encoding.packed_vectors import narrowed
from memoradb.core.errors import ArgumentError
from memoradb.core.values import Value

from ..view import IndexDefinition

Points = NDArray[np.float32]

STEP_NUMBERS: Final = 1 << 15
"""Vector components converted at a time, so that they stay in the processor's cache."""


class Similarity:
    """The dimension and the similarity function of an index. ``dimensions`` counts if it declares none."""

    def __init__(self, definition: IndexDefinition, dimensions: int = 0) -> None:
        options = dict(definition.options)
        self._name = definition.name
        self.dimensions = int(options.get("dimensions", dimensions))
        self.is_cosine = options.get("similarity", "cosine") == "cosine"

    def points(self, column: Column) -> Iterator[tuple[IntArray, Points]]:
        """Yield the positions of the values that can be indexed and their points, in non-empty pieces."""
        step = max(1, STEP_NUMBERS // max(1, self.dimensions))
        count = len(column)
        for start in range(0, count, step):
            check_cancelled()
            piece = column if count <= step else column.slice(start, min(start + step, count))
            positions, points = self._converted(*matrix_of(piece, self.dimensions))
            if len(points):
                yield positions + start if start else positions, points

    def _converted(self, positions: IntArray, matrix: NDArray[Any]) -> tuple[IntArray, Points]:
        """Return the ``positions`` of the rows that have a point, and those points."""
        if not self.is_cosine or not len(matrix):
            points = narrowed(matrix)
            good = np.isfinite(points).all(axis=1)
            return positions[good], points[good]
        wide = matrix.astype(np.float64)
        lengths = np.sqrt(np.einsum("ij,ij->i", wide, wide))
        listed = lengths.tolist()  # quicker than two reductions for the few rows of a search
        if not (min(listed) > 0 and sum(listed) < np.inf):
            good = (lengths > 0) & (lengths < np.inf)
            positions, wide, lengths = positions[good], wide[good], lengths[good]
        wide *= 1 / lengths[:, None]
        return positions, wide.astype(np.float32)

    def query(self, numbers: Sequence[float]) -> Points:
        """Return the point of a query; raise ArgumentError if it has none."""
        if len(numbers) != self.dimensions:
            raise ArgumentError(f"Index `{self._name}` has {self.dimensions} dimensions, the query {len(numbers)}.")
        wide = np.frombuffer(struct.pack(f"{len(numbers)}d", *numbers))
        length = sqrt(np.vdot(wide, wide))  # unlike ``dot``, it overflows without a warning
        if self.is_cosine and 0 < length < np.inf:
            return (wide * (1 / length)).astype(np.float32)
        _, points = self._converted(np.arange(1), wide[None])
        if not len(points):
            raise ArgumentError("A query vector must be finite and, for cosine, not all zeros.")
        return points[0]

    def scores(self, points: Points, query: Points) -> FloatArray:
        """Score points against a query, or each against its own: (1 + cosine) / 2, or 1 / (1 + squared distance)."""
        if self.is_cosine:
            # Not ``points @ query``: BLAS starts a thread for each core, and on a busy machine waits for all of them.
            cosines = np.einsum("...j,...j->...", points, query).astype(np.float64)
            return (1.0 + np.maximum(np.minimum(cosines, 1.0), -1.0)) * 0.5  # rounding may exceed the range
        with np.errstate(over="ignore"):
            difference = (points - query).astype(np.float64)
        return 1.0 / (1.0 + np.einsum("ij,ij->i", difference, difference))

    def scorer(self, numbers: Sequence[float]) -> Callable[[Value], float | None]:
        """Return a function that scores any value against a query, giving None if it cannot be indexed."""
        query = self.query(numbers)
        return lambda value: next((self.scores(p, query).item() for _, p in self.points(vector_column([value]))), None)
