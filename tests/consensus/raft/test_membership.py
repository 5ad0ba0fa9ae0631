"""Online membership changes (paper, section 6; dissertation 4).

Unlike in the paper, a configuration takes effect when its entry is applied, not when it is appended. A truncated entry
therefore needs no undo, but a member with an unapplied change must not campaign.
"""

from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.consensus.raft.membership import Change, Configuration, MemberStep, Refusal, Transition
from memoradb.consensus.raft.messages import AppendEntries, AppendReply, HeartbeatReply, Message, RequestVote, VoteReply
from memoradb.consensus.raft.quorum import Vote, joint_outcome
from memoradb.core.errors import MembershipRefused, PeerNotFound
from tests.consensus.cores import Group, learner, removed, voter

EXPLICIT = Transition.EXPLICIT


def refusal(group: Group, *steps: MemberStep, **more: Transition) -> str:
    """Return the reason why the leader refuses a change."""
    with pytest.raises(MembershipRefused) as refused:
        group[1].change(*steps, **more)
    return refused.value.reason


# --- one server at a time


@given(st.sets(st.integers(1, 6), min_size=1), st.integers(1, 6), st.booleans())
def test_majorities_before_and_after_one_step_overlap(voters: set[int], member: int, joins: bool) -> None:
    """Dissertation 4.1: when a single server is added or removed, no two disjoint majorities can exist."""
    before = Configuration(tuple(sorted(voters)))
    if not joins and voters <= {member}:
        return
    after = before.after(Change(((voter if joins else removed)(member),)))
    for one in combinations(before.voters, len(before.voters) // 2 + 1):
        for other in combinations(after.voters, len(after.voters) // 2 + 1):
            assert set(one) & set(other)


def test_two_voters_are_not_changed_at_once() -> None:
    """Dissertation 4.1: only such changes are allowed directly; all others are series of them, or joint."""
    with pytest.raises(MembershipRefused) as refused:
        Configuration((1, 2, 3)).changed((voter(4), voter(5)))
    assert refused.value.reason == Refusal.SEVERAL_VOTERS.name


def test_a_new_server_catches_up_before_it_votes() -> None:
    """Dissertation 4.2.1: it joins as a non-voting member; once it has caught up, the reconfiguration proceeds."""
    group = Group(3)
    group.elect(1)
    group[1].propose("a")
    group.join(4)
    assert refusal(group, voter(4)) == "NOT_CAUGHT_UP"
    group[1].change(learner(4))
    group.deliver(AppendEntries)
    group.deliver(AppendReply)
    assert refusal(group, voter(4)) == "NOT_CAUGHT_UP"
    group.settle()
    group[1].change(voter(4))
    group.settle()
    assert group[4].applied == ["a"]
    assert {server.core.configuration.voters for server in group.servers.values()} == {(1, 2, 3, 4)}


def test_a_learner_counts_for_nothing() -> None:
    """Dissertation 4.2.1: it is not yet counted towards majorities for voting or commitment purposes."""
    group = Group(3)
    group.elect(1)
    group.join(4)
    group[1].change(learner(4))
    group.settle()
    group.cut_off(2, 3)  # connected to each other, but not to the leader
    group[1].propose("a")
    group.settle()
    assert (group[4].terms[-1], group[1].applied) == ("1", [])
    group[4].member.tick(100)
    assert group[4].say() == []  # nor does it campaign


def test_one_change_after_another() -> None:
    """Dissertation 4.1: a change begins only after the entry of the last one has committed."""
    group = Group(3)
    group.elect(1)
    group[1].change(removed(3))
    assert refusal(group, removed(2)) == "UNAPPLIED"
    group.settle()
    group[1].change(removed(2))
    group.settle()
    assert group[1].core.configuration.voters == (1,)


def test_a_new_leader_changes_nothing_before_it_knows_what_is_committed() -> None:
    """Ongaro's correction of 2015: a leader must commit an entry of its term first; two changes might else overlap."""
    group = Group(4)
    group.elect(1)
    group[1].change(removed(4))
    group.deliver(AppendEntries)  # stored everywhere, but not yet known to be committed
    group[1].crash()
    group.elect(2, settle=False)
    with pytest.raises(MembershipRefused) as refused:
        group[2].change(removed(1))
    assert refused.value.reason == "UNAPPLIED"
    group.settle()
    group[2].change(removed(1))
    group.settle()
    assert group[2].core.configuration.voters == (2, 3)


def test_a_leader_that_is_removed_steps_down() -> None:
    """Dissertation 4.2.2: once the entry is committed; the others then elect a leader among them."""
    group = Group(3, election_ticks=10)
    group.elect(1)
    group[1].change(removed(1))
    assert group[1].leads  # until a majority has it
    group.settle()
    assert not group[1].leads
    group.wait(60)
    (leader,) = group.leaders
    assert leader in (2, 3)
    assert group[leader].core.configuration.voters == (2, 3)


def test_a_removed_server_deposes_nobody() -> None:
    """Dissertation 4.2.3: it hears no heartbeats any more, and would otherwise start new elections for ever."""
    group = Group(4, election_ticks=10, pre_vote=False)
    group.elect(1)
    group.cut_off(4)
    group[1].change(removed(4))
    group.settle()
    group.heal()
    term = group[1].core.term
    group.wait(200)  # 4 does not know that it was removed
    assert group[4].core.term > term
    assert (group.leaders, group[1].core.term) == ([1], term)


def test_a_group_keeps_a_voter() -> None:
    group = Group(1)
    group.elect(1)
    with pytest.raises(MembershipRefused) as refused:
        group[1].core.configuration.after(Change((removed(1),)))
    assert refused.value.reason == "NO_VOTER_LEFT"


# --- joint consensus


def joint_group() -> Group:
    """Return a group in the joint configuration from 1, 2, 3 to 1, 4, 5."""
    group = Group(3)
    group.elect(1)
    for id in (4, 5):
        group.join(id)
        group[1].change(learner(id))
        group.settle()
    group[1].change(voter(4), voter(5), removed(2), removed(3), transition=EXPLICIT)
    group.settle()
    assert group[1].core.configuration == Configuration((1, 4, 5), outgoing=(1, 2, 3))
    return group


def test_in_a_joint_configuration_all_servers_get_all_entries() -> None:
    """Section 6: log entries are replicated to all servers in both configurations."""
    group = joint_group()
    group[1].propose("a")
    group.settle()
    assert [server.applied for server in group.servers.values()] == [["a"]] * 5


@pytest.mark.parametrize(("away", "committed"), [((2, 4), True), ((2, 3), False), ((4, 5), False), ((3,), True)])
def test_both_majorities_must_have_an_entry(away: tuple[int, ...], committed: bool) -> None:
    """Section 6: agreement requires separate majorities from both the old and new configurations."""
    group = joint_group()
    group.cut_off(*away)
    group[1].propose("a")
    group.settle()
    assert (group[1].applied == ["a"]) is committed


def test_both_majorities_must_elect_a_leader() -> None:
    """Section 6: for elections, too."""
    old, new = (1, 2, 3), (1, 4, 5)
    assert joint_outcome(new, old, {1: True, 4: True}) is Vote.PENDING
    assert joint_outcome(new, old, {1: True, 4: True, 2: True}) is Vote.WON
    assert joint_outcome(new, old, {1: True, 4: True, 2: False, 3: False}) is Vote.LOST


@pytest.mark.parametrize("next_leader", [2, 4])
def test_any_server_of_either_may_lead(next_leader: int) -> None:
    """Section 6: any server from either configuration may serve as leader; and it can complete the change."""
    group = joint_group()
    group[1].crash()
    group.elect(next_leader)
    group[next_leader].change()
    group[1].start()
    group.wait(80)
    (leader,) = group.leaders
    assert leader in (1, 4, 5)
    assert group[leader].core.configuration == Configuration((1, 4, 5))


def test_the_leader_leaves_a_joint_configuration_by_itself() -> None:
    """Section 6: once C-old,new has been committed, it is safe to create an entry describing C-new."""
    group = Group(3)
    group.elect(1)
    group.join(4)
    group[1].change(learner(4))
    group.settle()
    group[1].change(voter(4), removed(3))
    group.settle()
    assert group[1].core.configuration == Configuration((1, 2, 4))


def test_in_a_joint_configuration_nothing_else_is_changed() -> None:
    """Section 6: the transition ends before the next one begins."""
    group = joint_group()
    assert refusal(group, removed(5)) == "IN_JOINT"
    group[1].change()
    group.settle()
    assert refusal(group) == "NOT_JOINT"


def test_a_voter_that_becomes_a_learner_votes_until_the_end() -> None:
    """Section 6: the old configuration counts as it was until it is left."""
    group = Group(3)
    group.elect(1)
    group[1].change(learner(3), removed(2), transition=EXPLICIT)
    group.settle()
    assert group[1].core.configuration == Configuration((1,), outgoing=(1, 2, 3), next_learners=(3,))
    group[1].change()
    group.settle()
    assert group[1].core.configuration == Configuration((1,), learners=(3,))


def test_who_has_a_change_to_apply_does_not_campaign() -> None:
    """Otherwise the server could win an election in an outdated configuration."""
    group = Group(3, apply_bytes=1)
    group.elect(1)
    group[1].propose("a")
    group[1].change(removed(3))
    group.cut_off(3)
    group.settle()
    group[2].core.log.applied = 1  # the state machine is slow
    group[2].core.campaign()
    assert not [message for message in group[2].say() if isinstance(message, RequestVote)]


@pytest.mark.parametrize("reply", [AppendReply(3, 1, 9, 0), VoteReply(3, 1, 9, False, False), HeartbeatReply(3, 1, 9)])
def test_a_reply_from_a_removed_member_is_refused_and_its_term_deposes_nobody(reply: Message) -> None:
    group = Group()
    group.elect(1)
    group[1].change(removed(3))
    group.settle()
    with pytest.raises(PeerNotFound, match="cannot step as peer not found"):
        group[1].core.step(reply)
    assert group[1].hear(reply) == []
    assert group[1].leads
