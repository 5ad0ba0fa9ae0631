"""The rules between a voter and its engine: batches, grants, slow engines, reads, checkpoints and disks."""

import random
import subprocess
import sys
from collections.abc import Callable

import pytest

from memoradb.cluster import engine_messages
from memoradb.cluster.jobs import Lane
from memoradb.cluster.roster import Membership
from memoradb.cluster.voter import GRACE_TICKS, REST_TICKS
from memoradb.cluster.voting.feed import BEHIND_TICKS, SILENT_TICKS
from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.membership import Change
from memoradb.consensus.raft.messages import AppendEntries, InstallSnapshot, ReadRequest, RequestVote
from memoradb.consensus.transfer import Ask, Piece
from memoradb.core.clock import ManualClock
from memoradb.core.errors import DiskFull, NotLeader, OutcomeUnknown, ProposalDropped
from memoradb.storage.disk.holds import held_files
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.history.log_records import LogRecords
from memoradb.storage.opening.replicated import newest_intact
from tests.cluster.replicas import GRAPH, PATH, Replicas, adding, left_behind, values
from tests.consensus.cores import learner


@pytest.fixture
def group() -> Replicas:
    group = Replicas()
    group.elect(1)
    return group


@pytest.fixture
def _small_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 1_024)


def overheard(group: Replicas, arrives: Callable[[PeerMessage], bool] = lambda _: True) -> list[PeerMessage]:
    """Return a list that collects the messages sent from now on."""
    sent: list[PeerMessage] = []
    group.network = lambda mail: sent.extend(mail) or filter(arrives, mail)
    return sent


def test_a_voter_needs_no_numpy() -> None:
    code = "import sys, memoradb.cluster.voter; sys.exit('numpy' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False, timeout=120).returncode == 0


# --- batches and grants


def test_writes_share_messages_and_disk_operations(group: Replicas) -> None:
    sent, before = overheard(group), group.disks[2].operations
    group.write(1, *range(50))
    assert [len(m.entries) for m in sent if isinstance(m, AppendEntries) and m.to == 2 and m.entries] == [1, 49]
    assert group.disks[2].operations - before == 4  # a write and a sync for each batch
    assert values(group[2]) == list(range(50))


def test_a_commit_index_travels_with_the_next_entries_or_a_little_later(group: Replicas) -> None:
    sent = overheard(group)
    for value in range(5):
        group.write(1, value, settle=False)
        group.deliver()
    assert sum(isinstance(message, AppendEntries) for message in sent) == 5 * 2
    for pair in group.up.values():
        pair.voter.tick(2)
    group.deliver()
    assert group[2].voter.core.log.committed == group[1].replica.committed


def test_only_jobs_write_to_the_disk(group: Replicas) -> None:
    group[1].slow, before = set(Lane), group.disks[1].operations
    outcome = group.write(1, 1)
    group.wait(3 * REST_TICKS)
    assert (group.disks[1].operations, group.leaders(), outcome.done()) == (before, [1], False)
    group[1].slow = set()
    group.settle()
    assert outcome.result(0)


def test_a_leader_takes_no_write_before_its_first_commit(group: Replicas) -> None:
    overheard(group, lambda message: not isinstance(message, AppendEntries))
    group.elect(2)
    with pytest.raises(NotLeader, match="not ready"):
        group.write(2, 1)
    with pytest.raises(NotLeader) as caught:
        group.write(1, 1)
    assert caught.value.leader in (0, 2)


@pytest.mark.parametrize("action", ["transfer", "change", "compare"])
def test_writes_in_flight_survive_what_the_leader_does_on_purpose(group: Replicas, action: str) -> None:
    store = group[1].engine.store
    group[1].is_stalled = True
    if action == "transfer":
        group[1].voter.transfer(2)
    elif action == "change":
        group[1].voter.change(Change((learner(4),)))
    else:
        group[2].replica.hashes()
    group.wait(3)
    outcome = group.write(1, 1, 2, 3)
    group[1].is_stalled = False
    group.settle()
    assert outcome.result(0)
    group.write(2 if action == "transfer" else 1, 4)
    assert group[1].engine.store is store
    assert values(group[1]) == values(group[3]) == [1, 2, 3, 4]


def test_a_failed_transfer_gives_the_grant_back(group: Replicas) -> None:
    group.cut = {2}
    group[1].voter.transfer(2)
    group.wait(20)
    assert group.write(1, 1).result(0)


def test_proposals_that_the_log_refuses_are_dropped_for_certain() -> None:
    group = Replicas(uncommitted_bytes=1)
    leader = group.elect(1)
    first, second = group.write(1, 1, settle=False), group.write(1, 2, settle=False)
    leader.voter.change(Change((learner(4),)))
    group.settle()
    assert first.result(0)
    assert isinstance(second.exception(0), ProposalDropped)
    group.write(1, 3)
    assert values(leader) == values(group[2]) == [1, 3]


def test_a_new_engine_ignores_what_was_said_to_the_old_one(group: Replicas) -> None:
    group.write(1, 1)
    group[2].is_stalled = True
    group.write(1, 2)
    group.wait(5)
    group.elect(2)
    assert any(isinstance(word, engine_messages.Lead) for word in group[2].voter.words)
    group[2].start_engine()
    group[2].is_stalled = False
    assert not group[2].replica.ready.done()
    group.settle()
    assert group[2].replica.ready.done()
    group.write(2, 3)
    assert values(group[2]) == values(group[3]) == [1, 2, 3]


def test_commits_learn_their_outcome_from_a_restarted_voter() -> None:
    group = Replicas(1)
    leader = group.elect(1)
    logged = group.write(1, 1, settle=False)
    leader.voter.hear(leader.replica.take())
    leader.is_stalled = True
    lost = group.write(1, 2)
    leader.start_voter()
    leader.is_stalled = False
    group.wait(40)
    assert logged.result(0)
    assert isinstance(lost.exception(0), ProposalDropped)
    assert values(leader) == [1]


def test_commit_times_do_not_go_back_with_a_slower_clock(group: Replicas) -> None:
    hour = 3_600_000_000
    group[1].start_engine(ManualClock(hour * 1_000))
    group.settle()
    group.write(1, 1)
    group.elect(2)
    last = group.write(2, 2).result(0)
    for records in (group[2].engine._log_records, LogRecords(group.disks[3], PATH, GRAPH)):
        assert records is not None
        assert [entry.time_us for entry in records.entries(last - 1, last)] == [hour]


# --- slow engines and late timers


@pytest.mark.parametrize("stalled", [(3,), (2, 3)])
def test_a_voter_whose_engine_is_behind_stands_only_if_nobody_else_does(group: Replicas, stalled: tuple[int]) -> None:
    """Member 3 has the shortest election timeout."""
    for id in stalled:
        group[id].is_stalled = True
    group.write(1, 1)
    group.wait(2 * BEHIND_TICKS)
    group.stop(1)
    group.wait(40)
    assert group.leaders() == ([] if 2 in stalled else [2])
    group.wait(100)
    assert group.leaders()


def test_a_busy_engine_keeps_the_lead_and_a_stuck_one_loses_it(group: Replicas) -> None:
    group[1].is_stalled = True
    group.wait(SILENT_TICKS - 1)
    assert group.leaders() == [1]
    group.wait(2 * REST_TICKS)
    assert group.leaders() in ([2], [3])


def test_a_voter_without_an_engine_hands_over_at_once(group: Replicas) -> None:
    group[1].voter.engine_gone()
    group.deliver()
    assert group.leaders() in ([2], [3])


def test_a_slow_engine_is_sent_little_and_then_fed_from_the_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.consensus.raft.log._KEPT_BYTES", 500)
    group = Replicas(apply_bytes=500)
    group.elect(1)
    group.cut, group[2].is_stalled = {3}, True
    for value in range(60):
        assert group.write(1, value).result(0)
        group.wait(1)
    assert sum(len(word.entries) for word in group[2].voter.words if isinstance(word, engine_messages.Apply)) < 10
    assert len(group[2].voter.core.log._entries) < 20
    group.cut, group[2].is_stalled = set(), False
    group.wait(40)
    assert values(group[2]) == values(group[3]) == list(range(60))


def test_a_member_that_overslept_accuses_nobody(group: Replicas) -> None:
    sent = overheard(group)
    for id in (1, 2, 3, 1):
        group[id].voter.tick(500)
    group.deliver()
    assert group.leaders() == [1]
    assert not any(isinstance(message, RequestVote) for message in sent)
    group.stop(1)
    for _ in range(10):  # members that are always late still elect a leader
        for pair in group.up.values():
            pair.voter.tick(500)
        group.deliver()
    assert group.leaders()


def test_an_idle_group_leaves_its_disks_alone(group: Replicas) -> None:
    group.wait(3 * REST_TICKS)
    before = [disk.operations for disk in group.disks.values()]
    group.wait(3 * REST_TICKS + 10)
    assert [disk.operations for disk in group.disks.values()] == before
    assert group[2].voter.ticks_left > group.config.election_ticks


# --- reads and hashes


def test_reads_share_a_round_but_not_one_that_began_before_them(group: Replicas) -> None:
    group.write(1, 1, settle=False)
    group.deliver()
    sent = overheard(group)
    reads = [group[2].replica.read_index() for _ in range(20)]
    group.deliver()
    assert all(read.done() for read in reads)
    assert values(group[2]) == [1]
    assert sum(isinstance(message, ReadRequest) for message in sent) == 2


def test_a_member_that_is_cut_off_ages_and_serves_no_linearizable_read(group: Replicas) -> None:
    group.wait(2 * REST_TICKS)
    group.cut = {1}
    read = group[1].replica.read_index()
    group.wait(3 * REST_TICKS)
    group.write(group.leaders()[0], 1)
    assert not read.done()
    assert group[1].replica.age_ns >= 3e9 > 1.1e9 > group[2].replica.age_ns
    group.cut = set()
    group.wait(20)
    assert read.done()
    assert values(group[1]) == [1]


def test_hashes_are_taken_at_one_position(group: Replicas) -> None:
    group.write(1, 1)
    (expected,) = group.states()
    group[3].is_stalled = True
    asked = group[2].replica.hashes()
    group.wait(5)
    group.write(1, 2)
    group[3].is_stalled = False
    group.wait(5)
    assert asked.result(0).hashes == dict.fromkeys((1, 2, 3), expected)
    group.stop(3)
    asked = group[1].replica.hashes()
    group.wait(4 * REST_TICKS)
    assert set(asked.result(0).hashes) == {1, 2}


# --- checkpoints


def test_a_single_database_continues_as_the_first_member() -> None:
    disk = MemoryVfs()
    engine = Engine.open(PATH, vfs=disk, new_uuid=lambda: GRAPH, background=False)
    with engine.begin(exclusive=True) as transaction:
        adding(1)(transaction.view)
        engine.pipeline.commit(transaction)
    engine.close()
    group = Replicas(1, disk)
    group.elect(1).voter.change(Change((learner(2),)))
    group.start(2)
    group.wait(20)
    last = group.write(1, 2).result(0)
    assert values(group[2]) == [1, 2]
    assert [entry.transaction for entry in LogRecords(disk, PATH, GRAPH).entries(0, last)] == [1, 2]
    for id in (1, 2):
        group[id].engine.checkpoint()
        manifest = newest_intact(group.disks[id], PATH)
        assert manifest is not None
        assert manifest.state.audit == group[1].voter.log.group().audit
        assert Membership.decode(manifest.members).configuration.learners == (2,)


def test_a_restarted_leader_serves_entries_from_before_its_checkpoint(group: Replicas) -> None:
    group.cut = {3}
    group.write(1, 1, 2)
    group[1].engine.checkpoint()
    group.restart(1)
    group.elect(1)
    group.cut, sent = set(), overheard(group)
    group.wait(10)
    assert values(group[3]) == [1, 2]
    assert not any(isinstance(message, InstallSnapshot) for message in sent)


@pytest.mark.parametrize("seed", range(3))
def test_a_checkpoint_arrives_however_its_pieces_do(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Pieces are dropped, duplicated, reordered and damaged."""
    monkeypatch.setattr("memoradb.cluster.voting.catch_up.PIECE_BYTES", 300)
    group, choice, spoil = left_behind(), random.Random(seed), [True]

    def network(mail: list[PeerMessage]) -> list[PeerMessage]:
        arriving: list[PeerMessage] = []
        for m in mail:
            is_spoilt = isinstance(m, Piece) and spoil and spoil.pop()
            copy = Piece(m.sender, m.to, m.part, m.offset, m.data[::-1], m.size) if is_spoilt else m
            arriving += [copy] * (choice.choice((0, 1, 1, 1, 2)) if isinstance(m, Ask | Piece) else 1)
        return choice.sample(arriving, len(arriving))

    group.cut, group.network = set(), network
    for _ in range(100):
        if len(group.states()) > 1:
            group.wait(50)
    assert values(group[3]) == [*range(32), 40, 50, 60]


@pytest.mark.usefixtures("_small_segments")
def test_a_checkpoint_and_its_log_are_kept_while_they_are_sent_and_no_longer() -> None:
    group = left_behind()
    group[1].start_engine(history="1B")
    group.cut, group[3].slow, sent = set(), {Lane.FILES}, overheard(group)
    for first in range(100, 150, 10):
        group.wait(REST_TICKS)
        group.write(1, *range(first, first + 10))
        group[1].engine.checkpoint()
    kept = group[1].voter.log.segments
    group[3].slow = set()
    group.wait(5 * REST_TICKS)
    assert len(group.states()) == 1
    assert len({message.snapshot.index for message in sent if isinstance(message, InstallSnapshot)}) == 1
    assert not held_files(group.disks[1], PATH)
    assert group[1].voter.log.segments < kept
    assert group[2].voter.log.archive.compressed_bytes
    assert not group.restart(1).voter.core.doubts


def test_a_checkpoint_hides_what_became_of_a_commit(group: Replicas) -> None:
    group.cut = {1}
    outcome = group.write(1, 1)
    group.elect(2)
    for value in (2, 3):
        group.write(2, value)
        group[2].engine.checkpoint()
    group.cut = set()
    group.wait(20)
    assert isinstance(outcome.exception(0), OutcomeUnknown)
    assert values(group[1]) == [2, 3]


@pytest.mark.parametrize("ends", [True, False])
def test_a_transfer_waits_briefly_for_open_transactions(group: Replicas, ends: bool) -> None:
    transactions = ["open"]
    group[1].replica.busy_checks.append(lambda: transactions)
    group[1].voter.transfer(2)
    group.wait(GRACE_TICKS // 2)
    assert group[1].replica.is_handing_over and group.write(1, 1).result(0)
    if ends:
        transactions.clear()
    group.wait(2 if ends else GRACE_TICKS)
    assert group.leaders() == [2]
    assert not group.elect(1).replica.is_handing_over


# --- disks


def test_a_write_that_fits_nowhere_goes_round_only_once(group: Replicas) -> None:
    leaders = []
    for _ in range(4):
        leaders += group.leaders()
        group[leaders[-1]].replica.manage(engine_messages.Cramped())
        group.wait(20)
    assert sorted(leaders[:3]) == [1, 2, 3] and leaders[2] == leaders[3]


@pytest.mark.usefixtures("_small_segments")
def test_a_member_with_a_full_disk_hands_over_and_heals() -> None:
    group = Replicas()
    group.elect(1)
    group.write(1, 0)
    group.disks[1].faults.capacity_bytes = 1
    outcome = group.write(1, *range(1, 40))
    group.wait(20)
    assert group[1].replica.status.trouble == "Its disk is full."
    assert group.write(group.leaders()[0], 40).result(0)
    group.disks[1].faults.capacity_bytes = None
    group.wait(2 * REST_TICKS)
    assert outcome.result(0)
    assert not group[1].replica.status.trouble
    assert values(group[1]) == list(range(41))


def test_a_leader_hands_over_when_only_the_reserve_is_free(group: Replicas, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(group.disks[1], "free_bytes", lambda _: 1_000)
    group.wait(REST_TICKS + 10)
    assert group.leaders() in ([2], [3])


def test_a_checkpoint_is_installed_once_there_is_room(monkeypatch: pytest.MonkeyPatch) -> None:
    """Attempts that fail do not use up more space."""

    def full(*_: object) -> None:
        raise DiskFull("No room.")

    group = left_behind()
    group.cut = set()
    with monkeypatch.context() as patch:
        patch.setattr("memoradb.storage.opening.replicated.write_manifest", full)
        group.wait(3 * REST_TICKS)
    assert group[3].voter.log.segments == 2
    group.wait(2 * REST_TICKS)
    assert len(group.states()) == 1


def test_an_old_copy_of_a_directory_does_not_vote_until_it_has_caught_up(group: Replicas) -> None:
    copy = group.disks[3].copy()
    group.write(1, 1, 2)
    group.disks[3] = copy
    group.start(3)
    overheard(group, lambda message: not isinstance(message, AppendEntries))
    group.wait(10)
    assert group.restart(3).voter.core.doubts
    overheard(group)
    group.wait(20)
    assert values(group[3]) == [1, 2]
    assert not group.restart(3).voter.core.doubts
