"""Range indexes on several keys, for equality on a prefix of the keys and optionally a range on the next.

An element is indexed if its first key is not null. The initial bulk load goes into sorted arrays (``composite_run``),
and all other entries into a dictionary (``postings``).
"""

from __future__ import annotations

from collections.abc import Sequence
from operator import is_
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, ConstantColumn, IntArray, Kind, ListColumn, StringColumn, TypedColumn
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct, distinct_pairs
from memoradb.core.ram.footprint import NUMBER_BYTES
from memoradb.core.semantics import equivalence_key, is_equal_to_itself, order_key
from memoradb.core.values import Value

from ..graph.bitmaps import below, bitmap_of, contained
from ..merge_policy import VALUES
from ..view import IndexDefinition
from .composite_run import CompositeRun, run_of_rows
from .condition import Condition, Keys
from .entries import Entries
from .frozen import FROZEN_ROWS_MIN, TOGETHER_MIN
from .interval import EVERYTHING, Cut, Interval
from .ordered import SLOT_BYTES, OrderedIndex
from .postings import Postings, listed, pairs_of
from .prefix_table import PrefixTable
from .reclaiming import Reclaiming

Key = tuple[Any, ...]
"""A tuple with one equivalence key per indexed property."""


class CompositeIndex(OrderedIndex):
    """A range index on one label and several keys. Supports one writer and concurrent readers."""

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition)
        self._run: CompositeRun | None = None
        self._elements = 0
        self._use(Postings(_order_keys))

    def _use(self, entries: Postings) -> None:
        self._entries = entries
        self._prefixes = [PrefixTable(entries, width) for width in range(1, len(self.definition.keys))]

    def __len__(self) -> int:
        return self.size[1]

    @property
    def size(self) -> tuple[int, int]:
        """The number of (elements, distinct keys). A key in both the run and the dictionary counts twice."""
        self.settle()
        run = self._run
        return self._elements, len(self._entries.held) + (0 if run is None else run.distinct)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, excluding strings, which are shared with the columns."""
        run, entries = self._run, self._entries
        keys = NUMBER_BYTES * len(self.definition.keys) * (len(entries.held) + len(entries.values))
        keys += sum(table.memory_bytes for table in self._prefixes)
        return super().memory_bytes + keys + entries.memory_bytes + (0 if run is None else run.memory_bytes)

    @property
    def unsaved_bytes(self) -> int:
        return SLOT_BYTES * self.segments.lacking(self._elements)

    # --- changes

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        if (added := self.add_run(slots, values)) is not None:
            self._elements += len(added)
            others = np.flatnonzero(~is_in(slots, added))
            slots, values = slots.take(others), [column.take(others) for column in values]
        if all(map(is_own_key, values)):
            # Non-null integers and strings are their own equivalence keys.
            keys = list(zip(*(column.values() for column in values), strict=True))
            if not self._entries.add_distinct(keys, keys, slots.tolist()):
                for slot, key in zip(checked(slots.tolist()), keys, strict=True):
                    self._entries.add(key, key, [slot])
            self._elements += len(keys)
            return
        for slot, row in zip(
            checked(slots.tolist()), zip(*(column.values() for column in values), strict=True), strict=True
        ):
            if row[0] is not None:
                self._insert(slot, row)

    def add_run(self, slots: IntArray, values: Sequence[Column]) -> NDArray[Any] | None:
        if len(slots) < FROZEN_ROWS_MIN or self._elements or self._run is not None:
            return None
        if (run := run_of_rows(slots, values)) is None:
            return None
        self._run = run
        return run.slots

    def note_members(self, slots: BitMap) -> None:
        self._elements += len(slots)

    def in_order(self, slots: IntArray, values: Sequence[Column]) -> NDArray[Any] | None:
        run = run_of_rows(slots, values)
        return None if run is None else run.slots

    def _insert(self, slot: int, values: Sequence[Value]) -> None:
        key = key_of(values)
        is_own = all(map(is_, key, values))
        self._entries.add(key, key if is_own else tuple(values), [slot])
        self._elements += 1

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        self.note_change(slot, position)
        self.removals.note(slot, position)
        if old is not None and old[0] is not None:
            self._remove(slot, key_of(old))
        if new is not None and new[0] is not None:
            self._insert(slot, new)

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        self.removals.note_all(self.note_changes(old, new, position), position)
        old = old.with_values(keys=1)
        self._elements -= len(old)
        if not self._elements:  # the new entries can then form a run
            self._run = None
            self._use(Postings(_order_keys))
        elif len(old):
            leaving = bitmap_of(old.slots)
            if self._entries.held:
                rows = zip(*(column.values() for column in old.values), strict=True)
                self._entries.remove_all(rows if all(map(is_own_key, old.values)) else map(key_of, rows), leaving)
            if self._run is not None:
                self._run.gone.update(below(leaving, self._run.top))
        if len(new):
            self.add(new.slots, new.values, position)

    def _remove(self, slot: int, key: Key) -> None:
        self._elements -= 1
        self._entries.remove(key, slot)
        if self._run is not None and slot < self._run.top:
            self._run.gone.add(slot)  # safe, since a slot has at most one row in the run

    def prune(self, oldest: int | None) -> None:
        super().prune(oldest)
        if self._entries.is_wasteful:
            self._use(self._entries.compacted())

    def reclaim(self, reclaiming: Reclaiming) -> bool:
        """Build the run again if it has many tombstones, or keeps a dictionary that its column has replaced."""
        if (old := self._run) is None:
            return super().reclaim(reclaiming)
        with reclaiming.lock:
            source, gone = reclaiming.source(self.definition), old.gone.copy()
        if VALUES.is_wasteful(max(0, len(old) - len(gone)), len(gone)) or source.has_replaced(old.dictionaries):
            slots = old.slots.astype(np.int64)
            slots = slots.compress(~contained(slots, gone))
            typed, values = source.typed(slots)
            new = run_of_rows(typed, values) if len(typed) else None
            with reclaiming.lock:
                # An element that the writer has changed meanwhile has a tombstone, whichever values were read.
                changed = old.gone - gone
                is_complete = bitmap_of(slots) <= (changed if new is None else changed | bitmap_of(new.slots))
                if is_complete and self._run is old:
                    if new is not None:
                        new.gone = changed
                    self._run = new
        return super().reclaim(reclaiming)

    def contents(self) -> dict[Any, Any]:
        self.settle()
        in_run = () if (run := self._run) is None else run.items()
        return self._entries.contents((key_of(values), slots) for values, slots in in_run)

    def changed_since(self, position: int) -> BitMap:
        """Return the elements whose entry changed after ``position``, other than by their creation."""
        return BitMap(self.removals.since(position))

    # --- lookups

    def holders(self, values: Sequence[Value]) -> BitMap:
        """Return the slots whose latest values are equivalent to ``values``, of which the first is not null."""
        self.settle()
        try:
            found = self._entries.holders(key_of(values))
        except TypeError:
            return BitMap()  # an unstorable value cannot be in the index
        run = self._run
        return found if run is None else found | (run.common.holders(*run.equal(values)) - run.gone)

    def seek(self, values: Sequence[Value], position: int) -> list[int]:
        """Return the candidate slots with the given values, ascending. Null and NaN match nothing."""
        self.settle()
        if (key := _sought_key(values)) is None:
            return []
        found = listed(self._entries.held.get(key))
        if (run := self._run) is not None and (frozen := run.find(values)):
            found = sorted({*found, *frozen}) if found else frozen
        gone = self.removals.since(position)
        return sorted({*found, *gone}) if gone else found

    def seek_all(self, columns: Sequence[Sequence[Value]]) -> tuple[IntArray, IntArray]:
        """Return the (row, slot) pairs whose latest leading values equal a row of ``columns``, in any order."""
        self.settle()
        owners, slots = (np.array(found, np.int64) for found in self._held_all(columns))
        if (run := self._run) is None:
            return owners, slots
        in_run, of_run = run.find_all(columns)
        return np.concatenate([in_run, owners]), np.concatenate([of_run, slots])

    def _held_all(self, columns: Sequence[Sequence[Value]]) -> tuple[list[int], list[int]]:
        if not self._entries.held:
            return [], []
        keys = sought_keys(columns)
        if len(columns) < len(self.definition.keys):
            return pairs_of(self._prefixes[len(columns) - 1].find(keys))
        return pairs_of(enumerate(map(self._entries.held.get, keys)))

    def is_exact(self, condition: Condition) -> bool:
        return isinstance(condition, Keys) and len(condition.equal) == len(self.definition.keys)

    def lacks(self, keys: Sequence[Key]) -> bool:
        """Return whether the index contains none of ``keys``."""
        self.settle()
        if len(keys) >= TOGETHER_MIN:
            return not len(self.seek_all(list(zip(*keys, strict=True)))[1])
        if (run := self._run) is not None and any(map(run.find, keys)):
            return False
        return self._entries.held.keys().isdisjoint(keys)

    def candidates(self, condition: Condition, position: int) -> IntArray:
        """Return a sorted superset of the slots that satisfy ``condition`` at ``position``."""
        self.settle()
        assert isinstance(condition, Keys)
        if len(condition.equal) == len(self.definition.keys):
            return np.array(self.seek(condition.equal, position), np.int64)
        if not all(map(is_equal_to_itself, condition.equal)):
            return np.zeros(0, np.int64)
        if condition.has_next or not condition.equal:
            found = self._entries.within(_interval(condition))
        else:
            found = np.array(self._held_all([[value] for value in condition.equal])[1], np.int64)
        frozen = np.zeros(0, np.int64) if (run := self._run) is None else run.candidates(condition)
        removed = self.removals.since(position)  # read last: the writer records a removal before making it
        return distinct(np.concatenate([frozen, found, np.array(removed, np.int64)]))


def key_of(values: Sequence[Value]) -> Key:
    """Return the dictionary key for an element's values.

    Raises:
        TypeError: a value is not storable.
    """
    key = tuple(map(equivalence_key, values))
    hash(key)
    return key


_OWN_KEYS: Final = frozenset((int, str))


def sought_keys(columns: Sequence[Sequence[Value]]) -> list[Key | None]:
    """Return the dictionary key of each row, or None if it can equal no entry."""
    rows = zip(*columns, strict=True)
    if all(_OWN_KEYS.issuperset(map(type, column)) for column in columns):
        return list(rows)
    return list(map(_sought_key, rows))


def _sought_key(values: Sequence[Value]) -> Key | None:
    try:
        return key_of(values) if all(map(is_equal_to_itself, values)) else None
    except TypeError:
        return None  # an unstorable value cannot be in the index


def with_changes(
    known: tuple[IntArray, IntArray], changed: BitMap, current: tuple[IntArray, IntArray]
) -> tuple[IntArray, IntArray]:
    """Replace the (row, slot) pairs of the ``changed`` slots by the ``current`` ones, and sort all."""
    kept = ~contained(known[1], changed)
    rows, slots = (np.concatenate([old.compress(kept), new]) for old, new in zip(known, current, strict=True))
    return distinct_pairs(rows, slots)


def is_own_key(column: Column) -> bool:
    """Return whether a column has only non-null integers or strings, which are their own equivalence keys."""
    if isinstance(column, ConstantColumn):
        return column.value.__class__ is int or column.value.__class__ is str
    if isinstance(column, ListColumn):
        return _OWN_KEYS.issuperset(map(type, column.items))
    if isinstance(column, TypedColumn):
        return column.kind is Kind.INTEGER and column.mask is None
    return isinstance(column, StringColumn) and column.nulls() is None


def _order_keys(values: Sequence[Value]) -> Key:
    return tuple(map(order_key, values))


def _interval(condition: Keys) -> Interval:
    """Return an interval of ``_order_keys`` that encloses all matches of a condition and excludes other types."""
    following = EVERYTHING
    if condition.prefix is not None:
        following = Interval.starting_with(condition.prefix)
    elif condition.has_next:
        following = Interval.between(condition.low, condition.high)
    leading = _order_keys(condition.equal)

    def extended(cut: Cut) -> Cut:
        beyond_later_keys = [(np.inf,)] if cut.is_after else []
        return Cut((*leading, cut.key, *beyond_later_keys))

    return Interval(extended(following.low), extended(following.high))
