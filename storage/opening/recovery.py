"""Recovery on open: load the newest intact checkpoint and replay the log after it.

Later records and the superblocks show which bytes were durable. A torn tail beyond them is discarded, and damage within
them is an error.

Columns, dictionaries and the metadata of files are decoded and verified on first use. The planner samples mapped
endpoints of relationships without verifying them, since a bad estimate cannot change a result. Mappings keep no file
descriptor, because a checkpoint can have more files than a process may open.

Recovery builds no large index. An interrupted vector or full-text build restarts in the background, and only searches
of that index wait for it. Other kinds are built on first use, or by the next checkpoint.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeAlias

from memoradb.core.errors import CorruptionError, ForeignDirectory

from ..checkpoint.manifest import manifest_name, newest_numbers, read_manifest
from ..checkpoint.opener import open_store
from ..disk.vfs import Vfs
from ..log.place import START, LogPlace, segments
from ..log.reader import LogReader
from ..log.record import Record, RecordKind
from ..log.segment import segment_numbers
from ..log.superblock import read_superblock
from ..log.torn_tail import written_end
from ..store.graph_store import GraphStore
from ..store.replay import Replay, Unreadable
from .directory import find_cipher

Progress: TypeAlias = Callable[[int, int], None]
"""Receives the replayed and the total bytes of log: first 0, then at most once per percent, and last the total.

It is not called if there is nothing to replay.
"""


def recover(
    vfs: Vfs, path: str, uuid: str, progress: Progress | None = None, postpones: bool = False
) -> tuple[GraphStore, LogReader, int]:
    """Return the recovered store, a reader at the end of the log, and the position of the checkpoint used.

    Nothing on disk is modified. With ``postpones``, the caller must run ``IndexBuilder.resume``.

    Raises:
        CorruptionError: durable data cannot be read.
        ForeignDirectory: a file belongs to another database or has another format version.
    """
    _cipher = find_cipher(vfs, path)  # keeps the key unlocked
    store, place, damage = _checkpointed(vfs, path, uuid, postpones)
    checkpoint = store.position
    reader = LogReader(vfs, f"{path}/log", uuid, read_superblock(vfs, path), place)
    records = None if progress is None else _Reported(vfs, f"{path}/log", reader, progress)
    try:
        replay(store, reader, f"{path}/log", records)
    except CorruptionError as error:
        if min(segment_numbers(vfs.list(f"{path}/log")), default=0) > place.segment:  # that log may have expired
            raise damage or _lost_manifest(vfs, path, error) from error
        if damage is None:
            raise
        message = f"{error.message} The newest checkpoint cannot be used either: {damage.message}"
        raise CorruptionError(message, file=error.file, offset_bytes=error.offset_bytes) from error
    if records is not None:
        records.finish()
    return store, reader, checkpoint


def _lost_manifest(vfs: Vfs, path: str, error: CorruptionError) -> CorruptionError:
    """Name the other possible cause if the log begins after the newest checkpoint. The files cannot tell which."""
    manifest = manifest_name(next(newest_numbers(vfs, path), 0) + 1)
    message = f"{error.message} If it has expired, a later checkpoint is lost, such as {path}/metadata/{manifest}."
    return CorruptionError(message, file=error.file)


class _Reported:
    """Iterates over a reader's records and reports the progress."""

    def __init__(self, vfs: Vfs, directory: str, reader: LogReader, progress: Progress) -> None:
        self._vfs, self._directory, self._reader, self._progress = vfs, directory, reader, progress
        self._total = 0

    def __iter__(self) -> Iterator[Record]:
        start, done, due = self._reader.place, 0, 0
        for record in self._reader.records():
            if done >= due:
                self._total = self._total or max(self._bytes_after(start), 1)
                self._progress(min(done, self._total - 1), self._total)
                due = done + self._total // 100
            yield record
            done += record.size

    def _bytes_after(self, place: LogPlace) -> int:
        found = segments(self._vfs, self._directory, place.segment)
        sizes = (header.bytes if header.compressed else written_end(self._vfs.map(path), 0) for header, path in found)
        return sum(sizes) - place.offset_bytes

    def finish(self) -> None:
        """Report that all records have been applied, if there were any."""
        if self._total:
            self._progress(self._total, self._total)


def replay(store: GraphStore, reader: LogReader, where: str, records: _Reported | None = None) -> int:
    """Apply the changesets from ``reader`` to ``store``, and return the number of entries read.

    Raises:
        CorruptionError: a record cannot be read or a changeset cannot be decoded, or the log skips entries.
    """
    count, start, log = 0, store.position, reader.group()
    replayed = Replay(store)
    try:
        for record in records or reader.records():
            if log.skipped_to > start:
                break
            count += 1
            if record.kind is RecordKind.CHANGESET and record.index > store.position:
                replayed.add(record.index, record.payload)
        replayed.flush()
    except Unreadable as error:
        file, offset = reader.offset_of(error.position_in_log)
        raise CorruptionError(
            f"Record {error.position_in_log} of {where} cannot be understood: {error.message}",
            file=file,
            offset_bytes=offset,
        ) from error
    if log.skipped_to > start:  # the log is a member's, which has received a checkpoint in place of earlier entries
        message = f"{where} goes on from a checkpoint at position {log.skipped_to}, whose manifest is missing."
        raise CorruptionError(message, file=where)
    return count


def _checkpointed(
    vfs: Vfs, path: str, uuid: str, postpones: bool
) -> tuple[GraphStore, LogPlace, CorruptionError | None]:
    """Open the newest usable checkpoint, or return an empty store and the start of the log.

    Damaged checkpoints are skipped, since replay from an earlier point gives the same result. The newest one's error
    is returned too.
    """
    damage = None
    for number in newest_numbers(vfs, path):
        try:
            manifest = read_manifest(vfs, path, number)
            if manifest.database != uuid:
                raise ForeignDirectory(f"{path}/metadata belongs to another database.")
            return open_store(vfs, path, manifest, postpones=postpones), manifest.place, damage
        except CorruptionError as error:
            damage = damage or error
    store = GraphStore(uuid, postpones)
    store.keep_requests()
    return store, START, damage
