"""``past/``: the entries before the checkpoint at which a member's own log begins, fetched from other members.

It is an ordinary log that starts at entry 1. Its superblock is written only when its audit chain has arrived at that of
the checkpoint, and history reads no further than that. Neither recovery nor consensus uses it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from memoradb.core.errors import CorruptionError, StorageError

from ..checkpoint.manifest import Manifest, readable_manifests
from ..disk.vfs import Vfs
from ..log.groups import GroupState
from ..log.place import place_before
from ..log.reader import LogReader
from ..log.record import Record
from ..log.segment import segment_numbers
from ..log.superblock import NAMES, Superblock, read_superblock, read_superblocks, write_superblock
from ..log.writer import LogWriter

PAST: Final = "past"


def past_end(vfs: Vfs, path: str) -> int:
    """Return the position up to which a data directory's ``past/`` is verified, or 0."""
    blocks = read_superblocks(vfs, f"{path}/{PAST}")[0] if vfs.exists(f"{path}/{PAST}") else ()
    return max((state.index for block in blocks for state in block.groups), default=0)


def beginning(manifests: Sequence[Manifest], first: int) -> Manifest | None:
    """Return the checkpoint at which a log with the oldest segment ``first`` begins, or None if it is whole."""
    oldest = min((m for m in manifests if m.place.segment >= first), key=lambda m: m.position, default=None)
    return oldest if oldest and (first > 1 or oldest.is_foreign) else None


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

    def read(self, first: int, last: int) -> Iterator[Record]:
        """Yield the committed entries from ``first`` to ``last``, or as many of the first ones as one log has."""
        base, log = self._beginning(), f"{self._path}/log"
        if base is not None and first <= base.position:
            log, last = f"{self._folder}/log", min(last, past_end(self._vfs, self._path))
        if first <= last:
            reader = LogReader(self._vfs, log, self._uuid, start=place_before(self._vfs, log, first))
            yield from (record for record in reader.records(upto=last) if record.index >= first)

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
        for record in records:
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
        return self._writer

    def discard(self) -> None:
        """Remove what was fetched."""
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
