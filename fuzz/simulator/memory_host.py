"""A fast host without the storage engine. Log and state are Python lists, and a snapshot is a single blob."""

from __future__ import annotations

from collections.abc import Sequence
from hashlib import blake2b
from typing import TYPE_CHECKING, Final

import msgspec

from memoradb.consensus.log_store import MemoryLogStore
from memoradb.consensus.member import Member
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.log import RaftLog
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import Entry, EntryKind, Snapshot
from memoradb.consensus.sessions import Sessions

from .host import Command
from .schedule import MILLISECOND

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
        self._ready_at = self._losses = 0
        self.doubts = False

    def start(self, node: Node) -> None:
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

    def sync(self) -> None:
        self.log.sync()

    # --- the state machine

    def _load(self, snapshot: Snapshot) -> None:
        state = msgspec.msgpack.decode(snapshot.data, type=_State)
        self._lists, self._sessions, self._hash = state.lists, Sessions.decode(state.sessions), state.hashed
        self._applied, self._term, self._members = snapshot.index, snapshot.term, snapshot.configuration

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
        self._applied, self._term, self._members = entries[-1].index, entries[-1].term, configuration

    def missing(self, snapshot: Snapshot) -> list[str]:
        """Return no files, since these snapshots are self-contained."""
        return []

    def part(self, name: str, offset: int, size: int) -> None:
        """Do nothing, since these snapshots have no separate files to send."""

    def keep(self, name: str, content: bytes) -> None:
        """Do nothing, since these snapshots have no separate files to store."""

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

    def write(self, command: Command) -> int:
        self.member.check_leads()
        index = self._sessions.done(command.client, command.number)
        return self.member.propose(_encode(command)) if index is None else index

    def read(self, key: int) -> list[int]:
        return list(self._lists.get(key, ()))

    def rest(self) -> None:
        if self.doubts and not self.member.core.doubts:
            self.doubts = False
        if self._applied - self._saved.index < self._compact:
            return
        state = _State(self._lists, self._sessions.encode(), self._hash)
        self._saved = Snapshot(self._applied, self._term, self._members, _encode(state))
        self._ready_at = self._node.schedule.now + PREPARING_US
        log = self.member.core.log
        log.compact(max(log.base_index, self._saved.index - self._compact // 4))
        self.log.compact(log.base_index, log.base_term)

    def state_hash(self) -> bytes:
        return self._hash
