"""Range and unique indexes on one key: sorted runs for bulk data and a dictionary for everything else.

Numbers, booleans, strings and dates added in bulk go into sorted arrays (``frozen``), with tombstones for removals.
Other entries go into a dictionary from equivalence key to slots (``postings``).

The index reflects the latest state, and keeps removed entries with their log position for older readers. A reader whose
snapshot precedes ``last_change`` must recheck the candidates against its own values, so the writer advances
``last_change`` before it modifies anything.
"""

from __future__ import annotations

import bisect
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from itertools import repeat
from operator import attrgetter
from typing import Any

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import (
    Column,
    ConstantColumn,
    IntArray,
    Kind,
    ListColumn,
    StringColumn,
    TypedColumn,
    lift,
)
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import distinct
from memoradb.core.ram.footprint import NUMBER_BYTES
from memoradb.core.semantics import equivalence_key, is_equal_to_itself, order_key
from memoradb.core.temporal.columns import KINDS
from memoradb.core.values import Value

from ..graph.bitmaps import below, bitmap_of
from ..properties.blocks import BLOCK_ROWS_MIN
from ..view import IndexDefinition, RangeBound
from .condition import Condition, Keys, between
from .entries import Entries
from .frozen import FROZEN_ROWS_MIN, RESORTED_PART, TOGETHER_MIN, Frozen, Run, StringRun, run_of
from .interval import Interval, earliest
from .ordered import SLOT_BYTES, OrderedIndex
from .postings import Held, Postings, listed, pairs_of
from .rebuilt import REMOVAL_BYTES
from .reclaiming import Reclaiming
from .segments import Source
from .stored_runs import STORED_RUN_ROWS_MIN, loaded_runs

GROUP_ROWS_MIN = 64
"""Minimum rows for which an insertion groups equal values first and handles each value once."""

GONE_MIN = 1_024
"""Tombstones from which a commit compacts the runs. Fewer slow no read down, and are left to ``reclaim``."""

_UNIQUE_KINDS = frozenset((int, str, *KINDS))
"""Types that have no special cases such as NaN or 1 = 1.0."""

_OWN_KEYS = frozenset((int, str))
"""Types of values that are their own equivalence keys."""


class _Removal(Struct, frozen=True, gc=False):
    """An entry that was removed at a log position."""

    position: int
    key: Any
    value: Value
    slot: int


class _RemovedBlock:
    """Many entries that were removed at a log position. The undo log counts their memory."""

    def __init__(self, definition: IndexDefinition, position: int, entries: Entries, slots: BitMap) -> None:
        self._definition = definition
        self._entries = entries
        self.position = position
        self.slots = slots

    @cached_property
    def index(self) -> RangeIndex:
        """An index of the entries. Most commits have no older reader, and never need it."""
        index = RangeIndex(self._definition)
        index.add(self._entries.slots, self._entries.values, 0)
        return index


class RangeIndex(OrderedIndex):
    """A range index on one label and one key. Supports one writer and concurrent readers.

    Null is not indexed. NaN is, for scans in order, but no seek or range finds it. ``removals`` lists the existing
    elements that entered the index, and ``_removed`` and ``_removed_blocks`` the entries that left it.
    """

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition)
        self._frozen = Frozen()
        self._entries = Postings(order_key)
        self._removed: list[_Removal] = []
        self._removed_blocks: list[_RemovedBlock] = []
        self._members = BitMap()

    def __len__(self) -> int:
        return self.size[1]

    @property
    def size(self) -> tuple[int, int]:
        """The number of (elements, distinct values). A value in both a run and the dictionary counts twice."""
        self.settle()
        return len(self._members), len(self._entries.held) + sum(run.distinct for run in self._frozen.runs)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, excluding strings, which are shared with the column."""
        runs, gone = self._frozen.runs, self._frozen.gone
        others = NUMBER_BYTES * max(0, len(self._members) - sum(map(len, runs))) + self._entries.memory_bytes
        removed = super().memory_bytes + REMOVAL_BYTES * len(self._removed) + (gone.__sizeof__() if gone else 0)
        return sum(run.memory_bytes for run in runs) + others + removed

    @property
    def unsaved_bytes(self) -> int:
        return SLOT_BYTES * self.segments.lacking(len(self._members))

    # --- changes

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        if len(slots) >= FROZEN_ROWS_MIN:
            self._add_many(slots, values[0])
            return
        if self._add_distinct(slots.tolist(), values[0].values()):
            return
        self._add_some(slots, values)

    def _add_many(self, slots: IntArray, column: Column) -> None:
        """Add a large batch, using runs for the types that support them."""
        if isinstance(column, ConstantColumn):
            if column.value is not None:
                self._insert_all(column.value, slots.tolist())
        elif not isinstance(column, ListColumn):
            if not self._freeze(slots, column):
                self._add_some(slots, [column])
        else:
            by_type: dict[type, list[int]] = {}
            for row, value in enumerate(checked(column.items)):
                by_type.setdefault(type(value), []).append(row)
            by_type.pop(type(None), None)
            for rows in by_type.values():
                # Runs need typed columns, so lift the values of each type separately.
                alike = lift([column.items[row] for row in rows])
                part = slots.take(np.array(rows, np.int64))
                if not self._freeze(part, alike):
                    self._add_some(part, [alike])

    def _freeze(self, slots: IntArray, column: Column) -> bool:
        """Try to store the values as a new run; return whether that succeeded."""
        if (added := self.add_run(slots, [column])) is None:
            return False
        self.note_members(bitmap_of(added))
        self._add_nans(slots, column)
        return True

    def add_run(self, slots: IntArray, values: Sequence[Column]) -> NDArray[Any] | None:
        if len(slots) < FROZEN_ROWS_MIN:
            return None
        # Tombstones apply to all runs, so one for an earlier entry would hide the new one.
        if int(slots.min()) < self._frozen.top and self._frozen.gone.intersect(bitmap_of(slots)):
            return None
        run = run_of(slots, values[0])
        if run is None or (frozen := self._frozen.with_run(run)) is None:
            return None
        self._frozen = frozen
        return run.slots

    def add_stored_runs(self, source: Source) -> BitMap:
        self._frozen, members = loaded_runs(self.segments.runs, source)
        self.note_members(members)
        source.pending -= members
        return self._frozen.gone

    def large_runs(self) -> list[Run]:
        """Return the runs that a checkpoint stores. Writer only."""
        return [run for run in self._frozen.runs if len(run) >= STORED_RUN_ROWS_MIN]

    def note_members(self, slots: BitMap) -> None:
        self._members |= slots

    def in_order(self, slots: IntArray, values: Sequence[Column]) -> NDArray[Any] | None:
        run = run_of(slots, values[0])
        return None if run is None else run.slots

    def _add_nans(self, slots: IntArray, column: Column) -> None:
        """Add the NaNs of a typed column, which runs and groups leave out."""
        if isinstance(column, TypedColumn) and column.kind is Kind.FLOAT:
            is_nan = np.isnan(column.data) if column.mask is None else np.isnan(column.data) & ~column.mask
            if is_nan.any():
                self._insert_all(np.nan, slots.compress(is_nan).tolist())

    def _add_some(self, slots: IntArray, values: Sequence[Column]) -> None:
        groups = _grouped(slots, values[0]) if len(slots) >= GROUP_ROWS_MIN else None
        if groups is not None:
            for value, found in groups:
                self._insert_all(value, found)
            self._add_nans(slots, values[0])
            return
        for slot, value in zip(checked(slots.tolist()), values[0].values(), strict=True):
            self.add_one(slot, value)

    def add_one(self, slot: int, value: Value) -> None:
        """Add one element, unless its value is null."""
        if value is not None:
            key = value if value.__class__ is int or value.__class__ is str else equivalence_key(value)
            self._entries.add(key, value, [slot])
            self._members.add(slot)

    def _add_distinct(self, slots: list[int], values: list[Value]) -> bool:
        """Fast path for new and distinct values; return whether it applied."""
        kinds = set(map(type, values))
        if not kinds <= _UNIQUE_KINDS:
            return False
        keys = values if kinds <= _OWN_KEYS else list(map(equivalence_key, values))
        if not self._entries.add_distinct(keys, values, slots):
            return False
        self._members.update(slots)
        return True

    def _insert_all(self, value: Value, slots: list[int]) -> None:
        """Insert ascending ``slots`` that all have ``value``."""
        self._entries.add(equivalence_key(value), value, slots)
        self._members.update(slots)

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        self.note_change(slot, position)
        if old is None or old[0] is None:
            self.removals.note(slot, position)
        else:
            self._remove(slot, old[0], position)
        if new is not None:
            self.add_one(slot, new[0])

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        changed = self.note_changes(old, new, position)
        leaving = bitmap_of(old.slots)
        self.removals.note_all(changed - leaving, position)
        self._keep_removed(old, leaving, position)
        self._members -= leaving
        if not self._members:
            self._frozen = Frozen()
            self._entries = Postings(order_key)
        elif leaving:
            if self._entries.held:
                self._entries.remove_all(_keys(old.values[0].values()), leaving)
            self._frozen.gone.update(below(leaving, self._frozen.top))
            self._settle_runs()
        if len(new) >= FROZEN_ROWS_MIN and len(new) * RESORTED_PART > len(self._members):
            self._frozen = self._frozen.settled()  # a slot can join a new run only once it has no tombstone
        if len(new):
            self.add(new.slots, new.values, position)

    def _keep_removed(self, old: Entries, slots: BitMap, position: int) -> None:
        if len(old) >= BLOCK_ROWS_MIN:
            self._removed_blocks.append(_RemovedBlock(self.definition, position, old, slots))
            return
        values = old.values[0].values()
        self._removed += map(_Removal, repeat(position), _keys(values), values, old.slots.tolist())

    def _settle_runs(self) -> None:
        """Compact the runs if they have too many tombstones."""
        if len(self._frozen.gone) >= GONE_MIN and self._frozen.is_wasteful:
            self._frozen = self._frozen.settled()

    def _remove(self, slot: int, value: Value, position: int) -> None:
        key = equivalence_key(value)
        self._removed.append(_Removal(position, key, value, slot))
        self._members.discard(slot)
        self._entries.remove(key, slot)
        if slot < self._frozen.top:
            self._frozen.gone.add(slot)  # safe, since a slot occurs at most once in the runs
            self._settle_runs()

    def prune(self, oldest: int | None) -> None:
        self.removals.prune(oldest)
        if self._removed:
            self._removed = [] if oldest is None else self._removed_since(oldest)
        if self._removed_blocks:
            self._removed_blocks = [] if oldest is None else self._blocks_since(oldest)
        if self._entries.is_wasteful:
            self._entries = self._entries.compacted()

    def reclaim(self, reclaiming: Reclaiming) -> bool:
        """Compact the runs, and move strings to their column's new dictionary, so that the old one is freed."""
        with reclaiming.lock:
            if self._frozen.is_wasteful:
                self._frozen = self._frozen.settled()
            source = reclaiming.source(self.definition)
            dictionaries = (run.dictionary for run in self._frozen.runs if isinstance(run, StringRun))
            if not source.has_replaced([next(dictionaries, None)]):  # all runs have the same
                return super().reclaim(reclaiming)
            old = self._frozen = self._frozen.settled()
        strings = [run for run in old.runs if isinstance(run, StringRun)]
        if strings:
            self._recode(old, strings, source, reclaiming)
        return super().reclaim(reclaiming)

    def _recode(self, old: Frozen, strings: list[StringRun], source: Source, reclaiming: Reclaiming) -> None:
        slots = np.concatenate([run.slots for run in strings], dtype=np.int64)
        typed, values = source.typed(slots)
        new = run_of(typed, values[0]) if len(typed) else None
        if not isinstance(new, StringRun):
            return
        others = (run for run in old.runs if run not in strings)
        with reclaiming.lock:
            # An element that the writer has changed meanwhile has a tombstone, whichever value was read.
            if self._frozen is old and bitmap_of(slots) <= bitmap_of(new.slots) | old.gone:
                self._frozen = Frozen((new, *others), old.gone, old.top)

    def _removed_since(self, position: int) -> list[_Removal]:
        removed = self._removed
        return removed[bisect.bisect_right(removed, position, key=attrgetter("position")) :]

    def _blocks_since(self, position: int) -> list[_RemovedBlock]:
        blocks = self._removed_blocks
        return blocks[bisect.bisect_right(blocks, position, key=attrgetter("position")) :]

    def changed_since(self, position: int) -> BitMap:
        """Return the elements whose entry changed after ``position``, other than by their creation."""
        single = BitMap([removal.slot for removal in self._removed_since(position)] + self.removals.since(position))
        return BitMap.union(single, *(block.slots for block in self._blocks_since(position)))

    def contents(self) -> dict[Any, Any]:
        self.settle()
        return self._entries.contents((equivalence_key(value), slots) for value, slots in self._frozen.items())

    # --- lookups

    def is_exact(self, condition: Condition) -> bool:
        return True

    def lacks(self, keys: Sequence[Any]) -> bool:
        """Return whether the index contains none of the equivalence ``keys``."""
        self.settle()
        frozen = self._frozen
        if frozen.runs:
            if len(keys) < TOGETHER_MIN:
                if any(map(frozen.find, keys)):
                    return False
            elif len(frozen.find_all(keys)[1]):
                return False
        return self._entries.held.keys().isdisjoint(keys)

    def candidates(self, condition: Condition, position: int) -> IntArray:
        """Return a sorted superset of the slots that satisfy ``condition`` at ``position``."""
        if isinstance(condition, Interval):
            return self._within(condition, position)
        assert isinstance(condition, Keys)
        if condition.equal:
            return np.array(self.seek(condition.equal[0], position), np.int64)
        if condition.prefix is not None:
            return self.prefix(condition.prefix, position)
        return self.range(condition.low, condition.high, position)

    def seek(self, value: Value, position: int) -> list[int]:
        """Return the candidate slots whose value equals ``value`` at ``position``, ascending."""
        if value is None or value != value or (value.__class__ is list and not is_equal_to_itself(value)):
            return []
        if not self.is_settled:
            self.settle()
        try:
            key = equivalence_key(value)
            held = self._entries.held.get(key)
        except TypeError:
            return []  # an unstorable value cannot be in the index
        found = [] if held is None else [held] if isinstance(held, int) else listed(held)
        if self._frozen.runs and (frozen := self._frozen.find(value)):
            found = sorted({*found, *frozen}) if found else frozen
        if self.removals.last_change > position:
            gone = [r.slot for r in self._removed_since(position) if r.key == key]
            for block in self._blocks_since(position):
                gone += block.index.seek(value, position)
            if gone:
                return sorted({*found, *gone})
        return found

    def seek_all(self, values: Sequence[Value], position: int) -> tuple[IntArray, IntArray]:
        """Seek many values. Return the candidates as arrays (index in ``values``, slot), sorted by both."""
        self.settle()
        if self._frozen.runs and len(values) < TOGETHER_MIN:
            return self._seek_each(values, position)
        owners, found = self._held_all(values)
        places, slots = np.array(owners, np.int64), np.array(found, np.int64)
        frozen = self._frozen
        if frozen.runs:
            in_runs, of_runs = frozen.find_all(values)
            if owners:
                places, slots = np.concatenate([in_runs, places]), np.concatenate([of_runs, slots])
                order = np.lexsort((slots, places))
                places, slots = places.take(order), slots.take(order)
            else:
                places, slots = in_runs, of_runs
        # Check this last: the writer records a removal before making it, so none can be missed.
        if self.last_change > position and (self._removed or self._removed_blocks):
            return self._seek_each(values, position)
        return places, slots

    def _seek_each(self, values: Sequence[Value], position: int) -> tuple[IntArray, IntArray]:
        """Implement ``seek_all`` with one ``seek`` per value."""
        hits = [self.seek(value, position) for value in values]
        owners = [i for i, slots in enumerate(hits) for _ in slots]
        return np.array(owners, np.int64), np.array([slot for slots in hits for slot in slots], np.int64)

    def _held_all(self, values: Sequence[Value]) -> tuple[list[int], list[int]]:
        """Return the dictionary's matches as lists (index in ``values``, slot), sorted by both."""
        table = self._entries.held
        if not table:
            return [], []
        if set(map(type, values)) <= _OWN_KEYS:
            held = list(map(table.get, values))
        else:
            held = [self._held(value) for value in values]
        return ([], []) if held.count(None) == len(held) else pairs_of(enumerate(held))

    def _held(self, value: Value) -> Held | None:
        """Return the dictionary's slot or slots for ``value``, or None."""
        try:
            return self._entries.held.get(equivalence_key(value)) if is_equal_to_itself(value) else None
        except TypeError:
            return None  # an unstorable value cannot be in the index

    def range(self, low: RangeBound | None, high: RangeBound | None, position: int) -> IntArray:
        """Return the candidate slots whose value is comparable with the bounds and between them, ascending."""
        interval, bound = Interval.between(low, high), low or high
        if bound is None or type(bound.value) in (int, float, str):
            return self._within(interval, position)
        return self._within(interval, position, lambda value: between(value, low, high))

    def prefix(self, prefix: str, position: int) -> IntArray:
        """Return the candidate slots whose string starts with ``prefix``, ascending."""
        return self._within(Interval.starting_with(prefix), position)

    def _within(self, interval: Interval, position: int, test: Callable[[Value], bool] | None = None) -> IntArray:
        """Return the sorted candidates in ``interval``. ``test`` rejects incomparable values, which runs never have."""
        self.settle()
        frozen = self._frozen
        parts = [run.within(interval, frozen.gone) for run in frozen.runs]
        if self._entries.held or not parts:
            parts.append(self._entries.within(interval, test))
        if self.last_change > position:  # read last: the writer records a removal before making it
            removed = [r.slot for r in self._removed_since(position) if interval.holds((r.value,))]
            parts.append(np.array(removed, np.int64))
            parts += (block.index._within(interval, position, test) for block in self._blocks_since(position))
        return distinct(parts[0] if len(parts) == 1 else np.concatenate(parts))

    def holders(self, values: Sequence[Value]) -> BitMap:
        """Return the slots whose latest value is equivalent to the only item of ``values``, which is not null."""
        self.settle()
        try:
            return self._entries.holders(equivalence_key(values[0])) | self._frozen.holders(values[0])
        except TypeError:
            return BitMap()  # an unstorable value cannot be in the index

    def members(self) -> BitMap:
        """Return a copy of the slots that have an entry in the latest state."""
        self.settle()
        return BitMap(self._members, optimize=False)

    def value_after(self, interval: Interval, descending: bool, count: int) -> Value:
        """Implement ``GraphView.index_value_after`` for the latest state."""
        self.settle()
        frozen = self._frozen
        in_runs = [run.value_after(interval, descending, count, frozen.gone) for run in frozen.runs]
        return earliest([self._entries.value_after(interval, descending, count), *in_runs], descending)


def _keys(values: list[Value]) -> list[Any]:
    return values if _OWN_KEYS.issuperset(map(type, values)) else list(map(equivalence_key, values))


def _grouped(slots: IntArray, column: Column) -> Iterator[tuple[Value, list[int]]] | None:
    """Group ascending slots by value, skipping null and NaN. Return None unless numbers or encoded strings."""
    if isinstance(column, StringColumn):
        numbers, absent = column.codes, column.nulls()
    elif isinstance(column, TypedColumn) and column.kind in (Kind.INTEGER, Kind.FLOAT):
        numbers, absent = column.data, column.nulls()
        if column.kind is Kind.FLOAT:
            nan = np.isnan(numbers)
            absent = nan if absent is None else absent | nan
    else:
        return None
    if absent is not None:
        kept = np.flatnonzero(~absent)
        slots, numbers = slots.take(kept), numbers.take(kept)
    order = np.lexsort((slots, numbers))
    slots, numbers = slots.take(order), numbers.take(order)
    edges = np.flatnonzero(numbers[1:] != numbers[:-1]) + 1
    starts, stops = [0, *edges.tolist()], [*edges.tolist(), len(slots)]
    if not len(slots):
        return iter(())
    values: Sequence[Value] = numbers.take(np.array(starts, np.int64)).tolist()
    if isinstance(column, StringColumn):
        values = list(map(column.dictionary.string, values))
    listed = slots.tolist()
    return ((value, listed[a:b]) for value, a, b in zip(values, starts, stops, strict=True))
