"""The run-length encoding of the mapping between slots and ids.

A *run* is a stretch of slots with consecutive ids. An id that is reserved but unused, or committed out of order, starts
a new run, so a database with overlapping transactions gains runs for as long as it lives. They are kept in a few levels
of decreasing size, as in a log-structured merge tree. An append usually copies only the last and smallest level.
"""

from __future__ import annotations

import bisect
from collections.abc import Sequence
from typing import Final

import numpy as np
from numpy.typing import DTypeLike

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import is_ascending, true_positions
from memoradb.core.ram.footprint import array_bytes

LEVEL_RUNS_MIN: Final = 256
"""The runs below which a level takes in every append. Copying them costs less than the call into numpy."""

LEVEL_RATIO: Final = 16
"""Each level has more than this many times the runs of the next, so ten million runs take at most five levels."""


class _Level:
    """The runs of one range of slots. There is at least one."""

    __slots__ = ("first_slot", "ids", "least_id", "order", "slots")

    def __init__(self, slots: IntArray, ids: IntArray, least_id: int) -> None:
        self.slots = slots
        """The first slot of each run, ascending."""
        self.ids = ids
        """The first id of each run."""
        self.first_slot: int = slots.item(0)
        self.least_id = least_id
        self.order: IntArray | None = None
        """The permutation that sorts the runs by id, once a lookup has needed it."""

    def by_id(self) -> IntArray:
        """Return ``order``, and compute it if necessary."""
        if self.order is None:
            self.order = self.ids.argsort(kind="stable")
        return self.order

    def joined(self, later: _Level) -> _Level:
        """Return a level that also has the runs of the next one."""
        slots, ids = np.concatenate((self.slots, later.slots)), np.concatenate((self.ids, later.ids))
        return _Level(slots, ids, min(self.least_id, later.least_id))

    def ids_of(self, slots: IntArray) -> IntArray:
        """Map slots to ids. The result means nothing for the slots of other levels."""
        run = self.slots.searchsorted(slots, "right") - 1
        return slots + (self.ids.take(run) - self.slots.take(run))

    def slots_of(self, ids: IntArray, stop: int, is_by_id: bool) -> IntArray:
        """Map ids to slots, or to -1 if they are not in this level, which ends before the slot ``stop``."""
        order = None if is_by_id else self.by_id()
        place = self.ids.searchsorted(ids, "right", order) - 1
        run = place if order is None else order.take(place, mode="clip")
        found = self.slots.take(run, mode="clip") + (ids - self.ids.take(run, mode="clip"))
        stops = np.where(run < len(self.slots) - 1, self.slots.take(run + 1, mode="clip"), stop)
        return np.where((place >= 0) & (found < stops), found, -1)


class Runs:
    """An immutable mapping between slots and ids, which readers use without a lock."""

    __slots__ = ("_levels", "is_by_id", "plain")

    def __init__(self, levels: Sequence[_Level] = (), is_by_id: bool = True) -> None:
        self._levels = levels
        self.is_by_id = is_by_id
        """Whether slot order equals id order."""
        self.plain = not levels or (len(levels[0].slots) == 1 and levels[0].least_id == 0)
        """Whether every id equals its slot."""

    @property
    def memory_bytes(self) -> int:
        """Memory used by the arrays."""
        orders = [level.order for level in self._levels if level.order is not None]
        return array_bytes(*orders) + sum(array_bytes(level.slots, level.ids) for level in self._levels)

    def ids_of(self, slots: IntArray) -> IntArray:
        """Map existing slots to ids."""
        if self.plain:
            return np.asarray(slots, np.int64)
        if len(slots) == 1:  # the common case in writes
            return np.array((self.id_of(slots.item(0)),), np.int64)
        ids = self._levels[0].ids_of(slots)
        for level in self._levels[1:]:
            rows = true_positions(slots >= level.first_slot)
            if not len(rows):
                break
            ids[rows] = level.ids_of(slots.take(rows))
        return ids

    def id_of(self, slot: int) -> int:
        """Return the id of an existing slot."""
        if self.plain:
            return slot
        level = self._levels[0]
        for later in self._levels:
            if later.first_slot <= slot:
                level = later
        run = bisect.bisect(level.slots.data, slot) - 1
        return slot + level.ids.item(run) - level.slots.item(run)

    def slots_of(self, ids: IntArray, count: int) -> IntArray:
        """Map ids to slots in a table of ``count`` elements. Unknown ids map to -1."""
        if self.plain:
            return np.where((ids >= 0) & (ids < count), ids, -1)
        first, *later = self._levels
        stops = [level.first_slot for level in later] + [count]
        slots = first.slots_of(ids, stops[0], self.is_by_id)
        for level, stop in zip(later, stops[1:], strict=True):
            rows = true_positions((slots < 0) & (ids >= level.least_id))
            if len(rows):
                slots[rows] = level.slots_of(ids.take(rows), stop, self.is_by_id)
        return slots

    def slot_of(self, identity: int, count: int) -> int:
        """Return the slot of an id, or -1 if it is unknown."""
        if self.plain:
            return identity if 0 <= identity < count else -1
        stop = count
        for level in reversed(self._levels):
            if identity >= level.least_id:
                ids, slots = level.ids.data, level.slots.data
                if self.is_by_id:
                    run = bisect.bisect(ids, identity) - 1
                else:
                    order = level.by_id().data
                    run = order[bisect.bisect(order, identity, key=ids.__getitem__) - 1]
                slot = slots[run] + identity - ids[run]
                if slot < (slots[run + 1] if run + 1 < len(slots) else stop):
                    return slot
            stop = level.first_slot
        return -1

    def extended(self, slots: IntArray, ids: IntArray) -> Runs:
        """Return a mapping with additional runs, given by the first slot and id of each. It keeps the arrays."""
        if not len(slots):
            return self
        levels = list(self._levels)
        is_by_id = self.is_by_id and is_ascending(ids) and (not levels or levels[-1].ids.item(-1) < ids.item(0))
        last = _Level(np.asarray(slots, np.int64), np.asarray(ids, np.int64), ids.item(ids.argmin()))
        while levels and len(levels[-1].slots) <= max(LEVEL_RUNS_MIN, LEVEL_RATIO * len(last.slots)):
            last = levels.pop().joined(last)
        return Runs((*levels, last), is_by_id)

    def count_below(self, slot: int) -> int:
        """Return the number of runs that start below a slot."""
        return sum(int(level.slots.searchsorted(slot)) for level in self._levels)

    def between(self, first: int, stop: int, dtype: DTypeLike) -> tuple[IntArray, IntArray]:
        """Return the first slot and id of the runs numbered ``first`` to ``stop``. They must fit ``dtype``."""
        slots, ids, passed = [np.zeros(0, np.int64)], [np.zeros(0, np.int64)], 0
        for level in self._levels:
            part = slice(max(first - passed, 0), max(stop - passed, 0))
            slots.append(level.slots[part])
            ids.append(level.ids[part])
            passed += len(level.slots)
        return np.concatenate(slots, dtype=dtype), np.concatenate(ids, dtype=dtype)
