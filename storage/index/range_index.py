"""Range and unique indexes on one key: sorted runs for bulk data and a dictionary for everything else.

Numbers, strings and dates added in bulk go into sorted arrays (``frozen``), with tombstones for removals. Other entries
go into a dictionary from equivalence key to slots. Its keys are sorted on demand; newer keys are scanned linearly until
there are enough to justify sorting again.

The index reflects the latest state, and keeps removed entries with their log position for older readers. A reader whose
snapshot precedes ``last_change`` must recheck the candidates against its own values, so the writer advances
``last_change`` before it modifies anything.
"""

from __future__ import annotations

import bisect
from collections.abc import Callable, Iterator, Sequence
from itertools import compress
from operator import pos
from typing import Any, TypeAlias

import numpy as np
from msgspec import Struct, field

from memoradb.core.arrays import distinct
from memoradb.core.columns import Column, ConstantColumn, IntArray, Kind, ListColumn, StringColumn, TypedColumn, lift
from memoradb.core.footprint import ENTRY_BYTES, NUMBER_BYTES
from memoradb.core.pieces import ITEMS, checked, paced_sorted
from memoradb.core.semantics import equivalence_key, is_equal_to_itself, order_key
from memoradb.core.temporal_columns import KINDS
from memoradb.core.values import Value

from ..view import IndexDefinition, RangeBound
from .condition import Condition, Keys, between
from .frozen import FROZEN_ROWS_MIN, TOGETHER_MIN, Frozen, run_of
from .rebuilt import REMOVAL_BYTES, RebuiltIndex

FRESH_KEYS_MIN = 256
"""Minimum number of unsorted keys that may accumulate before the dictionary is sorted again."""

GROUP_ROWS_MIN = 64
"""Minimum rows for which an insertion groups equal values first and handles each value once."""

GONE_PART = 4
GONE_MIN = 4_096
"""Runs are compacted once tombstones exceed (slots + GONE_MIN) / GONE_PART: a quarter of the slots plus 1,024."""

_UNIQUE_KINDS = frozenset((int, str, *KINDS))
"""Types that have no special cases such as NaN or 1 = 1.0."""

_OWN_KEYS = frozenset((int, str))
"""Types of values that are their own equivalence keys."""

Held: TypeAlias = int | list[int]
Row: TypeAlias = Sequence[Value] | None
"""An element's values in key order, or None if it is not indexed."""


class _Order(Struct, frozen=True):
    """The first ``count`` inserted keys, sorted separately for numbers, strings and other types."""

    count: int
    numbers: list[Any]
    strings: list[str]
    others: list[tuple[Any, Any]]
    """Sorted (order key, key) pairs."""


class _Removal(Struct, frozen=True, gc=False):
    """An entry that was removed at a log position."""

    position: int
    key: Any
    value: Value
    slot: int


class _Entries(Struct):
    """The entries that are not stored in runs."""

    held: dict[Any, Held] = field(default_factory=dict)
    values: dict[Any, Value] = field(default_factory=dict)
    """The original value, for keys that differ from it."""


class RangeIndex(RebuiltIndex):
    """A range index on one label and one key. Supports one writer and concurrent readers.

    Null and NaN are not indexed, because no value equals them.
    """

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition)
        self._frozen = Frozen()
        self._entries = _Entries()
        self._removed: list[_Removal] = []
        self._keys: list[Any] = []
        """All keys in insertion order. A key that was removed and reinserted appears twice."""
        self._order: _Order | None = None
        self._elements = 0

    def __len__(self) -> int:
        return self.size[1]

    @property
    def size(self) -> tuple[int, int]:
        """The number of (elements, distinct values). A value in both a run and the dictionary counts twice."""
        self.settle()
        return self._elements, len(self._entries.held) + sum(run.distinct for run in self._frozen.runs)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, excluding strings, which are shared with the column."""
        runs, entries = self._frozen.runs, self._entries
        others = max(0, self._elements - sum(map(len, runs)))
        order = 0 if self._order is None else self._order.count
        listed = 8 * (len(self._keys) + order) + ENTRY_BYTES * (len(entries.held) + len(entries.values))
        removed = REMOVAL_BYTES * len(self._removed) + ENTRY_BYTES * len(self._frozen.gone)
        return sum(run.memory_bytes for run in runs) + NUMBER_BYTES * others + listed + removed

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
            if column.value is not None and column.value == column.value:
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
                if len(rows) < FROZEN_ROWS_MIN or not self._freeze(part, alike):
                    self._add_some(part, [alike])

    def _freeze(self, slots: IntArray, column: Column) -> bool:
        """Try to store the values, except null and NaN, as a new run; return whether that succeeded."""
        if int(slots.min()) < self._frozen.top or not (run := run_of(slots, column)):
            return False
        frozen = self._frozen.with_run(run)
        if frozen is None:
            return False
        self._frozen = frozen
        self._elements += len(run)
        return True

    def _add_some(self, slots: IntArray, values: Sequence[Column]) -> None:
        groups = _grouped(slots, values[0]) if len(slots) >= GROUP_ROWS_MIN else None
        if groups is not None:
            for value, found in groups:
                self._insert_all(value, found)
            return
        for slot, value in zip(checked(slots.tolist()), values[0].values(), strict=True):
            if value is not None and value == value:
                self._insert(slot, value)

    def add_one(self, slot: int, value: Value) -> None:
        """Add one element, unless its value is null or NaN."""
        if value is not None and value == value:
            self._insert(slot, value)

    def _add_distinct(self, slots: list[int], values: Sequence[Value]) -> bool:
        """Fast path for filling an empty dictionary with distinct values of one type; return whether it applied."""
        fresh = len(slots) > 1 and not self._keys and slots[0] >= self._frozen.top
        if fresh and len(kinds := set(map(type, values))) == 1:
            if kinds <= _UNIQUE_KINDS:
                keys = values if kinds <= _OWN_KEYS else list(map(equivalence_key, values))
                held: dict[Any, Held] = dict(zip(keys, slots, strict=True))
                if len(held) == len(slots):  # all values are distinct
                    self._entries = _Entries(held, {} if keys is values else dict(zip(keys, values, strict=True)))
                    self._keys += keys
                    self._elements += len(slots)
                    return True
        return False

    def _insert_all(self, value: Value, slots: list[int]) -> None:
        """Insert ascending ``slots`` that all have ``value``."""
        if slots[0] < self._frozen.top:
            slots = self._returned(value, slots)
            if not slots:
                return
        entries, key = self._entries, equivalence_key(value)
        held = entries.held.get(key)
        if held is None:
            if key is not value:
                entries.values[key] = value
            entries.held[key] = slots[0] if len(slots) == 1 else slots
            self._keys.append(key)
            self._elements += len(slots)
            return
        known = held if isinstance(held, list) else [held]
        merged = [*known, *slots] if slots[0] > known[-1] else sorted({*known, *slots})
        self._elements += len(merged) - len(known)
        entries.held[key] = merged if len(merged) > 1 else merged[0]

    def _returned(self, value: Value, slots: list[int]) -> list[int]:
        """Clear the tombstones of the ``slots`` that a run holds with ``value``; return the other slots."""
        frozen = self._frozen
        standing = {slot for run in frozen.runs for slot in run.find(value)}
        if standing.isdisjoint(slots):
            return slots
        back = frozen.gone.intersection(standing.intersection(slots))
        self._elements += len(back)
        frozen.gone.difference_update(back)
        return [slot for slot in slots if slot not in standing]

    def _insert(self, slot: int, value: Value) -> None:
        entries = self._entries
        key = value if value.__class__ is int or value.__class__ is str else equivalence_key(value)
        if slot < self._frozen.top and self._stands(slot, value):
            if slot in self._frozen.gone:  # revive the entry in its run
                self._elements += 1
                self._frozen.gone.discard(slot)
            return
        held = entries.held.get(key)
        if held is None:
            if key is not value:
                entries.values[key] = value
            entries.held[key] = slot
            self._keys.append(key)
            self._elements += 1
        elif isinstance(held, list):
            if slot not in held[-1:]:
                self._elements += 1
                entries.held[key] = [*held, slot] if slot > held[-1] else sorted({*held, slot})
        elif held != slot:
            self._elements += 1
            entries.held[key] = sorted((held, slot))

    def _stands(self, slot: int, value: Value) -> bool:
        """Return whether a run holds ``slot`` with ``value``, ignoring tombstones."""
        return any(slot in run.find(value) for run in self._frozen.runs)

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        self.removals.last_change = position
        before = None if old is None else old[0]
        after = None if new is None else new[0]
        if before is not None and before == before:
            self._remove(slot, before, position)
        if after is not None and after == after:
            self._insert(slot, after)

    def replace_all(self, changes: Sequence[tuple[int, Row, Row]], position: int) -> None:
        """Apply (slot, old, new) updates in bulk, grouped by value. Each slot may appear only once."""
        before = [None if old is None else old[0] for _, old, _ in changes]
        self.remove_all([change[0] for change in changes], before, position)
        coming: dict[Any, tuple[Value, list[int]]] = {}
        for slot, _, new in changes:
            value = None if new is None else new[0]
            if value is not None and value == value:
                coming.setdefault(equivalence_key(value), (value, []))[1].append(slot)
        for value, slots in coming.values():
            self._insert_all(value, sorted(slots))

    def remove_all(self, slots: list[int], values: Sequence[Value], position: int) -> None:
        """Remove the distinct ``slots``, which have ``values``."""
        self.removals.last_change = position
        keys: Sequence[Any] = values
        if not _OWN_KEYS.issuperset(map(type, values)):
            indexed = [value is not None and value == value for value in values]
            slots, values = list(compress(slots, indexed)), list(compress(values, indexed))
            keys = list(map(equivalence_key, values))
        # A comprehension, because one call over all removals would hold the GIL throughout.
        self._removed += [_Removal(position, k, v, slot) for k, v, slot in zip(keys, values, slots, strict=True)]
        self._elements -= len(slots)
        if table := self._entries.held:
            gone = set(slots)
            for key in {key: None for key in keys if key in table}:
                held = table[key]
                if rest := [slot for slot in (held if isinstance(held, list) else (held,)) if slot not in gone]:
                    table[key] = rest if len(rest) > 1 else rest[0]
                else:
                    del table[key]  # keep ``values[key]``, which a concurrent reader may still need
        top = self._frozen.top
        self._frozen.gone.update(slot for slot in slots if slot < top)
        self._settle_runs()

    def _settle_runs(self) -> None:
        """Compact the runs if they have too many tombstones."""
        if len(self._frozen.gone) * GONE_PART > self._frozen.top + GONE_MIN:
            self._frozen = self._frozen.settled()

    def _remove(self, slot: int, value: Value, position: int) -> None:
        key = equivalence_key(value)
        self._removed.append(_Removal(position, key, value, slot))
        self._elements -= 1
        entries = self._entries
        held = entries.held.get(key)
        if isinstance(held, list):
            rest = [s for s in held if s != slot]
            entries.held[key] = rest if len(rest) > 1 else rest[0]
        elif held == slot:
            del entries.held[key]  # keep ``values[key]``, which a concurrent reader may still need
        if slot < self._frozen.top:
            self._frozen.gone.add(slot)  # safe, since a slot occurs at most once in the runs
            self._settle_runs()

    def prune(self, oldest: int | None) -> None:
        if self._removed:
            self._removed = [] if oldest is None else [r for r in self._removed if r.position > oldest]

    def contents(self) -> dict[Any, Any]:
        self.settle()
        found = dict(self._entries.held)
        for value, slots in self._frozen.contents().items():
            key = equivalence_key(value)
            held = found.get(key, [])
            slots = sorted([*slots, *(held if isinstance(held, list) else (held,))])
            found[key] = slots if len(slots) > 1 else slots[0]
        return found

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
        self.settle()
        try:
            key = equivalence_key(value)
            held = self._entries.held.get(key)
        except TypeError:
            return []  # an unstorable value cannot be in the index
        found = [] if held is None else held if isinstance(held, list) else [held]
        if self._frozen.runs and (frozen := self._frozen.find(value)):
            found = sorted({*found, *frozen}) if found else frozen
        if self.last_change > position and self._removed:
            gone = [r.slot for r in self._removed if r.position > position and r.key == key]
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
        if self.last_change > position and self._removed:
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
        owners: list[int] = []
        found: list[int] = []
        if held.count(None) == len(held):
            return owners, found
        for i, slots in enumerate(held):
            if isinstance(slots, int):
                owners.append(i)
                found.append(slots)
            elif slots is not None:
                owners.extend([i] * len(slots))
                found.extend(slots)
        return owners, found

    def _held(self, value: Value) -> Held | None:
        """Return the dictionary's slot or slots for ``value``, or None."""
        try:
            return self._entries.held.get(equivalence_key(value)) if is_equal_to_itself(value) else None
        except TypeError:
            return None  # an unstorable value cannot be in the index

    def range(self, low: RangeBound | None, high: RangeBound | None, position: int) -> IntArray:
        """Return the candidate slots whose value is comparable with the bounds and between them, ascending."""
        self.settle()
        order, fresh = self._sorted()
        bound = low or high
        keys: Sequence[Any]
        if bound is None:
            keys = list(self._entries.held)
        elif type(bound.value) is int or type(bound.value) is float:
            keys = _slice(order.numbers, low, high, (int, float))
        elif type(bound.value) is str:
            keys = _slice(order.strings, low, high, (str,))
        else:
            keys = [key for key in self._others(order, low, high) if between(self._value(key), low, high)]
        keys = [*keys, *(key for key in fresh if between(self._value(key), low, high))]
        frozen = self._frozen.span(low, high)
        return self._slots(keys, frozen, position, lambda value: between(value, low, high))

    def _others(self, order: _Order, low: RangeBound | None, high: RangeBound | None) -> list[Any]:
        """Return the non-numeric, non-string keys that sort between the bounds; a superset for points and lists."""
        start, stop = 0, len(order.others)
        if low is not None:
            start = bisect.bisect_left(order.others, order_key(low.value), key=_first)
        if high is not None:
            stop = bisect.bisect_right(order.others, order_key(high.value), key=_first)
        return [key for _, key in order.others[start:stop]]

    def prefix(self, prefix: str, position: int) -> IntArray:
        """Return the candidate slots whose string starts with ``prefix``, ascending."""
        self.settle()
        order, fresh = self._sorted()
        strings = order.strings
        start = bisect.bisect_left(strings, prefix)
        stop = start
        while stop < len(strings) and strings[stop].startswith(prefix):
            stop += 1
        keys = [*strings[start:stop], *(key for key in fresh if type(key) is str and key.startswith(prefix))]
        frozen = self._frozen.prefix(prefix)
        return self._slots(keys, frozen, position, lambda value: type(value) is str and value.startswith(prefix))

    def _slots(self, keys: Sequence[Any], frozen: IntArray, position: int, test: Callable[[Value], bool]) -> IntArray:
        """Return the sorted union of the slots of ``keys``, ``frozen`` and later removals that pass ``test``."""
        found: list[int] = []
        table = self._entries.held
        for key in keys:
            held = table.get(key)
            if held is not None:
                found.extend(held if isinstance(held, list) else (held,))
        if self.last_change > position:
            found.extend(r.slot for r in self._removed if r.position > position and test(r.value))
        return distinct(np.concatenate([frozen, np.array(found, np.int64)]))

    def _value(self, key: Any) -> Value:
        return self._entries.values.get(key, key)

    def _sorted(self) -> tuple[_Order, Sequence[Any]]:
        """Return the sorted keys and the keys added since, re-sorting if there are too many of those."""
        order = self._order
        count = len(self._keys)
        if order is None or count - order.count > max(FRESH_KEYS_MIN, order.count // 8):
            numbers, strings, others = [], [], []
            for key in checked(list(self._entries.held.copy())):
                if type(key) is int or type(key) is float:
                    numbers.append(key)
                elif type(key) is str:
                    strings.append(key)
                else:
                    others.append((order_key(self._value(key)), key))
            numbers = paced_sorted(numbers, pos, ITEMS)
            strings = paced_sorted(strings, str, ITEMS)
            others = paced_sorted(others, _first, ITEMS)
            order = self._order = _Order(count, numbers, strings, others)
        return order, self._keys[order.count :]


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


def _first(pair: tuple[Any, Any]) -> Any:
    return pair[0]


def _slice(order: list[Any], low: RangeBound | None, high: RangeBound | None, kinds: tuple[type, ...]) -> list[Any]:
    """Return the part of a sorted list between two bounds. NaN or a bound of another type matches nothing."""
    start, stop = 0, len(order)
    for bound in (low, high):
        if bound is not None and (type(bound.value) not in kinds or bound.value != bound.value):
            return []
    if low is not None:
        start = (bisect.bisect_left if low.inclusive else bisect.bisect_right)(order, low.value)
    if high is not None:
        stop = (bisect.bisect_right if high.inclusive else bisect.bisect_left)(order, high.value)
    return order[start:stop]
