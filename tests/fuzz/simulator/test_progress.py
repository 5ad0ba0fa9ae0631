"""A simulated cluster keeps writing beside a stalled disk, a wrong clock or a long entry, and names the culprit."""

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
    cluster.schedule.run(began + round(seconds * SECOND))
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


def with_a_long_entry(seed, seconds=(60, 60, 60)):
    """Return a cluster that has just committed an entry, which its leader and the two others apply in ``seconds``."""
    cluster = started(seed)
    leader = cluster.leader
    index = leader.host.engine.replica._log.tail.index + 1
    nodes = [leader, *(cluster.nodes[number] for number in (1, 2, 3) if number != leader.id)]
    for node, duration in zip(nodes, seconds, strict=True):
        node.host.apply_us[index] = duration * SECOND
    cluster.write_once(leader, 2)
    while leader.member.core.log.committed < index:
        cluster.schedule.run(cluster.schedule.now + 100)
    return cluster, nodes


@pytest.mark.parametrize("seconds", [(60, 60, 60), (60, 15, 30)])
def test_a_long_entry_deposes_no_leader_and_the_write_behind_it_succeeds(seconds):
    cluster, (leader, *others) = with_a_long_entry(3, seconds)
    term = leader.member.core.term
    behind = len(cluster.history) - 1
    wait(cluster, 50)
    assert not problems(leader)
    assert [node.member.core.reluctance > 0 for node in others] == [left > 50 for left in seconds[1:]]
    assert cluster.history[behind].outcome == "unknown"
    assert wait(cluster, 12)
    assert (cluster.leader, leader.member.core.term) == (leader, term)
    assert cluster.history[behind].outcome == "ok"
    cluster._check_agreement()


@pytest.mark.parametrize("survivors", [(20, 60), (60, 20)])
@pytest.mark.parametrize("dies_after", [0, 5])
def test_writes_resume_soon_after_the_first_survivor_has_applied_a_long_entry(dies_after, survivors):
    cluster, (leader, *others) = with_a_long_entry(4, (60, *survivors))
    wait(cluster, dies_after)
    cluster.stop(leader.id, 1.0)
    first = others[survivors.index(20)]
    applied = first.host.applied
    while first.host.apply_us or first.host._applying is not None:
        wait(cluster, 0.1)
    assert first.host.applied > applied
    wait(cluster, 1.8)
    cluster.write_once(first, 1)
    written = len(cluster.history) - 1
    wait(cluster, 0.2)
    assert cluster.history[written].outcome == "ok"


def test_a_leader_that_hangs_in_a_long_entry_is_replaced():
    cluster, (leader, *_) = with_a_long_entry(5, (60, 3, 3))
    wait(cluster, 5)
    leader.host.is_stalled = True
    assert wait(cluster, 13)
    assert "engine" in problems(cluster.leader)[leader.id]
