"""Continue a database with changes, or a whole state, that its own pipeline has not committed.

A cluster's follower and a reader process apply the leader's changesets. A purge continues with a scrubbed store.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager

from memoradb.core.concurrency.cancellation import CURRENT, Reporting

from .maintenance import Maintenance
from .memory_relief import MemoryRelief
from .store.graph_store import GraphStore
from .store.reclaimer import Reclaimer
from .store.replay import Replay
from .transactions.commit_pipeline import PACED_BYTES_MIN, CommitParts, CommitPipeline
from .transactions.registry import TransactionRegistry
from .transactions.transaction import store_replaced


class LogFollower:
    """Applies committed changesets to the current store, or replaces it."""

    def __init__(
        self,
        parts: CommitParts,
        pipeline: CommitPipeline,
        transactions: TransactionRegistry,
        maintenance: Maintenance,
        relief: MemoryRelief,
        reclaimer: Reclaimer,
        on_replaced: Callable[[], None],
    ) -> None:
        self._parts = parts
        self._current = parts.current
        self._pipeline = pipeline
        self._transactions = transactions
        self._maintenance = maintenance
        self._relief = relief
        self._reclaimer = reclaimer
        self._on_replaced = on_replaced

    def follow(self, changes: Iterable[tuple[int, int, int, bytes]]) -> None:
        """Apply and publish commits from elsewhere, each given as (position, transaction, time_us, payload).

        Raises:
            CorruptionError: a changeset cannot be decoded. The database refuses writes until it is reopened.
        """
        with self._pipeline.overtaking(), self.reporting_progress():
            replay = Replay(self._current.store, keep_undo=True)
            size = 0
            began = self._parts.clock.monotonic_ns()
            try:
                for position, transaction, time_us, payload in changes:
                    if self._parts.log_records is not None:
                        self._parts.log_records.append(position, transaction, time_us, payload)
                    replay.add(position, payload)
                    size += len(payload)
                    self._pipeline.count += 1
                replay.flush()
            except BaseException as error:
                self._current.failed = error
                raise
            self._parts.memory.grew(2 * size, self._current.store)
            if self._parts.checkpointer is not None:
                # Recovery merges small changesets far better than a follower can, so only large ones count.
                if size >= PACED_BYTES_MIN:
                    self._parts.checkpointer.add_replay(self._parts.clock.monotonic_ns() - began)
                if self._current.store.folds_elsewhere:
                    self._parts.checkpointer.touch()
            self._reclaimer.touch()

    @contextmanager
    def reporting_progress(self) -> Generator[None]:
        """Let the checks for cancellation in a block, which cannot be cancelled, call ``on_progress``."""
        previous = CURRENT.set(self._parts.on_progress and Reporting(self._parts.clock, self._parts.on_progress))
        try:
            yield
        finally:
            CURRENT.reset(previous)

    def replace_store(self, store: GraphStore, checkpointed: int | None = None) -> None:
        """Continue with ``store``, a committed state at or after the published one, dropping unpublished changes.

        Running reads finish on their snapshots. Open transactions end with WriteConflict, and commits that wait for the
        sequencer with OutcomeUnknown. ``checkpointed`` is the position of a newly adopted checkpoint.
        """
        old = self._current.store
        if old.builder is not None:
            old.builder.cancel()
        with self._pipeline.overtaking():
            store.succeed(old)
            store.lineage = old.lineage
            old.hubs.count_in(None)
            self._relief.count_caches(store)
            if self._parts.checkpointer is not None:
                self._parts.checkpointer.replace_store(store, checkpointed)
            if old.builder is not None:
                self._maintenance.start_builder(store)
            if self._parts.log_records is not None:
                self._parts.log_records.restart(store.position)
            for transaction in self._transactions.list_open():
                transaction.abort(store_replaced)
            self._pipeline.continue_with(store)
            self._parts.memory.measure(store)
            self._reclaimer.restart()
            if self._pipeline.size_quota is not None:
                self._pipeline.size_quota.forget()
        self._on_replaced()

    def private_store(self, position: int | None = None) -> GraphStore:
        """Rebuild a state from the files, by default the published one."""
        assert self._parts.log_records is not None
        return self._parts.log_records.state_at(self._current.position if position is None else position)

    def adopt(self, store: GraphStore) -> None:
        """Continue with the result of ``private_store``, after replaying what has been committed since."""
        records = self._parts.log_records
        replay = Replay(store, keep_undo=True)
        assert records is not None and self._parts.checkpointer is not None

        def catch_up() -> int:
            behind, position = store.position, self._current.position
            for entry in records.entries(behind, position):
                replay.add(entry.position, entry.logged())
            replay.flush()
            store.position = max(store.position, position)
            return position - behind

        with self._parts.checkpointer.paused():
            previous, replayed = None, catch_up()
            while replayed and (previous is None or replayed < previous):  # as long as it gains on the writers
                previous, replayed = replayed, catch_up()
            with self._parts.writer_lock:
                self._pipeline.publish_whole(self._current.store, self._current.store.position)
                catch_up()
                store.retire_ids_of(self._current.store)
                self.replace_store(store)
