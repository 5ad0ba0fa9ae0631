"""A fast host without the storage engine. Log and state are Python lists, and a snapshot is a single blob."""

from __future__ import annotations

from bisect import insort
from collections.abc import Sequence
from hashlib import blake2b
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import msgspec

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.log_store import MemoryLogStore
from memoradb.consensus.member import Member
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.log import RaftLog
from memoradb.consensus.raft.membership import Change, Configuration
from memoradb.consensus.raft.messages import Entry, EntryKind, Snapshot

from .host import Command, Seen, Written
from .schedule import MILLISECOND
from .sessions import Sessions

if TYPE_CHECKING:
    from .node import Node

PREPARING_US: Final = 50 * MILLISECOND
"""Microseconds until a new snapshot is ready to be sent."""

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Command).decode


class _State(msgspec.Struct, array_like=True):
    lists: dict[int, list[int]]
    sessions: bytes
    hashed: bytes


class MemoryHost:
    """A host whose state machine appends values to in-memory lists."""

    member: Member

    def __init__(self, begins: Configuration | None, compact: int) -> None:
        """Create a host with an empty disk.

        Args:
            begins: the initial configuration of a new group, or None to join an existing one.
            compact: the number of applied entries between log compactions.
        """
        self._compact = compact
        first = int(begins is not None)
        self.log = MemoryLogStore(first)
        self._saved = Snapshot(first, 0, begins or Configuration(), _encode(_State({}, Sessions().encode(), b"")))
        """The latest durable snapshot."""
        self._ready_at = self._losses = self._reads = 0
        self.doubts = False

    def start(self, node: Node) -> bool:
        log, saved = self.log, self._saved
        self._watch = node.watch
        self._node = node
        self._load(saved)
        raft_log = RaftLog(
            self,
            log.base_index,
            log.base_term,
            list(log.entries_held),
            committed=max(log.committed, saved.index),
            applied=saved.index,
            applying_bytes=node.config.apply_bytes,
            observer=node.observer,
        )
        core = RaftCore(
            node.id,
            node.config,
            raft_log,
            saved.configuration,
            log.hard_state,
            node.chance,
            node.observer,
            losses=self._losses,
            doubts=self.doubts,
        )
        self.member = Member(core, log, self)
        self.remembered = self.applied
        self._synced_at = (self.applied, self.applied)
        """The applied index at the start of the last two syncs. Writes between them record the earlier one."""
        self._is_syncing = False
        self._waiting: list[tuple[int, int, Written]] = []
        """Pending writes as (index, term, callback), sorted by index."""
        self._reading: dict[bytes, tuple[int, int, Seen]] = {}
        """Pending reads by context, as (key, highest committed index at request time, callback)."""
        return True

    def crash(self, luck: float) -> None:
        self.log.crash(int(luck * (self.log.pending + 1)))

    def damage(self, luck: float) -> bool:
        log = self.log
        count = int(luck * len(log.entries_held))
        if not count:
            return False
        del log.entries_held[-count:]
        log.committed = min(log.committed, log.base_index + len(log.entries_held))
        if log.base_index + len(log.entries_held) < self._saved.index:
            log.reset(self._saved.index, self._saved.term)
        self._losses, self.doubts = self._losses + 1, True
        return True

    def heal(self) -> None:
        """Do nothing, since the node keeps all faults of this host."""

    # --- turns

    @property
    def ticks_left(self) -> int:
        return self.member.core.ticks_left

    def tick(self, count: int) -> None:
        self.member.core.tick(count)

    def receive(self, message: PeerMessage) -> None:
        self.member.receive(message)

    def change(self, change: Change) -> None:
        self.member.change(change)

    def transfer(self, to: int) -> None:
        self.member.core.transfer(to)

    def work(self) -> list[PeerMessage]:
        member = self.member
        member.work()
        if member.needs_sync and not self._is_syncing:
            self._is_syncing, self._synced_at = True, (self._synced_at[1], self.applied)
            self._node.later(self._node.sync_us, self._sync)
        outbox, member.outbox = member.outbox, []
        return outbox

    def _sync(self) -> None:
        node = self._node
        if node.fails_to_sync:
            # After a failed sync the disk's content is unknown and retrying proves nothing, so the process must stop.
            node.fails_to_sync = False
            node.stop(node.chance(100) / 100)
            return
        self._is_syncing, self.remembered = False, self._synced_at[0]
        self.log.sync()
        self.member.synced()

    # --- the state machine

    def _load(self, snapshot: Snapshot) -> None:
        state = msgspec.msgpack.decode(snapshot.data, type=_State)
        self._lists, self._sessions, self._hash = state.lists, Sessions.decode(state.sessions), state.hashed
        self.applied, self._term, self._members = snapshot.index, snapshot.term, snapshot.configuration

    def apply(self, entries: Sequence[Entry], configuration: Configuration) -> None:
        """Apply committed entries, and report the state hash after each to the invariant checker."""
        lists, sessions, hashed = self._lists, self._sessions, self._hash
        for entry in entries:
            done = b""
            if entry.kind is EntryKind.COMMAND:
                command = _decode(entry.payload)
                if sessions.apply(command.client, command.number, entry.index):
                    values = lists.setdefault(command.key, [])
                    values.append(command.value)
                    done = len(values).to_bytes(4, "little")
            hashed = blake2b(hashed + done + entry.payload, digest_size=8).digest()
            self._watch.applied(self._node, entry.index, hashed)
        self._hash = hashed
        self.applied, self._term, self._members = entries[-1].index, entries[-1].term, configuration

    def restore(self, snapshot: Snapshot) -> None:
        """Replace the state and the log by a snapshot."""
        self._load(snapshot)
        self.log.reset(snapshot.index, snapshot.term)
        self._saved = snapshot

    # --- as an EntryStore

    def entries(self, first: int, last: int, size: int) -> Sequence[Entry]:
        return self.log.entries(first, last, size)

    def term(self, index: int) -> int:
        return self.log.term(index)

    def snapshot(self) -> Snapshot | None:
        """Return the latest snapshot, or None while it is still being prepared."""
        return self._saved if self._node.schedule.now >= self._ready_at else None

    # --- clients

    def write(self, command: Command, done: Written) -> None:
        self.member.check_leads()
        index = self._sessions.done(command.client, command.number)
        if index is None:
            index = self.member.propose(_encode(command))
        # Waiters of earlier terms never get a reply. A retry may return an old index, hence the sorted insert.
        term = self.member.core.term
        self._waiting = [item for item in self._waiting if item[1] == term]
        insort(self._waiting, (index, term, done), key=itemgetter(0))

    def read(self, key: int, done: Seen) -> None:
        self._reads += 1
        context = (self._reads << 8 | self._node.id).to_bytes(8, "little")
        self._reading[context] = (key, self._watch.newest, done)
        self.member.read(context)

    def reply(self) -> None:
        """Answer reads, and the applied writes of the term that this node still leads."""
        core, answers = self.member.core, self.member.answers
        while self._waiting and self._waiting[0][0] <= core.log.applied:
            index, term, written = self._waiting.pop(0)
            if (core.leader, core.term) == (core.id, term):
                written(index)
        while answers:
            read = answers.pop(0)
            if read.context in self._reading:
                key, newest, seen = self._reading.pop(read.context)
                self._watch.read(self._node, read.index, newest)
                seen(self.values(key))

    def values(self, key: int) -> list[int]:
        return list(self._lists.get(key, ()))

    def rest(self) -> None:
        if self.doubts and not self.member.core.doubts:
            self.doubts = False
        if self.applied - self._saved.index < self._compact:
            return
        state = _State(self._lists, self._sessions.encode(), self._hash)
        self._saved = Snapshot(self.applied, self._term, self._members, _encode(state))
        self._ready_at = self._node.schedule.now + PREPARING_US
        log = self.member.core.log
        log.compact(max(log.base_index, self._saved.index - self._compact // 4))
        self.log.compact(log.base_index, log.base_term)

    def state_hash(self) -> bytes:
        return self._hash
