"""What members report about themselves, and what follows from the reports."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from msgspec import Struct

from memoradb.storage.disk.backup_targets import KnownTarget

from ..roster import Contact, Listing, Membership
from .clocks import clock_problem

LAG_MAX: Final = 10_000
"""Committed entries that a member may lack and still count as caught up."""


class Copies(Struct, frozen=True):
    """How far a member and its backups have followed the erasures."""

    purged: int = 0
    targets: tuple[KnownTarget, ...] = ()


class Condition(Struct, frozen=True):
    """The part of a report that the member's engine supplies."""

    contact: Contact | None = None
    version: str = ""
    failure: str = ""
    """See ``Engine.failure``."""
    sync_ms: float = 0.0
    timer_late_ms: float = 0.0
    election_timeout_ms: float = 0.0
    copies: Copies | None = None
    bolt: str = ""
    """HOST:PORT of its Bolt port, or empty. It is not in ``contact``, which earlier releases store without it."""
    is_full: bool = False
    """See ``DiskSpace.refuses_writes``. Earlier releases neither send nor read it."""


class Report(Struct, frozen=True, tag=True):
    """A member's state, which it sends to all others regularly."""

    term: int
    committed: int
    applied: int
    """The last entry that its engine has applied."""
    doubts: bool
    """See ``RaftCore.doubts``."""
    trouble: str
    """See ``Voter.trouble``."""
    hears: tuple[int, ...]
    """The members whose reports reach it."""
    condition: Condition
    asks: bool = False
    """Whether it wants a report in return."""
    time_us: int | None = None
    """Its wall clock when it sent the report. Earlier releases neither send nor read it."""

    @property
    def problem(self) -> str:
        """Why the member cannot work, or empty."""
        return self.trouble or self.condition.failure


class Status(Struct, frozen=True):
    """The cluster as one member sees it."""

    member: int
    leader: int = 0
    membership: Membership = Membership()
    reports: dict[int, Report] = {}
    """The recent reports, including its own. A member without one is unreachable."""
    clock_offsets_us: dict[int, int] = {}
    """How far each reachable member's clock is ahead of its own."""
    unsynced_ticks: int = 0
    """How long its own log has been waiting for the disk."""

    def problem(self, number: int) -> str:
        """Return what an operator should fix on a reachable member, or empty. A wrong clock does not stop it."""
        report = self.reports[number]
        full = "Its disk is so full that it takes no writes but deletes." if report.condition.is_full else ""
        return report.problem or full or clock_problem(self.clock_offsets_us, number)

    def role(self, number: int) -> str:
        """Return ``leader``, ``follower`` or ``learner``."""
        if number == self.leader:
            return "leader"
        return "follower" if self.membership.configuration.is_voter(number) else "learner"

    def lag(self, number: int) -> int:
        """Return how many committed entries a reachable member has yet to apply."""
        return max(0, max(report.committed for report in self.reports.values()) - self.reports[number].applied)

    def state(self, number: int) -> str:
        """Return ``ok``, or one word for why clients and leadership should avoid the member."""
        report, roster = self.reports.get(number), self.membership.roster
        if roster.has_removed(number):
            return "removed"
        if report is None:
            return "unreachable"
        if report.problem:
            return "failed"
        if report.doubts:
            return "repairing"
        if number not in roster.members or not report.applied or self.lag(number) > LAG_MAX:
            return "lagging"
        return "drained" if roster.members[number].drained else "ok"

    def successor(self) -> int:
        """Return the follower that is best placed to lead, or 0 if none can."""
        able = [n for n in self.membership.configuration.voters if n != self.leader and self.state(n) == "ok"]
        return min(able, key=self.lag, default=0)

    def why_leaderless(self) -> str:
        """Explain why this member knows no leader."""
        voters, me = self.membership.configuration.voters, self.member
        if me not in self.reports:
            return f"The voter process of member {me} does not answer."
        if not voters:
            return f"Member {me} has joined, but has not received the database yet. Can the others reach its address?"
        obstacles = {
            "No answer from {}.": [n for n in voters if n not in self.reports],
            "Its messages do not reach {}.": [n for n, r in self.reports.items() if n != me and me not in r.hears],
            "Lost data or a copied directory keeps {} from voting (see `memoradb cluster trust`).": [
                n for n, r in self.reports.items() if r.doubts
            ],
            "A failure stops {}.": [n for n, r in self.reports.items() if r.problem],
        }
        able, needed = len(set(voters).difference(*obstacles.values())), len(voters) // 2 + 1
        if able >= needed:
            return "A majority answers. It is electing a leader, or follows one that this member cannot hear."
        reasons = " ".join(text.format(named(numbers)) for text, numbers in obstacles.items() if numbers)
        return (
            f"No majority: member {me} counts {able} of {len(voters)} voters, and a leader needs {needed}. {reasons} "
            "If they are gone for good, see `memoradb cluster recover`."
        )

    def to_dict(self) -> dict[str, Any]:
        """Return the status as operators see it."""
        roster, own = self.membership.roster, self.reports.get(self.member)
        return {
            "member": self.member,
            "leader": self.leader or None,
            "term": own and own.term,
            "format": roster.format,
            "problem": None if self.leader else self.why_leaderless(),
            "members": [self._row(number, listing) for number, listing in sorted(roster.members.items())],
        }

    def _row(self, number: int, listing: Listing) -> dict[str, Any]:
        report = self.reports.get(number)
        condition = report and report.condition
        contact = (condition and condition.contact) or listing.contact
        state = self.state(number)
        if state == "ok" and condition and condition.is_full:
            state = "full"  # only for operators: it may still lead, for the deletes that make room
        return {
            "member": number,
            "role": self.role(number),
            "state": state,
            "address": contact.peer,
            "http": contact.http or None,
            "wire": contact.wire or None,
            "format": contact.format,
            "position": report and report.applied,
            "lag": report and self.lag(number),
            "version": condition and condition.version,
            "sync_ms": condition and condition.sync_ms,
            "timer_late_ms": condition and condition.timer_late_ms,
            "election_timeout_ms": condition and condition.election_timeout_ms,
            "problem": (report and self.problem(number)) or None,
        }


def working_voters(status: dict[str, Any]) -> int:
    """Count the voters in a result of ``Status.to_dict`` that keep up with a leader."""
    rows = status["members"] if status["leader"] else ()
    return sum(row["role"] != "learner" and row["state"] in ("ok", "drained", "full") for row in rows)


def named(numbers: Iterable[int]) -> str:
    """Name members in a sentence.

    >>> named([2]), named([3, 1, 2])
    ('member 2', 'members 1, 2 and 3')
    """
    *others, last = map(str, sorted(numbers))
    return f"members {', '.join(others)} and {last}" if others else f"member {last}"
