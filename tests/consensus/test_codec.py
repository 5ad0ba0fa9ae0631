"""Message encoding round-trips, including between members of different versions."""

from contextlib import suppress
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.consensus.codec import PeerMessage, decode, encode
from memoradb.consensus.raft.membership import Configuration
from memoradb.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    Entry,
    EntryKind,
    Heartbeat,
    HeartbeatReply,
    InstallSnapshot,
    Proposal,
    ReadReply,
    ReadRequest,
    RequestVote,
    Snapshot,
    TimeoutNow,
    TransferRequest,
    VoteReply,
)
from memoradb.consensus.transfer import Ask, AskPast, PastBeginning, PastEntries, Piece
from memoradb.core.errors import RemoteProtocolError

NUMBERS: dict[type, int] = {
    RequestVote: 1,
    VoteReply: 2,
    AppendEntries: 3,
    AppendReply: 4,
    Heartbeat: 5,
    HeartbeatReply: 6,
    InstallSnapshot: 7,
    TimeoutNow: 8,
    Proposal: 9,
    ReadRequest: 10,
    ReadReply: 11,
    TransferRequest: 12,
    Ask: 20,
    Piece: 21,
    AskPast: 22,
    PastEntries: 23,
    PastBeginning: 24,
}
"""The type tag of each message. Tags must never change, since other versions rely on them."""

INDEXES = st.integers(0, (1 << 64) - 1)
MEMBERS = st.lists(st.integers(1, 9), unique=True).map(lambda members: tuple(sorted(members)))
ENTRIES = st.builds(Entry, INDEXES, INDEXES, st.sampled_from(EntryKind), st.binary(max_size=20), INDEXES)
CONFIGURATIONS = st.builds(Configuration, MEMBERS, MEMBERS, MEMBERS, MEMBERS, st.booleans())
SNAPSHOTS = st.builds(Snapshot, INDEXES, INDEXES, CONFIGURATIONS, st.binary(max_size=20))
FIELDS: dict[str, st.SearchStrategy[Any]] = {
    "int": INDEXES,
    "bool": st.booleans(),
    "bytes": st.binary(max_size=20),
    "str": st.text("abc/ü", max_size=20),
    "Snapshot": SNAPSHOTS,
    "tuple[Entry, ...]": st.lists(ENTRIES, max_size=3).map(tuple),
}
MESSAGES: st.SearchStrategy[PeerMessage] = st.sampled_from(list(NUMBERS)).flatmap(
    lambda kind: st.builds(kind, *[FIELDS[kind.__annotations__[name]] for name in kind.__struct_fields__])
)


@given(MESSAGES)
def test_a_message_arrives_as_it_was_said(message: PeerMessage) -> None:
    assert decode(encode(message)) == message


@given(MESSAGES)
def test_each_kind_keeps_its_number(message: PeerMessage) -> None:
    assert msgspec.msgpack.decode(encode(message))[0] == NUMBERS[type(message)]


@given(MESSAGES)
def test_what_a_newer_member_adds_is_ignored(message: PeerMessage) -> None:
    fields = msgspec.msgpack.decode(encode(message))
    assert decode(msgspec.msgpack.encode([*fields, "something new"])) == message


@given(st.one_of(st.binary(max_size=40), st.tuples(MESSAGES, INDEXES, st.integers(0, 255))))
def test_bytes_that_are_no_message_are_an_error_of_the_sender(data: Any) -> None:
    """Any input either decodes to a message or raises this error."""
    if isinstance(data, tuple):
        message, place, byte = data
        changed = bytearray(encode(message))
        changed[place % len(changed)] = byte
        data = bytes(changed)
    with suppress(RemoteProtocolError):
        decode(data)


@pytest.mark.parametrize("data", [b"", b"\x90", b"\xc0", encode(TimeoutNow(1, 2, 3))[:-1]])
def test_half_a_message_is_none(data: bytes) -> None:
    with pytest.raises(RemoteProtocolError):
        decode(data)
