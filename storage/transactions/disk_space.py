"""Admission control for low disk space: refuse writes before the disk fills, and resume when space returns.

Once only the *reserve* is free, only deletes may commit. Reads and exports to other disks still work. Free space is
rechecked after part of it has been written, and before any refusal. If another program fills the disk between checks,
the log rejects the commit atomically.

Only a checkpoint frees space, and it must first write what the log holds, and what the indexes have made of it. So
room for that counts as used, and checkpoints come more often as the disk fills.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable
from typing import Final

from memoradb.core.errors import DiskFull
from memoradb.core.limits import DISK_RESERVE_BYTES

from ..changeset import Changeset
from ..disk.reserve import reserve_bytes
from ..disk.vfs import Vfs
from ..index.index import Index
from ..index.upkeep import touches
from ..view import IndexKind

LOOK_BYTES_MAX: Final = 4 << 20
"""Maximum number of bytes written between two checks of free space."""

TAIL_SHARE: Final = 8
"""One part in this many of the reserve stands for the next checkpoint's new values. It may borrow half."""

INDEX_GROWTH: Final = {IndexKind.FULLTEXT: 3, IndexKind.TEXT: 2}
"""What an index of texts may add for each byte of a commit. A word of six letters takes 14 bytes in a full-text index.
Other indexes add less than the values, and count once they have the entries."""

INDEXED_BYTES_MIN: Final = 1 << 12
"""Smaller commits are not examined for that. The next check of free space counts what they have added."""


class DiskSpace:
    """Tracks free space on a data directory's disk for the writer."""

    def __init__(self, vfs: Vfs, path: str, reserve: int = DISK_RESERVE_BYTES) -> None:
        self._vfs = vfs
        self._path = path
        self._reserve = reserve
        self.is_low = False
        """Whether the last check found too little space for a write."""
        self.has_been_low = False
        self.on_low: Callable[[], None] = lambda: None
        """Called when space becomes low. It must not block."""
        self.unsaved_bytes: Callable[[], int] = lambda: 0
        """Returns what the next checkpoint adds to the disk."""
        self.on_long_tail: Callable[[], None] = lambda: None
        """Called when that checkpoint would take much of the free space. It must not block."""
        self._unasked = 0
        """Bytes that may be written before the next check."""
        self._refused = 0
        """The size of the latest commit, if it found too little space."""
        self._lock = threading.Lock()

    @property
    def reserve(self) -> int:
        """Bytes that only deletes may use."""
        return reserve_bytes(self._vfs, self._path, self._reserve)

    def free(self) -> int | None:
        """Return the free bytes on the disk, or None if unknown."""
        return self._vfs.free_bytes(self._path)

    def look(self) -> None:
        """Force a check of free space before the next write."""
        with self._lock:
            self._unasked = 0

    def refuses_writes(self) -> bool:
        """Return whether ``admit`` would now refuse a write like the latest, unless that was unusually large."""
        free = self.free()
        return free is not None and free - self.reserve - self._owed() < min(self._refused, LOOK_BYTES_MAX)

    def _owed(self) -> int:
        """Return the bytes beyond the reserve that the next checkpoint needs."""
        return max(0, self.unsaved_bytes() - self.reserve // TAIL_SHARE)

    def admit(self, changeset: Changeset, size: int, indexes: Iterable[Index] = ()) -> None:
        """Check that a commit of ``size`` bytes may be written to the log, and later to the files of ``indexes``.

        Raises:
            DiskFull: the commit would use the reserve, and it does more than delete.
        """
        if size >= INDEXED_BYTES_MIN and not only_deletes(changeset):
            kinds = (index.definition.kind for index in indexes if touches(changeset, index.definition))
            size += size * sum(INDEX_GROWTH.get(kind, 0) for kind in kinds)
        with self._lock:
            self._unasked -= size
            if self._unasked >= 0:
                return
            free = self.free()
            if free is None:
                self._unasked = LOOK_BYTES_MAX
                return
            reserve, owed = self.reserve, self._owed()
            spare = free - reserve - owed - size
            self._unasked = max(0, min(spare // 4, LOOK_BYTES_MAX))
            was_low, self.is_low = self.is_low, spare < 0
            self._refused = size if self.is_low else 0
        if owed and 4 * owed > spare:  # early, since writers continue while the checkpoint is written
            self.on_long_tail()
        if self.is_low and not was_low:
            self.has_been_low = True
            self.on_low()
        if self.is_low and not only_deletes(changeset):
            raise DiskFull(
                f"Only {free:,} bytes are free on the disk of {self._path}, and {reserve + owed:,} are kept for "
                "deletes: the database takes no other writes.",
                hint="Nothing was changed. Reads, deletes and exports work; writes do again as soon as there is room.",
            )

    def metrics(self) -> dict[str, int | float]:
        """Return the disk gauges for ``Engine.metrics``."""
        free = self.free()
        found: dict[str, int | float] = {"disk_reserve_bytes": self.reserve, "disk_low": int(self.is_low)}
        return found if free is None else {**found, "disk_free_bytes": free}


def only_deletes(changeset: Changeset) -> bool:
    """Return whether a changeset only removes elements, properties, labels or indexes."""
    return not (
        changeset.new_nodes
        or changeset.new_relationships
        or changeset.create_indexes
        or any(not change.remove for change in changeset.labels)
        or any((nulls := change.values.nulls()) is None or not nulls.all() for change in changeset.properties)
    )
