"""Log compaction and snapshots (paper, section 7; dissertation 5)."""

from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import AppendEntries, AppendReply, InstallSnapshot, Snapshot
from tests.consensus.cores import Group, append, learner


def group_with_snapshot() -> Group:
    """Server 3 was away while others committed three commands, and the leader has discarded their entries."""
    group = Group(3)
    group.elect(1)
    group.cut_off(3)
    group[1].propose("a", "b", "c")
    group.settle()
    group[1].compact()
    group.lose()
    group.heal()
    return group


def test_a_snapshot_takes_the_place_of_what_is_committed() -> None:
    """Section 7: the log up to there is discarded; the snapshot has the last included index and term."""
    group = group_with_snapshot()
    assert (group[1].saved.index, group[1].saved.term, group[1].terms) == (4, 1, "")
    group[1].propose("d")  # the term of the entry before is still known: the consistency check needs it
    group.deliver(AppendEntries, to=2)
    assert group[2].terms == "11111"


def test_who_needs_a_discarded_entry_gets_the_state_instead() -> None:
    """Section 7: the leader uses InstallSnapshot when it has already discarded the next log entry it needs to send."""
    group = group_with_snapshot()
    group.wait(10)
    assert group[3].applied == ["a", "b", "c"]
    assert group[3].core.log.base_index == 4
    group[1].propose("d")
    group.settle()
    assert group[3].applied == ["a", "b", "c", "d"]


def test_no_snapshot_is_sent_to_who_lacks_only_entries_that_are_there() -> None:
    """Section 7: snapshots are for slow followers and new servers; most have the entry already."""
    group = group_with_snapshot()
    group[1].propose("d")
    assert not [message for message in group[1].say() if isinstance(message, InstallSnapshot)]


def test_a_snapshot_replaces_a_log_that_is_not_part_of_it() -> None:
    """Section 7: the follower discards its entire log; it is all superseded, and may have conflicting entries."""
    follower = Group(["1122222", "", ""])[1]
    snapshot = Snapshot(5, 3, follower.core.configuration, b"\x91\xa1a")
    assert follower.hear(InstallSnapshot(2, 1, 4, snapshot)) == [AppendReply(1, 2, 4, 5)]
    assert (follower.terms, follower.applied, follower.committed) == ("", ["a"], 5)


def test_a_snapshot_of_a_prefix_leaves_what_follows() -> None:
    """Section 7: entries covered by the snapshot are deleted, but those following it are still valid and retained."""
    follower = Group(["11222", "", ""])[1]
    snapshot = Snapshot(3, 2, follower.core.configuration, b"\x91\xa1a")
    follower.hear(InstallSnapshot(2, 1, 2, snapshot))
    assert (follower.terms[-2:], follower.core.log.last_index, follower.committed) == ("22", 5, 3)


def test_an_old_snapshot_takes_nothing_back() -> None:
    """Section 7: an old snapshot may arrive by retransmission or by mistake."""
    follower = Group(3)[1]
    follower.hear(append(2, 1, 1, "1111", after=0, committed=4))
    applied = list(follower.applied)
    snapshot = Snapshot(2, 1, follower.core.configuration, b"\x91\xa1a")
    assert follower.hear(InstallSnapshot(2, 1, 1, snapshot)) == [AppendReply(1, 2, 1, 4)]
    assert (follower.applied, follower.committed) == (applied, 4)


def test_a_snapshot_tells_who_the_members_are() -> None:
    """Section 7: it includes the latest configuration as of the last included index."""
    group = Group(3)
    group.elect(1)
    group.cut_off(3)
    group[1].change(learner(4))
    group.settle()
    group[1].compact()
    group.heal()
    group.wait(10)
    assert group[3].core.configuration == Configuration((1, 2, 3), learners=(4,))


def test_a_server_restarts_from_its_snapshot() -> None:
    """Section 7: the state machine begins with the snapshot's state, and replays what follows it."""
    group = group_with_snapshot()
    group[1].propose("d")
    group.settle()
    group[1].restart()
    assert group[1].applied[:3] == ["a", "b", "c"]
    group.elect(2)
    assert group[1].applied == ["a", "b", "c", "d"]


def test_a_snapshot_that_is_lost_is_sent_again() -> None:
    """5.3 applied to snapshots: without a response, the leader times out and retries."""
    group = group_with_snapshot()
    while not any(isinstance(message, InstallSnapshot) for message in group.collect()):
        group[1].member.tick()
        group.deliver()
    group.lose(InstallSnapshot)
    group.wait(200)
    assert group[3].applied == ["a", "b", "c"]


def test_nothing_else_is_sent_while_a_snapshot_is_on_its_way() -> None:
    """Dissertation 5: later entries are useless until the snapshot is installed, which may take a long time."""
    group = group_with_snapshot()
    while not any(isinstance(message, InstallSnapshot) for message in group.collect()):
        group[1].member.tick()
        group.deliver()
    group[1].propose("d")
    assert not [message for message in group[1].say() if isinstance(message, AppendEntries) and message.to == 3]
    group.settle()
    assert group[3].applied == ["a", "b", "c", "d"]
