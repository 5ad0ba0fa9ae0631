"""Run the simulator with faults chosen by a test, under continuous client reads and writes."""

from __future__ import annotations

from typing import Any

from memoradb.consensus.raft.events import Event
from memoradb.fuzz.simulator.cluster import Cluster
from memoradb.fuzz.simulator.faults import AMBUSHES, Fault
from memoradb.fuzz.simulator.scenario import Scenario
from memoradb.fuzz.simulator.schedule import MILLISECOND

RUNS = [(1, False), (2, False), (3, False), (4, False), (1, True)]
"""Pairs of (seed, whether to use the real storage engine, which is several times slower)."""


def fault(kind: str, at: int, length: int, *nodes: int, level: float = 0.0) -> Fault:
    """Build a fault; ``at`` and ``length`` are in simulated milliseconds."""
    return Fault(kind, at * MILLISECOND, length * MILLISECOND, nodes, level)


def ambush(event: Event) -> float:
    """Return the level of an "ambush" fault that crashes nodes shortly after ``event``."""
    return (AMBUSHES.index(event) + 0.5) / len(AMBUSHES)


def voters(cluster: Cluster) -> tuple[int, ...]:
    """Return the voters in the leader's configuration."""
    assert cluster.leader is not None
    return cluster.leader.member.core.configuration.voters


def simulate(seed: int, *faults: Fault, length: int = 2_000, **scenario: Any) -> Cluster:
    """Simulate ``length`` milliseconds, checking invariants, liveness, convergence and the clients' history."""
    cluster = Cluster(Scenario(seed, length=length * MILLISECOND, faults=faults, **scenario))
    cluster.run()
    return cluster
