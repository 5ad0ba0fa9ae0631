"""Compression and removal of full log segments.

A compressed segment keeps its name and holds a zstd frame in place of its records. Offsets, checksums and chains are
unchanged. Every record is verified before its only copy is replaced.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import CorruptionError, ForeignDirectory

from ..disk.holds import remove_unless_held
from ..disk.reserve import check_room
from ..disk.vfs import Vfs, unless_in_use
from .place import segments
from .record import decode
from .segment import SegmentHeader, compress, decode_header, segment_name, segment_numbers

if TYPE_CHECKING:
    from .rewrite import Change

RECORDS_AT_ONCE: Final = 64
"""Records verified between pauses that let other threads acquire the GIL."""


class Archive:
    """The full segments of a log directory. Used by one thread at a time, but any thread may read the counters."""

    def __init__(self, vfs: Vfs, directory: str, rest: Callable[[], None] = lambda: None) -> None:
        """Open the archive in ``directory``. ``rest`` is called periodically to yield to other threads."""
        self._vfs = vfs
        self._directory = directory
        self._rest = rest
        self._lock = threading.Lock()
        """Held while a segment is replaced or removed, so that compression cannot recreate a removed one."""
        self.oldest = min(segment_numbers(vfs.list(directory)), default=1)
        """Number of the oldest segment that is kept."""
        self._packed = self.oldest - 1
        """All segments up to this number are compressed or too damaged to compress, except for ``_in_use``."""
        self._in_use: set[int] = set()
        """Segments that could not be replaced. They are tried again with the next one."""
        self._sizes: dict[int, int] = {}
        self._unread_before = 0

    def leave_unread(self, before_segment: int) -> None:
        """Keep maintenance from reading the segments before that of the latest checkpoint, which would fetch them."""
        self._unread_before = before_segment
        self._packed = max(self._packed, before_segment - 1)

    @property
    def compressed_bytes(self) -> int:
        """Total size on disk of the segments known to be compressed."""
        return sum(list(self._sizes.values()))

    def pack_next(self, newest: int) -> bool:
        """Compress the next unprocessed segment older than ``newest``; return False if there is none.

        Raises:
            StorageError: the disk is full or failed; the segment is unchanged.
        """
        with self._lock:
            number = max(self._packed + 1, self.oldest)
            if number >= newest:
                return False
            for due in (*sorted(n for n in self._in_use if self.oldest <= n < number), number):
                self._pack(due)
            self._packed = number
            return True

    def pack(self, number: int) -> None:
        """Compress one full segment ahead of its turn. Raises like ``pack_next``."""
        with self._lock:
            self._pack(number)

    def _pack(self, number: int) -> None:
        """Compress a segment if needed, and note its size. Leave it alone if it is damaged or in use.

        The file is replaced atomically, and existing descriptors and mappings keep the old contents.
        """
        self._in_use.discard(number)
        path = f"{self._directory}/{segment_name(number)}"
        if (packed := self._compressed(number, path)) is not None:
            check_room(self._vfs, self._directory, len(packed), borrows=True)
            self._in_use.add(number)
            with unless_in_use():
                self._vfs.write_parts(path, [packed])
                self._sizes[number] = len(packed)
                self._in_use.remove(number)

    def _compressed(self, number: int, path: str) -> memoryview | None:
        """Return a segment's compressed form, unless it has it already or is damaged. No mapping outlives the call."""
        following = f"{self._directory}/{segment_name(number + 1)}"
        try:
            data = self._vfs.map(path)
            header = decode_header(data, path)
            if header.compressed:
                self._sizes[number] = len(data)
                return None
            end = self._verified_end(data, header, decode_header(self._vfs.map(following), following).sequence)
        except CorruptionError, ForeignDirectory:
            return None
        return None if end is None else compress(data, header, end)

    def _verified_end(self, data: memoryview, header: SegmentHeader, last: int) -> int | None:
        """Verify the records up to sequence number ``last``; return their end offset, or None on damage."""
        offset, crc = header.size, header.previous
        for sequence in range(header.sequence + 1, last + 1):
            record = decode(data, offset, header.seed, verify=True, borrows=True)
            if record is None or record.sequence != sequence or record.previous != crc:
                return None
            offset, crc = offset + record.size, record.crc
            if sequence % RECORDS_AT_ONCE == 0:
                self._rest()
        return offset

    def rewrite(self, before_segment: int, change: Change) -> None:
        """Rewrite the segments before a number, oldest first; see ``rewrite_segment``."""
        from .rewrite import rewrite_segment

        for number in range(self.oldest, before_segment):
            with self._lock:
                path = f"{self._directory}/{segment_name(number)}"
                if self._vfs.exists(f"{path}.tmp"):  # left by a crash during compression
                    self._vfs.remove(f"{path}.tmp")
                if number >= self.oldest and rewrite_segment(self._vfs, self._directory, number, change):
                    self._sizes[number] = len(self._vfs.map(path))
        self._vfs.sync_directory(self._directory)

    def forget(self, floors: Mapping[int, int], before_segment: int = 0) -> None:
        """Remove the segments that end before every group's index in ``floors``, which defaults to 0, unless held.

        A segment that ends exactly there stays, because a checkpoint may point to its very end, unless the caller knows
        that none points before ``before_segment``.

        Raises:
            StorageError: a segment cannot be removed. One that is only in use is left to the next call.
        """
        with self._lock, unless_in_use():
            found, path = segments(self._vfs, self._directory, self._unread_before), self._directory.rpartition("/")[0]
            for number in range(self.oldest, self._unread_before):
                if not found or any(state.index > floors.get(state.group, 0) for state in found[0][0].groups):
                    return
                if not remove_unless_held(self._vfs, path, number, self._remove):
                    return
            for (header, _), (after, _) in pairwise(found):
                margin = 0 if header.number < before_segment else 1
                if any(state.index + margin > floors.get(state.group, 0) for state in after.groups):
                    return
                if not remove_unless_held(self._vfs, path, header.number, self._remove):
                    return

    def drop_before(self, number: int) -> None:
        """Unconditionally remove all segments before segment ``number``.

        Raises:
            StorageError: a segment cannot be removed.
        """
        with self._lock:
            for old in segment_numbers(self._vfs.list(self._directory)):
                if old >= number:
                    break
                self._remove(old)

    def _remove(self, number: int) -> None:
        """Remove the oldest segment and sync the directory, so that a crash cannot leave a gap."""
        self._vfs.remove(f"{self._directory}/{segment_name(number)}")
        self._vfs.sync_directory(self._directory)
        self.oldest = number + 1
        self._sizes.pop(number, None)
