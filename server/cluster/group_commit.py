"""Let the short writes of concurrent clients share one proposal, which costs as much as several writes.

Clients that were just answered tend to write again at once. A group therefore waits briefly for as many writes as were
pending when the previous group left. A lone client never waits.
"""

from __future__ import annotations

import asyncio
from typing import Final

from .member import Member

EXPECTED_MAX: Final = 32
"""The most writes that a group waits for. Further ones run while it is replicated."""

STEP_SECONDS: Final = 0.001
"""A group leaves after this time without a new write, once the previous group has committed."""

STEPS_MAX: Final = 4
"""Steps after which it leaves although writes keep coming."""


class GroupCommit:
    """The group that is forming on one event loop."""

    def __init__(self, member: Member) -> None:
        self._member = member
        self._size, self._expected = 0, 1
        self._previous = 0
        """The position of the last write before this group."""
        self._next: asyncio.Handle | None = None

    def join(self, position: int) -> None:
        """Announce a write that is about to follow ``position`` in the log."""
        self._size += 1
        if self._size == 1:
            self._previous = position
            self._member.gather(True)
        if self._size == self._expected:
            if self._next is not None:
                self._next.cancel()
            self._next = asyncio.get_running_loop().call_soon(self._leave)
        elif self._size == 1:
            self._step(0, STEPS_MAX)

    def _step(self, seen: int, steps: int) -> None:
        if self._member.leading and self._member.committed < self._previous:
            seen, steps = 0, STEPS_MAX
        elif self._size > seen and steps:
            seen, steps = self._size, steps - 1
        else:
            self._leave()
            return
        self._next = asyncio.get_running_loop().call_later(STEP_SECONDS, self._step, seen, steps)

    def _leave(self) -> None:
        self._expected = min(self._size + max(0, self._previous - self._member.committed), EXPECTED_MAX)
        self._size, self._next = 0, None
        self._member.gather(False)

    def close(self) -> None:
        """Send a waiting group, because the loop is about to stop."""
        if self._next is not None:
            self._next.cancel()
            self._leave()
