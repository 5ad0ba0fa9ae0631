"""The wire encoding of messages, and compatibility between versions.

A message is an array that starts with its type tag. New fields are appended: older members ignore them, and newer
members use defaults when they are absent. This allows rolling upgrades.

    format 1   the paper's messages, reads, transfers, snapshots
    format 2   quiescent groups (``Heartbeat.is_last``), recovery from data loss (``losses``, ``trusted``)
    format 3   no new messages; users, a changed join token, and the migration that separates spaces
    format 4   no new messages; the upgrades of stored memories
    format 5   no new messages; checkpoints of format 4
    format 6   no new messages; checkpoints of format 5
    format 7   no new messages; checkpoints of format 6
    format 8   no new messages; the marks of erasures in pieces, and rules of retention
    format 9   no new messages; what directory format 7 allows

A feature that all members must understand stays off until they do: a leader quiesces only if all report format 2.
"""

from __future__ import annotations

from typing import Final, TypeAlias

import msgspec

from memoradb.core.errors import RemoteProtocolError

from .raft.messages import FORMAT, AppendReply, Heartbeat, HeartbeatReply, Message
from .transfer import Transferred


class Note(msgspec.Struct, frozen=True, array_like=True, tag=30):
    """A message between the applications of two members, opaque to consensus."""

    sender: int
    to: int
    data: bytes


class StateHash(msgspec.Struct, frozen=True, array_like=True, tag=31):
    """A member's state hash at the entry that carries ``request``. Without a position, it asks for such an entry."""

    sender: int
    to: int
    request: bytes
    position: int = 0
    hash: bytes = b""


PeerMessage: TypeAlias = Message | Transferred | Note | StateHash
"""Any message between members."""

_FIRST_FORMAT: Final[dict[type, int]] = {AppendReply: 7, Heartbeat: 5, HeartbeatReply: 4}
"""Number of fields in format 1, for the message types that have gained fields since."""

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(PeerMessage).decode


def encode(message: PeerMessage, format: int = FORMAT) -> bytes:
    """Encode a message in the given format version."""
    if format == 1 and type(message) in _FIRST_FORMAT:
        fields = msgspec.to_builtins(message)
        return _encode(fields[: 1 + _FIRST_FORMAT[type(message)]])
    return _encode(message)


def decode(data: bytes) -> PeerMessage:
    """Decode a message of any format version.

    Raises:
        RemoteProtocolError: the bytes are not a valid message.
    """
    try:
        return _decode(data)
    except (msgspec.MsgspecError, ValueError) as error:
        raise RemoteProtocolError(f"A member said what cannot be understood: {error}.") from error
