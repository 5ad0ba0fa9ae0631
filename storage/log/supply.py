"""Preallocation of the next log segment while the current one fills, so that commits do not wait for it.

A segment is zero-filled and synced before its first record. Appending then changes neither its length nor its block
allocation, so a sync only flushes records, and a full disk is detected here rather than during a write.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Final

from msgspec import Struct

from memoradb.core.errors import StorageError

from ..disk.reserve import spare_bytes
from ..disk.vfs import File, Vfs, unless_in_use
from .segment import segment_name

STEP_BYTES: Final = 2 << 20
"""Zeros per sync of a segment that is made ahead of time. A commit's sync may have to wait for that many."""


class Blank(Struct, frozen=True):
    """A preallocated, zero-filled and durable segment file."""

    number: int
    path: str
    file: File
    size: int


class SegmentSupply:
    """Preallocates the segment files of a log directory."""

    def __init__(self, vfs: Vfs, directory: str, sync: Callable[[File], None], taken: int) -> None:
        """``sync`` makes a file durable; segments up to number ``taken`` are in use."""
        self._vfs = vfs
        self._directory = directory
        self._sync = sync
        self._lock = threading.Lock()
        self._blank: Blank | None = None
        self._taken = taken

    @property
    def is_ready(self) -> bool:
        """Whether a preallocated segment is available."""
        return self._blank is not None

    @property
    def room_bytes(self) -> int:
        """The size of the largest segment that leaves the disk's reserve alone."""
        return spare_bytes(self._vfs, self._directory)

    def prepare(self, number: int, size: int) -> None:
        """Preallocate segment ``number`` unless one is already available, or it would use the reserve.

        Raises:
            StorageError: the disk is full or failed; the partial file is removed.
        """
        with self._lock:
            # The log may have started it in the meantime.
            if self._blank is None and number > self._taken and size <= self.room_bytes:
                self._blank = self._make(number, size, STEP_BYTES)

    def take(self, number: int, size: int) -> Blank:
        """Return blank segment ``number`` with at least ``size`` bytes, creating it if none is ready."""
        with self._lock:
            blank, self._blank = self._blank, None
            self._taken = max(self._taken, number)
            if blank is not None and blank.number == number and blank.size >= size:
                return blank
            if blank is not None:
                self._discard(blank.path, blank.file)
            return self._make(number, size, size)

    def _make(self, number: int, size: int, step: int) -> Blank:
        path = f"{self._directory}/{segment_name(number)}"
        self._vfs.remove(path)  # left over from an earlier failure, if it exists
        file = self._vfs.open(path, create=True)
        try:
            for start in range(0, size, step):
                file.preallocate(min(start + step, size))
                self._sync(file)
            self._vfs.sync_directory(self._directory)
        except StorageError:
            self._discard(path, file)
            raise
        return Blank(number, path, file, size)

    def _discard(self, path: str, file: File) -> None:
        file.close()
        with unless_in_use():
            self._vfs.remove(path)  # not synced: if a crash restores the file, recovery removes it again

    def discard(self, blank: Blank) -> None:
        """Remove a segment that was taken but could not be started."""
        self._discard(blank.path, blank.file)

    def close(self) -> None:
        """Remove the unused preallocated segment, if any."""
        with self._lock:
            blank, self._blank = self._blank, None
            if blank is not None:
                self._discard(blank.path, blank.file)
