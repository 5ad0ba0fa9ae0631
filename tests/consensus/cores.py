"""A Raft group with test-controlled message delivery, for tests that follow the paper.

    group = Group(3)                   three servers, 1 to 3, with empty logs
    group.elect(1)                     make server 1 the leader
    group.cut_off(3)                   partition server 3 from the others
    group[1].propose("a")
    group.settle()                     deliver messages until none are left

A log is written as in the paper's figures, by the terms of its entries: ``Group(["1123", "11"])``. Time advances only
through ``group.wait``, so a server campaigns only when the test tells it to or waits long enough.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import msgspec

from memoradb.consensus.codec import PeerMessage, decode, encode
from memoradb.consensus.log_store import HARD_STATE, MemoryLogStore, encode_hard_state
from memoradb.consensus.member import Member
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.log import RaftLog
from memoradb.consensus.raft.membership import Change, Configuration, MemberStep, Operation, Transition
from memoradb.consensus.raft.messages import AppendEntries, Entry, EntryKind, Snapshot
from memoradb.consensus.raft.ready import HardState, Role

PAPER: Final = {"pre_vote": False, "check_quorum": False}
"""Settings that disable the dissertation's extensions."""


class Server:
    """A member with a simulated disk and a state machine that records the applied commands."""

    def __init__(self, id: int, configuration: Configuration, config: Config, log: str = "", term: int = 0) -> None:
        self.id = id
        self.config = config
        self.disk = MemoryLogStore()
        for entry in entries(log):
            self.disk.append(entry.payload, entry.kind, term=entry.term)
        state = HardState(max([term, *map(int, log)]))
        self.disk.append(encode_hard_state(state), HARD_STATE)
        self.disk.sync()
        self.saved = Snapshot(0, 0, configuration)
        self.syncs = True
        """Whether writes are synced automatically, rather than by calling ``sync``."""
        self.chance = 1.1 - id / 10
        """Position of the election timeout between its minimum (0) and maximum (1); server 1 waits longest."""
        self.losses = 0
        """How many times the disk has lost data."""
        self.doubts = False
        """Whether data from the latest loss may still be missing."""
        self.start()

    def start(self) -> None:
        """Start the server from the state on its disk."""
        disk, saved = self.disk, self.saved
        self.applied: list[str] = msgspec.msgpack.decode(saved.data, type=list[str]) if saved.data else []
        """The applied commands, in order."""
        log = RaftLog(
            self,
            disk.base_index,
            disk.base_term,
            list(disk.entries_held),
            committed=max(disk.committed, saved.index),
            applied=saved.index,
            applying_bytes=self.config.apply_bytes,
        )
        self.core = RaftCore(
            self.id,
            self.config,
            log,
            saved.configuration,
            disk.hard_state,
            lambda limit: int(self.chance * (limit - 1)),
            losses=self.losses,
            doubts=self.doubts,
        )
        self.member = Member(self.core, disk, self)
        self.is_up = True

    def crash(self, kept: int = 0) -> None:
        """Crash the server; only the first ``kept`` unsynced records survive."""
        self.disk.crash(kept)
        self.doubts = self.core.doubts
        self.is_up = False

    def restart(self, kept: int = 0) -> None:
        """Crash the server and start it again."""
        self.crash(kept)
        self.start()

    def forget(self, index: int) -> None:
        """Simulate a detected loss of the durable entries after ``index``."""
        self.crash()
        del self.disk.entries_held[index - self.disk.base_index :]
        self.disk.committed = min(self.disk.committed, index)
        self.losses += 1
        self.doubts = True

    # --- inputs and outputs

    def hear(self, message: PeerMessage) -> list[PeerMessage]:
        """Deliver a message and return the messages that the server sends in response."""
        self.member.receive(message)
        return self.say()

    def say(self) -> list[PeerMessage]:
        """Drain and return the outbox."""
        self.member.work()
        if self.syncs:
            self.sync()
        said, self.member.outbox = self.member.outbox, []
        return said

    def sync(self) -> None:
        """Make all writes durable."""
        while self.member.needs_sync:
            self.disk.sync()
            self.member.synced()

    def propose(self, *commands: str) -> int:
        """Propose the commands and return the index of the last."""
        return [self.member.propose(command.encode()) for command in commands][-1]

    def change(self, *steps: MemberStep, transition: Transition = Transition.AUTO) -> int:
        """Propose a membership change; without steps, leave the joint configuration."""
        return self.member.change(Change(steps, transition))

    def read(self, name: str) -> None:
        """Start a read; ``name`` appears in ``answers`` when it can be served."""
        self.member.read(name.encode())

    @property
    def answers(self) -> list[str]:
        """The names of the reads that can be served."""
        return [read.context.decode() for read in self.member.answers]

    # --- state

    @property
    def leads(self) -> bool:
        """Whether the server believes it is the leader."""
        return self.core.role is Role.LEADER

    @property
    def terms(self) -> str:
        """The log as a string of entry terms."""
        log = self.core.log
        return "".join([str(log.term(index)) for index in range(log.first_index, log.last_index + 1)])

    @property
    def committed(self) -> int:
        """The commit index."""
        return self.core.log.committed

    # --- as a state machine

    def apply(self, entries: Sequence[Entry], configuration: Configuration) -> None:
        self.applied += [entry.payload.decode() for entry in entries if entry.kind is EntryKind.COMMAND]

    def restore(self, snapshot: Snapshot) -> None:
        self.saved = snapshot
        self.applied = msgspec.msgpack.decode(snapshot.data, type=list[str])
        self.disk.reset(snapshot.index, snapshot.term)

    def compact(self) -> None:
        """Replace the applied entries with a snapshot."""
        log = self.core.log
        index, term = log.applied, log.term(log.applied)
        assert term is not None
        self.saved = Snapshot(index, term, self.core.configuration, msgspec.msgpack.encode(self.applied))
        log.compact(index)
        self.disk.compact(index, term)

    # --- as an EntryStore

    def entries(self, first: int, last: int, size: int) -> Sequence[Entry]:
        return self.disk.entries(first, last, size)

    def term(self, index: int) -> int:
        return self.disk.term(index)

    def snapshot(self) -> Snapshot:
        return self.saved


class Group:
    """A set of servers and the network between them."""

    def __init__(self, logs: int | Sequence[str] = 3, term: int = 0, **settings: Any) -> None:
        """Create servers from their logs, or a number of empty ones; ``settings`` are passed to ``Config``."""
        logs = [""] * logs if isinstance(logs, int) else logs
        self.config = Config(**settings)
        self.begins = Configuration(tuple(range(1, len(logs) + 1)))
        self.servers = {id: Server(id, self.begins, self.config, log, term) for id, log in enumerate(logs, 1)}
        self.mail: list[PeerMessage] = []
        """The messages in flight, oldest first."""
        self.cut: set[tuple[int, int]] = set()
        """The (sender, receiver) links that drop all messages."""

    def __getitem__(self, id: int) -> Server:
        return self.servers[id]

    def join(self, id: int) -> None:
        """Start a new server with an empty disk."""
        self.servers[id] = Server(id, self.begins, self.config)

    @property
    def leaders(self) -> list[int]:
        """The servers that believe they are the leader."""
        return [id for id, server in self.servers.items() if server.is_up and server.leads]

    # --- the network

    def cut_off(self, *ids: int) -> None:
        """Partition these servers from the others."""
        for id in ids:
            for other in self.servers:
                if other not in ids:
                    self.cut |= {(id, other), (other, id)}

    def heal(self) -> None:
        """Remove all partitions."""
        self.cut.clear()

    def collect(self) -> list[PeerMessage]:
        """Drain the outboxes and return all messages in flight."""
        for server in self.servers.values():
            if server.is_up:
                self.mail += server.say()
        return self.mail

    def deliver(self, kind: Any = object, to: int = 0) -> list[PeerMessage]:
        """Deliver and return the messages that match ``kind`` and ``to``, leaving their replies undelivered."""
        mail = self.collect()
        chosen = [message for message in mail if isinstance(message, kind) and to in (0, message.to)]
        self.mail = [message for message in mail if message not in chosen]
        for message in chosen:
            server = self.servers.get(message.to)
            if server is not None and server.is_up and (message.sender, message.to) not in self.cut:
                self.mail += server.hear(decode(encode(message)))
        return chosen

    def lose(self, kind: Any = object, to: int = 0) -> None:
        """Drop the messages that match ``kind`` and ``to``."""
        self.mail = [m for m in self.collect() if not (isinstance(m, kind) and to in (0, m.to))]

    def settle(self) -> None:
        """Deliver messages and their replies until none are left."""
        while self.deliver():
            pass

    # --- time and elections

    def wait(self, ticks: int) -> None:
        """Advance the clock of every server."""
        for _ in range(ticks):
            for server in self.servers.values():
                if server.is_up:
                    server.member.tick()
            self.settle()

    def elect(self, id: int, *, settle: bool = True) -> None:
        """Elect server ``id``, after making the servers it can reach forget the old leader.

        Without ``settle``, the new leader's first messages stay undelivered.
        """
        for other, server in self.servers.items():
            if not {(id, other), (other, id)} & self.cut:
                server.core.forget_leader()
        self[id].core.campaign()
        while not self[id].leads:
            assert self.deliver() or self[id].leads, f"server {id} was not elected"
        if settle:
            self.settle()


def leased_group() -> Group:
    """Return a group led by server 1, with a lease of ten ticks."""
    group = Group(3, lease_reads=True, lease_ticks=10, election_ticks=15, heartbeat_ticks=5)
    group.wait(15)  # a starting server refuses votes, since it may have granted a lease
    group.elect(1)
    return group


def entries(log: str) -> tuple[Entry, ...]:
    """Build entries from a string of terms; entries with the same index and term are identical."""
    return tuple(
        Entry(index, int(term), EntryKind.COMMAND, f"{index} of {term}".encode()) for index, term in enumerate(log, 1)
    )


def append(sender: int, to: int, term: int, log: str, after: int, committed: int = 0) -> AppendEntries:
    """Build the AppendEntries that a leader with this log sends for the entries following ``after``."""
    previous_term = int(log[after - 1]) if after else 0
    return AppendEntries(sender, to, term, after, previous_term, committed, entries(log)[after:])


def voter(id: int) -> MemberStep:
    return MemberStep(Operation.ADD_VOTER, id)


def learner(id: int) -> MemberStep:
    return MemberStep(Operation.ADD_LEARNER, id)


def removed(id: int) -> MemberStep:
    return MemberStep(Operation.REMOVE, id)
