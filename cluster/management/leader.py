"""The leader's part in management.

A command names a goal. The leader answers if the committed state has reached it, or if it must not be reached;
otherwise it takes one step and is asked again. It remembers nothing, so a new leader continues where the old one ended.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from msgspec.structs import replace

from memoradb.consensus.raft.membership import Change, MemberStep, Operation
from memoradb.consensus.raft.messages import OLDEST_FORMAT
from memoradb.core.errors import ConsensusError
from memoradb.core.version import __version__

from ..roster import Listing, Roster
from .messages import Command, Outcome
from .status import Status, named

if TYPE_CHECKING:
    from ..voter import Voter


def too_old(format: int, roster: Roster) -> str:
    """Explain why a member that understands ``format`` cannot take part; empty if it can."""
    if format < OLDEST_FORMAT:
        return (
            f"A member that understands only format {format} cannot run beside MemoraDB {__version__}. "
            "Upgrade a cluster one release at a time, or stop all members and upgrade each of them."
        )
    if format >= roster.format or not roster.members:
        return ""
    return f"The cluster uses format {roster.format}, but this member understands only {format}. Upgrade it."


@dataclass(frozen=True)
class Leader:
    """Takes one step on a leader that has applied the entries of all earlier terms."""

    voter: Voter
    status: Status

    @property
    def roster(self) -> Roster:
        """The committed roster."""
        return self.status.membership.roster

    def pursue(self, command: Command) -> Outcome | None:
        """Return a command's outcome, or None if it is under way."""
        action, number = command.action, command.member
        if action == "join":
            return self._join(command)
        if action == "finalize":
            return self._finalize()
        if action == "rotate":
            if self.roster.salt == command.salt:
                return Outcome("The join token is changed.")
            return self._propose(Operation.UPDATE, self.status.leader, replace(self.roster, salt=command.salt))
        if action in ("remove", "replace") and self.roster.has_removed(number):
            return removed(number)
        if number not in self.roster.members:
            return Outcome(f"There is no member {number}; the cluster has {named(self.roster.members)}.", "UNKNOWN")
        if action == "transfer":
            return self._transfer(number)
        if action in ("drain", "resume"):
            return self._drain(number, action == "drain")
        if action == "replace" and self.status.state(number) not in ("unreachable", "failed"):
            return Outcome(f"Member {number} is running. Stop it first, or use `remove`.", "ALIVE")
        return self._remove(number)

    def tend(self) -> None:
        """Record new addresses, promote learners that have caught up, and raise a format that no peer needs."""
        status, roster = self.status, self.roster
        if roster.format < OLDEST_FORMAT:  # all peers have it, and a member that went back would misread the log
            self._propose(Operation.UPDATE, status.leader, replace(roster, format=OLDEST_FORMAT))
        for number, listing in roster.members.items():
            contact = status.reports[number].condition.contact if number in status.reports else None
            if contact and contact != listing.contact:
                self._propose(Operation.UPDATE, number, roster.listing(number, replace(listing, contact=contact)))
            elif status.role(number) == "learner" and status.state(number) == "ok":
                self._propose(Operation.ADD_VOTER, number, roster)

    def _propose(self, operation: Operation, number: int, roster: Roster) -> None:
        with suppress(ConsensusError):  # another change is pending, or a member has not answered lately
            self.voter.change(Change((MemberStep(operation, number),), context=roster.encode()))

    def _join(self, command: Command) -> Outcome | None:
        roster = self.roster
        if command.salt != roster.salt:
            return Outcome("Its join token was changed.", "OLD_TOKEN")
        if reason := too_old(command.contact.format, roster):
            return Outcome(reason, "TOO_OLD")
        for number, listing in roster.members.items():
            if listing.ticket and listing.ticket == command.ticket:
                return Outcome(f"Joined as member {number}.", member=number)
        if command.ticket and command.ticket in roster.spent_tickets:
            return Outcome("This directory's member was removed. Join with an empty directory.", "REMOVED")
        number, listing = roster.next_number, Listing(command.contact, command.ticket)
        return self._propose(Operation.ADD_LEARNER, number, roster.listing(number, listing))

    def _transfer(self, number: int) -> Outcome | None:
        status = self.status
        if number == status.leader:
            return Outcome(f"Member {number} leads.", member=number)
        state = "a learner" if status.role(number) == "learner" else status.state(number)
        if state != "ok":
            return Outcome(f"Member {number} cannot lead: it is {state}.", "UNFIT")
        return self.voter.transfer(number)

    def _drain(self, number: int, drained: bool) -> Outcome | None:
        listing = self.roster.members[number]
        if drained and number == self.status.leader:
            return self._step_down()
        if listing.drained == drained:
            return Outcome(f"Member {number} is {'drained' if drained else 'in service'}.", member=number)
        return self._propose(Operation.UPDATE, number, self.roster.listing(number, replace(listing, drained=drained)))

    def _remove(self, number: int) -> Outcome | None:
        status = self.status
        left = [n for n in status.membership.configuration.voters if n != number]
        absent = [n for n in left if status.state(n) in ("unreachable", "failed", "repairing")]
        if not left:
            return Outcome(f"Member {number} is the last voter.", "NO_VOTER_LEFT")
        if 2 * len(absent) >= len(left):
            message = f"Without member {number} there would be no majority. Restore or remove {named(absent)} first."
            return Outcome(message, "TOO_FEW")
        if number == status.leader:
            return self._step_down()
        return self._propose(Operation.REMOVE, number, self.roster.without(number))

    def _step_down(self) -> Outcome | None:
        successor = self.status.successor()
        return self.voter.transfer(successor) if successor else no_successor(self.status)

    def _finalize(self) -> Outcome | None:
        roster = self.roster
        formats = {n: c.format for n, r in self.status.reports.items() if (c := r.condition.contact)}
        if silent := roster.members.keys() - formats:
            return Outcome(f"All members must report their format; no answer from {named(silent)}.", "UNREACHABLE")
        newest = max(roster.format, *formats.values())
        if older := [number for number, format in formats.items() if format < newest]:
            return Outcome(f"Upgrade {named(older)} to format {newest} first.", "TOO_OLD")
        if roster.format == newest:
            return Outcome(f"The cluster uses format {newest}.")
        return self._propose(Operation.UPDATE, self.status.leader, replace(roster, format=newest))


def removed(number: int) -> Outcome:
    """Return the outcome of a completed removal."""
    return Outcome(f"Member {number} is removed.", member=number)


def no_successor(status: Status) -> Outcome:
    """Return the refusal of a command that needs another leader."""
    return Outcome(f"Member {status.leader} leads, and no other voter is fit to take over.", "UNFIT")
