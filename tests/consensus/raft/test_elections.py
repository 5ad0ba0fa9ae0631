"""Leader election (paper 5.1, 5.2, 5.4.1; dissertation 4.2.3, 6.2, 9.6)."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    InstallSnapshot,
    Message,
    RequestVote,
    Snapshot,
    VoteReply,
)
from memoradb.consensus.raft.ready import Role
from tests.consensus.cores import PAPER, Group, append

LATER: list[Message] = [
    RequestVote(2, 1, 7, 0, 0),
    VoteReply(2, 1, 7, False),
    AppendEntries(2, 1, 7, 0, 0, 0),
    AppendReply(2, 1, 7, 0),
    Heartbeat(2, 1, 7, 0),
    HeartbeatReply(2, 1, 7),
    InstallSnapshot(2, 1, 7, Snapshot(0, 0, Group(3).begins)),
]


def name_of(value: object) -> str:
    return type(value).__name__


# --- terms


@pytest.mark.parametrize("message", LATER, ids=name_of)
@pytest.mark.parametrize("role", [Role.FOLLOWER, Role.CANDIDATE, Role.LEADER], ids=lambda role: role.value)
def test_a_later_term_makes_a_follower_of_everybody(role: Role, message: Message) -> None:
    """5.1: a server that hears of a larger term takes it over; a candidate or leader reverts to follower state."""
    group = Group(3, **PAPER)
    if role is not Role.FOLLOWER:
        group[1].core.campaign()
    if role is Role.LEADER:
        group.settle()
    assert group[1].core.role is role
    group[1].hear(message)
    assert (group[1].core.role, group[1].core.term) == (Role.FOLLOWER, 7)


@pytest.mark.parametrize("message", LATER, ids=name_of)
def test_a_request_of_an_earlier_term_changes_nothing(message: Message) -> None:
    """5.1: if a server receives a request with a stale term number, it rejects the request."""
    server = Group(["1"], term=8)[1]
    before = (server.core.hard_state, server.core.role, server.core.leader, server.terms)
    said = server.hear(message)
    assert all(reply.term == 8 for reply in said if isinstance(reply, (AppendReply, VoteReply)))
    assert (server.core.hard_state, server.core.role, server.core.leader, server.terms) == before


# --- time-outs


def test_servers_begin_as_followers() -> None:
    """5.2: when servers start up, they begin as followers; also those that led before."""
    group = Group(3)
    assert {server.core.role for server in group.servers.values()} == {Role.FOLLOWER}
    group.elect(1)
    group[1].restart()
    assert (group[1].core.role, group[1].core.term) == (Role.FOLLOWER, 1)


def test_a_leader_sends_heartbeats_to_all() -> None:
    """5.2: leaders send periodic heartbeats to all followers in order to maintain their authority."""
    group = Group(5, heartbeat_ticks=3)
    group.elect(1)
    for _ in range(3):
        assert not group[1].say()
        group[1].member.tick()
    assert {(type(message), message.to) for message in group[1].say()} == {(Heartbeat, to) for to in (2, 3, 4, 5)}


def test_a_follower_that_hears_its_leader_stays_one() -> None:
    """5.2: a server remains in follower state as long as it receives valid RPCs from a leader or candidate."""
    group = Group(3)
    group.elect(1)
    group.wait(200)
    assert (group.leaders, group[1].core.term) == ([1], 1)


def test_after_an_election_timeout_of_silence_a_follower_campaigns() -> None:
    """5.2: it increments its term, becomes a candidate, votes for itself and asks each of the others in parallel."""
    group = Group(["11", "11", "11"], election_ticks=10, **PAPER)
    server = group[1]
    server.member.tick(18)
    assert server.core.role is Role.FOLLOWER
    server.member.tick()
    assert (server.core.role, server.core.term, server.core.voted_for) == (Role.CANDIDATE, 2, 1)
    assert server.say() == [RequestVote(1, 2, 2, 2, 1), RequestVote(1, 3, 2, 2, 1)]


def test_a_split_vote_is_followed_by_another_election() -> None:
    """5.2: each candidate times out and starts a new election by incrementing its term."""
    group = Group(4, election_ticks=10, **PAPER)
    group.cut = {(2, 3), (1, 4)}  # 3 hears one candidate, and 4 the other
    for candidate in (1, 2):
        group[candidate].core.campaign()
    group.settle()
    assert group.leaders == []
    group.heal()
    group[2].member.tick(19)
    group.settle()
    assert (group.leaders, group[2].core.term) == ([2], 2)


def test_election_timeouts_are_chosen_from_an_interval() -> None:
    """5.2: to prevent split votes, election timeouts are chosen randomly for each election."""
    server = Group(3, election_ticks=10, **PAPER)[1]
    for chance, timeout in ((0.0, 10), (0.5, 14), (1.0, 19)):
        server.chance = chance
        server.core.campaign()
        assert server.core.election_timeout == timeout


def test_a_server_can_be_asked_when_its_next_timeout_is() -> None:
    """The caller can sleep until then and deliver all the ticks at once."""
    server = Group(3, election_ticks=10, **PAPER)[1]
    server.member.tick(server.core.ticks_left - 1)
    assert server.core.role is Role.FOLLOWER
    server.member.tick(server.core.ticks_left)
    assert server.core.role is Role.CANDIDATE


# --- votes


@pytest.mark.parametrize(
    ("size", "granted", "refused", "role"),
    [
        (1, 0, 0, Role.LEADER),
        (2, 0, 0, Role.CANDIDATE),
        (2, 1, 0, Role.LEADER),
        (3, 1, 0, Role.LEADER),
        (3, 0, 1, Role.CANDIDATE),
        (3, 0, 2, Role.FOLLOWER),
        (4, 1, 0, Role.CANDIDATE),
        (4, 2, 1, Role.LEADER),
        (5, 1, 2, Role.CANDIDATE),
        (5, 2, 0, Role.LEADER),
        (5, 2, 2, Role.LEADER),
        (5, 1, 3, Role.FOLLOWER),
    ],
)
def test_a_majority_of_votes_makes_a_leader(size: int, granted: int, refused: int, role: Role) -> None:
    """5.2: a candidate wins if it receives votes from a majority of the servers in the full cluster."""
    server = Group(size, **PAPER)[1]
    server.core.campaign()
    server.say()
    for i in range(granted + refused):
        server.hear(VoteReply(i + 2, 1, 1, i < granted))
    assert server.core.role is role


def test_a_vote_counts_once_however_often_it_comes() -> None:
    """5.5: Raft RPCs are idempotent."""
    server = Group(5, **PAPER)[1]
    server.core.campaign()
    server.say()
    for _ in range(5):
        server.hear(VoteReply(2, 1, 1, True))
    assert server.core.role is Role.CANDIDATE


def test_a_server_votes_once_in_a_term() -> None:
    """5.2: for at most one candidate in a given term, on a first-come-first-served basis."""
    voter = Group(3, **PAPER)[3]
    assert voter.hear(RequestVote(1, 3, 1, 0, 0)) == [VoteReply(3, 1, 1, True)]
    assert voter.hear(RequestVote(2, 3, 1, 0, 0)) == [VoteReply(3, 2, 1, False)]
    assert voter.hear(RequestVote(1, 3, 1, 0, 0)) == [VoteReply(3, 1, 1, True)]  # its answer may have been lost
    assert voter.hear(RequestVote(2, 3, 2, 0, 0)) == [VoteReply(3, 2, 2, True)]


def test_a_vote_is_remembered_by_who_restarts() -> None:
    """Figure 2: currentTerm and votedFor are on stable storage before the server responds."""
    voter = Group(3, **PAPER)[3]
    voter.syncs = False
    assert voter.hear(RequestVote(1, 3, 1, 0, 0)) == []
    voter.syncs = True
    assert voter.say() == [VoteReply(3, 1, 1, True)]
    voter.restart()
    assert voter.hear(RequestVote(2, 3, 1, 0, 0)) == [VoteReply(3, 2, 1, False)]


def test_a_candidate_follows_whoever_leads_in_its_term() -> None:
    """5.2: if the leader's term is at least as large as its own, the candidate returns to follower state."""
    server = Group(3, **PAPER)[1]
    server.core.campaign()
    server.hear(append(2, 1, 1, "1", after=0))
    assert (server.core.role, server.core.leader, server.terms) == (Role.FOLLOWER, 2, "1")


def test_a_candidate_goes_on_in_spite_of_a_leader_of_an_earlier_term() -> None:
    """5.2: if the term in the RPC is smaller, the candidate rejects it and continues in candidate state."""
    server = Group(["11", "11", "11"], **PAPER)[1]
    server.core.campaign()
    server.hear(append(2, 1, 1, "111", after=2))
    assert (server.core.role, server.terms) == (Role.CANDIDATE, "11")


@pytest.mark.parametrize(
    ("voter", "candidate", "granted"),
    [
        ("", "", True),
        ("11", "11", True),
        ("11", "111", True),
        ("111", "11", False),
        ("111", "2", True),
        ("2", "111", False),
        ("112", "122", True),
        ("1122", "112", False),
    ],
)
def test_nobody_votes_for_a_log_that_is_behind_its_own(voter: str, candidate: str, granted: bool) -> None:
    """5.4.1: the later last term is more up-to-date; with the same one the longer log is."""
    server = Group([voter, "", ""], **PAPER)[1]
    last_term = int(candidate[-1]) if candidate else 0
    assert server.hear(RequestVote(2, 1, 3, len(candidate), last_term)) == [VoteReply(1, 2, 3, granted)]


@given(st.lists(st.tuples(st.integers(0, 3), st.integers(1, 5)), max_size=40))
def test_there_is_one_leader_a_term(steps: list[tuple[int, int]]) -> None:
    """Figure 3, election safety: at most one leader can be elected in a given term."""
    group = Group(5, **PAPER)
    leaders: dict[int, int] = {}
    for step, id in steps:
        if step == 0:
            group[id].core.campaign()
        elif step == 1:
            group[id].restart()
        else:
            group.deliver(to=id)
        for leader in group.leaders:
            assert leaders.setdefault(group[leader].core.term, leader) == leader


# --- what the dissertation adds


def test_a_poll_changes_nothing() -> None:
    """Dissertation 9.6: a candidate first asks whether others would vote, and increments its term only if so."""
    group = Group(3)
    group.cut_off(1)
    group[1].member.tick(100)
    group.settle()
    assert (group[1].core.role, group[1].core.hard_state.term) == (Role.PRE_CANDIDATE, 0)
    group.heal()
    group[1].core.campaign()
    group.deliver(RequestVote)
    assert {group[id].core.hard_state.term for id in (2, 3)} == {0}


def test_who_comes_back_from_a_partition_disturbs_nobody() -> None:
    """Dissertation 9.6: a partitioned server would otherwise increase its term, and force the leader to step down."""
    group = Group(3, election_ticks=10)
    group.elect(1)
    group.cut_off(3)
    group.wait(100)
    group.heal()
    group.wait(20)
    assert (group.leaders, group[3].core.leader, group[3].core.term) == ([1], 1, 1)


def test_who_hears_a_leader_votes_for_nobody() -> None:
    """Dissertation 4.2.3: a request within the minimum election timeout of hearing from a leader is dropped."""
    group = Group(3, election_ticks=10)
    group.elect(1)
    follower = group[2]
    request = RequestVote(3, 2, 9, 9, 9)
    follower.core.tick(9)
    assert follower.hear(request) == []
    assert follower.core.term == 1
    follower.core.tick()
    assert follower.hear(request) == [VoteReply(2, 3, 9, True)]


def test_a_leader_without_a_majority_steps_down() -> None:
    """Dissertation 6.2: if an election timeout elapses without a successful round of heartbeats to a majority."""
    group = Group(5, election_ticks=10)
    group.elect(1)
    group.cut_off(1, 2)
    group.wait(20)
    assert not group[1].leads
    assert group[1].core.leader == 0  # so that clients try another server
