"""Range indexes on several keys, for equality on a prefix of the keys and optionally a range on the next.

An element is indexed if its first key is not null. The initial bulk load goes into sorted arrays (``composite_run``),
and all other entries into a dictionary. The dictionary's keys are sorted on demand; newer keys are scanned linearly
until there are enough to justify sorting again.
"""

from __future__ import annotations

import bisect
from collections.abc import Sequence
from operator import itemgetter
from typing import Any, Final

import numpy as np
from msgspec import Struct

from memoradb.core.arrays import distinct
from memoradb.core.columns import Column, ConstantColumn, IntArray, Kind, ListColumn, StringColumn, TypedColumn
from memoradb.core.footprint import ENTRY_BYTES, NUMBER_BYTES
from memoradb.core.pieces import ITEMS, checked, paced_sorted
from memoradb.core.semantics import equivalence_key, is_equal_to_itself, order_key
from memoradb.core.values import Value

from ..view import IndexDefinition
from .composite_run import CompositeRun, run_of_rows
from .condition import Condition, Keys
from .frozen import FROZEN_ROWS_MIN
from .range_index import FRESH_KEYS_MIN, Held
from .rebuilt import RebuiltIndex

Key = tuple[Any, ...]
"""A tuple with one equivalence key per indexed property."""


class _Order(Struct, frozen=True):
    """The first ``count`` inserted keys as sorted (order keys, key) pairs."""

    count: int
    items: list[tuple[Key, Key]]


class CompositeIndex(RebuiltIndex):
    """A range index on one label and several keys. Supports one writer and concurrent readers."""

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition)
        self._run: CompositeRun | None = None
        self._held: dict[Key, Held] = {}
        self._values: dict[Key, tuple[Value, ...]] = {}
        """The original values, for keys that differ from them."""
        self._keys: list[Key] = []
        """All keys in insertion order. A key that was removed and reinserted appears twice."""
        self._order: _Order | None = None
        self._elements = 0

    def __len__(self) -> int:
        return self.size[1]

    @property
    def size(self) -> tuple[int, int]:
        """The number of (elements, distinct keys). A key in both the run and the dictionary counts twice."""
        self.settle()
        return self._elements, len(self._held) + (0 if self._run is None else self._run.distinct)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes, excluding strings, which are shared with the columns."""
        run = self._run
        entries = len(self._held) + len(self._values)
        key = ENTRY_BYTES + NUMBER_BYTES * len(self.definition.keys)
        listed = 8 * (len(self._keys) + (0 if self._order is None else self._order.count))
        return super().memory_bytes + key * entries + listed + (0 if run is None else run.memory_bytes)

    # --- changes

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        if len(slots) >= FROZEN_ROWS_MIN and not self._elements and self._run is None:
            found = run_of_rows(slots, values)
            if found is not None:
                run, others = found
                self._run, self._elements = run, len(run)
                slots, values = slots.take(others), [column.take(others) for column in values]
        if all(map(is_own_key, values)):
            # Non-null integers and strings are their own equivalence keys.
            keys = list(zip(*(column.values() for column in values), strict=True))
            first = not self._elements and not self._keys  # otherwise a reader may have cached a sort order
            if first and len(held := dict(zip(keys, slots.tolist(), strict=True))) == len(keys):
                self._held = dict(held)
                self._keys = keys
                self._elements = len(keys)
                return
            for slot, key in zip(checked(slots.tolist()), keys, strict=True):
                self._insert(slot, key)
            return
        for slot, row in zip(
            checked(slots.tolist()), zip(*(column.values() for column in values), strict=True), strict=True
        ):
            if row[0] is not None:
                self._insert_values(slot, row)

    def _insert_values(self, slot: int, values: Sequence[Value]) -> None:
        key = key_of(values)
        if key not in self._held and any(k is not v for k, v in zip(key, values, strict=True)):
            self._values[key] = tuple(values)
        self._insert(slot, key)

    def _insert(self, slot: int, key: Key) -> None:
        run = self._run
        if run is not None and slot < run.top and slot in run.find(key):
            return
        self._elements += 1
        held = self._held.get(key)
        if held is None:
            self._held[key] = slot
            self._keys.append(key)
        elif isinstance(held, list):
            self._held[key] = [*held, slot] if slot > held[-1] else sorted({*held, slot})
        elif held != slot:
            self._held[key] = sorted((held, slot))

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        self.removals.last_change = position
        if old is not None and old[0] is not None:
            self._remove(slot, key_of(old), position)
        if new is not None and new[0] is not None:
            self._insert_values(slot, new)

    def _remove(self, slot: int, key: Key, position: int) -> None:
        self.removals.note(slot, position)
        self._elements -= 1
        held = self._held.get(key)
        if isinstance(held, list):
            rest = [s for s in held if s != slot]
            self._held[key] = rest if len(rest) > 1 else rest[0]
        elif held == slot:
            del self._held[key]  # keep its values, which a concurrent reader may still need
        if self._run is not None and slot < self._run.top:
            self._run.gone.add(slot)  # safe, since a slot has at most one row in the run

    def contents(self) -> dict[Any, Any]:
        self.settle()
        found: dict[Any, Any] = dict(self._held)
        for values, slots in () if self._run is None else self._run.items():
            key = key_of(values)
            held = found.get(key, [])
            slots = sorted([*slots, *(held if isinstance(held, list) else (held,))])
            found[key] = slots if len(slots) > 1 else slots[0]
        return found

    # --- lookups

    def seek(self, values: Sequence[Value], position: int) -> list[int]:
        """Return the candidate slots with the given values, ascending. Null and NaN match nothing."""
        self.settle()
        if not all(map(is_equal_to_itself, values)):
            return []
        try:
            held = self._held.get(key_of(values))
        except TypeError:
            return []  # an unstorable value cannot be in the index
        found = [] if held is None else held if isinstance(held, list) else [held]
        if self._run is not None and (frozen := self._run.find(values)):
            found = sorted({*found, *frozen}) if found else frozen
        gone = self.removals.since(position)
        return sorted({*found, *gone}) if gone else found

    def is_exact(self, condition: Condition) -> bool:
        return isinstance(condition, Keys) and len(condition.equal) == len(self.definition.keys)

    def lacks(self, keys: Sequence[Key]) -> bool:
        """Return whether the index contains none of ``keys``."""
        self.settle()
        if self._run is not None and any(map(self._run.find, keys)):
            return False
        return self._held.keys().isdisjoint(keys)

    def candidates(self, condition: Condition, position: int) -> IntArray:
        """Return a sorted superset of the slots that satisfy ``condition`` at ``position``."""
        self.settle()
        assert isinstance(condition, Keys)
        if len(condition.equal) == len(self.definition.keys):
            return np.array(self.seek(condition.equal, position), np.int64)
        if not all(map(is_equal_to_itself, condition.equal)):
            return np.zeros(0, np.int64)
        order, fresh = self._sorted()
        low, high = _span(condition)
        part = max(len(low), len(high))
        start = bisect.bisect_left(order.items, low, key=lambda item: item[0][:part])
        stop = bisect.bisect_right(order.items, high, key=lambda item: item[0][:part])
        keys = [key for _, key in order.items[start:stop]]
        if condition.equal and type(first := condition.equal[0]) in _OWN_KEYS:
            fresh = [key for key in fresh if key[0] == first]  # much faster than the full test
        keys += [key for key in fresh if condition.holds(self._values.get(key, key))]
        found: list[int] = []
        for key in keys:
            held = self._held.get(key)
            if held is not None:
                found.extend(held if isinstance(held, list) else (held,))
        frozen = np.zeros(0, np.int64) if self._run is None else self._run.candidates(condition)
        found += self.removals.since(position)  # read last: the writer records a removal before making it
        return distinct(np.concatenate([frozen, np.array(found, np.int64)]))

    def _sorted(self) -> tuple[_Order, Sequence[Key]]:
        """Return the sorted keys and the keys added since, re-sorting if there are too many of those."""
        order = self._order
        count = len(self._keys)
        if order is None or count - order.count > max(FRESH_KEYS_MIN, order.count // 8):
            keys = checked(list(self._held.copy()))
            items = [(tuple(map(order_key, self._values.get(key, key))), key) for key in keys]
            items = paced_sorted(items, itemgetter(0), ITEMS)
            order = self._order = _Order(count, items)
        return order, self._keys[order.count :]


def key_of(values: Sequence[Value]) -> Key:
    """Return the dictionary key for an element's values.

    Raises:
        TypeError: a value is not storable.
    """
    key = tuple(map(equivalence_key, values))
    hash(key)
    return key


_OWN_KEYS: Final = frozenset((int, str))


def is_own_key(column: Column) -> bool:
    """Return whether a column has only non-null integers or strings, which are their own equivalence keys."""
    if isinstance(column, ConstantColumn):
        return column.value.__class__ is int or column.value.__class__ is str
    if isinstance(column, ListColumn):
        return _OWN_KEYS.issuperset(map(type, column.items))
    if isinstance(column, TypedColumn):
        return column.kind is Kind.INTEGER and column.mask is None
    return isinstance(column, StringColumn) and column.nulls() is None


def _span(condition: Keys) -> tuple[Key, Key]:
    """Return the lower and upper order key that enclose all matches of a condition and exclude other types."""
    first = tuple(map(order_key, condition.equal))
    if not condition.has_next:
        return first, first
    if condition.prefix is not None:
        low = order_key(condition.prefix)
        after = _after(condition.prefix)
        return (*first, low), (*first, (low[0] + 0.5,) if after is None else order_key(after))
    bound = condition.low or condition.high
    assert bound is not None
    rank = order_key(bound.value)[0]
    low = (rank,) if condition.low is None else order_key(condition.low.value)
    high = (rank + 0.5,) if condition.high is None else order_key(condition.high.value)
    return (*first, low), (*first, high)


def _after(prefix: str) -> str | None:
    """Return the smallest string greater than all that start with ``prefix``, or None if there is none."""
    stem = prefix.rstrip("\U0010ffff")
    return stem[:-1] + chr(ord(stem[-1]) + 1) if stem else None
