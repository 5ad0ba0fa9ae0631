"""Remember which browsers have signed in with a password, so that no cookie has to hold one, and which have signed out.

A browser is known by a random id, which ``window`` keeps in a cookie. Its sign-ins all end together.
"""

from __future__ import annotations

import secrets
from typing import Final, NamedTuple

from memoradb.core.clock import Clock

from ..access.authority import Identity

LIFETIME_NS: Final = 12 * 3_600 * 10**9
"""Time after which a browser must sign in again: longer than a working day, shorter than until the next."""

PER_USER_MAX: Final = 32
"""Sessions of one user. A further one ends that user's oldest, so that no user can sign the others out."""

ENDED_MAX: Final = 10_000
"""Browsers that are remembered as signed out. This matters only to a cookie with a token, since tickets are deleted."""


class _Entry(NamedTuple):
    identity: Identity
    browser: str
    expires_ns: int


class BrowserSessions:
    """Maps random tickets to identities. ``Authority.identify`` still checks the identity for each request."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._entries: dict[str, _Entry] = {}
        self._ended: dict[str, None] = {}
        """The oldest come first."""

    def begin(self, identity: Identity, browser: str) -> str:
        """Return a new ticket for an authenticated identity."""
        now = self._clock.monotonic_ns()
        self._entries = {ticket: entry for ticket, entry in self._entries.items() if now < entry.expires_ns}
        own = [ticket for ticket, entry in self._entries.items() if entry.identity.key == identity.key]
        if len(own) >= PER_USER_MAX:
            del self._entries[own[0]]
        ticket = secrets.token_urlsafe(32)
        self._entries[ticket] = _Entry(identity, browser, now + LIFETIME_NS)
        return ticket

    def find(self, ticket: str) -> Identity | None:
        """Return a ticket's identity, unless its session has ended."""
        entry = self._entries.get(ticket)
        return entry.identity if entry and self._clock.monotonic_ns() < entry.expires_ns else None

    def end(self, browser: str) -> None:
        """End all sign-ins of a browser, as any user and in any database."""
        self._entries = {ticket: entry for ticket, entry in self._entries.items() if entry.browser != browser}
        self._ended[browser] = None
        if len(self._ended) > ENDED_MAX:
            del self._ended[next(iter(self._ended))]

    def has_ended(self, browser: str) -> bool:
        """Return whether a browser has signed out. It gets a new id when it signs in again."""
        return browser in self._ended
