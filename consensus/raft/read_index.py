"""Linearizable reads that bypass the log, using a read index (dissertation 6.4).

The leader records its commit index when a read arrives, then confirms its leadership with a round of heartbeats. Rounds
are numbered and replies echo the number. A read waits for a round that started after it, so a delayed reply cannot
confirm it.

With lease reads (6.4.1), the leader skips the round: members that replied will refuse votes for one election timeout.
The lease runs from the start of the acknowledged round on the leader's clock, and assumes bounded clock drift. Starting
a leadership transfer gives up the lease.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING

import msgspec

from .events import Event
from .messages import NOBODY, ReadReply, ReadRequest
from .quorum import jointly_agreed
from .ready import Read, Role

if TYPE_CHECKING:
    from .core import RaftCore


class _Waiting(msgspec.Struct, frozen=True, gc=False):
    round: int
    """The heartbeat round that a majority must acknowledge."""
    sender: int
    read: Read


class Rounds:
    """Tracks the leader's heartbeat rounds in one term, their acknowledgements and the reads waiting for them."""

    __slots__ = ("_began", "_heard", "_keeps_times", "early", "number", "waiting")

    def __init__(self, keeps_times: bool) -> None:
        """Set ``keeps_times`` to record when each round starts, which lease reads need."""
        self._keeps_times = keeps_times
        self.number = 0
        """The number of the latest round."""
        self.waiting: deque[_Waiting] = deque()
        self.early: list[tuple[int, bytes]] = []
        """(sender, context) of the reads that arrived before the first commit of this term."""
        self._heard: dict[int, int] = {}
        """The latest round acknowledged by each member."""
        self._began: deque[tuple[int, int]] = deque()
        """(round, start tick) of the latest round acknowledged by a majority and of all later rounds."""

    def begin(self, leader: int, now: int) -> int:
        """Start a round, count the leader's own acknowledgement and return the round's number."""
        self.number += 1
        self._heard[leader] = self.number
        if self._keeps_times:
            self._began.append((self.number, now))
        return self.number

    def heard(self, member: int, round: int) -> None:
        """Record that ``member`` acknowledged ``round``."""
        if round > self._heard.get(member, 0):
            self._heard[member] = round

    def agreed(self, voters: tuple[int, ...], outgoing: tuple[int, ...]) -> int:
        """Return the latest round acknowledged by a majority."""
        round = jointly_agreed(voters, outgoing, self._heard)
        began = self._began
        while len(began) > 1 and began[1][0] <= round:
            began.popleft()
        return round

    @property
    def agreed_since(self) -> int:
        """The start tick of the latest round acknowledged by a majority."""
        return self._began[0][1]


def ask(core: RaftCore, context: bytes, sender: int) -> None:
    """Obtain a read index for a client of member ``sender``; a follower forwards the request."""
    core.wake()
    if core.role is not Role.LEADER:
        if core.leader == NOBODY:
            core.emit(Event.READ_WITHOUT_LEADER)
        elif core.role is Role.FOLLOWER:
            core.messages.append(ReadRequest(core.id, core.leader, context))
        return
    committed = core.log.committed
    configuration = core.configuration
    if core.log.term(committed) != core.term:
        # A new leader's commit index is reliable only once it has committed an entry of its own term.
        core.rounds.early.append((sender, context))
    elif (configuration.voters == (core.id,) and not configuration.outgoing) or _has_lease(core):
        _answer(core, sender, Read(context, committed))
    else:
        core.rounds.waiting.append(_Waiting(core.rounds.number + 1, sender, Read(context, committed)))
        core.send_heartbeats()


def _has_lease(core: RaftCore) -> bool:
    rounds, configuration = core.rounds, core.configuration
    if (
        not core.config.lease_reads
        or core.gave_up_lease
        or not rounds.agreed(configuration.voters, configuration.outgoing)
    ):
        return False
    return core.clock - rounds.agreed_since < core.config.lease_ticks


def on_request(core: RaftCore, request: ReadRequest) -> None:
    """Handle a read request forwarded by a follower."""
    ask(core, request.context, request.sender)


def on_answer(core: RaftCore, reply: ReadReply) -> None:
    """Handle the leader's reply to a forwarded read request."""
    core.answered.append(Read(reply.context, reply.index))


def release(core: RaftCore) -> None:
    """Resume the reads that were waiting for the first commit of this term."""
    early = core.rounds.early
    if early and core.log.term(core.log.committed) == core.term:
        core.rounds.early = []
        for sender, context in early:
            ask(core, context, sender)


def _answer(core: RaftCore, sender: int, read: Read) -> None:
    if sender == core.id:
        core.answered.append(read)
    else:
        core.messages.append(ReadReply(core.id, sender, core.term, read.index, read.context))


def on_round(core: RaftCore, member: int, round: int) -> None:
    """Record a heartbeat acknowledgement and answer the reads that a majority has now confirmed."""
    rounds, configuration = core.rounds, core.configuration
    rounds.heard(member, round)
    waiting = rounds.waiting
    if not waiting and not core.config.lease_reads:
        return
    agreed = rounds.agreed(configuration.voters, configuration.outgoing)
    while waiting and waiting[0].round <= agreed:
        done = waiting.popleft()
        _answer(core, done.sender, done.read)
