"""A TCP proxy for ``memoradb serve`` when another process has the database open.

    client  <--->  proxy: the public ports  <--->  upstream: a ``Server`` on private ports, in the database's process

The proxy forwards raw bytes, so it works for every protocol. A control connection carries its configuration and lets
each process detect the other's exit.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import closing, suppress
from socket import socket
from typing import Final

import msgspec

from memoradb.database import Database

from .app import Server, listening_socket
from .config import ServerConfig
from .endpoint import Endpoint

LOOPBACK: Final = "127.0.0.1"
PIECE_BYTES: Final = 64 << 10


class Wanted(msgspec.Struct):
    """The configuration that the proxy requests for the upstream server."""

    token: str | None
    query_timeout_ms: int
    has_ports: list[bool]
    """Whether HTTP, the wire protocol and MCP are enabled, in that order."""
    mcp_tools: str = "core"
    mcp_read_only: bool = False


class Contents(msgspec.Struct):
    """A summary of the graph for the startup banner."""

    nodes: int
    relationships: int
    labels: list[str]


def contents_of(database: Database) -> Contents:
    """Summarise the latest snapshot."""
    view = database.snapshot()
    return Contents(view.statistics.nodes(), view.statistics.relationships(), list(view.labels()))


class Upstream(msgspec.Struct):
    """The reply to the proxy: the upstream ports (0 if disabled) and a summary of the graph."""

    ports: list[int]
    contents: Contents


async def serve(endpoint: Endpoint, connection: socket, address: str) -> None:
    """Run an upstream server for the proxy on ``connection`` until either side stops."""
    reader, writer = await asyncio.open_connection(sock=connection)
    wanted = msgspec.json.decode(await reader.readline(), type=Wanted)
    listeners = [listening_socket(LOOPBACK, 0) for has_port in wanted.has_ports if has_port]
    free = iter(listeners)
    ports = [next(free).getsockname()[1] if has_port else 0 for has_port in wanted.has_ports]
    config = ServerConfig(
        LOOPBACK,
        *ports,
        token=wanted.token,
        query_timeout_ms=wanted.query_timeout_ms,
        mcp_tools=wanted.mcp_tools,
        mcp_read_only=wanted.mcp_read_only,
    )
    server = Server(endpoint.core.database, config, listeners)
    await server.start()
    try:
        writer.write(msgspec.json.encode(Upstream(ports, contents_of(endpoint.core.database))) + b"\n")
        await reader.read()
    finally:
        await server.stop()
        writer.close()


async def forward(
    connection: socket,
    config: ServerConfig,
    listeners: Sequence[socket],
    announce: Callable[[Contents], None],
    stopped: asyncio.Event,
) -> None:
    """Forward client connections until the upstream process exits or ``stopped`` is set.

    Args:
        connection: the control connection, handled by ``serve`` in the other process.
        config: the settings that apply to clients.
        listeners: sockets for the non-zero ports. They are left open.
        announce: called once clients can connect.
        stopped: requests a shutdown, with the usual grace period for running statements.
    """
    reader, writer = await asyncio.open_connection(sock=connection)
    has_ports = [bool(port) for port in (config.http_port, config.wire_port, config.mcp_port)]
    wanted = Wanted(config.token, config.query_timeout_ms, has_ports, config.mcp_tools, config.mcp_read_only)
    writer.write(msgspec.json.encode(wanted) + b"\n")
    line = await reader.readline()
    if not line:
        return
    upstream = msgspec.json.decode(line, type=Upstream)
    # Duplicate the sockets, because asyncio closes the ones it listens on.
    forwarding = [
        await asyncio.start_server(_to(port), sock=listener.dup())
        for listener, port in zip(listeners, filter(None, upstream.ports), strict=True)
    ]
    announce(upstream.contents)
    ended, stop = asyncio.ensure_future(reader.read()), asyncio.ensure_future(stopped.wait())
    try:
        await asyncio.wait((ended, stop), return_when=asyncio.FIRST_COMPLETED)
        for server in forwarding:
            server.close()
        if stopped.is_set():
            writer.write_eof()
            await ended
    finally:
        stop.cancel()
        writer.close()


def _to(port: int) -> Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]:
    """Return a connection handler that copies bytes between a client and the upstream ``port``."""

    async def pass_on(from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        with closing(to_client), suppress(OSError):
            from_server, to_server = await asyncio.open_connection(LOOPBACK, port)
            with closing(to_server):
                upward = asyncio.ensure_future(_pump(from_client, to_server))
                try:
                    await _pump(from_server, to_client)
                finally:
                    upward.cancel()

    return pass_on


async def _pump(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while piece := await source.read(PIECE_BYTES):
            target.write(piece)
            await target.drain()
        target.write_eof()
