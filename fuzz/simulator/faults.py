"""The faults that the simulator injects. Each has a start and a duration, and can be omitted while shrinking.

Faults that destroy data first consult ``Cluster.can_lose``, because a run beyond Raft's fault tolerance proves nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.events import Event
from memoradb.consensus.raft.membership import Change
from memoradb.consensus.raft.messages import FORMAT, Entry, EntryKind

from .schedule import SECOND

if TYPE_CHECKING:
    from .cluster import Cluster
    from .node import Node


class Fault(msgspec.Struct, frozen=True, gc=False, array_like=True):
    """A scheduled fault. ``kind`` is a key of ``KINDS``."""

    kind: str
    at: int
    """The start time, in microseconds from the beginning of the run."""
    length: int
    nodes: tuple[int, ...] = ()
    """The ids of the affected nodes."""
    level: float = 0.0
    """The severity, from 0 to 1."""

    def __str__(self) -> str:
        whom = f" of {', '.join(map(str, self.nodes))}" if self.nodes else ""
        return f"{self.kind}{whom} at {self.at / SECOND:.3f} s for {self.length / SECOND:.3f} s ({self.level:.2f})"


Action: TypeAlias = "Callable[[Cluster, Fault], Callable[[], None] | None]"
"""A function that injects a fault and may return a callback that ends it."""

KINDS: Final[dict[str, Action]] = {}


def _kind(action: Action) -> Action:
    KINDS[action.__name__.replace("_", " ")] = action
    return action


# --- the network


def _cut(cluster: Cluster, links: Iterable[tuple[int, int]]) -> Callable[[], None]:
    found = [cluster.network.link(sender, to) for sender, to in links]
    for link in found:
        link.cut += 1

    def mend() -> None:
        for link in found:
            link.cut -= 1

    return mend


def _sides(cluster: Cluster, nodes: tuple[int, ...]) -> list[tuple[int, int]]:
    """Return the links from ``nodes`` to all other nodes."""
    return [(node, other) for node in nodes for other in cluster.nodes if other not in nodes]


def _isolate(cluster: Cluster, *nodes: int) -> Callable[[], None]:
    """Cut the links between ``nodes`` and all other nodes, in both directions."""
    sides = _sides(cluster, nodes)
    return _cut(cluster, [*sides, *((other, node) for node, other in sides)])


@_kind
def partition(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Partition the affected nodes from the rest of the cluster."""
    return _isolate(cluster, *fault.nodes)


@_kind
def deafness(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Drop messages from the rest of the cluster to the affected nodes."""
    return _cut(cluster, [(other, node) for node, other in _sides(cluster, fault.nodes)])


@_kind
def muteness(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Drop messages from the affected nodes to the rest of the cluster."""
    return _cut(cluster, _sides(cluster, fault.nodes))


def _change_links(cluster: Cluster, name: str, change: float) -> Callable[[], None]:
    links = [cluster.network.link(a, b) for a in cluster.nodes for b in cluster.nodes if a != b]
    for link in links:
        setattr(link, name, getattr(link, name) + change)

    def mend() -> None:
        for link in links:
            setattr(link, name, getattr(link, name) - change)

    return mend


@_kind
def loss(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Drop up to a third of all messages."""
    return _change_links(cluster, "loss", fault.level / 3)


@_kind
def repetition(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Duplicate up to half of all messages, delivering the copy late."""
    return _change_links(cluster, "repeat", fault.level / 2)


@_kind
def delay(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Add up to 100 ms of base latency to all links, which also reorders messages."""
    return _change_links(cluster, "delay_us", int(fault.level * SECOND / 10))


@_kind
def lag(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Delay the leader's incoming messages by up to a second, then drop its outgoing ones, to create a stale leader."""
    leader = cluster.leader
    late = (leader.id,) if leader is not None else fault.nodes
    sides = _sides(cluster, late)
    links = [cluster.network.link(other, node) for node, other in sides]
    delay = int(fault.level * SECOND)
    for link in links:
        link.delay_us += delay
    mends: list[Callable[[], None]] = []
    cluster.schedule.after(fault.length // 4, lambda _: mends.append(_cut(cluster, sides)))

    def mend() -> None:
        for link in links:
            link.delay_us -= delay
        for end in mends:
            end()

    return mend


@_kind
def exile(cluster: Cluster, fault: Fault) -> Callable[[], None] | None:
    """Isolate the leader and send it writes, which it must truncate when it rejoins.

    Its disk may be slow, so that some are still unsynced. It restarts right after the truncation, and the truncated
    entries must not reappear.
    """
    leader = cluster.leader
    if leader is None:
        return None
    mend = _isolate(cluster, leader.id)
    if fault.level < 0.3:
        leader.trouble(fault)
    cluster.write_once(leader, int(fault.level * 30) + 1)
    leader.ambush = (Event.CONFLICT, partial(cluster.fall, leader.id, 1))

    def end() -> None:
        mend()
        leader.mend(fault)

    return end


@_kind
def coup(cluster: Cluster, fault: Fault) -> Callable[[], None] | None:
    """Isolate the leader, restart the others and force an election. Votes and leases must survive the restart."""
    leader = cluster.leader
    if leader is None:
        return None
    mend = _isolate(cluster, leader.id)
    for _, other in _sides(cluster, (leader.id,)):
        cluster.fall(other, 1)
    heirs = [cluster.nodes[id] for id in leader.member.core.configuration.voters if id != leader.id]
    if heirs:
        heir = heirs[fault.nodes[0] % len(heirs)]
        cluster.schedule.after(2, lambda _: heir.ask(RaftCore.campaign))
    return mend


# --- processes and clocks


@_kind
def crash(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Cut the power of the affected nodes, and restart them when the fault ends."""
    for id in fault.nodes:
        cluster.stop(id, fault.level)

    def restart() -> None:
        for id in fault.nodes:
            cluster.start(id)

    return restart


@_kind
def pause(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Suspend the affected processes. Their incoming messages are queued."""
    for id in fault.nodes:
        cluster.nodes[id].pause()

    def resume() -> None:
        for id in fault.nodes:
            cluster.nodes[id].resume()

    return resume


def _trouble(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    for id in fault.nodes:
        cluster.nodes[id].trouble(fault)

    def mend() -> None:
        for id in fault.nodes:
            cluster.nodes[id].mend(fault)

    return mend


@_kind
def drift(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Make the affected clocks run up to 20 % fast or slow."""
    return _trouble(cluster, fault)


@_kind
def upgrade(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Shut a node down cleanly, and restart it with the current software version."""
    (id,) = fault.nodes
    cluster.stop(id, 1.0)
    cluster.nodes[id].format = FORMAT
    return lambda: cluster.start(id)


AMBUSHES: Final = (
    Event.VOTES_FOR,
    Event.IS_CANDIDATE,
    Event.LEADS,
    Event.LATER_TERM,
    Event.CONFLICT,
    Event.CONFIGURED,
    Event.SNAPSHOT_RESTORED,
)
"""Raft events that change state which a member must persist or announce."""


@_kind
def ambush(cluster: Cluster, fault: Fault) -> None:
    """Crash each affected node right after a critical Raft event, and restart it quickly."""
    event = AMBUSHES[int(fault.level * len(AMBUSHES))]
    for id in fault.nodes:
        cluster.nodes[id].ambush = (event, partial(cluster.fall, id, fault.length // 10))


@_kind
def siege(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Briefly isolate each new leader, possibly before it replicates its first entry (Raft paper, Figure 8)."""

    def arm(node: Node) -> None:
        node.ambush = (Event.LEADS, partial(strike, node))

    def strike(node: Node) -> None:
        mend = _isolate(cluster, node.id)
        cluster.schedule.after(node.chance(int(fault.level * SECOND)) + 1, lambda _: mend())
        arm(node)

    def end() -> None:
        for node in cluster.nodes.values():
            node.ambush = None

    for node in cluster.nodes.values():
        arm(node)
    return end


# --- disks


@_kind
def slow_disk(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Make syncs take up to half a second."""
    return _trouble(cluster, fault)


@_kind
def failing_sync(cluster: Cluster, fault: Fault) -> Callable[[], None]:
    """Fail a node's next sync, which stops its process until the fault ends."""
    (id,) = fault.nodes
    cluster.nodes[id].fails_to_sync = True
    return lambda: cluster.start(id)


@_kind
def damage(cluster: Cluster, fault: Fault) -> Callable[[], None] | None:
    """Stop a node and corrupt its durable data, provided that the group can tolerate the loss."""
    (id,) = fault.nodes
    if not cluster.nodes[id].is_up or not cluster.can_lose(id):
        return None
    cluster.damage(id, fault.level)
    return lambda: cluster.start(id)


@_kind
def lost_disk(cluster: Cluster, fault: Fault) -> Callable[[], None] | None:
    """Destroy a node's disk if the group can tolerate it, and later replace the node by a new member."""
    (id,) = fault.nodes
    if not cluster.can_lose(id):
        return None
    cluster.lose(id)
    return lambda: cluster.replace(id)


# --- operator actions


@_kind
def transfer(cluster: Cluster, fault: Fault) -> Callable[[], None] | None:
    """Request a leadership transfer. Above level 0.5, also drop the old leader's incoming messages."""
    leader = cluster.leader
    if leader is None:
        return None
    leader.transfer(fault.nodes[0])
    return _cut(cluster, [(other, id) for id, other in _sides(cluster, (leader.id,))]) if fault.level > 0.5 else None


@_kind
def members(cluster: Cluster, fault: Fault) -> None:
    """Change the set of voters to the affected nodes."""
    cluster.want(fault.nodes, fault.level)


MISTAKES: Final[tuple[Callable[[RaftCore], object], ...]] = (
    RaftCore.campaign,
    RaftCore.forget_leader,
    lambda core: core.transfer(core.id),
    lambda core: core.propose((Entry(0, 0, EntryKind.MEMBERSHIP, Change().encode()),)),
)


@_kind
def mistake(cluster: Cluster, fault: Fault) -> None:
    """Send the affected nodes an administrative request that may be invalid in their current state."""
    for id in fault.nodes:
        cluster.nodes[id].ask(MISTAKES[int(fault.level * len(MISTAKES))])
