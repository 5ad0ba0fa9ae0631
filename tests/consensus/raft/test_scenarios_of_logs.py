"""Log safety under disk faults, stale messages and snapshots. Figure 8 is in ``test_commitment``."""

import pytest

from memoradb.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    InstallSnapshot,
    RequestVote,
    Snapshot,
)
from memoradb.consensus.raft.progress import Flow
from tests.consensus.cores import PAPER, Group, append, entries
from tests.consensus.simulation import RUNS, fault, simulate

# --- disks


@pytest.mark.parametrize("kept", range(5))
def test_a_crash_between_cutting_and_appending_breaks_no_promise(kept: int) -> None:
    """The new term, the truncation and each new entry are separate records, and any prefix may survive."""
    group = Group(["1122", "1133", "1133"])
    follower = group[1]
    follower.syncs = False
    assert follower.hear(append(2, 1, 4, "1133", after=2)) == []
    assert follower.disk.pending == 4
    follower.restart(kept)
    assert follower.terms == ["1122", "1122", "11", "113", "1133"][kept]
    assert follower.core.term == (4 if kept else 2)
    follower.syncs = True
    group.elect(2)
    assert {server.terms for server in group.servers.values()} == {"1133" + str(group[2].core.term)}


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_machines_fall_while_they_replace_entries(seed: int, storage: bool) -> None:
    """Leaders are partitioned with unreplicated entries, and crash when they detect the conflict."""
    faults = [
        item
        for i in range(6)
        for item in (
            fault("partition", 200 + 500 * i, 300, i % 3 + 1),
            fault("ambush", 201 + 500 * i, 500, 1, 2, 3, level=0.6),  # CONFLICT
        )
    ]
    simulate(seed, *faults, length=3_500, storage=storage)


def test_a_write_that_was_replaced_is_not_taken_for_its_successor() -> None:
    """While a term-1 entry is being written, it is replaced by a term-2 entry and then restored."""
    server = Group(3)[1]
    server.syncs = False
    server.hear(append(2, 1, 1, "1", after=0))
    first = server.disk.appended
    server.hear(append(3, 1, 2, "2", after=0))
    second = server.disk.appended
    server.hear(append(2, 1, 3, "1", after=0))
    for position in (first, second):
        server.disk.durable = position  # durable only up to here
        server.member.synced()
        assert server.core.log.durable == 0
        assert not [m for m in server.member.outbox if isinstance(m, AppendReply) and m.term == 3]
    server.sync()
    assert server.core.log.durable == 1
    assert server.say()[-1] == AppendReply(1, 2, 3, 1)


def test_an_acknowledgement_of_an_earlier_term_is_not_believed() -> None:
    """The entry at that index may have been replaced since."""
    group = Group(3, **PAPER)
    group.elect(1)
    group.cut_off(1)
    group.elect(2)
    group[2].propose("b")
    group[2].say()
    group[2].hear(AppendReply(3, 2, 1, 3))
    assert group[2].applied == []


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_who_cannot_sync_stops_and_acknowledges_nothing(seed: int, storage: bool) -> None:
    """After a failed sync the durable state is unknown, so the server must restart, whatever its role."""
    failures = [fault("failing sync", 100 + 300 * i, 200, i % 3 + 1) for i in range(8)]
    assert simulate(seed, *failures, length=3_000, storage=storage).faults["failing sync"] == 8


def test_a_disk_that_forgot_votes_for_nobody_until_it_has_everything_again() -> None:
    """Otherwise a committed entry is lost: server 2 acknowledged it, but would elect 3, which lacks it."""
    group = Group(3)
    group.elect(1)
    group.cut_off(3)
    group[1].propose("a")
    group.settle()
    group[2].forget(1)
    group[2].start()
    group[1].crash()
    group.heal()
    group.wait(200)
    assert group.leaders == []
    group[1].start()
    group.wait(100)
    assert [server.applied for server in group.servers.values()] == [["a"]] * 3
    group[1].crash()
    group.wait(100)
    assert len(group.leaders) == 1  # 2 votes again


def test_a_disk_that_forgot_in_a_later_term_finds_its_leader() -> None:
    """The server cannot campaign, so its reply to the leader must spread its term."""
    group = Group(3, **PAPER)
    group.elect(1)
    group[1].propose("a")
    group.settle()
    group[3].forget(1)
    group[3].start()
    group[3].hear(RequestVote(2, 3, 9, 1, 1))
    group.wait(200)
    assert [server.applied for server in group.servers.values()] == [["a"]] * 3
    assert not group[3].core.doubts


# --- delayed and duplicated messages


def test_a_late_refusal_takes_nothing_back() -> None:
    """The next index stays above the match index."""
    group = Group(["1111", "1", "1111"])
    group[1].core.campaign()
    refusals: list[AppendReply] = []
    while sent := group.deliver():
        refusals += [message for message in sent if isinstance(message, AppendReply) and message.rejected]
    assert refusals
    for refusal in refusals * 2:
        group[1].hear(refusal)
        progress = group[1].core.progress[2]
        assert (progress.match_index, progress.next_index) == (5, 6)


def test_a_heartbeat_lets_a_probe_go_on() -> None:
    """If the only outstanding probe is lost, a heartbeat reply triggers another."""
    group = Group(3)
    group.elect(1)
    group[1].core.unreachable(2)
    group[1].propose("a")
    group.lose(AppendEntries, to=2)
    group[1].propose("b")
    assert not [message for message in group.collect() if isinstance(message, AppendEntries) and message.to == 2]
    group.lose()
    assert group[1].core.progress[2].flow is Flow.PROBE
    group[1].core.send_heartbeats()
    group.deliver(Heartbeat)
    group.deliver(HeartbeatReply)
    group.settle()
    assert group[2].applied == ["a", "b"]


def test_a_network_that_repeats_and_reorders_changes_nothing() -> None:
    """Every message is delivered a second time, after all later ones."""
    group = Group(3)
    group.elect(1)
    said = list(group.mail)
    for command in "abcd":
        group[1].propose(command)
        said += group.deliver()
        said += group.deliver()
    for message in reversed(said):
        group[message.to].hear(message)
    group.settle()
    assert [server.applied for server in group.servers.values()] == [list("abcd")] * 3


# --- snapshots


def test_a_probe_below_the_beginning_of_the_log_ends_in_a_snapshot() -> None:
    """The logs diverge before the leader's first retained entry."""
    group = Group(["1133", "122", "1133"], term=3)
    group.cut_off(2)
    group.elect(1)
    group[1].compact()
    group.heal()
    group.wait(20)
    assert group[2].core.log.base_index == 5
    assert group[2].applied == group[1].applied == [entry.payload.decode() for entry in entries("1133")]


def test_entries_overtake_a_snapshot_and_it_overtakes_entries() -> None:
    server = Group(3)[1]
    begins = server.core.configuration
    late = append(2, 1, 1, "1111", after=0, committed=2)
    assert server.hear(append(2, 1, 1, "111111", after=4, committed=4))[0] == AppendReply(1, 2, 1, 4, rejected=True)
    server.hear(InstallSnapshot(2, 1, 1, Snapshot(4, 1, begins, b"\x91\xa1a")))
    assert server.hear(late) == [AppendReply(1, 2, 1, 4)]
    server.hear(append(2, 1, 1, "111111", after=4, committed=4))
    assert (server.terms, server.applied) == ("11", ["a"])


def test_of_two_snapshots_the_later_one_stays() -> None:
    """Two leaders each sent one, and the older one comes last."""
    server = Group(3)[1]
    begins = server.core.configuration
    server.hear(InstallSnapshot(3, 1, 2, Snapshot(6, 2, begins, b"\x91\xa1b")))
    server.hear(InstallSnapshot(2, 1, 1, Snapshot(4, 1, begins, b"\x91\xa1a")))
    server.hear(InstallSnapshot(3, 1, 2, Snapshot(4, 1, begins, b"\x91\xa1a")))
    assert (server.applied, server.committed, server.core.log.last_index) == (["b"], 6, 6)


def test_a_second_snapshot_comes_before_the_first_is_durable() -> None:
    server = Group(3)[1]
    begins = server.core.configuration
    server.syncs = False
    server.hear(InstallSnapshot(2, 1, 1, Snapshot(4, 1, begins, b"\x91\xa1a")))
    server.hear(InstallSnapshot(2, 1, 1, Snapshot(6, 1, begins, b"\x91\xa1b")))
    server.hear(append(2, 1, 1, "1" * 7, after=6, committed=7))
    assert server.member.outbox == []
    server.sync()
    assert (server.applied, server.core.log.applied, server.terms) == (["b", "7 of 1"], 7, "1")


@pytest.mark.parametrize("kept", range(3))
def test_a_crash_while_a_snapshot_is_taken_leaves_one_state_or_the_other(kept: int) -> None:
    group = Group(["12", "", ""], term=2)
    server = group[1]
    server.syncs = False
    server.hear(InstallSnapshot(2, 1, 3, Snapshot(4, 3, group.begins, b"\x91\xa1a")))
    server.restart(kept)
    server.syncs = True
    assert (server.terms, server.applied, server.committed) in (("12", [], 0), ("", ["a"], 4))
    server.hear(append(2, 1, 3, "11333", after=4, committed=5))
    assert server.core.term == 3


@pytest.mark.parametrize(("seed", "storage"), RUNS)
def test_machines_fall_while_they_take_snapshots(seed: int, storage: bool) -> None:
    """Logs are kept short, so a returning server needs a snapshot; it crashes on installing it."""
    faults = [
        item
        for i in range(4)
        for item in (
            fault("partition", 200 + 700 * i, 500, i % 3 + 1),
            fault("ambush", 201 + 700 * i, 300, i % 3 + 1, level=0.9),  # SNAPSHOT_RESTORED
        )
    ]
    cluster = simulate(seed, *faults, length=3_500, storage=storage, compact=5, pause_us=5_000)
    assert storage or cluster.marks["SNAPSHOT_RESTORED"]
