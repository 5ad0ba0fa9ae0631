"""Concatenation of selected CSR rows: the inner loop of every expansion.

SciPy's private ``csr_row_index`` is five times faster than computing indexes in numpy. The numpy version serves few
rows, and offsets of 64 bits.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.sparse import row_places, sparse_routine

COMPILED_MIN: Final = 64
"""Minimum number of output elements for which the compiled routine beats numpy."""


def gather_rows(
    offsets: NDArray[Any],
    first: NDArray[np.int32],
    second: NDArray[np.int32],
    rows: IntArray,
    starts: IntArray,
    ends: IntArray,
) -> tuple[IntArray, IntArray]:
    """Concatenate the selected rows of two parallel CSR arrays.

    Args:
        offsets: row i is ``first[offsets[i]:offsets[i + 1]]``, and the same slice of ``second``.
        first: the first element array.
        second: the second element array, of the same length.
        rows: valid row numbers, possibly repeated.
        starts: ``offsets[rows]``.
        ends: the cumulative lengths of the selected rows.
    """
    count = int(ends[-1]) if len(ends) else 0
    if count >= COMPILED_MIN and offsets.dtype == first.dtype == second.dtype == np.int32:
        one, other = np.empty(count, np.int32), np.empty(count, np.int32)
        sparse_routine("csr_row_index")(len(rows), rows.astype(np.int32), offsets, first, second, one, other)
        return one.astype(np.int64), other.astype(np.int64)
    return gather_rows_slowly(first, second, starts, ends)


def gather_rows_slowly(
    first: NDArray[np.int32], second: NDArray[np.int32], starts: IntArray, ends: IntArray
) -> tuple[IntArray, IntArray]:
    """Compute ``gather_rows`` in plain numpy."""
    places = row_places(starts, ends)
    return first.take(places).astype(np.int64), second.take(places).astype(np.int64)
