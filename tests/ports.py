"""Ports for the servers that tests start."""

import os
import socket
from contextlib import suppress
from itertools import cycle, islice

# Below the ephemeral range, where any new socket could take a port before its server does. Each worker has its own.
_COUNT = 2_000
_FIRST = 10_000 + _COUNT * (int(os.environ.get("PYTEST_XDIST_WORKER", "gw0")[2:]) % 11)
_PORTS = cycle(range(_FIRST, _FIRST + _COUNT))


def free_port() -> int:
    """Return an unused loopback port."""
    for port in islice(_PORTS, _COUNT):
        with socket.socket() as probe, suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port
    raise RuntimeError("All ports of this worker are taken.")
