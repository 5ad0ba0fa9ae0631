"""The messages between a member's engine and its voter. Their link delivers them in order, or breaks.

Both ends run the same release, so the encoding may change freely.

The leader's engine applies a change before it commits. Three rules make this safe:

- The engine counts from its own state. Each session begins with the position that the engine has, and it ignores
  whatever the voter said before answering that.
- The engine writes only under a *grant*. The voter gives one when its whole log is committed and sent to the engine. A
  proposal names its grant and index, and the voter drops one that does not fit.
- The voter asks for the grant back before a membership change or a transfer. The engine first sends the proposals that
  it has, so none of them fails.

A proposal that is not committed ends in one of three ways:

- Another entry took its index, or a new grant begins before it. The writer gets the retryable ``ProposalDropped``, and
  the graph is rebuilt from a checkpoint and the log.
- A checkpoint replaces the log. The writer gets ``OutcomeUnknown``, and the graph is loaded from that checkpoint.
- The engine learns nothing for 5 s without leadership. The writer gets ``OutcomeUnknown``, and the change stays hidden
  until the outcome is known.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeAlias

import msgspec

from memoradb.consensus.raft.messages import Entry
from memoradb.storage.log.place import LogPlace

from .management import status as management
from .management.messages import Command, Outcome
from .roster import Membership


class _Word(msgspec.Struct, frozen=True, array_like=True, tag=True):
    pass


# --- from the engine


class Hello(_Word, frozen=True):
    """Begins a session: the engine has the committed entries up to ``applied``."""

    session: int
    applied: int
    keeps_all: bool = True
    """Whether it retains all history."""
    is_rewriting: bool = False
    """Whether it is still rewriting files that an earlier voter has lent it."""


class Loaded(_Word, frozen=True):
    """Answers ``Load``."""

    applied: int


class Propose(_Word, frozen=True):
    """Commands that the engine has applied at these indexes."""

    grant: int
    entries: Sequence[Entry]


class Paused(_Word, frozen=True):
    """Answers ``Pause``: no more proposals follow under this grant."""

    grant: int


class AskRead(_Word, frozen=True):
    """Asks for a read index. The voter keeps trying until it has one."""

    number: int


class Want(_Word, frozen=True):
    """A reader waits for this position, so entries up to it should not wait for a larger batch."""

    position: int


class Pong(_Word, frozen=True):
    """Answers ``Ping``: all earlier words are carried out."""

    is_disk_low: bool


class Progress(_Word, frozen=True):
    """The engine is getting on with a long entry, and so cannot answer ``Ping`` yet. This confirms no entry."""


class Cramped(_Word, frozen=True):
    """A write was refused for lack of disk space, so another member should lead."""


class Checkpointed(_Word, frozen=True):
    """A checkpoint at ``position`` is durable, and history no longer needs the log before ``horizon``."""

    position: int
    horizon: int


class EndSegment(_Word, frozen=True):
    """Asks for a new log segment, so that the current one can expire."""


class Frozen(_Word, frozen=True):
    """Answers ``Freeze``: no checkpoint is being written."""


class Borrow(_Word, frozen=True):
    """Asks the voter to leave the full log segments and ``past/`` alone, so that a purge can rewrite them."""

    number: int
    rolls: bool
    """Whether it must begin a new segment first."""


class GiveBack(_Word, frozen=True):
    """Ends or withdraws a ``Borrow``."""


class Compare(_Word, frozen=True):
    """Asks for the state hashes of all members."""


class Hashed(_Word, frozen=True):
    """The state hash at an empty entry whose payload is ``request``."""

    request: bytes
    position: int
    hash: bytes


class Describe(_Word, frozen=True):
    """What the voter should report to the other members about this engine."""

    condition: management.Condition


class Manage(_Word, frozen=True):
    """An operator's command."""

    id: int
    command: Command


# --- from the voter


class Welcome(_Word, frozen=True):
    """Answers ``Hello``. Whatever came before it was meant for another session."""

    session: int
    committed: int


class Load(_Word, frozen=True):
    """The log begins after ``position``: the engine must open the newest checkpoint."""

    position: int


class Apply(_Word, frozen=True):
    """The next committed entries. Those that this session proposed may come without their payloads."""

    entries: Sequence[Entry]


class Lead(_Word, frozen=True):
    """Grants the right to propose after ``index``, which is committed and ends the log."""

    grant: int
    term: int
    index: int


class Pause(_Word, frozen=True):
    """Ends a grant."""

    grant: int
    can_wait: bool = False
    """If so, an engine with open transactions only stops beginning new ones, and is asked again."""


class Status(_Word, frozen=True):
    """The voter's view of the group, sent when anything but ``committed`` changes."""

    term: int = 0
    role: str = "follower"
    leader: int = 0
    membership: Membership = Membership()
    trouble: str = ""
    """Why this member cannot take writes, or empty."""
    committed: int = 0


class ReadAt(_Word, frozen=True):
    """Answers ``AskRead``."""

    number: int
    index: int


class Ping(_Word, frozen=True):
    """Asks whether the engine keeps up."""

    is_fetching: bool = False
    """Whether ``past/`` is about to receive more."""


class Lent(_Word, frozen=True):
    """Answers ``Borrow`` with the end of the log."""

    number: int
    place: LogPlace


class Freeze(_Word, frozen=True):
    """Forbids checkpoints, because the voter is about to install another member's."""


class Thaw(_Word, frozen=True):
    """Allows checkpoints, which each session begins without."""


class Hashes(_Word, frozen=True):
    """Answers ``Compare`` with the state hashes at one position. Members that did not answer in time are missing."""

    position: int
    hashes: dict[int, bytes]


class Managed(_Word, frozen=True):
    """The members' latest reports, and the outcomes of ``Manage`` by id."""

    status: management.Status
    outcomes: list[tuple[int, Outcome]]


EngineWord: TypeAlias = (
    Hello
    | Loaded
    | Propose
    | Paused
    | AskRead
    | Want
    | Pong
    | Progress
    | Cramped
    | Checkpointed
    | EndSegment
    | Frozen
    | Borrow
    | GiveBack
    | Compare
    | Hashed
    | Describe
    | Manage
)
VoterWord: TypeAlias = (
    Welcome | Load | Apply | Lead | Pause | Status | ReadAt | Ping | Lent | Freeze | Thaw | Hashes | Managed
)
Word: TypeAlias = EngineWord | VoterWord
