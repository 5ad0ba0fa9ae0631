"""Timeouts follow measurements."""

import pytest

from memoradb.cluster.peers.connection import Timing
from memoradb.cluster.processes.pace import IDLE_SECONDS, MEMORY_SECONDS, Pace


def test_slow_syncs_and_late_timers_lengthen_the_timeout_for_a_while() -> None:
    pace = Pace()
    pace.syncs, pace.lateness = [0.04] * 50 + [2.0], 0.05
    for _ in range(MEMORY_SECONDS):
        pace.advance({}, ())
        assert pace.timing.patience == pytest.approx(0.5)
    pace.advance({}, ())
    assert pace.timing.patience == 0.15


@pytest.mark.parametrize(("awaited", "patience"), [((2,), 0.2), ((3,), 3.0), ((1, 2, 3), 0.2)])
def test_a_member_allows_for_its_leader_or_its_majority(awaited: tuple[int, ...], patience: float) -> None:
    (pace := Pace()).advance({2: Timing(0.2), 3: Timing(60.0)}, awaited)
    assert pace.timing.patience == patience


def test_an_idle_leader_slows_its_heartbeats_only_while_followers_expect_that() -> None:
    leader, follower, beats = Pace(), Pace(), []
    for index in [7] * (IDLE_SECONDS + 2) + [8]:
        leader.advance({2: follower.timing}, (1, 2), index)
        assert leader.heartbeat < follower.timing.patience / 2
        follower.advance({1: leader.timing}, (1,))
        beats.append(leader.heartbeat)
    assert beats[-3:] == pytest.approx([0.05, 0.2, 0.05])
    assert follower.timing.patience == 0.15
