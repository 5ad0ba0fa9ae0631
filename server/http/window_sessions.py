"""Remember the browsers that have signed in with a password, so that no cookie has to hold one."""

from __future__ import annotations

import secrets
from typing import Final, NamedTuple

from memoradb.core.clock import Clock

from ..authority import Identity

LIFETIME_NS: Final = 12 * 3_600 * 10**9
"""Time after which a browser must sign in again: longer than a working day, shorter than until the next."""

PER_USER_MAX: Final = 32
"""Sessions of one user. A further one ends that user's oldest, so that no user can sign the others out."""


class _Entry(NamedTuple):
    identity: Identity
    expires_ns: int


class BrowserSessions:
    """Maps random tickets to identities. ``Authority.identify`` still checks the identity for each request."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._entries: dict[str, _Entry] = {}

    def begin(self, identity: Identity) -> str:
        """Return a new ticket for an authenticated identity."""
        now = self._clock.monotonic_ns()
        self._entries = {ticket: entry for ticket, entry in self._entries.items() if now < entry.expires_ns}
        own = [ticket for ticket, entry in self._entries.items() if entry.identity.key == identity.key]
        if len(own) >= PER_USER_MAX:
            self.end(own[0])
        ticket = secrets.token_urlsafe(32)
        self._entries[ticket] = _Entry(identity, now + LIFETIME_NS)
        return ticket

    def find(self, ticket: str) -> Identity | None:
        """Return a ticket's identity, unless its session has ended."""
        entry = self._entries.get(ticket)
        return entry.identity if entry and self._clock.monotonic_ns() < entry.expires_ns else None

    def end(self, ticket: str) -> None:
        """Invalidate a ticket. Any other string is ignored."""
        self._entries.pop(ticket, None)
