"""Apply the bounds and checks of ``transport`` to MCP over HTTP."""

from __future__ import annotations

from typing import Any

import h11
from uvicorn.protocols.http.h11_impl import H11Protocol

from memoradb.core.errors import LimitError, RemoteProtocolError

from ..http.errors import refusal
from ..transport.browsers import check_local
from ..transport.traffic import Payload, Watchdog, admit, connections, no_room
from .large import REQUEST_BYTES_MAX, detach


class Connection(H11Protocol):
    """A uvicorn connection that is counted, and closed when a request or response stalls."""

    def connection_made(self, transport: Any) -> None:
        self._reading, self._writing = Watchdog(), Watchdog()
        super().connection_made(transport)
        try:
            admit(self)
        except LimitError as error:
            transport.write(refusal(error))
            transport.close()

    def connection_lost(self, exc: Exception | None) -> None:
        connections.discard(self)
        self._reading.stop()
        self._writing.stop()
        super().connection_lost(exc)

    def data_received(self, data: bytes) -> None:
        super().data_received(data)
        self._watch(len(data))

    def on_response_complete(self) -> None:
        super().on_response_complete()
        self._watch(0)  # a pipelined request may have begun

    def _watch(self, moved: int) -> None:
        state = self.conn.their_state
        if state is h11.SEND_BODY or (state is h11.IDLE and self.conn.trailing_data[0]):
            self._reading.watch(self.transport.abort, moved)
        else:
            self._reading.stop()

    def pause_writing(self) -> None:
        super().pause_writing()
        self._writing.watch(self.transport.abort)

    def resume_writing(self) -> None:
        super().resume_writing()
        self._writing.stop()


async def guarded(app: Any, scope: Any, receive: Any, send: Any, *, has_token: bool, limit_ms: int) -> None:
    """Check where a request comes from, receive its body, and pass it to the SDK's ASGI application."""
    headers = {name: value.decode("latin-1") for name, value in scope["headers"]}
    for status, origin in () if has_token else ((421, None), (403, headers.get(b"origin"))):
        try:
            check_local(headers.get(b"host", ""), origin)
        except RemoteProtocolError as error:
            return await refuse(send, status, f"{error.message}\n".encode())
    body, is_coming = Payload(), True
    try:
        try:
            while max(body.size, int(headers.get(b"content-length", 0))) <= REQUEST_BYTES_MAX:
                if not is_coming:
                    break
                event = await receive()
                if event["type"] != "http.request":
                    return None
                body.add(event.get("body", b""))
                is_coming = event.get("more_body", False)
            else:
                return await refuse(send, 413, b"Request body too large\n")
            text, _kept = await detach(body, limit_ms)
        except (LimitError, MemoryError):
            return await refuse(send, 503, f"{no_room()}\n".encode())
        events = [{"type": "http.request", "body": text}]

        async def replay() -> Any:
            return events.pop() if events else await receive()

        return await app(scope, replay, send)
    finally:
        body.abandon()


async def refuse(send: Any, status: int, why: bytes, *headers: tuple[bytes, bytes]) -> None:
    """Send a plain-text response."""
    start = {"type": "http.response.start", "status": status, "headers": [(b"content-type", b"text/plain"), *headers]}
    await send(start)
    await send({"type": "http.response.body", "body": why})
