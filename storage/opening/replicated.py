"""Recovery and repair of a data directory whose log is replicated.

Only committed entries are applied to the store; the rest are handed to the consensus layer. A damaged part of the log
is dropped (``mend``), and other members send it again. A member that is far behind installs another member's checkpoint
(``adopt``).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from typing import Final

import msgspec
from msgspec import Struct

from memoradb.core.errors import CorruptionError

from ..checkpoint.manifest import (
    Manifest,
    collect,
    holds,
    manifest_numbers,
    newest_manifests,
    verify_checkpoint,
    write_manifest,
)
from ..checkpoint.opener import open_store
from ..disk.vfs import Vfs
from ..history.log_records import LogRecords
from ..log.groups import GroupState, states_of
from ..log.place import START, LogPlace, place_of, segments
from ..log.reader import LogReader
from ..log.record import Record, RecordKind
from ..log.segment import segment_name, segment_numbers
from ..log.superblock import Superblock, read_superblock, read_superblocks, write_superblock
from ..log.writer import LogWriter
from ..store.graph_store import GraphStore
from ..store.replay import Replay, Unreadable

KEPT: Final = 1_024
"""Number of most recent entries, committed or not, that recovery hands to the consensus layer."""


class Recovered(Struct):
    """The state recovered from a replica's data directory."""

    store: GraphStore
    """The graph as of the last entry known to be committed."""
    writer: LogWriter
    checkpoint: Manifest | None
    """The checkpoint that the store was loaded from, if any."""
    base: GroupState
    """The log state at that checkpoint."""
    entries: Sequence[Record]
    """The most recent consecutive entries after the checkpoint. Some may be uncommitted."""
    committed: int
    """The highest index known to be committed."""
    memberships: Sequence[Record]
    """Committed membership changes after the checkpoint."""

    hard_states: Sequence[bytes]
    """The Raft hard states found in the log and the superblocks. The caller uses the newest."""


def recover(vfs: Vfs, path: str, uuid: str, durability: str = "strict", *, loss: int = 1) -> Recovered:
    """Open the log and the store. Damaged data is dropped, and the loss is recorded in the superblock.

    Args:
        vfs: the file system.
        path: the data directory.
        uuid: the database's UUID.
        durability: the log's durability mode.
        loss: the number to record for a loss. It must exceed all earlier ones, as a timestamp does.

    Raises:
        ForeignDirectory: a file belongs to another database or has another format version.
        StorageError: a disk operation failed.
    """
    vfs.make_directory(f"{path}/log")
    try:
        return _recover(vfs, path, uuid, durability)
    except CorruptionError:
        mend(vfs, path, uuid, loss)
        return _recover(vfs, path, uuid, durability)


def _recover(vfs: Vfs, path: str, uuid: str, durability: str) -> Recovered:
    checkpoint, store, place = _checkpointed(vfs, path, uuid)
    base = place.group(0) if checkpoint is None or checkpoint.at is None else checkpoint.at
    reader = LogReader(vfs, f"{path}/log", uuid, read_superblock(vfs, path), place)
    log, replay = reader.group(), Replay(store)
    entries: deque[Record] = deque(maxlen=KEPT)
    memberships: list[Record] = []
    committed = base.index
    try:
        for record in reader.records():
            if log.restarted > base.index:
                raise CorruptionError(f"{path} lacks the checkpoint at {log.restarted}, from which its log goes on.")
            if record.index <= base.index or (checkpoint is not None and checkpoint.is_foreign and not log.restarted):
                continue
            entries.append(record)
            if record.index > log.committed:
                continue
            committed = record.index
            if record.kind is RecordKind.CHANGESET:
                replay.add(record.index, record.payload)
            elif record.kind is RecordKind.MEMBERSHIP:
                memberships.append(record)
        replay.flush()
    except Unreadable as error:
        raise CorruptionError(f"Entry {error.position_in_log} of {path} cannot be understood.") from error
    writer = LogWriter(vfs, f"{path}/log", uuid, reader, durability, path, commits_durable=False)
    if log.index < base.index or (checkpoint is not None and checkpoint.is_foreign and log.restarted < base.index):
        # The log lost entries that the checkpoint covers, or a crash preceded the CHECKPOINT record.
        writer.restart(base)
    if checkpoint is not None and checkpoint.is_foreign:
        writer.archive.drop_before(checkpoint.place.segment)
    blocks, _ = read_superblocks(vfs, path)
    kept = [state.hard_state for block in blocks for state in block.groups if state.group == 0]
    hard_states = [state for state in (log.hard_state, *kept) if state]
    return Recovered(store, writer, checkpoint, base, entries, committed, memberships, hard_states)


def _checkpointed(vfs: Vfs, path: str, uuid: str) -> tuple[Manifest | None, GraphStore, LogPlace]:
    """Open the newest usable checkpoint, or return an empty store and the start of the log."""
    for manifest in newest_manifests(vfs, path):
        try:
            return manifest, open_store(vfs, path, manifest), manifest.place
        except CorruptionError:
            continue
    return None, GraphStore(uuid), START


# --- damage


def mend(vfs: Vfs, path: str, uuid: str, loss: int) -> None:
    """Drop damaged checkpoints, truncate the log before its first damage, and record the loss.

    The superblock records the loss before anything is removed. After a crash in between, recovery therefore finds
    either the same damage or a log that is known to be incomplete.

    Raises:
        CorruptionError: the superblocks are damaged too, so this member's term and vote are unknown.
    """
    known = read_superblock(vfs, path)
    whole = next((m for m in newest_manifests(vfs, path) if not verify_checkpoint(vfs, path, m)), None)
    place = START if whole is None else whole.place
    reader = LogReader(vfs, f"{path}/log", uuid, start=place, verify=True)
    try:
        for _ in reader.stream():
            pass
    except CorruptionError:
        pass  # the reader has stopped at the start of the damage
    end = reader.end
    if whole is None and reader.group().restarted:
        end = None  # the log continues from a checkpoint that is lost
    lasting = reader.sequence if end is not None else 0
    losses = max(loss, known.losses + 1)
    # Either the log or the superblock may have the newer hard state, so save one in each superblock file.
    for generation, groups in enumerate((known.groups, states_of(reader.groups)), known.generation + 1):
        kept = tuple(GroupState(state.group, hard_state=state.hard_state) for state in groups or known.groups)
        write_superblock(vfs, path, Superblock(generation, lasting, kept, losses, True))
    collect(vfs, path, set() if whole is None else {whole.number})
    numbers = segment_numbers(vfs.list(f"{path}/log"))
    for number in reversed(numbers):  # newest first, so that a crash leaves no gap
        if end is None or number > end.header.number:
            vfs.remove(f"{path}/log/{segment_name(number)}")
            vfs.sync_directory(f"{path}/log")
    if end is not None:
        _wipe(vfs, end.path, end.size, end.written)
    elif whole is not None:
        _begin_anew(vfs, path, whole)


def _wipe(vfs: Vfs, path: str, start: int, end: int) -> None:
    if end > start:
        file = vfs.open(path)
        file.write_at(start, bytes(end - start))
        file.sync()
        file.close()


def _begin_anew(vfs: Vfs, path: str, whole: Manifest) -> None:
    """Restart a completely lost log after a checkpoint, treating that as another member's checkpoint."""
    at = whole.at or whole.place.group(0)
    number = whole.number + 1
    write_manifest(vfs, path, msgspec.structs.replace(whole, number=number, place=START, at=at, is_foreign=True))
    collect(vfs, path, {number})


# --- checkpoints from other members


def missing_files(vfs: Vfs, path: str, manifest: Manifest) -> list[str]:
    """Return the data files of another member's checkpoint that are missing or damaged locally.

    File names contain the content hash, so files of earlier checkpoints can be reused.
    """
    return [file.path for file in manifest.files if not holds(vfs, f"{path}/{file.path}", file.hash)]


def adopt(vfs: Vfs, path: str, manifest: Manifest, writer: LogWriter) -> Manifest:
    """Durably replace the local state with another member's checkpoint, whose files must be present.

    Raises:
        CorruptionError: a file does not match the manifest.
        StorageError: a disk operation failed; recovery will find either the old or the new state.
    """
    at = manifest.at or manifest.place.group(0)
    number = max(manifest_numbers(vfs, path), default=0) + 1
    place = writer.begin_segment()
    adopted = msgspec.structs.replace(manifest, number=number, place=place, at=at, is_foreign=True)
    wrong = verify_checkpoint(vfs, path, adopted)
    if wrong:
        raise wrong[0]
    write_manifest(vfs, path, adopted)
    writer.restart(at)
    writer.sync()
    collect(vfs, path, {number})
    writer.archive.drop_before(place.segment)
    return adopted


def state_at(vfs: Vfs, path: str, uuid: str, position: int) -> GraphStore:
    """Rebuild the graph at a committed position from a checkpoint and the log.

    Raises:
        CorruptionError: the local files are insufficient or damaged.
    """
    records = LogRecords(vfs, path, uuid)
    store = records.base(position)
    replay = Replay(store)
    for entry in records.entries(store.position, position):
        replay.add(entry.position, entry.payload)
    replay.flush()
    return store


def read_entries(vfs: Vfs, path: str, uuid: str, first: int, last: int) -> Iterator[Record]:
    """Yield the committed entries of all kinds from index ``first`` to ``last``, inclusive.

    Raises:
        CorruptionError: an entry cannot be read.
    """
    place = START
    for header, _ in reversed(segments(vfs, f"{path}/log")):
        place = place_of(header)
        if place.index < first:
            break
    reader = LogReader(vfs, f"{path}/log", uuid, start=place)
    yield from (record for record in reader.records(upto=last) if record.index >= first)
