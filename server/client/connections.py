"""Helpers for persistent connections, which the peer may close at any time (RFC 9112, 9.5)."""

from __future__ import annotations

import math
import socket
from collections.abc import Callable
from typing import Any

from memoradb.core.clock import monotonic
from memoradb.core.concurrency.forks import keep_from_children
from memoradb.core.concurrency.signals import is_from_handler
from memoradb.core.errors import MemoraDBError, ProtocolError


def dial(host: str, port: int, timeout: float) -> socket.socket:
    """Connect to a server, with a socket timeout of ``timeout`` seconds.

    Raises:
        ProtocolError: the server is unreachable.
    """
    try:
        connection = socket.create_connection((host, port), timeout=timeout)
    except OSError as error:
        if is_from_handler(error):
            raise
        raise no_answer(f"No server answers at {host}:{port}: {error}.") from error
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    keep_from_children(connection)
    return connection


def no_answer(message: str) -> ProtocolError:
    """Return the error for a request that was not sent, because no server could be reached."""
    error = ProtocolError(message, code="Neo.TransientError.General.DatabaseUnavailable")
    error.retryable = True  # pyright: ignore[reportAttributeAccessIssue] - a subclass would change the reported name
    return error


class Patient:
    """Tells a slow answer from a frozen or unreachable server, by calling ``probe`` whenever it times out."""

    _seconds_max = 0.0
    _probe: Callable[[], object] | None = None

    def watch(self, seconds_max: float, probe: Callable[[], object]) -> None:
        """Wait up to ``seconds_max`` from now on. ``probe`` raises ``ProtocolError`` if the server is gone."""
        self._seconds_max, self._probe = seconds_max, probe

    def _patiently(self, call: Callable[..., Any], *arguments: Any) -> Any:
        end = monotonic() + self._seconds_max
        while True:
            try:
                return call(*arguments)
            except TimeoutError as error:
                if self._probe is None or is_from_handler(error) or monotonic() > end:
                    raise
            try:
                self._probe()
            except MemoraDBError as error:
                raise ConnectionAbortedError("the server does not answer") from error


class WatchedSocket(Patient, socket.socket):
    """A patient socket without TLS."""

    def __init__(self, plain: socket.socket, seconds_max: float, probe: Callable[[], object]) -> None:
        """Take over ``plain`` and its timeout."""
        seconds = plain.gettimeout()
        super().__init__(fileno=plain.detach())
        self.settimeout(seconds)
        keep_from_children(self)
        self.watch(seconds_max, probe)

    def recv(self, *arguments: Any) -> bytes:
        return self._patiently(super().recv, *arguments)

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return self._patiently(super().recv_into, buffer, nbytes, flags)

    def sendall(self, data: Any, flags: int = 0) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[self._patiently(self.send, rest, flags) :]


def watched(connection: socket.socket, seconds_max: float, probe: Callable[[], object]) -> socket.socket:
    """Return the connection as a ``Patient`` one."""
    if not isinstance(connection, Patient):
        return WatchedSocket(connection, seconds_max, probe)
    connection.watch(seconds_max, probe)
    return connection


def shorten_timeout(connection: socket.socket, seconds: float) -> float:
    """Make a socket time out after at most ``seconds``, and return the timeout that it had."""
    before = connection.gettimeout() or math.inf
    connection.settimeout(min(seconds, before))
    return before


def send_patiently(connection: socket.socket, data: bytes, watch: Callable[[], None]) -> None:
    """Send all of ``data``, calling ``watch`` whenever the socket times out."""
    rest = memoryview(data)
    while rest:
        try:
            rest = rest[connection.send(rest) :]
        except TimeoutError as error:
            if is_from_handler(error):
                raise
            watch()


def is_dropped(connection: socket.socket) -> bool:
    """Return whether an idle connection has been closed."""
    if connection.fileno() < 0:
        return True
    timeout = connection.gettimeout()
    try:
        try:
            connection.setblocking(False)
            return not connection.recv(1, socket.MSG_PEEK)
        finally:
            connection.settimeout(timeout)  # this fails, too, if the client has been closed meanwhile
    except BlockingIOError:
        return False
    except OSError as error:
        if is_from_handler(error):
            raise
        return True
