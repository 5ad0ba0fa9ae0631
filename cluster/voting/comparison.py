"""Collects the state hashes of all members at one position.

The asking member has the leader append an empty entry whose payload names the request. Each engine hashes its state at
that entry, and its voter sends the hash to the asking member.
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from typing import Final

from memoradb.consensus.codec import StateHash
from memoradb.consensus.member import Member

from ..engine_messages import Hashed, Hashes, Word

PATIENCE_TICKS: Final = 200
"""Time to wait for the other members, beyond twice the time that this one took."""

_REQUEST: Final = struct.Struct("<QQ")
"""The asking member and a random number."""


class Comparison:
    """One member's part in comparisons. It asks for one at a time."""

    def __init__(self, member: Member, say: Callable[[Word], None]) -> None:
        self._member = member
        self._say = say
        self.requests: list[bytes] = []
        """Payloads for the leader to append."""
        self._request = b""
        self._is_logged = False
        self._began = 0
        self._found: dict[int, dict[int, bytes]] = {}
        """Hashes by position and member. A repeated request may be logged twice."""
        self._own: tuple[int, int] | None = None
        """The position of this member's hash, and the tick until which to wait for the others."""

    def begin(self, number: int) -> None:
        """Start a comparison in place of any earlier one."""
        core = self._member.core
        self._request, self._began = _REQUEST.pack(core.id, number), core.clock
        self._found, self._own, self._is_logged = {}, None, False
        self.rest()

    def logged(self, request: bytes) -> None:
        """Record that a request is committed."""
        self._is_logged |= request == self._request

    def hashed(self, word: Hashed) -> None:
        """Pass the engine's hash on to the member that asked."""
        asker, _ = _REQUEST.unpack(word.request)
        self._send(StateHash(self._member.core.id, asker, word.request, word.position, word.hash))

    def _send(self, message: StateHash) -> None:
        if message.to == message.sender:
            self.receive(message)
        elif message.to in self._member.core.progress:
            self._member.outbox.append(message)

    def receive(self, message: StateHash) -> None:
        """Take a request or a hash."""
        core = self._member.core
        if not message.position:
            if len(message.request) == _REQUEST.size and message.request not in self.requests:
                self.requests.append(message.request)
        elif message.request == self._request:
            self._found.setdefault(message.position, {})[message.sender] = message.hash
            if message.sender == core.id and self._own is None:
                self._own = message.position, 2 * core.clock - self._began + PATIENCE_TICKS
            self._conclude()

    def rest(self) -> None:
        """Repeat a request that may be lost, or stop waiting."""
        core = self._member.core
        if self._request and not self._is_logged:
            self._send(StateHash(core.id, core.leader, self._request))
        self._conclude()

    def _conclude(self) -> None:
        if self._own is not None:
            core, (position, deadline) = self._member.core, self._own
            if self._found[position].keys() >= core.progress.keys() or core.clock >= deadline:
                self._say(Hashes(position, self._found[position]))
                self._request, self._own = b"", None
