"""A test group of replicas on in-memory disks. Messages are delivered only by ``settle``."""

from __future__ import annotations

from concurrent.futures import Future
from itertools import count as numbers
from typing import Any, Final

from memoradb.cluster.founding import found
from memoradb.cluster.jobs import Lane
from memoradb.cluster.replica import Replica
from memoradb.cluster.roster import Membership
from memoradb.cluster.voter import Voter
from memoradb.consensus.codec import PeerMessage, decode, encode
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.membership import Change, Configuration
from memoradb.consensus.transfer import PastEntries
from memoradb.core.clock import ManualClock
from memoradb.core.columnar.columns import lift
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.origin import Origin
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Element, GraphWriter
from tests.consensus.cores import learner

PATH: Final = "/db"
GRAPH: Final = "6d656d6f-7261-4000-8000-000000000001"


class Pair:
    """A member's voter and engine."""

    def __init__(self, group: Replicas, id: int) -> None:
        self.group, self.id = group, id
        self.sessions = numbers(1)
        self.is_stalled = False
        """Whether the engine neither hears nor speaks."""
        self.slow: set[Lane] = set()
        """Lanes whose jobs wait."""
        self.voter = self._voter()
        self.start_engine()

    def _voter(self) -> Voter:
        group, id = self.group, self.id
        return Voter(group.disks[id], PATH, id, GRAPH, group.config, group.clock, lambda n: int((1 - id / 10) * n))

    def start_voter(self) -> None:
        """Replace the voter, as after a kill."""
        self.voter = self._voter()
        self.replica.connect(next(self.sessions))

    def start_engine(self, clock: Any = None, **options: Any) -> None:
        """Replace the engine, as after a kill. The new one hears what was meant for the old one."""
        self.replica = Replica(self.group.disks[self.id], PATH, self.id, GRAPH, clock or self.group.clock, **options)
        self.engine = self.replica.engine
        self.replica.connect(next(self.sessions))

    def turn(self) -> list[PeerMessage]:
        """Work until there is nothing left to do, and return the messages for other members."""
        voter, is_busy = self.voter, True
        while is_busy:
            if not self.is_stalled:
                voter.hear(self.replica.take())
            voter.work()
            jobs = [job for job in voter.jobs if job.lane not in self.slow]
            is_busy = bool(jobs)
            for job in jobs:
                voter.jobs.remove(job)
                job.run()
                voter.done(job)
            if voter.words and not self.is_stalled:
                said, voter.words, is_busy = voter.words, [], True
                self.replica.hear(said)
        mail, voter.outbox = voter.outbox, []
        return mail

    def write(self, work: Any, origin: Origin | None = None) -> Future[int]:
        """Submit ``work`` as one transaction, and return its outcome."""
        with self.engine.begin(exclusive=True, origin=origin) as transaction:
            work(transaction.view)
            return self.replica.outcome(self.engine.pipeline.submit(transaction).position)


class Replicas:
    """Members of one group, numbered from 1 on."""

    def __init__(self, count: int = 3, disk: MemoryVfs | None = None, **settings: Any) -> None:
        """``disk`` is that of a single founder. ``settings`` are those of ``Config``."""
        self.config = Config(**settings)
        self.clock = ManualClock()
        self.disks = {id: disk or MemoryVfs(id) for id in range(1, count + 1)}
        self.up: dict[int, Pair] = {}
        self.cut: set[int] = set()
        """Members that are partitioned from all others."""
        self.network: Any = list
        """Turns the messages that were sent into those that arrive."""
        for id, vfs in self.disks.items():
            found(vfs, PATH, GRAPH, Membership(Configuration(tuple(self.disks))))
            self.start(id)

    def __getitem__(self, id: int) -> Pair:
        return self.up[id]

    # --- lifecycle

    def start(self, id: int) -> Pair:
        """Start a member from its disk, or with an empty one."""
        self.disks.setdefault(id, MemoryVfs(id))
        self.up[id] = Pair(self, id)
        self[id].turn()
        return self[id]

    def stop(self, id: int) -> None:
        """Simulate a power loss, which may discard unsynced data."""
        self.up.pop(id, None)
        self.disks[id] = self.disks[id].crash()

    def restart(self, id: int) -> Pair:
        """Stop a member and start it again."""
        self.stop(id)
        return self.start(id)

    # --- the network, the disks, and time

    def deliver(self) -> None:
        """Deliver messages until none remain."""
        while mail := [message for pair in self.up.values() for message in pair.turn()]:
            for message in self.network(mail):
                if message.to in self.up and not {message.sender, message.to} & self.cut:
                    self[message.to].voter.receive(decode(encode(message)))

    def settle(self) -> None:
        """Deliver messages, and have the followers apply what they are gathering."""
        self.deliver()
        for pair in self.up.values():
            pair.voter._notices.sift((), pair.voter.outbox, may_delay=False)
        self.deliver()
        for pair in self.up.values():
            pair.replica.reach(pair.voter.core.log.applied)
        self.deliver()

    def wait(self, ticks: int) -> None:
        """Advance every member's clock."""
        for _ in range(ticks):
            self.clock.advance(10_000_000)
            for pair in self.up.values():
                pair.voter.tick()
            self.deliver()
        self.settle()

    def leaders(self) -> list[int]:
        """Return the reachable members whose voters lead."""
        return [id for id, pair in self.up.items() if pair.voter.leads and id not in self.cut]

    def elect(self, id: int) -> Pair:
        """Make a member the leader, by leadership transfer or by election."""
        if leaders := self.leaders():
            self[leaders[0]].voter.transfer(id)
        else:
            for other in self.up.keys() - self.cut:
                self[other].voter.core.forget_leader()
            self[id].voter.core.campaign()
        self.settle()
        assert self[id].voter.leads
        return self[id]

    # --- the graph

    def write(self, id: int, *values: int, settle: bool = True) -> Future[int]:
        """Create one node per value, each in its own transaction, and return the last one's outcome."""
        outcomes = [self[id].write(adding(value)) for value in values]
        if settle:
            self.settle()
        return outcomes[-1]

    def states(self) -> set[bytes]:
        """Return the distinct hashes of the members' visible states."""
        return {replica.engine.snapshot().state_hash() for replica in self.up.values()}


def adding(value: int) -> Any:
    """Return a transaction function that creates a node with this value."""

    def work(view: GraphWriter) -> None:
        view.create_nodes(1, ["Value"], {"value": lift([value])})

    return work


def values(found: Pair | Snapshot) -> list[int]:
    """Return the node values visible to a reader."""
    view = found.engine.snapshot() if isinstance(found, Pair) else found
    slots = slots_of(view.nodes_with_label("Value"))
    return view.property(Element.NODE, slots, "value").values() if len(slots) else []


def without_history(mail):
    return [message for message in mail if not isinstance(message, PastEntries)]


def joined(before: int = 20) -> Replicas:
    """Found a group on a single database, and let member 2 join without history."""
    disk = MemoryVfs()
    engine = Engine.open(PATH, vfs=disk, new_uuid=lambda: GRAPH, background=False)
    for value in range(before):
        with engine.begin(exclusive=True) as transaction:
            adding(value)(transaction.view)
            engine.pipeline.commit(transaction)
    engine.close()
    group = Replicas(1, disk)
    group.network = without_history
    group.elect(1).voter.change(Change((learner(2),)))
    group.start(2)
    group.wait(20)
    group.write(1, 100)
    assert group[2].engine.history.horizon
    group.network = list
    return group


def grown(**settings: int) -> Replicas:
    """A group with checkpoints, and some log after them."""
    group = Replicas(**settings)
    group.elect(1)
    for first in (0, 10, 20):
        group.write(1, *range(first, first + 10))
        for replica in group.up.values():
            replica.engine.checkpoint()
    group.write(1, 30, 31)
    group.wait(5)
    return group


def damage(group: Replicas, id: int, *kinds: str, part: float = 0.5) -> None:
    """Stop a member and corrupt a bit in each file whose path starts with one of ``kinds``."""
    group.stop(id)
    disk = group.disks[id]
    found = [path for path in disk.files() if path.removeprefix(f"{PATH}/").startswith(kinds)]
    assert len(found) >= len(kinds)
    for path in found:
        data = bytearray(disk.files()[path])
        data[int(part * len(data.rstrip(b"\0")))] ^= 0x10
        disk.overwrite(path, bytes(data))


def left_behind(**settings: int) -> Replicas:
    """Build a group whose member 3 needs a checkpoint, because the others have compacted their logs."""
    group = grown(**settings)
    group.cut = {3}
    for value in (40, 50):
        group.write(1, value)
        group.wait(5)
        group[1].engine.checkpoint()
        group[2].engine.checkpoint()
    group.write(1, 60)
    return group
