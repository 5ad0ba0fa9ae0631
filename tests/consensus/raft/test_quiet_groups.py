"""Quiescent groups send no heartbeats and hold no elections."""

from memoradb.consensus.raft.core import NEVER
from memoradb.consensus.raft.messages import Heartbeat, RequestVote
from tests.consensus.cores import Group


def quiet_group(size: int = 3) -> Group:
    """Return a quiescent group led by server 1."""
    group = Group(size, quiet_ticks=30)
    group.elect(1)
    group[1].propose("a")
    group.wait(60)
    assert [server.core.ticks_left for server in group.servers.values()] == [NEVER] * size
    return group


def test_a_group_without_work_falls_silent_and_keeps_its_leader() -> None:
    group = quiet_group()
    term = group[1].core.term
    group.wait(1_000)
    assert group.collect() == []
    assert (group.leaders, group[1].core.term) == ([1], term)


def test_whoever_wants_something_wakes_everybody() -> None:
    group = quiet_group()
    group[1].propose("b")
    group.wait(20)
    assert [server.applied for server in group.servers.values()] == [["a", "b"]] * 3
    group.wait(60)
    group[2].read("r")  # at a follower
    group.settle()
    assert group[2].answers == ["r"]


def test_who_did_not_hear_that_it_may_sleep_wakes_the_others() -> None:
    """A follower that missed the final heartbeat times out, and its vote request wakes the leader."""
    group = Group(3, quiet_ticks=30)
    group.elect(1)
    while not group[1].core.is_quiet:
        for server in group.servers.values():
            server.member.tick()
        if group[1].core.is_quiet:
            group.lose(Heartbeat, to=3)
        group.settle()
    term = group[1].core.term
    assert [server.core.is_quiet for server in group.servers.values()] == [True, True, False]
    group.wait(40)
    assert (group.leaders, group[1].core.term, group[3].core.leader) == ([1], term, 1)


def test_the_end_of_a_quiet_leader_must_be_told() -> None:
    """The group cannot detect the failure itself; an external detector must wake it."""
    group = quiet_group()
    group[1].crash()
    group.wait(100)
    assert group.leaders == []
    for id in (2, 3):
        group[id].core.wake()
    group.wait(100)
    assert len(group.leaders) == 1


def test_nobody_sleeps_while_somebody_is_behind() -> None:
    group = Group(3, quiet_ticks=30)
    group.elect(1)
    group[3].crash()
    group[1].propose("a")
    group.wait(100)
    assert not group[1].core.is_quiet
    group[3].start()
    group.wait(100)
    assert group[3].core.is_quiet
    assert group[3].applied == ["a"]


def test_a_request_for_votes_wakes_a_quiet_follower() -> None:
    """The follower does not vote at once, so a live leader has time to send a heartbeat."""
    group = quiet_group()
    last, term = group[2].core.log.last_index, group[2].core.term
    assert group[2].hear(RequestVote(3, 2, term + 1, last, term, is_pre_vote=True)) == []
    assert not group[2].core.is_quiet
