"""Concatenation of selected CSR rows: the inner loop of every expansion.

SciPy's private ``csr_row_index`` is five times faster than computing indexes in numpy. Its extension module is loaded
directly, which takes 0.5 ms instead of the 100 ms of importing ``scipy.sparse``. The numpy version is the fallback if
the routine is missing or the dtypes differ.
"""

from __future__ import annotations

import importlib.machinery
import importlib.util
from collections.abc import Callable
from functools import cache
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columns import IntArray

COMPILED_MIN: Final = 64
"""Minimum number of output elements for which the compiled routine beats numpy."""


@cache
def _compiled() -> Callable[..., None] | None:
    package = importlib.util.find_spec("scipy")
    for folder in (package.submodule_search_locations if package is not None else None) or ():
        found = importlib.machinery.PathFinder.find_spec("_sparsetools", [f"{folder}/sparse"])
        if found is not None and found.loader is not None:
            module = importlib.util.module_from_spec(found)
            found.loader.exec_module(module)
            return getattr(module, "csr_row_index", None)
    return None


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
        gather = _compiled()
        if gather is not None:
            one, other = np.empty(count, np.int32), np.empty(count, np.int32)
            gather(len(rows), rows.astype(np.int32), offsets, first, second, one, other)
            return one.astype(np.int64), other.astype(np.int64)
    return gather_rows_slowly(first, second, starts, ends)


def gather_rows_slowly(
    first: NDArray[np.int32], second: NDArray[np.int32], starts: IntArray, ends: IntArray
) -> tuple[IntArray, IntArray]:
    """Compute ``gather_rows`` in plain numpy."""
    count = int(ends[-1]) if len(ends) else 0
    lengths = ends.copy()
    lengths[1:] -= ends[:-1]
    places = (starts - (ends - lengths)).repeat(lengths)
    places += np.arange(count)
    return first.take(places).astype(np.int64), second.take(places).astype(np.int64)
