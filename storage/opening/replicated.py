"""A data directory whose log is ordered by a group of machines.

Not all of such a log is committed: only what is goes into the store, and the rest is given to whoever orders the log.
What is damaged here others have: the log goes on without it (``mend``), and they send it again. And a member that is
far behind is given another's checkpoint (``adopt``).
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
"""Newest entries that are given to whoever orders the log, committed or not."""


class Recovered(Struct):
    """What a directory holds."""

    store: GraphStore
    """As of the newest entry that is known to be committed."""
    writer: LogWriter
    checkpoint: Manifest | None
    """What the store was made from."""
    base: GroupState
    """Where the log stood then."""
    entries: Sequence[Record]
    """The newest entries after that, without a gap; some of them may not be committed."""
    committed: int
    """Index up to which they are known to be."""
    memberships: Sequence[Record]
    """Committed changes of who shares the log, after the checkpoint."""

    hard_states: Sequence[bytes]
    """What whoever orders the log must remember, as log and superblock have it: the newer one counts."""


def recover(vfs: Vfs, path: str, uuid: str, durability: str = "strict", *, loss: int = 1) -> Recovered:
    """Open log and store. What is damaged is left out, and the superblock says so.

    Args:
        vfs: the disk.
        path: the data directory.
        uuid: the graph's.
        durability: of the log.
        loss: a number larger than at any loss before, should there be one: the time does.

    Raises:
        ForeignDirectory: something belongs to another database, or another version wrote it.
        StorageError: the disk fails.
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
        # The log lost what the checkpoint has, or a crash came before it could say that it goes on from there.
        writer.restart(base)
    if checkpoint is not None and checkpoint.is_foreign:
        writer.archive.drop_before(checkpoint.place.segment)
    blocks, _ = read_superblocks(vfs, path)
    kept = [state.hard_state for block in blocks for state in block.groups if state.group == 0]
    hard_states = [state for state in (log.hard_state, *kept) if state]
    return Recovered(store, writer, checkpoint, base, entries, committed, memberships, hard_states)


def _checkpointed(vfs: Vfs, path: str, uuid: str) -> tuple[Manifest | None, GraphStore, LogPlace]:
    """The newest checkpoint that is whole; without any an empty store and the beginning of the log."""
    for manifest in newest_manifests(vfs, path):
        try:
            return manifest, open_store(vfs, path, manifest), manifest.place
        except CorruptionError:
            continue
    return None, GraphStore(uuid), START


# --- damage


def mend(vfs: Vfs, path: str, uuid: str, loss: int) -> None:
    """Let checkpoint and log end before what is damaged, and remember that there was more.

    First the superblock says that something is lost, then it is removed: whoever finds the directory in between finds
    damage again, or a log that is known to be too short.

    Raises:
        CorruptionError: neither log nor superblock can be trusted: nobody knows what this member had promised.
    """
    known = read_superblock(vfs, path)
    whole = next((m for m in newest_manifests(vfs, path) if not verify_checkpoint(vfs, path, m)), None)
    place = START if whole is None else whole.place
    reader = LogReader(vfs, f"{path}/log", uuid, start=place, verify=True)
    try:
        for _ in reader.stream():
            pass
    except CorruptionError:
        pass  # it stands where that begins
    end = reader.end
    if whole is None and reader.group().restarted:
        end = None  # the log goes on from a checkpoint that is lost
    lasting = reader.sequence if end is not None else 0
    losses = max(loss, known.losses + 1)
    # What must be remembered stands in log and superblock, and either may be the newer one: each gets a copy.
    for generation, groups in enumerate((known.groups, states_of(reader.groups)), known.generation + 1):
        kept = tuple(GroupState(state.group, hard_state=state.hard_state) for state in groups or known.groups)
        write_superblock(vfs, path, Superblock(generation, lasting, kept, losses, True))
    collect(vfs, path, set() if whole is None else {whole.number})
    numbers = segment_numbers(vfs.list(f"{path}/log"))
    for number in reversed(numbers):  # from the end: what is left has no gap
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
    """Nothing is left of the log: it begins again after the checkpoint, as if that came from elsewhere."""
    at = whole.at or whole.place.group(0)
    number = whole.number + 1
    write_manifest(vfs, path, msgspec.structs.replace(whole, number=number, place=START, at=at, is_foreign=True))
    collect(vfs, path, {number})


# --- a checkpoint from elsewhere


def missing_files(vfs: Vfs, path: str, manifest: Manifest) -> list[str]:
    """The data files of another member's checkpoint that are not here, or are damaged.

    Names hold the hash of the content: what an earlier checkpoint has may be what this one needs.
    """
    return [file.path for file in manifest.files if not holds(vfs, f"{path}/{file.path}", file.hash)]


def adopt(vfs: Vfs, path: str, manifest: Manifest, writer: LogWriter) -> Manifest:
    """Let another member's checkpoint, whose files are here, stand for everything. Durable on return.

    Raises:
        CorruptionError: a file is not what the manifest says.
        StorageError: the disk fails: the old state counts, or the new one.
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
    """The graph anew, from a checkpoint and the log up to a position that is committed.

    Raises:
        CorruptionError: it cannot be made from what is here.
    """
    records = LogRecords(vfs, path, uuid)
    store = records.base(position)
    replay = Replay(store)
    for entry in records.entries(store.position, position):
        replay.add(entry.position, entry.payload)
    replay.flush()
    return store


def read_entries(vfs: Vfs, path: str, uuid: str, first: int, last: int) -> Iterator[Record]:
    """Committed entries of the log, from ``first`` to ``last``: all kinds of them.

    Raises:
        CorruptionError: one cannot be read.
    """
    place = START
    for header, _ in reversed(segments(vfs, f"{path}/log")):
        place = place_of(header)
        if place.index < first:
            break
    reader = LogReader(vfs, f"{path}/log", uuid, start=place)
    yield from (record for record in reader.records(upto=last) if record.index >= first)
