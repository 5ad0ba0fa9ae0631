"""The invariants of voters and engines, checked against a ledger of the committed log.

foundation    A committed change was computed from exactly the changes before it, and has the index its engine expected.
once          A request commits at most once.
outcomes      An acknowledged request is committed at the position named. A change reported as dropped never commits.
visibility    An engine shows exactly the committed changes up to its position, and is no staler than it claims.
roster        It lists Raft's members, never reuses a number, and allows no format that a member does not understand.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from memoradb.cluster.replica import Replica
from memoradb.cluster.roster import Membership
from memoradb.consensus.raft.messages import Entry, EntryKind
from memoradb.storage.changeset import decode

from ..host import Command
from ..invariants import Invariants, Violation

if TYPE_CHECKING:
    from ..node import Node


@dataclass(slots=True)
class Attempt:
    """One execution of a command by an engine."""

    command: Command
    position: int
    previous: int | None
    """The newest value in the state that it was computed from."""
    fate: str = ""

    def settle(self, fate: str) -> None:
        """Record that the change is committed, or reported as dropped."""
        if self.fate not in ("", fate):
            raise Violation(f"The change at {self.position} is both {self.fate} and {fate}.")
        self.fate = fate


class Ledger:
    """Follows the committed log, and raises Violation when a member contradicts it."""

    def __init__(self, watch: Invariants) -> None:
        self._watch = watch
        self.attempts: list[Attempt] = []
        """All attempts. A changeset gives its place in this list as its reason."""
        self._times = [0, 0]
        """When each index was committed. Entry 1 founds the group."""
        self._changes: list[int] = []
        """The indexes of the committed changes."""
        self._values: list[int | None] = [None]
        """The newest value after each number of changes."""
        self._requests: dict[Command, int] = {}
        self._tickets: dict[int, str] = {}

    def follow(self, now: int) -> None:
        """Check the newly committed entries."""
        for index in range(len(self._times), self._watch.newest + 1):
            self._times.append(now)
            if (entry := self._watch.committed[index]).kind is EntryKind.COMMAND:
                self._commit(entry)

    def _commit(self, entry: Entry) -> None:
        origin = decode(entry.payload).origin
        assert origin is not None and origin.reason is not None
        attempt = self.attempts[int(origin.reason)]
        if (attempt.position, attempt.previous) != (entry.index, self._values[-1]):
            raise Violation(f"Entry {entry.index} was computed from another log, for index {attempt.position}.")
        first = self._requests.setdefault(attempt.command, entry.index)
        if first != entry.index:
            raise Violation(f"One request is committed at {first} and again at {entry.index}.")
        attempt.settle("committed")
        self._changes.append(entry.index)
        self._values.append(attempt.command.value)

    def acknowledged(self, command: Command, position: int) -> None:
        """Check a reply to a write."""
        if self._requests.get(command) != position:
            raise Violation(f"A write is acknowledged at {position}, where it is not committed.")

    def shows(self, replica: Replica, count: int, newest: int | None, now: int) -> None:
        """Check an engine whose readers see ``count`` values, of which ``newest`` is the last."""
        position, times = replica.committed, self._times
        if position >= len(times) or count != bisect_right(self._changes, position) or newest != self._values[count]:
            raise Violation(f"Engine {replica.id} shows other changes than those committed up to {position}.")
        if position + 1 < len(times) and times[position + 1] < now - replica.age_ns // 1_000:
            raise Violation(f"Engine {replica.id} lacks entry {position + 1}, which is older than it claims to be.")

    def listed(self, membership: Membership, nodes: Mapping[int, Node]) -> None:
        """Check a committed membership that has a roster."""
        roster = membership.roster
        if roster.members.keys() != set(membership.configuration.members):
            raise Violation(f"The roster lists {sorted(roster.members)} for {membership.configuration}.")
        for number, listing in roster.members.items():
            if self._tickets.setdefault(number, listing.ticket) != listing.ticket or number not in nodes:
                raise Violation(f"Number {number} was given out twice, or to nobody.")
            if nodes[number].format < roster.format:
                raise Violation(f"The cluster uses format {roster.format}, which node {number} does not understand.")
