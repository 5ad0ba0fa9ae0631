"""Chunked snapshot transfer over a network that drops, duplicates and reorders messages."""

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.consensus import member
from memoradb.consensus.raft.config import Config
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import AppendReply, InstallSnapshot, Snapshot
from memoradb.consensus.transfer import Ask, Download, Piece
from tests.consensus.cores import Server

MEMBERS = Configuration((1, 2, 3))
STATE = Snapshot(9, 1, MEMBERS, b"\x90")
PARTS = {"a": b"0123456789", "b": b"!", "c": b"abcdefg"}


class Parted(Server):
    """A server whose snapshots have parts."""

    def __init__(self, id: int, *names: str) -> None:
        super().__init__(id, MEMBERS, Config(election_ticks=10, heartbeat_ticks=2))
        self.parts = {name: PARTS[name] for name in names}

    def missing(self, snapshot: Snapshot) -> list[str]:
        return [name for name in PARTS if name not in self.parts]

    def part(self, name: str, offset: int, size: int) -> tuple[bytes, int] | None:
        content = self.parts.get(name)
        return None if content is None else (content[offset : offset + size], len(content))

    def keep(self, name: str, content: bytes) -> None:
        assert name not in self.parts
        self.parts[name] = content


@pytest.fixture(autouse=True)
def _small_pieces(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(member, "PIECE_BYTES", 3)


@given(st.integers(0, 1_000_000))
def test_a_state_arrives_whole_however_its_pieces_do(seed: int) -> None:
    """Chunks are dropped, duplicated or reordered; the receiver repeats its request after a timeout."""
    choice = random.Random(seed)
    leader, follower = Parted(1, *PARTS), Parted(2)
    mail = follower.hear(InstallSnapshot(1, 2, 1, STATE))
    for _ in range(2_000):
        if follower.saved == STATE:
            break
        if not mail:
            follower.member.tick()
            mail += [message for message in follower.say() if isinstance(message, Ask)]  # ignore vote requests
            continue
        message = mail.pop(choice.randrange(len(mail)))
        if choice.random() < 0.2:
            mail.append(message)
        if choice.random() < 0.8:
            mail += (leader if message.to == 1 else follower).hear(message)
    assert follower.saved == STATE
    assert follower.parts == PARTS


def test_parts_that_are_here_are_not_sent() -> None:
    follower = Parted(2, "a", "b")
    assert follower.hear(InstallSnapshot(1, 2, 1, STATE)) == [Ask(2, 1, "c", 0)]
    assert follower.hear(Piece(1, 2, "c", 0, b"abc", 7)) == [Ask(2, 1, "c", 3)]
    assert follower.saved != STATE
    follower = Parted(2, *PARTS)
    assert follower.hear(InstallSnapshot(1, 2, 1, STATE)) == [AppendReply(2, 1, 1, 9)]


def test_a_transfer_ends_where_the_sender_no_longer_has_the_part() -> None:
    """The leader sends the newer snapshot instead, and the downloaded parts are kept for reuse."""
    leader, follower = Parted(1), Parted(2, "a", "b")
    (ask,) = follower.hear(InstallSnapshot(1, 2, 1, STATE))
    (gone,) = leader.hear(ask)
    assert gone == Piece(1, 2, "c", 0)
    assert follower.hear(gone) == []
    follower.member.tick(100)
    assert not any(isinstance(message, Ask) for message in follower.say())


def test_a_piece_that_was_not_asked_for_is_ignored() -> None:
    download = Download(InstallSnapshot(1, 2, 1, STATE), ["a"])
    for piece in (Piece(1, 2, "c", 0, b"abc", 7), Piece(1, 2, "a", 3, b"345", 10)):
        assert download.take(piece) is None
    assert download.ask() == Ask(2, 1, "a", 0)


def test_a_long_transfer_is_not_taken_for_lost() -> None:
    """While the follower requests chunks, the leader neither resends the snapshot nor marks it inactive."""
    leader = Parted(1, *PARTS)
    leader.core.become_candidate()
    leader.core.become_leader()
    progress = leader.core.progress[2]
    progress.await_snapshot(9)
    for _ in range(10):
        leader.member.tick(9)
        leader.hear(Ask(2, 1, "a", 0))
        assert progress.is_active
    assert progress.pending_snapshot == 9
