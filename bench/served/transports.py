"""Compares the processor time of a round trip through an ``asyncio.Protocol`` and through Tornado's ``IOStream``.

Both echo a short message on the same event loop, so the difference is what ``IOStream`` would add to each request.
"""

from __future__ import annotations

import asyncio
import socket
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final, cast

from tornado.iostream import IOStream, StreamClosedError

from bench.report import alternate

REQUESTS: Final = 2_000
MESSAGE: Final = bytes(100)
PAUSE_SECONDS: Final = 0.0001
"""The client's time between requests. Without it, the next one is often there before the server waits for it."""


class _Echo(asyncio.Protocol):
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        self._transport.write(data)


async def _with_protocol(accepted: socket.socket) -> None:
    await asyncio.get_running_loop().connect_accepted_socket(_Echo, accepted)


async def _with_stream(accepted: socket.socket) -> None:
    stream = IOStream(accepted)
    with suppress(StreamClosedError):
        while True:
            await stream.write(await stream.read_bytes(1 << 16, partial=True))


def _ask(client: socket.socket) -> None:
    with client:
        for _ in range(REQUESTS):
            client.sendall(MESSAGE)
            client.recv(len(MESSAGE))
            time.sleep(PAUSE_SECONDS)


async def _microseconds(serve: Callable[[socket.socket], Awaitable[None]]) -> float:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        client = socket.create_connection(listener.getsockname())
        accepted, _ = listener.accept()
    began = time.thread_time()
    await asyncio.gather(serve(accepted), asyncio.to_thread(_ask, client))
    return (time.thread_time() - began) / REQUESTS * 1e6


def main() -> None:
    works = {
        "asyncio.Protocol": lambda: asyncio.run(_microseconds(_with_protocol)),
        "IOStream": lambda: asyncio.run(_microseconds(_with_stream)),
    }
    for name, microseconds in alternate(works).items():
        print(f"{name}: {microseconds:.0f} µs a request")
