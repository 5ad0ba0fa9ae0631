"""``past/``: the entries before the checkpoint at which a member's own log begins, fetched from other members.

It is an ordinary log that starts at entry 1 or, if no member has that, after a checkpoint of its own. Its superblock is
written only when its audit chain has arrived at the member's checkpoint, and history reads no further than that.
Neither recovery nor consensus uses it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from typing import Final

from msgspec.structs import replace

from memoradb.core.errors import CorruptionError, StorageError

from ..checkpoint.beginning import PAST, UNPURGED, beginning, past_end
from ..checkpoint.manifest import (
    Manifest,
    collect,
    map_data,
    newest_manifests,
    readable_manifests,
    without_damaged_indexes,
)
from ..checkpoint.packed import cold_cache
from ..disk.vfs import Vfs
from ..log.groups import GroupState
from ..log.place import place_before
from ..log.reader import LogReader
from ..log.record import Record
from ..log.rewrite import Change
from ..log.segment import segment_numbers
from ..log.superblock import NAMES, Superblock, read_superblock, write_superblock
from ..log.writer import LogWriter
from .replicated import begin_anew, keep_piece, missing_files, sync_files

_FAR: Final = 1 << 62


class Past:
    """Fills ``past/``, and reads old entries for other members. Not thread-safe. Methods raise ``StorageError``."""

    def __init__(self, vfs: Vfs, path: str, uuid: str) -> None:
        self._vfs, self._path, self._uuid = vfs, path, uuid
        self._folder = f"{path}/{PAST}"
        self._writer: LogWriter | None = None
        self._goal = GroupState(0)

    def _beginning(self) -> Manifest | None:
        first = min(segment_numbers(self._vfs.list(f"{self._path}/log")), default=1)
        return beginning(readable_manifests(self._vfs, self._path), first)

    def _fetched_beginning(self) -> Manifest | None:
        return next(newest_manifests(self._vfs, self._folder), None)

    # --- for other members

    def oldest(self) -> tuple[str, Manifest | None]:
        """Return the directory in which this member's history begins, and the checkpoint unless history is whole."""
        own = self._beginning()
        if own is not None and own.position <= past_end(self._vfs, self._path):
            return self._folder, self._fetched_beginning()
        return self._path, own

    def offered(self) -> Manifest | None:
        """Return the oldest checkpoint as another member can fetch it."""
        folder, manifest = self.oldest()
        return manifest and without_damaged_indexes(self._vfs, folder, manifest)

    def read(self, first: int, last: int) -> Iterator[Record]:
        """Yield the committed entries from ``first`` to ``last``, ending before the first that is not here."""
        logs = (
            (f"{self._folder}/log", self._fetched_beginning(), min(last, past_end(self._vfs, self._path))),
            (f"{self._path}/log", self._beginning(), last),
        )
        for log, base, end in logs:
            if (base.position if base else 0) < first <= end:
                reader = LogReader(self._vfs, log, self._uuid, start=place_before(self._vfs, log, first))
                for record in reader.records(upto=end):
                    if record.index == first:
                        first += 1
                        yield record

    def read_piece(self, part: str, offset: int, size: int) -> tuple[bytes, int]:
        """Return up to ``size`` bytes of a part of the oldest checkpoint, and the part's size."""
        (folder, manifest), name = self.oldest(), part.removeprefix(f"{PAST}/")
        if manifest is None or all(file.path != name for file in manifest.files):
            raise StorageError(f"`{name}` is not part of the oldest checkpoint.")
        whole = map_data(self._vfs, f"{folder}/{name}", cold_cache(0))
        return bytes(whole[offset : offset + size]), len(whole)

    # --- for this member

    def missing_parts(self, manifest: Manifest) -> list[str]:
        """Return the files to fetch for another member's oldest checkpoint, relative to the data directory."""
        return [f"{PAST}/{name}" for name in missing_files(self._vfs, self._folder, manifest)]

    def keep_piece(self, manifest: Manifest, part: str, offset: int, data: bytes, is_last: bool) -> None:
        """Durably write the next piece of such a file."""
        hashed = next(file.hash for file in manifest.files if f"{PAST}/{file.path}" == part)
        self._mark_unpurged()
        keep_piece(self._vfs, f"{self._path}/{part}", offset, data, hashed if is_last else None)

    def _mark_unpurged(self) -> None:
        if not self._vfs.exists(mark := f"{self._folder}/{UNPURGED}"):
            self._vfs.make_directory(self._folder)
            self._vfs.write_atomically(mark, b"")

    def begin_at(self, manifest: Manifest) -> range:
        """Start again from that checkpoint, whose files have arrived. Return the entries to fetch."""
        self._drop_log()
        sync_files(self._vfs, self._folder, manifest)
        begin_anew(self._vfs, self._folder, replace(manifest, number=0))
        return self.extend(())

    def missing(self, keeps_all: bool) -> range:
        """Return the entries to fetch. Under a limit on history, the past goes with the checkpoint that it leads to."""
        base = self._beginning()
        if base is None or base.position <= past_end(self._vfs, self._path):
            return range(0)
        if not (keeps_all or base.is_foreign):
            self.discard()
            return range(0)
        self._goal = base.state
        return self.extend(())

    def extend(self, records: Iterable[Record]) -> range:
        """Append the first entries of those that are missing, and return the rest."""
        writer, goal = self._writer or self._open(), self._goal
        log = writer.group()
        for count, record in enumerate(records):
            if not count:
                self._mark_unpurged()
            if record.index == log.index + 1 <= goal.index:
                writer.commit(writer.append(record.payload, record.kind, term=record.term, time_us=record.time_us))
        writer.sync()
        if log.index < goal.index:
            writer.tend()
            return range(log.index + 1, goal.index + 1)
        if log.audit != goal.audit:
            raise CorruptionError(f"{self._folder} does not lead to the checkpoint at {goal.index}.")
        writer.trim()
        write_superblock(self._vfs, self._folder, Superblock(0, writer.durable, (log.state,)))
        self.close()
        return range(0)

    def _open(self) -> LogWriter:
        vfs, log = self._vfs, f"{self._folder}/log"
        vfs.make_directory(log)
        start = place_before(vfs, log, self._goal.index)
        reader = LogReader(vfs, log, self._uuid, read_superblock(vfs, self._folder), start)
        for _ in reader.stream():
            pass
        self._writer = LogWriter(vfs, log, self._uuid, reader)
        self._writer.gathers = True
        if not reader.sequence and (base := self._fetched_beginning()):
            self._writer.restart(base.state)
        return self._writer

    def rewrite(self, change: Change) -> None:
        """Replace payloads in what has been fetched so far. See ``LogWriter.rewrite``."""
        if segment_numbers(self._vfs.list(f"{self._folder}/log")):
            self._goal = GroupState(0, _FAR)
            with closing(self):
                if (writer := self._open()).appended:
                    writer.rewrite(writer.begin_segment().segment, change)

    def discard(self) -> None:
        """Remove what was fetched."""
        self._drop_log()
        if self._vfs.exists(self._folder):
            self._vfs.make_directory(f"{self._folder}/metadata")
            collect(self._vfs, self._folder, ())
            self._vfs.remove(f"{self._folder}/{UNPURGED}")

    def _drop_log(self) -> None:
        self.close()
        vfs, log = self._vfs, f"{self._folder}/log"
        if vfs.exists(self._folder):
            vfs.remove(f"{self._folder}/{NAMES[0]}")
            vfs.sync_directory(self._folder)
            for name in reversed(vfs.list(log)):  # newest first, so that a crash leaves no gap
                vfs.remove(f"{log}/{name}")
                vfs.sync_directory(log)

    def close(self) -> None:
        """Close the files until the next call."""
        writer, self._writer = self._writer, None
        if writer is not None:
            with suppress(StorageError):
                writer.close()
