"""Leadership transfer (dissertation 3.10)."""

import pytest

from memoradb.consensus.raft.messages import AppendEntries, TimeoutNow, TransferRequest
from memoradb.core.errors import ProposalDropped
from tests.consensus.cores import Group, learner


def test_another_leads_without_waiting_for_a_timeout() -> None:
    """3.10: the target begins an election at once, and the others vote although they hear a leader."""
    group = Group(3)
    group.elect(1)
    group[1].core.transfer(3)
    group.settle()
    assert (group.leaders, group[3].core.term) == ([3], 2)


def test_the_target_is_brought_up_to_date_first() -> None:
    """3.10: the prior leader fully updates the target's log to match its own, then sends TimeoutNow."""
    group = Group(3)
    group.elect(1)
    group.cut_off(3)
    group[1].propose("a")
    group.settle()
    group.heal()
    group[1].core.transfer(3)
    assert not group.deliver(TimeoutNow)
    group.wait(5)
    assert group.leaders == [3]
    assert group[3].applied == ["a"]


def test_a_leader_that_hands_over_takes_no_commands() -> None:
    """3.10: the prior leader stops accepting new client requests."""
    group = Group(3)
    group.elect(1)
    group[1].core.transfer(3)
    with pytest.raises(ProposalDropped) as dropped:
        group[1].propose("a")
    assert dropped.value.retryable


def test_a_transfer_that_fails_is_given_up() -> None:
    """3.10: if it does not complete after about an election timeout, the prior leader resumes accepting requests."""
    group = Group(3, election_ticks=10)
    group.elect(1)
    group.cut_off(3)
    group[1].core.transfer(3)
    group.wait(10)
    group[1].propose("a")
    group.settle()
    assert group[2].applied == ["a"]


def test_a_follower_passes_the_wish_on() -> None:
    """Operators need not know who leads."""
    group = Group(3)
    group.elect(1)
    group[2].core.transfer(3)
    assert group.deliver() == [TransferRequest(2, 1, 3)]
    group.settle()
    assert group.leaders == [3]


def test_only_a_voter_can_be_the_target() -> None:
    """3.10: leadership goes to a server that can win an election; nor does the leader hand over to itself."""
    group = Group(3)
    group.elect(1)
    group.join(4)
    group[1].change(learner(4))
    group.settle()
    for target in (1, 4, 9):
        group[1].core.transfer(target)
        group.settle()
        group[1].propose("a")
    assert group.leaders == [1]


def test_a_second_wish_takes_the_place_of_the_first() -> None:
    group = Group(3)
    group.elect(1)
    group.cut_off(3)
    group[1].core.transfer(3)
    group[1].core.transfer(2)
    group.settle()
    assert group.leaders == [2]


def test_the_old_leader_follows_the_new_one() -> None:
    group = Group(3)
    group.elect(1)
    group[1].core.transfer(2)
    group.settle()
    group[2].propose("a")
    assert {message.to for message in group.deliver(AppendEntries)} == {1, 3}
    group.settle()
    assert group[1].applied == ["a"]
