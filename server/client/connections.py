"""Helpers for persistent connections, which the peer may close at any time (RFC 9112, 9.5)."""

from __future__ import annotations

import socket

from memoradb.core.errors import ProtocolError


def dial(host: str, port: int, timeout: float) -> socket.socket:
    """Connect to a server, with a socket timeout of ``timeout`` seconds.

    Raises:
        ProtocolError: the server is unreachable.
    """
    try:
        connection = socket.create_connection((host, port), timeout=timeout)
    except OSError as error:
        raise ProtocolError(f"No server answers at {host}:{port}: {error}.") from error
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def is_dropped(connection: socket.socket) -> bool:
    """Return whether an idle connection has been closed."""
    if connection.fileno() < 0:
        return True
    timeout = connection.gettimeout()
    connection.setblocking(False)
    try:
        return not connection.recv(1, socket.MSG_PEEK)
    except BlockingIOError:
        return False
    except OSError:
        return True
    finally:
        connection.settimeout(timeout)
