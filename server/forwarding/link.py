"""A connection to another server. The requests of all clients share it, and are answered in any order.

Each request carries its database and its whole ``Caller``, so the other server enforces the same rights and records the
same principal. A large result travels in parts. The other server ends each with ``Progress``, and sends the next when
it gets one back, so a paused client never fills the shared socket.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Awaitable, Callable
from itertools import count
from typing import Final, cast

import msgspec

from memoradb.core.errors import MemoraDBError

from ..formats.frames import Frame, FrameDecoder, FrameType, encode_frame
from ..formats.messages import Cancel, to_frame

SILENCE_SECONDS: Final = 5
"""Time after which an unfinished handshake or unacknowledged bytes end the connection."""


class _Addressed(msgspec.Struct):
    id: int


_addressed: Final = msgspec.msgpack.Decoder(_Addressed).decode


class Outbox:
    """Joins what is sent during one turn of the loop into one TLS record and system call."""

    def __init__(self, write: Callable[[bytes], None]) -> None:
        self._write = write
        self._pieces: list[bytes] = []

    def add(self, data: bytes) -> None:
        """Queue bytes for the end of this turn."""
        if not self._pieces:
            asyncio.get_running_loop().call_soon(self.flush)
        self._pieces.append(data)

    def flush(self) -> None:
        """Send the queued bytes now."""
        if self._pieces:
            pieces, self._pieces = self._pieces, []
            self._write(b"".join(pieces))


class Link(asyncio.Protocol):
    """Connects in the background, and calls ``on_change`` when it opens, closes or has answers."""

    def __init__(self, peer: object, connect: Callable[[Link], Awaitable[bool]], on_change: Callable[[], None]) -> None:
        """``connect`` gives the link its transport, and returns whether that leads to ``peer``."""
        self.peer = peer
        self.numbers = count(1)
        """Yields the ids of requests."""
        self.is_open = self.is_closed = False
        self._on_change = on_change
        self._transport: asyncio.Transport | None = None
        self._decoder, self._outbox = FrameDecoder(), Outbox(self._write)
        self._answers: dict[int, list[Frame]] = {}
        self._opening = asyncio.create_task(self._open(connect))

    async def _open(self, connect: Callable[[Link], Awaitable[bool]]) -> None:
        try:
            self.is_open = await connect(self) and not self.is_closed
        except OSError, MemoraDBError:
            pass  # the requests wait for another attempt
        finally:
            if not self.is_open:
                self.close()
            self._on_change()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        self.close()

    def data_received(self, data: bytes) -> None:
        try:
            for frame in self._decoder.receive(data):
                self._answers.get(_addressed(frame.payload).id, []).append(frame)
        except MemoraDBError, msgspec.MsgspecError:
            self.close()
        self._on_change()

    def _write(self, data: bytes) -> None:
        if self._transport is not None:
            self._transport.write(data)

    def send(self, data: bytes, number: int | None = None) -> None:
        """Send an encoded frame. With its ``number``, keep the answer until ``take``."""
        if number is not None:
            self._answers[number] = []
        self._outbox.add(data)

    def cancel(self, number: int) -> None:
        """Ask the peer to stop a request."""
        self.send(encode_frame(to_frame(Cancel(number))))

    def has_answered(self, number: int) -> bool:
        """Return whether the answer to a request is complete, or has a part that waits to be taken."""
        frames = self._answers[number]
        return bool(frames) and frames[-1].type is not FrameType.ROWS

    def take_part(self, number: int) -> list[Frame]:
        """Remove and return the waiting part of a paced result, if there is one."""
        frames = self._answers[number]
        if not frames or frames[-1].type is not FrameType.PROGRESS:
            return []
        self._answers[number] = []
        return frames

    def take(self, number: int) -> list[Frame]:
        """Remove and return the answer to a request. Cancel the request if the answer is incomplete."""
        if self.take_part(number) or not self.has_answered(number):
            self.cancel(number)
        return [frame for frame in self._answers.pop(number) if frame.type is not FrameType.PROGRESS]

    def close(self) -> None:
        """Disconnect. The peer then cancels the requests and rolls back the transactions."""
        self.is_open, self.is_closed = False, True
        transport, self._transport = self._transport, None
        if transport is not None:
            transport.abort()
        self._on_change()


def tune(connection: socket.socket, silence_seconds: int = SILENCE_SECONDS) -> None:
    """Make a forwarding connection send at once, and notice a peer that has vanished."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    options = {"NODELAY": 1, "KEEPIDLE": silence_seconds, "KEEPINTVL": 1, "USER_TIMEOUT": silence_seconds * 1_000}
    for name, value in options.items():
        if option := getattr(socket, f"TCP_{name}", None):
            connection.setsockopt(socket.IPPROTO_TCP, option, value)
