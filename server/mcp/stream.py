"""MCP over a connected socket, with one message per line as in the stdio transport.

The peer is a relay. Its first line holds the ``Client`` settings.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from socket import socket
from typing import TYPE_CHECKING, Any, Final, cast

from mcp.server.stdio import stdio_server

from .app import make_server
from .relay import Client

if TYPE_CHECKING:
    from ..endpoint import Endpoint

PIECE_BYTES: Final = 1 << 16
"""Bytes per socket read."""


async def serve(endpoint: Endpoint, connection: socket, address: str = "") -> None:
    """Serve the MCP client of a joined process until it disconnects."""

    async def ready() -> Endpoint:
        return endpoint

    await converse(ready, connection, address)


async def converse(endpoint: Callable[[], Awaitable[Endpoint]], connection: socket, address: str = "") -> None:
    """Serve a relay on a non-blocking socket until it disconnects, then cancel its pending requests."""
    lines = _Lines(connection)
    try:
        client = Client.of((await anext(lines)).encode())
    except StopAsyncIteration:
        return
    server = make_server(endpoint, client, address)
    try:
        async with stdio_server(cast("Any", lines), cast("Any", lines)) as (incoming, outgoing):
            await server.run(incoming, outgoing, server.create_initialization_options())
    except* ConnectionError:
        pass  # the relay is gone


class _Lines:
    """Adapts a socket to the stdin and stdout interfaces that the SDK expects."""

    def __init__(self, connection: socket) -> None:
        self._connection = connection
        self._loop = asyncio.get_running_loop()
        self._read = bytearray()

    def __aiter__(self) -> _Lines:
        return self

    async def __anext__(self) -> str:
        seen = 0
        while (end := self._read.find(b"\n", seen)) < 0:
            seen = len(self._read)
            piece = await self._loop.sock_recv(self._connection, PIECE_BYTES)
            if not piece:
                raise StopAsyncIteration  # discard an incomplete last line
            self._read += piece
        line = self._read[: end + 1].decode("utf-8", "replace")
        del self._read[: end + 1]
        return line

    async def write(self, text: str) -> None:
        await self._loop.sock_sendall(self._connection, text.encode("utf-8", "replace"))

    async def flush(self) -> None:
        """Do nothing, since writes are unbuffered."""
