"""The old values of a column's large overwrites, one block for each.

A snapshot that is hundreds of commits old would have to search hundreds of blocks. So the blocks after a position are
merged into layers, which are cached for the readers at that position. One writer and concurrent readers need no lock.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from operator import attrgetter
from typing import Final, TypeAlias

import numpy as np
from msgspec import Struct
from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.columnar.columns import ConstantColumn, IntArray
from memoradb.core.values import Value

from ..graph.bitmaps import bitmap_of, contained
from .blocks import Block, Part, split_layers

PATCHES_KEPT: Final = 4
"""Number of log positions whose patches and layers are cached for active readers."""

Chained: TypeAlias = Callable[[int], tuple[IntArray, IntArray]]
"""Returns the slots and positions of the column's small overwrites after a position, in write order."""

_DROPPED: Final = Block(np.zeros(0, np.int64), ConstantColumn(None, 0))
_POSITION: Final = attrgetter("position")
_ROWS_STOP: Final = attrgetter("rows_stop")


class _Record(Struct, frozen=True):
    """The values that a commit overwrote."""

    position: int
    block: Block
    rows_stop: int
    """The number of values in all records up to this one."""


class _Merged(Struct, frozen=True):
    """The blocks from a reader's position up to the record with ``rows_stop``. An earlier layer has older values."""

    rows_stop: int
    layers: tuple[Block, ...]


class OldBlocks:
    """The blocks of one column, oldest first."""

    def __init__(self) -> None:
        self._records: list[_Record] = []
        self._dropped = 0
        """The number of leading records that have lost their block."""
        self._merged: dict[int, _Merged] = {}
        self._searched = 0
        """The number of blocks that point reads have searched since the last merge."""

    @property
    def is_empty(self) -> bool:
        """Whether all blocks were dropped."""
        return self._dropped == len(self._records)

    def add(self, block: Block, position: int) -> None:
        """Append a block that is not empty."""
        rows = self._records[-1].rows_stop if self._records else 0
        self._records.append(_Record(position, block, rows + len(block)))

    def drop_oldest(self) -> None:
        """Drop the oldest block, and the layers that have its values."""
        oldest = self._records[self._dropped]
        self._records[self._dropped] = replace(oldest, block=_DROPPED)  # readers may be counting the records
        self._dropped += 1
        if 2 * self._dropped > len(self._records):
            self._records = self._records[self._dropped :]
            self._dropped = 0
        self._merged = {at: merged for at, merged in self._merged.copy().items() if at >= oldest.position}

    def since(self, position: int) -> BitMap:
        """Return the slots that were overwritten after ``position``."""
        return BitMap.union(BitMap(), *(record.block.members for record in self._unmerged(position, None)))

    def first(self, slot: int, position: int, chained: Chained) -> tuple[int, Value] | None:
        """Return the position and old value of the first overwrite of ``slot`` after ``position``, if there is one.

        A value from a layer, which precedes all small overwrites, has the reader's own position.
        """
        merged = self._merged.get(position)
        if merged is not None:
            for layer in merged.layers:
                if slot in layer.members:
                    return position, layer.item(slot)
        records = self._unmerged(position, merged)
        if len(records) > 1:
            # Merge once the searches have cost as much, since readers at many positions would evict each other.
            self._searched += len(records)
            if self._searched > records[-1].rows_stop - records[0].rows_stop + len(records[0].block):
                self.layers(position, chained)
        for record in records:
            if slot in record.block.members:
                return record.position, record.block.item(slot)
        return None

    def layers(self, position: int, chained: Chained) -> tuple[Block, ...]:
        """Return the values as of ``position`` that blocks have, without those that a small overwrite preceded."""
        merged = self._merged.get(position)
        layers = () if merged is None else merged.layers
        records = self._unmerged(position, merged)
        if not records:
            return layers
        parts = _unchained_parts(records, *chained(position))
        kept, joining = split_layers(layers, sum(len(slots) for slots, _ in parts))
        layers = (*kept, Block.of([*joining, *parts][::-1]))  # the oldest value of a slot comes last, and wins
        others = [entry for entry in self._merged.copy().items() if entry[0] != position]
        self._merged = {**dict(others[1 - PATCHES_KEPT :]), position: _Merged(records[-1].rows_stop, layers)}
        self._searched = 0
        return layers

    def _unmerged(self, position: int, merged: _Merged | None) -> list[_Record]:
        records = self._records
        if merged is None:
            return records[bisect_right(records, position, key=_POSITION) :]
        return records[bisect_right(records, merged.rows_stop, key=_ROWS_STOP) :]


def _unchained_parts(records: Sequence[_Record], chained: IntArray, positions: IntArray) -> list[Part]:
    """Return the values of each record, without the slots that are ``chained`` at an earlier position."""
    parts: list[Part] = []
    earlier = BitMap()
    start = 0
    for record in records:
        stop = int(positions.searchsorted(record.position))
        earlier |= bitmap_of(chained[start:stop])
        start = stop
        block = record.block
        if earlier.intersect(block.members):
            kept = np.flatnonzero(~contained(block.slots, earlier))
            parts.append((block.slots.take(kept), block.values.take(kept)))
        else:
            parts.append((block.slots, block.values))
    return parts
