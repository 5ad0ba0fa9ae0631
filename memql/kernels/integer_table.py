"""A vectorised hash table for integer keys, using open addressing with quadratic probing.

Each round probes one bucket for every unresolved key. A key is resolved if the bucket holds it, moves on if the bucket
holds another key, and claims the bucket if it is empty. If several keys claim one bucket, one wins and the others keep
probing. The steps are 1, 2, 3 and so on, which reaches every bucket. With equal steps, keys of some strides, such as
packed pairs (i, i + 1), form runs that take hundreds of rounds.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.limits import BATCH_ROWS

MIX: Final = np.uint64(0x9E3779B97F4A7C15)
"""The multiplier for Fibonacci hashing: 2^64 divided by the golden ratio."""

FIRST_MAX: Final = 8_192
"""The number of keys up to which sorting is cheaper than building the table; most queries stay below it."""


class IntegerTable:
    """Assigns consecutive numbers to distinct integers, from 0 in order of first appearance."""

    def __init__(self, keys: IntArray | None = None, check: Callable[[], None] = lambda: None) -> None:
        """Start with the distinct ``keys``, if given. ``check`` is called during rebuilds for cancellation."""
        self._check = check
        self.keys: IntArray = np.empty(0, np.int64) if keys is None else keys
        """The keys, indexed by their number. Only the first ``count`` entries are valid."""
        self.count = 0 if keys is None else len(keys)
        self._bits = 11
        self._numbers = np.zeros(0, np.int32)
        self._behind = True
        """Whether the bucket array has yet to be built."""

    @property
    def bytes(self) -> int:
        """The memory used by the table, in bytes."""
        return self.keys.nbytes + self._numbers.nbytes

    def assign(self, keys: IntArray) -> tuple[IntArray, IntArray]:
        """Insert ``keys``; return their numbers and the ascending positions at which new keys first occur."""
        if self._behind and self.count + len(keys) <= FIRST_MAX:
            return self._sorted(keys)
        if self._behind or 2 * (self.count + len(keys)) > len(self._numbers):
            self._rebuild(self.count + len(keys))
        numbers, places = self._place(keys)
        new = (numbers >= self.count).nonzero()[0]
        if not len(new):
            return numbers, new
        first = numbers.take(new) - self.count
        fresh = new.compress(first == new)
        if len(fresh) == len(keys):  # the provisional numbers are final
            self.count += len(keys)
            return numbers, fresh
        # Close the gaps between the provisional numbers.
        rank = np.empty(len(keys), np.int64)
        rank[fresh] = final = np.arange(self.count, self.count + len(fresh))
        numbers[new] = rank.take(first)
        self._numbers[places.take(fresh)] = final + 1
        self._append(keys.take(fresh))
        return numbers, fresh

    def find(self, keys: IntArray) -> IntArray:
        """Return each key's number, or -1 if it is absent."""
        if self._behind:
            self._rebuild(self.count)
        numbers = np.full(len(keys), -1, np.int64)
        pending = np.arange(len(keys))
        places = self._hashed(keys)
        mask = len(self._numbers) - 1
        step = 0
        while len(pending):
            step += 1
            found = self._numbers.take(places) - 1
            occupied = np.flatnonzero(found >= 0)
            pending, places, found = pending.take(occupied), places.take(occupied), found.take(occupied)
            same = self.keys.take(found) == keys.take(pending)
            hit = np.flatnonzero(same)
            numbers[pending.take(hit)] = found.take(hit)
            miss = np.flatnonzero(~same)
            pending, places = pending.take(miss), (places.take(miss) + step) & mask
        return numbers

    def _sorted(self, keys: IntArray) -> tuple[IntArray, IntArray]:
        """Implement ``assign`` for small inputs by sorting, without building the bucket array."""
        known = self.count
        together = np.concatenate([self.keys[:known], keys]) if known else keys
        _, first, inverse = np.unique(together, return_index=True, return_inverse=True)
        order = np.argsort(first)  # the known keys come first, in the order of their numbers
        rank = np.empty(len(order), np.int64)
        rank[order] = np.arange(len(order))
        fresh = first.take(order[known:]) - known
        self._append(keys.take(fresh))
        return rank.take(inverse.reshape(-1)[known:]), fresh

    def _hashed(self, keys: IntArray) -> IntArray:
        mixed = keys.astype(np.uint64)
        mixed ^= mixed >> np.uint64(32)
        mixed *= MIX
        mixed >>= np.uint64(64 - self._bits)
        return mixed.view(np.int64)

    def _place(self, keys: IntArray) -> tuple[IntArray, IntArray]:
        """Probe and insert; return each key's number and bucket.

        A new key whose first row is i gets the provisional number ``count + i``.
        """
        self._reserve(len(keys))
        self.keys[self.count : self.count + len(keys)] = keys  # so that a provisional number finds its key too
        numbers = np.empty(len(keys), np.int64)
        pending, places = np.arange(len(keys)), self._hashed(keys)
        final_places = places
        mask = len(self._numbers) - 1
        step = 0
        while len(pending):
            found = self._numbers.take(places).astype(np.int64)
            if len(free := (found == 0).nonzero()[0][::-1]):  # written in reverse, so the first row wins
                where = places.take(free)
                self._numbers[where] = pending.take(free) + (self.count + 1)
                found[free] = self._numbers.take(where)
            found -= 1
            if step:
                numbers[pending], final_places[pending] = found, places
            else:
                numbers = found
            step += 1
            miss = (self.keys.take(found) != keys).nonzero()[0]
            pending, keys, places = pending.take(miss), keys.take(miss), (places.take(miss) + step) & mask
        return numbers, final_places

    def _reserve(self, more: int) -> None:
        if self.count + more > len(self.keys):
            grown = np.empty(max(self.count + more, 2 * len(self.keys)), np.int64)
            grown[: self.count] = self.keys[: self.count]
            self.keys = grown

    def _append(self, keys: IntArray) -> None:
        self._reserve(len(keys))
        self.keys[self.count : self.count + len(keys)] = keys
        self.count += len(keys)

    def _rebuild(self, room: int) -> None:
        """Allocate buckets for ``room`` keys at a load factor of at most 1/4, and reinsert the keys in chunks.

        The table is rebuilt at 1/2, so it grows fourfold. Buckets have 32 bits, as slots do.
        """
        self._behind = False
        self._bits = max(11, (4 * room).bit_length())
        # Store number + 1 so that 0 means empty: the OS allocates zeroed pages lazily.
        self._numbers = np.zeros(1 << self._bits, np.int32)
        mask = len(self._numbers) - 1
        for start in range(0, self.count, BATCH_ROWS):
            self._check()
            pending = np.arange(start, min(start + BATCH_ROWS, self.count))
            places = self._hashed(self.keys[start : start + len(pending)])
            step = 0
            while len(pending):
                step += 1
                free = np.flatnonzero(self._numbers.take(places) == 0)
                self._numbers[places.take(free)] = pending.take(free) + 1
                lost = np.flatnonzero(self._numbers.take(places) != pending + 1)
                pending, places = pending.take(lost), (places.take(lost) + step) & mask
