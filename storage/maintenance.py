"""The work on a store besides commits: checkpoints, index builds, and freeing deleted data."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import CURRENT, before_wait, check_cancelled, uninterrupted
from memoradb.core.errors import ConsensusError

from .background.supervisor import Supervisor
from .checkpoint.checkpointer import Checkpointer
from .log.maintenance import IdleWatch
from .memory_limit import MemoryPool
from .store.graph_store import GraphStore
from .store.index_builder import IndexBuilder
from .store.long_values import LongValues
from .store.reclaimer import Reclaimer
from .store.search_indexes import is_vector, vector_index
from .transactions.current_store import CurrentStore
from .transactions.writer_lock import WriterLock

CHECKED_ELEMENTS_MAX: Final = 2_000
"""The most nodes and relationships of a store whose indexes tests check. The check builds each of them again."""


class _AskedToStop(BaseException):
    """Abandons a checkpoint, so that a signal's handler can run."""


class Maintenance:
    """Schedules the background jobs of a store, and runs their work for a caller who cannot wait for them."""

    def __init__(
        self,
        current: CurrentStore,
        writer_lock: WriterLock,
        supervisor: Supervisor,
        memory: MemoryPool,
        checkpointer: Checkpointer | None,
        reclaimer: Reclaimer,
        idle: IdleWatch | None,
        has_files: bool,
    ) -> None:
        self._current = current
        self._writer_lock = writer_lock
        self._supervisor = supervisor
        self._memory = memory
        self._checkpointer = checkpointer
        self._reclaimer = reclaimer
        self._idle = idle
        self._has_files = has_files
        self._long_values = LongValues()

    def start(self) -> None:
        """Start the jobs that build indexes, free deleted data and write checkpoints."""
        self.start_builder(self._current.store)
        self._reclaimer.job.start(None)
        if self._checkpointer is not None:
            self._checkpointer.start()

    def schedule(self) -> None:
        """Tell the jobs that a commit may have left work for them."""
        if self._idle is not None:
            self._idle.touch()
        if self._checkpointer is not None:
            self._checkpointer.touch()
        self._reclaimer.touch()

    def rest(self) -> None:
        """Run the maintenance that background threads otherwise do."""
        if self._idle is not None:
            self._idle.rest()
        if self._checkpointer is not None:
            self._checkpointer.rest()

    def start_builder(self, store: GraphStore) -> None:
        """Let a background job build the indexes of ``store``."""
        checkpointer = self._checkpointer
        store.builder = IndexBuilder(
            store,
            self._writer_lock,
            self._supervisor,
            memory=self._memory,
            on_built=checkpointer.index_built if checkpointer else lambda: None,
            on_rebuilt=checkpointer.index_rebuilt if checkpointer else lambda: None,
        )
        store.builder.resume()

    def await_indexes(self, name: str | None, seconds: float) -> bool:
        """Wait for an index (all indexes if ``name`` is None) to come online. Return False on timeout.

        Unless ``seconds`` is 0, also wait for background work on online indexes, such as vector graphs.

        Raises:
            EntityNotFound: the index does not exist.
        """

        def online() -> bool:
            view = self._current.store.snapshot()
            names = [name] if name is not None else [d.name for d in view.indexes()]
            return all(view.index_state(n).is_online for n in names)

        builder = self._current.store.builder
        if builder is None or not seconds:
            return online()
        builder.renew()
        return builder.wait(lambda: online() and not builder.is_building(name), seconds)

    def settle(self) -> None:
        """Merge adjacency deltas into their bases and seal the indexes. Call this after a bulk load."""
        with uninterrupted(), self._writer_lock.held(check_cancelled):
            self._current.check_writable()
            self._current.store.fold()
        for index in self._current.store.indexes.values():
            index.seal()
            if self._current.store.builder is None and is_vector(index):
                view = self._current.snapshot()
                while index.is_due(view.position):
                    index.build_step(vector_index.Source(view.property, view.position))

    def long_values(self) -> Mapping[str, int]:
        """Return the mean bytes of each property that is too long for a full batch. Usually there is none."""
        checkpoints = 0 if self._checkpointer is None else self._checkpointer.count
        return self._long_values.mean_bytes(self._current.store, checkpoints)

    def checkpoint(self, borrows: bool = True) -> None:
        """Write the latest state to files, so that recovery can skip the log up to here.

        Reads and writes continue concurrently. A database without files only frees what was deleted.
        For ``borrows``, see ``spare_bytes``.

        Raises:
            DiskFull: the disk is full; the log still holds all data.
            ReadOnlyDatabase: the database no longer accepts writes.
        """
        # A handler that ran in the middle could need the checkpoint's locks. So it runs between two attempts.
        is_outermost = not sections.local.state.depth
        while True:
            with sections.CRITICAL, suppress(_AskedToStop):
                return self._checkpoint(gives_way=is_outermost, borrows=borrows)

    def _checkpoint(self, gives_way: bool, borrows: bool = True) -> None:
        """Make one attempt, inside a section. If it ``gives_way``, Ctrl-C or the like raises ``_AskedToStop``."""
        if self._has_files:
            self._current.check_writable()
        if not self._supervisor.is_closing:
            self._reclaimer.release_dropped_snapshots()
        if self._checkpointer is not None:
            self._writer_lock.surrender()  # a checkpoint in progress may be waiting for the calling statement
            token = CURRENT.get()

            def check() -> None:
                if gives_way and sections.is_asked_to_stop():
                    raise _AskedToStop
                if token is not None:
                    token.check()

            self._checkpointer.checkpoint(check, borrows=borrows)
        elif not self._supervisor.is_closing:
            self.reclaim_now()

    def reclaim_now(self) -> None:
        """Free what was deleted, in the calling thread."""
        before_wait()
        with sections.CRITICAL, uninterrupted():
            self._reclaimer.run()

    def metrics(self) -> dict[str, int | float]:
        """Return the part of ``Engine.metrics`` that is about decoded values and checkpoints."""
        decoded = self._current.store.decoded.statistics
        found: dict[str, int | float] = {
            "decoded_cache_bytes": decoded.bytes,
            "decoded_cache_hits": decoded.hits,
            "decoded_cache_misses": decoded.misses,
            "decoded_cache_hit_rate": decoded.hit_rate,
        }
        if self._checkpointer is not None:
            found["checkpoints"] = self._checkpointer.count
            found["checkpoint_failures"] = self._supervisor.failures.counts["checkpoint"]
        return found

    def check_indexes(self) -> None:
        """Check each index of a small store that is in memory against its columns; see ``invariants``."""
        with uninterrupted(), self._writer_lock:
            store = self._current.store
            if store.nodes.count + store.relationships.count > CHECKED_ELEMENTS_MAX:
                return
            for index in store.indexes.values():
                if index.is_settled:
                    problems = index.verify(store)
                    assert not problems, "\n".join(problems)

    def finish(self) -> None:
        """Stop all jobs before the database closes."""
        builder = self._current.store.builder
        if builder is not None:
            builder.stop()  # first, since a cancelled build may ask for the last checkpoint
        if self._checkpointer is not None:
            self._checkpointer.stop()
        self._supervisor.close()

    def write_last_checkpoint(self, may_leave_tail: bool) -> None:
        """Checkpoint after ``finish``. Do not hold the writer lock: a checkpoint in another thread may wait for it."""
        checkpointer = self._checkpointer
        with uninterrupted(), suppress(ConsensusError):  # uncommitted changes get no checkpoint
            if checkpointer is not None:
                checkpointer.trim_log()
                if may_leave_tail and checkpointer.can_leave_tail():
                    return
            with suppress(_AskedToStop):  # the log has everything
                self._checkpoint(gives_way=True)
