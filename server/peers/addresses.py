"""Members' addresses, written ``host:port``, and the plain sockets to and from them."""

from __future__ import annotations

import ipaddress
import socket
from contextlib import suppress
from enum import Enum
from typing import Any, Final, TypeAlias

from memoradb.core.errors import ConfigurationError, ConnectionLost

Endpoint: TypeAlias = tuple[socket.AddressFamily, tuple[Any, ...]]
"""One record of a resolved address."""

PREAMBLE_BYTES: Final = 8

CONNECT_SECONDS: Final = 0.5
"""Time limit of one attempt to connect. A new attempt is quicker than TCP's retransmission, which backs off."""

HANDSHAKE_SECONDS: Final = 5.0
"""Time in which the other end of a new connection must prove who it is."""


class Purpose(bytes, Enum):
    """The preamble of a connection to the cluster port, sent before TLS starts."""

    RAFT = b"MEMORA1R"
    JOIN = b"MEMORA1J"
    FORWARDING = b"MEMORA1F"


def split_address(address: str) -> tuple[str, int]:
    """Return host and port, or raise ``ConfigurationError``.

    >>> split_address("db1.example:7600"), split_address("[::1]:7600")
    (('db1.example', 7600), ('::1', 7600))
    """
    host, _, port = address.rpartition(":")
    bare = host.removeprefix("[").removesuffix("]")
    is_port = port.isdecimal() and len(port) <= 5 and 0 < int(port) < 1 << 16
    if not bare or not is_port or "/" in host or (":" in host and bare == host):
        raise ConfigurationError(f"{address!r} is not a member's address.", hint="Write HOST:PORT, like 10.0.0.1:7600.")
    return bare, int(port)


def resolve(address: str) -> list[Endpoint]:
    """Look up all records of an address, or raise ``OSError``. This may block for seconds."""
    try:
        records = socket.getaddrinfo(*split_address(address), type=socket.SOCK_STREAM)
    except UnicodeError as error:
        raise OSError("not a valid host name") from error
    return sorted({(family, target) for family, _, _, _, target in records})


def listen_at(address: str, port: int | None = None) -> socket.socket:
    """Return a non-blocking listening socket, or raise ``ConfigurationError``. A ``port`` replaces the address's."""
    try:
        family, (host, own, *scope) = resolve(address)[0]
        listener = socket.create_server((host, own if port is None else port, *scope), family=family)
    except OSError as error:
        address = address if port is None else f"{address.rpartition(':')[0]}:{port}"
        raise ConfigurationError(
            f"Cannot listen for other members at {address}: {error.strerror or error}.",
            hint="Choose a free port on an address of this machine.",
        ) from error
    listener.setblocking(False)
    return listener


def socket_from(source: str, family: socket.AddressFamily) -> socket.socket:
    """Return an unconnected socket on the IP address ``source``, by which firewalls can tell members apart."""
    made = socket.socket(family)
    made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if source and not ipaddress.ip_address(source).is_unspecified:
        with suppress(OSError):  # the target is of the other family, so the system chooses
            made.bind((source, 0))
    return made


def connect(endpoint: Endpoint, purpose: Purpose, source: str = "") -> socket.socket:
    """Return a connected socket that has sent its preamble and has the handshake's timeout, or raise ``OSError``."""
    made = socket_from(source, endpoint[0])
    try:
        made.settimeout(CONNECT_SECONDS)
        made.connect(endpoint[1])
        made.sendall(purpose.value)
    except OSError:
        made.close()
        raise
    made.settimeout(HANDSHAKE_SECONDS)
    return made


def dial(address: str, purpose: Purpose, source: str = "") -> socket.socket:
    """Connect to the first record of ``address`` that answers, or raise ``ConnectionLost``."""
    try:
        *others, last = resolve(address)
        for endpoint in others:
            with suppress(OSError):
                return connect(endpoint, purpose, source)
        return connect(last, purpose, source)
    except OSError as error:
        raise ConnectionLost(f"No member answers at {address}: {error.strerror or error}.") from error
