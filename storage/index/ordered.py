"""What range indexes on one key and on several share: sorted rows, and their segments.

A segment lists its elements in the order of their values. The values stay in the columns, so a segment holds no text,
and stays valid when a dictionary is rebuilt. Loading gathers the values in that order, and merges all into one run.
It leaves out the elements that ``stored_runs`` already has.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import slots_of

from ..graph.bitmaps import bitmap_of
from .rebuilt import RebuiltIndex
from .segments import SEGMENT_ROWS_MAX, SEGMENT_ROWS_MIN, Segment, Source

SLOT_BYTES: Final = 4
"""The size of an element in a stored segment."""


class OrderedIndex(RebuiltIndex):
    """Base class of the indexes that keep their bulk in sorted runs."""

    def in_order(self, slots: IntArray, values: Sequence[Column]) -> NDArray[Any] | None:
        """Return the slots of a run of these elements, or None if their values cannot form one."""
        raise NotImplementedError

    def add_run(self, slots: IntArray, values: Sequence[Column]) -> NDArray[Any] | None:
        """Add elements, in any order, as a run. Return the slots that it has, or None if they cannot form one."""
        raise NotImplementedError

    def note_members(self, slots: BitMap) -> None:
        """Count the elements of a run that was just added."""
        raise NotImplementedError

    def add_stored_runs(self, source: Source) -> BitMap:
        """Fill an empty index with its stored runs, and return the elements that can join no further run."""
        return BitMap()

    def new_segments(self, source: Source) -> Iterator[Segment]:
        for slots in source.portions(SEGMENT_ROWS_MAX):
            typed, values = source.typed(slots)
            ordered = self.in_order(typed, values) if len(typed) else None
            arrays = {"slots": np.zeros(0, np.uint32) if ordered is None else ordered}
            yield Segment.of(slots, arrays, len(slots) == SEGMENT_ROWS_MAX)

    def add_bulk(self, source: Source) -> Iterator[int]:
        segments = self.read_segments(source)
        outdated = self.add_stored_runs(source)
        wanted = source.pending - outdated
        parts, others = list[NDArray[Any]](), wanted.copy()
        for whole, arrays in segments:
            segment = replace(whole, members=whole.members & wanted)
            if segment.members:
                parts.append(slots := segment.rows(arrays)["slots"])
                others -= segment.members if len(slots) == len(segment.members) else bitmap_of(slots)
        members = wanted - others
        if len(others) >= SEGMENT_ROWS_MIN:  # fewer are not worth a merge
            parts.append(slots_of(others))
            members |= others
        if not members:
            return
        slots, values = source.typed(np.concatenate(parts, dtype=np.int64))
        if len(slots) and (added := self.add_run(slots, values)) is not None:
            if len(added) < len(members):
                members = bitmap_of(added)
            self.note_members(members)
            source.pending -= members
            yield len(added)

    def lacks_files(self, source: Source, total: int) -> bool:
        unstored = total - sum(len(part.members) for part in self.segments.parts)
        return unstored >= SEGMENT_ROWS_MIN or source.lacks_string_order()


def sorted_rows(*columns: NDArray[Any]) -> list[NDArray[Any]]:
    """Sort parallel arrays by the first, then by the second, and so on. Sorted stretches are only merged.

    >>> [column.tolist() for column in sorted_rows(np.array([2, 1, 1]), np.array([0, 9, 8]))]
    [[1, 1, 2], [8, 9, 0]]
    """
    rows = list(columns)
    is_tied = np.ones(len(rows[0]) - 1, np.bool_)
    for number in range(len(rows)):
        check_cancelled()
        keys = rows[number]
        if (is_tied & (keys[1:] < keys[:-1])).any():
            order = _order_within(is_tied, keys) if number else keys.argsort(kind="stable")
            rows[number:] = [column.take(order) for column in rows[number:]]
        is_tied &= rows[number][1:] == rows[number][:-1]
    return rows


def _order_within(is_tied: BoolArray, keys: NDArray[Any]) -> IntArray:
    """Return the order that sorts each group of tied rows by ``keys``."""
    groups = np.append(False, ~is_tied).astype(np.int64)
    groups.cumsum(out=groups)
    if keys.dtype.kind == "f" or int(keys.max()) - int(keys.min()) >= 1 << 32:
        return np.lexsort((keys, groups))
    groups <<= 32  # only a sort by one key gains from sorted stretches
    groups += keys  # an overflow here is undone by the next line
    groups -= int(keys.min())
    return groups.argsort(kind="stable")
