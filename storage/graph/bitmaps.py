"""Conversions between slot arrays, boolean masks and roaring bitmaps."""

from __future__ import annotations

from array import array
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import slots_of

LOOKUPS_MAX: Final = 300
"""Looking up this many slots takes 55 us, about the fixed cost of a table in ``is_in``."""


def bitmap_of(slots: NDArray[Any]) -> BitMap:
    """Convert slots to a bitmap. Going through ``array`` is many times faster than passing numpy data.

    >>> bitmap_of(np.array([3, 1]))
    BitMap([1, 3])
    """
    if len(slots) == 1:
        return BitMap((int(slots[0]),))
    return BitMap(array("I", np.ascontiguousarray(slots, np.uint32).tobytes()))


def mask_of(bitmap: BitMap, size: int) -> BoolArray:
    """Convert a bitmap to a boolean mask of length ``size``.

    >>> mask_of(BitMap([1, 5]), 3)
    array([False,  True, False])
    """
    mask = np.zeros(size, np.bool_)
    slots = slots_of(bitmap)
    mask[slots if not len(slots) or slots[-1] < size else slots.compress(slots < size)] = True
    return mask


def contained(slots: IntArray, bitmap: BitMap) -> BoolArray:
    """Return a mask of the slots that are in ``bitmap``. The placeholder -1 never is.

    >>> contained(np.array([5, 1]), BitMap([1]))
    array([False,  True])
    """
    if not len(bitmap) or not len(slots):
        return np.zeros(len(slots), np.bool_)
    if len(slots) < LOOKUPS_MAX:
        return looked_up(slots, bitmap)
    if len(bitmap) > len(slots):
        bitmap = bitmap & bitmap_of(slots.astype(np.uint32))  # -1 becomes a slot that is never used
    return is_in(slots, slots_of(bitmap))


def looked_up(slots: IntArray, bitmap: BitMap) -> BoolArray:
    """Run ``contained`` with one lookup for each slot."""
    return np.fromiter(map(bitmap.__contains__, slots.astype(np.uint32).tolist()), np.bool_, len(slots))


def below(slots: BitMap, top: int) -> BitMap:
    """Return the slots less than ``top``, without copying if all of them are.

    >>> below(BitMap([1, 5]), 5)
    BitMap([1])
    """
    if not len(slots) or slots.max() < top:
        return slots
    return BitMap() if slots.min() >= top else slots & BitMap(range(top))


def slots_except(excluded: BitMap, start: int, stop: int) -> IntArray:
    """Return the slots of a range that are not ``excluded``, in time that follows the result.

    >>> slots_except(BitMap([0, 2, 9]), 1, 5)
    array([1, 3, 4])
    """
    if start >= stop or not excluded.range_cardinality(start, stop):
        return np.arange(start, stop)
    return slots_of(BitMap(range(start, stop)) - excluded)
