"""The effects of configuration options and of reports from the host."""

from typing import Any

import pytest

from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.log import RaftLog
from memoradb.consensus.raft.messages import AppendEntries, Proposal, VoteReply
from memoradb.consensus.raft.progress import Flow
from memoradb.core.errors import ConfigurationError, NotLeader
from tests.consensus.cores import Group, entries, removed, voter


@pytest.mark.parametrize(
    "settings",
    [
        {"election_ticks": 5, "heartbeat_ticks": 5},
        {"heartbeat_ticks": 0},
        {"lease_reads": True, "check_quorum": False},
        {"lease_reads": True, "lease_ticks": 15},
        {"window_messages": 0},
        {"message_bytes": 0},
        {"apply_bytes": 0},
        {"uncommitted_bytes": 0},
    ],
    ids=str,
)
def test_settings_by_which_no_group_could_work_are_refused(settings: dict[str, Any]) -> None:
    with pytest.raises(ConfigurationError):
        Config(**settings)


def test_what_is_safe_is_the_default() -> None:
    config = Config()
    assert (config.pre_vote, config.check_quorum, config.step_down_when_removed) == (True, True, True)
    assert (config.lease_reads, config.forward_proposals) == (False, False)


def test_a_follower_names_the_leader_and_passes_nothing_on() -> None:
    """A forwarding follower cannot know the outcome, so the client should contact the leader itself."""
    group = Group(3)
    with pytest.raises(NotLeader) as refused:
        group[2].propose("a")
    assert refused.value.leader == 0
    group.elect(1)
    with pytest.raises(NotLeader) as refused:
        group[2].propose("a")
    assert refused.value.leader == 1
    assert group.collect() == []


def test_a_follower_passes_proposals_on_if_told_to() -> None:
    group = Group(3, forward_proposals=True)
    group.elect(1)
    assert group[2].propose("a") == 0  # a forwarded proposal has no index yet
    assert [type(message) for message in group.deliver()] == [Proposal]
    group.settle()
    assert group[2].applied == ["a"]


def test_who_knows_that_the_leader_is_gone_need_not_wait_for_the_timeout() -> None:
    """A follower that believes its leader is alive would refuse to vote."""
    group = Group(3)
    group.elect(1)
    group[1].crash()
    group[2].core.campaign()
    group.settle()
    assert group.leaders == []
    group[3].core.forget_leader()
    group[2].core.campaign()
    group.settle()
    assert group.leaders == [2]


def test_a_leader_learns_that_what_it_sent_was_lost() -> None:
    """The transport can report a failure early; the leader then probes until the follower responds."""
    group = Group(3)
    group.elect(1)
    progress = group[1].core.progress[3]
    group[1].propose("a")
    group.lose(AppendEntries, to=3)
    assert (progress.flow, progress.next_index) == (Flow.REPLICATE, 3)
    group[1].core.unreachable(3)
    assert (progress.flow, progress.next_index) == (Flow.PROBE, 2)
    group.wait(5)
    assert group[3].applied == ["a"]


@pytest.mark.parametrize("steps_down", [True, False])
def test_a_removed_leader_steps_down_unless_told_otherwise(steps_down: bool) -> None:
    group = Group(3, step_down_when_removed=steps_down)
    group.elect(1)
    group[1].change(removed(1))
    group.settle()
    assert group[1].leads != steps_down
    assert group[2].core.configuration.voters == (2, 3)


def test_entries_that_are_not_durable_are_applied_only_if_the_host_orders_both() -> None:
    """A host that applied a committed entry before writing it could keep its effects but lose it in a crash."""
    for applies, count in ((False, 0), (True, 1)):
        log = RaftLog(Group(1)[1], applies_unwritten=applies)
        log.append(entries("1"))
        log.commit(1)
        assert len(log.unapplied()) == count


def test_of_a_change_that_is_made_twice_the_second_is_none() -> None:
    group = Group(3)
    group.elect(1)
    before = group[1].core.configuration
    group[1].change(voter(3))
    group.settle()
    assert group[1].core.configuration == before


def test_a_vote_from_a_stranger_does_not_count() -> None:
    """The sender may be a former member."""
    group = Group(3, pre_vote=False)
    group[1].core.campaign()
    group.lose()
    group[1].hear(VoteReply(9, 1, group[1].core.term, True))
    assert group.leaders == []
