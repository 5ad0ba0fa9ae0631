"""A forward-only cursor that rebuilds past states by replaying the log."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Iterable
from typing import Final

from memoradb.core.concurrency.locks import SectionLock

from ..store.graph_store import GraphStore
from ..store.replay import Replay
from ..store.snapshot import Snapshot
from .records import Entry

EMPTY_STORE_BYTES: Final = 64 << 10
"""Fixed overhead charged for each cached store: its locks and dictionaries."""

SNAPSHOTS_MAX: Final = 16
"""Maximum number of snapshots cached per cursor. Each one keeps undo alive."""


class ReplayCursor:
    """A private store that starts at a checkpoint and advances through the log.

    Like the live store, it keeps undo for its snapshots, so they stay valid as it advances. Reaching a slightly later
    state replays only the commits in between.
    """

    def __init__(self, number: int, store: GraphStore) -> None:
        self.number = number
        """The cursor's key in the history cache."""
        self._store = store
        self._lock = SectionLock()
        self._snapshots: OrderedDict[int, Snapshot] = OrderedDict()
        self._uses = 0
        self.is_at_rest = True
        """False during a replay, and for good after an interrupted one. Cached snapshots stay valid either way."""

    @property
    def position(self) -> int:
        """The log position replayed so far."""
        return self._store.position

    @property
    def bytes(self) -> int:
        """Estimated memory use of the store, excluding mapped files. The cursor must be at rest."""
        return EMPTY_STORE_BYTES + self._store.memory_bytes

    def is_to_be_measured(self) -> bool:
        """Count a use and return whether to re-measure the store: on the 1st, 2nd, 4th, ... use."""
        self._uses += 1
        return not self._uses & (self._uses - 1)

    def snapshot(self, position: int) -> Snapshot | None:
        """Return the cached snapshot at ``position``, or None."""
        with self._lock:
            found = self._snapshots.get(position)
            if found is not None and found.position < self._store.undo.horizon:
                del self._snapshots[position]  # advancing the cursor dropped undo that this snapshot needs
                return None
            if found is not None:
                self._snapshots.move_to_end(position)
            return found

    def reach(
        self, position: int, entries: Iterable[Entry], prepare: Callable[[GraphStore], None]
    ) -> tuple[Snapshot, int]:
        """Advance to ``position`` through the entries up to it, and return (snapshot, number of changesets replayed).

        ``position`` must not be behind the cursor. ``prepare`` can set the store's schema version before the snapshot
        is taken.
        """
        replayed = 0
        replay = Replay(self._store, keep_undo=bool(self._snapshots))
        for entry in entries:
            replay.add(entry.position, entry.payload)
            replayed += 1
        replay.flush()
        prepare(self._store)
        self._store.refresh()
        found = self._store.snapshot()
        found.position = max(found.position, position)
        with self._lock:
            self._snapshots[position] = found
            while len(self._snapshots) > SNAPSHOTS_MAX:
                self._snapshots.popitem(last=False)
            return found, replayed
