"""The owner's end of a link. It serves a request or refuses it, and never forwards it, so no request can circle."""

from __future__ import annotations

import asyncio
from functools import partial

import msgspec
from msgspec import structs

from memoradb.core.caller import Caller
from memoradb.memql.result import StatementResult, Summary
from memoradb.storage.view import Counters

from ..endpoint import Endpoint
from ..formats.messages import Call, Cancel, Client, Commit, Message, RequestMessage, Run, for_peer
from ..formats.wire_results import answer_frames
from ..forwarding.link import tune
from ..forwarding.receiver import Receiver
from ..session import AT_OWNER, Session
from ..wire.listener import WireConnection
from .links import STALL_SECONDS


class OwnerConnection(Receiver):
    """A link from a server of the same installation, as its certificate has shown."""

    def __init__(self, endpoint: Endpoint, connections: set[WireConnection]) -> None:
        super().__init__(endpoint, connections)
        self._calling: dict[int, Session] = {}

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        if transport.get_extra_info("ssl_object") is not None:
            tune(transport.get_extra_info("socket"), STALL_SECONDS)

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        for session in self._calling.values():
            session.close()

    def _received(self, message: Message, size: int) -> None:
        match message:
            case Call(client=Client() as client):
                session = self._calling[message.id] = self._session_for(message, client)
                self._start(session, message, size)
            case Cancel(id=number) if number in self._calling:
                self._calling[number].close()
            case _:
                super()._received(message, size)

    def _session_for(self, message: Message, client: Client) -> Session:
        caller = msgspec.msgpack.decode(client.caller, type=Caller)
        imports, hosts = self._endpoint.config.import_directory or "", self._endpoint.config.import_hosts or ""
        return Session(
            self._endpoint,
            caller.protocol,
            is_connection=not isinstance(message, Call),
            options=(message.terms or None) if isinstance(message, Call) else None,
            forwarded=structs.replace(caller, is_forwarded=True, import_directory=imports, import_hosts=hosts),
            database=client.database,
        )

    async def _serve_for(self, session: Session, message: RequestMessage) -> None:
        try:
            await super()._serve_for(session, message)
        finally:
            self._calling.pop(message.id, None)
            if isinstance(message, Commit):  # a refusal has left the transaction open
                session.close()

    async def _answer(self, session: Session, message: RequestMessage) -> None:
        if isinstance(message, Run | Call) and (terms := message.terms) and terms.bookmark > session.status().bookmark:
            # Either another server has committed since, or the bookmark is from before a DROP. The store knows.
            session.options = structs.replace(terms, bookmark=0, read="linearizable")
            message = structs.replace(message, terms=session.options)
        if not isinstance(message, Call):
            await super()._answer(session, message)
            return
        values = await AT_OWNER[message.name](session, *message.arguments["values"])
        result = StatementResult(("value",), [values], len(values), Summary("", "r", Counters()))
        await self._stream(
            await session.call(partial(for_peer, True, answer_frames, message.id, result, session.status()))
        )
