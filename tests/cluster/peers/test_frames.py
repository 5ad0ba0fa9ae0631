"""Frames arrive whole and in order, or end their connection."""

from random import Random

import pytest

from memoradb.cluster.peers import frames
from memoradb.cluster.peers.frames import FRAME_BYTES, MESSAGE, Inbox, Outbox, frame
from memoradb.consensus import codec
from memoradb.consensus.raft.messages import AppendEntries, Entry, Heartbeat
from memoradb.consensus.transfer import Piece
from memoradb.core.errors import RemoteProtocolError

BEAT = Heartbeat(1, 2, 3, 4)


def an_append(*sizes: int) -> AppendEntries:
    return AppendEntries(1, 2, 3, 0, 0, 0, tuple(Entry(1, 3, payload=Random(size).randbytes(size)) for size in sizes))


def queued(*messages: codec.PeerMessage) -> Outbox:
    outbox = Outbox()
    for message in messages:
        outbox.put(MESSAGE, codec.encode(outbox.detach(message)))
    return outbox


def received(data: bytes, step: int = 1 << 30) -> list[object]:
    inbox = Inbox(codec.decode, bytes)
    return [message for at in range(0, len(data), step) for _, message in inbox.receive(data[at : at + step])]


@pytest.mark.parametrize("step", [97, FRAME_BYTES, 1 << 30])
def test_messages_of_any_size_arrive_in_order_however_the_bytes_are_split(step: int) -> None:
    sizes = [(), (0,), (FRAME_BYTES,), (FRAME_BYTES + 1,), (5, 2 * FRAME_BYTES, 0), (40_000, 40_000)]
    messages = [*(an_append(*each) for each in sizes), Piece(1, 2, "a", 0, bytes(200_000)), BEAT]
    outbox = queued(*messages)
    assert received(b"".join(iter(outbox.take, b"")), step) == messages
    assert outbox.size == 0


def test_heartbeats_pass_between_the_pieces_of_large_entries() -> None:
    outbox, data = queued(append := an_append(2 * FRAME_BYTES, 2 * FRAME_BYTES)), b""
    while outbox.size:
        outbox.put(MESSAGE, codec.encode(BEAT), is_urgent=True)
        data += outbox.take()
    assert received(data) == [*[BEAT] * 5, append]


def test_every_flipped_bit_is_noticed() -> None:
    data = queued(BEAT).take()
    for bit in range(8 * len(data)):
        with pytest.raises(RemoteProtocolError):
            next(Inbox(bytes, bytes).receive((int.from_bytes(data) ^ 1 << bit).to_bytes(len(data)) + bytes(1 << 17)))


@pytest.mark.parametrize(
    "data", [frame(3, b""), frame(MESSAGE, b"\xc1"), frame(2, b"") + queued(an_append(1, 1)).take()]
)
def test_nonsense_with_a_good_checksum_is_refused(data: bytes) -> None:
    with pytest.raises(RemoteProtocolError):
        received(data)


@pytest.mark.parametrize("sizes", [(300_000,), (100_000,) * 3])
def test_a_message_cannot_grow_without_limit(sizes: tuple[int, ...], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(frames, "MESSAGE_BYTES_MAX", 250_000)
    with pytest.raises(RemoteProtocolError, match="longer than"):
        received(b"".join(iter(queued(an_append(*sizes)).take, b"")))
