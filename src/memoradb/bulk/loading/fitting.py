"""Fit an import into ``memory_limit``: commit a part in several transactions, and count the map of its keys.

Sources read the same parts under every limit, so the limit changes neither the graph nor what a continued import
finds. A part is committed whole until the limit has refused one. From then on, transactions are sized in bytes from the
free memory, and checkpoints move what was loaded into files.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from typing import Final

from memoradb.core.columnar.columns import Column
from memoradb.core.errors import MemoryLimitExceeded
from memoradb.storage.engine import Engine
from memoradb.storage.memory_limit import reservation_for

FREE_SHARE: Final = 1 / 4
"""The share of the free memory that a transaction writes. It reserves twice that, which leaves other writers half."""

FREE_BYTES_MIN: Final = 1 << 20
"""The free memory below which an import stops, since it would need a checkpoint for every few rows."""


class Fitting:
    """The memory of one import. Call ``hold_keys(0)`` at its end. This one knows no limit, as a client does not."""

    def write(
        self, rows: range, element_bytes: int, columns: Mapping[str, Column], commit: Callable[[range], None]
    ) -> None:
        """Call ``commit`` with consecutive ranges that cover ``rows``, and once if there are none.

        ``element_bytes`` and the part's ``columns`` give the size of a row. A refused ``commit`` must change nothing.

        Raises:
            MemoryLimitExceeded: too little is free even after a checkpoint.
        """
        commit(rows)

    def hold_keys(self, size: int) -> None:
        """Count ``size`` bytes of keys, and of an update's difference, towards the limit, in place of the last size.

        Raises:
            MemoryLimitExceeded: they do not fit.
        """


class MemoryFitting(Fitting):
    """Obeys the limit of an engine in this process."""

    def __init__(self, engine: Engine, all_key_bytes: Callable[[], int] = int) -> None:
        """``all_key_bytes`` estimates what the keys will take in the end. It is called only for a refusal."""
        self._all_key_bytes = all_key_bytes
        self._engine = engine
        self._memory = engine.memory
        self._key_bytes = 0
        self._is_tight = False
        """Whether the limit has refused a transaction."""
        self._free_after_checkpoint = math.inf

    def write(
        self, rows: range, element_bytes: int, columns: Mapping[str, Column], commit: Callable[[range], None]
    ) -> None:
        row_bytes = None
        rows_max = len(rows)
        while True:
            count = rows_max
            if self._is_tight:
                row_bytes = row_bytes or _row_bytes(element_bytes, columns)
                count = min(count, max(1, int(self._free_bytes() * FREE_SHARE / row_bytes)))
            try:
                commit(rows[:count])
            except MemoryLimitExceeded as error:
                if self._is_tight and count <= 1:
                    error.hint = "One row does not fit. Raise memory_limit."
                    raise
                if self._is_tight:  # these rows are larger than the average, or another writer took the memory
                    rows_max = count // 2
                    self._free_after_checkpoint = math.inf
                self._is_tight = True
                continue
            rows = rows[count:]
            if not rows:
                return
            rows_max = min(len(rows), 2 * rows_max)

    def _free_bytes(self) -> float:
        """Return the free memory, after a checkpoint if it has halved since the last one."""
        if self._memory.free_bytes < max(FREE_BYTES_MIN, self._free_after_checkpoint / 2):
            self._checkpoint()
            if self._memory.free_bytes < FREE_BYTES_MIN:
                raise self._refusal()
        return self._memory.free_bytes

    def _checkpoint(self) -> None:
        self._memory.measure_now()  # this also tells the next checkpoint to release all that it can
        self._engine.checkpoint()
        self._memory.measure_now()
        self._free_after_checkpoint = self._memory.free_bytes

    def hold_keys(self, size: int) -> None:
        growth = size - self._key_bytes
        if growth <= 0:
            self._memory.give_back(-growth)
        else:
            if growth > self._memory.free_bytes:
                self._checkpoint()
            try:
                self._memory.take(growth)
            except MemoryLimitExceeded:
                raise self._refusal(size) from None
        self._key_bytes = size

    def _refusal(self, wanted: int = 0) -> MemoryLimitExceeded:
        """Return the error that names the limit which the import needs."""
        key_bytes = max(wanted, self._key_bytes, self._all_key_bytes())
        limit = self._memory.limit or 0
        others = max(self._memory.graph_bytes, limit - int(self._memory.free_bytes) - self._key_bytes)
        needed_mb = math.ceil((key_bytes + others + FREE_BYTES_MIN) / 1e6)
        return MemoryLimitExceeded(
            f"The import needs a memory_limit of at least about {needed_mb}MB, and has {limit:,} bytes. Its keys and "
            f"changes take about {key_bytes:,} bytes, and the graph keeps {others:,} in memory so far.",
            limit="memory_limit",
            value=limit,
            hint="Raise memory_limit, which commands take from MEMORADB_MEMORY_LIMIT.",
        )


def _row_bytes(element_bytes: int, columns: Mapping[str, Column]) -> float:
    """Estimate the average size of a row, as a transaction does."""
    return element_bytes + sum(reservation_for(column) / max(1, len(column)) for column in columns.values())
