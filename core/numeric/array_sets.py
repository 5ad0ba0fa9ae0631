"""Set operations on integer arrays, whose cost does not depend on how far apart the integers are.

Use these and ``arrays.distinct`` instead of numpy's set functions. Those call ``np.unique``, which hashes and is up to
60 times slower than sorting. ``np.isin`` does so only for sparse integers, which small test graphs never have.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from .arrays import distinct, extremes

Integers: TypeAlias = NDArray[Any] | Sequence[int] | Sequence[NDArray[Any]]

COMPARED_MAX: Final = 40
"""The most members that ``is_in`` compares one by one. Each takes 0.7 ns for a value, and a lookup 20 to 50 ns."""

SEARCHED_MAX: Final = 512
"""The number of values and members up to which a binary search is faster than the fixed cost of a table."""

TABLE_BYTES: Final = 32
"""The largest table of ``is_in``, in bytes for each value and member. A binary search needs about as much memory."""


def _array(integers: Integers) -> NDArray[Any]:
    return integers if isinstance(integers, np.ndarray) else np.array(integers, np.int64)


def is_in(values: Integers, members: Integers) -> NDArray[np.bool_]:
    """Return a mask of the values that are among ``members``, in the shape of ``values``.

    >>> is_in(np.array([7, 1 << 40, 2]), [2, 7])
    array([ True, False,  True])
    """
    values, members = _array(values), _array(members).ravel()
    if len(members) <= min(COMPARED_MAX, 2 + values.size // SEARCHED_MAX):  # each comparison has a fixed cost too
        found = np.zeros(values.shape, np.bool_)
        for member in members.tolist():
            found |= values == member
        return found
    size = values.size + len(members)
    if size > SEARCHED_MAX and values.dtype.kind in "iu" and members.dtype.kind in "iu":
        least, greatest = extremes(members)
        if greatest - least <= min(TABLE_BYTES * size, np.iinfo(members.dtype).max):
            return np.isin(values, members, kind="table")
    ordered = np.sort(members)
    return ordered.take(ordered.searchsorted(values), mode="clip") == values


def union_of(first: Integers, second: Integers) -> NDArray[Any]:
    """Return the distinct integers that are in either array, ascending."""
    return distinct(np.concatenate((_array(first), _array(second))))


def intersection_of(first: Integers, second: Integers) -> NDArray[Any]:
    """Return the distinct integers that are in both arrays, ascending."""
    found = distinct(_array(first))
    return found.compress(is_in(found, second))


def difference_of(first: Integers, second: Integers) -> NDArray[Any]:
    """Return the distinct integers of ``first`` that are not in ``second``, ascending."""
    found = distinct(_array(first))
    return found.compress(~is_in(found, second))
