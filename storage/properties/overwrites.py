"""The old versions of a column's values, for readers on older snapshots.

Point reads follow a per-slot version chain. Batch reads use a *patch*: the values, as of one log position, of all slots
overwritten since. Patches are cached, so scanning an old snapshot costs one extra array access per row rather than a
dict lookup. Old vectors are kept as ``Packed``.

A large write records one block instead (``old_blocks``). For a reader, the first overwrite of a slot after its position
counts, whether that is in a chain or in a block. If both have the same position, the block came first.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections.abc import Iterable, Sequence
from itertools import repeat
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import (
    BoolArray,
    Column,
    IntArray,
    StringColumn,
    TypedColumn,
    lift,
    with_packed,
)
from memoradb.core.columnar.vector_columns import VectorColumn, vector_column
from memoradb.core.encoding.packed_vectors import Packed
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct, is_run, slots_of
from memoradb.core.temporal.columns import TemporalColumn, with_zones
from memoradb.core.values import Value

from ..graph.bitmaps import bitmap_of
from .blocks import LOOKED_UP_MAX, Block, spliced
from .old_blocks import PATCHES_KEPT, OldBlocks

TAIL_MIN: Final = 256
"""Minimum number of newer overwrites, resolved one at a time, before a patch is rebuilt."""

_UNCHANGED: Final[Any] = object()
"""Stands for a current value."""


class _Patch(Struct, frozen=True):
    """The old values of the slots that were overwritten after a position, up to the ``upto``-th overwrite."""

    upto: int
    place: NDArray[np.int32]
    """Maps each slot to its index in ``values``, or -1. The final -1 stands for all higher slots."""
    values: Column


class Overwrites:
    """The version chains of one column. Single writer; readers consult them after reading the column."""

    def __init__(self) -> None:
        self.by_slot: dict[int, tuple[tuple[int, Value], ...]] = {}
        """Per slot, (position of the overwrite, previous value), oldest first. Lists would cause full collections."""
        self.classes = frozenset[type]()
        """A superset of the classes of those values."""
        self._log = (0, array("q"), array("q"))
        """(number of entries trimmed, slots, positions) of the overwrites, in write order."""
        self._dropped = 0
        self._patches: dict[int, _Patch] = {}
        self._blocks: OldBlocks | None = None
        """The large overwrites, if there are any."""

    def __bool__(self) -> bool:
        return bool(self.by_slot) or self._blocks is not None

    def takes_block(self, position: int) -> bool:
        """Return whether a block may be added, which it must be before any chain of the same commit."""
        positions = self._log[2]
        return not positions or positions[-1] < position

    def add_block(self, block: Block, classes: Iterable[type], position: int) -> None:
        """Record a block of old values, which have some of ``classes``, before they are overwritten at ``position``."""
        self.classes = self.classes.union(classes)
        if self._blocks is None:
            self._blocks = OldBlocks()
        self._blocks.add(block, position)

    def forget_block(self) -> None:
        """Drop the oldest block."""
        assert self._blocks is not None
        self._blocks.drop_oldest()
        if self._blocks.is_empty:
            self._blocks = None
        if not self:
            self.classes = frozenset()

    def add(self, slot: int, value: Value, position: int) -> None:
        """Record the old ``value`` of ``slot`` before it is overwritten at ``position``."""
        if value.__class__ not in self.classes:
            self.classes |= {value.__class__}
        self.by_slot[slot] = (*self.by_slot.get(slot, ()), (position, value))
        _, slots, positions = self._log
        slots.append(slot)
        positions.append(position)

    def add_all(self, slots: Sequence[int], values: Sequence[Value], position: int) -> None:
        """Record the old values of distinct slots before they are overwritten at ``position``."""
        by_slot = self.by_slot
        self.classes = self.classes.union(map(type, values))
        changes = list(zip(repeat(position), values))
        if by_slot.keys().isdisjoint(slots):
            by_slot.update(zip(slots, [(change,) for change in changes], strict=True))
        else:
            for slot, change in zip(slots, changes, strict=True):
                by_slot[slot] = (*by_slot.get(slot, ()), change)
        _, logged, positions = self._log
        logged.extend(slots)
        positions.extend(repeat(position, len(slots)))

    def forget(self, slots: Sequence[int], position: int) -> None:
        """Drop the versions of ``slots`` overwritten up to ``position``. Calls must follow write order."""
        by_slot = self.by_slot
        for slot in slots:
            changes = by_slot.get(slot)
            if changes is not None:
                if changes[-1][0] <= position:
                    del by_slot[slot]
                else:
                    by_slot[slot] = tuple([change for change in changes if change[0] > position])
        if not by_slot and self._blocks is None:
            self.classes = frozenset()
        self._dropped += len(slots)
        dropped, logged, positions = self._log
        done = self._dropped - dropped
        if done >= 1024 and done * 2 > len(logged):
            self._log = (self._dropped, logged[done:], positions[done:])
            self._patches = {}

    def old(self, slot: int, position: int, value: Value) -> Value:
        """Return the value of ``slot`` as of ``position``, given its current ``value``."""
        chained = None
        for change in self.by_slot.get(slot, ()):
            if change[0] > position:
                chained = change
                break
        blocks = self._blocks
        if blocks is not None and (in_block := blocks.first(slot, position, self._chained_after)) is not None:
            # Look again, because the writer may have extended the chain and then added this block meanwhile.
            chained = chained or (self._first(slot, position) if self.by_slot else None)
            if chained is None or in_block[0] <= chained[0]:
                return in_block[1]
        return value if chained is None else chained[1]

    def since(self, position: int) -> IntArray:
        """Return the sorted slots that were overwritten after ``position``."""
        chained = self._chained_after(position)[0]
        blocks = self._blocks
        return distinct(chained) if blocks is None else slots_of(bitmap_of(chained) | blocks.since(position))

    def slots(self) -> BitMap:
        """Return the slots that have an old version. Writer only."""
        chained = BitMap(self.by_slot)
        return chained if self._blocks is None else chained | self._blocks.since(-1)

    def _chained_after(self, position: int) -> tuple[IntArray, IntArray]:
        """Return the slots and positions of the overwrites in the chains after ``position``, in write order."""
        _, slots, positions = self._log
        stop = len(positions)  # the writer appends the position last
        start = bisect_right(positions, position, 0, stop)
        return np.array(slots[start:stop], np.int64), np.array(positions[start:stop], np.int64)

    # --- columns

    def patched(self, column: Column, slots: IntArray, position: int) -> Column:
        """Roll ``column``, the current values of ``slots``, back to ``position``. May modify it in place."""
        if len(slots) <= LOOKED_UP_MAX:
            if self._blocks is None:
                items = self._items(enumerate(slots.tolist()), position)
                if self._blocks is None:  # otherwise a new block may precede those versions
                    return replaced(column, items)
            olds = [self.old(slot, position, _UNCHANGED) for slot in slots.tolist()]
            return replaced(column, {row: old for row, old in enumerate(olds) if old is not _UNCHANGED})
        if self.by_slot:
            column = self._unchained(column, slots, position)
        # Read the blocks last. Their layers have only values that precede those of the chains.
        if (blocks := self._blocks) is not None:
            for layer in reversed(blocks.layers(position, self._chained_after)):
                rows, values = layer.find(slots)
                if len(rows):
                    column = values if len(rows) == len(slots) else _merged(column, rows, values)
        return column

    def _unchained(self, column: Column, slots: IntArray, position: int) -> Column:
        patch = self._patch(position)
        place = patch.place
        if is_run(slots):
            found = place[slots.item(0) : slots.item(-1) + 1]  # slots beyond the array were not overwritten
        else:
            found = place.take(slots, mode="clip")  # higher slots clip to the final -1
        rows = (found >= 0).nonzero()[0]
        if len(rows):
            column = _merged(column, rows, patch.values.take(found.take(rows).astype(np.int64)))
        tail = self._tail(patch.upto)
        if len(tail):
            rows = np.flatnonzero(is_in(slots, tail))
            column = replaced(column, self._items(zip(rows.tolist(), slots.take(rows).tolist(), strict=True), position))
        return column

    def _items(self, rows: Iterable[tuple[int, int]], position: int) -> dict[int, Value]:
        found: dict[int, Value] = {}
        by_slot = self.by_slot
        for row, slot in rows:
            for at, before in by_slot.get(slot, ()):
                if at > position:
                    found[row] = before
                    break
        return found

    def _tail(self, upto: int) -> IntArray:
        dropped, slots, _ = self._log
        return np.array(slots[max(0, upto - dropped) :], np.int64)

    def _patch(self, position: int) -> _Patch:
        known = self._patches.get(position)
        dropped, _, positions = self._log
        # Count first, and only the entries that have their position, so that concurrent overwrites fall into the tail.
        upto = dropped + len(positions)
        if known is not None and upto - known.upto <= max(TAIL_MIN, len(known.values) // 8):
            return known
        overwritten = distinct(self._chained_after(position)[0]).tolist()
        before = [(slot, at) for slot in overwritten if (at := self._first(slot, position)) is not None]
        place = np.full(before[-1][0] + 2 if before else 1, -1, np.int32)
        place[[slot for slot, _ in before]] = np.arange(len(before))
        values = [value for _, (_, value) in before]
        made = _Patch(upto, place, vector_column(values) if Packed in map(type, values) else lift(values))
        self._patches = {**dict(list(self._patches.items())[1 - PATCHES_KEPT :]), position: made}
        return made

    def _first(self, slot: int, position: int) -> tuple[int, Value] | None:
        return next((change for change in self.by_slot.get(slot, ()) if change[0] > position), None)


def _merged(column: Column, rows: IntArray, values: Column) -> Column:
    """Write ``values`` to ``rows`` of ``column``, in place if their types match, and return the result."""
    if isinstance(column, TypedColumn) and isinstance(values, TypedColumn) and column.kind == values.kind:
        data = column.data
        data[rows] = values.data
        return TypedColumn(column.kind, data, _mask(column.mask, values.mask, rows, len(data)))
    if isinstance(column, StringColumn):
        if isinstance(values, StringColumn) and values.dictionary is column.dictionary:
            column.codes[rows] = values.codes
            return column
        strings = values.values()
        if all(v is None or type(v) is str for v in strings):
            find = column.dictionary.code
            codes = np.array([-2 if v is None else find(v) for v in strings], np.int32)
            if not (codes == -1).any():
                column.codes[rows] = np.where(codes == -2, -1, codes)
                return column
    if isinstance(column, TemporalColumn) and isinstance(values, TemporalColumn) and column.kind == values.kind:
        old = values.arrays if column.zones is None else with_zones(values, column.zones)
        for array_, new in zip(column.arrays, old, strict=True):
            array_[rows] = new
        return TemporalColumn(
            column.kind, column.arrays, column.zones, _mask(column.mask, values.mask, rows, len(column))
        )
    return spliced(column, rows, values)


def _mask(mask: BoolArray | None, new: BoolArray | None, rows: IntArray, length: int) -> BoolArray | None:
    if mask is None and new is None:
        return None
    merged = np.zeros(length, np.bool_) if mask is None else mask
    merged[rows] = False if new is None else new
    return merged if merged.any() else None


def replaced(column: Column, items: dict[int, Value]) -> Column:
    """Return ``column`` with the rows in ``items`` replaced, leaving the original unchanged."""
    if not items:
        return column
    if isinstance(column, VectorColumn):
        return column.replaced(np.array(list(items), np.int64), list(items.values()))
    values = list(column.values())
    for i, value in items.items():
        values[i] = value
    return with_packed(values)
