"""The dictionary of a range index: the slots of each equivalence key, for one writer and concurrent readers.

A key has one slot, a short list that is replaced on each change, or a bitmap that changes in place and that readers
copy. The writer only logs new keys. Readers that need the order insert those into it, and drop the removed keys that
they come across. Once most logged keys are removed, the index continues with a ``compacted`` copy. A reader may finish
with the original, which has all changes up to its snapshot.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from itertools import chain
from operator import itemgetter, pos
from typing import Any, Final, TypeAlias

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.builds import build_shared
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import ITEMS, checked, paced_sorted
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.ram.footprint import ENTRY_BYTES

from ..merge_policy import ENTRIES
from .interval import Interval
from .sorted_keys import SortedKeys

LISTED_MAX: Final = 32
"""The most slots of a key that are kept in a list, which a point lookup returns without converting it."""

FRESH_PART: Final = 8
"""All keys are sorted again if the new ones exceed this fraction (1/n) of them."""

Held: TypeAlias = int | list[int] | BitMap


def listed(held: Held | None) -> list[int]:
    """Return the slots of a key, ascending. Do not modify the result."""
    if held is None:
        return []
    if isinstance(held, int):
        return [held]
    return held if isinstance(held, list) else held.copy().to_array().tolist()


def pairs_of(entries: Iterable[tuple[int, Held | None]]) -> tuple[list[int], list[int]]:
    """Flatten the slots that were found for each row into parallel lists of rows and slots."""
    rows: list[int] = []
    slots: list[int] = []
    for row, held in entries:
        if isinstance(held, int):
            rows.append(row)
            slots.append(held)
        elif held is not None:
            several = listed(held)
            rows += [row] * len(several)
            slots += several
    return rows, slots


def _packed(slots: list[int]) -> Held:
    if len(slots) == 1:
        return slots[0]
    return slots if len(slots) <= LISTED_MAX else BitMap(slots)


class Postings:
    """Maps keys to slots. ``order_key`` gives the sort key of a key's value."""

    def __init__(self, order_key: Callable[[Any], Any]) -> None:
        values: dict[Any, Any] = {}
        self._order_key = order_key
        self.held: dict[Any, Held] = {}
        self.values = values
        """The original value, for keys that differ from it. It outlives its key, which the order may still have."""
        self._log: list[Any] = []
        """All keys in insertion order. A key that was removed and reinserted appears twice."""
        self._order = 0, SortedKeys.of([], lambda key: order_key(values.get(key, key)))
        """A length of the log, and the keys up to there."""

    @property
    def memory_bytes(self) -> int:
        """Estimated bytes of the tables and of the keys in the log, without the slots."""
        return 8 * self._order[0] + ENTRY_BYTES * (len(self._log) + len(self.values))

    @property
    def is_wasteful(self) -> bool:
        """Whether enough keys were removed for ``compacted``."""
        return ENTRIES.is_wasteful(len(self.held), len(self._log) - len(self.held))

    def compacted(self) -> Postings:
        """Return a copy without the removed keys. It shares the bitmaps, and sorts its keys when they are needed."""
        copy = Postings(self._order_key)
        copy.held = dict(self.held.items())  # ``copy`` would keep the size of the table
        copy._log = list(copy.held)
        converted = list(filter(self.values.__contains__, copy._log)) if self.values else []
        copy.values.update(zip(converted, map(self.values.__getitem__, converted), strict=True))
        return copy

    # --- changes

    def add(self, key: Any, value: Any, slots: list[int]) -> None:
        """Add ascending ``slots`` to a key."""
        held = self.held.get(key)
        if held is None:
            if key is not value:
                self.values[key] = value
            self.held[key] = slots[0] if len(slots) == 1 else _packed(slots)
            self._log.append(key)
        elif not isinstance(held, BitMap):
            self.held[key] = _packed(sorted({*listed(held), *slots}))
        elif len(slots) == 1:
            held.add(slots[0])
        else:
            held.update(slots)

    def add_distinct(self, keys: list[Any], values: list[Any], slots: list[int]) -> bool:
        """Add one slot for each key if all keys are new and distinct; return whether they were."""
        fresh = dict(zip(keys, slots, strict=True))
        if len(fresh) < len(keys) or not self.held.keys().isdisjoint(keys):
            return False
        if keys is not values:
            self.values.update(zip(keys, values, strict=True))
        self.held.update(fresh)
        self._log += keys
        return True

    def remove(self, key: Any, slot: int) -> None:
        """Remove a slot from a key, if it is there."""
        held = self.held.get(key)
        if isinstance(held, BitMap):
            held.discard(slot)
            if not held:
                del self.held[key]
        elif isinstance(held, list):
            self.held[key] = _packed([other for other in held if other != slot])
        elif held == slot:
            del self.held[key]

    def remove_all(self, keys: Iterable[Any], slots: BitMap) -> None:
        """Remove ``slots`` from each of ``keys``."""
        table = self.held
        for key in dict.fromkeys(filter(table.__contains__, keys)):
            held = table[key]
            if isinstance(held, int):
                if held in slots:
                    del table[key]
            elif rest := held - slots if isinstance(held, BitMap) else [slot for slot in held if slot not in slots]:
                table[key] = rest if len(rest) > 1 else rest[0]
            else:
                del table[key]

    # --- lookups

    def added_since(self, count: int) -> list[Any]:
        """Return a piece of the keys that were added after the first ``count``, including those removed since."""
        return self._log[count : count + ITEMS]

    def holders(self, key: Any) -> BitMap:
        """Return the slots of a key in a new bitmap."""
        held = self.held.get(key)
        return BitMap(held if isinstance(held, BitMap) else listed(held), optimize=False)

    def within(self, interval: Interval, test: Callable[[Any], bool] | None = None) -> IntArray:
        """Return the slots whose value lies in ``interval`` and passes ``test``, in any order."""
        logged, order = self._sorted()
        rare: list[int] = []
        common: list[IntArray] = []
        has_removed = False
        for keys in order.within(interval):
            check_cancelled()
            wanted = keys if test is None else [key for key in keys if test(self.values.get(key, key))]
            for held in map(self.held.get, wanted):
                if isinstance(held, int):
                    rare.append(held)
                elif isinstance(held, list):
                    rare += held
                elif held is None:
                    has_removed = True
                else:
                    common.append(slots_of(held.copy()))
        if has_removed:
            self._order = logged, order.pruned(interval, self.held)
        return np.concatenate([np.array(rare, np.int64), *common])

    def value_after(self, interval: Interval, descending: bool, count: int) -> Any:
        """Return the value that follows about ``count`` entries of ``interval``, or None if there are no more."""
        for key in chain.from_iterable(self._sorted()[1].within(interval, descending)):
            held = self.held.get(key)
            count -= 1 if held is None or isinstance(held, int) else len(held)
            if count < 0 and held is not None:
                return self.values.get(key, key)
        return None

    def contents(self, others: Iterable[tuple[Any, Collection[int]]]) -> dict[Any, Any]:
        """Return the slot or sorted slots of each key, including the (key, slots) pairs ``others``."""
        found = {key: listed(held) for key, held in self.held.copy().items()}
        for key, slots in others:
            found[key] = sorted([*slots, *found.get(key, ())])
        return {key: slots if len(slots) > 1 else slots[0] for key, slots in found.items()}

    def _sorted(self) -> tuple[int, SortedKeys]:
        """Bring ``_order`` up to date and return it. If readers race, each result is valid for its length."""
        logged = len(self._log)
        while (found := self._order)[0] < logged:
            # Inserting a key costs about as much as sorting ``FRESH_PART`` of them.
            build_shared(self._sort, min((logged - found[0]) * FRESH_PART, len(self.held)))
        return found

    def _sort(self) -> None:
        known, order = self._order
        logged = len(self._log)
        if logged > known:
            if order.blocks and (logged - known) * FRESH_PART <= len(self.held):
                order = order.with_keys(self._log[known:logged])
            else:
                order = SortedKeys.of(_in_order(list(self.held.copy()), order.order_of), order.order_of)
            self._order = logged, order


def _in_order(keys: list[Any], order_of: Callable[[Any], Any]) -> list[Any]:
    kinds = set(map(type, keys))
    if kinds <= {int, float} or kinds == {str}:
        return paced_sorted(keys, str if str in kinds else pos, ITEMS)
    pairs = [(order_of(key), key) for key in checked(keys)]
    return [key for _, key in paced_sorted(pairs, itemgetter(0), ITEMS)]
