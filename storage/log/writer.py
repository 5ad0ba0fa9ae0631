"""The log writer: appends records, makes them durable, and truncates uncommitted entries.

Committers append under a lock and wait for durability outside it; see ``group_commit``. A failed sync stops the writer
permanently, because the disk's contents are then unknown (Linux marks pages clean after a failed fsync; Rebello et al.
2020).
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from itertools import accumulate
from typing import TYPE_CHECKING, Final

from memoradb.core.clock import monotonic
from memoradb.core.concurrency.pieces import HUGE
from memoradb.core.errors import ConfigurationError, DiskFull, ReadOnlyDatabase, StorageError
from memoradb.core.limits import RECORD_BYTES_MAX, SEGMENT_BYTES_FIRST
from memoradb.core.outcomes import overdue

from ..disk.vfs import File, Vfs
from .archive import Archive
from .durability import GROUP_WAIT_SECONDS, check_durability
from .entries import LogEntries
from .group_commit import GroupCommit
from .groups import AUDIT_BYTES, GROUP_MAX, HARD_STATE_BYTES_MAX, GroupLog, GroupState, states_of
from .io_thread import IoThread, as_timeout
from .open_segment import OpenSegment
from .place import LogPlace, segments
from .reader import LogReader
from .record import ALIGNMENT, ENTRIES, HEADER_BYTES, RecordKind, encode, padded, payload_digest
from .superblock import NAMES, Superblock, replace_damaged, write_superblock

if TYPE_CHECKING:
    from .rewrite import Change

REST_SECONDS: Final = 0.0005
"""Seconds that background work sleeps between steps, so that committers can acquire the GIL."""

PROBE_US: Final = 1_000
"""Microseconds between the probes that precede appends. Another process needs longer than that to open the log."""

TRIMMED_BYTES_MIN: Final = 1 << 20
TRIMMED_BYTES_A_RECORD: Final = 512
"""Unused bytes of a segment, in all and per record to verify, from which ``trim`` is worth its time."""

_CHANGESET: Final = RecordKind.CHANGESET
_HARD_STATE: Final = RecordKind.HARD_STATE


class LogWriter:
    """The single writer of a log, which tracks the appended and the durable position.

    With a local sequencer, entries are committed once they are durable (with relaxed durability, once appended). A
    replicated sequencer reports the commit index through ``commit`` instead.
    """

    def __init__(
        self,
        vfs: Vfs,
        directory: str,
        database: str,
        reader: LogReader,
        durability: str = "strict",
        superblock: str | None = None,
        pause: Callable[[float], None] = time.sleep,
        commits_durable: bool = True,
    ) -> None:
        """Resume at the end of the log that ``reader`` found, zeroing any torn tail.

        Args:
            vfs: the file system.
            directory: the directory of the segments.
            database: the database's UUID.
            reader: a reader that has reached the end of the log.
            durability: ``strict``, ``group`` or ``relaxed``.
            superblock: the directory of the superblock files, or None to write none.
            pause: sleeps for a number of seconds; used for the ``group`` delay and between background steps.
            commits_durable: treat durable entries as committed.
        """
        check_durability(durability)
        self._vfs = vfs
        self._directory = directory
        self._durability = durability
        self._superblock = superblock
        self._pause = pause
        self._commits_durable = commits_durable
        self._is_prompt = durability == "strict"
        self._probed_us = 0
        self._lock = threading.RLock()
        self._mark_lock = threading.Lock()
        self._failed: StorageError | None = None
        known = reader.superblock
        if superblock is not None:
            known = replace_damaged(vfs, superblock, known)
        self._generation = known.generation
        self._marked = known.durable
        self.losses, self.doubts = known.losses, known.doubts
        """The record of lost entries; see ``Superblock``."""
        self._floors: dict[int, int] = {}
        self.on_due: Callable[[], None] | None = None
        """Callback that signals that ``tend`` has work to do."""
        self.guard: Callable[[], None] | None = None
        """Called by ``probe``. It raises StorageError if another process may have become the writer."""
        self.takes_checkpoints = True
        self.gathers = False
        """Whether records reach the file only with the next sync, all in one write."""
        self._gathered: list[bytes] = []
        self._unsynced_since: float | None = None
        """The monotonic time of the oldest record that no sync has begun for."""
        self._syncing_since: float | None = None
        """That of the oldest record of the running sync."""
        self._rolling_since: float | None = None
        """The start of a change of segments, which waits for the disk while it holds the lock."""
        self.syncs = 0
        self.bytes = 0
        self._groups = reader.groups
        self._own = reader.group()
        self._sequence = reader.sequence
        self._crc = reader.crc
        self._segment = OpenSegment(vfs, directory, database, reader, self._sync_file)
        for log in self._groups.values():
            log.durable = log.index
            if commits_durable:
                log.commit(log.index)
        self.archive = Archive(vfs, directory, lambda: pause(REST_SECONDS))
        """Compresses and removes full segments."""
        self.entries = LogEntries(vfs, directory, lambda: self._end)
        company = (lambda: pause(GROUP_WAIT_SECONDS)) if durability == "group" else None
        self._commit_group = GroupCommit(self._sequence, self._sync, company)

    # --- segments

    def _roll(self, needed: int, size: int = 0) -> None:
        """Sync the current segment completely, then start the next one, by default of twice the size."""
        with self._rolling():
            if self._gathered:
                self._write_gathered()
            self._sync_file(self._segment.file)
            self.check_in_place()
            for log in self._groups.values():
                log.durable = log.index
            self._commit_group.advance(self._sequence)
            self._unsynced_since = None
            size = size or 2 * self._segment.header.bytes
            self._segment.follow(size, needed, self._sequence, self._crc, states_of(self._groups))
        if self.on_due is not None:
            self.on_due()

    @contextmanager
    def _rolling(self) -> Generator[None]:
        """Hold the lock for a block that syncs."""
        with self._lock:
            outer = self._rolling_since
            self._rolling_since = outer or monotonic()
            try:
                yield
            finally:
                self._rolling_since = outer

    def would_sync(self, payload_bytes: int) -> bool:
        """Return whether appending a payload would have to wait for a new segment, and so for the disk."""
        segment = self._segment
        return self._rolling_since is not None or segment.offset + padded(HEADER_BYTES + payload_bytes) > segment.end

    def make_room(self, payload_bytes: int, seconds: float) -> None:
        """Start the segment that a payload needs. Raises like ``append``, or DeadlineExceeded after ``seconds``."""
        if self._failed is not None or payload_bytes > RECORD_BYTES_MAX:
            return  # the append will be refused

        def roll() -> None:
            with self._lock:
                self._check()
                if self.would_sync(payload_bytes):
                    self._roll(padded(HEADER_BYTES + payload_bytes))

        end = monotonic() + seconds
        if not self._lock.acquire(timeout=as_timeout(seconds)):  # here, so that no threads pile up behind a hung one
            raise overdue()
        self._lock.release()
        IoThread().call(roll, end - monotonic())

    def tend(self, waiting_max: int = 0) -> None:
        """Do background work: preallocate the next segment and compress full ones.

        Args:
            waiting_max: the number of most recent full segments to leave uncompressed.

        Raises:
            StorageError: the disk is full or failed; the log remains intact.
        """
        if self.probe() is None:
            self._segment.prepare()
        while self._failed is None and self.archive.pack_next(self._segment.header.number - waiting_max):
            pass

    def trim(self) -> bool:
        """If much of the current segment is unused, compress it, continue in a small one and return True.

        Raises:
            StorageError: the disk is full or failed; the log remains intact.
        """
        with self._rolling():
            self._check()
            segment, header = self._segment, self._segment.header
            records = self._sequence - header.sequence
            if segment.end - segment.offset < max(TRIMMED_BYTES_MIN, TRIMMED_BYTES_A_RECORD * records):
                return False
            segment.give_back()
            self._roll(0, SEGMENT_BYTES_FIRST)
            self._sync_file(segment.file)
            for full in () if self._commit_group.is_led else segment.retired():  # Windows cannot replace an open file
                full.close()
        self.archive.pack(header.number)
        return True

    def forget(self, before_index: int, group: int = 0, *, before_segment: int = 0) -> None:
        """Release a group's entries before ``before_index`` and remove the segments that no group needs.

        The caller must have a checkpoint at that index or later. See ``Archive.forget`` for ``before_segment``.

        Raises:
            StorageError: a segment cannot be removed.
        """
        with self._lock:
            self._floors[group] = max(before_index, self._floors.get(group, 0))
            floors = dict(self._floors)
        self.archive.forget(floors, before_segment)

    def rewrite(self, before_segment: int, change: Change) -> None:
        """Replace payloads in the full segments before a number. Raises like ``rewrite_segment``."""
        with self._lock:
            for full in () if self._commit_group.is_led else self._segment.retired():  # Windows keeps an open file
                full.close()
        self.entries.forget()
        self.archive.rewrite(before_segment, change)
        self.entries.forget()

    # --- appending

    def append(
        self,
        payload: bytes,
        kind: int = RecordKind.CHANGESET,
        *,
        term: int = 0,
        group: int = 0,
        time_us: int = 0,
    ) -> int:
        """Append a record without waiting for durability, and return the group's last index.

        Args:
            payload: the record's contents.
            kind: the ``RecordKind`` of an entry, or ``HARD_STATE``, which consumes no index.
            term: the leader's term.
            group: the consensus group.
            time_us: microseconds since 1970; raised to the previous entry's time if it is earlier.

        Raises:
            ReadOnlyDatabase: the writer has stopped.
            DiskFull: there is no space; the record was not written.
        """
        most = HARD_STATE_BYTES_MAX if kind == _HARD_STATE else RECORD_BYTES_MAX
        if len(payload) > most:
            raise ConfigurationError(f"A record of {len(payload):,} bytes is too large for the log, at most {most:,}.")
        if abs(time_us - self._probed_us) >= PROBE_US:
            self._probed_us = time_us
            self.check_in_place()
        hashed = payload_digest(payload)
        with self._lock:
            log = self._own if group == 0 else self._log(group)
            if self._commits_durable:
                log.commit(log.index if self._durability == "relaxed" else log.durable)
            if kind not in ENTRIES:
                self._write(kind, log, payload, hashed, log.index, term, log.time_us, log.transaction)
                log.hard_state = payload
                return log.index
            index = log.index + 1
            number = log.transaction + (kind == _CHANGESET)
            if time_us < log.time_us:
                time_us = log.time_us
            self._write(kind, log, payload, hashed, index, term, time_us, number)
            log.append(index, term, kind, time_us, number, hashed)
            return index

    def _write(
        self,
        kind: int,
        log: GroupLog,
        payload: bytes,
        hashed: bytes,
        index: int,
        term: int,
        time_us: int,
        transaction: int,
    ) -> None:
        """Write a record at the end of the stream. On failure, erase any part that was written."""
        if self._failed is not None:
            self._check()
        size = -(-(HEADER_BYTES + len(payload)) // ALIGNMENT) * ALIGNMENT
        segment = self._segment
        if segment.offset + size > segment.end:
            self._roll(size)
        offset = segment.offset
        parts, crc = encode(
            segment.seed,
            payload,
            hashed,
            kind,
            log.group,
            self._sequence + 1,
            index,
            term,
            time_us,
            transaction,
            self._commit_group.durable,
            log.committed,
            self._crc,
        )
        try:
            if self.gathers:
                self._gathered.append(b"".join(parts))
            elif size < HUGE:
                segment.file.write_at(offset, b"".join(parts))
            else:  # a copy would double the memory of a large commit
                for start, part in zip(accumulate(map(len, parts), initial=offset), parts, strict=False):
                    segment.file.write_at(start, part)
        except StorageError:
            self._take_back(offset, size)
            raise
        if self._unsynced_since is None:
            self._unsynced_since = monotonic()
        self._sequence += 1
        log.lead = self._sequence - index
        self._crc = crc
        segment.offset = offset + size
        self.bytes += size
        if self._is_prompt and self._commit_group.is_lone:
            # No other committer will share the sync, so start writeback now.
            segment.file.start_writing(offset, size)
        if segment.offset > segment.due_at and self.on_due is not None:
            segment.due_at = segment.end
            self.on_due()

    def _write_gathered(self) -> None:
        """Write the gathered records. After a failure they stay gathered."""
        raw = b"".join(self._gathered)
        self._segment.file.write_at(self._segment.offset - len(raw), raw)
        self._gathered.clear()

    def _take_back(self, offset: int, size: int) -> None:
        """Zero a partly written record; stop the writer if that fails too."""
        try:
            self._segment.file.write_at(offset, bytes(size))
        except StorageError as error:
            self._failed = error

    def _log(self, group: int) -> GroupLog:
        log = self._groups.get(group)
        if log is None:
            if not 0 <= group <= GROUP_MAX:
                raise ConfigurationError(f"Groups are numbered from 0 to {GROUP_MAX}, not {group}.")
            log = self._groups[group] = GroupLog(GroupState(group))
        return log

    def group(self, number: int = 0) -> GroupLog:
        """Return the state of group ``number``. The caller must not modify it."""
        return self._own if number == 0 else self._log(number)

    @property
    def appended(self) -> int:
        """Sequence number of the last appended record."""
        return self._sequence

    @property
    def _end(self) -> tuple[int, int]:
        """The active segment's number and the last sequence number, read without waiting for a slow append."""
        while True:
            number, sequence = self._segment.header.number, self.durable if self.gathers else self._sequence
            if number == self._segment.header.number:
                return number, sequence

    @property
    def durable(self) -> int:
        """Sequence number of the last durable record."""
        return self._commit_group.durable

    def expect(self, coming: Callable[[], int]) -> None:
        """Set the callback that counts the writers about to append, including one that is appending now."""
        self._commit_group.coming = coming

    @property
    def transaction(self) -> int:
        """Number of the newest transaction of group 0."""
        return self._own.transaction

    @property
    def committed(self) -> int:
        """The commit index of group 0. Meaningful only with a local sequencer."""
        return self._own.index if self._durability == "relaxed" else self._own.durable

    # --- durability

    def metrics(self) -> dict[str, int | float]:
        """Return the log's part of ``Engine.metrics``."""
        return {
            "log_bytes": self.bytes,
            "log_syncs": self.syncs,
            "durable_position": self.durable,
            "log_segments": self.segments,
            "log_archived_bytes": self.archive.compressed_bytes,
        }

    def unsynced_seconds(self) -> float:
        """Return the age of the oldest record or new segment that waits for the disk, or 0. It takes no lock."""
        times = (self._unsynced_since, self._syncing_since, self._rolling_since)
        oldest = min(filter(None, times), default=None)
        return 0.0 if oldest is None or self._failed is not None else monotonic() - oldest

    def wait(self, index: int, group: int = 0, seconds: float | None = None) -> None:
        """Block until the group's entry ``index`` is durable. With relaxed durability, return immediately.

        Raises:
            ReadOnlyDatabase: the sync failed.
            DeadlineExceeded: ``seconds`` have passed.
        """
        if self._durability == "relaxed":
            self._check()
        else:
            self._commit_group.wait(index + self.group(group).lead, seconds)

    def sync(self) -> None:
        """Make all appended records durable."""
        self._check()
        self._commit_group.wait(self._sequence)

    def _sync(self) -> int:
        """Sync the appended records and return the durable sequence number. Group commit leader only."""
        with self._lock:
            self._check()
            if self._gathered:
                self._write_gathered()
            target, file = self._sequence, self._segment.file
            dirty = [(log, log.index, log.cuts) for log in self._groups.values() if log.durable < log.index]
            retired = self._segment.retired()
            self._syncing_since, self._unsynced_since = self._unsynced_since, None
        for full in retired:
            full.close()
        self._sync_file(file)
        self._syncing_since = None
        self.check_in_place()
        with self._lock:
            for log, index, cuts in dirty:
                if log.cuts == cuts and log.durable < index:
                    log.durable = index
        return target

    def _sync_file(self, file: File) -> None:
        try:
            file.sync()
        except StorageError as error:
            self._failed = error
            raise ReadOnlyDatabase(
                f"The log could not be made durable: {error.message}",
                hint="The database takes no more writes. Fix the disk and open it again.",
            ) from error
        self.syncs += 1

    def probe(self) -> StorageError | None:
        """Stop the writer if its file is no longer in place or its own. Return the error that stopped it, if any."""
        file = self._segment.file
        try:
            file.check_in_place()
        except StorageError as error:
            if file is self._segment.file:  # otherwise it has filled up, and compression may replace it
                self._failed = self._failed or error
        try:
            if self.guard is not None:
                self.guard()
        except StorageError as error:
            self._failed = self._failed or error
        return self._failed

    def is_at_end(self) -> bool:
        """Return whether the files end with this writer's last record, so that no other process has appended one.

        Raises:
            StorageError: the files cannot be read.
        """
        with self._lock:
            header, offset = self._segment.header, self._segment.offset
            found = segments(self._vfs, self._directory, header.number)
            if [begun for begun, _ in found] != [header]:
                return False
            return header.compressed or not any(self._vfs.map(found[0][1])[offset : offset + HEADER_BYTES])

    def check_in_place(self) -> None:
        """Raise ReadOnlyDatabase if the writer has stopped, or the next start would not find its file."""
        if self.probe() is not None:
            self._check()

    def _check(self) -> None:
        if self._failed is not None:
            raise ReadOnlyDatabase(
                f"The log stopped after an error: {self._failed.message}",
                hint="Fix the disk and open the database again.",
            )

    def mark(self) -> None:
        """Write a superblock if the durable position has changed since the last one."""
        if self._superblock is None:
            return
        with self._mark_lock:
            with self._lock:
                durable = self._commit_group.durable
                states: list[GroupState] = []
                for log in self._groups.values():
                    if self._commits_durable:
                        log.commit(log.durable)
                    state = log.committed_state
                    if state is not None and state.index <= log.durable and (state.index or state.hard_state):
                        states.append(state)
            if durable != self._marked:
                self.check_in_place()  # the directory may now be another database's
                for _ in range(1 if self._generation else len(NAMES)):  # write both files the first time
                    block = Superblock(self._generation + 1, durable, tuple(states), self.losses, self.doubts)
                    write_superblock(self._vfs, self._superblock, block)
                    self._generation = block.generation
                self._marked = durable

    def doubt(self, losses: int) -> None:
        """Record in the superblock that entries were lost. Raises like ``trust``."""
        self.losses, self.doubts = losses, True
        self._marked = -1
        self.mark()

    def trust(self) -> None:
        """Record in the superblock that the lost entries have been recovered.

        Raises:
            StorageError: the superblock cannot be written.
        """
        self.doubts = False
        self._marked = -1
        self.mark()

    # --- commit and truncation

    def commit(self, index: int, group: int = 0) -> None:
        """Advance a group's commit index. Entries up to ``index`` can no longer be truncated."""
        with self._lock:
            self._log(group).commit(index)

    def cut(self, index: int, group: int = 0) -> None:
        """Truncate the uncommitted entries after ``index`` from a group's log.

        This appends a CUT record instead of shortening the file, because other groups' records are interleaved. If a
        crash occurs before that record is durable, the log simply keeps the entries.

        Raises:
            ConfigurationError: ``index`` is below the commit index or beyond the last entry.
            ReadOnlyDatabase: the writer has stopped.
        """
        with self._lock:
            self._check()
            log = self._log(group)
            if self._commits_durable:
                log.commit(log.durable)
            if not log.committed <= index <= log.index:
                raise ConfigurationError(
                    f"The log can be cut between {log.committed}, which is committed, and {log.index}, not at {index}."
                )
            entry = log.entry(index)
            if entry is None:
                raise ConfigurationError(f"The log was read from a place after entry {index}: it cannot be cut there.")
            if index < log.index:
                _, term, transaction, time_us, audit = entry
                assert len(audit) == AUDIT_BYTES
                self._write(RecordKind.CUT, log, audit, payload_digest(audit), index, term, time_us, transaction)
                log.cut(entry)

    def begin_segment(self, size: int = 0) -> LogPlace:
        """Start a new segment and return its position. Its header and all earlier records are durable.

        ``size`` is its size in bytes, by default twice that of the current one.

        Raises:
            ReadOnlyDatabase: the writer has stopped.
            DiskFull: there is no space; nothing has changed.
        """
        with self._rolling():
            self._check()
            header = self._segment.header
            if header.number == 1 or header.sequence < self._sequence:  # otherwise an earlier attempt has begun one
                self._roll(0, size)
            self._sync_file(self._segment.file)  # a checkpoint is about to refer to this segment
        return self.place

    def end_segment(self) -> None:
        """Continue in a small segment, if there is room for one, so that retention can remove the current one."""
        with suppress(DiskFull):
            self.begin_segment(SEGMENT_BYTES_FIRST)

    def restart(self, state: GroupState) -> None:
        """Restart a group's log after ``state``. A durable local checkpoint must cover everything up to it.

        Raises:
            ReadOnlyDatabase: the writer has stopped.
        """
        with self._lock:
            self._check()
            log = self._log(state.group)
            entry = (state.index, state.term, state.transaction, state.time_us, state.audit)
            hashed = payload_digest(state.audit)
            kind = RecordKind.CHECKPOINT
            self._write(kind, log, state.audit, hashed, state.index, state.term, state.time_us, state.transaction)
            log.restart(entry)

    # --- status and shutdown

    @property
    def place(self) -> LogPlace:
        """The end of the log, in the form that a checkpoint stores."""
        with self._lock:
            if self._commits_durable:
                self._own.commit(self.committed)
            segment = self._segment
            return LogPlace(segment.header.number, segment.offset, self._sequence, self._crc, states_of(self._groups))

    def point_at(self, position: int) -> LogPlace:
        """Return the end of the log, whose last changeset must be at ``position``; see ``CheckpointLog``."""
        return self.place

    @property
    def is_whole(self) -> bool:
        """Whether the log still has its first segment."""
        return self.archive.oldest == 1

    @property
    def segments(self) -> int:
        """The number of retained segments, including the active one."""
        return self._segment.header.number - self.archive.oldest + 1

    @property
    def is_relaxed(self) -> bool:
        """Whether commits return without waiting for durability."""
        return self._durability == "relaxed"

    @property
    def failure(self) -> StorageError | None:
        """The error that stopped the writer, if any."""
        return self._failed

    @property
    def is_failed(self) -> bool:
        """Whether an I/O error has stopped the writer permanently."""
        return self._failed is not None

    def close(self) -> None:
        """Sync, write a superblock and close the files. A failed writer only closes the files."""
        try:
            if self._failed is None:
                self.sync()
                self.mark()
                self._segment.give_back()
        finally:
            self._segment.close()
