"""The neighbour sets of hubs that all snapshots of a store share, within the memory limit.

A set is a roaring bitmap, with a count for each neighbour that has parallel relationships. Statements report the work
that a missing set caused them, and it is built once the sum reaches its cost. The sets take at most half of the free
memory and ``HUB_CACHE_BYTES``.

A transaction gets its snapshot's set with its own writes applied, and validation treats the read as an expansion. A
restricted caller gets the shared set minus the hidden nodes, and its estimates use only what it sees. A past state, and
the store after a purge, has a cache of its own.
"""

from __future__ import annotations

import weakref
from collections import OrderedDict
from collections.abc import Callable, Hashable
from typing import TYPE_CHECKING, Final, NamedTuple

from msgspec import Struct

from memoradb.core import limits
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.ram.footprint import bitmap_bytes

from ..view import Direction, NeighbourSet

if TYPE_CHECKING:
    from ..memory_limit import MemoryPool

SET_BYTES: Final = 800
"""Fixed overhead of a cached set, with its key."""

CREDITS_MAX: Final = 4_096
"""The number of hubs for which forgone work is remembered, in about 1 MB."""

UNPOOLED_SHARE: Final = 8
"""A store without a memory pool, such as a past state, divides ``HUB_CACHE_BYTES`` by this: there can be several."""


class Hub(Struct, frozen=True):
    """A node, and which of its relationships are followed."""

    slot: int
    types: tuple[str, ...] | None
    direction: Direction


class Version(NamedTuple):
    """How many relationships a snapshot has seen created and deleted. Both only grow, so versions are ordered."""

    created: int
    deleted: int


class CachedSet(Struct, frozen=True):
    """A hub's neighbours in one version."""

    neighbours: NeighbourSet
    version: Version
    size_bytes: int


class HubCache:
    """The latest version that was read of each hub, evicted by LRU. Thread-safe."""

    def __init__(self) -> None:
        self._lock = SectionLock()
        self._sets: OrderedDict[Hub, CachedSet] = OrderedDict()
        self._credits: OrderedDict[Hashable, float] = OrderedDict()
        self._bytes = 0
        self._pool: weakref.ref[MemoryPool] | None = None
        """Weak, so that a snapshot does not keep its engine alive."""
        self._on_resize: Callable[[int], None] = lambda size: None

    def count_in(self, pool: MemoryPool | None) -> None:
        """Start empty, and report the size to ``pool`` from now on."""
        with self._lock:
            self._shrink(0)
            self._pool = None if pool is None else weakref.ref(pool)
            if pool is not None:
                self._on_resize = pool.count_cache("hubs", self.clear)

    @property
    def memory_bytes(self) -> int:
        """Memory used by the sets, unless a pool counts it already."""
        return self._bytes if self._pool is None else 0

    @property
    def capacity_bytes(self) -> float:
        """What the sets may take now. Half of the free memory is left to sorts and joins."""
        if self._pool is None or (pool := self._pool()) is None:
            return limits.HUB_CACHE_BYTES // UNPOOLED_SHARE
        return min(limits.HUB_CACHE_BYTES, (pool.free_bytes + self._bytes) / 2)

    def get(self, hub: Hub) -> CachedSet | None:
        """Return the cached set of a hub, in whichever version."""
        with self._lock:
            found = self._sets.get(hub)
            if found is not None:
                self._sets.move_to_end(hub)
            return found

    def put(self, hub: Hub, neighbours: NeighbourSet, version: Version) -> None:
        """Cache a set if it fits and no later version is cached. The hub's credit is spent either way."""
        size = SET_BYTES + bitmap_bytes(neighbours.nodes) + neighbours.repeated.nbytes + neighbours.counts.nbytes
        with self._lock:
            self._credits.pop(hub, None)
            known, capacity = self._sets.get(hub), self.capacity_bytes
            if size <= capacity and (known is None or known.version < version):
                self._sets[hub] = CachedSet(neighbours, version, size)
                self._bytes += size if known is None else size - known.size_bytes
            self._shrink(capacity)

    def credit(self, key: Hashable, forgone: float) -> float:
        """Add to the work that callers have spent for lack of a set, and return the sum."""
        with self._lock:
            total = self._credits.pop(key, 0) + forgone
            if total:
                self._credits[key] = total
            if len(self._credits) > CREDITS_MAX:
                self._credits.popitem(last=False)
            return total

    def clear(self) -> None:
        """Evict all sets."""
        with self._lock:
            self._shrink(0)

    def _shrink(self, capacity: float) -> None:
        while self._sets and self._bytes > capacity:
            _, evicted = self._sets.popitem(last=False)
            self._bytes -= evicted.size_bytes
        self._on_resize(self._bytes)
