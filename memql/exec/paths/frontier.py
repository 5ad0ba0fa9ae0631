"""The visited set of a breadth-first search.

Each node takes one byte of an array, so a membership test is a gather and an insert is a scatter. New nodes are
deduplicated by sorting if they are few, and otherwise by marking them and scanning the array. Callers reuse the array
and clear only the entries they touched, because allocating it costs more than a small search.

Unions of per-node Roaring bitmaps were measured as an alternative, on 100K nodes and 2.4M relationships. A step from 19
nodes takes 11 us here, 5 us with prebuilt bitmaps and 106 us with bitmaps read through the view. A step from 632 nodes
takes 46, 88 and 3,500 us.
"""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.arrays import distinct
from memoradb.core.columns import IntArray

from ..runtime.scratch import Scratch

SORTED_SHARE: Final = 64
"""Deduplicate by sorting if the new keys number less than 1/64 of the array; otherwise scan the array."""

_SEEN, _NEW = 1, 2


class Marks:
    """A set of visited keys in ``range(size)``. A key is a node slot, offset by search if the set is shared."""

    __slots__ = ("_marks", "_scratch")

    def __init__(self, size: int) -> None:
        self._scratch = Scratch(size, np.uint8)
        self._marks: NDArray[np.uint8] = self._scratch.array

    @property
    def bytes(self) -> int:
        """The size of the array, in bytes."""
        return len(self._marks)

    def seen(self, keys: IntArray) -> NDArray[np.uint8]:
        """Return an array that is non-zero for each visited key."""
        return self._marks.take(keys)

    def add(self, keys: IntArray) -> IntArray:
        """Mark ``keys`` as visited and return the new ones, sorted and deduplicated."""
        marks = self._marks
        fresh = keys.compress(marks.take(keys) == 0)
        if not len(fresh):
            return fresh
        if len(fresh) * SORTED_SHARE < len(marks):
            fresh = distinct(fresh)
        else:
            self._scratch.put(fresh, _NEW)
            fresh = np.flatnonzero(marks == _NEW)
        self._scratch.put(fresh, _SEEN)
        return fresh

    def see(self, keys: IntArray) -> None:
        """Mark ``keys`` as visited."""
        self._scratch.put(keys, _SEEN)

    def forget(self, keys: IntArray) -> None:
        """Mark ``keys`` as unvisited."""
        self._marks[keys] = 0
