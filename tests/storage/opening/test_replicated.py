"""Replicated logs: uncommitted entries, repair after damage, and several groups in one stream."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from memoradb.consensus.log_store import HARD_STATE, decode_hard_state, encode_hard_state
from memoradb.consensus.member import Member
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.core import RaftCore
from memoradb.consensus.raft.log import RaftLog
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import Entry, EntryKind
from memoradb.consensus.raft.ready import HardState
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import ConfigurationError, CorruptionError
from memoradb.storage.changeset import Changeset, NewNodes, encode
from memoradb.storage.disk.vfs_memory import Crashed, MemoryVfs
from memoradb.storage.history.log_records import LogRecords
from memoradb.storage.log.reader import LogReader
from memoradb.storage.log.record import RecordKind
from memoradb.storage.log.writer import LogWriter
from memoradb.storage.opening.replicated import Recovered, recover

PATH = "/db"
UUID = "0c6b5d5e-8f0a-4c55-9d4e-1f2a3b4c5d6e"
VOTE = encode_hard_state(HardState(3, 2))


@pytest.fixture(autouse=True)
def _small_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 600)


def a_node(id: int) -> bytes:
    """Return an encoded changeset that creates one node."""
    return encode(Changeset(new_nodes=(NewNodes(id, 1, ("Value",), {"value": lift([id])}),)))


def append(writer: LogWriter, count: int, term: int = 1) -> None:
    """Append ``count`` transactions in ``term``."""
    for _ in range(count):
        writer.append(a_node(writer.group().index), term=term)


def terms(found: Recovered) -> str:
    """Return the terms of the recovered entries, as in the Raft paper's figures."""
    return "".join(str(record.term) for record in found.entries)


def test_the_store_has_what_is_committed_and_the_rest_is_given_to_who_orders_it() -> None:
    vfs = MemoryVfs()
    writer = recover(vfs, PATH, UUID).writer
    append(writer, 3)
    writer.commit(2)
    writer.append(b"member 4 joins", RecordKind.MEMBERSHIP, term=2)
    writer.commit(4)
    writer.append(VOTE, HARD_STATE)
    append(writer, 2, term=2)
    writer.sync()
    found = recover(vfs.crash(), PATH, UUID)
    assert (found.committed, terms(found)) == (4, "111222")
    assert found.terms == [(0, 0), (1, 1), (4, 2)]
    assert LogRecords(vfs.restart(), PATH, UUID).state_at(4).snapshot().statistics.nodes() == 3
    assert [record.payload for record in found.memberships] == [b"member 4 joins"]
    assert found.hard_states == [VOTE]
    assert not found.writer.doubts


def test_a_suffix_that_was_replaced_is_gone() -> None:
    """Truncated entries are not recovered, although their records are still in the file."""
    vfs = MemoryVfs()
    writer = recover(vfs, PATH, UUID).writer
    append(writer, 4)
    writer.commit(2)
    writer.cut(2)
    append(writer, 3, term=2)
    writer.sync()
    found = recover(vfs.crash(), PATH, UUID)
    assert terms(found) == "11222"
    with pytest.raises(ConfigurationError):
        found.writer.cut(1)


@given(st.lists(st.integers(1, 4), min_size=1, max_size=12), st.integers(0, 1_000))
@settings(max_examples=30)
def test_who_reads_beside_a_writer_that_cuts_sees_what_is_committed(rounds: list[int], seed: int) -> None:
    """Each leader leaves uncommitted entries that the next one replaces. A reader never sees them."""
    vfs = MemoryVfs(seed)
    writer = recover(vfs, PATH, UUID).writer
    committed: list[int] = []
    for term, count in enumerate(rounds, 1):
        append(writer, count, term)
        writer.sync()
        reading = LogReader(vfs, f"{PATH}/log", UUID).records(upto=len(committed))
        before = [next(reading).term for _ in committed[:1]]  # the read spans the truncation
        kept = len(committed) + count // 2
        writer.commit(kept)
        committed += [term] * (kept - len(committed))
        if writer.group().index > kept:
            writer.cut(kept)
        assert before + [record.term for record in reading] == committed[: len(committed) - count // 2]
        assert [record.term for record in LogReader(vfs, f"{PATH}/log", UUID).records(upto=kept)] == committed
        assert LogRecords(vfs, PATH, UUID).state_at(kept).position == kept


# --- damage


def a_used_directory() -> MemoryVfs:
    """Return a directory with several durable segments, a vote and an up-to-date superblock."""
    vfs = MemoryVfs()
    writer = recover(vfs, PATH, UUID).writer
    writer.append(VOTE, HARD_STATE)
    append(writer, 12)
    writer.commit(10)
    append(writer, 1, term=2)
    writer.sync()
    writer.mark()
    assert writer.segments > 1
    return vfs.restart()


def damaged(whole: MemoryVfs, place: float) -> MemoryVfs:
    """Return a copy with one log bit flipped at the relative position ``place``, from 0 to 1."""
    vfs = whole.copy()
    logs = [(path, data.rstrip(b"\0")) for path, data in vfs.files().items() if "/log/" in path and data.strip(b"\0")]
    at = int(place * (sum(len(data) for _, data in logs) - 1))
    for path, data in logs:
        if at < len(data):
            changed = bytearray(vfs.files()[path])
            changed[at] ^= 0x04
            vfs.overwrite(path, bytes(changed))
            break
        at -= len(data)
    return vfs


def check_mended(found: Recovered) -> None:
    """Check that a prefix of the log survived, the loss is recorded, and the vote is preserved."""
    assert "1111111111112".startswith(terms(found))
    assert found.committed <= len(found.entries)
    assert found.writer.doubts == (len(found.entries) < 13)
    assert max(decode_hard_state(copy).term for copy in found.hard_states) == 3


@given(st.floats(0, 1))
@settings(max_examples=60)
def test_a_log_ends_before_what_is_damaged_and_says_that_there_was_more(place: float) -> None:
    vfs = damaged(a_used_directory(), place)
    found = recover(vfs, PATH, UUID)
    check_mended(found)
    append(found.writer, 2, term=4)  # other members resend the entries
    found.writer.sync()
    found.writer.trust()
    again = recover(vfs.crash(), PATH, UUID)
    assert terms(again) == terms(found) + "44"
    assert not again.writer.doubts


def test_a_crash_while_a_log_is_mended_hides_nothing() -> None:
    """After a crash during repair, recovery finds the same damage or a log known to be incomplete."""
    whole = a_used_directory()
    for place in (0.1, 0.6):
        for at in range(1, 100):
            vfs = damaged(whole, place)
            vfs.faults.crash_at = vfs.operations + at
            try:
                recover(vfs, PATH, UUID)
            except Crashed:
                check_mended(found := recover(vfs.crash(), PATH, UUID))
                assert found.writer.doubts
            else:
                assert at > 5
                break


def test_without_superblocks_a_log_is_not_trusted() -> None:
    """Without a superblock, lost entries at the end of the log cannot be detected."""
    vfs = a_used_directory()
    for number in (0, 1):
        vfs.overwrite(f"{PATH}/superblock-{number}.json", b"{}")
    with pytest.raises(CorruptionError):
        recover(vfs, PATH, UUID)


# --- several groups


class Follower:
    """A state machine that only records the commands of one group."""

    def __init__(self, writer: LogWriter, group: int, held: Sequence[Entry] = (), committed: int = 0) -> None:
        self.applied: list[bytes] = []
        log = RaftLog(self, entries=held, committed=committed)  # type: ignore[arg-type]
        state = decode_hard_state(writer.group(group).hard_state, committed)
        core = RaftCore(1, Config(), log, Configuration((1,)), state, lambda _: 0)
        self.member = Member(core, writer, self, group)  # type: ignore[arg-type]

    def apply(self, entries: Sequence[Entry], _: Any) -> None:
        """Record the commands of committed entries."""
        self.applied += [entry.payload for entry in entries if entry.kind is EntryKind.COMMAND]


def test_one_sync_serves_all_groups_that_share_a_log(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 1 << 16)  # each new segment costs a sync
    vfs = MemoryVfs()
    writer = recover(vfs, PATH, UUID).writer
    groups = [Follower(writer, number) for number in range(3)]

    def sync() -> None:
        while any(group.member.needs_sync for group in groups):
            writer.sync()
            for group in groups:
                group.member.synced()

    for group in groups:
        group.member.core.campaign()
        group.member.work()
    sync()
    before = writer.syncs
    for value in (b"a", b"b"):
        for number, group in enumerate(groups):
            group.member.propose(value * (number + 1))
    sync()
    assert writer.syncs == before + 1
    assert [group.applied for group in groups] == [[b"a", b"b"], [b"aa", b"bb"], [b"aaa", b"bbb"]]


def test_a_quiet_group_keeps_its_log_while_another_one_grows_and_is_cut() -> None:
    """The quiet group's records are far back in the stream, and its vote is in every segment header."""
    vfs = MemoryVfs()
    writer = recover(vfs, PATH, UUID).writer
    writer.append(VOTE, HARD_STATE, group=1)
    for payload in (b"one", b"two"):
        writer.append(payload, group=1, term=3)
    for _ in range(5):
        append(writer, 6)
        writer.commit(writer.group().index - 3)
        writer.cut(writer.group().index - 3)
    writer.sync()
    writer.forget(writer.group().committed)
    again = vfs.crash()
    found = recover(again, PATH, UUID)
    assert (found.writer.group().index, found.writer.group(1).index) == (15, 2)
    assert found.writer.group(1).hard_state == VOTE
    assert [record.payload for record in LogReader(again, f"{PATH}/log", UUID).records(1)] == [b"one", b"two"]
    found.writer.append(b"three", group=1, term=3)
    assert found.writer.group(1).index == 3
