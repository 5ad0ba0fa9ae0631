"""What clients were promised, while leaders come and go: published failures of other databases."""

import pytest

from memoradb.consensus.raft.events import Event
from memoradb.consensus.raft.ready import Role
from tests.consensus.cores import Group
from tests.consensus.simulation import RUNS, ambush, fault, simulate


def test_of_two_sides_of_a_partition_one_takes_writes_and_none_is_merged() -> None:
    """Redis-Raft and Hazelcast let both go on, and then lost what one of them had acknowledged."""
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
    """PySyncObj's did when a later leader knew less: what was applied would be applied again."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a", "b")
    group.settle()
    committed = group[2].committed
    group.cut_off(1)
    group[3].restart()  # it has the entries, and knows no longer that they are committed
    assert group[3].committed < committed
    group.elect(3, settle=False)
    assert group[2].committed == committed
    group.settle()
    assert group[2].applied == ["a", "b"]


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_nothing_is_lost_or_done_twice_when_each_new_leader_falls(seed: int, storage: bool) -> None:
    """Redis-Raft lost everything at a failover. Here clients whose answer is lost ask the next leader again, who may
    have it from the one before."""
    faults = [fault("ambush", 100 + 400 * i, 800, 1, 2, 3, level=ambush(Event.LEADS)) for i in range(6)]
    falls = [fault("crash", 350 + 400 * i, 60, i % 3 + 1, level=0.5) for i in range(6)]
    cluster = simulate(seed, *faults, *falls, length=3_000, storage=storage)
    assert cluster.marks["LEADS"] > 3
    assert cluster.undecided == 0


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_clients_get_answers_from_half_a_network(seed: int, storage: bool) -> None:
    """Messages are lost, come twice, and late: no request may go round for ever, nor its answer be another's."""
    faults = [
        fault("loss", 100, 1_500, level=0.9),
        fault("repetition", 100, 1_500, level=0.9),
        fault("delay", 600, 600, level=0.5),
    ]
    cluster = simulate(seed, *faults, storage=storage)
    assert sum(operation.outcome == "ok" for operation in cluster.history) > 20


def test_a_member_that_is_alone_tells_its_clients_so() -> None:
    """It neither answers from what it has nor keeps them waiting for ever: its leadership ends."""
    group = Group(3, election_ticks=10)
    group.elect(1)
    group.cut_off(1)
    group[1].propose("a")
    group[1].read("r")
    group.wait(21)
    assert group[1].core.role is not Role.LEADER
    assert (group[1].answers, group[1].applied) == ([], [])
