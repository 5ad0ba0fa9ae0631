"""One member of a Raft group with its graph. Consensus orders the changes; storage persists and applies them.

    leader    execute -> changeset -> propose -> replicate -> committed -> visible
    follower  committed -> apply -> visible

Neither layer knows the other. Consensus uses the storage log as its ``LogStore`` and ``Replica`` as its state machine;
storage uses ``Replica`` as its ``Sequencer``. The leader applies a change before it commits, so that the next writer
can build on it, but readers see it only afterwards. If another leader overwrites such an entry, the graph is rebuilt
from the latest checkpoint and the committed log.

This module never waits, sleeps or sends. See ``consensus.member`` for the caller's duties.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from typing import Final, TypeVar

import msgspec

from memoradb.consensus.log_store import HARD_STATE, decode_hard_state, encode_hard_state
from memoradb.consensus.member import Member
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.events import Observer
from memoradb.consensus.raft.log import RaftLog, limited
from memoradb.consensus.raft.membership import Change, Configuration
from memoradb.consensus.raft.messages import Entry, EntryKind, Snapshot
from memoradb.consensus.raft.ready import HardState
from memoradb.consensus.sessions import is_new
from memoradb.core.clock import Clock
from memoradb.core.errors import CorruptionError, OutcomeUnknown
from memoradb.storage.checkpoint.manifest import Manifest
from memoradb.storage.checkpoint.retention import Retention
from memoradb.storage.disk.vfs import Vfs
from memoradb.storage.engine import Engine
from memoradb.storage.log.groups import GroupState
from memoradb.storage.log.record import Record
from memoradb.storage.log.writer import LogWriter
from memoradb.storage.opening.directory import open_directory, upgrade_directory
from memoradb.storage.opening.replicated import adopt, missing_files, read_entries, recover, state_at
from memoradb.storage.store.graph_store import GraphStore
from memoradb.storage.view import GraphWriter

_Answer = TypeVar("_Answer")

_SESSION: Final = "client/"
"""Prefix of the graph notes that hold each client's latest request number."""


class Replica:
    """One member's graph and log."""

    def __init__(
        self,
        vfs: Vfs,
        path: str,
        id: int,
        config: Config,
        clock: Clock,
        chance: Callable[[int], int],
        graph: str,
        begins: Configuration | None = None,
        *,
        joins: bool = False,
        observer: Observer | None = None,
        wait: Callable[[int], None] | None = None,
        history: str = "all",
    ) -> None:
        """Restart an existing member, or create one if ``begins`` or ``joins`` is given.

        If an existing member's directory is empty, its state is lost. Its id must not be reused, because its votes and
        acknowledgements are unknown.

        Args:
            vfs: the file system.
            path: the data directory.
            id: the member's id.
            config: the Raft settings.
            clock: the source of transaction timestamps.
            chance: see ``RaftCore``.
            graph: the graph's UUID, which is the same on all members.
            begins: the initial members, when bootstrapping a new group.
            joins: whether this is a new member of an existing group, to be brought up to date by the leader.
            observer: see ``RaftCore``.
            wait: blocks until a position is committed; supplied by the member's driver. See ``Sequencer.wait``.
            history: the history retention setting.

        Raises:
            ForeignDirectory: the directory holds no member, or unrelated data.
            DatabaseLocked, StorageError: see ``Engine.open``.
        """
        self.path = path
        self._vfs = vfs
        self._clock = clock
        self._wait = wait
        self._retention = Retention.parse(history)
        self._ahead: deque[tuple[int, int]] = deque()
        """Index and term of the entries applied locally but not yet known to be committed."""
        self._marked = b""
        """The hard state last written to the superblock."""
        self._uuid, self._lock = open_directory(vfs, path, begins is not None or joins, lambda: graph, graph)
        upgrade_directory(vfs, path)
        found = recover(vfs, path, self._uuid, loss=clock.now_ns() // 1_000_000)
        self.log: LogWriter = found.writer
        self._manifest = found.checkpoint
        base = found.base
        if found.checkpoint is None:
            # No log entry records the initial membership, so later members must start from a snapshot.
            base = GroupState(0, int(begins is not None))
            if self.log.group().index != base.index:
                self.log.restart(base)
        members = begins or Configuration()
        if found.checkpoint is not None:
            members = _decode_members(found.checkpoint.members)
        for record in found.memberships:
            members = members.after(Change.decode(record.payload))
        committed = max(found.committed, base.index)
        raft_log = RaftLog(
            self,
            base.index,
            base.term,
            [_entry(record) for record in found.entries],
            committed=committed,
            applied=committed,
            applying_bytes=config.apply_bytes,
            observer=observer,
        )
        hard_state = self._remembered(found.hard_states, committed)
        core = RaftCore(
            id,
            config,
            raft_log,
            members,
            hard_state,
            chance,
            observer,
            losses=self.log.losses,
            doubts=self.log.doubts,
        )
        self.member = Member(core, self.log, self)
        self.engine = self._engine(found.store)
        """The storage engine. Replaced whenever the graph is rebuilt."""
        if self._manifest is None:
            self.checkpoint()  # persists the initial membership

    def _remembered(self, copies: Sequence[bytes], committed: int) -> HardState:
        """Recover the term and vote from their copies in the log and the superblock, either of which may be damaged."""
        found = [decode_hard_state(copy, committed) for copy in copies]
        newest = max(found, key=lambda state: (state.term, state.voted_for), default=HardState(committed=committed))
        if found and self.log.group().hard_state != encode_hard_state(newest):
            self.log.append(encode_hard_state(newest), HARD_STATE)
            self.sync()
        return newest

    def sync(self) -> None:
        """Sync the log, and copy a changed term or vote to the superblock.

        Raises:
            ReadOnlyDatabase: the sync failed, and the member must stop.
        """
        self.log.sync()
        hard_state = self.log.group().hard_state
        if hard_state != self._marked:
            self.log.mark()
            self._marked = hard_state

    def _engine(self, store: GraphStore) -> Engine:
        return Engine(
            store,
            self,
            self._vfs,
            self.path,
            None,
            self._clock,
            None if self._manifest is None else self._manifest.position,
            retention=self._retention,
            log=self.log,
            members=self._members,
        )

    def close(self) -> None:
        """Close the log and unlock the directory. Skipping this loses no data."""
        self.log.close()
        self._lock.release()

    # --- clients

    def write(
        self, work: Callable[[GraphWriter], _Answer], client: int = 0, number: int = 0
    ) -> tuple[_Answer | None, int]:
        """Run ``work`` as one transaction on the latest state. Return its result and log position.

        The caller must withhold the result until ``committed`` reaches that position. If ``client`` and its request
        ``number`` are given, a duplicate does nothing and returns None with a position at or after the original.

        Raises:
            NotLeader: retry on another member.
            ProposalDropped: retry later.
            OutcomeUnknown: see ``consensus.sessions``.
        """
        self.member.check_leads()
        engine = self.engine
        transaction = engine.begin(exclusive=True)
        with transaction:
            if client:
                name = f"{_SESSION}{client}"
                notes = engine.store.notes
                newest = notes.get(name, 0)
                assert isinstance(newest, int)
                if not is_new(client, newest, number):
                    return None, engine.store.position
                transaction.overlay.put_note(name, number)
            answer = work(transaction.view)
            return answer, engine.submit(transaction).position

    # --- as a Sequencer

    @property
    def committed(self) -> int:
        """The newest position that is committed and applied here."""
        return self.member.core.log.applied

    @property
    def transaction(self) -> int:
        """Number of the newest transaction in the log."""
        return self.log.transaction

    def append(self, payload: bytes, time_us: int) -> int:
        """Propose a changeset and return its log index; see ``Sequencer``."""
        core = self.member.core
        index = self.member.propose(payload, time_us)
        self._ahead.append((index, core.term))
        return index

    def wait(self, position: int) -> int:
        """Wait until a position is committed; see ``Sequencer``.

        Raises:
            OutcomeUnknown: leadership was lost before the commit.
        """
        if position > self.committed and self._wait is not None:
            self._wait(position)
        if position > self.committed:
            raise OutcomeUnknown("The change is not committed yet, and may never be.")
        return self.committed

    # --- as the state machine

    def apply(self, entries: Sequence[Entry], configuration: Configuration) -> None:
        """Apply committed entries, skipping those already applied as leader; see ``StateMachine``."""
        last = entries[-1].index
        ahead = self._ahead
        changes: list[tuple[int, int, int, bytes]] = []
        for entry in entries:
            if ahead and ahead[0][0] <= entry.index:
                if ahead[0] != (entry.index, entry.term):
                    self._make_anew(last)
                    return
                ahead.popleft()
            elif entry.kind is EntryKind.COMMAND:
                changes.append((entry.index, 0, entry.time_us, entry.payload))
        if changes:
            self.engine.follow(changes)
        else:
            self.engine.publish(last)

    def _make_anew(self, position: int) -> None:
        """Rebuild the graph as of ``position``, discarding changes that were applied but not committed."""
        self._ahead.clear()
        self.engine = self._engine(state_at(self._vfs, self.path, self._uuid, position))

    def missing(self, snapshot: Snapshot) -> list[str]:
        """Return the snapshot files that this member lacks; see ``StateMachine``."""
        if snapshot.index <= self.member.core.log.committed:
            return []  # the snapshot is stale and will be ignored
        return missing_files(self._vfs, self.path, _decode_manifest(snapshot.data))

    def part(self, name: str, offset: int, size: int) -> tuple[bytes, int] | None:
        """Return a chunk of a checkpoint file and the file's size; see ``StateMachine``."""
        manifest = self._manifest
        if manifest is None or all(file.path != name for file in manifest.files):
            return None
        whole = self._vfs.map(f"{self.path}/{name}")
        return bytes(whole[offset : offset + size]), len(whole)

    def keep(self, name: str, content: bytes) -> None:
        """Store a snapshot file received from the leader; see ``StateMachine``."""
        path = f"{self.path}/{name}"
        self._vfs.make_directory(path.rpartition("/")[0])
        self._vfs.write_atomically(path, content)

    def restore(self, snapshot: Snapshot) -> None:
        """Replace the graph with a fully received snapshot; see ``StateMachine``."""
        self._manifest = adopt(self._vfs, self.path, _decode_manifest(snapshot.data), self.log)
        self._make_anew(snapshot.index)

    # --- as an EntryStore

    def entries(self, first: int, last: int, size: int) -> Sequence[Entry]:
        """Read a range of entries from disk; see ``raft.log.EntryStore``."""
        found: list[Entry] = []
        for record in read_entries(self._vfs, self.path, self._uuid, first, last):
            found.append(_entry(record))
            size -= len(record.payload)
            if size <= 0:
                break
        return limited(found, size)

    def term(self, index: int) -> int:
        """Read an entry's term from disk; see ``raft.log.EntryStore``."""
        return next(read_entries(self._vfs, self.path, self._uuid, index, index)).term

    def snapshot(self) -> Snapshot | None:
        """Return the latest checkpoint as a Raft snapshot; see ``raft.log.EntryStore``."""
        manifest = self._manifest
        if manifest is None:
            return None
        at = manifest.at or manifest.place.group(0)
        return Snapshot(at.index, at.term, _decode_members(manifest.members), msgspec.json.encode(manifest))

    # --- maintenance

    def rest(self) -> None:
        """Run any due maintenance of checkpoints, log segments and the superblock."""
        self.engine.rest()
        checkpointer = self.engine.checkpointer
        assert checkpointer is not None
        if checkpointer.due():
            self.checkpoint()
        if self.log.doubts and not self.member.core.doubts:
            self.log.trust()

    def checkpoint(self) -> None:
        """Checkpoint the latest state, unless it includes uncommitted changes."""
        if self._ahead:
            return
        checkpointer = self.engine.checkpointer
        assert checkpointer is not None
        made = checkpointer.checkpoint()
        if made is None:
            return
        before, self._manifest = self._manifest, made
        if before is not None:
            self.member.core.log.compact(before.position)

    def _members(self) -> str:
        return msgspec.json.encode(self.member.core.configuration).decode()


def _decode_members(text: str) -> Configuration:
    return msgspec.json.decode(text, type=Configuration)


def _decode_manifest(data: bytes) -> Manifest:
    try:
        return msgspec.json.decode(data, type=Manifest)
    except msgspec.MsgspecError as error:
        raise CorruptionError(f"A snapshot's manifest cannot be understood: {error}.") from error


def _entry(record: Record) -> Entry:
    return Entry(record.index, record.term, EntryKind(record.kind), record.payload, record.time_us)
