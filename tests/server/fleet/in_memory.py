"""Gossip without a network, for servers in one process."""

import asyncio
import socket

from memoradb.server.fleet.keys import Keys
from memoradb.server.fleet.members import Member, Members


class MemoryGossip:
    """Tells every server of each change, on the loop on which it has joined."""

    def __init__(self, keys: Keys) -> None:
        self.keys = keys
        self._servers: dict[str, tuple[Members, asyncio.AbstractEventLoop]] = {}

    def join(self, name: str, weight: int = 1, loop: asyncio.AbstractEventLoop | None = None) -> Members:
        listener = socket.create_server(("127.0.0.1", 0))
        listener.setblocking(False)
        members = Members(Member(name, f"127.0.0.1:{listener.getsockname()[1]}", weight), self, self.keys, listener)
        members.update(other.me for other, _ in self._servers.values())
        self._servers[name] = members, loop or asyncio.get_running_loop()
        self.announce(members.me)
        return members

    def leave(self, name: str) -> None:
        members, _ = self._servers.pop(name)
        members.listener.close()
        self.announce(members.me)

    def announce(self, me: Member) -> None:
        everyone = [members.me for members, _ in self._servers.values()]
        for members, loop in list(self._servers.values()):
            if not loop.is_closed():
                loop.call_soon_threadsafe(members.update, everyone)

    async def ask(self, name: str, is_draining: bool) -> None:
        members, loop = self._servers[name]
        loop.call_soon_threadsafe(members.set_draining, is_draining)
