"""Tornado's HTTP server, with connections counted and half-sent headers timed out."""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import partial
from socket import socket
from ssl import SSLContext
from typing import Any, Final

from tornado.httpserver import HTTPServer
from tornado.httputil import HTTPConnection, HTTPHeaders, HTTPInputError, HTTPMessageDelegate
from tornado.iostream import IOStream

from memoradb.core.clock import monotonic
from memoradb.core.errors import LimitError

from ..transport.traffic import Watchdog, admit, connections
from .errors import refusal
from .tornado_internals import NotingStream, NotingTlsStream

HOST_MAX: Final = 261
"""Maximum characters in a ``Host`` header: a domain name and a port."""

IDLE_SECONDS: Final = 3_600
"""Time after which a connection without a request is closed."""


class _ShortHost(HTTPMessageDelegate):
    """Answers 400 to an overlong ``Host``. Tornado logs a traceback and hangs up if a port has thousands of digits."""

    def __init__(self, inner: HTTPMessageDelegate, on_headers: Callable[[], object]) -> None:
        self._inner, self._on_headers = inner, on_headers
        self.data_received, self.finish = inner.data_received, inner.finish
        self.on_connection_close = inner.on_connection_close

    def headers_received(self, start_line: Any, headers: HTTPHeaders) -> Any:
        self._on_headers()
        if len(headers.get("Host", "")) > HOST_MAX:
            raise HTTPInputError("The Host header is too long")
        return self._inner.headers_received(start_line, headers)


class HttpListener(HTTPServer):
    """Accepts the connections of the HTTP API."""

    def initialize(self, *args: Any, note_activity: Callable[[], None], **kwargs: Any) -> None:
        super().initialize(*args, **kwargs)
        self._note_activity = note_activity
        self._watchdogs: dict[IOStream, Watchdog] = {}
        self._idle_since: dict[IOStream, float] = {}
        # Tornado would start and cancel a timer for each request, whereas ``_inspect`` has one for the connection.
        self.conn_params.header_timeout = None

    def handle_stream(self, stream: IOStream, address: tuple[Any, ...]) -> None:
        self._serve(NotingStream(stream, self._note_activity), address)

    async def secure(self, connection: socket, context: SSLContext) -> None:
        """Serve a connection whose client has begun a TLS handshake."""
        with connection:
            address = connection.getpeername()
            wrapped = context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)
        stream = IOStream(wrapped, self.max_buffer_size, self.read_chunk_size)
        self._serve(NotingTlsStream(stream, self._note_activity), address)

    def _serve(self, stream: NotingStream, address: tuple[Any, ...]) -> None:
        try:
            admit(stream)
        except LimitError as error:
            stream.write(refusal(error))
            stream.close()
            return
        self._watchdogs[stream] = Watchdog()
        self._inspect(stream)
        super().handle_stream(stream, address)

    def _inspect(self, stream: NotingStream) -> None:
        """Close a connection found twice inside its handshake or the same headers, or one that has long been idle."""
        is_idle = monotonic() - self._idle_since.get(stream, math.inf) > IDLE_SECONDS
        if is_idle or (stream.was_half_sent and stream.is_half_sent):
            stream.close()
            return
        stream.was_half_sent = stream.is_half_sent
        self._watchdogs[stream].stop()
        self._watchdogs[stream].watch(lambda: self._inspect(stream))

    def start_request(self, server_conn: Any, request_conn: HTTPConnection) -> HTTPMessageDelegate:
        server_conn.stream.was_half_sent = False
        self._idle_since[server_conn.stream] = monotonic()
        on_headers = partial(self._idle_since.pop, server_conn.stream, None)
        return _ShortHost(super().start_request(server_conn, request_conn), on_headers)

    def on_close(self, server_conn: Any) -> None:
        connections.discard(server_conn.stream)
        self._idle_since.pop(server_conn.stream, None)
        self._watchdogs.pop(server_conn.stream).stop()
        super().on_close(server_conn)
