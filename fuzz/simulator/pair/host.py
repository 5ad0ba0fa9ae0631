"""A host with the real voter and engine, on a disk in memory that loses, tears and damages what a disk may."""

from __future__ import annotations

import random
from collections import deque
from collections.abc import Callable
from functools import partial
from itertools import chain, count
from typing import TYPE_CHECKING, Final

from memoradb.cluster.engine_messages import Apply, Hello, Ping, Pong, Word
from memoradb.cluster.founding import found
from memoradb.cluster.jobs import Job, Lane
from memoradb.cluster.management.status import Condition
from memoradb.cluster.replica import PROGRESS_NS, Replica
from memoradb.cluster.roster import Contact, Listing, Membership, Roster
from memoradb.cluster.voter import Voter
from memoradb.cluster.voting.feed import BEHIND_TICKS
from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.member import Member
from memoradb.consensus.raft.core import NEVER
from memoradb.consensus.raft.membership import Change, Configuration
from memoradb.consensus.raft.messages import FORMAT, OLDEST_FORMAT
from memoradb.consensus.raft.ready import Role
from memoradb.core.errors import DiskFull, StorageError
from memoradb.core.rng import SeededRandom
from memoradb.storage.disk.vfs_memory import Crashed, Faults, MemoryVfs

from ..host import Command, Seen, Written
from ..invariants import Violation
from ..schedule import MILLISECOND
from .engine import EngineProcess
from .pipe import Pipe

if TYPE_CHECKING:
    from ..cluster import Cluster
    from ..node import Node

PATH: Final = "/db"
GRAPH: Final = "6d656d6f-7261-4000-8000-000000000001"
LINK_US: Final = 400
"""The longest delay of a healthy link between voter and engine, in microseconds."""
HANG: Final = 50 * MILLISECOND
"""Time between checks whether a hanging disk is back."""
REBOOT: Final = 50 * MILLISECOND
"""Time until a node is back after an outage."""


class StorageHost:
    """Drives a voter and its jobs. The node counts as up while the voter runs; the engine has a life of its own."""

    member: Member

    def __init__(self, cluster: Cluster, id: int, begins: Configuration | None) -> None:
        """Found a group with the configuration ``begins``, or leave the disk empty to join one."""
        scenario, seed = cluster.scenario, cluster.scenario.seed * 100 + id
        self._cluster = cluster
        self._choice = random.Random(seed)
        self._sessions = count(1)
        self.vfs = MemoryVfs(seed)
        self.engine: EngineProcess | None = None
        self._was_damaged = False
        self.link_us = LINK_US
        self.is_stalled = False
        """Whether the engine's process is suspended."""
        self.apply_us: dict[int, int] = {}
        """By their indexes, the time that long entries take to apply. The engine reports its progress meanwhile."""
        self._applying: EngineProcess | None = None
        """The engine, while it is inside such an entry."""
        self.is_disk_hanging = False
        """Whether the voter's disk work waits."""
        self._to_engine = Pipe(cluster.schedule, self._engine_runs, self._engine_hears)
        self._to_voter = Pipe(cluster.schedule, self._voter_runs, lambda said: self.node.turn(self._voter_hears, said))
        if begins is not None:
            listings = {number: Listing(ticket=str(number)) for number in begins.voters}
            roster = Roster(listings, scenario.size + 1, OLDEST_FORMAT if scenario.older else FORMAT)
            found(self.vfs, PATH, GRAPH, Membership(begins, roster if scenario.managed else Roster()))

    # --- the machine

    @property
    def doubts(self) -> bool:
        return self.voter.log.doubts

    def start(self, node: Node) -> bool:
        self.node = node
        try:
            self.voter = Voter(self.vfs, PATH, node.id, GRAPH, node.config, node, node.chance, node.observer)
        except DiskFull:
            return False
        except Crashed:
            self._reboot()
            return False
        self.voter.management.condition = Condition(Contact(format=node.format))
        self.member = self.voter.member
        self.remembered = self.member.core.log.applied
        self._lanes: dict[Lane, deque[Job]] = {lane: deque() for lane in Lane}
        self._behind_from = 0
        """The tick from which the voter has reason to think that its engine is behind."""
        self._to_engine.clear()
        self._to_voter.clear()
        self._connect()
        return True

    def crash(self, luck: float) -> None:
        if luck == 1:
            self.vfs.faults = Faults()
            self.voter.close()
        self._continue_on(self.vfs.crash())

    def _continue_on(self, vfs: MemoryVfs) -> None:
        vfs.faults.capacity_bytes = self.vfs.faults.capacity_bytes
        self.engine, self.vfs = None, vfs

    def _reboot(self) -> None:
        """End both processes in the middle of disk work, by a power failure or by a kill."""
        ending = self._choice.choice((self.vfs.crash, self.vfs.restart))
        self._cluster.note(self.node.id, f"OUTAGE: {ending.__name__} before {self.vfs.history[-1]}")
        self.node.is_up = False
        self._continue_on(ending())
        self._cluster.schedule.after(REBOOT, self._cluster.start, self.node.id)

    def damage(self, luck: float) -> bool:
        files = [(path, data) for path, data in self.vfs.files().items() if data.strip(b"\0")]
        if not files:
            return False
        path, data = self._choice.choice(files)
        changed = bytearray(data)
        written = len(data.rstrip(b"\0"))
        changed[int(luck * written)] ^= 1 << self._choice.randrange(8)
        self.vfs.overwrite(path, bytes(changed))
        self._was_damaged = True
        self._cluster.note(self.node.id, f"DAMAGE in {path}")
        return True

    def heal(self) -> None:
        self.link_us, self.is_stalled, self.is_disk_hanging = LINK_US, False, False
        self.vfs.faults = Faults()
        self.start_engine()

    def rest(self) -> None:
        if self._cluster.scenario.managed:
            self._cluster.ledger.listed(self.voter.membership, self._cluster.nodes)
        self._to_voter.flush()
        self._to_engine.flush()
        self.in_engine(EngineProcess.rest)

    # --- the voter

    def _voter_runs(self) -> bool:
        return self.node.is_up and not self.node.is_paused

    def kill_voter(self) -> None:
        """End the voter's process. Its unsynced writes stay visible, and its last words still arrive."""
        if self.node.is_up:
            self._cluster.note(self.node.id, "VOTER DIES")
            self.node.is_up = False
            self._send(self._to_engine, [])

    @property
    def ticks_left(self) -> int:
        return self.voter.ticks_left

    def tick(self, count: int) -> None:
        self.voter.tick(count)

    def receive(self, message: PeerMessage) -> None:
        self.voter.receive(message)

    def change(self, change: Change) -> None:
        self.voter.change(change)

    def transfer(self, to: int) -> None:
        self.voter.transfer(to)

    def _voter_hears(self, said: list[Word]) -> None:
        self.node.events += 1
        if not said:
            self._behind_from = 0
            self.voter.engine_gone()
        elif any(isinstance(word, Hello | Pong) for word in said):
            self._behind_from = NEVER
        self.voter.hear(said)

    def work(self) -> list[PeerMessage]:
        voter, core = self.voter, self.member.core
        is_early = core.role is Role.FOLLOWER and core.election_elapsed < 2 * core.config.election_ticks
        voter.work()
        if is_early and core.role is not Role.FOLLOWER and core.clock >= self._behind_from and core.followers:
            raise Violation(f"Node {core.id} stands for election ahead of others, although its engine is behind.")
        if core.losses and not self._was_damaged:
            raise Violation(f"Node {core.id} has lost data, although its disk kept all that was synced.")
        while voter.jobs:
            lane = self._lanes[voter.jobs[0].lane]
            lane.append(voter.jobs.pop(0))
            if len(lane) == 1:
                self._plan(lane)
        outbox, voter.outbox = voter.outbox, []
        return outbox

    def _plan(self, lane: deque[Job]) -> None:
        self.node.later(self.node.sync_us, partial(self._run_job, lane))

    def _run_job(self, lane: deque[Job]) -> None:
        if self.is_disk_hanging:
            self.node.later(HANG, partial(self._run_job, lane))
            return
        job, log, faults = lane.popleft(), self.voter.log, self.vfs.faults
        if lane:
            self._plan(lane)
        appended, committed = log.appended, log.group().committed
        fails = faults.fail_syncs = self.node.fails_to_sync and job.lane is Lane.LOG
        job.run()
        faults.fail_syncs = False
        try:
            self.voter.done(job)
        except Crashed:
            self._reboot()
        except StorageError:
            if not fails:
                raise
            self.node.fails_to_sync = False
            self.kill_voter()
        if log.durable > appended:
            self.remembered = committed
        if job.lane is Lane.FILES and self._choice.random() < 0.1:
            self.in_engine(EngineProcess.checkpoint)  # while the voter works on checkpoint files

    def reply(self) -> None:
        self._cluster.ledger.follow(self.node.schedule.now)
        if said := self.voter.words:
            self.voter.words = []
            if Ping() in said:
                self._behind_from = min(self._behind_from, self.member.core.clock + BEHIND_TICKS)
            self._send(self._to_engine, said)

    def _send(self, pipe: Pipe, said: list[Word]) -> None:
        """Send words to the other process. An empty batch stands for the end of the connection."""
        for word in said:
            self._cluster.note(self.node.id, word)
        pipe.send(said, self._choice.randrange(self.link_us))

    # --- the engine

    def _engine_runs(self) -> bool:
        return self._engine_lives() and self._applying is not self.engine

    def _engine_lives(self) -> bool:
        return self.engine is not None and not (self.is_stalled or self.node.is_paused)

    def kill_engine(self) -> None:
        """End the engine's process. If the voter lives on, the next engine hears what was meant for this one."""
        if self.engine is not None:
            self._cluster.note(self.node.id, "ENGINE DIES")
            self.engine = None
            self._send(self._to_voter, [])

    def start_engine(self) -> None:
        """Give a running voter a new engine, if it has none."""
        if self.engine is None and self.node.is_up:
            self._connect()

    def _connect(self) -> None:
        if self.engine is None:
            replica = Replica(self.vfs, PATH, self.node.id, GRAPH, self.node, history=self._cluster.scenario.history)
            replica.engine.pipeline.random = SeededRandom(self.node.id)
            self.engine, self.is_stalled = EngineProcess(self._cluster, replica), False
        self.engine.replica.connect(next(self._sessions))
        self._send(self._to_voter, self.engine.replica.take())

    def in_engine(self, action: Callable[[EngineProcess], object]) -> None:
        """Let the engine act, if it runs."""
        engine = self.engine
        if engine is None or not self._engine_runs():
            return
        try:
            action(engine)
        except Crashed:
            self._reboot()
            return
        engine.reply()
        if said := engine.replica.take():
            self._send(self._to_voter, said)

    def _engine_hears(self, said: list[Word]) -> None:
        self.node.events += 1
        if self.apply_us and (duration_us := self._take_duration(said)):
            self._applying = self.engine
            self._apply_slowly((self.engine, said, duration_us))
            return
        self.in_engine(lambda engine: engine.replica.hear(said) if said else engine.replica.disconnect())

    def _take_duration(self, said: list[Word]) -> int:
        batches = (word.entries for word in said if isinstance(word, Apply))
        return sum(self.apply_us.pop(entry.index, 0) for entry in chain.from_iterable(batches))

    def _apply_slowly(self, state: tuple[EngineProcess | None, list[Word], int]) -> None:
        """Spend a step on long entries. Their words take effect after the last step, and later ones wait for that."""
        engine, said, left_us = state
        if engine is None or engine is not self.engine:
            return
        if left_us <= 0:
            self._applying = None
            self._engine_hears(said)
            self._to_engine.flush()
            return
        step_us = PROGRESS_NS // 1_000
        if self._engine_lives():
            left_us -= step_us
            engine.replica.note_progress()
            if reports := engine.replica.take():
                self._send(self._to_voter, reports)
        self._cluster.schedule.after(step_us, self._apply_slowly, (engine, said, left_us))

    def write(self, command: Command, done: Written) -> None:
        self.in_engine(lambda engine: engine.write(command, done))

    def read(self, key: int, done: Seen) -> None:
        self.in_engine(lambda engine: engine.read(key, done))

    @property
    def applied(self) -> int:
        return 0 if self.engine is None else self.engine.replica.committed

    def values(self, key: int) -> list[int]:
        assert self.engine is not None
        return self.engine.values(key)

    def state_hash(self) -> bytes:
        """Return the hashes of the graph and of the log's audit chain."""
        assert self.engine is not None
        return self.engine.replica.engine.snapshot().state_hash() + self.voter.log.group().state.audit
