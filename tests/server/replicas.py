"""A test group of replicas on in-memory disks. Messages are delivered only by ``settle``."""

from __future__ import annotations

from typing import Any, Final

from memoradb.consensus.codec import PeerMessage, decode, encode
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.ready import Role
from memoradb.core.arrays import slots_of
from memoradb.core.clock import ManualClock
from memoradb.core.columns import lift
from memoradb.server.replica import Replica
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Element, GraphWriter

PATH: Final = "/db"
GRAPH: Final = "6d656d6f-7261-4000-8000-000000000001"


class Replicas:
    """Members of one group, numbered from 1 on."""

    def __init__(self, count: int = 3, **settings: Any) -> None:
        """``settings`` are those of ``Config``."""
        self.config = Config(**settings)
        self.clock = ManualClock()
        self.begins = Configuration(tuple(range(1, count + 1)))
        self.disks = {id: MemoryVfs(id) for id in self.begins.voters}
        self.up: dict[int, Replica] = {}
        for id in self.begins.voters:
            self.start(id)
        self.cut: set[int] = set()
        """Members that are partitioned from all others."""

    def __getitem__(self, id: int) -> Replica:
        return self.up[id]

    # --- lifecycle

    def start(self, id: int) -> Replica:
        """Start a member from its disk."""
        chance = 1 - id / 10
        self.up[id] = Replica(
            self.disks[id],
            PATH,
            id,
            self.config,
            self.clock,
            lambda limit: int(chance * limit),
            GRAPH,
            self.begins,
        )
        return self.up[id]

    def stop(self, id: int) -> None:
        """Simulate a power loss, which may discard unsynced data."""
        self.up.pop(id, None)
        self.disks[id] = self.disks[id].crash()

    def restart(self, id: int) -> Replica:
        """Stop a member and start it again."""
        self.stop(id)
        return self.start(id)

    # --- the network, the disks, and time

    def say(self, id: int) -> list[PeerMessage]:
        """Sync a member's disk and return its outgoing messages."""
        replica = self.up[id]
        member = replica.member
        member.work()
        while member.needs_sync:
            replica.sync()
            member.synced()
        said, member.outbox = member.outbox, []
        return said

    def settle(self) -> None:
        """Deliver messages until none remain."""
        mail = [message for id in list(self.up) for message in self.say(id)]
        while mail:
            for message in mail:
                if message.to in self.up and not {message.sender, message.to} & self.cut:
                    self.up[message.to].member.receive(decode(encode(message)))
            mail = [message for id in list(self.up) for message in self.say(id)]

    def wait(self, ticks: int) -> None:
        """Advance every member's clock."""
        for _ in range(ticks):
            for replica in self.up.values():
                replica.member.tick()
            self.settle()

    def elect(self, id: int) -> Replica:
        """Make a member the leader, by leadership transfer or by election."""
        near = [replica.member.core for other, replica in self.up.items() if other not in self.cut]
        leader = next((core for core in near if core.role is Role.LEADER), None)
        if leader is not None:
            leader.transfer(id)
        else:
            for core in near:
                core.forget_leader()
            self[id].member.core.campaign()
        self.settle()
        assert self[id].member.core.role is Role.LEADER
        return self[id]

    # --- the graph

    def write(self, id: int, *values: int, settle: bool = True) -> int:
        """Create one node per value, each in its own transaction, and return the last position."""
        position = 0
        for value in values:
            _, position = self[id].write(adding(value))
        if settle:
            self.settle()
        return position

    def states(self) -> set[bytes]:
        """Return the distinct hashes of the members' visible states."""
        return {replica.engine.snapshot().state_hash() for replica in self.up.values()}


def adding(value: int) -> Any:
    """Return a transaction function that creates a node with this value."""

    def work(view: GraphWriter) -> None:
        view.create_nodes(1, ["Value"], {"value": lift([value])})

    return work


def values(found: Replica | Snapshot) -> list[int]:
    """Return the node values visible to a reader."""
    view = found.engine.snapshot() if isinstance(found, Replica) else found
    slots = slots_of(view.nodes_with_label("Value"))
    return view.property(Element.NODE, slots, "value").values() if len(slots) else []
