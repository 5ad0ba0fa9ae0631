"""An operator's commands and their outcomes. Fields are encoded by name, so that releases can add to them."""

from __future__ import annotations

from typing import Literal, TypeAlias

from msgspec import Struct

from memoradb.core.errors import ConsensusError, MembershipRefused

from ..roster import Contact

Action: TypeAlias = Literal["status", "join", "transfer", "drain", "resume", "remove", "replace", "finalize", "rotate"]


class Command(Struct, frozen=True):
    """A request to any member. Repeating it is harmless."""

    action: Action
    member: int = 0
    ticket: str = ""
    """For ``join``: see ``Listing.ticket``."""
    contact: Contact = Contact()
    """For ``join``: the new member's addresses and format."""
    salt: str = ""
    """For ``rotate``: the new ``Roster.salt``. For ``join``: the one with which the joiner's token was checked."""


class Outcome(Struct, frozen=True):
    """The answer to a command."""

    message: str = ""
    refusal: str = ""
    """The name of the rule that refused the command, ``TIMEOUT``, or empty on success."""
    member: int = 0
    """The member concerned: after ``join`` the new number, after ``transfer`` the leader."""

    def check(self) -> Outcome:
        """Return a successful outcome.

        Raises:
            MembershipRefused: the command was refused.
            ConsensusError: no leader completed it in time.
        """
        if self.refusal == "TIMEOUT":
            raise ConsensusError(self.message, hint="It may still take effect, and is safe to repeat.")
        if self.refusal:
            raise MembershipRefused(self.message, reason=self.refusal)
        return self
