"""Runs one scenario on a simulated cluster, in three phases.

safety      Faults are injected while clients read and write. The invariants are checked after every event.
liveness    Only a majority is healed. Every client must then make progress within a deadline.
agreement   All nodes are healed. Their states must converge, and the client history must be linearizable.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from itertools import pairwise
from typing import Final

import msgspec

from memoradb.consensus.raft.events import Event
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import FORMAT, OLDEST_FORMAT
from memoradb.consensus.raft.ready import Role
from memoradb.core.errors import ConsensusError

from ..histories import Log, Operation, check_linearizable
from .clients import KEYS, Client
from .faults import KINDS, Fault
from .host import Command, Host
from .invariants import Invariants, Violation
from .memory_host import MemoryHost
from .network import Network
from .node import Node
from .operator import Operator
from .pair import faults as pair_faults
from .pair.host import StorageHost
from .pair.ledger import Ledger
from .pair.operator import CommandOperator
from .recorder import Recorder
from .scenario import Scenario
from .schedule import MILLISECOND, SECOND, Schedule

REST: Final = 100 * MILLISECOND
"""Interval of periodic maintenance on the nodes, in microseconds."""
STRANGERS: Final = 1 << 20
"""The first client id used by ``write_once``."""
PATIENCE: Final = 30 * SECOND
"""Deadline for progress after healing, in microseconds."""


class Cluster:
    """One simulated Raft group with its network, clients and operator."""

    def __init__(self, scenario: Scenario, recorder: Recorder | None = None) -> None:
        self.scenario = scenario
        self.schedule = Schedule()
        self.marks: Counter[str] = Counter()
        """Occurrences of each Raft event."""
        self._recorder = recorder
        if recorder is not None:
            recorder.now = lambda: self.schedule.now
        witness = None if recorder is None else recorder.witness
        self.network = Network(scenario.seed, self.schedule, scenario.weather, witness)
        begins = Configuration(tuple(range(1, scenario.size + 1)))
        self.watch = Invariants(self.network.nodes, begins)
        self.ledger = Ledger(self.watch)
        self.history: list[Operation] = []
        """The operations that clients observed."""
        self.undecided = 0
        """Nonzero if the linearizability check ran out of budget."""
        self.requests = 0
        self.is_ending = False
        self.nodes = self.network.nodes
        self.faults: dict[str, int] = {}
        """The number of injected faults of each kind."""
        self._gone: set[int] = set()
        """The ids of nodes that lost their disks."""
        self._forgetful: set[int] = set()
        """The ids of nodes that may not have recovered from disk damage yet."""
        for id in begins.voters:
            self._add(id, begins)
        for id in range(scenario.size + 1, scenario.size + 3):
            self._add(id, None)
        self.operator = (CommandOperator if scenario.managed else Operator)(self, begins.voters)
        self.schedule.after(REST, self._rest)
        for fault in scenario.faults:
            self.schedule.after(fault.at, self._begin, fault)
        self.clients = [Client(id, scenario.seed, self, scenario.pause_us) for id in range(1, scenario.clients + 1)]

    def _add(self, id: int, begins: Configuration | None) -> None:
        scenario = self.scenario
        host: Host = StorageHost(self, id, begins) if scenario.storage else MemoryHost(begins, scenario.compact)
        observer = self._mark if self._recorder is None else self._recorder.observer(id, self._mark)
        schedule, network, watch = self.schedule, self.network, self.watch
        node = self.nodes[id] = Node(id, scenario.seed, scenario.config, host, schedule, network, watch, observer)
        node.format = OLDEST_FORMAT if id <= scenario.older else FORMAT
        node.start()

    def _mark(self, event: Event, *_: object) -> None:
        self.marks[event.name] += 1
        if event is Event.LEADS:
            # The old leader may not have stepped down yet. Read from both to catch stale reads.
            for moment in (REST // 50, REST // 5, REST):
                self.schedule.after(moment, self._look_around)

    def _look_around(self, _: None) -> None:
        for node in self.reachable:
            if node.member.core.role is Role.LEADER and not node.is_paused:
                self.requests += 1
                key, now = self.requests % KEYS, self.schedule.now
                node.read(key, partial(self._looked, Operation(-self.requests, "read", key, invoked=now)))

    def _looked(self, asked: Operation, found: list[int]) -> None:
        self.history.append(msgspec.structs.replace(asked, result=tuple(found), returned=self.schedule.now))

    def write_once(self, node: Node, count: int) -> None:
        """Send ``count`` concurrent writes to a node, each from a new client that never retries."""
        now, history = self.schedule.now, self.history
        for _ in range(count):
            self.requests += 1
            client = STRANGERS + self.requests
            asked = Operation(client, "append", client % KEYS, client, invoked=now, returned=now, outcome="unknown")
            place = len(history)

            def done(index: int, place: int = place, asked: Operation = asked) -> None:
                history[place] = msgspec.structs.replace(
                    asked, outcome="ok", position=index, returned=self.schedule.now
                )

            history.append(asked)
            with suppress(ConsensusError):
                node.write(Command(client, 1, client % KEYS, client), done)

    def note(self, node: int, what: object) -> None:
        """Record an event of a node, if this run is recorded."""
        if self._recorder is not None:
            self._recorder.note(node, str(what))

    @property
    def events(self) -> int:
        """The total number of delivered messages, fired timers, disk completions and client requests."""
        return self.requests + sum(node.events for node in self.nodes.values())

    @property
    def reachable(self) -> list[Node]:
        """The nodes that are up."""
        return [node for node in self.nodes.values() if node.is_up]

    @property
    def leader(self) -> Node | None:
        """The running, unpaused leader with the highest term, if any."""
        found = [node for node in self.reachable if node.member.core.role is Role.LEADER and not node.is_paused]
        return max(found, key=lambda node: node.member.core.term, default=None)

    def _rest(self, _: None) -> None:
        self.network.rest()
        for node in self.nodes.values():
            node.rest()
        self.schedule.after(REST, self._rest)

    # --- faults

    def _begin(self, fault: Fault) -> None:
        self.note(0, f"fault: {fault}")
        end = (KINDS | pair_faults.KINDS)[fault.kind](self, fault)
        self.faults[fault.kind] = self.faults.get(fault.kind, 0) + 1
        if end is not None:
            self.schedule.after(fault.length, lambda _: end())

    def stop(self, id: int, luck: float) -> None:
        """Crash a node if it is up. See ``Host.crash`` for ``luck``."""
        if self.nodes[id].is_up:
            self.note(id, "STOPS")
            self.nodes[id].stop(luck)

    def fall(self, id: int, length: int) -> None:
        """Crash a node and restart it after ``length`` microseconds."""
        if self.nodes[id].is_up:
            self.stop(id, self.nodes[id].chance(100) / 100)
            self.schedule.after(length, lambda _: self.start(id))

    def start(self, id: int) -> None:
        """Restart a stopped node, unless its disk is lost."""
        node = self.nodes[id]
        if not node.is_up and id not in self._gone:
            self.note(id, "STARTS")
            node.start()

    def can_lose(self, id: int) -> bool:
        """Return whether the group survives a loss of data on this node's disk.

        In every voter set that may be in effect, a majority must stay intact, so that any election quorum includes a
        holder of each committed entry.
        """
        newest = max((node for node in self.nodes.values() if node.life), key=lambda node: node.member.core.log.applied)
        members = (newest, *(self.nodes[member] for member in newest.member.core.configuration.members))
        if not self.operator.is_predictable:
            return False  # the possible configurations cannot be determined
        known = {configuration for node in members for configuration in _believable(node)}
        halves = {half for configuration in known for half in (configuration.voters, configuration.outgoing)}
        halves.add(self.operator.next.voters)
        return id not in self._gone and all(self.has_whole_majority(voters, but=id) for voters in halves)

    def has_whole_majority(self, voters: tuple[int, ...], but: int = 0) -> bool:
        """Return whether the intact voters other than ``but`` form a majority."""
        return not voters or len([v for v in voters if v != but and self._is_whole(v)]) > len(voters) // 2

    def _is_whole(self, id: int) -> bool:
        """Return whether a node still has everything that it acknowledged."""
        node = self.nodes[id]
        if id in self._forgetful and node.is_up and not node.host.doubts:
            self._forgetful.discard(id)  # its recovery is recorded on disk
        return id not in self._gone and id not in self._forgetful

    def damage(self, id: int, luck: float) -> None:
        """Shut a node down cleanly and corrupt its disk."""
        self.stop(id, 1.0)
        if self.nodes[id].host.damage(luck):
            self._forgetful.add(id)

    def want(self, voters: tuple[int, ...], level: float) -> None:
        """Start a membership change to these voters, skipping nodes whose disks are lost."""
        self.operator.want(tuple(id for id in voters if id not in self._gone), level)

    def lose(self, id: int) -> None:
        """Stop a node permanently, as if its disk were destroyed."""
        self.stop(id, 0.0)
        self._gone.add(id)

    def replace(self, id: int) -> None:
        """Add a new node, and make it a voter in place of one whose disk is lost."""
        new = max(self.nodes) + 1
        self._add(new, None)
        self.operator.want((*(v for v in self.operator.wanted if v != id), new))

    # --- the run

    def run(self) -> None:
        """Run the safety, liveness and agreement phases.

        Raises:
            Violation: a check failed.
        """
        self.schedule.run(self.scenario.length)
        self._check_liveness()
        self._check_agreement()

    def _majority(self, chosen: list[int]) -> list[int]:
        """Extend ``chosen`` by just enough intact nodes to elect a leader.

        Nodes may have different configurations, and each needs a majority in its own.
        """
        chosen = list(chosen)
        known = [self.nodes[id].member.core.configuration for id in chosen]
        while known:
            configuration = known.pop()
            for voters in (configuration.voters, configuration.outgoing):
                able = [id for id in voters if self._is_whole(id)]
                able.sort(key=lambda id: (id not in chosen, id))
                for id in able[: len(voters) // 2 + 1]:
                    if id not in chosen:
                        chosen.append(id)
                        known.append(self.nodes[id].member.core.configuration)
        return chosen

    def _heal(self, ids: list[int]) -> None:
        """Start these nodes, clear their faults, and repair the links between them."""
        self.network.heal(ids)
        for id in ids:
            self.nodes[id].heal()
            self.start(id)

    def _check_liveness(self) -> None:
        """Heal a majority, and check that every client completes a new request in time."""
        began = self.schedule.now
        able = [node for node in self.nodes.values() if node.id not in self._gone]
        newest = max(able, key=lambda node: node.member.core.log.applied)
        chosen = self._majority([newest.id])
        self._heal(chosen)
        rest = [id for id in self.nodes if id not in chosen]
        for id in rest[: self.scenario.seed % 3]:
            self.stop(id, 1.0)
        if rest and self.leader is not None:
            self.leader.transfer(rest[0])  # a transfer that may never complete
        while not all(client.answered > began for client in self.clients):
            if self.schedule.now - began > PATIENCE:
                raise Violation(f"A healed majority did nothing for {PATIENCE // SECOND} s.")
            self.schedule.run(self.schedule.now + REST)
            # A membership change in progress may alter which nodes form a majority.
            needed = self._majority(chosen)
            if len(needed) > len(chosen):
                chosen = needed
                self._heal(chosen)

    def _check_agreement(self) -> None:
        """Heal all nodes, stop new requests, and check that the members converge in time."""
        self.is_ending = True
        self._heal([id for id in self.nodes if id not in self._gone])
        began = self.schedule.now
        while not self._agrees():
            if self.schedule.now - began > PATIENCE:
                raise Violation(f"After {PATIENCE // SECOND} s without a fault the members have not all caught up.")
            self.schedule.run(self.schedule.now + REST)
        self._check_history()

    def _agrees(self) -> bool:
        leader = self.leader
        if leader is None or any(client.is_waiting for client in self.clients):
            return False
        core = leader.member.core
        if core.configuration.is_joint or core.log.applied != core.log.last_index:
            return False
        members = [self.nodes[id] for id in core.configuration.members if id not in self._gone]
        if any({node.member.core.log.applied, node.host.applied} != {core.log.applied} for node in members):
            return False
        hashes = {node.host.state_hash() for node in members}
        if len(hashes) > 1:
            raise Violation(f"The members have different states after entry {core.log.applied}.")
        return True

    def _check_history(self) -> None:
        """Check that the client history is linearizable and that no acknowledged write is lost."""
        leader = self.leader
        assert leader is not None
        now = self.schedule.now
        # A final read of each key verifies that every acknowledged write is present exactly once.
        last = [
            Operation(0, "read", key, result=tuple(leader.host.values(key)), invoked=now + key, returned=now + key)
            for key in range(KEYS)
        ]
        verdict = check_linearizable([*self.history, *last], Log())
        if verdict.answer == "invalid":
            raise Violation(f"Clients saw what cannot be explained. {verdict.anomalies[0].explanation}")
        self.undecided += verdict.answer == "undecided"


def _believable(node: Node) -> Iterator[Configuration]:
    """Yield the configurations that a node may use, given that a restart can lower its commit index."""
    core = node.member.core
    yield core.configuration
    for (_, before), (index, _) in pairwise(node.watch.configurations):
        if node.host.remembered < index <= core.log.committed:
            yield before
