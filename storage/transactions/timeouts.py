"""Roll back the explicit transactions that have timed out, so that idle ones release their snapshots."""

from __future__ import annotations

from weakref import ref

from memoradb.core.clock import Clock

from .transaction import ExplicitTransaction


class Timeouts:
    """The open transactions that have a timeout. They have no timer, so each commit checks them."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.watched: set[ref[ExplicitTransaction]] = set()

    def watch(self, transaction: ExplicitTransaction) -> None:
        """Register a transaction with a timeout."""
        self.watched.add(ref(transaction, self.watched.discard))

    def forget(self, transaction: ExplicitTransaction) -> None:
        """Unregister a finished transaction."""
        self.watched.discard(ref(transaction))

    def expire(self) -> None:
        """Roll back all transactions that have timed out."""
        now_ns = self._clock.monotonic_ns()
        for held in self.watched.copy():
            if (transaction := held()) is not None:
                transaction.expire_if_due(now_ns)
