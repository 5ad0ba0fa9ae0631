"""Ports for the servers that tests start. Each process takes them from a block of its own."""

import socket
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from itertools import cycle, islice

_BLOCKS = range(10_500, 32_000, 500)
"""The first port of each block. In the ephemeral range above, any new socket could take a port before its server.
Below are the addresses of stored cluster members, whose recovery would take another test's server for one of them."""


def free_port() -> int:
    """Return an unused loopback port."""
    with socket.socket() as probe:
        return _bind(probe, islice(_own_ports(), _BLOCKS.step))


@cache
def _own_ports() -> Iterator[int]:
    """Claim a block by keeping its first port bound until the process ends."""
    with socket.socket() as claim:
        first = _bind(claim, _BLOCKS)
        claim.detach()
    return cycle(range(first + 1, first + _BLOCKS.step))


def _bind(unbound: socket.socket, ports: Iterable[int]) -> int:
    for port in ports:
        with suppress(OSError):
            unbound.bind(("127.0.0.1", port))
            return port
    raise RuntimeError("All ports for tests are taken.")
