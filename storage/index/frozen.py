"""The bulk-loaded part of a range index: immutable sorted runs of values with their slots.

A *run* is two arrays, built from a column with one sort, or none if the values already ascend, as ids do. It needs a
tenth of a dictionary's memory and a hundredth of its build time, so indexes are usable right after opening. Later
changes are stored separately; see ``range_index``.

Numbers and dates are searched directly; Python compares integers with floats exactly. Strings are searched by their
dictionary codes. Only range and prefix searches need the strings' order, which their dictionary has.
"""

from __future__ import annotations

import bisect
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import pairwise
from typing import Any, Final, NamedTuple

import numpy as np
from msgspec import Struct, field
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, Column, Dictionary, IntArray, StringColumn
from memoradb.core.concurrency.builds import build_shared
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.ram.footprint import array_bytes
from memoradb.core.semantics import order_key
from memoradb.core.values import Value

from ..disk.loads import LOADS
from ..disk.section import Section
from ..graph.bitmaps import bitmap_of, contained
from ..merge_policy import VALUES
from .interval import Cut, Interval
from .ordered import sorted_rows
from .run_keys import NUMBERS, Coding, keys_of

FROZEN_ROWS_MIN: Final = 1_024
"""Minimum elements for a new run. Smaller batches go into the index's dictionary."""

RESORTED_PART: Final = 32
"""A change of more than one in this many entries compacts the runs, which costs less than a dictionary of them."""

TOGETHER_MIN: Final = 32
"""Minimum number of values for which a vectorised lookup is cheaper than individual ones."""

_NONE: Final = np.zeros(0, np.int64)


class CommonValues:
    """The slots of a run's common values as bitmaps, each built on first use."""

    def __init__(self, slots: NDArray[Any]) -> None:
        self._slots = slots
        self._bitmaps: dict[tuple[int, int], BitMap] = {}

    def holders(self, start: int, stop: int) -> BitMap:
        """Return the slots in the rows of one value. Do not modify the result."""
        found = self._bitmaps.get((start, stop))
        if found is None:
            found = bitmap_of(self._slots[start:stop])
            if stop - start >= FROZEN_ROWS_MIN:
                self._bitmaps[start, stop] = found
        return found


def are_gone(slots: IntArray, gone: BitMap) -> BoolArray:
    """Return a mask of the slots that have a tombstone. The writer may be adding to ``gone``."""
    return contained(slots, BitMap(gone, optimize=False))


class Run:
    """An immutable run of keys with their slots, sorted by key and then by slot."""

    def __init__(self, keys: NDArray[Any], slots: NDArray[Any], coding: Coding = NUMBERS) -> None:
        self.coding = coding
        self.types, self.number = coding.types, coding.key
        self._hold(*sorted_rows(keys, slots.astype(np.uint32, copy=False)))
        self.section: Section | None = None
        """The checkpoint section that the arrays are mapped from."""
        self.distinct = 1 + int(np.count_nonzero(self.keys[1:] != self.keys[:-1]))
        self._low, self._high = self._view[0], self._view[-1]
        self._maybe_live = BitMap(range(len(keys)))
        """The places in value order at which no reader has met a tombstone. Later readers skip the others."""

    def _hold(self, keys: NDArray[Any], slots: NDArray[Any]) -> None:
        self.keys = np.require(keys, requirements="A")
        self.slots = slots
        self._view: Any = self.keys.data
        self.common = CommonValues(slots)

    def dump(self) -> Section:
        """Return the run's section, which has no name before its first checkpoint."""
        return self.section or Section("", {"keys": self.keys, "slots": self.slots}, {"rows": len(self)})

    def installed(self, section: Section) -> None:
        """Continue with the equal arrays of a checkpoint. Any thread may call this."""
        if section is not self.section:
            self._hold(section.arrays["keys"], section.arrays["slots"])
            self.section = section

    def __len__(self) -> int:
        return len(self.keys)

    def values(self, keys: NDArray[Any]) -> list[Any]:
        """Convert stored keys back to values."""
        return list(map(self.coding.value, keys.tolist()))

    # --- equality

    def rows(self, value: Value) -> tuple[int, int] | None:
        """Return the start and stop of the rows that have ``value``, whose slots ascend; None if there are none."""
        return self.rows_of_key(self.number(value)) if type(value) in self.types else None

    def rows_of_key(self, key: Any) -> tuple[int, int] | None:
        """Run ``rows`` for the key of a value."""
        if key is None or key < self._low or key > self._high:
            return None
        view = self._view
        start = self._start(key)
        if start == len(view) or view[start] != key:
            return None
        return start, bisect.bisect_right(view, key, start) if self.distinct < len(view) else start + 1

    def find(self, value: Value) -> list[int]:
        """Return the slots that have ``value``, ascending."""
        rows = self.rows(value)
        return [] if rows is None else self.slots[rows[0] : rows[1]].tolist()

    def _start(self, key: Any) -> int:
        """Return the index of the first key that is not less than ``key``."""
        view = self._view
        guess = key - self._low
        if self.distinct == len(view) and type(guess) is int and guess < len(view) and view[guess] == key:
            return guess  # fast path for consecutive integers such as ids
        return bisect.bisect_left(view, key)

    def find_all(self, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        """Look up many values. Return the matches as arrays (index in ``values``, slot), sorted by both."""
        keys: list[Any] = []
        places: list[int] = []
        if self.coding is NUMBERS and set(map(type, values)) == {type(self._low)}:
            # Fast path: all values have the keys' type, so no per-value conversion is needed.
            wanted = np.array(values, self.keys.dtype)
            rows = np.flatnonzero((wanted >= self._low) & (wanted <= self._high))
            return self._find_sorted(wanted.take(rows), rows)
        low, high, key_type = self._low, self._high, type(self._low)
        plain = key_type if self.coding is NUMBERS else None
        others: list[int] = []  # numbers of the other type, which an array would round
        for place, value in enumerate(values):
            key = value if type(value) is plain else self.number(value) if type(value) in self.types else None
            if key is not None and low <= key <= high:
                if type(key) is key_type:
                    keys.append(key)
                    places.append(place)
                else:
                    others.append(place)
        owners, slots = self._find_sorted(np.array(keys, self.keys.dtype), np.array(places, np.int64))
        if found := [(place, slot) for place in others for slot in self.find(values[place])]:
            more = np.array(found, np.int64)
            owners, slots = np.concatenate([owners, more[:, 0]]), np.concatenate([slots, more[:, 1]])
            order = owners.argsort(kind="stable")
            return owners.take(order), slots.take(order)
        return owners, slots

    def _find_sorted(self, wanted: NDArray[Any], places: IntArray) -> tuple[IntArray, IntArray]:
        """Return the (place, slot) matches of the ``wanted`` keys, which must be within the run's key range."""
        if self.distinct == len(self.keys):
            consecutive = self.keys.dtype == np.int64 and self._high - self._low == len(self.keys) - 1
            start = wanted - self._low if consecutive else self.keys.searchsorted(wanted)
            rows = np.flatnonzero(self.keys.take(start) == wanted)
            return places.take(rows), self.slots.take(start.take(rows)).astype(np.int64)
        start = self.keys.searchsorted(wanted, "left")
        counts = self.keys.searchsorted(wanted, "right") - start
        return np.repeat(places, counts), self.slots.take(_ranges(start, counts)).astype(np.int64)

    # --- ranges

    def within(self, interval: Interval, gone: BitMap) -> IntArray:
        """Return the slots with values in ``interval``, except those that are ``gone``."""
        start, stop = self._place(interval.low), self._place(interval.high)
        if start >= stop:
            return _NONE
        if not gone:
            return self._ordered_slots()[start:stop].astype(np.int64)
        return self._live(slots_of(self._maybe_live & BitMap(range(start, stop))), gone)

    def _live(self, places: IntArray, gone: BitMap) -> IntArray:
        """Return the live slots at ``places``, and mark the other places for later readers."""
        slots = self._ordered_slots().take(places).astype(np.int64)
        dead = are_gone(slots, gone)
        if dead.any():
            self._maybe_live = self._maybe_live - bitmap_of(places.compress(dead))
        return slots.compress(~dead)

    def value_after(self, interval: Interval, descending: bool, count: int, gone: BitMap) -> Value:
        """Return the value that follows about ``count`` entries of ``interval``, or None if there are no more."""
        low, high, checked = self._place(interval.low), self._place(interval.high), count + 1
        while True:
            places = self._maybe_live
            start, stop = places.range_cardinality(0, low), places.range_cardinality(0, high)
            if stop - start <= count:
                return None
            place = places[stop - 1 - count if descending else start + count]
            if self._ordered_slots().item(place) not in gone:
                return self._value_at(place)
            checked = min(2 * checked, stop - start)
            self._live(slots_of(places[stop - checked : stop] if descending else places[start : start + checked]), gone)

    @cached_property
    def _rank(self) -> int:
        """The rank of the values' type in the order of all types."""
        return order_key(self.values(self.keys[:1])[0])[0]

    def _place(self, cut: Cut) -> int:
        """Count the entries before ``cut``."""
        if type(cut.value) in self.types and cut.key[0] == self._rank:
            return self._bisect(cut)
        return 0 if cut.key[0] <= self._rank else len(self)

    def _bisect(self, cut: Cut) -> int:
        return (bisect.bisect_right if cut.is_after else bisect.bisect_left)(self._view, self.number(cut.value))

    def _ordered_slots(self) -> NDArray[Any]:
        return self.slots

    def _value_at(self, place: int) -> Value:
        return self.values(self.keys[place : place + 1])[0]

    # --- merging and compaction

    def joined(self, other: Run) -> Run | None:
        """Merge two runs, or return None if their key types differ."""
        if self.coding != other.coding or self.keys.dtype != other.keys.dtype:
            return None
        return self._with(np.concatenate([self.keys, other.keys]), np.concatenate([self.slots, other.slots]))

    def without(self, slots: IntArray) -> Run | None:
        """Return a run without ``slots``, or None if it would be empty."""
        kept = np.flatnonzero(~is_in(self.slots, slots))
        return self._with(self.keys.take(kept), self.slots.take(kept)) if len(kept) else None

    def _with(self, keys: NDArray[Any], slots: NDArray[Any]) -> Run:
        return Run(keys, slots, self.coding)

    @property
    def memory_bytes(self) -> int:
        """Memory used by the arrays, in bytes."""
        return array_bytes(self.keys, self.slots)

    def items(self) -> Iterator[tuple[Any, list[int]]]:
        """Yield each distinct value with its slots."""
        edges = [0, *(np.flatnonzero(self.keys[1:] != self.keys[:-1]) + 1).tolist(), len(self)]
        slots = self.slots.tolist()
        values = self.values(self.keys.take(np.array(edges[:-1], np.int64)))
        for value, (start, stop) in zip(values, pairwise(edges), strict=True):
            yield value, slots[start:stop]


class _Names(Struct, frozen=True):
    """The codes and slots of a run in string order."""

    codes: memoryview
    slots: NDArray[Any]


class StringRun(Run):
    """A run of strings, stored as codes of one dictionary."""

    def __init__(self, keys: NDArray[Any], slots: NDArray[Any], dictionary: Dictionary) -> None:
        super().__init__(keys, slots, _coding_of(dictionary))
        self.dictionary = dictionary
        self._names: _Names | None = None

    def _with(self, keys: NDArray[Any], slots: NDArray[Any]) -> Run:
        return StringRun(keys, slots, self.dictionary)

    def _bisect(self, cut: Cut) -> int:
        names, search = self._sorted(), bisect.bisect_right if cut.is_after else bisect.bisect_left
        return search(names.codes, cut.value, key=self.dictionary.string)

    def _ordered_slots(self) -> NDArray[Any]:
        return self._sorted().slots

    def _value_at(self, place: int) -> Value:
        return self.dictionary.string(self._sorted().codes[place])

    @property
    def memory_bytes(self) -> int:
        names = self._names
        return super().memory_bytes + (0 if names is None else names.slots.nbytes + names.codes.nbytes)

    def _sorted(self) -> _Names:
        while self._names is None:
            build_shared(self._sort, len(self))
        return self._names

    def _sort(self) -> None:
        rows = self.dictionary.ranks()[self.keys]
        rows <<= 32  # sorting each rank with its row in one number is several times faster than argsort
        rows |= np.arange(len(self), dtype=np.uint32)
        rows.sort()
        rows &= 0xFFFF_FFFF
        self._names = _Names(self.keys.take(rows).data, self.slots.take(rows))
        LOADS.note(self.memory_bytes)


def _ranges(starts: NDArray[Any], counts: NDArray[Any]) -> IntArray:
    """Return the concatenation of ``arange(start, start + count)`` for each start and count."""
    ends = np.cumsum(counts)
    total = int(ends[-1]) if len(ends) else 0
    return np.arange(total) + np.repeat(starts - ends + counts, counts)


class Keyed(NamedTuple):
    """The key of each row of a column, and a mask of the rows that no run takes: null and NaN."""

    keys: NDArray[Any]
    coding: Coding
    absent: BoolArray | None


def keyed(column: Column) -> Keyed | None:
    """Return the keys of a column, or None if its values can form no run."""
    if isinstance(column, StringColumn):
        return Keyed(column.codes, _coding_of(column.dictionary), column.nulls())
    if (coded := keys_of(column)) is None:
        return None
    keys, coding = coded
    absent = column.nulls()
    if keys.dtype == np.float64:
        nan = np.isnan(keys)
        absent = nan if absent is None else absent | nan
    return Keyed(keys, coding, absent)


def _coding_of(dictionary: Dictionary) -> Coding:
    return Coding((str,), dictionary.code, dictionary.string)


def run_of(slots: IntArray, column: Column) -> Run | None:
    """Build a run of ``slots``, skipping null and NaN. Return None if empty or unsupported."""
    if (found := keyed(column)) is None:
        return None
    keys, coding, absent = found
    if absent is not None and absent.any():
        kept = np.flatnonzero(~absent)
        keys, slots = keys.take(kept), slots.take(kept)
    if not len(keys):
        return None
    return StringRun(keys, slots, column.dictionary) if isinstance(column, StringColumn) else Run(keys, slots, coding)


class Frozen(Struct, frozen=True):
    """All runs of an index. Among runs of one type, each is more than twice as long as the next."""

    runs: tuple[Run, ...] = ()
    gone: BitMap = field(default_factory=BitMap)
    """Slots that were removed from their runs (tombstones). The writer adds to them in place, and never removes one."""
    top: int = 0
    """An exclusive upper bound on the slots in all runs."""

    @property
    def is_wasteful(self) -> bool:
        """Whether there are enough tombstones for ``settled``."""
        return VALUES.is_wasteful(max(0, sum(map(len, self.runs)) - len(self.gone)), len(self.gone))

    def with_run(self, run: Run) -> Frozen | None:
        """Return a copy with a run of other slots merged in, or None if its string dictionary differs."""
        runs = list(self.runs)
        if isinstance(run, StringRun) and any(
            isinstance(r, StringRun) and r.dictionary is not run.dictionary for r in runs
        ):
            return None
        top = max(self.top, int(run.slots.max()) + 1)
        for i in range(len(runs) - 1, -1, -1):
            if VALUES.joining([len(runs[i])], len(run)) and (joined := runs[i].joined(run)) is not None:
                run = joined
                del runs[i]
        return Frozen((*runs, run), self.gone, top)

    def settled(self) -> Frozen:
        """Return a compacted copy without the removed slots."""
        if not self.gone:
            return self
        gone = slots_of(self.gone)
        runs = tuple(rest for run in self.runs if (rest := run.without(gone)) is not None)
        return Frozen(runs, top=self.top if runs else 0)

    def find(self, value: Value) -> list[int]:
        """Return the live slots that have ``value``, ascending."""
        found: list[int] = []
        number = key = None
        for run in self.runs:
            if type(value) not in run.types:
                continue
            if run.number != number:  # finding a string's code takes longer than searching a run
                number = run.number
                key = number(value)
            if rows := run.rows_of_key(key):
                found += run.slots[rows[0] : rows[1]].tolist()
        if found and self.gone:
            found = [slot for slot in found if slot not in self.gone]
        return sorted(found) if len(self.runs) > 1 else found

    def find_all(self, values: Sequence[Value]) -> tuple[IntArray, IntArray]:
        """Look up many values. Return the live matches as arrays (index in ``values``, slot), sorted by both."""
        found = [run.find_all(values) for run in self.runs]
        places = np.concatenate([_NONE, *(places for places, _ in found)])
        slots = np.concatenate([_NONE, *(slots for _, slots in found)])
        if self.gone:
            left = ~are_gone(slots, self.gone)
            places, slots = places.compress(left), slots.compress(left)
        if len(found) > 1:
            order = np.lexsort((slots, places))
            places, slots = places.take(order), slots.take(order)
        return places, slots

    def holders(self, value: Value) -> BitMap:
        """Return the live slots that have ``value``."""
        found = BitMap()
        for run in self.runs:
            if rows := run.rows(value):
                found |= run.common.holders(*rows) - self.gone
        return found

    def items(self) -> Iterator[tuple[Value, list[int]]]:
        """Yield the values of each run with their live slots."""
        for run in self.runs:
            for value, slots in run.items():
                if kept := [slot for slot in slots if slot not in self.gone]:
                    yield value, kept
