"""Backpressure: members bound their buffers and tell clients to retry."""

from collections.abc import Sequence

import pytest

from memoradb.consensus.raft.log import ENTRY_BYTES
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import AppendEntries, Entry
from memoradb.core.errors import ProposalDropped
from tests.consensus.cores import Group, Server, learner


def propose_until_refused(server: Server, command: str = "x" * 10) -> int:
    """Return the number of proposals accepted before the first refusal."""
    for count in range(1_000):
        try:
            server.propose(command)
        except ProposalDropped:
            return count
    raise AssertionError("everything was taken")


def test_proposals_wait_for_others_to_be_committed() -> None:
    """Otherwise a leader without a majority would fill its memory and disk."""
    group = Group(3, uncommitted_bytes=50)
    group.elect(1)
    assert propose_until_refused(group[1]) == 5
    group.settle()
    assert group[2].applied == ["x" * 10] * 5  # refused proposals are never applied
    assert propose_until_refused(group[1]) == 5


def test_a_change_of_the_members_that_was_refused_is_not_waited_for() -> None:
    """The dropped change is not in the log, so it must not block the next one."""
    group = Group(3, uncommitted_bytes=50)
    group.elect(1)
    group.join(4)
    propose_until_refused(group[1])
    with pytest.raises(ProposalDropped):
        group[1].change(learner(4))
    group.settle()
    group[1].change(learner(4))
    group.settle()
    assert group[1].core.configuration.learners == (4,)


def test_clients_learn_that_they_may_come_again() -> None:
    """The error has a transient code, which makes drivers retry automatically."""
    group = Group(3, uncommitted_bytes=50)
    group.elect(1)
    propose_until_refused(group[1])
    with pytest.raises(ProposalDropped) as refused:
        group[1].propose("x")
    assert refused.value.retryable
    assert refused.value.code.startswith("Neo.TransientError.")


def test_a_proposal_that_is_larger_than_the_limit_is_taken_alone() -> None:
    """Otherwise its client would retry forever."""
    group = Group(3, uncommitted_bytes=50)
    group.elect(1)
    assert propose_until_refused(group[1], "x" * 100) == 1
    group.settle()
    assert propose_until_refused(group[1], "x" * 100) == 1


def test_a_new_leader_begins_without_the_debts_of_the_old_one() -> None:
    """A new leader does not know how much is uncommitted, and its no-op entry must always fit."""
    group = Group(3, uncommitted_bytes=50)
    group.elect(1)
    group.cut_off(1)
    propose_until_refused(group[1])
    group.elect(2)
    assert propose_until_refused(group[2]) == 5


@pytest.mark.parametrize(
    ("settings", "count"), [({"window_messages": 3}, 3), ({"window_bytes": 3 * (10 + ENTRY_BYTES)}, 3)], ids=str
)
def test_a_slow_follower_is_sent_no_more_than_its_window(settings: dict[str, int], count: int) -> None:
    """The window limits messages and bytes per follower, without slowing the other followers."""
    group = Group(3, **settings)
    group.elect(1)
    for _ in range(8):
        group[1].propose("x" * 10)
        group.deliver(AppendEntries, to=2)
        group.deliver(to=1)
    waiting = [message for message in group.collect() if isinstance(message, AppendEntries) and message.to == 3]
    assert sum(len(message.entries) for message in waiting) == count
    assert group[1].applied == ["x" * 10] * 8
    group.settle()
    assert group[3].applied == ["x" * 10] * 8


def test_committed_entries_are_applied_in_pieces() -> None:
    """A long backlog is neither loaded into memory nor applied all at once."""
    sizes: list[int] = []

    class Watched(Server):
        def apply(self, entries: Sequence[Entry], configuration: Configuration) -> None:
            sizes.append(len(entries))
            super().apply(entries, configuration)

    group = Group(1, apply_bytes=3 * ENTRY_BYTES + 30)
    server = group.servers[1] = Watched(1, group.begins, group.config, "1" * 10)
    group.elect(1)
    assert len(server.applied) == 10
    assert max(sizes) <= 3
