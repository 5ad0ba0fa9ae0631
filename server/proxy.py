"""A TCP proxy for ``memoradb serve`` when another process has the database open.

    client  <--->  proxy: the public ports  <--->  upstream: a ``Server`` on private ports, in the database's process

The proxy forwards raw bytes, so it works for every protocol. A control connection carries lines of JSON: the
``ServerConfig`` upstream, and back an ``Upstream``, entries of the statement log, and last the database's failure as a
string, if it has one. It also lets each process detect the other's exit. If the upstream process is suspended, the
proxy itself answers the waiting clients with an error.

The proxy makes the continuous backup, since it has the store's credentials, and keeps sending its ``Status`` upstream.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import closing, suppress
from socket import socket
from typing import Final, TypeAlias

import msgspec

from memoradb.backup.follower import Status
from memoradb.core.errors import MemoraDBError
from memoradb.database import Database

from .app import Server, listening_socket
from .config import ServerConfig
from .endpoint import Endpoint
from .http.errors import refusal
from .statement_log import append
from .wire.frames import encode_frame
from .wire.messages import Failure, to_frame

LOOPBACK: Final = "127.0.0.1"
PIECE_BYTES: Final = 64 << 10

STATUS_SECONDS: Final = 0.5
"""Interval at which the proxy reports on its backup."""

CONTROL_BYTES_MAX: Final = 16 << 20
"""Maximum bytes buffered on the control connection."""


_Waiting: TypeAlias = dict[Callable[[MemoraDBError], None], float]
"""For each client that awaits an answer, the function that sends it an error instead, and the time of its request."""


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
    config = msgspec.json.decode(await reader.readline(), type=ServerConfig)
    public = (config.http_port, config.wire_port, config.mcp_port)
    listeners = [listening_socket(LOOPBACK, 0) for port in public if port]
    free = iter(listeners)
    ports = [next(free).getsockname()[1] if port else 0 for port in public]
    loop = asyncio.get_running_loop()

    def send_log(lines: bytes) -> None:
        if writer.is_closing() or writer.transport.get_write_buffer_size() > CONTROL_BYTES_MAX:
            raise BlockingIOError
        loop.call_soon_threadsafe(writer.write, lines)

    server = Server(endpoint.core.database, config, listeners)
    if config.backup is not None:
        status = await reader.readline()
        server.endpoint.backup_status = lambda: msgspec.json.decode(status, type=Status)
    await server.start()
    try:
        writer.write(msgspec.json.encode(Upstream(ports, contents_of(endpoint.core.database))) + b"\n")
        if config.log_file is None:
            server.endpoint.log.write = send_log  # the operator watches the proxy's standard error
        while (line := await reader.readline()).endswith(b"\n"):
            status = line
    finally:
        await server.stop()
        await asyncio.sleep(0)  # send the log's last entries
        if failure := endpoint.core.database.storage.failure:
            writer.write(msgspec.json.encode(failure) + b"\n")
        writer.close()


async def forward(
    connection: socket,
    config: ServerConfig,
    listeners: Sequence[socket],
    announce: Callable[[Contents], None],
    stopped: asyncio.Event,
    silence: Callable[[float], MemoraDBError | None],
    backup_status: Callable[[], Status] | None = None,
) -> str | None:
    """Forward client connections until the upstream process exits or ``stopped`` is set.

    Args:
        connection: the control connection, handled by ``serve`` in the other process.
        config: the settings that apply to clients.
        listeners: sockets for the non-zero ports. They are left open.
        announce: called once clients can connect.
        stopped: requests a shutdown, with the usual grace period for running statements.
        silence: given the time since which an answer is awaited, returns an error if upstream is suspended.
        backup_status: tells how far the backup is, if ``config`` has one.

    Returns:
        Why the database stopped accepting writes, if it did.
    """
    reader, writer = await asyncio.open_connection(sock=connection, limit=CONTROL_BYTES_MAX)

    def report() -> None:
        if backup_status is not None:
            writer.write(msgspec.json.encode(backup_status()) + b"\n")

    writer.write(msgspec.json.encode(config) + b"\n")
    report()
    line = await reader.readline()
    if not line:
        return None
    upstream = msgspec.json.decode(line, type=Upstream)
    waiting: _Waiting = {}
    refusals = [refuse for refuse, port in zip((refusal, _wire_refusal, refusal), upstream.ports, strict=True) if port]
    # Duplicate the sockets, because asyncio closes the ones it listens on.
    forwarding = [
        await asyncio.start_server(_to(port, refuse, waiting), sock=listener.dup())
        for listener, port, refuse in zip(listeners, filter(None, upstream.ports), refusals, strict=True)
    ]
    announce(upstream.contents)
    ended, stop = asyncio.ensure_future(_print_log(reader)), asyncio.ensure_future(stopped.wait())
    try:
        while not (await asyncio.wait((ended, stop), timeout=STATUS_SECONDS, return_when=asyncio.FIRST_COMPLETED))[0]:
            report()
            if waiting and (error := await asyncio.to_thread(silence, min(waiting.values()))):
                for refuse in list(waiting):
                    refuse(error)
        for server in forwarding:
            server.close()
        if stopped.is_set():
            writer.write_eof()
        since = time.monotonic()
        while not (await asyncio.wait((ended,), timeout=STATUS_SECONDS))[0]:
            if await asyncio.to_thread(silence, since):
                return None
        return ended.result()
    finally:
        stop.cancel()
        ended.cancel()
        writer.close()


async def _print_log(reader: asyncio.StreamReader) -> str | None:
    """Print the upstream's statement log until it disconnects. Return the failure that it reported, if any."""
    with suppress(ConnectionError):
        while (line := await reader.readline()).endswith(b"\n"):
            if line.startswith(b'"'):
                return msgspec.json.decode(line, type=str)
            with suppress(OSError):
                await asyncio.to_thread(append, None, line)
    return None


def _wire_refusal(error: MemoraDBError) -> bytes:
    return encode_frame(to_frame(Failure(-1, error.to_dict())))


def _to(
    port: int, encode: Callable[[MemoraDBError], bytes], waiting: _Waiting
) -> Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]:
    """Return a connection handler that copies bytes between a client and the upstream ``port``."""

    async def pass_on(from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        with closing(to_client), suppress(OSError):
            from_server, to_server = await asyncio.open_connection(LOOPBACK, port)

            def refuse(error: MemoraDBError) -> None:
                del waiting[refuse]
                to_client.write(encode(error))
                to_server.transport.abort()

            with closing(to_server):
                asks = _pump(from_client, to_server, lambda: waiting.setdefault(refuse, time.monotonic()))
                upward = asyncio.ensure_future(asks)
                try:
                    await _pump(from_server, to_client, lambda: waiting.pop(refuse, None))
                finally:
                    upward.cancel()
                    waiting.pop(refuse, None)

    return pass_on


async def _pump(source: asyncio.StreamReader, target: asyncio.StreamWriter, note: Callable[[], object]) -> None:
    with suppress(OSError):
        while piece := await source.read(PIECE_BYTES):
            note()
            target.write(piece)
            await target.drain()
        target.write_eof()
