"""Possible causes of stale reads: delayed replies, clock drift and restarts."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.messages import Heartbeat, HeartbeatReply, ReadReply
from tests.consensus.cores import Group, leased_group
from tests.consensus.simulation import RUNS, fault, simulate


def test_two_reads_of_one_name_wait_for_a_round_each() -> None:
    """A client reuses its read context; replies to the first round must not confirm the second read."""
    group = Group(3)
    group.elect(1)
    group[1].read("r")
    group.deliver(Heartbeat)
    group[1].read("r")
    assert len(group.deliver(HeartbeatReply)) == 2  # to the first round
    assert group[1].answers == ["r"]
    group.settle()
    assert group[1].answers == ["r", "r"]


def test_an_answer_for_a_follower_that_was_lost_is_never_given() -> None:
    """The client retries; a later reply must not be taken for the lost one."""
    group = Group(3)
    group.elect(1)
    group[3].read("r")
    group.settle()
    group[3].read("s")
    while not any(isinstance(message, ReadReply) for message in group.collect()):
        group.deliver()
    group.lose()
    group.wait(20)
    assert group[3].answers == ["r"]


def stale_answers(pace: float, ticks_before: int) -> int:
    """Count the stale lease reads of a partitioned leader when the other clocks run ``pace`` times as fast."""
    group = leased_group()
    for server in group.servers.values():
        server.core.election_timeout = server.core.config.election_ticks  # worst case: the minimum timeout
        server.chance = 0.0
    group.wait(ticks_before)
    group.cut_off(1)
    stale, passed = 0, 0.0
    for tick in range(60):
        group[1].member.tick()
        passed += pace
        while passed >= 1:
            passed -= 1
            for id in (2, 3):
                group[id].member.tick()
                group.settle()
        before = len(group[1].answers)
        group[1].read(str(tick))
        if group[1].committed < max(group[2].committed, group[3].committed):
            stale += len(group[1].answers) - before
    assert group[1].answers  # some reads did use the lease
    assert len(group.leaders) == 1
    return stale


@given(st.floats(0.5, 1.45), st.integers(5, 20))
@example(1.45, 9)
def test_leases_end_in_time_where_clocks_differ_by_less_than_is_allowed(pace: float, ticks_before: int) -> None:
    """Ten ticks of the leader's clock must be shorter than fifteen ticks of any voter's clock."""
    assert stale_answers(pace, ticks_before) == 0


def test_leases_are_wrong_where_clocks_differ_by_more() -> None:
    """This is why leases are off by default. It also shows that the test above can detect stale reads."""
    assert any(stale_answers(3.0, ticks_before) for ticks_before in range(5, 10))


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_wrong_clocks_disturb_no_read_without_leases(seed: int, storage: bool) -> None:
    drifts = [fault("drift", 100, 1_800, id, level=level) for id, level in ((1, 0.0), (2, 1.0))]
    cuts = [fault("partition", 300 + 600 * i, 400, i % 3 + 1) for i in range(3)]
    simulate(seed, *drifts, *cuts, storage=storage)


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_leases_hold_while_leaders_sleep_and_hand_over(seed: int, storage: bool) -> None:
    """A paused leader must check its clock on waking, and a transfer target may be elected during the lease."""
    config = Config(lease_reads=True, lease_ticks=7)
    drifts = [fault("drift", 100, 2_800, id, level=level) for id, level in ((1, 0.0), (2, 1.0))]
    pauses = [fault("pause", 200 + 400 * i, 250, i % 3 + 1) for i in range(6)]
    transfers = [fault("transfer", 350 + 400 * i, 0, i % 3 + 1) for i in range(6)]
    cluster = simulate(seed, *drifts, *pauses, *transfers, length=3_000, storage=storage, config=config)
    assert cluster.marks["TIMEOUT_NOW"] > 1


def test_a_read_sees_nothing_that_may_be_undone() -> None:
    """VoltDB 6.3 allowed dirty reads. An uncommitted entry in the leader's log must not be visible."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group[1].read("r")
    group.deliver(Heartbeat)
    group.deliver(HeartbeatReply)
    assert (group[1].answers, group[1].applied) == (["r"], [])


def test_a_restarted_server_answers_when_it_has_applied_everything_again() -> None:
    """The applied index is volatile, so the state is rebuilt from the snapshot and the log."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group.settle()
    group[1].compact()
    group[1].propose("b")
    group.settle()
    group[1].restart()
    group[1].read("lost")
    group.elect(1)
    group[1].read("r")
    group.settle()
    assert (group[1].answers, group[1].applied) == (["r"], ["a", "b"])
