"""The undo log, which decides how long overwritten property values stay available to snapshots.

The writer records (log position, old value) *before* it changes a column. Records are dropped as the oldest snapshot
advances. Beyond ``UNDO_BYTES_MAX`` or ``UNDO_AGE_MS_MAX`` the oldest are dropped even if still needed: ``horizon``
advances, and older snapshots fail with SnapshotTooOld. The writer never waits for readers.

The published state always stays readable, so the undo of unpublished commits may exceed the budget.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, TypeAlias

from pyroaring import BitMap

from memoradb.core.clock import Clock
from memoradb.core.columnar.columns import Column, ListColumn, RaggedColumn, StringColumn
from memoradb.core.concurrency.pieces import spend
from memoradb.core.limits import UNDO_AGE_MS_MAX, UNDO_BYTES_MAX
from memoradb.core.ram.footprint import column_bytes, stored_values_bytes, value_bytes
from memoradb.core.values import Value

from .dictionary import StringDictionary

if TYPE_CHECKING:
    from .column import PropertyColumn

RECORD_BYTES = 300
"""Overhead of one slot's undo record: two tuples, a list, and entries in a dict and in arrays."""

BLOCK_BYTES = 1_000
"""Overhead of a block: its objects, and the headers of its arrays and bitmap."""

Slots: TypeAlias = Sequence[int] | BitMap
"""The slots that one write changed. A block has a bitmap."""

_PLAIN = frozenset((int, float, bool, type(None)))


def _size(old: Value) -> int:
    return RECORD_BYTES + value_bytes(old, stored=True)


def block_bytes(old: Column) -> int:
    """Estimate the memory that some old values and their slots keep in use."""
    size = BLOCK_BYTES + 10 * len(old)  # each slot is in an array and in a bitmap
    if isinstance(old, ListColumn):
        return size + 8 * len(old) + stored_values_bytes(old.items)
    strings = old.spans()[0] if isinstance(old, RaggedColumn) else old
    if isinstance(strings, StringColumn) and isinstance(dictionary := strings.dictionary, StringDictionary):
        # The strings outlive a rebuild of their column.
        size += dictionary.memory_bytes * min(len(strings), len(dictionary)) // max(1, len(dictionary))
    return size + column_bytes(old)


class UndoLog:
    """All undo records of one store, oldest first. Single writer; readers access only ``horizon``."""

    def __init__(
        self, bytes_max: int = UNDO_BYTES_MAX, clock: Clock | None = None, age_ms_max: int = UNDO_AGE_MS_MAX
    ) -> None:
        self.horizon = -1
        """Snapshots below this position may lack undo."""
        self.published = -1
        """Log position of the published snapshot, whose undo is always kept. -1 if not set."""
        self.clock = clock
        """The clock for the age limit. None disables that limit."""
        self._bytes_max = bytes_max
        self._age_ns_max = age_ms_max * 1_000_000
        self._bytes = self._count = 0
        self._records: deque[tuple[int, PropertyColumn | None, Slots, int]] = deque()
        """(position, column or None for an index, slots, bytes), oldest first."""
        self._ages: deque[tuple[int, int]] = deque()
        """(monotonic time, position of the latest record), sampled at each age check."""

    def __len__(self) -> int:
        """Return the number of old values retained."""
        return self._count

    @property
    def bytes(self) -> int:
        """Estimated memory use of the undo records."""
        return self._bytes

    def note(self, column: PropertyColumn, slot: int, old: Value, position: int) -> None:
        """Register the undo record that ``column`` created for ``slot``. Call this before the write."""
        self._add(position, column, (slot,), _size(old))

    def note_all(self, column: PropertyColumn, slots: Sequence[int], old: Sequence[Value], position: int) -> None:
        """Register the undo records of a bulk write. Call this before the write."""
        plain = _PLAIN.issuperset(map(type, old))
        self._add(position, column, slots, RECORD_BYTES * len(old) if plain else sum(map(_size, old)))

    def note_block(self, column: PropertyColumn, slots: BitMap, old: Column, position: int) -> None:
        """Register a block of old values. Call this before the write."""
        self._add(position, column, slots, block_bytes(old))

    def note_index_entries(self, size: int, position: int) -> None:
        """Count the bytes that an index keeps for readers before ``position``, until it is pruned at the horizon."""
        self._add(position, None, (), size)

    def _add(self, position: int, column: PropertyColumn | None, slots: Slots, size: int) -> None:
        self._records.append((position, column, slots, size))
        self._count += len(slots)
        self._bytes += size
        if self._bytes > self._bytes_max:
            self._shrink()

    def since(self, position: int) -> Iterator[tuple[int, PropertyColumn, Slots]]:
        """Yield (position, column, slots) of the writes after ``position >= horizon``, newest first. Writer only."""
        for at, column, slots, _ in reversed(self._records):
            if at <= position:
                return
            if column is not None:
                yield at, column, slots

    def prune(self, oldest: int | None) -> None:
        """Drop the records up to position ``oldest`` (all if None), then enforce the size and age limits."""
        records = self._records
        while records and (oldest is None or records[0][0] <= oldest):
            slots = records[0][2]
            # Dropping an old value, or a whole block, costs about as much as four cheap items.
            spend(4 if isinstance(slots, BitMap) else 4 * len(slots))
            self._drop()
        self._shrink()
        if self.clock is not None:
            self._forget_old(self.clock.monotonic_ns())

    def _shrink(self) -> None:
        """Drop the oldest records until the budget is met, except those the published snapshot needs."""
        records = self._records
        while records and self._bytes > self._bytes_max and (records[0][0] <= self.published or self.published < 0):
            self.horizon = max(self.horizon, records[0][0])  # advance first: readers check it after reading
            self._drop()

    def _forget_old(self, now: int) -> None:
        """Drop records past the age limit. Ages are only as precise as the interval between calls."""
        records, ages = self._records, self._ages
        aged = -1
        while ages and now - ages[0][0] > self._age_ns_max:
            aged = ages.popleft()[1]
        if self.published >= 0:
            aged = min(aged, self.published)
        if records and records[0][0] <= aged:
            self.horizon = max(self.horizon, aged)
            while records and records[0][0] <= aged:
                self._drop()
        if records:
            ages.append((now, records[-1][0]))

    def _drop(self) -> None:
        position, column, slots, size = self._records.popleft()
        if column is not None:
            column.forget(slots, position)
        self._count -= len(slots)
        self._bytes -= size
