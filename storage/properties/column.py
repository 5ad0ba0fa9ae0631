"""A property column: the values of one key for all nodes or all relationships, updated in place.

Readers take no locks. The writer records the old value before it changes the layout. Readers read the layout first and
the undo second, so they always find the old version of a value that is too new. Undo holds values by slot, so it stays
valid when a rebuild replaces the layout.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from types import NoneType
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, IntArray, ListColumn, RaggedColumn, packed_values
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.encoding.packed_vectors import PACKABLE, pack, unpacked
from memoradb.core.errors import CorruptionError
from memoradb.core.ram.footprint import bitmap_bytes
from memoradb.core.values import Value

from ..disk.section import ReadLater
from ..graph.bitmaps import bitmap_of
from .blocks import BLOCK_ROWS_MIN, Block
from .forms import CLASSES, PLAIN_FORMS, Form
from .key_index import BLOCK_BITS
from .layout import Layout, in_steps, is_dense, without_nulls
from .overwrites import Overwrites
from .row_map import NO_ROW
from .undo import Slots, UndoLog

if TYPE_CHECKING:
    from .stored import Stored

_PLAIN = tuple(PLAIN_FORMS.values())

UNDO_ROWS: Final = 2_048
"""Old values that are recorded or dropped between two checks. That takes about 2 ms."""


class Waste(Struct):
    """What a column has lost since it was last rebuilt."""

    rows: int = 0
    """Number of values that were removed, or whose elements were deleted."""
    bytes: int = 0
    """Size of the deleted elements' values outside arrays and dictionaries."""
    may_have_strings: bool = False
    """Whether a string, or the items of a list, may have lost their last use since the column was examined."""


class PropertyColumn(ReadLater):
    """The values of one property, indexed by slot. ``on_owners`` is told of slots that got a value."""

    def __init__(self, undo: UndoLog | None = None, on_owners: Callable[[IntArray], None] = lambda _: None) -> None:
        self.layout = Layout()
        self.owners = BitMap()
        """A superset of the slots at which any snapshot can read a value. Updated in place."""
        self.is_surveyed = True
        """False if the column's checkpoint names no owners, so that all its slots count as such."""
        self.overwrites = Overwrites()
        self.last_change = -1
        """Log position of the newest overwrite: a snapshot at or after it needs no undo."""
        self.waste = Waste()
        self.stored: Stored | None = None
        """The column in the latest or the running checkpoint. Every change resets it."""
        self._undo_log = UndoLog() if undo is None else undo
        self._on_owners = on_owners
        self._told_block = -1
        """A block of the key index in which the column is known to have an owner."""
        self._is_bulky = False
        """Whether a commit has found the values too large to rebuild. Later ones do not weigh them again."""
        self._written: BitMap | None = None
        """The slots that were written since a running rebuild began."""

    @property
    def form(self) -> Form:
        """The column's current physical representation."""
        return self.layout.values.form

    @property
    def needs_packing(self) -> bool:
        """Whether the column is a list from a checkpoint that was written before vectors were packed."""
        return not self.is_surveyed and self.layout.values.needs_packing

    @property
    def memory_bytes(self) -> int:
        """Memory used by the column, excluding what is file-backed or not loaded yet."""
        layout, owners = self.__dict__.get("layout"), self.__dict__.get("owners")
        found = bitmap_bytes(owners) if owners else 0
        return found if layout is None else found + layout.rows.memory_bytes + layout.values.memory_bytes

    # --- reading

    def gather(self, slots: IntArray, position: int) -> Column:
        """Return the values at ``slots`` as of log position ``position``."""
        column = self.layout.gather(slots)
        if self.last_change > position and self.overwrites:
            return self.overwrites.patched(column, slots, position)
        return column

    def item(self, slot: int, position: int) -> Value:
        """Return the value at ``slot`` as of log position ``position``."""
        layout = self.layout
        value = layout.values.newest(layout.rows.row(slot))
        return unpacked(self.overwrites.old(slot, position, value)) if self.last_change > position else value

    def reader(self, position: int, otherwise: Callable[[int], Value]) -> Callable[[int], Value]:
        """Return a function that reads unchanged values straight from a plain array, and others by ``otherwise``."""
        layout = self.layout
        base, width = layout.rows.base, min(layout.rows.width, layout.values.length)
        state = layout.values.state  # after the length, so that its arrays are at least as long
        if state.form not in _PLAIN:
            return otherwise
        data, is_present = state.data.item, state.present.item
        string = None if state.dictionary is None else state.dictionary.string

        def read(slot: int) -> Value:
            row = slot - base
            if 0 <= row < width and is_present(row):
                value = data(row)
                if self.last_change <= position:  # after the read, because the writer runs concurrently
                    return value if string is None else string(value)
            return otherwise(slot)

        return read

    def has_only(self, classes: frozenset[type], dimensions: int | None, position: int) -> bool:
        """Return whether the values as of ``position`` are known to satisfy a ``view.HasTypes``."""
        if not self.layout.values.has_only(classes, dimensions):
            return False
        old = self.overwrites.classes - {type(None)} if self.last_change > position else frozenset[type]()
        return not old or (dimensions is None and old <= classes)

    def newest(self, slot: int) -> Value:
        """Return the latest value at ``slot``, which may not be committed yet."""
        layout = self.layout
        return layout.values.newest(layout.rows.row(slot))

    # --- writing: one writer at a time

    def append(self, start: int, values: Column) -> None:
        """Write values to new slots from ``start`` on. No reader sees them yet, so no undo is recorded."""
        nulls = values.nulls()
        slots = np.arange(start, start + len(values)) if nulls is None else start + np.flatnonzero(~nulls)
        if not len(slots):
            return
        first, stop = slots.item(0), slots.item(-1) + 1
        self._own_all(slots, BitMap(range(first, stop)) if nulls is None else bitmap_of(slots))
        layout = self.layout
        if layout.covers(first, stop, len(self.owners)):
            trimmed = values if stop - first == len(values) else values.slice(first - start, stop - start)
            layout.values.append(first - layout.rows.base, trimmed)
        else:
            layout.write(slots, values if nulls is None else values.take(slots - start), len(self.owners))
            self._rebuild_if_filled()

    def append_one(self, slot: int, value: Value) -> None:
        """Write to a single slot that has no value, without undo. Fast path for the common case."""
        if value is None:
            return
        row = self._own(slot)
        layout = self.layout
        layout.values.append_one(row, value)
        if layout.rows.listed:
            self._rebuild_if_filled()

    def put(self, slot: int, value: Value, position: int) -> None:
        """Overwrite a slot that readers can see, recording its old value first."""
        layout = self.layout
        if layout.values.vectors is not None or (value.__class__ in PACKABLE and pack(value)):
            self.put_all(np.array([slot], np.int64), ListColumn([value]), position)
            return
        row = layout.rows.row(slot)
        old = layout.values.newest(row)
        self.overwrites.add(slot, old, position)
        self._undo_log.note(self, slot, old, position)
        self.last_change = position
        if old is None:
            self.append_one(slot, value)
            return
        if value is None:
            self.waste.rows += 1
        if old.__class__ is str or old.__class__ is list:
            self.waste.may_have_strings = True
        if self._written is not None:
            self._written.add(slot)
        self.stored = None
        layout.values.put(row, value)

    def put_all(self, slots: IntArray, values: Column, position: int) -> None:
        """Overwrite distinct slots that readers can see, recording their old values first."""
        # Vectors are copied one by one, since a block of them would keep their whole heap in use.
        if (
            len(slots) >= BLOCK_ROWS_MIN
            and self.layout.values.vectors is None
            and self.overwrites.takes_block(position)
        ):
            self._record_block(slots, position)
        else:
            self._record_each(slots, position)
        self.last_change = position
        self.overwrite(slots, values)

    def _record_block(self, slots: IntArray, position: int) -> None:
        ordered = np.sort(slots, kind="stable")  # which is linear if they ascend already
        old = self.layout.gather(ordered)
        if isinstance(old, RaggedColumn):  # it would keep all items in memory after a rebuild
            old = old.copied(np.arange(len(old)))
        block = Block(ordered, old)
        classes = map(type, old.items) if isinstance(old, ListColumn) else (CLASSES.get(self.form, NoneType), NoneType)
        self.overwrites.add_block(block, classes, position)
        self._undo_log.note_block(self, block.members, old, position)

    def _record_each(self, slots: IntArray, position: int) -> None:
        for start in range(0, len(slots), UNDO_ROWS):
            check_cancelled()
            part = slots[start : start + UNDO_ROWS]
            listed, old = part.tolist(), packed_values(self.layout.gather(part))
            self.overwrites.add_all(listed, old, position)
            self._undo_log.note_all(self, listed, old, position)

    def overwrite(self, slots: IntArray, values: Column) -> None:
        """Overwrite distinct slots without recording undo."""
        held = slots
        if (nulls := values.nulls()) is not None:
            held, removed = slots.compress(~nulls), bitmap_of(slots.compress(nulls)) & self.owners
            self.waste.rows += len(removed)
            if self._written is not None:
                self._written |= removed
        self.waste.may_have_strings |= self.form in (Form.STRING, Form.TYPED_LIST)
        self._own_all(held, bitmap_of(held))
        self.layout.write(slots, values, len(self.owners))
        self._rebuild_if_filled()

    def forget(self, slots: Slots, position: int) -> None:
        """Drop the undo of one write; called by the undo log."""
        if isinstance(slots, BitMap):
            self.overwrites.forget_block()
        else:
            self.overwrites.forget(slots, position)

    def _own(self, slot: int) -> int:
        """Prepare a write to one slot, and return its row. This may replace the layout."""
        self.stored = None
        self.owners.add(slot)
        if self._written is not None:
            self._written.add(slot)
        rows = self.layout.rows
        if slot >> BLOCK_BITS != self._told_block:
            self._own_all(np.array([slot], np.int64), BitMap((slot,)))
            self._told_block, rows = slot >> BLOCK_BITS, self.layout.rows
        row = slot - rows.base
        if row == rows.width and not rows.listed:
            rows.width += 1
        if 0 <= row < rows.width or self.layout.covers(slot, slot + 1, len(self.owners)):
            return row
        row = rows.row(slot)
        return rows.add(slot) if row == NO_ROW else row

    def _own_all(self, slots: IntArray, bitmap: BitMap) -> None:
        """Prepare a write of values to slots, which are given in both forms. The first values place the window."""
        self.stored = None
        self.owners |= bitmap
        self._on_owners(slots)
        if self._written is not None:
            self._written |= bitmap
        if not len(self.layout.rows):
            self.layout = Layout.of(bitmap)

    # --- rebuilding

    def disown(self, slots: BitMap) -> None:
        """Give up slots at which no snapshot can read a value. The next rebuild leaves them out. Writer only."""
        self.owners -= slots
        self.stored, self._told_block = None, -1

    def settle_lists(self) -> None:
        """Run ``Values.settle_lists``. Writer only."""
        if self.layout.values.settle_lists():
            self.stored = None

    def untype_lists(self) -> None:
        """Give typed lists the form that release 0.9.0 reads, unless the column is stored as it is. Writer only."""
        if self.stored is None or not (self.stored.sections or self.stored.small):
            self.layout.values.untype_lists()

    def is_filled(self, share: int) -> bool:
        """Return whether a window would suit the column, yet one in ``share`` of its values is listed."""
        owners = self.owners
        if not 0 < len(owners) <= share * self.layout.rows.listed:
            return False
        return is_dense(owners.max() + 1 - owners.min(), len(owners))

    def _rebuild_if_filled(self) -> None:
        # Not left to checkpoints, which a store in memory lacks. The column has doubled, which pays for the copy.
        if self._written is not None or self._is_bulky or self.needs_packing or not self.is_filled(2):
            return
        self._is_bulky = self.layout.is_bulky
        if not self._is_bulky:
            with suppress(CorruptionError):  # damage in other values must not fail a commit
                self.rebuild()

    def rebuild(
        self, rest: Callable[[], None] = lambda: None, lock: AbstractContextManager[object] | None = None
    ) -> None:
        """Copy the owners' values to a new layout. Given the writer ``lock``, writes may continue meanwhile."""
        lock = nullcontext() if lock is None else lock
        with self._watching(lock) as (old, owners, written):
            held = _holders(old, owners, rest) if self.waste.rows or not self.is_surveyed else owners
            new = Layout.of(held)
            for slots in in_steps(held, rest):
                new.fill(slots, old.gather(slots), old.values.form)
            with lock:
                count = held.union_cardinality(written)
                for slots in in_steps(written):
                    new.write(slots, self.layout.gather(slots), count)
                self.layout, self.waste = new, Waste()
                self._disown_empty(owners - held - written)

    def survey(self, rest: Callable[[], None], lock: AbstractContextManager[object]) -> None:
        """Find the true owners of a column that is not surveyed. Writes may continue meanwhile."""
        with self._watching(lock) as (layout, owners, written):
            held = _holders(layout, owners, rest)
            with lock:
                self._disown_empty(owners - held - written)

    @contextmanager
    def _watching(self, lock: AbstractContextManager[object]) -> Generator[tuple[Layout, BitMap, BitMap]]:
        """Yield the present layout and owners, and a bitmap that collects the slots written from now on."""
        with lock:
            self._written = BitMap()
            start = self.layout, self.owners.copy(), self._written
        try:
            yield start
        finally:
            with lock:
                self._written = None

    def _disown_empty(self, slots: BitMap) -> None:
        self.disown(slots - self.overwrites.slots())  # older snapshots still find values in the undo
        self.is_surveyed = True


def _holders(layout: Layout, owners: BitMap, rest: Callable[[], None]) -> BitMap:
    """Return the owners whose latest value is not null."""
    found = BitMap()
    for slots in in_steps(owners, rest):
        rows = layout.rows.rows(slots)
        if not layout.values.is_null_in(int(rows.min()), int(rows.max()) + 1):
            found |= bitmap_of(without_nulls(slots, layout.values.gather(rows))[0])
    return found
