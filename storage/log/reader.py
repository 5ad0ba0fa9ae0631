"""Sequential, read-only access to the log, which distinguishes a torn tail from corruption.

``stream`` yields every physical record. ``records`` yields one group's entries without those that were truncated.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Iterator

from msgspec import Struct

from memoradb.core.encoding.codec import decompress_in_pieces
from memoradb.core.errors import CorruptionError, ForeignDirectory

from ..disk.vfs import Vfs
from .groups import AUDIT_BYTES, GroupLog, GroupState, states_of
from .place import START, LogPlace
from .record import Record, RecordKind, decode
from .segment import SegmentHeader, decode_header, decompress, record_end, segment_name, segment_numbers, segment_seed
from .superblock import Superblock
from .torn_tail import claims_durable, written_end


class SegmentEnd(Struct, frozen=True):
    """The last segment read and the end of its valid records, where writing resumes."""

    path: str
    header: SegmentHeader
    size: int
    """Offset after the last good record."""
    written: int
    """Offset after the last non-zero byte. It exceeds ``size`` if a crash left a torn tail."""
    length: int
    """File size in bytes."""


class LogReader:
    """A single pass over a log, from its start or from a given position."""

    def __init__(
        self,
        vfs: Vfs,
        directory: str,
        database: str,
        superblock: Superblock | None = None,
        start: LogPlace = START,
        *,
        verify: bool = False,
    ) -> None:
        """Set up the reader without reading anything.

        Args:
            vfs: the file system.
            directory: the directory of the segments.
            database: the database's UUID.
            superblock: states how much of the log must be intact.
            start: the position to start from.
            verify: check each payload's digest as well as its checksum.
        """
        self._vfs = vfs
        self._directory = directory
        self._database = database
        self.superblock = superblock or Superblock()
        self._start = start
        self._verify = verify
        self._stated = {state.group: state for state in self.superblock.groups}
        self._found: dict[int, tuple[bytes, str, int]] = {}
        """Per group, the (audit hash, path, offset) of the last entry read at the superblock's index."""
        self.groups: dict[int, GroupLog] = {state.group: GroupLog(state) for state in start.groups}
        self.sequence = start.sequence
        self.crc = start.crc
        self.claimed = 0
        """The durable sequence number stored in the last record. Later records may be visible but not durable."""
        self.end: SegmentEnd | None = None
        self.torn_bytes = 0
        self.unbegun: list[str] = []
        """Paths of preallocated segments that contain no acknowledged record."""

    @property
    def durable(self) -> int:
        """The superblock's durable sequence number. No record up to it may be missing."""
        return self.superblock.durable

    @property
    def place(self) -> LogPlace:
        """The reader's current position, which is the end of the log after a complete pass."""
        if self.end is None:
            return self._start
        return LogPlace(self.end.header.number, self.end.size, self.sequence, self.crc, states_of(self.groups))

    def group(self, number: int = 0) -> GroupLog:
        """Return the state of group ``number`` as read so far."""
        log = self.groups.get(number)
        if log is None:
            log = self.groups[number] = GroupLog(GroupState(number))
        return log

    # --- records

    def records(self, group: int = 0, upto: int | None = None) -> Iterator[Record]:
        """Yield a group's entries in index order, omitting truncated ones.

        An entry is yielded once the log shows that it is committed. The remaining entries follow at the end, and
        ``group(n).committed`` distinguishes them. Under a local sequencer, all durable entries count as committed.

        Args:
            group: the group number.
            upto: the last index to yield, which the caller knows to be committed and durable. Reading up to it is safe
                during concurrent writes. The reader continues until the log confirms the commit, because an entry may
                have been truncated and replaced.

        Raises:
            CorruptionError, ForeignDirectory: see ``stream``.
        """
        log = self.group(group)
        if upto is not None and log.committed >= upto:
            return
        open_entries: deque[Record] = deque()
        try:
            for record in self.stream(group, upto):
                if record.group != group:
                    continue
                if record.is_entry:
                    open_entries.append(record)
                elif record.kind is RecordKind.CUT:
                    while open_entries and open_entries[-1].index > record.index:
                        open_entries.pop()
                elif record.kind is RecordKind.CHECKPOINT:
                    open_entries.clear()
                while open_entries and open_entries[0].index <= log.committed:
                    if upto is not None and open_entries[0].index > upto:
                        return
                    yield open_entries.popleft()
        except CorruptionError:
            if upto is None or log.index < upto:
                raise  # otherwise the bad record is a concurrent write in progress
        yield from (record for record in open_entries if upto is None or record.index <= upto)

    def offset_of(self, index: int, group: int = 0) -> tuple[str, int]:
        """Return an entry's file and offset for an error message, by rereading the log."""
        again = LogReader(self._vfs, self._directory, self._database, start=self._start)
        found = (self._directory, 0)
        for record in again.stream(group):
            if record.is_entry and (record.group, record.index) == (group, index) and again.end is not None:
                found = (again.end.path, again.end.size - record.size)
        return found

    def stream(self, group: int = 0, upto: int | None = None) -> Iterator[Record]:
        """Yield all records in sequence order, stopping early once ``group`` is committed up to ``upto``.

        Raises:
            CorruptionError: a durable record is damaged; the error names file and offset.
            ForeignDirectory: a segment belongs to another database.
        """
        first = segment_name(self._start.segment)
        numbers = [n for n in segment_numbers(self._vfs.list(self._directory)) if n >= self._start.segment]
        if numbers and numbers[0] != self._start.segment:
            raise CorruptionError(f"{self._directory}/{first} is missing.", file=f"{self._directory}/{first}")
        for i, number in enumerate(numbers):
            if number != self._start.segment + i:
                path = f"{self._directory}/{segment_name(self._start.segment + i)}"
                raise CorruptionError(f"{path} is missing.", file=path)
            path = f"{self._directory}/{segment_name(number)}"
            data = self._vfs.map(path)
            header = self._header(number, path, data)
            if header is None:
                continue
            offset = header.size if i else max(header.size, self._start.offset_bytes)
            if offset == header.size:
                self._check_begin(path, header)
            for record in self._segment(path, header, data, offset):
                yield record
                if upto is not None and record.group == group and self.groups[group].committed >= upto:
                    return
        self._check_end(f"{self._directory}/{first}")

    def _is_next(self, record: Record | None) -> bool:
        return record is not None and record.sequence == self.sequence + 1 and record.previous == self.crc

    def _header(self, number: int, path: str, data: memoryview) -> SegmentHeader | None:
        """Return a segment's validated header, or None if the segment was never started."""
        try:
            header = decode_header(data, path)
            if header.database != self._database:
                raise ForeignDirectory(f"{path} belongs to another database.", hint="Move it elsewhere.")
            if header.number != number:
                raise CorruptionError(f"{path} holds segment {header.number}.", file=path)
        except (CorruptionError, ForeignDirectory) as error:
            # A header is synced with the first records. If none of them was durable, the segment never started.
            missing = self.sequence + 1
            begun = number == self._start.segment and self._start.sequence > 0
            seed = segment_seed(self._database, number)
            if _is_foreign(error):
                raise
            if begun or self._was_durable(number, data, 0, seed, missing):
                if isinstance(error, CorruptionError):
                    raise
                # The directory is known to be ours, so a wrong magic number means corruption.
                raise CorruptionError(f"{path} has a damaged header.", file=path) from error
            self.unbegun.append(path)
            self.torn_bytes += written_end(data, 0)
            return None
        return header

    def _check_begin(self, path: str, header: SegmentHeader) -> None:
        """Check that a segment continues exactly where the previous one ended."""
        if header.sequence != self.sequence or header.previous != self.crc:
            raise CorruptionError(
                f"{path} goes on from record {header.sequence}, which is not how the log before it ends "
                f"(at {self.sequence}).",
                file=path,
            )
        for state in header.groups:
            log = self.groups.get(state.group)
            if log is not None and (log.index, log.audit) != (state.index, state.audit):
                raise CorruptionError(f"{path} goes on from another history.", file=path)

    def _segment(self, path: str, header: SegmentHeader, data: memoryview, offset: int) -> Iterator[Record]:
        if header.compressed:
            if (yield from self._compressed(path, header, data, offset)):
                return
            data = decompress(data, header, path)
            if not self._is_next(decode(data, offset, header.seed)):
                offset = record_end(data, header, self.sequence) or offset  # replaced payloads have moved the records
        if offset > len(data):
            raise CorruptionError(
                f"{path} ends at byte {len(data)}, before record {self.sequence} does, which was durable.",
                file=path,
                offset_bytes=len(data),
            )
        seed, verify = header.seed, self._verify
        while True:
            record = decode(data, offset, seed, verify=verify)
            if record is None or record.sequence != self.sequence + 1 or record.previous != self.crc:
                break
            self._follow(record, path, offset)
            offset += record.size
            self.end = SegmentEnd(path, header, offset, offset, len(data))
            yield record
        written = max(offset, written_end(data, offset))
        self.end = SegmentEnd(path, header, offset, written, len(data))
        if written > offset:
            missing = self.sequence + 1
            if self._was_durable(header.number, data, offset, header.seed, missing):
                raise CorruptionError(
                    f"{path} is damaged at byte {offset}: record {missing} was durable and cannot be read.",
                    file=path,
                    offset_bytes=offset,
                )
            self.torn_bytes += written - offset

    def _compressed(
        self, path: str, header: SegmentHeader, data: memoryview, offset: int
    ) -> Generator[Record, None, bool]:
        """Yield the records of a compressed segment while holding little more than one. Return whether that was all.

        If it was not, the segment is damaged or its records have moved, which only its whole contents can tell.
        """
        window, start = bytearray(), header.size  # `start` is the window's offset in the segment
        pieces = decompress_in_pieces(data[header.size :], max(0, header.bytes - header.size))
        while True:
            try:
                window += next(pieces)
            except ValueError:
                return False
            except StopIteration:
                break
            with memoryview(window) as view:
                while record := decode(view, offset - start, header.seed, verify=self._verify):
                    if not self._is_next(record):
                        return False
                    self._follow(record, path, offset)
                    offset += record.size
                    self.end = SegmentEnd(path, header, offset, offset, offset)
                    yield record
            passed = min(offset - start, len(window))
            del window[:passed]
            start += passed
        if window or start != offset:
            return False
        self.end = SegmentEnd(path, header, offset, offset, offset)
        return True

    def _follow(self, record: Record, path: str, offset: int) -> None:
        """Validate a record against its group's state, apply it to that state, and move past it."""
        log = self.groups.get(record.group)
        if log is None:
            log = self.group(record.group)
        if record.is_entry:
            if record.index != log.index + 1:
                raise _broken(path, offset, f"record {record.sequence} is entry {record.index} after {log.index}")
            log.append(record.index, record.term, record.kind, record.time_us, record.transaction, record.digest)
            stated = self._stated.get(record.group)
            if stated is not None and stated.index == record.index:
                self._found[record.group] = (log.audit, path, offset)
        elif record.kind is RecordKind.CUT:
            if record.index < log.committed or len(record.payload) != AUDIT_BYTES:
                raise _broken(path, offset, f"what was committed is cut off at {record.index}")
            log.cut((record.index, record.term, record.transaction, record.time_us, record.payload))
        elif record.kind is RecordKind.CHECKPOINT:
            if len(record.payload) != AUDIT_BYTES:
                raise _broken(path, offset, f"a checkpoint at {record.index} has no audit")
            log.restart((record.index, record.term, record.transaction, record.time_us, record.payload))
        else:
            log.hard_state = record.payload
        if record.committed > log.committed:
            log.commit(record.committed)
        self.sequence, self.crc, self.claimed = record.sequence, record.crc, record.durable

    def _was_durable(self, number: int, data: memoryview, offset: int, seed: int, missing: int) -> bool:
        """Return whether there is evidence that the unreadable record at ``offset`` had been durable."""
        # A segment is started only after the previous one is fully durable.
        return missing <= self.durable or self._is_begun(number + 1) or claims_durable(data, offset, seed, missing)

    def _is_begun(self, number: int) -> bool:
        """Return whether segment ``number`` has a valid header."""
        path = f"{self._directory}/{segment_name(number)}"
        if not self._vfs.exists(path):
            return False
        try:
            return decode_header(self._vfs.map(path), path).number == number
        except CorruptionError, ForeignDirectory:
            return False

    def _check_end(self, first: str) -> None:
        ends = self.sequence if self.end is not None else 0
        needed = max(self.durable, self._start.sequence)
        if ends < needed:
            where = self.end.path if self.end else first
            raise CorruptionError(
                f"The log ends at record {ends} in {where}, but {needed} was durable.",
                file=where,
                offset_bytes=self.end.size if self.end else 0,
            )
        for state in self.superblock.groups:
            log = self.groups.get(state.group)
            if log is not None:
                log.commit(min(state.index, log.index))
            audit, path, offset = self._found.get(state.group, (state.audit, "", 0))
            if audit != state.audit:
                raise _broken(path, offset, f"the history up to entry {state.index} is not what the superblock says")


def _broken(path: str, offset: int, what: str) -> CorruptionError:
    return CorruptionError(f"{path} is inconsistent at byte {offset}: {what}.", file=path, offset_bytes=offset)


def _is_foreign(error: Exception) -> bool:
    """Return whether an error reports an intact header of another database or format version."""
    return isinstance(error, ForeignDirectory) and error.hint is not None
