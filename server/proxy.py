"""A server whose database another process has open: this one has the ports, that one has the server.

    client  <--->  proxy: the ports  <--->  upstream: a whole ``Server`` on ports of its own, in the database's process

Bytes are passed on as they come, so every protocol works without the proxy knowing any. The two also have a connection
between them: on it the proxy says what it wants, and the end of either process is seen by the other.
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
from .session import SessionCore

LOOPBACK: Final = "127.0.0.1"
PIECE_BYTES: Final = 64 << 10


class Wanted(msgspec.Struct):
    """What the proxy asks for: how clients are treated, and which protocols there are."""

    token: str | None
    query_timeout_ms: int
    has_ports: list[bool]
    """Of HTTP, the wire protocol and MCP."""
    mcp_tools: str = "core"
    mcp_read_only: bool = False


class Contents(msgspec.Struct):
    """What is in a graph, as a server's start tells it."""

    nodes: int
    relationships: int
    labels: list[str]


def contents_of(database: Database) -> Contents:
    """Of the newest state."""
    view = database.snapshot()
    return Contents(view.statistics.nodes(), view.statistics.relationships(), list(view.labels()))


class Upstream(msgspec.Struct):
    """What it is told: the ports to pass connections on to, 0 where it has none itself, and what is in the graph."""

    ports: list[int]
    contents: Contents


async def serve(core: SessionCore, connection: socket) -> None:
    """The side that has the database: run a server for the proxy at the other end until one of the two ends."""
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
    server = Server(core.database, config, listeners)
    await server.start()
    try:
        writer.write(msgspec.json.encode(Upstream(ports, contents_of(core.database))) + b"\n")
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
    """The side that has the ports: pass their connections on until the other side ends, or ``stopped`` is set.

    Args:
        connection: to the process that has the database, which ``serve`` answers there.
        config: what clients were promised.
        listeners: for the ports that are not 0; they stay open.
        announce: called once clients can come.
        stopped: then running statements may end as on any server.
    """
    reader, writer = await asyncio.open_connection(sock=connection)
    has_ports = [bool(port) for port in (config.http_port, config.wire_port, config.mcp_port)]
    wanted = Wanted(config.token, config.query_timeout_ms, has_ports, config.mcp_tools, config.mcp_read_only)
    writer.write(msgspec.json.encode(wanted) + b"\n")
    line = await reader.readline()
    if not line:
        return
    upstream = msgspec.json.decode(line, type=Upstream)
    # Copies, since asyncio closes what it listens on.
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
    """What to do with a client: pass on what it says to the server at ``port``, and what that answers."""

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
