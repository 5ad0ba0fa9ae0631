"""Kernels on vectors. Similarities, distances and norms match those of ``core.scalars.vectors`` bit for bit.

A formula works on the rows of matrices and gives NaN where it is not sure. The scalar function evaluates those rows,
and the rows that hold no vector of the common dimension, so it also raises all errors.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import partial
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, ConstantColumn, FloatArray, Kind, TypedColumn
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.encoding.packed_vectors import VECTOR, pack
from memoradb.core.scalars import vectors
from memoradb.core.values import NodeRef

from ..functions.registry import OPERAND_FOR
from ..functions.stored_vectors import SETTERS
from .operands import any_null
from .vector_conversion import to_stored, to_vectors
from .vector_matrices import common_dimensions, matrices

Formula: TypeAlias = Callable[..., FloatArray]

CACHED_NUMBERS: Final = 1 << 15
"""Numbers per call of a formula, so that its intermediate arrays stay in the processor's cache."""


def _sums(terms: FloatArray) -> FloatArray:
    """Return ``math.fsum`` of each row, or NaN if the terms are too large or too small for this method.

    Adding and subtracting a large power of two splits each term into a high and a low part. The high parts add up
    without rounding, in any order, and the error in the sum of the low parts is bounded. ``fsum`` settles the few rows
    in which that error could change the result.
    """
    count, largest = terms.shape[1], max(terms.max(), -terms.min())
    if not (1e-250 < largest < 1e250):
        return np.full(len(terms), np.nan if largest else 0.0)
    pivot = math.ldexp(1.0, math.frexp(largest)[1] + count.bit_length() + 1)
    parts = terms + pivot
    parts -= pivot
    high = np.einsum("ij->i", parts)
    low = np.einsum("ij->i", np.subtract(terms, parts, out=parts))
    error = pivot * count * count * 2.0**-104
    sums = high + (low - error)
    for row in (sums != high + (low + error)).nonzero()[0].tolist():
        sums[row] = math.fsum(terms[row].tolist())
    return sums


def _length(x: FloatArray) -> FloatArray:
    squares = _sums(x * x)
    return np.where(squares > vectors.SQUARES_MIN, np.sqrt(squares), np.nan)


def _cosine(x: FloatArray, y: FloatArray) -> FloatArray:
    return (1.0 + _sums(x * y) / (np.sqrt(_sums(x * x)) * np.sqrt(_sums(y * y)))) / 2.0


def _squared_distance(x: FloatArray, y: FloatArray) -> FloatArray:
    difference = x - y
    return _sums(np.square(difference, out=difference))


def _hamming(x: NDArray[Any], y: NDArray[Any]) -> FloatArray:
    y, x = sorted((x, y), key=len)
    if len(y) == 1:  # a number that the other side's precision cannot hold differs from all of its numbers
        rounded = y.astype(x.dtype)
        y = np.where(rounded == y, rounded, x.dtype.type(np.nan))
    return np.einsum("ij->i", (x != y).view(np.uint8), dtype=np.uint16).astype(np.float64)


_NORMS: Final[dict[str, Formula]] = {"EUCLIDEAN": _length, "MANHATTAN": lambda x: _sums(abs(x))}
_DISTANCES: Final[dict[str, Formula]] = {
    "EUCLIDEAN": lambda x, y: _length(x - y),
    "EUCLIDEAN_SQUARED": _squared_distance,
    "MANHATTAN": lambda x, y: _sums(abs(x - y)),
    "COSINE": lambda x, y: 2.0 - 2.0 * _cosine(x, y),
    "DOT": lambda x, y: -_sums(x * y),
    "HAMMING": _hamming,
}


def _kernel(scalar: Callable[..., float], formula: Formula, *columns: Column) -> Column | None:
    if all(isinstance(column, ConstantColumn) for column in columns):
        return None
    found, dimensions = np.full(len(columns[0]), np.nan), common_dimensions(columns)
    with np.errstate(all="ignore"):
        for rows, operands in matrices(columns, dimensions):
            if formula is _hamming:  # it rounds nothing, so it needs no float64
                found[rows] = formula(*operands)
                continue
            cached = CACHED_NUMBERS // dimensions
            for at in range(0, len(rows), cached):
                parts = (matrix if len(matrix) == 1 else matrix[at : at + cached] for matrix in operands)
                found[rows[at : at + cached]] = formula(*(part.astype(np.float64, copy=False) for part in parts))
    if (nulls := any_null(columns)) is not None:
        found[nulls] = 0.0
    for row in np.flatnonzero(~np.isfinite(found)).tolist():
        found[row] = scalar(*(column.item(row) for column in columns))
    return TypedColumn(Kind.FLOAT, found, nulls)


def _by_metric(scalar: Callable[..., float], formulas: dict[str, Formula], arity: int, *given: Column) -> Column | None:
    """Run the formula that the optional argument after the ``arity`` vectors names."""
    (metric,) = given[arity:] or (ConstantColumn("EUCLIDEAN", 1),)
    if not isinstance(metric, ConstantColumn) or type(metric.value) is not str or metric.value not in formulas:
        return None
    return _kernel(partial(scalar, metric=metric.value), formulas[metric.value], *given[:arity])


def element(column: VectorColumn, index: Column) -> Column | None:
    """Compute ``list[index]`` for packed lists and a constant index that is within all of them."""
    if column.others is not None or not isinstance(index, ConstantColumn):
        return None
    found = np.zeros(len(column))
    for block, positions, rows in column.by_block():
        tag, dimensions = block.layout
        if tag == VECTOR or type(index.value) is not int or not -dimensions <= index.value < dimensions:
            return None
        found[positions] = block.matrix[rows, index.value]
    return TypedColumn(Kind.FLOAT, found, column.nulls())


def equal(column: VectorColumn, other: Column) -> Column | None:
    """Compare packed lists with a constant list of floats, or vectors with a constant vector."""
    if column.others is not None or not isinstance(other, ConstantColumn) or not (wanted := pack(other.value)):
        return None
    found, numbers = np.zeros(len(column), np.bool_), np.array(list(other.value))
    for block, positions, rows in column.by_block():
        check_cancelled()
        if (block.layout.tag == VECTOR) != (wanted.layout.tag == VECTOR):
            return None
        if block.layout.dimensions == len(numbers):
            found[positions] = (block.read(rows) == numbers).all(axis=1)
    return TypedColumn(Kind.BOOLEAN, found, column.nulls())


KERNELS: dict[str, Callable[..., Column | None]] = {
    "vector": to_vectors,
    "vector.similarity.cosine": partial(_kernel, vectors.cosine_similarity, _cosine),
    "vector.similarity.euclidean": partial(
        _kernel, vectors.euclidean_similarity, lambda x, y: 1.0 / (1.0 + _squared_distance(x, y))
    ),
    "vector_distance": partial(_by_metric, vectors.distance, _DISTANCES, 2),
    "vector_norm": partial(_by_metric, vectors.norm, _NORMS, 1),
    **{
        OPERAND_FOR + procedure: partial(to_stored, Kind.NODE if element is NodeRef else Kind.RELATIONSHIP)
        for procedure, (_, element) in SETTERS.items()
    },
}
