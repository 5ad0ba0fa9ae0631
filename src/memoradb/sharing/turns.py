"""Let joiners prepare for a takeover one at a time.

Preparing takes over a second of processor time. If twenty joiners did it at once, none would be ready until all were,
and a takeover would have to wait for that. The holder grants a turn with one byte; hanging up ends it.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from socket import socket
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from memoradb.server.endpoint import Endpoint

TURN_SECONDS: Final = 20.0
"""Time after which a turn passes on, since its process may be suspended."""

_turns: Final[WeakKeyDictionary[Endpoint, asyncio.Lock]] = WeakKeyDictionary()


async def serve(endpoint: Endpoint, connection: socket, address: str) -> None:
    """Grant a joiner its turn after the earlier ones, unless it hangs up first."""
    loop = asyncio.get_running_loop()

    async def grant() -> None:
        async with _turns.setdefault(endpoint, asyncio.Lock()):
            with suppress(OSError):
                await loop.sock_sendall(connection, b"!")
                await asyncio.sleep(TURN_SECONDS)

    turn = loop.create_task(grant())
    try:
        await loop.sock_recv(connection, 1)
    finally:
        turn.cancel()
