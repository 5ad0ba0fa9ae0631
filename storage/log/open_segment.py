"""The active log segment: its write offset, and rollover to the next segment."""

from __future__ import annotations

from collections.abc import Callable

from memoradb.core.errors import StorageError
from memoradb.core.limits import SEGMENT_BYTES, SEGMENT_BYTES_FIRST

from ..disk.vfs import File, Vfs
from .groups import GroupState, states_of
from .reader import LogReader
from .record import padded
from .resume import resume
from .segment import SegmentHeader, encode_header
from .supply import SegmentSupply


class OpenSegment:
    """The segment being appended to. All methods except ``prepare`` require the log's lock."""

    __slots__ = ("_database", "_retired", "_supply", "due_at", "end", "file", "header", "offset", "seed")

    def __init__(
        self, vfs: Vfs, directory: str, database: str, reader: LogReader, sync: Callable[[File], None]
    ) -> None:
        """Resume at the end of the log that ``reader`` found, zeroing any torn tail.

        ``sync`` makes a file durable.
        """
        self._database = database
        self._supply = SegmentSupply(vfs, directory, sync, reader.end.header.number if reader.end else 0)
        self._retired: list[File] = []
        file = resume(vfs, directory, reader, sync)
        if file is None or reader.end is None:
            self._begin(1, SEGMENT_BYTES_FIRST, 0, reader.sequence, reader.crc, states_of(reader.groups))
        else:
            self._set(reader.end.header, file, reader.end.size)
            if reader.end.header.compressed:
                self.end = 0  # force the next record into a new segment

    def _set(self, header: SegmentHeader, file: File, offset: int) -> None:
        self.header, self.file, self.seed = header, file, header.seed
        self.offset, self.end = offset, header.bytes
        self.due_at = header.bytes // 2
        """Offset at which the next segment should be preallocated."""

    def _begin(
        self, number: int, size: int, needed: int, sequence: int, crc: int, states: tuple[GroupState, ...]
    ) -> None:
        """Start segment ``number``. If the disk is full, raise DiskFull without changing anything."""
        header = SegmentHeader(number, self._database, sequence, crc, 0, states)
        # On a nearly full disk, small segments let deletes use the reserve bit by bit.
        size = min(size, max(1, self._supply.room_bytes // SEGMENT_BYTES_FIRST) * SEGMENT_BYTES_FIRST)
        size = max(min(size, SEGMENT_BYTES), padded(header.size + needed))
        blank = self._supply.take(number, size)
        header = SegmentHeader(number, self._database, sequence, crc, blank.size, states)
        try:
            blank.file.write_at(0, encode_header(header))
        except StorageError:
            self._supply.discard(blank)
            raise
        self._set(header, blank.file, header.size)

    def follow(self, size: int, needed: int, sequence: int, crc: int, states: tuple[GroupState, ...]) -> None:
        """Roll over to the next segment. The current one must be fully durable.

        Args:
            size: the wanted size of the segment in bytes, which is capped.
            needed: size of the next record in bytes.
            sequence: sequence number of the last record.
            crc: checksum of the last record.
            states: the group states to store in the new header.

        Raises:
            DiskFull: there is no space; nothing has changed.
        """
        full = self.file
        self._begin(self.header.number + 1, size, needed, sequence, crc, states)
        self._retired.append(full)

    def prepare(self) -> None:
        """Preallocate the next segment if this one is more than half full.

        Raises:
            StorageError: the disk is full or failed; the partial file is removed.
        """
        if self.offset > self.header.bytes // 2 and not self._supply.is_ready:
            self._supply.prepare(self.header.number + 1, min(self.header.bytes * 2, SEGMENT_BYTES))

    def retired(self) -> list[File]:
        """Hand the files of full segments to the syncing thread to close. Closing earlier could race a sync."""
        files, self._retired = self._retired, []
        return files

    def give_back(self) -> None:
        """Remove the unused preallocated segment."""
        self._supply.close()

    def close(self) -> None:
        """Close the active file and all retired ones."""
        for file in (*self.retired(), self.file):
            file.close()
