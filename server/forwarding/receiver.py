"""The far end of a ``link``: a wire connection whose requests run concurrently, each for its own client."""

from __future__ import annotations

import asyncio

from memoradb.core.errors import RemoteProtocolError

from ..endpoint import Endpoint
from ..formats.frames import encode_frame
from ..formats.messages import Begin, Cancel, Client, Commit, Message, Progress, RequestMessage, Rollback, Run, to_frame
from ..session import Session
from ..transport.traffic import SMALL_BYTES, Payload
from ..wire.listener import WireConnection
from ..wire.rows import RowFrames
from .link import Outbox


class Receiver(WireConnection):
    """The peer's certificate takes the place of HELLO. The peer has authenticated its clients."""

    _is_client = False

    def __init__(self, endpoint: Endpoint, connections: set[WireConnection]) -> None:
        super().__init__(endpoint, connections)
        self._is_signed_in = self._packed_lists = True
        self._transactions: dict[int | None, Session] = {}
        self._running: set[asyncio.Task[None]] = set()
        self._taken: dict[int, asyncio.Event] = {}
        """By request, set when the peer's client has taken the latest part of the result."""
        self._streaming = asyncio.Lock()
        self._outbox = Outbox(super()._write)

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        for task in self._pending.values():
            task.cancel()
        for session in self._transactions.values():
            session.close()

    def _received(self, message: Message, size: int) -> None:
        match message:
            case Cancel(id=number):
                if (task := self._pending.get(number)) is not None:
                    task.cancel()
            case Progress(id=number):
                if number in self._taken:
                    self._taken[number].set()
            case Rollback(transaction=number):
                if (session := self._transactions.pop(number, None)) is not None:
                    session.close()
            case Run() | Begin() | Commit() if message.client is not None:
                name = message.id if isinstance(message, Begin) else message.transaction
                session = self._transactions.get(name) or self._session_for(message, message.client)
                if isinstance(message, Begin):
                    self._transactions[name] = session
                elif isinstance(message, Commit):
                    self._transactions.pop(name, None)
                self._start(session, message, size)
            case _:
                raise RemoteProtocolError(f"A server does not forward {type(message).__name__}.")

    def _start(self, session: Session, message: RequestMessage, size: int) -> None:
        def ended(running: asyncio.Task[None]) -> None:
            self._running.discard(running)
            self._count(-1, -size)
            self._regulate()

        self._count(1, size)
        self._pending[message.id] = session.task(message.timeout_ms if isinstance(message, Run) else None)
        running = asyncio.create_task(self._serve_for(session, message))
        self._running.add(running)
        running.add_done_callback(ended)

    def _session_for(self, message: Message, client: Client) -> Session:
        """Return a session for a client of the peer. It never forwards in turn."""
        raise NotImplementedError

    def _rows(self, session: Session, message: Run) -> RowFrames | None:
        return _PacedRows(self, session, message.id) if message.paced else None

    async def _stream(self, frames: Payload) -> None:
        if frames.size <= SMALL_BYTES and self._sending is None:
            self._write(frames.take())
            return
        async with self._streaming:
            await super()._stream(frames)

    def _write(self, data: bytes) -> None:
        self._outbox.add(data)

    def _flush(self) -> None:
        self._outbox.flush()


class _PacedRows(RowFrames):
    """Rows that wait for the peer's word instead of its socket, which all its clients share."""

    def __init__(self, receiver: Receiver, session: Session, number: int) -> None:
        super().__init__(receiver._pending[number], number, True, receiver._stream)
        self._taken, self._session = receiver._taken, session

    async def send(self, part: Payload) -> None:
        news = {"columns": self.columns, "committed": self.has_committed, "position": self._session.status().bookmark}
        part.add(encode_frame(to_frame(Progress(self._number, news))))
        taken = self._taken[self._number] = asyncio.Event()
        try:
            await super().send(part)
            await taken.wait()
        finally:
            del self._taken[self._number]
