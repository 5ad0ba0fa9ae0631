"""Finds the keys that an element may have, without asking every column.

Each column knows its *owners*. This index caches which columns have an owner in each block of slots. A block is derived
on first use from the larger block around it, and the writer keeps it current. A slot stays an owner for as long as any
snapshot may read a value there, so one index serves all snapshots.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency import sections
from memoradb.core.numeric.arrays import distinct

from ..graph.bitmaps import bitmap_of

if TYPE_CHECKING:
    from .column import PropertyColumn

BLOCK_BITS: Final = 6
"""A block has 64 slots, or 64 blocks of the level below."""
LEVELS: Final = 3

COMMON_OWNERS: Final = 256
"""Owners in 64 blocks from which a column is listed in all of them. If scattered, they reach 98 % of them anyway."""

DIRECT_KEYS: Final = 8
"""Keys per requested slot up to which all columns are asked, and nothing is cached."""


class KeyIndex:
    """The candidate keys of nodes or of relationships, in the order of their first use."""

    def __init__(self) -> None:
        self.keys: list[str] = []
        """By column number. A key is added once its column exists."""
        self.numbers: dict[str, int] = {}
        """The column number of each key."""
        self._levels: list[dict[int, tuple[int, ...]]] = [{} for _ in range(LEVELS)]
        """The sorted column numbers of each block, from the smallest blocks to the largest."""
        self._pending: deque[tuple[int, IntArray]] = deque()
        """Column numbers, each with the blocks in which it has new owners that the cache may lack."""
        self._lock = threading.Lock()
        """Held while blocks are derived or updated. A commit never waits for it."""

    def of_slot(self, columns: Mapping[str, PropertyColumn], slot: int) -> list[str]:
        """Return a superset of an element's keys."""
        if slot < 0:
            return []
        keys = self.keys
        if len(keys) > DIRECT_KEYS:
            keys = [keys[number] for number in self._block(columns, int(slot) >> BLOCK_BITS)]
        return [key for key in keys if slot in columns[key].owners]

    def of_slots(self, columns: Mapping[str, PropertyColumn], slots: IntArray) -> list[str]:
        """Return a superset of the keys that any of the elements has."""
        keys, slots = self.keys, np.maximum(slots, 0)
        if len(keys) > DIRECT_KEYS * len(slots):
            numbers: set[int] = set()
            for block in dict.fromkeys((slots >> BLOCK_BITS).tolist()):
                numbers.update(self._block(columns, block))
            keys = [keys[number] for number in sorted(numbers)]
        wanted = bitmap_of(slots)
        return [key for key in keys if wanted.intersect(columns[key].owners)]

    def _block(self, columns: Mapping[str, PropertyColumn], block: int) -> Sequence[int]:
        found = None if self._pending else self._levels[0].get(block)
        if found is not None:
            return found
        with sections.CRITICAL, self._lock:
            self._add_pending()
            if block not in self._levels[0]:
                self._split(columns, block >> BLOCK_BITS)
            return self._levels[0][block]

    def _split(self, columns: Mapping[str, PropertyColumn], parent: int) -> None:
        """Derive the smallest blocks of ``parent`` together, so that each of its columns is asked only once."""
        blocks = range(parent << BLOCK_BITS, (parent + 1) << BLOCK_BITS)
        slots = BitMap(range(blocks.start << BLOCK_BITS, blocks.stop << BLOCK_BITS))
        common: list[int] = []
        rare: dict[int, set[int]] = {}
        for number in self._derived(columns, 1, parent):
            owners = columns[self.keys[number]].owners & slots
            if len(owners) >= COMMON_OWNERS:
                common.append(number)
                continue
            for slot in owners:
                rare.setdefault(slot >> BLOCK_BITS, set()).add(number)
        found = dict.fromkeys(blocks, tuple(common))
        for block, numbers in rare.items():
            found[block] = tuple(sorted(numbers.union(common)))
        self._levels[0].update(found)

    def _derived(self, columns: Mapping[str, PropertyColumn], level: int, block: int) -> Sequence[int]:
        if level == LEVELS:
            return range(len(self.keys))
        known = self._levels[level]
        if block not in known:
            bits = BLOCK_BITS * (level + 1)
            start, stop = block << bits, (block + 1) << bits
            around = self._derived(columns, level + 1, block >> BLOCK_BITS)
            known[block] = tuple([n for n in around if columns[self.keys[n]].owners.range_cardinality(start, stop)])
        return known[block]

    def add(self, number: int, slots: IntArray) -> None:
        """Note that a column has got these owners. Writer only."""
        if not self._lock.locked() and not self._levels[-1]:
            return  # a block that is derived from now on includes them
        self._pending.append((number, distinct(slots >> BLOCK_BITS)))
        if self._lock.acquire(blocking=False):
            try:
                self._add_pending()
            finally:
                self._lock.release()

    def _add_pending(self) -> None:
        for _ in range(len(self._pending)):
            number, smallest = self._pending[0]
            blocks = set(smallest.tolist())
            for known in self._levels:
                for block in sorted(known.keys() & blocks):
                    if number not in known[block]:
                        known[block] = tuple(sorted((*known[block], number)))
                blocks = {block >> BLOCK_BITS for block in blocks}
            self._pending.popleft()  # only now may readers skip the lock

    def clear(self) -> None:
        """Drop the cached blocks, after columns have lost owners."""
        with sections.CRITICAL, self._lock:
            self._levels = [{} for _ in range(LEVELS)]
