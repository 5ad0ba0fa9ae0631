"""Enforcement of ``memory_limit`` for the graph and its open transactions.

The graph reports its size through ``GraphStore.memory_bytes``. Pages mapped from checkpoints are excluded, because the
operating system can reclaim them. Between measurements, growth is estimated from the committed data.
A structure that loads on first use is noted in ``LOADS``, and the graph is measured before that could matter.

A transaction reserves memory before it buffers a write. It reserves twice the size, since both it and the graph hold
the data at commit. An oversized write therefore fails in its statement, before anything is logged or applied, and a
commit never fails for lack of memory. Deletes reserve nothing, so a graph at its limit can still shrink.

Sorts, aggregations and joins share what is left, and spill to disk beyond it. They never make a write fail. A
statement whose values cannot spill is refused once they exceed what is left by more than its allowance.

Caches count as part of the graph. They are dropped before a write or a statement is refused. A write also waits until
what was deleted has been freed, and until a checkpoint has moved to files what can be mapped.
"""

from __future__ import annotations

import math
import re
import sys
import threading
import weakref
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Final

from memoradb.core.columnar.columns import (
    Column,
    ConstantColumn,
    StringColumn,
    TypedColumn,
)
from memoradb.core.columnar.list_columns import TypedLists
from memoradb.core.columnar.vector_columns import VectorColumn
from memoradb.core.encoding.packed_vectors import PACKABLE, pack
from memoradb.core.errors import ConfigurationError, MemoryLimitExceeded, QueryMemoryExceeded
from memoradb.core.host.machine import private_bytes
from memoradb.core.limits import RESULT_OVERHEAD_BYTES
from memoradb.core.ram.footprint import stored_values_bytes, value_bytes
from memoradb.core.temporal.columns import TemporalColumn
from memoradb.core.text.byte_sizes import DEFAULT_LIMIT as DEFAULT_LIMIT
from memoradb.core.text.byte_sizes import parse_byte_size

from .disk.loads import LOADS

if TYPE_CHECKING:
    from .store.graph_store import GraphStore

NODE_BYTES: Final = 64
"""Estimated size of a new node, excluding properties."""
RELATIONSHIP_BYTES: Final = 64
"""Estimated size of a new relationship, excluding properties."""
PATCH_BYTES: Final = 150
"""Estimated overhead of an updated value: its entry in the transaction and its undo record."""
BLOCK_PATCH_BYTES: Final = 32
"""The same in a block: its slot and id in the transaction, and its slot and old value in the undo record."""
VALUE_BYTES: Final = 16
"""Estimated size of a column slot, enough for a number, boolean, date or null."""

MEASURE_BYTES_MIN: Final = 16 << 20
MEASURE_FRACTION: Final = 1 / 16
"""Re-measure the graph after estimated growth of this fraction, but at least ``MEASURE_BYTES_MIN``."""


_PERCENT: Final = re.compile(r"\s*(\d+(?:\.\d+)?)\s*%\s*", re.ASCII)


def parse_limit(limit: int | str | None, machine: int | None) -> int | None:
    """Parse a limit into bytes: an integer, a size such as ``"4GB"``, or a percentage of ``machine``.

    None means unlimited.

    Raises:
        ConfigurationError: the limit is invalid.

    >>> parse_limit("512MiB", None), parse_limit("50%", 8_000_000_000)
    (536870912, 4000000000)
    """
    if limit is None or (type(limit) is int and limit > 0):
        return limit
    if isinstance(limit, str):
        percent = _PERCENT.fullmatch(limit)
        if percent is not None and 0 < float(percent[1]) <= 100:
            return None if machine is None else int(machine * float(percent[1]) / 100)
        size = parse_byte_size(limit) or parse_byte_size(f"{limit}B")
        if size:
            return size
    raise ConfigurationError(
        f"memory_limit is a number of bytes, not {limit!r}.", hint='Give 4_000_000_000, "4GB", "512MiB" or "80%".'
    )


class MemoryTotal:
    """What all pools under one limit take: those of a server's databases, or only one."""

    def __init__(self) -> None:
        self.bytes = 0
        self.working_bytes = 0
        """What operators hold that could spill; see ``WorkingMemory``."""
        self.statement_bytes = 0
        """What statements hold beyond their allowances; see ``StatementMemory``."""
        self.lock = threading.RLock()  # reentrant: MemoryShare.__del__ may run while the lock is held
        self.pools: weakref.WeakKeyDictionary[MemoryPool, None] = weakref.WeakKeyDictionary()
        self.loads_counted = LOADS.bytes
        """The value of ``LOADS`` at the latest ``count_loads``."""

    def count_loads(self) -> None:
        """Measure the graphs that may have loaded something. The caller must not hold the lock."""
        with self.lock:
            self.loads_counted = LOADS.bytes
            pools = list(self.pools)
        for pool in pools:
            pool.count_loads()

    def drop_caches(self) -> None:
        """Empty the caches of every pool. The caller must not hold the lock, which a cache takes after its own."""
        with self.lock:
            pools = list(self.pools)
        for pool in pools:
            pool.drop_caches()


class MemoryPool:
    """The memory budget of one database. Thread-safe."""

    def __init__(self, limit: int | None, measure_now: Callable[[], None], reclaim_now: Callable[[], None]) -> None:
        """Create a pool. ``measure_now`` triggers ``measure`` and must be callable from any thread."""
        self.measure_now = measure_now
        self.limit = limit
        """Maximum bytes for the graph plus transactions; None is unlimited."""
        self.transaction_bytes = 0
        """Bytes reserved by open transactions."""
        self.decrypted_bytes: Callable[[], int] | None = None
        """Measures the arrays that an encrypted store has decrypted, which reads add to as well."""
        self.reclaim_now = reclaim_now
        """Frees deleted data and calls ``measure``."""
        self.measure_if_idle: Callable[[], None] = lambda: None
        """Calls ``measure``, unless another thread is writing."""
        self.checkpoint_now: Callable[[], str | None] = lambda: None
        """Waits for a checkpoint and calls ``measure``, before a write is refused. Returns why that failed."""
        self._loads_counted = LOADS.bytes
        self._caches: dict[str, CacheShare] = {}
        self._cached = 0
        self._decrypted = 0
        self._measured = 0
        self._grown = 0
        self._measure_due: float = MEASURE_BYTES_MIN
        self._total = MemoryTotal()
        self._total.pools[self] = None
        self._lock = self._total.lock

    def join(self, total: MemoryTotal) -> None:
        """Count towards ``total`` from now on. Call it before the first write, and with a new one after the last."""
        with self._lock, total.lock:
            self._total.bytes -= (own := self.graph_bytes + self.transaction_bytes)
            total.bytes += own
            del self._total.pools[self]
            total.pools[self] = None
            self._total, self._lock = total, total.lock

    @property
    def graph_bytes(self) -> int:
        """The last measured size of the graph plus its estimated growth since."""
        return self._measured + self._grown + self._decrypted + self._cached

    @property
    def free_bytes(self) -> float:
        """What the graphs and transactions under this limit leave of it."""
        return math.inf if self.limit is None else max(0, self.limit - self._total.bytes)

    def metrics(self) -> dict[str, int | float]:
        """Return the memory gauges for ``Engine.metrics``."""
        self._count_decrypted()
        self.count_loads()
        return {
            "graph_bytes": self.graph_bytes,
            "transaction_bytes": self.transaction_bytes,
            "memory_limit_bytes": self.limit or 0,
        }

    def count_loads(self) -> None:
        """Measure the graph if it may have loaded something. If a writer prevents that, its commit does it."""
        if self._loads_counted != LOADS.bytes:
            self.measure_if_idle()

    def count_loads_before(self, size: int) -> None:
        """Count what was loaded under this limit, if that could leave less than ``size`` bytes."""
        total = self._total
        uncounted = LOADS.bytes - total.loads_counted
        if uncounted and self.limit is not None and total.bytes + uncounted + size > self.limit:
            total.count_loads()

    def _count_decrypted(self) -> None:
        if self.decrypted_bytes is not None:
            with self._lock:
                before, self._decrypted = self._decrypted, self.decrypted_bytes()
                self._total.bytes += self._decrypted - before

    def count_cache(self, name: str, clear: Callable[[], None]) -> Callable[[int], None]:
        """Count a cache in place of the last one of that name, and return the function that takes its new sizes."""
        with self._lock:
            if (old := self._caches.get(name)) is not None:
                old.close()
            share = self._caches[name] = CacheShare(self, clear)
        return share.resize

    def drop_caches(self) -> None:
        """Empty this pool's caches. The caller must not hold the lock."""
        for share in list(self._caches.values()):
            share.clear()

    def share(self) -> MemoryShare:
        """Create a transaction's reservation, which is released when it is garbage-collected."""
        return MemoryShare(self)

    def working(self) -> WorkingMemory:
        """Create an operator's part of what graphs and transactions leave."""
        return WorkingMemory(self)

    def statement(self) -> StatementMemory:
        """Create a statement's claim on what graphs and transactions leave."""
        return StatementMemory(self)

    def take(self, size: int) -> None:
        """Reserve ``size`` bytes, or raise MemoryLimitExceeded."""
        limit = self.limit
        if self.decrypted_bytes is not None:
            self._count_decrypted()
        if LOADS.bytes != self._total.loads_counted:
            self.count_loads_before(size)
        failure = None
        if limit is not None and self._total.bytes + size > limit:
            failure = self._relieve(size, limit)
        with self._lock:
            if limit is not None and self._total.bytes + size > limit:
                raise self._refusal(size, limit, failure)
            self.transaction_bytes += size
            self._total.bytes += size

    def _relieve(self, size: int, limit: int) -> str | None:
        """Free memory until ``size`` bytes fit. Return why a checkpoint has failed, if one has."""
        # The estimate ignores memory that deletes and checkpoints have freed, so measuring often suffices.
        for relieve in (self.measure_now, self._total.drop_caches, self.reclaim_now):
            relieve()
            if self._total.bytes + size <= limit:
                return None
        if self.transaction_bytes + size > limit:  # not even an empty graph would help
            return None
        failure = self.checkpoint_now()
        self._count_decrypted()
        return failure

    def _refusal(self, size: int, limit: int, failure: str | None) -> MemoryLimitExceeded:
        needed_mb = math.ceil((self._total.bytes + size) / 1e6)
        message = (
            f"The write needs {size:,} bytes more, but graph and transactions may take {limit:,} bytes and "
            f"take {self._total.bytes:,}. It needs a memory_limit of at least {needed_mb}MB."
        )
        if failure is not None:
            message += f" No data could be moved to files: {failure}"
        return MemoryLimitExceeded(
            message,
            limit="memory_limit",
            value=limit,
            hint="Nothing was changed. Write less in one transaction, delete what is not needed, or open the "
            "database with a larger memory_limit. Deleted data stays until older transactions have ended.",
        )

    def give_back(self, size: int) -> None:
        """Release ``size`` reserved bytes."""
        with self._lock:
            self.transaction_bytes -= size
            self._total.bytes -= size

    def committed(self, share: MemoryShare | None, store: GraphStore) -> None:
        """Transfer a committed transaction's reservation to the graph. Writer only."""
        if share is None:
            return
        written, share.written = share.written, 0
        self.grew(written, store, 2 * written)

    def grew(self, size: int, store: GraphStore, given_back: int = 0) -> None:
        """Record graph growth of ``size`` bytes, release ``given_back``, and re-measure if due. Writer only."""
        with self._lock:
            self.transaction_bytes -= given_back
            self._grown += size
            self._total.bytes += size - given_back
        if self._grown + LOADS.bytes - self._loads_counted > self._measure_due:
            self.measure(store)

    def measure(self, store: GraphStore) -> None:
        """Replace the estimate with the store's measured size. Must not run concurrently with a write."""
        self._loads_counted = LOADS.bytes
        found = store.memory_bytes
        with self._lock:
            self._total.bytes += found - self._measured - self._grown
            self._measured, self._grown = found, 0
            self._measure_due = max(MEASURE_BYTES_MIN, found * MEASURE_FRACTION)


class CacheShare:
    """One cache's part of a pool. It refers to the pool weakly, so that a snapshot does not keep its engine alive."""

    def __init__(self, pool: MemoryPool, clear: Callable[[], None]) -> None:
        self._pool: Callable[[], MemoryPool | None] = weakref.ref(pool)
        self._clear = weakref.WeakMethod(clear)
        self._bytes = 0

    def resize(self, size: int) -> None:
        """Record that the cache holds ``size`` bytes."""
        if size != self._bytes and (pool := self._pool()) is not None:
            with pool._lock:
                if self._pool() is pool:  # it may have been closed meanwhile
                    pool._cached += size - self._bytes
                    pool._total.bytes += size - self._bytes
                    self._bytes = size

    def clear(self) -> None:
        """Empty the cache."""
        if (clear := self._clear()) is not None:
            clear()

    def close(self) -> None:
        """Stop counting the cache. Requires the pool's lock."""
        self.resize(0)
        self._pool = lambda: None


class WorkingMemory:
    """One operator's part of what the graphs and transactions leave. It is released when it is garbage-collected."""

    def __init__(self, pool: MemoryPool) -> None:
        self._pool, self._total = pool, pool._total
        self._bytes = 0

    def resize(self, size: int) -> None:
        """Record that the operator holds ``size`` bytes."""
        with self._total.lock:
            self._total.working_bytes += size - self._bytes
            self._bytes = size

    @property
    def room_bytes(self) -> float:
        """What the operators of all other statements leave to this one."""
        taken = max(self._total.working_bytes, self._total.statement_bytes)  # a statement's bytes include its sorts
        return self._pool.free_bytes + RESULT_OVERHEAD_BYTES - (taken - self._bytes)

    def __del__(self) -> None:
        self.resize(0)


class StatementMemory:
    """The most that one statement has held beyond its allowance. It is released when it is garbage-collected."""

    def __init__(self, pool: MemoryPool) -> None:
        self._pool, self._total = pool, pool._total
        self._bytes = 0

    def grow(self, size: int, unallocated: int) -> None:
        """Raise the claim to ``size`` bytes, of which the statement may not have allocated the last ones yet.

        Raises:
            QueryMemoryExceeded: the other statements, the graphs and the transactions leave less.
        """
        limit = self._pool.limit
        self._pool.count_loads_before(self._total.statement_bytes + size - self._bytes)
        if self._total.statement_bytes + size - self._bytes > self._pool.free_bytes:
            self._total.drop_caches()
        with self._total.lock:
            claimed = self._total.statement_bytes + size - self._bytes
            if limit is not None and claimed > self._pool.free_bytes:
                # Estimates count shared values twice, and miss deletes. Believe the system where it tells.
                if (used := private_bytes()) is None or used + unallocated > limit:
                    raise QueryMemoryExceeded(
                        f"The statement needs more than the graph and other statements leave of {limit:,} bytes.",
                        limit="memory_limit",
                        value=limit,
                        hint="Return or collect less at once, or open the database with a larger memory_limit.",
                    )
            self._total.statement_bytes, self._bytes = claimed, size

    def release(self) -> None:
        """Give up the claim."""
        with self._total.lock:
            self._total.statement_bytes -= self._bytes
            self._bytes = 0

    __del__ = release


class MemoryShare:
    """One transaction's reservation in the pool."""

    written = 0
    """Bytes written by the transaction. The reservation is twice this amount."""

    def __init__(self, pool: MemoryPool) -> None:
        self._pool = pool

    def take(self, size: int) -> None:
        """Reserve memory for writing ``size`` bytes.

        Raises:
            MemoryLimitExceeded: the write does not fit; nothing is reserved.
        """
        self._pool.take(2 * size)
        self.written += size

    def take_elements(self, count: int, each: int, properties: Mapping[str, Column]) -> None:
        """Reserve memory for ``count`` elements of ``each`` bytes, plus their properties."""
        size = count * each
        for column in properties.values():
            size += reservation_for(column)
        self._pool.take(2 * size)
        self.written += size

    def return_to(self, written: int) -> None:
        """Shrink the reservation to an earlier value of ``written`` after a statement rollback."""
        taken, self.written = 2 * (self.written - written), written
        self._pool.give_back(taken)

    def __del__(self) -> None:
        if self.written:
            self._pool.give_back(2 * self.written)


def reservation_for(column: Column) -> int:
    """Estimate how many bytes the graph grows by storing ``column``: a slot per row, plus the values."""
    if isinstance(column, ConstantColumn):
        value = column.value
        kind = value.__class__
        beside = 0 if kind is int else sys.getsizeof(value) if kind is str else value_bytes(value, stored=True)
        if kind in PACKABLE and column.length > 1 and (vector := pack(value)):
            beside += column.length * len(vector)  # each row gets a copy
        return column.length * VALUE_BYTES + beside
    count = len(column)
    if isinstance(column, (TypedColumn, TemporalColumn)):
        return count * VALUE_BYTES
    if isinstance(column, TypedLists):
        items = column.child
        strings = items.dictionary.strings() if isinstance(items, StringColumn) else ()
        return count * VALUE_BYTES + 8 * len(items) + stored_values_bytes(strings)
    if isinstance(column, VectorColumn):
        vectors = sum(layout.row_bytes * rows for layout, rows in column.layouts().items())
        return (
            count * VALUE_BYTES + vectors + (0 if column.others is None else stored_values_bytes(column.other_values()))
        )
    return count * VALUE_BYTES + stored_values_bytes(column.values())
