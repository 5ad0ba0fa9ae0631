"""Membership changes combined with crashes, partitions and other changes."""

import pytest

from memoradb.consensus.raft.events import Event
from memoradb.consensus.raft.membership import Configuration, Transition
from memoradb.consensus.raft.messages import AppendEntries, AppendReply, Heartbeat, VoteReply
from memoradb.core.errors import ForeignDirectory
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.opening.directory import open_directory
from tests.consensus.cores import Group, learner, removed, voter
from tests.consensus.simulation import RUNS, ambush, fault, simulate, voters

GRAPH = "6d656d6f-7261-4000-8000-000000000001"


def test_changes_of_two_leaders_do_not_overlap() -> None:
    """Reproduce the bug in the dissertation's original algorithm.

    One leader adds a server and the next, unaware of that, removes another. The two resulting configurations have
    disjoint majorities.
    """
    group = Group(4)
    group.elect(1)
    group.join(5)
    group[1].change(learner(5))
    group.settle()
    group.cut_off(1, 5)
    group[1].change(voter(5))
    group.settle()  # only server 5 receives the change
    group.elect(2)
    group[2].change(removed(1))
    group.settle()
    group[2].propose("a")
    group.settle()
    assert group[2].core.configuration.voters == (2, 3, 4)
    group.heal()
    group.cut_off(3, 4)  # 1, 2 and 5 would be a majority if server 1's change took effect
    for _ in range(3):
        group[1].core.campaign()
        group[5].core.campaign()
        group.wait(60)
        assert not {1, 5} & set(group.leaders)
    group.heal()
    group.wait(100)
    assert [group[id].applied for id in (2, 3, 4)] == [["a"]] * 3


def joint_group(transition: Transition) -> Group:
    """Return a group with a committed joint configuration from 1, 2, 3 to 1, 4, 5."""
    group = Group(3)
    group.elect(1)
    for id in (4, 5):
        group.join(id)
        group[1].change(learner(id))
        group.settle()
    group[1].change(voter(4), voter(5), removed(2), removed(3), transition=transition)
    return group


@pytest.mark.parametrize("tried", [False, True])
def test_the_next_leader_ends_what_a_joint_configuration_began(tried: bool) -> None:
    """The first leader crashes before it proposes, or before it replicates, the final configuration."""
    group = joint_group(Transition.IMPLICIT)
    group.deliver(AppendEntries)
    if tried:
        group.deliver(AppendReply)
        assert group[1].core.configuration.is_joint
        assert len(group[1].terms) > len(group[2].terms)
        group.lose()
    group[1].crash()
    group.wait(200)
    (leader,) = group.leaders
    assert group[leader].core.configuration == Configuration((1, 4, 5))
    assert leader in (4, 5)


def test_a_joint_configuration_is_left_although_a_transfer_came_between() -> None:
    """During a transfer the leader drops even its own proposals, so it must retry."""
    group = joint_group(Transition.IMPLICIT)
    group.deliver(AppendEntries)
    group[1].core.transfer(2)
    group.cut_off(2)
    group.settle()
    assert group[1].core.configuration.is_joint
    group.wait(40)  # no client writes
    assert (group.leaders, group[1].core.configuration) == ([1], Configuration((1, 4, 5)))


def test_a_majority_can_be_removed_at_once() -> None:
    """The removed servers may shut down as soon as the new configuration is in effect."""
    group = Group(5)
    group.elect(1)
    group[1].change(removed(3), removed(4), removed(5))
    group.settle()
    for id in (3, 4, 5):
        group[id].crash()
    group[1].propose("a")
    group.settle()
    assert group[2].applied == ["a"]


def test_a_majority_that_is_gone_cannot_be_removed() -> None:
    """The old majority must agree too, or the two sides of a partition could remove each other."""
    group = Group(5)
    group.elect(1)
    for id in (3, 4, 5):
        group[id].crash()
    group[1].change(removed(3), removed(4), removed(5))
    group.settle()
    assert group[1].core.configuration == group.begins


def test_a_learner_votes_when_it_was_promoted_without_its_knowledge() -> None:
    """1 and 2 know that 3 is a voter, and 1 is gone: without the vote of 3 there is no majority."""
    group = Group(2)
    group.elect(1)
    group.join(3)
    group[1].change(learner(3))
    group.settle()
    group.cut_off(3)
    group[1].change(voter(3))
    group.settle()
    assert group[3].core.configuration.learners == (3,)
    group[1].crash()
    group.heal()
    group.elect(2)
    assert group[3].core.configuration.voters == (1, 2, 3)


def test_a_wiped_disk_does_not_come_back_under_its_old_number() -> None:
    """Its votes and acknowledgements are lost, so it must rejoin as a learner with a new id."""
    with pytest.raises(ForeignDirectory):
        open_directory(MemoryVfs(), "/db", False, lambda: GRAPH, as_member=True)


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_lost_disks_are_replaced_while_clients_write(seed: int, storage: bool) -> None:
    cluster = simulate(seed, fault("lost disk", 300, 200, 2), fault("lost disk", 1_500, 200, 1), storage=storage)
    assert not {1, 2} & set(voters(cluster))


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_a_partition_in_the_middle_of_a_change_loses_nothing(seed: int, storage: bool) -> None:
    """RethinkDB 2.2 lost writes when a partition coincided with a membership change."""
    faults = [
        item
        for i in range(4)
        for item in (
            fault("members", 200 + 500 * i, 0, *((3, 4, 5) if i % 2 else (1, 2, 3)), level=0.7),
            fault("partition", 230 + 500 * i, 300, 1, i % 2 + 3),
        )
    ]
    cluster = simulate(seed, *faults, length=3_000, storage=storage)
    assert voters(cluster) == (3, 4, 5)


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_machines_fall_while_members_change(seed: int, storage: bool) -> None:
    """Dqlite lost writes and took wrong snapshots when servers crashed after a reconfiguration or snapshot."""
    faults = [
        item
        for i in range(4)
        for item in (
            fault("members", 200 + 500 * i, 0, *((3, 4, 5) if i % 2 else (1, 2, 3))),
            fault("ambush", 200 + 500 * i, 300, 1, 2, 3, 4, 5, level=ambush(Event.CONFIGURED)),
            fault("ambush", 450 + 500 * i, 300, 1, 2, 3, 4, 5, level=ambush(Event.SNAPSHOT_RESTORED)),
        )
    ]
    cluster = simulate(seed, *faults, length=3_000, storage=storage, compact=5)
    assert voters(cluster) == (3, 4, 5)


def test_a_candidate_that_learns_of_its_removal_does_not_lead() -> None:
    """A denied vote reveals that the candidate's removal is committed, while another vote is in flight."""
    group = Group(4, pre_vote=False, check_quorum=False)
    group.elect(1)
    group[1].change(removed(4))
    group.deliver(AppendEntries, to=4)  # it has the change, and does not know that it is committed
    group.cut_off(4)
    group.settle()
    group[1].propose("a")  # server 1 now has the longer log, so it denies its vote
    group[4].core.campaign()
    (request,) = [message for message in group[4].say() if message.to == 1]
    (refusal,) = [message for message in group[1].hear(request) if message.to == 4]
    group[4].hear(refusal)
    for id in (2, 3):
        group[4].hear(VoteReply(id, 4, group[4].core.term, True))
    assert group[4].core.configuration.voters == (1, 2, 3)
    assert not group[4].leads


def test_a_leader_whom_a_member_does_not_know_hears_of_its_later_term() -> None:
    """The member inflated its term campaigning among removed servers, and would reject the leader forever."""
    server = Group(3, term=5, pre_vote=False, check_quorum=False)[3]
    (reply,) = server.hear(Heartbeat(4, 3, 2, 0, 1))
    assert isinstance(reply, AppendReply)
    assert (reply.to, reply.term) == (4, 5)
    assert not server.hear(Heartbeat(1, 3, 2, 0, 1))  # it will be asked for its vote
