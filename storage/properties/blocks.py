"""Many values of one property as a *block*: distinct slots in ascending order, and a column.

A large update has this form in its transaction, in its changeset and in its undo record, so it makes no Python object
for each value. Blocks may overlap. A reader combines them into a few *layers*, each more than twice as long as the
next, so that each value is copied a logarithmic number of times.

An update is large from 256 values. Smaller ones, and those of vectors, use dictionaries.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, concat
from memoradb.core.numeric.arrays import is_run
from memoradb.core.values import Value

from ..graph.bitmaps import bitmap_of
from ..merge_policy import VALUES

BLOCK_ROWS_MIN: Final = 256
"""Minimum values of a block. Fewer are kept one by one, which is faster to read."""

LOOKED_UP_MAX: Final = 63
"""Maximum slots that a read looks up one by one instead of with NumPy."""

CELLS_PER_SEARCH: Final = 16
"""Cells of a table of places that can be filled in the time of one binary search."""

Part: TypeAlias = tuple[IntArray, Column]
"""Slots in any order, and their values."""


class Block:
    """Values by slot. It never changes, so any thread may read it."""

    def __init__(self, slots: IntArray, values: Column) -> None:
        self.slots = slots
        self.values = values
        self.members = bitmap_of(slots)
        self._searches = 0

    @staticmethod
    def of(parts: Sequence[Part]) -> Block:
        """Join and sort some parts. Of several values for one slot, the last wins."""
        return Block(*in_slot_order(parts))

    def __len__(self) -> int:
        return len(self.slots)

    def item(self, slot: int) -> Value:
        """Return the value of a slot that is among the ``members``."""
        return self.values.item(self.members.rank(slot) - 1)

    def find(self, slots: IntArray) -> tuple[IntArray, Column]:
        """Return the positions in ``slots`` for which the block has a value, and a copy of those values."""
        own = self.slots
        if not len(own) or not len(slots):
            return own[:0], self.values.take(own[:0])
        if is_run(slots):
            first = slots.item(0)
            start, stop = own.searchsorted((first, first + len(slots))).tolist()
            return own[start:stop] - first, self.values.take(np.arange(start, stop))
        # Build the table once the searches have cost as much, because a few values may span all slots.
        self._searches += len(slots)
        if self._searches * CELLS_PER_SEARCH > own.item(-1) - own.item(0):
            places = self._places.take(slots - (own.item(0) - 1), mode="clip")
            rows = np.flatnonzero(places >= 0)
        else:
            places = own.searchsorted(slots)
            rows = np.flatnonzero(own.take(places, mode="clip") == slots)
        return rows, self.values.take(places.take(rows).astype(np.int64, copy=False))

    @cached_property
    def _places(self) -> NDArray[np.int32]:
        """The row or -1 of each slot from the one before the first to the one after the last."""
        offsets = self.slots - (self.slots.item(0) - 1)
        places = np.full(offsets.item(-1) + 2, -1, np.int32)
        places[offsets] = np.arange(len(offsets), dtype=np.int32)
        return places


def in_slot_order(parts: Sequence[Part]) -> Part:
    """Return the distinct slots of some parts in ascending order, each with its last value.

    >>> from memoradb.core.columnar.columns import lift
    >>> in_slot_order([(np.array([7, 2]), lift([1, 2])), (np.array([7]), lift([3]))])
    (array([2, 7]), TypedColumn(INTEGER, [2, 3]))
    """
    slots = parts[0][0] if len(parts) == 1 else np.concatenate([slots for slots, _ in parts])
    columns = [values for _, values in parts]
    if all(type(column) is ConstantColumn and column.value is None for column in columns):
        values = ConstantColumn(None, len(slots))
    else:
        values = concat(columns)
    if (slots[1:] > slots[:-1]).all():
        return slots, values
    order = slots.argsort(kind="stable")
    is_last = np.append(np.diff(slots.take(order)) != 0, True)
    order = order.compress(is_last)
    return slots.take(order), values.take(order)


def split_layers(layers: Sequence[Block], rows: int) -> tuple[tuple[Block, ...], list[Part]]:
    """Return the layers that stay when ``rows`` newer values arrive, and the parts that are joined with those."""
    kept = len(layers) - VALUES.joining([len(layer) for layer in reversed(layers)], rows)
    return tuple(layers[:kept]), [(layer.slots, layer.values) for layer in layers[kept:]]


def spliced(column: Column, rows: IntArray, values: Column) -> Column:
    """Return ``column`` with ``values`` at the distinct, ascending ``rows``. The original stays unchanged."""
    if len(rows) == len(column):
        return values
    if not len(rows):
        return column
    sources = np.arange(len(column))
    sources[rows] = np.arange(len(column), len(column) + len(rows))
    return concat([column, values]).take(sources)
