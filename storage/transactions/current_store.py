"""The store that an open database serves, and whether it may still be read and written."""

from __future__ import annotations

from memoradb.core.errors import DatabaseClosed, ReadOnlyDatabase
from memoradb.core.spaces import Spaces

from ..disk.vfs import Lock
from ..log.writer import LogWriter
from ..store.graph_store import GraphStore
from ..store.snapshot import Snapshot
from .sequencer import ReadOnlySequencer, Sequencer


class CurrentStore:
    """The state that all parts of an engine share."""

    def __init__(self, store: GraphStore, sequencer: Sequencer, log: LogWriter | None, lock: Lock | None) -> None:
        self.store = store
        """A purge, a cluster or closing may replace it. Code that waits must check that it is still the same."""
        self.is_closed = False
        self.failed: BaseException | None = None
        """What interrupted a commit half-way. Log and store may disagree since, and only reopening repairs that."""
        self._read_only = sequencer if isinstance(sequencer, ReadOnlySequencer) else None
        self._log = log
        self._lock = lock

    def snapshot(self, spaces: Spaces | None = None) -> Snapshot:
        """Return a snapshot of the latest published state, or of what a caller with ``spaces`` sees of it."""
        store = self.store  # first, because closing may replace it by an empty one
        if self.is_closed:
            raise self.closed_error()
        return store.snapshot() if spaces is None else store.snapshot().guarded(spaces)

    @property
    def position(self) -> int:
        """Log position of the newest published commit."""
        return self.store.snapshot().position

    @property
    def failure(self) -> str | None:
        """Why the database refuses writes until it is reopened, or None. It is cheap, and valid after closing."""
        if self.failed is not None:
            return f"A commit failed half-way: {self.failed!r}."
        if self._read_only is not None:
            return self._read_only.refusal().message
        if self._log is None:
            return None
        error = self._log.failure if self.is_closed else self._log.probe()
        return None if error is None else error.message

    def check_writable(self) -> None:
        """Raise DatabaseClosed or ReadOnlyDatabase if the store must not change."""
        if self.is_closed:
            raise self.closed_error()
        if self._read_only is not None:
            raise self._read_only.refusal()
        if self.failed is not None:
            raise ReadOnlyDatabase(
                f"A commit failed half-way: {self.failed!r}.", hint="Nothing is lost: open the database again."
            )

    def closed_error(self) -> DatabaseClosed:
        """Build the error for using the database after it was closed."""
        if self._lock is not None and self._lock.is_inherited:
            return DatabaseClosed(
                "This process was forked from the one that has the database open.",
                hint="Open the database again in the child.",
            )
        return DatabaseClosed("The database is closed.")
