"""Random access to the entries of group 0 by index, for members that lag behind.

The first access to a segment collects its entries' offsets from the record headers, without reading any payload. The
tables of the most recently used segments are kept, and that of the active segment is extended as it grows.
"""

from __future__ import annotations

import struct
from array import array
from collections.abc import Callable
from typing import Final

from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import CorruptionError, StorageError

from ..disk.vfs import Vfs
from .place import place_of
from .record import ALIGNMENT, ENTRIES, HEADER_BYTES, OUTLINE, Record, RecordKind, decode, size_at
from .segment import decode_header, decompress, segment_name

TABLES_MAX: Final = 4
"""Number of segments whose offsets and decompressed contents are kept."""


class _Table:
    """The offsets of the entries in one segment, without those that it truncates."""

    def __init__(self, vfs: Vfs, path: str) -> None:
        data = vfs.map(path)
        self.header = header = decode_header(data, path)
        self._vfs, self._path, self._data = vfs, path, decompress(data, header, path)
        self._sequence, self._end = header.sequence, header.size
        self.first = place_of(header).index + 1
        """The index of the entry at ``offsets[0]``. Earlier segments are valid only below it."""
        self.offsets = array("Q")
        self.is_restarted = False
        """Whether a checkpoint has replaced all entries before ``first``."""

    def extend(self, last: int) -> None:
        """Add the records up to sequence number ``last``."""
        if last > self._sequence and not self.header.compressed:
            data = self._vfs.map(self._path)  # a mapping need not show later writes
            self._data = decompress(data, decode_header(data, self._path), self._path)
        data, offsets, unpack = self._data, self.offsets, OUTLINE.unpack_from
        for expected in range(self._sequence + 1, last + 1):
            offset = self._end
            try:
                flags, kind, group, length, sequence, index = unpack(data, offset)
                size = size_at(data, offset) if flags else HEADER_BYTES + length + ALIGNMENT - 1 & -ALIGNMENT
            except struct.error:
                raise self._damaged(offset) from None
            if kind in ENTRIES and not group and sequence == expected and index == self.first + len(offsets):
                offsets.append(offset)
            else:
                self._follow(self.record(offset), expected)
            self._sequence, self._end = expected, offset + size

    def _follow(self, record: Record, sequence: int) -> None:
        if record.sequence != sequence or (record.is_entry and not record.group):
            raise self._damaged(self._end)
        if record.group or record.kind is RecordKind.HARD_STATE:
            return
        self.is_restarted |= record.kind is RecordKind.CHECKPOINT
        if record.kind is RecordKind.CHECKPOINT or record.index < self.first:
            self.first = record.index + 1
        del self.offsets[record.index + 1 - self.first :]

    def record(self, offset: int) -> Record:
        """Decode and verify the record at ``offset``."""
        record = decode(self._data, offset, self.header.seed)
        if record is None:
            raise self._damaged(offset)
        return record

    def _damaged(self, offset: int) -> CorruptionError:
        return CorruptionError(f"{self._path} is damaged at byte {offset}.", file=self._path, offset_bytes=offset)


class LogEntries:
    """Reads the entries of a log while it is written. Thread-safe."""

    def __init__(self, vfs: Vfs, directory: str, end: Callable[[], tuple[int, int]]) -> None:
        """``end`` returns the number of the active segment and the sequence number of the last record."""
        self._vfs, self._directory, self._end = vfs, directory, end
        self._lock = SectionLock()
        self._begins: dict[int, tuple[int, int]] = {}
        """The sequence number and the commit index at the start of each segment."""
        self._tables: dict[int, _Table] = {}

    def read(self, first: int, last: int, size: int) -> list[Record]:
        """Return the entries from ``first`` to ``last``, ending early with the one that reaches ``size`` bytes.

        Raises:
            CorruptionError: an entry is damaged or not in the log.
        """
        found: list[Record] = []
        while first <= last:
            with self._lock:
                table, offsets = self._locate(first, last)
            for offset in offsets:
                found.append(record := table.record(offset))
                size -= len(record.payload)
                if size <= 0:
                    return found
            first += len(offsets)
        return found

    def forget(self) -> None:
        """Drop the cached segments, which may have been rewritten."""
        with self._lock:
            self._tables.clear()

    def term(self, index: int) -> int:
        """Return an entry's term. Raises like ``read``."""
        return self.read(index, index, 0)[0].term

    def _locate(self, first: int, last: int) -> tuple[_Table, array[int]]:
        """Return the segment with entry ``first``, and the offsets of as many entries up to ``last`` as it has."""
        newest, end = self._end()
        for number in range(newest, 0, -1):
            path = f"{self._directory}/{segment_name(number)}"
            try:
                if number not in self._begins:
                    place = place_of(decode_header(self._vfs.map(path), path))
                    self._begins[number] = place.sequence, place.group(0).committed
                begin, committed = self._begins[number]
                table = None if first <= committed else self._table(number, path, end)
            except StorageError:
                if self._vfs.exists(path):
                    raise
                break
            if table is not None:
                if first >= table.first and (offsets := table.offsets[first - table.first : last + 1 - table.first]):
                    return table, offsets
                if first >= table.first or table.is_restarted:
                    break
            end, last = begin, min(last, committed if table is None else table.first - 1)
        raise CorruptionError(f"{self._directory} does not have entry {first}.")

    def _table(self, number: int, path: str, end: int) -> _Table:
        table = self._tables[number] = self._tables.pop(number, None) or _Table(self._vfs, path)
        if len(self._tables) > TABLES_MAX:
            del self._tables[next(iter(self._tables))]
        table.extend(end)
        return table
