"""Recovery on open: load the newest intact checkpoint and replay the log after it."""

from __future__ import annotations

from memoradb.core.errors import CorruptionError, ForeignDirectory

from ..checkpoint.manifest import manifest_numbers, read_manifest
from ..checkpoint.opener import open_store
from ..disk.vfs import Vfs
from ..log.place import START, LogPlace
from ..log.reader import LogReader
from ..log.record import RecordKind
from ..log.superblock import read_superblock
from ..store.graph_store import GraphStore
from ..store.replay import Replay, Unreadable


def recover(vfs: Vfs, path: str, uuid: str) -> tuple[GraphStore, LogReader, int]:
    """Return the recovered store, a reader at the end of the log, and the position of the checkpoint used.

    Nothing on disk is modified.

    Raises:
        CorruptionError: durable data cannot be read.
        ForeignDirectory: a file belongs to another database or has another format version.
    """
    store, place = _checkpointed(vfs, path, uuid)
    checkpoint = store.position
    reader = LogReader(vfs, f"{path}/log", uuid, read_superblock(vfs, path), place)
    replay(store, reader, f"{path}/log")
    return store, reader, checkpoint


def replay(store: GraphStore, reader: LogReader, where: str) -> int:
    """Apply the changesets from ``reader`` to ``store``, and return the number of entries read.

    Raises:
        CorruptionError: a record cannot be read or a changeset cannot be decoded.
    """
    count = 0
    replayed = Replay(store)
    try:
        for record in reader.records():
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
    return count


def _checkpointed(vfs: Vfs, path: str, uuid: str) -> tuple[GraphStore, LogPlace]:
    """Open the newest usable checkpoint, or return an empty store and the start of the log.

    Damaged checkpoints are skipped, since replay from an earlier point gives the same result.
    """
    for number in reversed(manifest_numbers(vfs, path)):
        try:
            manifest = read_manifest(vfs, path, number)
            if manifest.database != uuid:
                raise ForeignDirectory(f"{path}/metadata belongs to another database.")
            return open_store(vfs, path, manifest), manifest.place
        except CorruptionError:
            continue
    return GraphStore(uuid), START
