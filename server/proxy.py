"""A TCP proxy for ``memoradb serve`` when another process has the database open.

    client  <--->  proxy: the public ports  <--->  upstream: a ``Server`` on private ports, in the database's process

The proxy forwards bytes, decrypted, so it works for every protocol. The call ``serve`` starts the upstream with the
proxy's ``ServerConfig``, and lasts as long as both processes do. Its progress is an ``Upstream``, then the entries of
the statement log. If the upstream process is suspended, the proxy itself answers the waiting clients with an error.

The proxy makes the continuous backup, since it has the store's credentials, and keeps sending its ``Status`` upstream.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from socket import socket
from typing import Any, Final, TypeAlias

import msgspec

from memoradb.backup.follower import Status
from memoradb.core.clock import monotonic
from memoradb.core.errors import MemoraDBError
from memoradb.database import Database
from memoradb.memql.administration.catalogue import Catalogue

from .app import Server, listening_socket
from .bolt.listener import bolt_refusal
from .config import ServerConfig
from .formats.messages import Cancel, Progress
from .http.errors import refusal
from .observing.log_queue import STDERR
from .transport.tls import certificate_of, listen
from .wire.calls import Calling, Running, encoded
from .wire.listener import wire_refusal

LOOPBACK: Final = "127.0.0.1"
PIECE_BYTES: Final = 64 << 10

STATUS_SECONDS: Final = 0.5
"""Interval at which the proxy reports on its backup."""

LOG_BYTES_MAX: Final = 16 << 20
"""Maximum bytes of the statement log that wait for the proxy."""


_Waiting: TypeAlias = dict[Callable[[MemoraDBError], None], float]
"""For each client that awaits an answer, the function that sends it an error instead, and the time of its request."""


class Contents(msgspec.Struct):
    """A summary of the graph for the startup banner."""

    nodes: int
    relationships: int
    labels: list[str]
    has_users: bool = False


def contents_of(database: Database) -> Contents:
    """Summarise the latest snapshot."""
    view = database.storage.snapshot()
    has_users = bool(Catalogue(view.notes).users)
    return Contents(view.statistics.nodes(), view.statistics.relationships(), list(view.labels()), has_users)


class Upstream(msgspec.Struct):
    """The reply to the proxy: the upstream ports (0 if disabled) and a summary of the graph."""

    ports: list[int]
    contents: Contents


async def serve(call: Running) -> dict[str, Any]:
    """Run an upstream server for a proxy until it cancels the call. The result has the database's failure, if any."""
    config, database = msgspec.convert(call.arguments["config"], ServerConfig), call.endpoint.core.database
    public = config.ports
    listeners = [listening_socket(LOOPBACK, 0) for port in public if port]
    free = iter(listeners)
    ports = [next(free).getsockname()[1] if port else 0 for port in public]

    def send_log(lines: bytes) -> None:
        if call.unsent_bytes > LOG_BYTES_MAX:
            raise BlockingIOError
        call.report(log=lines)

    server = Server(database, config, listeners, is_proxied=True)
    if config.backup is not None:
        server.endpoint.backup_status = lambda: msgspec.convert(call.latest or call.arguments["backup"], Status)
    await server.start()
    try:
        call.report(upstream=msgspec.to_builtins(Upstream(ports, contents_of(database))))
        if config.log_file is None:
            server.endpoint.log.write = send_log  # the operator watches the proxy's standard error
        await call.cancelled.wait()
    finally:
        await server.stop()
    return {"failure": database.storage.failure}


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
        connection: a connection to the holder, for the wire protocol.
        config: the settings that apply to clients.
        listeners: sockets for the non-zero ports. They are left open.
        announce: called once clients can connect.
        stopped: requests a shutdown, with the usual grace period for running statements.
        silence: given the time since which an answer is awaited, returns an error if upstream is suspended.
        backup_status: tells how far the backup is, if ``config`` has one.

    Returns:
        Why the database stopped accepting writes, if it did.
    """
    certificate = certificate_of(config)
    reader, writer = await asyncio.open_connection(sock=connection)
    started = asyncio.get_running_loop().create_future()

    def on_progress(upstream: object = None, log: bytes = b"") -> None:
        if upstream:
            started.set_result(upstream)
        for line in log.decode().splitlines():
            STDERR.put(line)

    def backup() -> dict[str, Any]:
        return msgspec.to_builtins(backup_status()) if backup_status else {}

    async def follow() -> str | None:
        with closing(writer), suppress(ConnectionError):
            while call.result is None and (piece := await reader.read(PIECE_BYTES)):
                call.receive(piece)
        return (call.result or {}).get("failure")

    call = Calling("serve", {"config": msgspec.to_builtins(config), "backup": backup()}, on_progress)
    writer.write(call.request)
    await asyncio.wait((started, ended := asyncio.ensure_future(follow())), return_when=asyncio.FIRST_COMPLETED)
    if not started.done():
        return ended.result()
    upstream = msgspec.convert(started.result(), Upstream)
    waiting: _Waiting = {}
    encoders = refusal, wire_refusal, refusal, bolt_refusal
    refusals = [refuse for refuse, port in zip(encoders, upstream.ports, strict=True) if port]
    forwarding = [
        await listen(listener, _to(port, refuse, waiting), certificate and certificate.context, refuse)
        for listener, port, refuse in zip(listeners, filter(None, upstream.ports), refusals, strict=False)
    ]
    announce(upstream.contents)
    stop = asyncio.ensure_future(stopped.wait())
    try:
        while not (await asyncio.wait((ended, stop), timeout=STATUS_SECONDS, return_when=asyncio.FIRST_COMPLETED))[0]:
            if backup_status is not None:
                writer.write(encoded(Progress(1, backup())))
            if waiting and (error := await asyncio.to_thread(silence, min(waiting.values()))):
                for refuse in list(waiting):
                    refuse(error)
        for server in forwarding:
            server.close()
        if not ended.done():
            writer.write(encoded(Cancel(1)))
        since = monotonic()
        while not (await asyncio.wait((ended,), timeout=STATUS_SECONDS))[0]:
            if await asyncio.to_thread(silence, since):
                return None
        return ended.result()
    finally:
        stop.cancel()
        ended.cancel()
        writer.close()


def _to(port: int, encode: Callable[[MemoraDBError], bytes], waiting: _Waiting) -> Callable[[], asyncio.Protocol]:
    """Return a factory of protocols that copy bytes between a client and the upstream ``port``."""

    async def pass_on(from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        with closing(to_client), suppress(OSError):
            from_server, to_server = await asyncio.open_connection(LOOPBACK, port)

            def refuse(error: MemoraDBError) -> None:
                del waiting[refuse]
                to_client.write(encode(error))
                to_server.transport.abort()

            with closing(to_server):
                asks = _pump(from_client, to_server, lambda: waiting.setdefault(refuse, monotonic()))
                upward = asyncio.ensure_future(asks)
                try:
                    await _pump(from_server, to_client, lambda: waiting.pop(refuse, None))
                finally:
                    upward.cancel()
                    waiting.pop(refuse, None)

    return lambda: asyncio.StreamReaderProtocol(asyncio.StreamReader(), pass_on)


async def _pump(source: asyncio.StreamReader, target: asyncio.StreamWriter, note: Callable[[], object]) -> None:
    with suppress(OSError):
        while piece := await source.read(PIECE_BYTES):
            note()
            target.write(piece)
            await target.drain()
        if target.can_write_eof():  # TLS cannot
            target.write_eof()
