"""Client guarantees across leader changes, based on published failures of other databases."""

import pytest

from memoradb.consensus.raft.events import Event
from memoradb.consensus.raft.ready import Role
from tests.consensus.cores import Group
from tests.consensus.simulation import RUNS, ambush, fault, simulate


def test_of_two_sides_of_a_partition_one_takes_writes_and_none_is_merged() -> None:
    """Redis-Raft and Hazelcast accepted writes on both sides, then lost one side's acknowledged writes."""
    group = Group(5)
    group.elect(1)
    group.cut_off(1, 2)
    group[1].propose("nobody was told that this is written")
    group.elect(3)
    group[3].propose("a")
    group.settle()
    assert [server.applied for server in group.servers.values()] == [[], [], ["a"], ["a"], ["a"]]
    group.heal()
    group.wait(20)
    assert {tuple(server.applied) for server in group.servers.values()} == {("a",)}
    assert len({server.terms for server in group.servers.values()}) == 1


def test_the_commit_index_of_a_running_server_never_sinks() -> None:
    """PySyncObj lowered its commit index to that of a new leader, which would apply entries twice."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a", "b")
    group.settle()
    committed = group[2].committed
    group.cut_off(1)
    group[3].restart()  # keeps the entries but loses its commit index
    assert group[3].committed < committed
    group.elect(3, settle=False)
    assert group[2].committed == committed
    group.settle()
    assert group[2].applied == ["a", "b"]


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_nothing_is_lost_or_done_twice_when_each_new_leader_falls(seed: int, storage: bool) -> None:
    """Redis-Raft lost all data on failover. Here clients retry with a new leader that may have their request."""
    faults = [fault("ambush", 100 + 400 * i, 800, 1, 2, 3, level=ambush(Event.LEADS)) for i in range(6)]
    falls = [fault("crash", 350 + 400 * i, 60, i % 3 + 1, level=0.5) for i in range(6)]
    cluster = simulate(seed, *faults, *falls, length=3_000, storage=storage)
    assert cluster.marks["LEADS"] > 3
    assert cluster.undecided == 0


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_clients_get_answers_from_half_a_network(seed: int, storage: bool) -> None:
    """Despite lost, duplicated and delayed messages, every request ends and gets its own response."""
    faults = [
        fault("loss", 100, 1_500, level=0.9),
        fault("repetition", 100, 1_500, level=0.9),
        fault("delay", 600, 600, level=0.5),
    ]
    cluster = simulate(seed, *faults, storage=storage)
    assert sum(operation.outcome == "ok" for operation in cluster.history) > 20


def test_a_member_that_is_alone_tells_its_clients_so() -> None:
    """An isolated leader steps down instead of serving stale reads or blocking clients forever."""
    group = Group(3, election_ticks=10)
    group.elect(1)
    group.cut_off(1)
    group[1].propose("a")
    group[1].read("r")
    group.wait(21)
    assert group[1].core.role is not Role.LEADER
    assert (group[1].answers, group[1].applied) == ([], [])
