"""The output of ``RaftCore``: state to persist, messages to send and entries to apply."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum

import msgspec

from .messages import NOBODY, Entry, Message, Snapshot


class Role(Enum):
    """The server states of the paper's Figure 4, plus pre-candidate."""

    FOLLOWER = "follower"
    PRE_CANDIDATE = "pre-candidate"
    """The member is running a Pre-Vote round."""
    CANDIDATE = "candidate"
    LEADER = "leader"


class Read(msgspec.Struct, frozen=True, gc=False):
    """A read that may be served once ``index`` is applied; ``context`` identifies it to the caller."""

    context: bytes
    index: int


class HardState(msgspec.Struct, frozen=True, gc=False, array_like=True):
    """The state that must survive a restart (Figure 2, persistent state).

    Unlike in the paper, configurations take effect when committed rather than when appended. The commit index must
    therefore be persisted too, at least as of the latest membership entry in the log (see ``Member``).
    """

    term: int = 0
    voted_for: int = NOBODY
    committed: int = 0


class Write(msgspec.Struct, frozen=True):
    """State to persist, in field order, before ``replies`` may be sent.

    Writes must complete in order. After each, send ``replies``, step those addressed to this member, and call
    ``RaftCore.written``.
    """

    hard_state: HardState | None
    snapshot: Snapshot | None
    """A snapshot that replaces the whole log."""
    entries: Sequence[Entry]
    """Entries to append, replacing any existing ones from the first entry's index on."""
    replies: Sequence[Message]
    term: int
    """The member's term when the write was issued."""
    last: tuple[int, int] | None
    """(index, term) of the last log entry, if it is not known to be durable."""


class Ready(msgspec.Struct, frozen=True):
    """The work that has accumulated since the previous ``RaftCore.ready`` call."""

    role: Role | None
    """The current role, or None if neither the role nor the leader has changed."""
    leader: int
    write: Write | None
    messages: Sequence[Message]
    """Messages that may be sent immediately, without waiting for the write."""
    committed: Sequence[Entry]
    """Entries to apply and then report through ``RaftCore.applied``."""
    reads: Sequence[Read]
    """Reads that may be served once their index is applied."""
    must_sync: bool
    """Whether the write needs a sync, because it has entries or changes the term or vote."""
