"""Replicas agree on the order of changes and the resulting state, despite failures."""

from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from memoradb.consensus.raft.membership import Change, MemberStep, Operation
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import (
    CorruptionError,
    DuplicateRequest,
    OutcomeUnknown,
    ProposalDropped,
    ReadOnlyDatabase,
    WriteConflict,
)
from memoradb.core.origin import Origin
from memoradb.memql.changes import committed_changes
from memoradb.storage.disk.vfs_memory import Crashed
from memoradb.storage.engine import Engine
from memoradb.storage.opening.salvage import salvage
from memoradb.storage.view import Element
from tests.cluster.replicas import PATH, Replicas, adding, damage, grown, left_behind, values


def test_what_the_leader_writes_all_have() -> None:
    group = Replicas()
    group.elect(1)
    group.write(1, 5, 6)
    assert [values(replica) for replica in group.up.values()] == [[5, 6]] * 3
    assert len(group.states()) == 1


def test_readers_see_nothing_that_may_be_undone_and_the_next_writer_does() -> None:
    group = Replicas()
    leader = group.elect(1)
    group.write(1, 5, settle=False)
    group.write(1, 6, settle=False)
    assert values(leader) == []
    seen: list[int] = []
    leader.write(lambda view: seen.append(len(view.nodes_with_label("Value"))))
    assert seen == [2]
    group.settle()
    assert values(leader) == [5, 6]


def test_a_leader_forgets_what_did_not_become_the_groups() -> None:
    """The leader had applied the uncommitted change for later writers. Open readers keep their snapshot."""
    group = Replicas()
    old = group.elect(1)
    group.write(1, 1, 2)
    group.cut = {1}
    lost = group.write(1, 3, 4)
    reader = old.engine.snapshot()
    group.elect(2)
    group.write(2, 5)
    group.cut = set()
    group.wait(5)
    assert [values(replica) for replica in group.up.values()] == [[1, 2, 5]] * 3
    assert values(reader) == [1, 2]
    assert len(group.states()) == 1
    assert isinstance(lost.exception(0), ProposalDropped)
    group.elect(1)
    group.write(1, 6)
    assert values(group[3]) == [1, 2, 5, 6]


def test_a_write_that_changes_nothing_is_marked_on_all_members_and_conflicts_after_a_takeover() -> None:
    def setting(value: int) -> Any:
        return lambda view: view.set_property(Element.NODE, np.zeros(1, np.int64), "value", lift([value]))

    group = Replicas()
    group.elect(1)
    group.write(1, 5)
    position = group[2].engine.position
    with group[2].engine.begin() as late:
        setting(6)(late.view)
        group[1].write(setting(5))
        group.settle()
        group.elect(2)
        with pytest.raises(WriteConflict):
            group[2].engine.pipeline.submit(late)
        late.rollback()
    for member in group.up.values():
        assert not list(committed_changes(member.engine, position))


def test_a_request_that_is_sent_again_to_the_next_leader_happens_once() -> None:
    group = Replicas()
    group.elect(1)
    first = group[1].write(adding(1), Origin(request="a"))
    group.settle()
    group.stop(1)
    leader = group.elect(2)
    with pytest.raises(DuplicateRequest) as caught:
        leader.write(adding(1), Origin(request="a"))
    assert caught.value.first == first.result(0)
    leader.write(adding(2), Origin(request="b"))
    group.settle()
    assert values(leader) == [1, 2]


def test_whoever_waits_for_what_is_not_committed_learns_that_nobody_knows() -> None:
    group = Replicas()
    leader = group.elect(1).replica
    group.write(1, 1, settle=False)
    position = leader.committed + 1
    with pytest.raises(OutcomeUnknown):
        leader.wait(position)
    group.settle()
    leader.wait(position)
    group[3].replica.wait(position)


def test_a_reader_with_a_bookmark_waits_for_a_follower_that_is_behind() -> None:
    """The reader has seen a later state elsewhere, and must not go back in time."""
    group = Replicas()
    group.elect(1)
    group.cut = {3}
    reached = group[3].replica.reach(group.write(1, 1).result(0))
    assert not reached.done()
    group.cut = set()
    group.wait(5)
    assert reached.done()
    assert values(group[3]) == [1]


def test_who_cannot_sync_acknowledges_nothing_and_writes_no_more() -> None:
    """After a failed sync the disk's content is unknown, so neither a leader nor a follower may acknowledge."""
    group = Replicas(1)
    leader = group.elect(1)
    group.disks[1].faults.fail_syncs = True
    group.write(1, 1, settle=False)
    with pytest.raises(ReadOnlyDatabase):
        group.settle()
    assert values(leader) == []
    group.disks[1].faults.fail_syncs = False
    with pytest.raises(ReadOnlyDatabase):
        leader.voter.log.sync()


def test_a_restart_brings_back_exactly_what_was_acknowledged_or_more() -> None:
    group = Replicas()
    group.elect(1)
    for value in range(5):
        group.write(1, value)
        group.restart(value % 3 + 1)
        group.elect(1)
    group.wait(5)
    assert values(group[1]) == [0, 1, 2, 3, 4]
    assert len(group.states()) == 1


def test_a_follower_that_catches_up_does_so_in_pieces(monkeypatch: pytest.MonkeyPatch) -> None:
    """The follower reads and applies the log in batches of limited size."""
    group = Replicas(apply_bytes=500)
    group.elect(1)
    group.cut = {3}
    group.write(1, *range(30))
    sizes: list[int] = []
    engine = group[3].engine
    follow = engine.follower.follow

    def watched(changes: list[tuple[int, int, int, bytes]]) -> None:
        sizes.append(sum(len(payload) for *_, payload in changes))
        follow(changes)

    monkeypatch.setattr(engine.follower, "follow", watched)
    group.cut = set()
    group.wait(5)
    assert values(group[3]) == list(range(30))
    assert max(sizes) <= 500 < sum(sizes)


# --- repairing corruption from other members


@pytest.mark.parametrize("part", [0.0, 0.5])
@pytest.mark.parametrize(
    "kinds",
    [
        ("log/",),
        ("superblock-0",),
        ("superblock-1",),
        ("metadata/",),
        ("metadata/", "log/"),
        ("edges/keys",),  # all checkpoints share it
        ("edges/keys", "log/"),
        ("nodes/", "edges/", "metadata/"),
        ("nodes/", "edges/", "metadata/", "log/"),
    ],
    ids=" ".join,
)
def test_a_damaged_member_gets_back_what_it_has_lost(kinds: tuple[str, ...], part: float) -> None:
    """A member recovers any file from its log or its peers, provided it still knows how long its log was."""
    group = grown()
    damage(group, 2, *kinds, part=part)
    group.start(2)
    group.wait(20)
    group.write(1, 40)
    group.wait(5)
    assert values(group[2]) == [*range(32), 40]
    assert len(group.states()) == 1
    assert not group[2].voter.core.doubts
    group.elect(2)  # it may lead again, and so vote
    group.write(2, 41)
    assert values(group[3]) == [*range(32), 40, 41]
    for value in (42, 43):
        group[2].engine.checkpoint()
        group.write(2, value)
    group.wait(20)
    assert [commit.transaction for commit in group.restart(2).engine.history.changes(0)][:34] == list(range(1, 35))


@pytest.mark.parametrize("kind", ["metadata/", "edges/keys", "log/"])
@pytest.mark.parametrize(("founders", "left"), [(1, 1), (2, 2), (3, 1)])
def test_a_member_that_the_others_cannot_repair_removes_nothing(kind: str, founders: int, left: int) -> None:
    group = grown(count=founders)
    for id in range(founders, left, -1):
        group[1].voter.change(Change((MemberStep(Operation.REMOVE, id),)))
        group.wait(10)
    damage(group, 1, kind)
    before = group.disks[1].files()
    with pytest.raises(CorruptionError, match="only copy"):
        group.start(1)
    assert group.disks[1].files() == before
    if kind != "log/":
        salvage(PATH, "/saved", group.disks[1])
        assert values(Engine.open("/saved", vfs=group.disks[1], background=False).snapshot())[:31] == list(range(31))


def test_without_both_superblocks_nobody_knows_what_a_member_had_promised() -> None:
    """A truncated log would be undetectable, so a new member must replace this one."""
    group = grown()
    damage(group, 2, "superblock-0", "superblock-1")
    with pytest.raises(CorruptionError):
        group.start(2)


def test_who_is_far_behind_is_given_a_checkpoint() -> None:
    """Files that are here already are not sent again."""
    group = left_behind()
    group.cut = set()
    before = set(group.disks[3].files())
    group.wait(20)
    assert values(group[3]) == [*range(32), 40, 50, 60]
    assert len(group.states()) == 1
    assert before & {path for path in group.disks[3].files() if path.endswith(".bin")}
    group.restart(3)
    group.wait(5)
    assert values(group[3]) == [*range(32), 40, 50, 60]


def test_a_damaged_file_is_not_taken_for_that_of_another_members_checkpoint() -> None:
    """Both checkpoints share the file, which is named after its expected content."""
    group = left_behind()
    disk = group.disks[3]
    (path,) = (path for path in disk.files() if "/edges/keys" in path)
    disk.overwrite(path, disk.files()[path][:-1] + b"!")
    group.cut = set()
    group.wait(20)
    assert values(group[3]) == [*range(32), 40, 50, 60]
    group.restart(3)
    group.wait(5)
    assert values(group[3]) == [*range(32), 40, 50, 60]


# --- crashes at any moment


@given(st.integers(1, 120), st.integers(0, 1_000))
@settings(max_examples=40)
def test_a_crash_leaves_what_was_acknowledged_and_nothing_half_done(at: int, seed: int) -> None:
    """Etcd 3.5 did not write its state and applied index atomically, and reapplied entries after a kill."""
    group = Replicas(1)
    group.elect(1)
    group.disks[1].faults.crash_at = group.disks[1].operations + at
    acknowledged = 0
    try:
        for value in range(1, 25):
            assert group.write(1, value).result(0)
            acknowledged = value
            if value % 6 == 0:
                group[1].engine.checkpoint()
    except Crashed:
        pass
    replica = group.restart(1)
    group.wait(60)  # it elects itself, and learns by its first entry what was committed
    found = values(replica)
    assert found == list(range(1, len(found) + 1))
    assert acknowledged <= len(found) <= acknowledged + 1


def test_a_crash_while_a_checkpoint_is_taken_over_leaves_one_state_or_the_other() -> None:
    """After a crash at every second disk write, the member has the old or the new state, and catches up."""
    group = left_behind(election_ticks=4, heartbeat_ticks=1, snapshot_patience=1)
    group.up.pop(3)
    group.cut = set()
    behind = group.disks[3].copy()
    crashes = 0
    for at in range(1, 100, 2):
        group.up.pop(3, None)
        group.elect(at // 2 % 2 + 1)  # a new leader does not know member 3's progress
        disk = group.disks[3] = behind.copy()
        group.start(3)
        disk.faults.crash_at = disk.operations + at
        try:
            group.wait(20)
        except Crashed:
            crashes += 1
        else:
            break
        group.restart(3)
        assert values(group[3])[:30] == list(range(30))
        group.wait(20)  # the leader must notice that the checkpoint was lost
        assert values(group[3]) == [*range(32), 40, 50, 60]
    assert crashes > 25


def test_a_candidate_that_cannot_win_does_not_keep_a_reluctant_member_from_leading() -> None:
    group = Replicas(pre_vote=False)
    group.elect(1)
    group.cut = {3}
    written = group.write(1, 7).result(0)
    group[2].voter.is_leaving = True
    group.stop(1)
    group.cut = set()
    group.wait(300)
    assert group[3].replica.committed > written
