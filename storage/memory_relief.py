"""The steps by which a database makes room before ``memory_limit`` refuses a write."""

from __future__ import annotations

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import before_wait, check_cancelled
from memoradb.core.errors import SnapshotTooOld, StorageError

from .checkpoint.checkpointer import Checkpointer
from .maintenance import Maintenance
from .memory_limit import MemoryPool
from .store.graph_store import GraphStore
from .store.reclaimer import Reclaimer
from .store.search_indexes import is_fulltext
from .transactions.current_store import CurrentStore
from .transactions.writer_lock import WriterLock


class MemoryRelief:
    """Measures, empties caches, frees deleted data and writes checkpoints for a ``MemoryPool``."""

    def __init__(
        self,
        current: CurrentStore,
        writer_lock: WriterLock,
        memory: MemoryPool,
        checkpointer: Checkpointer | None,
        reclaimer: Reclaimer,
        maintenance: Maintenance,
    ) -> None:
        self._current = current
        self._writer_lock = writer_lock
        self._memory = memory
        self._checkpointer = checkpointer
        self._reclaimer = reclaimer
        self._maintenance = maintenance

    def count_caches(self, store: GraphStore) -> None:
        """Count the caches of ``store`` towards the limit, in place of those of an earlier store."""
        store.hubs.count_in(self._memory)
        for name, cache in (("values", store.decoded), ("spaces", store.measured.by_spaces)):
            cache.on_resize = self._memory.count_cache(name, cache.clear)
        self._memory.count_cache("searches", self._drop_search_caches)  # their indexes report their size

    def _drop_search_caches(self) -> None:
        for index in self._current.store.indexes.values():
            if is_fulltext(index):
                index.drop_caches()
        self.measure_if_idle()

    def measure_if_idle(self) -> None:
        """Measure the graph, unless another thread is writing."""
        with sections.CRITICAL, self._writer_lock.keeping_offer():
            if self._writer_lock.keep():
                self._memory.measure(self._current.store)
            elif self._writer_lock.try_acquire():  # otherwise the next writer that is short of memory measures
                try:
                    self._memory.measure(self._current.store)
                finally:
                    self._writer_lock.release()

    def measure(self) -> None:
        """Handle memory pressure: re-measure the graph and request a checkpoint to move data into files."""
        self._reclaimer.await_pass()
        self._measure_when_idle()
        if self._checkpointer is not None:
            self._checkpointer.hurry()

    def _measure_when_idle(self) -> None:
        with self._writer_lock.keeping_offer(), self._writer_lock.held(check_cancelled):
            self._memory.measure(self._current.store)

    def checkpoint(self) -> str | None:
        """Wait for the checkpoint that ``measure`` has requested, or write it. Return why that failed."""
        if self._checkpointer is None:
            return None
        self._writer_lock.surrender()
        if self._writer_lock.is_mine():  # a running checkpoint would wait for this thread
            return None
        before_wait()
        try:
            self._maintenance.checkpoint(borrows=False)
        except (StorageError, SnapshotTooOld) as error:
            return error.message
        self._measure_when_idle()
        return None

    def reclaim(self) -> None:
        """Free deleted data, if there may be any."""
        if not self._reclaimer.may_free:
            return
        self._writer_lock.surrender()
        builder = self._current.store.builder
        if builder is not None and not self._writer_lock.is_mine():  # a build may wait for this thread
            builder.await_steps()
        self._maintenance.reclaim_now()
