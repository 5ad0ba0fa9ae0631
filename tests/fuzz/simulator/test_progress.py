"""A simulated cluster keeps writing beside a stalled disk or a wrong clock, and names the member."""

import pytest

from memoradb.fuzz.simulator.cluster import Cluster
from memoradb.fuzz.simulator.scenario import Scenario
from memoradb.fuzz.simulator.schedule import SECOND


@pytest.fixture(autouse=True)
def equal_clocks(monkeypatch):
    monkeypatch.setattr("memoradb.fuzz.simulator.node.SKEW", 0)


def started(seed):
    cluster = Cluster(Scenario(seed, storage=True, managed=True, clients=1, pause_us=SECOND // 3, length=SECOND))
    wait(cluster, 1)
    return cluster


def wait(cluster, seconds):
    """Return whether a write began and succeeded in that time."""
    began = cluster.schedule.now
    cluster.schedule.run(began + seconds * SECOND)
    return any(op.kind == "append" and op.outcome == "ok" and op.invoked > began for op in cluster.history)


def problems(node):
    rows = node.host.voter.management.status().to_dict()["members"]
    return {row["member"]: row["problem"] for row in rows if row["problem"]}


@pytest.mark.parametrize("stops_engine", [False, True])
@pytest.mark.parametrize("leads", [False, True])
def test_writes_resume_within_ten_seconds_of_a_stall(leads, stops_engine):
    cluster = started(0)
    victim = cluster.leader.id if leads else cluster.leader.id % 3 + 1
    host = cluster.nodes[victim].host
    host.is_disk_hanging, host.is_stalled = True, stops_engine
    assert wait(cluster, 10)
    assert "disk" in problems(cluster.leader)[victim]
    host.heal()
    wait(cluster, 2)
    assert not problems(cluster.leader)
    cluster._check_agreement()


@pytest.mark.parametrize("seconds", [3.2, 7])
def test_equally_slow_members_keep_their_leader(seconds):
    cluster = started(1)
    leader, term = cluster.leader, cluster.leader.member.core.term
    for node in cluster.nodes.values():
        node.sync_us = int(seconds * SECOND * (1.1 if node is leader else 1))
    assert wait(cluster, 40)
    assert leader.member.core.term == term


def test_all_members_name_the_one_with_the_wrong_clock():
    cluster = started(2)
    wrong = cluster.leader
    wrong.clock_error_us = 3_600 * SECOND
    assert wait(cluster, 5)
    for number in (1, 2, 3):
        ((member, problem),) = problems(cluster.nodes[number]).items()
        assert member == wrong.id and "3,600 s ahead" in problem
    wrong.heal()
    assert wait(cluster, 4) and not problems(wrong)
    cluster._check_agreement()
