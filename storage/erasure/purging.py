"""Connect an engine to its purger, which most databases never need, and so do not import."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import TYPE_CHECKING

from ..changeset import Changeset
from ..store.graph_store import GraphStore
from ..transactions.current_store import CurrentStore
from ..transactions.transaction import Transaction
from ..view import ERASURES, EXPUNGED

if TYPE_CHECKING:
    from .purger import Purger


def check_erasures(store: GraphStore, transaction: Transaction, changeset: Changeset) -> None:
    """Raise WriteConflict if a commit's notes of erased or expunged elements would overwrite a concurrent one's."""
    changed = dict(changeset.notes)
    if ERASURES in changed:
        from .receipts import check_numbers

        check_numbers(store.notes, changeset.notes)
    if EXPUNGED in changed:
        from ..expunged import check_unchanged

        check_unchanged(transaction.overlay.base.notes, store.notes)


class Purging:
    """Makes the purger on first use, and wakes it once anything has been erased."""

    def __init__(self, current: CurrentStore, make: Callable[[], Purger]) -> None:
        self._current = current
        self._make = make
        self._purger: Purger | None = None
        self._making = threading.RLock()
        self._set_up: Callable[[Purger], None] = lambda _: None

    @property
    def purger(self) -> Purger:
        """What removes erased elements from the files."""
        with self._making:
            if self._purger is None:
                self._purger = self._make()
                self._set_up(self._purger)
            return self._purger

    def set_up(self, set_up: Callable[[Purger], None]) -> None:
        """Call ``set_up`` with the purger, as soon as there is one or anything has been erased."""
        with self._making:
            self._set_up = set_up
            if self._purger is not None:
                set_up(self._purger)
        self.touch()

    def touch(self) -> None:
        """Let the purger look for work, if anything was ever erased."""
        if self._current.store.notes and self._has_erased():  # every commit asks
            self.purger.touch()

    def finish(self) -> None:
        """Run a pending purge and a compaction that is due, and start no more."""
        if not self._current.is_closed and self._has_erased():
            self.purger.finish()
        if not self._current.is_closed and self._purger is not None:
            self._purger.compactor.finish()

    def _has_erased(self) -> bool:
        notes = self._current.store.notes
        return ERASURES in notes or EXPUNGED in notes
