"""The leader's end of a ``link``: a wire connection whose requests run concurrently, each for its own client."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from socket import socket

from memoradb.core.caller import Caller, Need
from memoradb.core.errors import MemoraDBError, RemoteProtocolError
from memoradb.core.origin import MODEL_TOOL, WINDOW_TOOL, Origin

from ..endpoint import Endpoint
from ..formats.messages import Begin, Cancel, Client, Commit, Message, Rollback, Run
from ..session import Session
from ..transport.traffic import SMALL_BYTES, Payload
from ..wire.listener import WireConnection
from .link import SILENCE_SECONDS, Outbox, tune
from .member import Member
from .route import ClusterRoute


def _member(endpoint: Endpoint) -> Member:
    assert isinstance(endpoint.route, ClusterRoute), "only a member has links"
    return endpoint.route.member


def accept_links(endpoint: Endpoint, connections: set[WireConnection]) -> None:
    """Serve other members on the running loop, unless an earlier server of this member does."""
    member = _member(endpoint)
    loop = asyncio.get_running_loop()

    async def accept(connection: socket) -> None:
        with suppress(OSError):
            tune(connection)
            await loop.connect_accepted_socket(
                lambda: ForwardedConnection(endpoint, connections),
                connection,
                ssl=member.credentials.server,
                ssl_handshake_timeout=SILENCE_SECONDS,
            )

    def hand_over(connection: socket) -> None:
        if endpoint.is_draining:
            connection.close()
        else:
            asyncio.run_coroutine_threadsafe(accept(connection), loop)

    member.on_forwarding = member.on_forwarding or hand_over


class ForwardedConnection(WireConnection):
    """The peer's certificate takes the place of HELLO. The peer has authenticated its clients."""

    def __init__(self, endpoint: Endpoint, connections: set[WireConnection]) -> None:
        super().__init__(endpoint, connections)
        self._welcomed = self._packed_lists = True
        self._transactions: dict[int | None, Session] = {}
        self._running: set[asyncio.Task[None]] = set()
        self._streaming = asyncio.Lock()
        self._outbox = Outbox(super()._write)

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        for task in self._pending.values():
            task.cancel()
        for session in self._transactions.values():
            session.close()

    def data_received(self, data: bytes) -> None:
        try:  # each time, because the member may have been removed
            _member(self._endpoint).admit(self._transport.get_extra_info("ssl_object"))
        except MemoraDBError:
            self.abort()
        else:
            super().data_received(data)

    def _received(self, message: Message) -> None:
        match message:
            case Cancel(id=number):
                if (task := self._pending.get(number)) is not None:
                    task.cancel()
            case Rollback(transaction=number):
                self._answered()
                if (session := self._transactions.pop(number, None)) is not None:
                    session.close()
            case Run() | Begin() | Commit() if message.client is not None:
                name = message.id if isinstance(message, Begin) else message.transaction
                session = self._transactions.get(name) or self._session_for(message, message.client)
                if isinstance(message, Begin):
                    self._transactions[name] = session
                elif isinstance(message, Commit):
                    self._transactions.pop(name, None)
                self._pending[message.id] = session.task(message.timeout_ms if isinstance(message, Run) else None)
                running = asyncio.create_task(self._serve(session, message))
                self._running.add(running)
                running.add_done_callback(self._running.discard)
            case _:
                raise RemoteProtocolError(f"A member does not forward {type(message).__name__}.")

    def _session_for(self, message: Message, client: Client) -> Session:
        """Return a session for a client of the other member. It never forwards in turn."""
        caller = Caller(
            Origin(client.principal, WINDOW_TOOL if client.protocol == WINDOW_TOOL else None),
            client.protocol,
            client.address,
            is_local=not client.is_remote,
            is_model=type(message) is Run and message.origin is not None and message.origin.tool == MODEL_TOOL,
            is_forwarded=True,
            lacks=Need(client.lacks),
            import_directory=self._endpoint.config.import_directory or "" if client.may_import else "",
        )
        return Session(self._endpoint, client.protocol, is_connection=True, forwarded=caller)

    async def _stream(self, frames: Payload) -> None:
        if frames.size <= SMALL_BYTES and self._sending is None:
            self._write(frames.take())
            return
        async with self._streaming:
            await super()._stream(frames)

    def _write(self, data: bytes) -> None:
        self._outbox.add(data)

    def close(self) -> None:
        self._outbox.flush()
        super().close()
