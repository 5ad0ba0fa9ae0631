"""The LRU cache behind both levels of the plan cache: by exact text, and by fingerprint.

An entry is valid for one schema version and one statistics generation. The number of entries is bounded, and very long
texts are not cached. Changes take a lock; lookups rely on each operation with a string key being atomic.
"""

from __future__ import annotations

from collections import OrderedDict

from msgspec import Struct

from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.limits import PLAN_CACHE_ENTRIES, PLAN_CACHE_TEXT_BYTES


class CacheCounters(Struct):
    """The hit and miss counts of one cache."""

    hits: int = 0
    misses: int = 0


class PlanCache[T]:
    """Least-recently-used map from text to ``T``, for one level."""

    def __init__(self, entries_max: int = PLAN_CACHE_ENTRIES) -> None:
        self._entries: OrderedDict[str, tuple[tuple[int, int], T]] = OrderedDict()
        self._entries_max = entries_max
        self._lock = SectionLock()
        self.counters = CacheCounters()
        self.characters = 0
        """The total length of the keys."""

    def __len__(self) -> int:
        return len(self._entries)

    def __contains__(self, key: str) -> bool:
        return key in self._entries

    def get(self, key: str, version: tuple[int, int]) -> T | None:
        """Return the entry for ``key`` if it has this (schema version, statistics generation), or else None."""
        entry = self._entries.get(key)
        if entry is None or entry[0] != version:
            self.counters.misses += 1
            return None
        self.counters.hits += 1
        try:  # noqa: SIM105 - ``suppress`` would cost more than the lookup
            self._entries.move_to_end(key)
        except KeyError:  # another thread has just evicted it
            pass
        return entry[1]

    def peek(self, key: str, version: tuple[int, int]) -> T | None:
        """Like ``get``, but do not count as a use."""
        entry = self._entries.get(key)
        return entry[1] if entry is not None and entry[0] == version else None

    def put(self, key: str, version: tuple[int, int], value: T) -> None:
        """Store ``value``, evicting the least recently used entry if the cache is full."""
        if len(key) > PLAN_CACHE_TEXT_BYTES:
            return
        with self._lock:
            if key not in self._entries:
                self.characters += len(key)
            self._entries[key] = (version, value)
            self._entries.move_to_end(key)
            while len(self._entries) > self._entries_max:
                self.characters -= len(self._entries.popitem(last=False)[0])

    def clear(self) -> None:
        """Remove all entries."""
        with self._lock:
            self._entries.clear()
            self.characters = 0
