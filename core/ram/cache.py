"""Caches with a capacity in bytes and a pluggable eviction policy.

``LruPolicy`` keeps the most recently used entries. It suits expensive values that are requested in bursts.

``TinyLfuPolicy`` keeps the most frequently used entries, based on approximate access counts that decay, so one long
scan does not evict the working set (Einziger, Friedman, Manes 2017, *TinyLFU: A Highly Efficient Cache Admission
Policy*). Entries of different sizes are admitted by the aggregated-victims rule (Einziger, Eytan, Friedman, Manes 2021,
*Lightweight Robust Size Aware Cache Management*).

Results must never depend on what is cached: any entry may be evicted at any time.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from collections.abc import Callable, Hashable
from typing import Final, Protocol, TypeVar

from msgspec import Struct

from ..concurrency.locks import SectionLock
from ..concurrency.single_flight import SingleFlight

K = TypeVar("K", bound=Hashable)

LOOKUPS_BUFFERED_MAX: Final = 64
"""Lookups that share the cost of one critical section. Any change of the cache reports them earlier."""


class CacheStatistics(Struct, frozen=True):
    """A cache's cumulative counters and current size."""

    hits: int
    misses: int
    entries: int
    bytes: int

    @property
    def hit_rate(self) -> float:
        """The fraction of lookups that were hits, or 0 if there were no lookups."""
        asked = self.hits + self.misses
        return self.hits / asked if asked else 0.0


class Policy(Protocol[K]):
    """An eviction policy. It sees only keys and sizes, and is called with the cache's lock held."""

    def asked(self, key: K, present: bool) -> None:
        """Record a lookup of ``key``; ``present`` is true for a hit."""
        ...

    def add(self, key: K, size: int) -> list[K]:
        """Record a new entry and return the keys to evict, which may include the new key."""
        ...

    def remove(self, key: K) -> None:
        """Stop tracking an entry that the cache removed or replaced."""
        ...


class Cache[K: Hashable, V]:
    """A thread-safe key-value cache whose size in bytes is bounded by its policy.

    >>> cache: Cache[str, list[int]] = Cache(LruPolicy(100))
    >>> cache.get_or_load("a", lambda: ([1, 2], 60))
    [1, 2]
    >>> cache.put("b", [3], 60)
    >>> cache.get("a") is None, cache.get("b")
    (True, [3])
    """

    def __init__(self, policy: Policy[K]) -> None:
        self._policy = policy
        self._lock = SectionLock()
        self._entries: dict[K, tuple[V, int]] = {}
        self._lookups: deque[K] = deque()
        """The keys that were asked for since the policy was last told. So a lookup needs no lock."""
        self._loading = SingleFlight()
        self._bytes = 0
        self._hits = self._misses = 0
        self.on_resize: Callable[[int], None] = lambda size: None
        """Told the size in bytes after each change, with the lock held."""

    def get(self, key: K) -> V | None:
        """Return the value of ``key``, or None on a miss."""
        found = self._entries.get(key)
        self._lookups.append(key)
        if len(self._lookups) >= LOOKUPS_BUFFERED_MAX:
            with self._lock:
                self._report_lookups()
        if found is None:
            self._misses += 1
            return None
        self._hits += 1
        return found[0]

    def _report_lookups(self) -> None:
        for _ in range(len(self._lookups)):
            key = self._lookups.popleft()
            self._policy.asked(key, key in self._entries)

    def peek(self, key: K) -> V | None:
        """Return the value of ``key`` or None, without updating the statistics or the policy."""
        found = self._entries.get(key)
        return None if found is None else found[0]

    def put(self, key: K, value: V, size: int) -> None:
        """Cache a ``value`` of ``size`` bytes if the policy admits it. Any previous value is dropped."""
        with self._lock:
            self._put(key, value, size)

    def resize(self, key: K, value: V, size: int) -> None:
        """Record the new size of a value, unless it has been removed or replaced."""
        with self._lock:
            if key in self._entries and self._entries[key][0] is value:
                self._put(key, value, size)

    def _put(self, key: K, value: V, size: int) -> None:
        self._forget(key)
        self._entries[key] = (value, size)
        self._bytes += size
        for gone in self._policy.add(key, size):
            self._bytes -= self._entries.pop(gone)[1]
        self.on_resize(self._bytes)

    def get_or_load(self, key: K, load: Callable[[], tuple[V, int]], check: Callable[[], None] = lambda: None) -> V:
        """Return the value of ``key``; on a miss, call ``load`` for the value and its size.

        If several threads miss on the same key, one loads while the others wait. If it fails, the next one tries.
        Waiting threads call ``check`` every few milliseconds.
        """
        if (found := self.get(key)) is not None:
            return found

        def loaded() -> V:
            if (value := self.peek(key)) is None:
                value, size = load()
                self.put(key, value, size)
            return value

        return self._loading.run(key, loaded, check)

    def remove(self, key: K) -> None:
        """Remove ``key`` if it is cached."""
        with self._lock:
            self._forget(key)
            self.on_resize(self._bytes)

    def clear(self) -> None:
        """Remove all entries without resetting the counters."""
        with self._lock:
            self._report_lookups()  # so that no key stays either
            for key in list(self._entries):
                self._forget(key)
            self.on_resize(self._bytes)

    def _forget(self, key: K) -> None:
        self._report_lookups()
        found = self._entries.pop(key, None)
        if found is not None:
            self._bytes -= found[1]
            self._policy.remove(key)

    def keys(self) -> list[K]:
        """Return the keys that are currently cached."""
        with self._lock:
            return list(self._entries)

    @property
    def statistics(self) -> CacheStatistics:
        """The current counters and size."""
        with self._lock:
            return CacheStatistics(self._hits, self._misses, len(self._entries), self._bytes)


class _Queue[K: Hashable]:
    """Keys from the least to the most recently used, with their sizes."""

    __slots__ = ("bytes", "sizes")

    def __init__(self) -> None:
        self.sizes: OrderedDict[K, int] = OrderedDict()
        self.bytes = 0

    def __contains__(self, key: K) -> bool:
        return key in self.sizes

    def __len__(self) -> int:
        return len(self.sizes)

    def push(self, key: K, size: int) -> None:
        self.sizes[key] = size
        self.bytes += size

    def pop(self) -> tuple[K, int]:
        key, size = self.sizes.popitem(last=False)
        self.bytes -= size
        return key, size

    def take(self, key: K) -> int | None:
        """Remove ``key`` and return its size, or None if it is not in the queue."""
        size = self.sizes.pop(key, None)
        if size is not None:
            self.bytes -= size
        return size


class LruPolicy[K: Hashable]:
    """An eviction policy that drops the least recently used entries first."""

    def __init__(self, bytes_max: int) -> None:
        self._bytes_max = bytes_max
        self._queue: _Queue[K] = _Queue()

    def asked(self, key: K, present: bool) -> None:
        if present:
            self._queue.sizes.move_to_end(key)

    def add(self, key: K, size: int) -> list[K]:
        if size > self._bytes_max:
            return [key]  # larger than the whole cache: reject it and keep the others
        queue = self._queue
        queue.push(key, size)
        gone: list[K] = []
        while queue.bytes > self._bytes_max:
            gone.append(queue.pop()[0])
        return gone

    def remove(self, key: K) -> None:
        self._queue.take(key)


class FrequencySketch:
    """A count-min sketch that estimates how often each key was accessed.

    Each key maps to four small counters, and their minimum is the estimate. Apart from ageing it is never too low, and
    it is seldom too high. After ``SAMPLES * width`` accesses all counters are halved, so past popularity fades.
    """

    ROWS: Final = 4
    COUNT_MAX: Final = 15
    SAMPLES: Final = 10
    _SEEDS: Final = (0x9E3779B97F4A7C15, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9, 0x27D4EB2F165667C5)
    _MASK: Final = (1 << 64) - 1
    _HALVED: Final = bytes(i >> 1 for i in range(256))

    def __init__(self, width: int = 256) -> None:
        """Create a sketch with ``width`` counters per row, which must be a power of two."""
        self.width = width
        self._rows = [bytearray(width) for _ in range(self.ROWS)]
        self._seen = 0

    def _places(self, key: Hashable) -> list[int]:
        hashed = hash(key)
        return [((hashed + 1) * seed & self._MASK) >> 32 & (self.width - 1) for seed in self._SEEDS]

    def count(self, key: Hashable) -> int:
        """Return the estimated access count of ``key``, capped at ``COUNT_MAX``."""
        return min(row[place] for row, place in zip(self._rows, self._places(key), strict=True))

    def add(self, key: Hashable) -> None:
        """Count one access. Only the smallest counters are incremented, since the others already overestimate."""
        places = self._places(key)
        least = min(row[place] for row, place in zip(self._rows, places, strict=True))
        if least < self.COUNT_MAX:
            for row, place in zip(self._rows, places, strict=True):
                if row[place] == least:
                    row[place] = least + 1
        self._seen += 1
        if self._seen >= self.SAMPLES * self.width:
            self._rows = [row.translate(self._HALVED) for row in self._rows]
            self._seen //= 2

    def grow(self) -> None:
        """Double the width by duplicating each row, which preserves every estimate."""
        self._rows = [row + row for row in self._rows]
        self.width *= 2


class TinyLfuPolicy[K: Hashable]:
    """The W-TinyLFU policy: a small LRU window for new entries in front of a main area with admission control.

    The main area is a segmented LRU: entries start in *probation* and move to *protected* on a hit. An entry that
    leaves the window is admitted only if its access count exceeds the total of the entries that it would evict.
    """

    WINDOW: Final = 0.01
    """Fraction of the capacity used for the window."""
    PROTECTED: Final = 0.8
    """Fraction of the main area used for the protected segment."""

    def __init__(self, bytes_max: int) -> None:
        self._bytes_max = bytes_max
        self._window_max = int(bytes_max * self.WINDOW)
        self._main_max = bytes_max - self._window_max
        self._protected_max = int(self._main_max * self.PROTECTED)
        self._window: _Queue[K] = _Queue()
        self._probation: _Queue[K] = _Queue()
        self._protected: _Queue[K] = _Queue()
        self._sketch = FrequencySketch()

    def asked(self, key: K, present: bool) -> None:
        self._sketch.add(key)
        if not present:
            return
        for queue in (self._window, self._protected):
            if key in queue:
                queue.sizes.move_to_end(key)
                return
        size = self._probation.take(key)
        assert size is not None, "an entry that is there is in one of the three queues"
        self._protected.push(key, size)
        while self._protected.bytes > self._protected_max:
            self._probation.push(*self._protected.pop())

    def add(self, key: K, size: int) -> list[K]:
        if size > self._main_max:
            return [key]
        while len(self._window) + len(self._probation) + len(self._protected) >= self._sketch.width:
            self._sketch.grow()
        self._window.push(key, size)
        gone: list[K] = []
        while self._window.bytes > self._window_max:
            gone += self._admit(*self._window.pop())
        return gone

    def _admit(self, key: K, size: int) -> list[K]:
        """Try to admit ``key`` to the main area. Return the evicted keys, or ``[key]`` if it is rejected."""
        room = self._main_max - self._probation.bytes - self._protected.bytes
        victims: list[tuple[_Queue[K], K]] = []
        wanted, against = self._sketch.count(key), 0
        for queue in (self._probation, self._protected):
            for victim, bytes_ in queue.sizes.items():
                if room >= size:
                    break
                against += self._sketch.count(victim)
                if against >= wanted:
                    return [key]
                victims.append((queue, victim))
                room += bytes_
        for queue, victim in victims:
            queue.take(victim)
        self._probation.push(key, size)
        return [victim for _, victim in victims]

    def remove(self, key: K) -> None:
        for queue in (self._window, self._probation, self._protected):
            if queue.take(key) is not None:
                return
