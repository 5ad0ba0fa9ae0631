"""One server's links to the owners of databases."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable
from functools import partial
from typing import Final

from ..forwarding.link import SILENCE_SECONDS, Link, tune
from ..forwarding.waits import Waits
from ..peers.addresses import split_address
from .members import Member, Members

STALL_SECONDS: Final = 30
"""Time after which unacknowledged bytes end a link. A server reads none while a query holds its interpreter."""

FAREWELL_SECONDS: Final = 1.0
"""How long a server that has left the fleet has to answer."""

POSITIONS_MAX: Final = 10_000
"""Databases whose position is remembered."""


class Links(Waits):
    """Connects on demand. ``receiver`` makes the far end of the server's link to itself."""

    def __init__(self, members: Members, receiver: Callable[[], asyncio.Protocol]) -> None:
        super().__init__()
        self.members, self._receiver = members, receiver
        self.positions: dict[str, int] = {}
        """By database, the position in its latest answer. Without it, a write may need a second attempt."""
        self._links: dict[str, Link] = {}
        self.forwarded = self.retries = self.failures = 0
        """What all routes have counted, for the metrics."""
        members.on_change(self._changed)

    def to(self, member: Member) -> Link:
        """Return the link to a server, which may still be opening."""
        link = self._links.get(member.address)
        if link is None or link.is_closed:
            link = self._links[member.address] = Link(member.name, partial(self._connect, member), self.review)
        return link

    def note_position(self, database: str, position: int) -> None:
        """Remember a database's position."""
        if self.positions.pop(database, None) is None and len(self.positions) >= POSITIONS_MAX:
            del self.positions[next(iter(self.positions))]
        self.positions[database] = position

    async def _connect(self, member: Member, link: Link) -> bool:
        loop = asyncio.get_running_loop()
        if member.name == self.members.me.name:
            near, far = socket.socketpair()
            await loop.connect_accepted_socket(self._receiver, far)
            await loop.connect_accepted_socket(lambda: link, near)
        else:
            async with asyncio.timeout(SILENCE_SECONDS):
                address, context = split_address(member.address), self.members.keys.client
                transport, _ = await loop.create_connection(lambda: link, *address, ssl=context, server_hostname="")
            tune(transport.get_extra_info("socket"), STALL_SECONDS)
        return True

    def _changed(self) -> None:
        asyncio.get_running_loop().call_later(FAREWELL_SECONDS, self._close_departed)

    def _close_departed(self) -> None:
        """End the waiting for a server that is paused or cut off, whose connection seems intact."""
        present = {member.address for member in self.members.all()}
        for address in self._links.keys() - present:
            self._links.pop(address).close()

    def close(self) -> None:
        """Close all links."""
        for link in self._links.values():
            link.close()
