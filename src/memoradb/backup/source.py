"""Reads a data directory for one round of a backup, while its database keeps writing.

The open segment is synced first, so a crash cannot take back what was copied. On a cluster's member, reading stops at
the committed position. A hold protects files until they are mapped, but a read-only or full directory is copied without
one. Every state of a purge is a valid directory, so a backup can run during one.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, suppress
from typing import Final

from msgspec.structs import replace

from memoradb.core.errors import CorruptionError, DiskFull, ForeignDirectory, HistoryUnavailable, StorageError
from memoradb.storage.checkpoint.beginning import PAST, UNPURGED, past_end
from memoradb.storage.checkpoint.manifest import (
    PACKED,
    Manifest,
    current_manifest,
    encode_manifest,
    map_data,
    newest_manifests,
    without_damaged_indexes,
)
from memoradb.storage.checkpoint.packed import cold_cache
from memoradb.storage.disk.holds import Hold, first_safe_segment
from memoradb.storage.disk.purged import read_last_purge, read_purged
from memoradb.storage.disk.vfs import Vfs, is_denied
from memoradb.storage.log.boundaries import Boundary, boundaries, is_rewritten, last_boundary, uncompressed
from memoradb.storage.log.place import place_of, segments
from memoradb.storage.log.segment import SegmentHeader, decode_header, segment_name, segment_numbers
from memoradb.storage.log.superblock import NAMES, read_superblock
from memoradb.storage.opening.copies import checkpoint_parts, hold_checkpoint
from memoradb.storage.opening.directory import IDENTITY, REWRITTEN, TOKENS, read_identity, read_seat, read_zone
from memoradb.storage.opening.key_slots import slot_files

from .catalog import TIMELINE, Mark

RECORDS_AT_ONCE: Final = 256
"""Records read between pauses."""


def checkpoint_mark(manifest: Manifest) -> Mark:
    """Return a checkpoint's place in history."""
    at = manifest.state
    return Mark(manifest.place.segment, at.index, at.time_us, at.transaction, manifest.log_bytes, manifest.number)


class Source(ExitStack):
    """A data directory. Its log is held until the context ends; the mappings that it returns outlive their files."""

    def __init__(self, vfs: Vfs, path: str, committed: int, rest: Callable[[], None]) -> None:
        """Read the identity. ``committed`` is a position known to be committed; ``rest`` runs between steps."""
        super().__init__()
        if not vfs.exists(f"{path}/{IDENTITY}"):
            raise ForeignDirectory(f"There is no database at {path}.")
        self._vfs, self._path, self._rest = vfs, path, rest
        self.database = read_identity(vfs, path)
        self.zone = read_zone(vfs, path)
        seat = read_seat(vfs, path)
        self.is_member = seat is not None
        self.timeline = "original" if seat is None else seat.cluster
        if seat is None and vfs.exists(f"{path}/{TIMELINE}"):
            self.timeline = vfs.read(f"{path}/{TIMELINE}").decode(errors="replace")
        self.purged = read_purged(vfs, path)
        """The last erasure that was purged before any other file was read."""
        self.last_purge = read_last_purge(vfs, path)
        self.rewritten = vfs.read(f"{path}/{REWRITTEN}").hex() if vfs.exists(f"{path}/{REWRITTEN}") else ""
        """Changes when all files are encrypted with another key."""
        self.has_tokens = vfs.exists(f"{path}/{TOKENS}")
        block = read_superblock(vfs, path)
        self._durable = block.durable
        self._committed = max([committed, *(state.index for state in block.groups)])
        self.headers: dict[int, SegmentHeader] = {}
        """The held segments by number, oldest first."""
        self.restarted = 0
        """The latest position that ``end`` has seen the log skip to."""
        self._ends: dict[int, int] = {}
        self._mapped: dict[int, memoryview] = {}

    def _hold(self, take: Callable[[], Hold]) -> Hold | ExitStack:
        """Take a hold unless the directory is read-only or full. Without it, a removed file only fails the attempt."""
        try:
            if self._vfs.exists(f"{self._path}/metadata"):  # another user must not become that folder's owner
                return take()
        except StorageError as error:
            if not (isinstance(error, DiskFull) or is_denied(error)):
                raise
        return ExitStack()

    # --- the log

    def hold_log(self, first: int) -> None:
        """Hold the segments that exist from ``first`` on."""
        self.push(self._hold(lambda: Hold(self._vfs, self._path, segment=first)))
        first = max(first, first_safe_segment(self._vfs, self._path))
        self.headers = {header.number: header for header, _ in segments(self._vfs, f"{self._path}/log", first)}

    def _file(self, number: int) -> str:
        return f"{self._path}/log/{segment_name(number)}"

    def _records(self, number: int) -> memoryview:
        return uncompressed(self._mapping(number), self._file(number))

    def _mapping(self, number: int) -> memoryview:
        """Map a segment once for the whole round, because a purge may replace it by one with other offsets."""
        if number not in self._mapped:
            self._mapped[number] = self._vfs.map(self._file(number))
        return self._mapped[number]

    def _is_compressed(self, number: int) -> bool:
        return decode_header(self._mapping(number), self._file(number)).compressed

    def has(self, end: Boundary) -> bool:
        """Return whether the log has this very boundary, and with it the same chain of checksums and the same bytes."""
        file = self._file(end.segment)
        with suppress(ForeignDirectory):  # a segment that is not started yet
            data = self._records(end.segment) if self._vfs.exists(file) else None
            if data is not None and next(boundaries(data, file, end.start), 0) == end:
                return not (self._is_compressed(end.segment) and is_rewritten(data, file))
        return False

    def find(self, end: Boundary) -> Boundary | None:
        """Return a boundary with the offsets that it has now: rewriting a segment moves its records."""
        file = self._file(end.segment)
        with suppress(ForeignDirectory):
            for boundary in boundaries(self._records(end.segment), file) if self._vfs.exists(file) else ():
                if replace(boundary, start=end.start, offset=end.offset) == end:
                    return boundary
        return None

    def may_have_had(self, end: Boundary) -> bool:
        """Return False if the log shows that it does not lead through a boundary. Members differ in their offsets."""
        oldest = min(segment_numbers(self._vfs.list(f"{self._path}/log")), default=1)
        return self.is_member or end.segment < oldest or self.find(end) is not None

    def _read(self, number: int, start: int = 0) -> Iterator[Boundary]:
        file, sequence, offset = self._file(number), -1, start
        for boundary in boundaries(self._records(number), file, start):
            sequence, offset = boundary.sequence, boundary.offset
            if sequence % RECORDS_AT_ONCE == 0:
                self._rest()
            yield boundary
        following = self.headers.get(number + 1)
        if sequence < (self._durable if following is None else following.sequence):
            raise CorruptionError(f"{file} is damaged at byte {offset}.", file=file, offset_bytes=offset)
        self._ends[number] = offset

    def _read_from(self, first: int, start: int = 0) -> Iterator[Boundary]:
        for number in self.headers:
            if number >= first:
                yield from self._read(number, start if number == first else 0)

    def end(self, segment: int, start: int = 0) -> Boundary:
        """Return the end of the committed log, which lies at or after the record at ``start`` of ``segment``."""
        if not self.is_member and segment < max(self.headers, default=0):
            segment, start = max(self.headers), 0
        last, position, undecided = None, None, deque[Boundary]()
        for boundary in self._read_from(segment, start):
            if boundary.restarts and position not in (None, boundary.position):
                self.restarted = boundary.position
            position = boundary.position
            self._committed = max(self._committed, boundary.committed if self.is_member else position)
            while undecided and undecided[-1].position >= position:
                undecided.pop()
            undecided.append(boundary)
            while undecided and undecided[0].position <= self._committed:
                last = undecided.popleft()
        if last is None:
            raise HistoryUnavailable(f"{self._path} has no committed log to back up yet.", horizon=0)
        return last

    def trust(self, position: int) -> None:
        """Take the log up to a position as committed."""
        self._committed = max(self._committed, position)

    def boundary_at(self, position: int) -> Boundary | None:
        """Return the last boundary at or before a committed position."""
        first = max((n for n, header in self.headers.items() if place_of(header).index <= position), default=1)
        return last_boundary(self._read_from(first), lambda boundary: boundary.position <= position)

    def segment(self, number: int, known: Boundary | None, end: Boundary) -> tuple[memoryview, Mark]:
        """Return a segment up to ``end``, made durable. It stays compressed unless a backup's end lies in it."""
        place = place_of(self.headers[number])
        mark = Mark(number, place.index, place.time_us)
        known = known if known and known.segment == number else None
        if number == end.segment:
            if end.sequence > self._durable or not end.start:  # a crash must not take back what the backup has
                with closing(self._vfs.open(self._file(number))) as file:
                    file.sync()
            return self._records(number)[: end.offset], mark
        if self._is_compressed(number) and known is None:
            return self._mapping(number), mark
        if number not in self._ends:
            deque(self._read(number, known.start if known else 0), maxlen=0)
        return self._records(number)[: self._ends[number]], mark

    # --- other files

    def checkpoints(self, after: int = 0) -> list[Manifest]:
        """Return the checkpoints with numbers above ``after``, oldest first, from the last adopted one on."""
        found: list[Manifest] = []
        for manifest in newest_manifests(self._vfs, self._path):
            if manifest.number <= after or (found and found[-1].is_foreign):
                break
            found.append(manifest)
        return found[::-1]

    def checkpoint(self, manifest: Manifest, is_copied: Callable[[str], bool]) -> dict[str, memoryview]:
        """Map the parts of a checkpoint that are not copied yet, by path, with the manifest last.

        Raises:
            HistoryUnavailable: the checkpoint has been removed.
        """
        manifest = current_manifest(self._vfs, self._path, manifest) or manifest  # it may have lost its indexes
        with self._hold(lambda: hold_checkpoint(self._vfs, self._path, manifest)):  # then the mappings keep the files
            manifest = without_damaged_indexes(self._vfs, self._path, manifest, is_copied)
            *paths, last = checkpoint_parts(manifest)
            found = dict(self._stored(path) for path in paths if not is_copied(path))
        return found | {last: memoryview(encode_manifest(manifest))}

    def _stored(self, path: str) -> tuple[str, memoryview]:
        """Return the path and contents of a file, or else of its compressed version."""
        try:
            return path, self.map(path)
        except StorageError:
            if not self._vfs.exists(f"{self._path}/{path}{PACKED}"):
                raise
        return path + PACKED, self.map(path + PACKED)

    def past(self, position: int) -> dict[str, memoryview]:
        """Map the history that a member has fetched, by path, if it is complete and ends at ``position``."""
        vfs, folder = self._vfs, f"{self._path}/{PAST}"
        if not position or past_end(vfs, self._path) != position:
            return {}
        paths = [NAMES[0], *(f"log/{segment_name(header.number)}" for header, _ in segments(vfs, f"{folder}/log"))]
        found = dict(self._stored(f"{PAST}/{path}") for path in paths)
        for manifest in newest_manifests(vfs, folder):
            usable = without_damaged_indexes(vfs, folder, manifest)
            *paths, last = checkpoint_parts(usable)
            found.update(self._stored(f"{PAST}/{path}") for path in paths)
            found[f"{PAST}/{last}"] = memoryview(encode_manifest(usable))
        if self.purged and vfs.exists(f"{folder}/{UNPURGED}"):
            return {}
        return found if past_end(vfs, self._path) == position else {}  # discarding it removes its superblock first

    def check_purged(self) -> None:
        """Raise if a member has received another's files since this round began, which it must purge first."""
        if read_purged(self._vfs, self._path) < self.purged:
            raise StorageError(f"{self._path} is being purged again.")

    def questions(self) -> dict[str, memoryview]:
        """Map the record of questions, by path."""
        names = self._vfs.list(f"{self._path}/questions")
        paths = (f"questions/{name}" for name in names if name.removesuffix(".jsonl").isdecimal())
        return {path: data for path in paths if (data := self.map(path))}

    def keys(self) -> dict[str, memoryview]:
        """Map the wrapped data key of an encrypted store, by path. A changed one has another path."""
        return {path: self.map(path) for path in slot_files(self._vfs, self._path)}

    def map(self, path: str) -> memoryview:
        """Map a file of the directory."""
        return self._vfs.map(f"{self._path}/{path}")

    def versions(self, path: str) -> Iterator[memoryview]:
        """Yield each form in which a backup may have copied a file, if the directory still has it."""
        with suppress(StorageError):
            yield (data := memoryview(map_data(self._vfs, f"{self._path}/{path}", cold_cache(0))[:]))
            if path.startswith("log/"):
                yield uncompressed(data, path)
