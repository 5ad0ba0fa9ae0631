"""TLS on the client ports: a certificate that is renewed by replacing its files, and accepting connections with it."""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import ssl
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, TypeAlias

from tornado.ioloop import IOLoop
from tornado.netutil import add_accept_handler

from memoradb.core.errors import ConfigurationError, LimitError, MemoraDBError, RemoteProtocolError

from ..config import ServerConfig
from .traffic import admit, connections

HANDSHAKE_SECONDS: Final = 10.0
"""How long a new connection may stay silent, and how long its handshake may take."""

_HANDSHAKE: Final = b"\x16"
_log = logging.getLogger("memoradb.server")

Secure: TypeAlias = Callable[[socket.socket, ssl.SSLContext], Awaitable[object]]
"""Takes over a connection whose client has begun a handshake."""


class Certificate:
    """A certificate chain and its key, in PEM. Raises ``ConfigurationError`` if they cannot be used."""

    def __init__(self, chain: str, key: str | None) -> None:
        self._files = chain, key or chain
        self._version = self._stat()
        self._context, self._begins, self.expires = self._load()
        self._has_warned = False

    def context(self) -> ssl.SSLContext:
        """Return the settings for a new connection. Files that cannot be used leave the earlier ones in force."""
        if (version := self._stat()) != self._version:
            self._version = version
            try:
                self._context, self._begins, self.expires = self._load()
                self._has_warned = False
            except ConfigurationError as error:
                _log.warning("%s The earlier certificate stays in use.", error.message)
        if not self._has_warned and self.expires < datetime.now(UTC):
            self._has_warned = True
            _log.error("The certificate %s has expired, so clients refuse it. Replace its files.", self._files[0])
        return self._context

    def metrics(self) -> dict[str, int]:
        """Describe the certificate that a new connection would get."""
        self.context()
        now = datetime.now(UTC)
        return {
            "certificate_age_seconds": int((now - self._begins).total_seconds()),
            "certificate_remaining_seconds": int((self.expires - now).total_seconds()),
        }

    def _stat(self) -> object:
        with suppress(OSError):
            return [(s.st_ino, s.st_size, s.st_mtime_ns, s.st_ctime_ns) for s in map(os.stat, self._files)]

    def _load(self) -> tuple[ssl.SSLContext, datetime, datetime]:
        from cryptography import x509

        (chain, key), context = self._files, ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        try:
            leaf = x509.load_pem_x509_certificates(Path(chain).read_bytes())[0]
            Path(key).read_bytes()  # for an error that names the file
            context.load_cert_chain(chain, key, password=b"")  # without one, OpenSSL would ask at the terminal
        except (ssl.SSLError, ValueError) as error:
            if getattr(error, "reason", None) in ("KEY_VALUES_MISMATCH", "NO_CERTIFICATE_ASSIGNED"):
                raise ConfigurationError(f"The key in {key} does not belong to the certificate {chain}.") from error
            message = f"The certificate {chain} or its key is incomplete, encrypted or not in PEM."
            raise ConfigurationError(message, hint="Give --tls-certificate and --tls-key.") from error
        except OSError as error:
            raise ConfigurationError(f"{error.filename} cannot be read: {error.strerror}.") from error
        if (expires := leaf.not_valid_after_utc) < datetime.now(UTC):
            hint = "Renew it. Commands with --data work without it."
            raise ConfigurationError(f"The certificate {chain} expired on {expires:%Y-%m-%d}.", hint=hint)
        return context, leaf.not_valid_before_utc, expires


def certificate_of(config: ServerConfig) -> Certificate | None:
    """Return a server's certificate, if it has one."""
    return Certificate(config.tls_certificate, config.tls_key) if config.tls_certificate else None


class TlsListener:
    """Accepts connections until it is closed. It tells a client that sends plain text why it gets no answer."""

    def __init__(
        self,
        listener: socket.socket,
        context: Callable[[], ssl.SSLContext],
        secure: Secure,
        encode: Callable[[MemoraDBError], bytes],
    ) -> None:
        """``encode`` writes an error in the port's protocol."""
        self._context, self._secure, self._encode = context, secure, encode
        self._greetings: set[asyncio.Task[None]] = set()
        self._stop = add_accept_handler(listener, self._accepted)

    def _accepted(self, connection: socket.socket, _address: object) -> None:
        connection.setblocking(False)
        self._greetings.add(task := asyncio.create_task(self._greet(connection)))
        task.add_done_callback(self._greetings.discard)
        task.add_done_callback(lambda _: connection.close())

    async def _greet(self, connection: socket.socket) -> None:
        with suppress(OSError, LimitError):
            try:
                admit(connection)
                async with asyncio.timeout(HANDSHAKE_SECONDS):
                    await _readable(connection)
                    if connection.recv(1, socket.MSG_PEEK) != _HANDSHAKE:
                        hint = "Use https://, memoradb+s://, bolt+s:// or neo4j+s://."
                        connection.send(self._encode(RemoteProtocolError("This port speaks only TLS.", hint=hint)))
                        connection.shutdown(socket.SHUT_WR)
                        while await asyncio.get_running_loop().sock_recv(connection, 1 << 16):
                            await asyncio.sleep(0)  # closing with unread bytes would discard the answer
                        return
            finally:
                connections.discard(connection)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            await self._secure(socket.socket(fileno=connection.detach()), self._context())

    def close(self) -> None:
        """Stop accepting, and drop the connections that are not secured yet. The socket stays open."""
        self._stop()
        self._stop = lambda: None
        for task in self._greetings:
            task.cancel()


async def _readable(connection: socket.socket) -> None:
    ready, loop = asyncio.Event(), IOLoop.current()  # unlike asyncio's own loop, this watches sockets on Windows too
    loop.add_handler(connection.fileno(), lambda *_: ready.set(), IOLoop.READ)
    try:
        await ready.wait()
    finally:
        loop.remove_handler(connection.fileno())


async def listen(
    listener: socket.socket,
    protocol: Callable[[], asyncio.Protocol],
    context: Callable[[], ssl.SSLContext] | None,
    encode: Callable[[MemoraDBError], bytes],
) -> asyncio.Server | TlsListener:
    """Serve a protocol until the result is closed, with TLS if ``context`` returns the one for each connection."""
    loop = asyncio.get_running_loop()

    def secure(connection: socket.socket, context: ssl.SSLContext) -> Awaitable[object]:
        return loop.connect_accepted_socket(protocol, connection, ssl=context, ssl_handshake_timeout=HANDSHAKE_SECONDS)

    if context is None:
        return await loop.create_server(protocol, sock=listener.dup())  # asyncio closes the socket that it listens on
    return TlsListener(listener, context, secure, encode)
