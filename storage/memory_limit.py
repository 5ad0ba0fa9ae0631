"""How much memory the graph and the open transactions take, and the limit on it.

The graph keeps account of itself (``GraphStore.memory_bytes``): arrays that a checkpoint maps are the file's pages, not
counted, as the system takes them back when it needs them. Between two looks at that what commits add is estimated from
their data. A transaction *takes* from the pool before it keeps anything: what it wrote counts twice until it ends,
since at commit the graph holds it as well. So a write that does not fit fails in its statement, before anything is
logged or applied, and a commit never fails for memory.

Deletes take nothing: a graph that is at its limit can be made smaller.
"""

from __future__ import annotations

import re
import sys
import threading
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Final

from memoradb.core.byte_sizes import parse_byte_size
from memoradb.core.columns import Column, ConstantColumn, TypedColumn
from memoradb.core.errors import ConfigurationError, MemoryLimitExceeded
from memoradb.core.footprint import stored_values_bytes, value_bytes
from memoradb.core.temporal_columns import TemporalColumn

if TYPE_CHECKING:
    from .store.graph_store import GraphStore

NODE_BYTES: Final = 64
"""What a new node is taken to need, beside its properties."""
RELATIONSHIP_BYTES: Final = 64
"""What a new relationship is taken to need, beside its properties."""
PATCH_BYTES: Final = 150
"""What a changed value is taken to need: its place in the transaction's dictionary, and its undo."""
VALUE_BYTES: Final = 16
"""What a number, a boolean, a date or a null in a column is taken to need."""

MEASURE_BYTES_MIN: Final = 16 << 20
MEASURE_FRACTION: Final = 1 / 16
"""The graph's own account is asked when it is estimated to have grown by so much, and at least by so many bytes."""


DEFAULT_LIMIT: Final = "80%"
"""Of the machine's memory, or of what the container may use: the rest is for statements and for everybody else."""

_PERCENT: Final = re.compile(r"\s*(\d+(?:\.\d+)?)\s*%\s*", re.ASCII)


def parse_limit(limit: int | str | None, machine: int | None) -> int | None:
    """A limit in bytes, from a number of them, ``"4GB"``, ``"512MiB"`` or ``"80%"`` of ``machine``; None is none.

    Raises:
        ConfigurationError: it is no such thing.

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


class MemoryPool:
    """The memory of one database. Any number of threads."""

    def __init__(self, limit: int | None = None, measure_now: Callable[[], None] = lambda: None) -> None:
        """``measure_now`` has ``measure`` called, by whoever may; any thread asks for it."""
        self._measure_now = measure_now
        self.limit = limit
        """Bytes that graph and transactions may take together; None: as many as there are."""
        self.transaction_bytes = 0
        """What open transactions have taken."""
        self._measured = 0
        self._grown = 0
        self._measure_due: float = MEASURE_BYTES_MIN
        self._lock = threading.RLock()  # a share that is collected while it is held gives back in the same thread

    @property
    def graph_bytes(self) -> int:
        """What the graph takes: by its own account, and what came since."""
        return self._measured + self._grown

    def metrics(self) -> dict[str, int | float]:
        """For ``Engine.metrics``."""
        return {
            "graph_bytes": self.graph_bytes,
            "transaction_bytes": self.transaction_bytes,
            "memory_limit_bytes": self.limit or 0,
        }

    def share(self) -> MemoryShare:
        """For one transaction; what it took is given back when it is dropped."""
        return MemoryShare(self)

    def take(self, size: int) -> None:
        """Account ``size`` bytes to a transaction; MemoryLimitExceeded where they are not there."""
        limit = self.limit
        if limit is not None and self._measured + self._grown + self.transaction_bytes + size > limit:
            self._measure_now()  # estimates know of no memory that deletes and checkpoints gave back
        with self._lock:
            if limit is not None and self._measured + self._grown + self.transaction_bytes + size > limit:
                raise MemoryLimitExceeded(
                    f"The write needs {size:,} bytes more, but graph and transactions may take {limit:,} bytes and "
                    f"take {self.graph_bytes + self.transaction_bytes:,}.",
                    limit="memory_limit",
                    value=limit,
                    hint="Nothing was changed. Write less in one transaction, delete what is not needed, or open the "
                    "database with a larger memory_limit.",
                )
            self.transaction_bytes += size

    def give_back(self, size: int) -> None:
        """The opposite of ``take``."""
        with self._lock:
            self.transaction_bytes -= size

    def committed(self, share: MemoryShare | None, store: GraphStore) -> None:
        """What a transaction wrote is the graph's now; by the writer. Measures the graph where that is due."""
        if share is None:
            return
        written, share.written = share.written, 0
        self.grew(written, store, 2 * written)

    def grew(self, size: int, store: GraphStore, given_back: int = 0) -> None:
        """The graph has about ``size`` bytes more, a transaction so many less; by the writer. Measures where due."""
        with self._lock:
            self.transaction_bytes -= given_back
            self._grown += size
        if self._grown > self._measure_due:
            self.measure(store)

    def measure(self, store: GraphStore) -> None:
        """Ask the graph what it takes; by the writer, or before there is one."""
        found = store.memory_bytes
        with self._lock:
            self._measured, self._grown = found, 0
            self._measure_due = max(MEASURE_BYTES_MIN, found * MEASURE_FRACTION)


class MemoryShare:
    """What one transaction took of the pool."""

    def __init__(self, pool: MemoryPool) -> None:
        self._pool = pool
        self.written = 0
        """Bytes of what the transaction wrote, once."""

    def take(self, size: int) -> None:
        """For ``size`` bytes of data that are about to be written.

        Raises:
            MemoryLimitExceeded: they do not fit; nothing was taken.
        """
        self._pool.take(2 * size)
        self.written += size

    def take_elements(self, count: int, each: int, properties: Mapping[str, Column]) -> None:
        """For new elements and their properties."""
        size = count * each
        for column in properties.values():
            size += reservation_for(column)
        self._pool.take(2 * size)
        self.written += size

    def return_to(self, written: int) -> None:
        """Give back what was taken since ``written`` was so much: a statement was rolled back."""
        taken, self.written = 2 * (self.written - written), written
        self._pool.give_back(taken)

    def __del__(self) -> None:
        if self.written:
            self._pool.give_back(2 * self.written)


def reservation_for(column: Column) -> int:
    """About what a column of properties takes in the graph."""
    if isinstance(column, ConstantColumn):
        value = column.value
        kind = value.__class__
        beside = 0 if kind is int else sys.getsizeof(value) if kind is str else value_bytes(value, stored=True)
        return column.length * VALUE_BYTES + beside
    count = len(column)
    if isinstance(column, (TypedColumn, TemporalColumn)):
        return count * VALUE_BYTES
    return count * VALUE_BYTES + stored_values_bytes(column.values())
