"""A transaction's updates of one property: a dict while all were small, and ``BlockPatches`` after a large one."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, TypeAlias

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    ConstantColumn,
    IntArray,
    ListColumn,
    TypedColumn,
    lift,
    with_packed,
)
from memoradb.core.columnar.list_columns import TypedLists
from memoradb.core.concurrency.pieces import paced
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.values import Value

from .. import invariants
from ..graph.bitmaps import bitmap_of, contained
from ..properties.blocks import LOOKED_UP_MAX, Block, Part, in_slot_order, spliced, split_layers
from ..properties.overwrites import replaced

UNSORTED_PARTS_MAX: Final = 256
"""Large updates after which they are sorted even if nothing reads them. Each savepoint keeps a list of them."""


class BlockPatches(Mapping[int, Value]):
    """New values by slot. From oldest to newest, they are in sorted layers, in unsorted parts, and in ``recent``."""

    def __init__(self, recent: dict[int, Value]) -> None:
        self.recent = recent
        """The small updates since the last large one."""
        self.in_blocks = BitMap()
        """The slots of the layers and parts."""
        self._layers: tuple[Block, ...] = ()
        self._unsorted: tuple[Part, ...] = ()
        self._unsorted_rows = 0

    def add(self, slots: IntArray, values: Column) -> Callable[[], None]:
        """Add a large update, and return the function that undoes it after all later ones."""
        before = self.recent, self._layers, self._unsorted, self._unsorted_rows
        added = bitmap_of(slots)
        added.update(self.recent)
        added -= self.in_blocks

        def take_back() -> None:
            self.recent, self._layers, self._unsorted, self._unsorted_rows = before
            self.in_blocks -= added
            if invariants.ENABLED:
                self._check_slots()

        unsorted = (*self._unsorted, *self._recent_parts(), (slots.copy(), _plain(values)))  # callers reuse arrays
        self._unsorted_rows += len(self.recent) + len(slots)
        self._unsorted = unsorted
        self.in_blocks |= added
        self.recent = {}
        # Sorting drops the overwritten values, which would otherwise pile up in a loop.
        if len(unsorted) > UNSORTED_PARTS_MAX or self._unsorted_rows > 2 * len(self.in_blocks):
            self._sorted_layers()
        if invariants.ENABLED:
            self._check_slots()
        return take_back

    def _check_slots(self) -> None:
        in_parts = BitMap()
        for layer in self._layers:
            in_parts |= layer.members
        for slots, _ in self._unsorted:
            in_parts |= bitmap_of(slots)
        assert in_parts == self.in_blocks, "in_blocks differs from the slots of the layers and parts"

    def _recent_parts(self) -> list[Part]:
        recent = self.recent
        if not recent:
            return []
        return [(np.fromiter(recent, np.int64, len(recent)), _lifted(with_packed(list(recent.values()))))]

    def _sorted_layers(self) -> tuple[Block, ...]:
        if self._unsorted:
            kept, joining = split_layers(self._layers, self._unsorted_rows)
            self._layers = (*kept, Block.of([*joining, *self._unsorted]))
            self._unsorted = ()
            self._unsorted_rows = 0
        return self._layers

    def with_blocks(self, column: Column, slots: IntArray) -> Column:
        """Return ``column``, the values of ``slots``, with all updates applied except the ``recent`` ones."""
        # A statement usually reads other slots than it has written, and then nothing needs sorting.
        if not self.in_blocks.intersect(bitmap_of(slots)):
            return column
        for layer in self._sorted_layers():
            column = spliced(column, *layer.find(slots))
        return _lifted(column)

    def latest(self) -> Part:
        """Return all slots in ascending order, and their last values."""
        older = [(layer.slots, layer.values) for layer in self._layers]
        slots, values = in_slot_order([*older, *self._unsorted, *self._recent_parts()])
        return slots, _lifted(values)

    def __contains__(self, slot: Any) -> bool:
        return slot in self.recent or slot in self.in_blocks

    def __getitem__(self, slot: int) -> Value:
        if slot not in self.recent and slot in self.in_blocks:
            for layer in reversed(self._sorted_layers()):
                if slot in layer.members:
                    return layer.item(slot)
        return self.recent[slot]

    def __iter__(self) -> Iterator[int]:
        return iter(patched_slots(self))

    def __len__(self) -> int:
        return len(patched_slots(self))

    def __bool__(self) -> bool:
        return bool(self.recent or self.in_blocks)


Patches: TypeAlias = dict[int, Value] | BlockPatches
"""The new value of each slot. A vector may be ``Packed``."""


def patched_slots(patches: Patches) -> BitMap:
    """Return the slots that have a new value, in a new bitmap."""
    return BitMap(patches) if isinstance(patches, dict) else patches.in_blocks | BitMap(patches.recent)


def has_any(patches: Patches, span: range) -> bool:
    """Return whether a slot of a range has a new value."""
    if isinstance(patches, dict):
        return not patches.keys().isdisjoint(span)
    return patches.in_blocks.range_cardinality(span.start, span.stop) > 0 or has_any(patches.recent, span)


def are_patched(slots: IntArray, patches: Patches) -> BoolArray:
    """Return a mask of the slots that have a new value."""
    if isinstance(patches, dict):
        return np.fromiter(map(patches.__contains__, paced(slots.tolist())), np.bool_, len(slots))
    return contained(slots, patches.in_blocks) | are_patched(slots, patches.recent)


def patched(column: Column, slots: IntArray, patches: Patches) -> Column:
    """Return ``column``, the values of ``slots``, with the updates applied."""
    if not isinstance(patches, dict) and len(slots) > LOOKED_UP_MAX:
        column = patches.with_blocks(column, slots)
        patches = patches.recent
        if not patches:
            return column
    own = {row: patches[slot] for row, slot in enumerate(slots.tolist()) if slot in patches}
    return _lifted(replaced(column, own)) if own else column


def _plain(values: Column) -> Column:
    """Return values as arrays, a list or a constant null. Other columns keep more alive, such as a dictionary."""
    if isinstance(values, TypedColumn | TemporalColumn | TypedLists):
        return values
    if isinstance(values, ConstantColumn):
        if values.value is None:
            return values
        if not isinstance(one := lift([values.value]), ListColumn):
            return one.take(np.zeros(len(values), np.int64))
    return ListColumn(list(values.values()))


def _lifted(column: Column) -> Column:
    return lift(column.items) if isinstance(column, ListColumn) else column
