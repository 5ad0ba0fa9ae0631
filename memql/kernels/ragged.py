"""Array operations on lists that are spans of one column of items. None pads a list or loops over its length."""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, CodedLists, Column, IntArray, RaggedColumn
from memoradb.core.numeric.arrays import item_positions, offsets_of, true_positions

SPARSE_SHARE: Final = 8
"""The lists for each true item from which finding each such item's list is faster than counting in every list.

That takes 45 nanoseconds for an item, and counting takes 6 to 9 for a list.
"""


def flattened(lists: RaggedColumn) -> tuple[IntArray, Column]:
    """Return offsets from 0, and exactly the items that they cover. A null has no items."""
    if not isinstance(lists, CodedLists):
        offsets, items = lists.offsets, lists.child
        first, last = offsets.item(0), offsets.item(-1)
        if lists.mask is None or last - first == lists.lengths().sum():
            return (offsets, items) if last - first == len(items) else (offsets - first, items.slice(first, last))
    items, starts, lengths = lists.spans()
    offsets = offsets_of(lengths)
    return offsets, items.take(item_positions(starts, offsets))


def true_counts(flags: BoolArray, offsets: IntArray) -> IntArray:
    """Count the true flags in each list. The offsets go from 0 to the number of flags.

    >>> true_counts(np.array([True, True, False]), np.array([0, 2, 2, 3])).tolist()
    [2, 0, 0]
    """
    if np.count_nonzero(flags) * SPARSE_SHARE < len(offsets):
        return np.bincount(offsets[1:].searchsorted(true_positions(flags), "right"), minlength=len(offsets) - 1)
    # Count in words of 64 flags. For lists of ten, a running sum of the flags takes three times as long.
    words = np.zeros(len(flags) // 64 + 1, "<u8")
    packed = np.packbits(flags, bitorder="little")
    words.view(np.uint8)[: len(packed)] = packed
    places = offsets >> 6
    from_offset = words.take(places)
    from_offset >>= (offsets & 63).view(np.uint64)
    before = np.bitwise_count(words).cumsum(dtype=np.int64).take(places)
    before -= np.bitwise_count(from_offset)
    return before[1:] - before[:-1]
