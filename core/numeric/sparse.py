"""SciPy's compiled routines for compressed sparse rows.

Their extension module is loaded directly, which takes 0.5 ms instead of the 100 ms of importing ``scipy.sparse``.
The module is private, so any release of SciPy may change it. Each routine therefore has a NumPy version with the same
arguments, which replaces it unless both agree on a small matrix.
"""

from __future__ import annotations

import importlib.machinery
import importlib.util
from collections.abc import Callable
from functools import cache
from types import ModuleType
from typing import Any, Final, Literal, TypeAlias

import numpy as np
from numpy.typing import NDArray

Routine: TypeAlias = Callable[..., None]
RoutineName: TypeAlias = Literal["csr_row_index", "csr_matvec"]
_Array: TypeAlias = NDArray[Any]


@cache
def _module() -> ModuleType:
    package = importlib.util.find_spec("scipy")
    for folder in (package.submodule_search_locations if package is not None else None) or ():
        found = importlib.machinery.PathFinder.find_spec("_sparsetools", [f"{folder}/sparse"])
        if found is not None and found.loader is not None:
            module = importlib.util.module_from_spec(found)
            found.loader.exec_module(module)
            return module
    return importlib.import_module("scipy.sparse._sparsetools")  # as in a frozen application, which has no such folder


def row_places(starts: _Array, ends: _Array) -> NDArray[np.int64]:
    """Return the indices of the elements of some rows, given where each row starts and their cumulative lengths.

    >>> row_places(np.array([7, 0]), np.array([2, 5]))
    array([7, 8, 0, 1, 2])
    """
    lengths = ends.copy()
    lengths[1:] -= ends[:-1]
    places = (starts - (ends - lengths)).repeat(lengths)
    places += np.arange(len(places))
    return places


def _row_index(
    count: int, rows: _Array, offsets: _Array, columns: _Array, values: _Array, out_columns: _Array, out_values: _Array
) -> None:
    """Concatenate the first ``count`` of the selected ``rows`` of a matrix."""
    starts, stops = offsets.take(rows[:count]), offsets.take(rows[:count] + 1)
    places = row_places(starts, (stops - starts).cumsum())
    out_columns[: len(places)] = columns.take(places)
    out_values[: len(places)] = values.take(places)


def _matvec(
    height: int, _width: int, offsets: _Array, columns: _Array, values: _Array, vector: _Array, out: _Array
) -> None:
    """Add the product of a matrix and ``vector`` to ``out``."""
    stop = offsets[height]
    products = values[:stop] * vector.take(columns[:stop])
    filled = np.flatnonzero(np.diff(offsets[: height + 1]))  # reduceat would give an empty row the next element
    out[filled] += np.add.reduceat(products, offsets.take(filled), dtype=out.dtype)


_IN_NUMPY: Final[dict[RoutineName, Routine]] = {"csr_row_index": _row_index, "csr_matvec": _matvec}


def _probe(name: RoutineName, routine: Routine) -> list[list[float]]:
    """Return a routine's output for a small matrix of each element type that the callers use."""
    outputs: list[_Array] = []
    for dtype in (np.int32, np.int64, np.float64):
        matrix = np.array([0, 2, 2, 3], np.int32), np.array([3, 0, 1], np.int32), np.array([2, 3, 5], dtype)
        for array in matrix:
            array.flags.writeable = False  # like arrays that are mapped from a file
        if name == "csr_row_index":
            columns, values = np.zeros(4, np.int32), np.zeros(4, dtype)
            routine(4, np.array([2, 1, 0, 2], np.int32), *matrix, columns, values)
            outputs += (columns, values)
        else:
            sums = np.zeros(3, dtype)
            routine(3, 4, *matrix, np.array([1, 10, 100, 1000], dtype), sums)
            outputs.append(sums)
    return [output.tolist() for output in outputs]


@cache
def sparse_routine(name: RoutineName) -> Routine:
    """Return a routine of ``scipy.sparse._sparsetools``, or its NumPy version if SciPy's is missing or has changed.

    The routine need not check bounds, and writes into its last arguments.
    """
    fallback = _IN_NUMPY[name]
    try:
        compiled: Routine = getattr(_module(), name)
        found = _probe(name, compiled)
    except Exception:  # an unknown version of the module may fail in any way
        return fallback
    return compiled if found == _probe(name, fallback) else fallback
