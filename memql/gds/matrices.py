"""The calls to SciPy, which is imported on first use, and the division of matrix work into steps."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from importlib import import_module
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

Matrix: TypeAlias = Any
"""A ``scipy.sparse.csr_array``; SciPy's own annotations are incomplete."""

Array: TypeAlias = NDArray[Any]

STEP_CELLS: Final = 1 << 19
"""The matrix cells that one step handles between cancellation checks; tens of milliseconds of work."""


def scipy(module: str) -> Any:
    """Return a module of SciPy, such as ``sparse.csgraph``."""
    return import_module(f"scipy.{module}")


def summed(rows: Array, columns: Array, values: Array, height: int, width: int | None = None) -> Matrix:
    """Build a matrix, square by default, adding the values that fall into one cell."""
    cells = rows.astype(np.int32, copy=False), columns.astype(np.int32, copy=False)  # csgraph needs 32 bits
    return scipy("sparse").csr_array((values, cells), shape=(height, height if width is None else width))


def rows_of(matrix: Matrix) -> Array:
    """Return the row of each stored value."""
    return np.repeat(np.arange(matrix.shape[0]), np.diff(matrix.indptr))


def components(matrix: Matrix, connection: str = "weak") -> Array:
    """Number the connected components from 0, and return each node's."""
    return scipy("sparse.csgraph").connected_components(matrix, connection=connection)[1]


def steps(cells: Array, check: Callable[[], None]) -> Iterator[slice]:
    """Cut items that cost ``cells`` each into runs of about ``STEP_CELLS``, and call ``check`` before each."""
    ends, start = np.cumsum(cells), 0
    while start < len(cells):
        check()
        stop = max(start + 1, int(np.searchsorted(ends, ends[start] - cells[start] + STEP_CELLS, "right")))
        yield slice(start, stop)
        start = stop


def ratio(above: Array | float, below: Array | float) -> Array:
    """Divide, with 0 where the divisor is 0."""
    return np.divide(above, below, out=np.zeros(np.broadcast(above, below).shape), where=np.not_equal(below, 0))
