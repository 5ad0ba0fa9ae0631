"""Election scenarios that have caused bugs or near misses in other systems."""

import random

import pytest

from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.membership import Transition
from memoradb.consensus.raft.messages import RequestVote, VoteReply
from tests.consensus.cores import PAPER, Group, learner, removed, voter
from tests.consensus.simulation import RUNS, fault, simulate

TIMEOUT = Config().election_ticks * 2


def leads_soon(group: Group, timeouts: int = 10) -> bool:
    """Return whether a single leader emerges within ``timeouts`` randomised election timeouts."""
    choice = random.Random(1)
    for _ in range(timeouts):
        for server in group.servers.values():
            server.chance = choice.random()
        group.wait(TIMEOUT)
        if len(group.leaders) == 1:
            return True
    return False


@pytest.mark.parametrize("size", [3, 5])
def test_a_later_term_and_a_longer_log_on_different_servers_elect_somebody(size: int) -> None:
    """The two reject each other, one for the term and one for the log, and both are needed for a majority."""
    longer = ["1111"] * (size // 2)
    group = Group([*longer, "11", *["1111"] * (size // 2)])
    late = group[size // 2 + 1]
    late.hear(RequestVote(size, late.id, 7, 0, 0))  # it learns of term 7, and of nothing else
    group.cut_off(*range(size // 2 + 2, size + 1))
    assert leads_soon(group)
    assert group.leaders[0] != late.id
    assert group[group.leaders[0]].core.term > 7


def test_a_later_term_does_not_lock_a_server_out() -> None:
    """The leader has a lower term, and pre-votes alone would never spread the higher one."""
    group = Group(3)
    group.elect(1)
    group.cut_off(3)
    group[3].hear(RequestVote(2, 3, 9, 0, 0))
    group[1].propose("a")
    group.settle()
    group.heal()
    assert leads_soon(group)
    group.wait(TIMEOUT)
    assert group[3].applied == ["a"]
    assert {server.core.term for server in group.servers.values()} == {group[3].core.term}


def test_a_later_term_during_a_change_of_members_elects_somebody() -> None:
    """In a joint configuration, the server with the longer log must win both majorities."""
    group = Group(3)
    group.elect(1)
    group.join(4)
    group[1].change(learner(4))
    group.settle()
    group[1].change(voter(4), removed(3), transition=Transition.EXPLICIT)
    group.settle()
    group.cut_off(4)
    group[1].propose("a")
    group.settle()
    group[1].crash()
    group[4].hear(RequestVote(3, 4, 9, 0, 0))
    group.heal()
    assert leads_soon(group)
    assert group[group.leaders[0]].applied == ["a"]


@pytest.mark.parametrize("older", [(3,), (2, 3), (1, 2)])
def test_a_minority_returns_to_a_half_upgraded_group(older: tuple[int, ...]) -> None:
    """Some servers lack Pre-Vote, so server 3 can return with an inflated term."""
    group = Group(3)
    for id in older:
        group[id].config = Config(pre_vote=False)
        group[id].restart()
    group.elect(1)
    group[1].propose("a")
    group.cut_off(3)
    group.wait(20 * TIMEOUT)
    group.heal()
    assert leads_soon(group)
    term = group[group.leaders[0]].core.term
    group.wait(10 * TIMEOUT)
    assert len(group.leaders) == 1
    assert group[group.leaders[0]].core.term == term  # the term stays stable
    assert [server.applied for server in group.servers.values()] == [["a"]] * 3


def test_a_leader_that_hears_nobody_lets_another_lead() -> None:
    """Its heartbeats still suppress elections, so the leader must step down when it gets no replies."""
    group = Group(3)
    group.elect(1)
    group.cut = {(2, 1), (3, 1)}
    group.wait(3 * TIMEOUT)
    (leader,) = group.leaders
    assert leader in (2, 3)
    group[leader].propose("a")
    group.settle()
    assert group[leader].applied == ["a"]
    term = group[leader].core.term
    group.wait(10 * TIMEOUT)  # server 1 keeps campaigning and is ignored
    assert (group.leaders, group[leader].core.term) == ([leader], term)


def test_a_bridge_between_two_halves_does_not_change_the_leader_for_ever() -> None:
    """Server 3 is the only link between 1, 2 and 4, 5; a leader with a majority stays in office."""
    group = Group(5)
    group.cut = {(a, b) for a in (1, 2, 4, 5) for b in (1, 2, 4, 5) if (a < 3) != (b < 3)}
    assert leads_soon(group, timeouts=3)
    leaders, term = group.leaders, group[3].core.term
    group.wait(20 * TIMEOUT)
    assert (group.leaders, group[3].core.term) == (leaders, term)


def test_a_leader_that_slept_serves_nobody_from_its_buffers() -> None:
    """A paused leader processes buffered replies and client requests before it learns of its successor."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group[1].core.send_heartbeats()
    group.deliver(to=2)
    group.deliver(to=3)
    buffered = [message for message in group.collect() if message.to == 1]
    assert len(buffered) == 4
    group.lose()
    group.cut_off(1)
    group.elect(2)
    group[2].propose("b")
    group.settle()
    group.heal()
    group[1].read("r")  # its first action after the pause
    for message in buffered:
        group[1].hear(message)
    assert (group[1].applied, group[1].answers) == (["a"], [])
    group[1].propose("c")
    group.wait(TIMEOUT)
    assert (group[1].applied, group[1].answers, group.leaders) == (["a", "b"], [], [2])


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_clients_notice_no_pause(seed: int, storage: bool) -> None:
    """Each server in turn is paused for longer than an election, then receives its backlog."""
    pauses = [fault("pause", 200 + 500 * i, 450, i % 3 + 1) for i in range(6)]
    cluster = simulate(seed, *pauses, length=3_500, storage=storage)
    assert cluster.marks["LEADS"] > 1


def test_votes_of_an_earlier_election_do_not_count() -> None:
    """The old votes are delayed and duplicated."""
    group = Group(5, **PAPER)
    group[1].core.campaign()
    group.deliver(RequestVote)
    late = [message for message in group.mail if isinstance(message, VoteReply)]
    group.lose()
    group.cut_off(1)
    group[1].core.campaign()
    for message in late * 2:
        group[1].hear(message)
    assert (len(late), group.leaders, group[1].core.term) == (4, [], 2)


@pytest.mark.parametrize("survives", [True, False])
def test_a_crash_between_vote_and_answer_gives_no_second_vote(survives: bool) -> None:
    """Either the vote is durable, or it was never sent."""
    server = Group(3, **PAPER)[3]
    server.syncs = False
    assert server.hear(RequestVote(1, 3, 1, 0, 0)) == []
    server.restart(kept=int(survives))
    server.syncs = True
    assert server.hear(RequestVote(2, 3, 1, 0, 0)) == [VoteReply(3, 2, 1, not survives)]


@pytest.mark.parametrize("size", [1, 2, 3, 4, 5])
def test_all_restart_at_once(size: int) -> None:
    group = Group(size)
    group.elect(1)
    group[1].propose("a")
    group.settle()
    for server in group.servers.values():
        server.restart()
    assert leads_soon(group)
    assert group[group.leaders[0]].applied == ["a"]


def test_of_two_servers_both_are_needed() -> None:
    group = Group(2)
    group.elect(1)
    group.cut_off(2)
    group[1].propose("a")
    group.wait(5 * TIMEOUT)
    assert (group.leaders, group[1].applied) == ([], [])
    group.heal()
    assert leads_soon(group)
    assert group[2].applied == ["a"]


def test_halves_of_a_group_do_nothing() -> None:
    """Four servers, two on each side: neither has a majority."""
    group = Group(4)
    group.elect(1)
    group.cut_off(1, 2)
    group[1].propose("a")
    group.wait(5 * TIMEOUT)
    assert group.leaders == []
    assert {server.committed for server in group.servers.values()} == {1}
    group.heal()
    assert leads_soon(group)
