"""A member that starts from a checkpoint fetches the history before it."""

import pytest
from msgspec.structs import replace

from memoradb.cluster.voting import backfill
from memoradb.consensus.raft.membership import Change
from memoradb.consensus.transfer import PastEntries
from memoradb.storage.disk.vfs_memory import Crashed
from memoradb.storage.opening.check import check
from memoradb.storage.opening.directory import write_identity
from tests.cluster.replicas import (
    GRAPH,
    PATH,
    Pair,
    Replicas,
    damage,
    joined,
    left_behind,
    values,
    without_history,
)
from tests.consensus.cores import learner


@pytest.fixture(autouse=True)
def _small(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 1_024)
    monkeypatch.setattr(backfill, "BATCH_ENTRIES", 7)
    monkeypatch.setattr(backfill, "RETRY_TICKS", 20)


def check_whole(member: Pair) -> None:
    history, written = member.engine.history, values(member)
    commits = list(history.changes(0))
    assert [commit.transaction for commit in commits] == list(range(1, len(written) + 1))
    for commit in commits:
        assert history.position_of_transaction(commit.transaction) == commit.position
        assert values(history.at(commit.position)) == written[: commit.transaction]
        then = sum(other.time_us <= commit.time_us for other in commits)
        assert values(history.at(history.position_at(commit.time_us))) == written[:then]


@pytest.mark.parametrize("before", [0, 20])
def test_a_joiner_has_the_history_from_before_the_cluster(before: int) -> None:
    group = joined(before)
    group.wait(60)
    check_whole(group[2])
    check_whole(group.restart(2))


def test_history_outlives_all_who_first_logged_it() -> None:
    group = left_behind()
    for away, leader, other in ((1, 2, 3), (2, 3, 1), (3, 1, 2)):
        group.cut = set()
        group.wait(150)
        group.elect(leader)
        group.cut = {away}
        for value in (1, 2):
            group.write(leader, value)
            group[leader].engine.checkpoint()
            group[other].engine.checkpoint()
    group.cut = set()
    group.wait(100)
    for member in group.up.values():
        assert member.voter.log.archive.oldest > 1
        check_whole(member)


def test_the_last_holder_passes_history_on_before_a_checkpoint_replaces_its_log() -> None:
    group = left_behind()
    group.network = without_history
    damage(group, 2, "metadata/")
    group.cut = set()
    group.start(2)
    group.wait(40)
    group.elect(2)
    group.cut = {1}
    for value in (1, 2):
        group.write(2, value)
        group[2].engine.checkpoint()
    group.wait(100)
    assert group[2].engine.history.horizon and group[3].engine.history.horizon
    group.cut, group.network = set(), list
    group.wait(300)
    assert len(group.states()) == 1
    check_whole(group[1])


def test_fetching_goes_on_after_a_crash() -> None:
    group = joined()
    before = group.disks[2].copy()
    for at in range(1, 200, 3):
        disk = group.disks[2] = before.copy()
        group.start(2)
        disk.faults.crash_at = disk.operations + at
        try:
            group.wait(30)
            break
        except Crashed:
            group.restart(2)
        group.wait(60)
        assert len(list(group[2].engine.history.changes(0))) == 21
    assert at > 20


def test_entries_that_do_not_lead_to_the_checkpoint_are_never_shown() -> None:
    def altered(m):
        return replace(m, entries=tuple(replace(e, time_us=1) for e in m.entries)) if type(m) is PastEntries else m

    group = joined()
    group.network = lambda mail: map(altered, mail)
    group.wait(60)
    assert group[2].engine.history.horizon
    group.network = list
    group.wait(120)
    check_whole(group[2])


def test_check_reads_the_fetched_history() -> None:
    group = joined()
    group.wait(60)
    write_identity(group.disks[2], PATH, GRAPH)
    assert check(PATH, group.disks[2]).ok
    damage(group, 2, "past/log/wal-00000001")
    assert not check(PATH, group.disks[2]).ok


def test_a_limit_on_history_removes_what_was_fetched() -> None:
    group = joined()
    group.wait(60)
    group[2].start_engine(history="1B")
    for value in range(3):
        group.write(1, value)
        group[2].engine.checkpoint()
    group.wait(30)
    assert not any("/past/" in path for path in group.disks[2].files())


def test_history_begins_where_the_longest_one_does(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backfill, "PIECE_BYTES", 1_000)
    group = Replicas(1)
    group[1].start_engine(history="1B")
    founder = group.elect(1)
    for first in range(0, 60, 10):
        group.write(1, *range(first, first + 10))
        founder.engine.checkpoint()
        group.wait(10)
        if first == 30:
            founder.start_engine()
            group.wait(10)
    horizon = founder.engine.history.horizon
    expected = values(founder.engine.history.at(horizon + 1))
    assert 1 < len(expected) < 50
    founder.voter.change(Change((learner(2),)))
    group.start(2)
    group.wait(300)
    for history in (group[2].engine.history, group.restart(2).engine.history):
        assert history.horizon == horizon and values(history.at(horizon + 1)) == expected
        assert [commit.transaction for commit in history.changes(horizon)] == list(range(len(expected), 61))
