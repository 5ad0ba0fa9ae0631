"""The history source of an in-memory database: its most recent changesets, up to a byte budget."""

from __future__ import annotations

import bisect
import builtins
import threading
from collections import deque
from collections.abc import Callable, Iterator
from itertools import islice

from msgspec.structs import replace

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import HistoryUnavailable
from memoradb.core.limits import HISTORY_MEMORY_BYTES
from memoradb.core.ram.footprint import column_bytes

from ..changeset import Changeset, encode
from ..changeset.origin import encode_origin
from ..store.graph_store import GraphStore
from .records import Entry, Mark

ENCODED_ELEMENTS_MAX = 64
"""Maximum element count for storing a changeset encoded, which is smaller. Larger ones are already arrays."""
ENTRY_BYTES = 200
"""Overhead of an entry, excluding its changeset."""
VALUE_BYTES = 64
"""Flat charge for a value held as a Python object, which avoids measuring values again at commit."""


class MemoryRecords:
    """A bounded queue of changesets. The writer appends, and any thread may read.

    Past states are replayed from the empty graph. Once ``bytes_max`` forces out the oldest changeset, they can no
    longer be rebuilt, but change feeds can still read the remaining entries.
    """

    def __init__(self, uuid: str, start: int = 0, bytes_max: int = HISTORY_MEMORY_BYTES) -> None:
        """Create an empty history that begins after log position ``start``."""
        self._uuid = uuid
        self._bytes_max = bytes_max
        self._bytes = 0
        self._entries: deque[tuple[Entry, int]] = deque()
        self._lock = threading.Lock()
        self._start = Mark(start, start, 0)
        """The last transaction before the retained entries."""

    @property
    def horizon(self) -> int:
        return self._start.position

    @property
    def bytes(self) -> int:
        """Estimated size of the retained entries."""
        return self._bytes

    def append(self, position: int, transaction: int, time_us: int, changeset: Changeset) -> None:
        """Record a changeset, evicting the oldest entries if over budget."""
        if changeset.size <= ENCODED_ELEMENTS_MAX:
            payload = encode(changeset)
            size = ENTRY_BYTES + len(payload)
            entry = Entry.of(position, transaction, time_us, payload)
        else:
            size = ENTRY_BYTES + _bytes_of(changeset)
            origin = encode_origin(changeset.origin)
            size += len(origin)
            entry = Entry(position, transaction, time_us, replace(changeset, origin=None), origin)
        with self._lock:  # in the commit's section
            self._entries.append((entry, size))
            self._bytes += size
            while self._bytes > self._bytes_max:
                gone, size = self._entries.popleft()
                self._start = Mark(gone.position, gone.transaction, gone.time_us)
                self._bytes -= size

    def rewrite(self, change: Callable[[builtins.bytes], builtins.bytes | None]) -> None:
        """Replace the payload of each entry for which ``change`` returns a new one."""
        with sections.CRITICAL, self._lock:
            held = [entry for entry, _ in self._entries]
        changed: dict[int, Entry] = {}
        for old in held:
            if (new := change(old.encoded())) is not None:
                changed[old.position] = Entry.of(old.position, old.transaction, old.time_us, new)
        with sections.CRITICAL, self._lock:
            self._entries = deque((changed.get(entry.position, entry), size) for entry, size in self._entries)

    def forget(self) -> None:
        return None

    def entries(self, after: int, upto: int) -> Iterator[Entry]:
        while after < upto:
            check_cancelled()
            with sections.CRITICAL, self._lock:
                if after < self._start.position:
                    raise HistoryUnavailable(
                        f"Changes after position {after} are no longer kept in memory; the oldest are those after "
                        f"{self._start.position}.",
                        horizon=self._start.position,
                        hint="A database with a path keeps all of its history.",
                    )
                start = bisect.bisect_right(self._entries, after, key=lambda held: held[0].position)
                part = [entry for entry, _ in islice(self._entries, start, start + 256)]
            for entry in part:
                if entry.position > upto:
                    return
                yield entry
            if not part:
                return
            after = part[-1].position

    def base(self, position: int) -> GraphStore:
        if self._start.position:
            raise HistoryUnavailable(
                f"The state at position {position} is no longer kept: the changes up to {self._start.position} are "
                "gone from memory.",
                horizon=self._start.position,
                hint="A database with a path keeps all of its history.",
            )
        return GraphStore(self._uuid)

    def distance(self, position: int) -> int:
        return position

    def mark_at(self, position: int) -> Mark:
        return self._mark(lambda entry: entry.position <= position)

    def mark_of_transaction(self, transaction: int) -> Mark:
        return self._mark(lambda entry: entry.transaction < transaction)

    def mark_of_time(self, time_us: int) -> Mark:
        return self._mark(lambda entry: entry.time_us <= time_us)

    def _mark(self, before: Callable[[Entry], bool]) -> Mark:
        """Binary-search for the last entry that satisfies ``before``, which must hold for a prefix."""
        with sections.CRITICAL, self._lock:
            count = bisect.bisect_left(self._entries, True, key=lambda held: not before(held[0]))
            if not count:
                return self._start
            entry = self._entries[count - 1][0]
            return Mark(entry.position, entry.transaction, entry.time_us)

    def metrics(self) -> dict[str, int | float]:
        return {}


def _bytes_of(changeset: Changeset) -> int:
    columns = [*(c for new in changeset.new_nodes for c in new.properties.values())]
    columns += (c for new in changeset.new_relationships for c in new.properties.values())
    columns += (change.values for change in changeset.properties)
    arrays = sum(16 * new.count for new in changeset.new_relationships)
    arrays += 8 * (sum(len(p.ids) for p in changeset.properties) + sum(len(x.ids) for x in changeset.labels))
    arrays += 8 * (len(changeset.delete_nodes) + len(changeset.delete_relationships))
    return arrays + sum(column_bytes(column, VALUE_BYTES) for column in columns)
