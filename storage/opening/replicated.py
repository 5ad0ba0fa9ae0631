"""Recovery and repair of a data directory whose log is replicated.

This is the log's side, which opens no graph. A damaged part of the log is dropped (``mend``), and other members send it
again. A member that is far behind installs another member's checkpoint (``adopt``).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from contextlib import closing, suppress
from typing import Final

import msgspec
from msgspec import Struct

from memoradb.core.errors import CorruptionError

from ..checkpoint.manifest import (
    PACKED,
    Manifest,
    collect,
    holds,
    manifest_numbers,
    newest_manifests,
    verified_checkpoint,
    write_manifest,
)
from ..disk.purged import forget_purged
from ..disk.vfs import Vfs
from ..log.groups import GroupState, states_of
from ..log.place import START
from ..log.reader import LogReader
from ..log.record import Record, RecordKind
from ..log.segment import segment_name, segment_numbers
from ..log.superblock import Superblock, read_superblock, read_superblocks, write_superblock
from ..log.writer import LogWriter

KEPT_BYTES: Final = 256 << 10
"""Size of the most recent committed entries that recovery hands to the consensus layer."""
REPLACEABLE: Final = "replaceable"
"""An empty file, since damage may leave no checkpoint or entry that names the members."""


class Recovered(Struct):
    """The state recovered from a replica's data directory."""

    writer: LogWriter
    checkpoint: Manifest | None
    """The newest intact checkpoint, if any."""
    base: GroupState
    """The log state at that checkpoint."""
    entries: Sequence[Record]
    """The most recent entries, including all uncommitted ones."""
    terms: Sequence[tuple[int, int]]
    """(index, term) where the readable log begins, and wherever the term of committed entries changes."""
    committed: int
    """The highest index known to be committed."""
    memberships: Sequence[Record]
    """Committed membership changes after the checkpoint."""

    hard_states: Sequence[bytes]
    """The Raft hard states found in the log and the superblocks. The caller uses the newest."""


def recover(
    vfs: Vfs, path: str, uuid: str, durability: str = "strict", *, loss: int = 1, mends: bool = True
) -> Recovered:
    """Open the log. Damaged data is dropped, and the loss is recorded in the superblock.

    Args:
        vfs: the file system.
        path: the data directory.
        uuid: the database's UUID.
        durability: the log's durability mode.
        loss: the number to record for a loss. It must exceed all earlier ones, as a timestamp does.
        mends: whether other members can send again what is dropped.

    Raises:
        CorruptionError: there is damage, and ``mends`` is false.
        ForeignDirectory: a file belongs to another database or has another format version.
        StorageError: a disk operation failed.
    """
    vfs.make_directory(f"{path}/log")
    try:
        return _recover(vfs, path, uuid, durability)
    except CorruptionError as error:
        if not mends:
            error.hint = (
                "Nothing was removed, since this may be the only copy. Use `memoradb cluster recover` on an intact "
                "member or backup, or `memoradb check --salvage` here."
            )
            raise
        mend(vfs, path, uuid, loss)
        return _recover(vfs, path, uuid, durability)


def _recover(vfs: Vfs, path: str, uuid: str, durability: str) -> Recovered:
    checkpoint = newest_intact(vfs, path)
    place, base = (START, GroupState(0)) if checkpoint is None else (checkpoint.place, checkpoint.state)
    is_foreign = checkpoint is not None and checkpoint.is_foreign
    reader = LogReader(vfs, f"{path}/log", uuid, read_superblock(vfs, path), place)
    log, tail = reader.group(), _Tail(base)
    for record in reader.records():
        if tail.restarted != log.restarted:
            tail = _Tail(base, log.restarted)
        tail.add(record, is_committed=record.index <= max(log.committed, base.index))
    if log.restarted > base.index:
        raise CorruptionError(f"{path} lacks the checkpoint at {log.restarted}, from which its log goes on.")
    if tail.restarted != log.restarted:
        tail = _Tail(base)
    writer = LogWriter(vfs, f"{path}/log", uuid, reader, durability, path, commits_durable=False)
    if log.index < base.index or tail.diverges or (is_foreign and log.restarted < base.index):
        # The log lost entries that the checkpoint covers, or a crash preceded the CHECKPOINT record.
        if checkpoint is not None and writer.doubts and not is_foreign:
            checkpoint = adopt(vfs, path, checkpoint, writer)  # history must not read across the gap
        else:
            writer.restart(base)
        tail = _Tail(base)
    if is_foreign:
        writer.archive.drop_before(place.segment)
    blocks, _ = read_superblocks(vfs, path)
    kept = [state.hard_state for block in blocks for state in block.groups if state.group == 0]
    hard_states = [state for state in (log.hard_state, *kept) if state]
    return Recovered(writer, checkpoint, base, tail.entries, tail.terms, tail.committed, tail.memberships, hard_states)


class _Tail:
    """Collects the fields of ``Recovered`` from consecutive entries, which may begin before the checkpoint."""

    def __init__(self, base: GroupState, restarted: int = 0) -> None:
        self._base = base
        self._bytes = 0
        self.restarted = restarted
        self.entries: deque[Record] = deque()
        self.terms = [(base.index, base.term)]
        self.committed = base.index
        self.memberships: list[Record] = []
        self.diverges = False
        """Whether the log has another entry than the checkpoint, because damage took away its replacement."""

    def add(self, record: Record, is_committed: bool) -> None:
        self.diverges |= record.index == self._base.index and record.term != self._base.term
        if record.index <= self.terms[0][0]:
            self.terms = [(record.index, record.term)]
            return
        self.entries.append(record)
        if not is_committed:
            return
        if record.term != self.terms[-1][1]:
            self.terms.append((record.index, record.term))
        if record.index > self.committed:
            self.committed = record.index
            if record.kind is RecordKind.MEMBERSHIP:
                self.memberships.append(record)
        while self._bytes > KEPT_BYTES:
            self._bytes -= self.entries.popleft().size
        self._bytes += record.size


def newest_intact(vfs: Vfs, path: str) -> Manifest | None:
    """Return the newest checkpoint whose files match their hashes, if there is one, without its damaged indexes."""
    for manifest in newest_manifests(vfs, path):
        with suppress(CorruptionError):
            return verified_checkpoint(vfs, path, manifest)
    return None


# --- damage


def is_replaceable(vfs: Vfs, path: str) -> bool:
    """Return whether the other members are known to be a majority without this one, and so can repair it."""
    return vfs.exists(f"{path}/{REPLACEABLE}")


def set_replaceable(vfs: Vfs, path: str, is_so: bool) -> None:
    """Durably record the answer of ``is_replaceable``."""
    if not is_so:
        vfs.remove(f"{path}/{REPLACEABLE}")
    elif not is_replaceable(vfs, path):
        vfs.open(f"{path}/{REPLACEABLE}", create=True).close()
    vfs.sync_directory(path)


def mend(vfs: Vfs, path: str, uuid: str, loss: int) -> None:
    """Drop damaged checkpoints, truncate the log before its first damage, and record the loss.

    The superblock records the loss before anything is removed. After a crash in between, recovery therefore finds
    either the same damage or a log that is known to be incomplete.

    Raises:
        CorruptionError: the superblocks are damaged too, so this member's term and vote are unknown.
    """
    known = read_superblock(vfs, path)
    forget_purged(vfs, path)  # other members may send the entries again as they were before an erasure
    whole = newest_intact(vfs, path)
    place = START if whole is None else whole.place
    reader = LogReader(vfs, f"{path}/log", uuid, start=place, verify=True)
    try:
        for _ in reader.stream():
            pass
    except CorruptionError:
        pass  # the reader has stopped at the start of the damage
    end = reader.end
    if reader.group().restarted > (0 if whole is None else whole.position):
        whole = end = None  # the log continues from a checkpoint that is lost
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
        begin_anew(vfs, path, whole)


def _wipe(vfs: Vfs, path: str, start: int, end: int) -> None:
    if end > start:
        file = vfs.open(path)
        file.write_at(start, bytes(end - start))
        file.sync()
        file.close()


def begin_anew(vfs: Vfs, path: str, whole: Manifest) -> None:
    """Restart a completely lost log after a checkpoint, treating that as another member's checkpoint."""
    at = whole.state
    number = whole.number + 1
    write_manifest(vfs, path, msgspec.structs.replace(whole, number=number, place=START, at=at, is_foreign=True))
    collect(vfs, path, {number})


# --- checkpoints from other members


def missing_files(vfs: Vfs, path: str, manifest: Manifest) -> list[str]:
    """Return the data files of another member's checkpoint that are missing or damaged locally.

    File names contain the content hash, so files of earlier checkpoints can be reused.
    """
    return [file.path for file in manifest.files if not holds(vfs, f"{path}/{file.path}", file.hash)]


def keep_piece(vfs: Vfs, path: str, offset: int, data: bytes, hashed: str | None) -> None:
    """Durably write the next piece of a missing data file. With the last piece, pass the file's hash.

    Raises:
        CorruptionError: the whole file does not match the hash.
        StorageError: a disk operation failed.
    """
    if not offset:
        vfs.make_directory(path.rpartition("/")[0])
        vfs.remove(path)
    with closing(vfs.open(path, create=not offset)) as file:
        file.write_at(offset, data)
        file.sync()
    if hashed is not None and not holds(vfs, path, hashed):
        vfs.remove(path)
        raise CorruptionError(f"{path} did not arrive as its manifest describes it.", file=path)


def sync_files(vfs: Vfs, path: str, manifest: Manifest) -> None:
    """Make the data files of a received checkpoint durable."""
    for data in manifest.files:  # a process that was killed may have left one complete, but not durable
        if not vfs.exists(f"{path}/{data.path}{PACKED}") or vfs.exists(f"{path}/{data.path}"):
            with closing(vfs.open(f"{path}/{data.path}")) as opened:
                opened.sync()
    for folder in sorted({file.path.rpartition("/")[0] for file in manifest.files}):
        vfs.sync_directory(f"{path}/{folder}")


def adopt(vfs: Vfs, path: str, manifest: Manifest, writer: LogWriter) -> Manifest:
    """Durably replace the local state with another member's checkpoint, whose files must be present and verified.

    Raises:
        StorageError: a disk operation failed; recovery will find either the old or the new state.
    """
    at = manifest.state
    sync_files(vfs, path, manifest)
    forget_purged(vfs, path)  # the sender may not have purged it
    if writer.group().entry(at.index - 1) is not None:
        writer.cut(at.index - 1)  # the rest conflicts with the checkpoint, and would mislead a search by index
    number = max(manifest_numbers(vfs, path), default=0) + 1
    place = writer.begin_segment()
    adopted = msgspec.structs.replace(manifest, number=number, place=place, at=at, is_foreign=True)
    write_manifest(vfs, path, adopted)
    writer.restart(at)
    writer.sync()
    collect(vfs, path, {number})
    writer.archive.drop_before(place.segment)
    return adopted
