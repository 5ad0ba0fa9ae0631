"""The state of searches: an array with an entry for every node and search, of which few may be used.

It starts as a few sorted runs of keys, as in a log-structured merge tree, so that a search costs what it visits. Once
the work on those would have paid for zeroing the whole array, it turns dense: a lookup is then a gather, and a write a
scatter. Unions of Roaring bitmaps were measured too, and were 2 to 70 times slower for a frontier of 600 nodes.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, Protocol

import numpy as np
from numpy.typing import DTypeLike, NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct, first_places, is_ascending, run_starts

BYTES_PER_KEY: Final = 128
"""The bytes that can be zeroed in the time that the sorted runs take for one key, about 25 ns."""

KEYS_PER_CALL: Final = 512
"""The fixed cost of one operation on the sorted runs, in keys."""

FREE_BYTES: Final = 1 << 19
"""An array up to this size is dense from its first use. Zeroing it takes about 15 microseconds."""

RUN_RATIO: Final = 8
"""Each run is at least this many times as long as the next, so that a lookup searches only a few."""

SORTED_SHARE: Final = 64
"""A dense array deduplicates new keys by sorting if they are under 1/64 of its size, and otherwise by a scan."""

_NEW: Final = 2


class Account(Protocol):
    """Keeps track of the memory and the work of some arrays."""

    def hold(self, bytes: int) -> None: ...
    def has_room(self, bytes: int) -> bool: ...
    def note_step(self, keys: int) -> None: ...


class SparseArray:
    """``size`` integers that are 0 at first. As a set, it has the keys whose entry is not 0."""

    __slots__ = ("_account", "_bytes", "_dense", "_dtype", "_runs", "_work", "size")

    def __init__(self, size: int, dtype: DTypeLike = np.uint8, account: Account | None = None) -> None:
        self.size = size
        self._dtype = np.dtype(dtype)
        self._account = account
        self._dense: NDArray[Any] | None = None
        self._runs: list[tuple[IntArray, NDArray[Any]]] = []
        """Sorted keys with their values. Later runs are shorter, and override earlier ones."""
        self._work = 0
        self._bytes = 0

    def take(self, keys: IntArray) -> NDArray[Any]:
        """Return the entries at ``keys``."""
        dense = self._dense_for(keys)
        return self._looked_up(keys) if dense is None else dense.take(keys)

    def reader(self) -> Callable[[int], int]:
        """Return the form of ``take`` for single keys."""
        return self._item if self._dense is None else self._dense.item

    def _item(self, key: int) -> int:
        if self._dense is not None:  # since the reader was made
            return self._dense.item(key)
        for run, values in reversed(self._runs):
            place = run.searchsorted(key)
            if place < len(run) and run.item(place) == key:
                return values.item(place)
        return 0

    def put(self, keys: IntArray, values: NDArray[Any] | int) -> None:
        """Assign to the entries at ``keys``. A key that is repeated gets one of its values."""
        if (dense := self._dense_for(keys)) is not None:
            dense[keys] = values
        elif isinstance(values, int):
            self._append(distinct(keys), values)
        else:
            keys, places = first_places(keys)
            self._append(keys, values.take(places))

    def add(self, keys: IntArray) -> IntArray:
        """Add ``keys`` to the set, and return the new ones, sorted and distinct."""
        dense = self._dense_for(keys)
        if dense is None:
            keys = distinct(keys)
            fresh = keys.compress(self._looked_up(keys) == 0) if self._runs else keys
            self._append(fresh, 1)
            return fresh
        fresh = keys.compress(dense.take(keys) == 0)
        if len(fresh) * SORTED_SHARE < self.size:
            fresh = distinct(fresh)
        else:
            dense[fresh] = _NEW
            fresh = np.flatnonzero(dense == _NEW)
        dense[fresh] = 1
        return fresh

    def claim(self, keys: IntArray, values: NDArray[Any] | None = None) -> IntArray:
        """Add ``keys`` to the set, and return where each new one first occurs, in ascending order of the keys.

        A new key gets the entry of ``values`` at that place, or 1.
        """
        dense = self._dense_for(keys)
        if dense is None:
            keys, places = first_places(keys)
            if self._runs:
                is_new = self._looked_up(keys) == 0
                keys, places = keys.compress(is_new), places.compress(is_new)
            self._append(keys, 1 if values is None else values.take(places))
            return places
        new = (dense.take(keys) == 0).nonzero()[0]
        keys, places = first_places(keys.take(new))
        places = new.take(places)
        dense[keys] = 1 if values is None else values.take(places)
        return places

    def release(self) -> None:
        """Give the memory back to the account. The array must not be used afterwards."""
        self._resize(0)

    def _dense_for(self, keys: IntArray) -> NDArray[Any] | None:
        """Count an operation on ``keys``, and return the dense array if there is one or it now pays."""
        account = self._account
        if account is not None:
            account.note_step(len(keys))
        if self._dense is None:
            self._work += len(keys) + KEYS_PER_CALL
            bytes = self.size * self._dtype.itemsize
            is_paid_for = bytes <= FREE_BYTES + BYTES_PER_KEY * self._work
            if is_paid_for and (account is None or account.has_room(bytes - self._bytes)):
                self._resize(bytes)
                self._dense = np.zeros(self.size, self._dtype)
                for run, values in self._runs:
                    self._dense[run] = values
                self._runs = []
        return self._dense

    def _looked_up(self, keys: IntArray) -> NDArray[Any]:
        found = np.zeros(len(keys), self._dtype)
        for run, values in self._runs:
            places = run.searchsorted(keys)
            hits = (run.take(places, mode="clip") == keys).nonzero()[0]
            if len(hits):
                found[hits] = values.take(places.take(hits))
        return found

    def _append(self, keys: IntArray, values: NDArray[Any] | int) -> None:
        """Add a run of sorted, distinct keys, and merge it with the runs that are not much longer."""
        if not len(keys):
            return
        self._resize(self._bytes + len(keys) * (8 + self._dtype.itemsize))
        merged = [(keys, np.full(len(keys), values, self._dtype))]
        length = len(keys)
        while self._runs and len(self._runs[-1][0]) < RUN_RATIO * length:
            merged.append(self._runs.pop())
            length += len(merged[-1][0])
        if len(merged) > 1:
            keys, entries = map(np.concatenate, zip(*merged, strict=True))
            order = keys.argsort(kind="stable")  # merges the runs in linear time, with the latest first among equals
            keys = keys.take(order)
            if not is_ascending(keys):
                first = run_starts(keys)
                keys, order = keys.take(first), order.take(first)
            merged = [(keys, entries.take(order))]
        self._runs += merged

    def _resize(self, bytes: int) -> None:
        more, self._bytes = bytes - self._bytes, bytes
        if self._account is not None:
            self._account.hold(more)
