"""The transaction of an auto-commit statement, which loses the writer lock if it keeps other writers waiting.

A writer that has waited 60 ms takes the lock, and the statement restarts and records its reads. During every fourth
attempt, other writers wait 5 s instead, so that it does not starve.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from memoradb.core.errors import WriteConflict

from ..overlay.read_set import ReadSet
from ..overlay.recorder import Recorder
from ..store.snapshot import Snapshot
from ..view import GraphWriter
from .transaction import Transaction

if TYPE_CHECKING:
    from .registry import TransactionRegistry


class PreemptibleTransaction(Transaction):
    """Starts with the writer lock, and continues optimistically if a waiter takes it. Bound to one thread."""

    was_preempted = False
    """Whether ``keep_lock`` or ``end`` found that the lock had been taken."""
    _recorder: Recorder | None = None

    def __init__(self, registry: TransactionRegistry, snapshot: Snapshot) -> None:
        super().__init__(registry, snapshot)
        self.store, self.position = registry.current.store, snapshot.position

    def record_reads(self) -> None:
        """Record reads, so that the transaction can commit after others have. Call this before the first read."""
        self.reads = ReadSet()
        self._recorder = Recorder(self.overlay, self.reads)

    @property
    def view(self) -> GraphWriter:
        return self._recorder or self.overlay

    @property
    def is_doomed(self) -> bool:
        """Whether another writer has committed first and there is no read set to validate."""
        if self.store.position == self.position or self.reads is not None or not self.is_open:
            return False
        return self.was_preempted or not self._registry.writer_lock.is_mine()

    def keep_lock(self) -> bool:
        if self._registry.writer_lock.keep():
            self.reads = None  # any commit since the snapshot was this thread's own import
            return True
        self.was_preempted = True
        return False

    def check_committable(self) -> None:
        if self.is_doomed:
            raise WriteConflict("Another transaction committed first.")

    def end(self) -> None:
        if self.is_open:
            self.is_open = False
            if self.keep_lock():
                self._registry.writer_lock.release()
