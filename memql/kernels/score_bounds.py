"""Bounds for *scores*, the similarities and distances of two vectors, from plain products in the stored precision.

A float32 sum of d products is off by at most about d * 2**-24 times the sum of their magnitudes, in whatever order it
is added. Each formula widens its estimate by what follows from that, and gives NaN where overflow or underflow could
add more. Those rows are computed at once, with all that hold no fitting vector, so errors are raised as they are
without bounds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final, NamedTuple, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, ConstantColumn, FloatArray, IntArray, RepeatedColumn, TypedColumn
from memoradb.core.columnar.vector_columns import ROW_BITS, VectorColumn, matrix_of
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import distinct, is_run, run_starts

from .bounds import BoundedColumn
from .operands import any_null
from .vector_conversion import RoundedBlock
from .vector_matrices import SPAN_RATIO_MAX, common_dimensions, is_shared, matrices
from .vectors import CACHED_NUMBERS

Matrix: TypeAlias = NDArray[Any]
Bounds: TypeAlias = tuple[FloatArray, FloatArray]
Formula: TypeAlias = Callable[["Pairs"], Bounds]

NUMBERS_MIN: Final = 1 << 15
"""The fewest numbers in a batch for which two passes are faster than computing every score."""

_SQUARES_MIN: Final = 1e-20
_SQUARES_MAX: Final = 1e30
"""Between these squared lengths no float32 sum overflows, and underflow loses far less than rounding does."""


class Pairs(NamedTuple):
    """Vectors with their squared lengths, which are NaN if out of range. ``y`` may have one row for all of ``x``."""

    x: Matrix
    y: Matrix
    x_squares: FloatArray
    y_squares: FloatArray

    @staticmethod
    def of(x: Matrix, y: Matrix, x_squares: Matrix | None = None) -> Pairs:
        """Round ``y`` to the precision of ``x``, and compute the squares that are not given."""
        y = y.astype(x.dtype, copy=False)
        return Pairs(x, y, _in_range(_products(x, x) if x_squares is None else x_squares), _in_range(_products(y, y)))

    @property
    def tolerance(self) -> float:
        """Over four times the relative error of a sum. A cosine has that of two, and the exact score rounds too."""
        return (self.x.shape[1] + 8) * 2.0**-22


def _products(x: Matrix, y: Matrix) -> FloatArray:
    return (x @ y[0] if len(y) == 1 else np.einsum("ij,ij->i", x, y)).astype(np.float64)


def _totals(x: Matrix) -> FloatArray:
    return _products(x, np.ones_like(x[:1]))


def _in_range(squares: Matrix) -> FloatArray:
    found = squares.astype(np.float64)
    found[(squares < _SQUARES_MIN) | (squares > _SQUARES_MAX)] = np.nan
    return found


def _around(estimate: FloatArray, error: FloatArray | float) -> Bounds:
    return estimate - error, estimate + error


def _cosine(pairs: Pairs) -> Bounds:
    return _around(_products(pairs.x, pairs.y) / np.sqrt(pairs.x_squares * pairs.y_squares), pairs.tolerance)


def _dot(pairs: Pairs) -> Bounds:
    return _around(_products(pairs.x, pairs.y), pairs.tolerance * np.sqrt(pairs.x_squares * pairs.y_squares))


def _squared_distance(pairs: Pairs) -> Bounds:
    squares = pairs.x_squares + pairs.y_squares
    low, high = _around(squares - 2 * _products(pairs.x, pairs.y), pairs.tolerance * squares)
    return np.maximum(low, 0.0), high


def _manhattan(pairs: Pairs) -> Bounds:
    x, y = np.broadcast_arrays(pairs.x, pairs.y)
    distance, ones, step = np.empty(len(x)), np.ones_like(x[0]), 2 * CACHED_NUMBERS // x.shape[1]
    for start in range(0, len(x), step):
        difference = x[start : start + step] - y[start : start + step]
        distance[start : start + step] = np.abs(difference, out=difference) @ ones
    # The second term covers the rounding of ``y`` to float32.
    return _around(distance, pairs.tolerance * (distance + np.sqrt(pairs.y_squares)))


def _pearson(pairs: Pairs) -> Bounds:
    x, y, x_squares, y_squares = pairs
    x_total, y_total = _totals(x), _totals(y)
    x_spread, y_spread = x_squares - x_total**2 / x.shape[1], y_squares - y_total**2 / x.shape[1]
    estimate = (_products(x, y) - x_total * y_total / x.shape[1]) / (np.sqrt(x_spread) * np.sqrt(y_spread))
    # Subtracting the means cancels digits. The error is linear in that loss only while it is small.
    error = 2 * pairs.tolerance * (x_squares / x_spread + y_squares / y_spread)
    return _around(estimate, np.where(error < 0.1, error, np.nan))


def _mapped(formula: Formula, monotone: Callable[[FloatArray], FloatArray]) -> Formula:
    def mapped(pairs: Pairs) -> Bounds:
        one, other = map(monotone, formula(pairs))
        return np.minimum(one, other), np.maximum(one, other)

    return mapped


_distance: Final = _mapped(_squared_distance, np.sqrt)

SCORES: Final[dict[str, Formula]] = {
    "vector.similarity.cosine": _mapped(_cosine, lambda cosine: (1.0 + cosine) * 0.5),
    "vector.similarity.euclidean": _mapped(_squared_distance, lambda squares: 1.0 / (1.0 + squares)),
    "vector_distance": _distance,
    "gds.similarity.cosine": _cosine,
    "gds.similarity.pearson": _pearson,
    "gds.similarity.euclideandistance": _distance,
    "gds.similarity.euclidean": _mapped(_distance, lambda distance: 1.0 / (1.0 + distance)),
}
_METRICS: Final[dict[str, Formula]] = {
    "EUCLIDEAN": _distance,
    "EUCLIDEAN_SQUARED": _squared_distance,
    "MANHATTAN": _manhattan,
    "COSINE": _mapped(_cosine, lambda cosine: 1.0 - cosine),
    "DOT": _mapped(_dot, np.negative),
}
"""The metrics of ``vector_distance``. HAMMING only counts, which costs no more than an estimate."""


def _formula(name: str, metric: Column | None = None) -> Formula | None:
    if metric is None:
        return SCORES[name]
    return _METRICS.get(metric.value) if isinstance(metric, ConstantColumn) and type(metric.value) is str else None


def _estimates(formula: Formula, vectors: Sequence[Column], dimensions: int) -> Iterator[tuple[IntArray, Bounds]]:
    """Yield rows with their bounds, leaving out some that have none. All scores are symmetric."""
    stored, query = sorted(vectors, key=is_shared)
    if isinstance(stored, VectorColumn) and is_shared(query) and _fills_blocks(stored, dimensions):
        yield from _by_block(formula, stored, matrix_of(query.slice(0, 1), dimensions)[1])
        return
    for rows, operands in matrices(vectors, dimensions):
        y, x = sorted(operands, key=len)
        yield rows, formula(Pairs.of(x, y))


def _fills_blocks(column: VectorColumn, dimensions: int) -> bool:
    """Return whether a column has enough vectors in each block to pay for a call of a formula."""
    numbers = column.references >> ROW_BITS
    blocks = len(distinct(numbers.take(run_starts(numbers))))
    return blocks * NUMBERS_MIN <= len(column) * dimensions


def _by_block(formula: Formula, stored: VectorColumn, query: Matrix) -> Iterator[tuple[IntArray, Bounds]]:
    """Compare stored vectors with one query. Those that lie close together, as in a scan, are read in place."""
    for block, positions, rows in stored.by_block():
        check_cancelled()
        if query.shape != (1, block.layout.dimensions):
            continue
        if isinstance(block, RoundedBlock):  # the tolerance covers that rounding
            block = block.source
        start, stop = int(rows.min()), int(rows.max()) + 1
        if stop - start > SPAN_RATIO_MAX * len(rows):
            yield positions, formula(Pairs.of(block.read(rows), query))
            continue
        low, high = formula(Pairs.of(block.matrix[start:stop], query, block.squares(stop)[start:]))
        yield positions, (low, high) if is_run(rows) else (low.take(rows - start), high.take(rows - start))


def bounded(name: str, columns: Sequence[Column], evaluate: Callable[[list[Column], int], Column]) -> Column | None:
    """Return a call of one of ``SCORES`` as a bounded column, or None if that would not save time.

    ``evaluate`` computes the call exactly, from its arguments and their length.
    """
    formula, vectors = _formula(name, *columns[2:]), columns[:2]
    kinds = set(map(type, vectors))
    if formula is None or VectorColumn not in kinds or not kinds <= {VectorColumn, ConstantColumn, RepeatedColumn}:
        return None
    length, dimensions = len(columns[0]), common_dimensions(vectors)
    if length * dimensions < NUMBERS_MIN:
        return None

    def compute(rows: IntArray) -> FloatArray:
        found = evaluate([column.take(rows) for column in columns], len(rows))
        return found.data if isinstance(found, TypedColumn) else np.array(found.values(), np.float64)

    low, high = np.full(length, np.nan), np.full(length, np.nan)
    with np.errstate(all="ignore"):
        for rows, found in _estimates(formula, vectors, dimensions):
            index = np.s_[rows[0] : rows[-1] + 1] if is_run(rows) else rows
            low[index], high[index] = found
    nulls = any_null(vectors)
    if nulls is not None:
        low[nulls] = high[nulls] = 0.0
    if len(unknown := np.flatnonzero(~(np.isfinite(low) & np.isfinite(high)))):
        scores = compute(unknown)
        low[unknown] = high[unknown] = np.where(np.isfinite(scores), scores, np.nan)
    return BoundedColumn(low, high, nulls, compute)
