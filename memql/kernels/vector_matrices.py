"""Reads the vector arguments of a function as matrices, a few megabytes at a time."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import reduce
from itertools import pairwise
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, Column, ConstantColumn, IntArray, RepeatedColumn
from memoradb.core.columnar.vector_columns import VectorColumn, matrix_of
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.limits import VECTOR_DIMENSIONS_MAX
from memoradb.core.scalars.vectors import Vector

GATHERED_NUMBERS: Final = 1 << 19
"""Numbers per operand that are gathered between cancellation checks."""

SPAN_RATIO_MAX: Final = 3
"""The most rows of a block that are read in place for each wanted one. A gathered row costs about that many."""

_Part: TypeAlias = tuple[BoolArray, NDArray[Any]]
"""Which rows hold a fitting vector, and the matrix of these. It has a single row if they all hold the same."""


def common_dimensions(columns: Sequence[Column]) -> int:
    """Guess the dimension of the vectors from the first value of a column, preferably a constant; 0 if it has none."""
    column = next((column for column in columns if isinstance(column, ConstantColumn)), columns[0])
    if not len(column):
        return 0
    nulls = column.nulls()
    first = column.item(0 if nulls is None else int(nulls.argmin()))
    return len(first) if type(first) in (list, Vector) and len(first) <= VECTOR_DIMENSIONS_MAX else 0


def matrices(columns: Sequence[Column], dimensions: int) -> Iterator[tuple[IntArray, list[NDArray[Any]]]]:
    """Yield the rows in which all columns hold ``dimensions`` finite numbers, with a matrix for each column.

    A vector that all those rows share may come as a matrix of one row. The caller must not modify a matrix.
    """
    if not dimensions:
        return
    readers = [_reader(column, dimensions) for column in columns]
    length, step = len(columns[0]), max(1, GATHERED_NUMBERS // dimensions)
    for start, stop in pairwise([*range(0, length, step), length]):
        check_cancelled()
        parts = [read(start, stop) for read in readers]
        all_fit = reduce(np.logical_and, (fits for fits, _ in parts))
        if len(rows := np.flatnonzero(all_fit)):
            found = [matrix if len(matrix) in (1, len(rows)) else matrix[all_fit[fits]] for fits, matrix in parts]
            yield rows + start, found


def is_shared(column: Column) -> bool:
    """Return whether all rows certainly have the same value."""
    if isinstance(column, VectorColumn):
        first, references = column.references.item(0), column.references
        return 0 < first == references.item(-1) and bool((references == first).all())
    if isinstance(column, RepeatedColumn):
        return column.codes.min() == column.codes.max()
    return isinstance(column, ConstantColumn)


def _reader(column: Column, dimensions: int) -> Callable[[int, int], _Part]:
    """Return a function that reads a range of rows. A vector that all rows share is converted only once."""
    if is_shared(column):
        fits, matrix = _read(column.slice(0, 1), dimensions)
        return lambda start, stop: (np.full(stop - start, fits[0]), matrix)
    return lambda start, stop: _read(column.slice(start, stop), dimensions)


def _read(column: Column, dimensions: int) -> _Part:
    if isinstance(column, ConstantColumn) and len(column) > 1:
        return _reader(column, dimensions)(0, len(column))
    if isinstance(column, RepeatedColumn):
        entries, codes = column.used()
        entry_fits, matrix = _read(entries, dimensions)
        fits = entry_fits.take(codes)
        return fits, matrix if len(matrix) == 1 else matrix.take((np.cumsum(entry_fits) - 1)[codes[fits]], axis=0)
    positions, matrix = matrix_of(column, dimensions)
    fits = np.zeros(len(column), np.bool_)
    fits[positions] = True
    return fits, matrix
