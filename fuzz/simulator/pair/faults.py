"""The faults that need a voter, an engine and files. Those that begin at an odd time strike the leader."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final, TypeAlias

from memoradb.cluster.management.messages import Command

from ..faults import Action, Fault
from ..schedule import SECOND
from .engine import EngineProcess
from .host import LINK_US, StorageHost
from .operator import submit

if TYPE_CHECKING:
    from ..cluster import Cluster

LASTING: Final = 0.9
"""The level above which a fault ends only when its node is healed, so that the others must do without the node."""

KINDS: Final[dict[str, Action]] = {}

_End: TypeAlias = Callable[[], None]
_Strike: TypeAlias = "Callable[[Cluster, StorageHost, float], _End | None]"


def _kind(strike: _Strike) -> _Strike:
    """Register a fault that strikes one host at a level."""

    def action(cluster: Cluster, fault: Fault) -> _End | None:
        leader = cluster.leader
        ids = sorted({leader.id, *fault.nodes[1:]}) if leader is not None and fault.at % 2 else fault.nodes
        hosts = [host for id in ids if isinstance(host := cluster.nodes[id].host, StorageHost)]
        ends = [strike(cluster, host, fault.level) for host in hosts]

        def end() -> None:
            for end_one in filter(None, ends):
                end_one()

        return None if fault.level > LASTING else end

    KINDS[strike.__name__.replace("_", " ")] = action
    return strike


def _busy(cluster: Cluster, host: StorageHost) -> None:
    """Give a leader's engine changes that are applied but not committed."""
    if host.node is cluster.leader:
        cluster.write_once(host.node, 3)


@_kind
def slow_link(cluster: Cluster, host: StorageHost, level: float) -> _End:
    """Delay the words in both directions by up to half a second, so that they may be of an old term."""
    host.link_us = LINK_US + int(level * SECOND / 2)
    _busy(cluster, host)
    return lambda: setattr(host, "link_us", LINK_US)


@_kind
def stalled_engine(cluster: Cluster, host: StorageHost, level: float) -> _End:
    """Suspend the engine, as a long sort does."""
    _busy(cluster, host)
    host.is_stalled = True
    return lambda: setattr(host, "is_stalled", False)


@_kind
def killed_engine(cluster: Cluster, host: StorageHost, level: float) -> _End:
    """Kill the engine. Its successor meets the same voter or, above level 0.5, starts its own."""
    _busy(cluster, host)
    host.kill_engine()

    def restart() -> None:
        host.kill_voter()
        cluster.start(host.node.id)

    return restart if level > 0.5 else host.start_engine


@_kind
def killed_voter(cluster: Cluster, host: StorageHost, level: float) -> _End:
    """Kill the voter under a living engine."""
    _busy(cluster, host)
    host.kill_voter()
    return lambda: cluster.start(host.node.id)


@_kind
def full_disk(cluster: Cluster, host: StorageHost, level: float) -> _End:
    """Leave at most a few kilobytes on the disk."""
    host.vfs.faults.capacity_bytes = host.vfs.used_bytes() + host.node.chance(2) * int(level * 20_000)

    def end() -> None:
        host.vfs.faults.capacity_bytes = None
        cluster.start(host.node.id)

    return end


@_kind
def hanging_sync(cluster: Cluster, host: StorageHost, level: float) -> _End:
    """Let disk work neither finish nor fail, as on a detached volume."""
    host.is_disk_hanging = True
    _busy(cluster, host)
    return lambda: setattr(host, "is_disk_hanging", False)


@_kind
def wrong_clock(cluster: Cluster, host: StorageHost, level: float) -> _End:
    """Set the wall clock ahead by up to a year. Its correction is a jump back."""
    host.node.clock_error_us = int(level * 365 * 86_400 * SECOND)
    _busy(cluster, host)
    return lambda: setattr(host.node, "clock_error_us", 0)


@_kind
def outage(cluster: Cluster, host: StorageHost, level: float) -> None:
    """Stop the node in the middle of coming disk work: a write, a checkpoint, its installation or a recovery."""
    host.vfs.faults.crash_at = host.vfs.operations + 1 + int(level * 100)


@_kind
def comparison(cluster: Cluster, host: StorageHost, level: float) -> None:
    """Compare the state hashes, which puts an entry into the log that no engine proposed."""
    _busy(cluster, host)
    host.in_engine(EngineProcess.compare)


@_kind
def command(cluster: Cluster, host: StorageHost, level: float) -> None:
    """Give a management command that may not fit the cluster's state."""
    action = ("transfer", "drain", "resume", "finalize")[int(level * 4)]
    submit(cluster, host.node, Command(action, host.node.chance(cluster.scenario.size + 1)))
