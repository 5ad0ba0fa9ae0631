"""Receive request bodies and send responses within the bounds of ``transport.traffic``."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Any, Final, cast

from tornado.http1connection import HTTP1Connection
from tornado.web import RequestHandler, stream_request_body

from memoradb.core.errors import Cancelled, LimitError, MemoraDBError, RemoteProtocolError

from ..fields import check_fields
from ..formats.http_values import JSON, json_bytes, json_payload
from ..formats.messages import decode_value
from ..running.scheduler import limit_current
from ..session import Session
from ..transport.decoding import MALFORMED, ON_LOOP_BYTES, SKIMMED_BYTES_MIN, decode_json, short_fields
from ..transport.envelope import json_timeout
from ..transport.runs import is_light
from ..transport.traffic import SMALL_BYTES, Payload, Watchdog, no_room, stalled
from . import shapes
from .tornado_internals import has_whole_body

DISCARD_BYTES_MAX: Final = 1 << 30
"""Bytes of an oversized body that are drained so the client can read the error. Beyond this, we disconnect."""


def decoded_object(data: bytes, is_msgpack: bool, shape: Any) -> dict[str, Any]:
    """Decode a body as a JSON object or a MessagePack map with the fields of ``shape``. Raises like ``body``."""
    try:
        found = decode_value(data, in_pieces=True) if is_msgpack else decode_json(data)
    except MALFORMED as error:
        raise RemoteProtocolError(f"The body is not JSON: {error}.") from None
    if not isinstance(found, dict):
        raise RemoteProtocolError(f"The body must be a {'map' if is_msgpack else 'JSON object'}.")
    check_fields(shape, found)
    return found


@stream_request_body
class BodyHandler(RequestHandler):
    """The part of a handler that moves bytes."""

    session: Session
    """Set by ``Handler.authenticate``."""
    takes: Any = shapes.Nothing
    """The shape of the body of a POST. With None, the handler checks the fields itself, or the body has none."""
    has_optional_body = False

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self.received_bytes = 0
        self._bytes_max = 0
        self._upload = Payload()
        self._watchdog = Watchdog()
        self._awaited: asyncio.Future[Any] | None = None
        self._is_gone = self._must_hang_up = False
        self._has_length = self._has_sent_headers = self._is_finished = False
        super().__init__(*args, **kwargs)

    def fail(self, error: MemoraDBError, status: int | None = None) -> None:
        """Send a problem document."""
        raise NotImplementedError

    # --- requests

    def expect_body(self, bytes_max: int) -> None:
        """Begin to receive a body of up to ``bytes_max`` bytes."""
        self._bytes_max = bytes_max
        length = self.request.headers.get("Content-Length", "0")
        if length.isdecimal() and float(length) > DISCARD_BYTES_MAX:
            self.fail(self._too_long())
        else:
            self._watchdog.watch(self._give_up)

    def data_received(self, chunk: bytes) -> None:
        if self._is_finished:
            return
        is_intact = self._upload.size == self.received_bytes
        self.received_bytes += len(chunk)
        self._watchdog.watch(self._give_up, len(chunk))
        if self.received_bytes > self._bytes_max:
            self._upload.abandon()
            if self.received_bytes > DISCARD_BYTES_MAX:
                self.fail(self._too_long())
        elif is_intact:
            try:
                self._upload.add(chunk)
            except LimitError, MemoryError:
                self._upload.abandon()  # ``body`` reports it, once the client listens

    def _give_up(self) -> None:
        if not has_whole_body(self.request):
            self._upload.abandon()
            self.fail(stalled())

    def _too_long(self) -> LimitError:
        return LimitError(
            f"The body is longer than {self._bytes_max:,} bytes.",
            limit="HTTP_BODY_BYTES_MAX",
            value=self._bytes_max,
            hint="Send it in parts, for example as several UNWIND statements.",
        )

    def upload(self) -> Payload:
        """Return the request body, or raise ``LimitError`` if it is too long or there was no room for it."""
        if self.received_bytes > self._bytes_max:
            raise self._too_long()
        if self._upload.size < self.received_bytes:
            raise no_room()
        return self._upload

    async def body(self, *, msgpack: bool = False, timed: bool = False) -> dict[str, Any]:
        """Take the request body and decode it as a JSON object or a MessagePack map.

        If ``timed``, its field ``timeout_ms`` also limits the decoding.

        Raises:
            LimitError: the body is too long, or there was no room for it.
            RemoteProtocolError: the body is something else.
            ArgumentError: it has a field that the route does not take.
        """
        if self.has_optional_body and not self.received_bytes:
            return {}
        upload = self.upload()

        def decode() -> Any:
            data = upload.take()
            if timed and len(data) > SKIMMED_BYTES_MIN:
                limit_current(short_fields(data).get("timeout_ms") if msgpack else json_timeout(data))
            return decoded_object(data, msgpack, self.takes)

        return decode() if upload.size <= ON_LOOP_BYTES else await self._while_connected(self.session.decode(decode))

    # --- responses

    def answer(self, value: Any, status: int = 200) -> None:
        """Send a short value as JSON."""
        self.send_bytes(json_bytes(value), JSON, status)

    async def send_json(self, value: Any, status: int = 200) -> None:
        """Send a value of any size as JSON."""
        encode = partial(json_payload, value, is_owed=self.request.method == "POST")
        body = encode() if is_light(value) else await self._while_connected(self.session.call(encode))
        await self.send(body, JSON, status)

    async def send(self, body: Payload, media_type: str, status: int = 200) -> None:
        """Send an encoded body as fast as the client reads it."""
        if body.size <= SMALL_BYTES:
            self.send_bytes(body.take(), media_type, status)
            return
        self.set_status(status)
        self.set_header("Content-Type", media_type)
        self.set_header("Content-Length", body.size)
        self._has_length = True
        self._watchdog.stop()
        try:
            for step in body.steps():
                await self.send_step(step)
        except Cancelled, OSError:
            self._is_finished = True  # the client is gone
        finally:
            body.close()
            self.on_finish()  # Tornado does not call it if the client is gone

    async def send_step(self, step: bytes) -> None:
        """Send a part of the body. Raise ``Cancelled`` or ``OSError`` if the client is gone, or does not read it."""
        if self._is_gone:
            raise Cancelled("The client has disconnected.")
        self._watchdog.watch(self._stream.close, len(step))
        self.write(step)
        await self._while_connected(self.flush())

    def send_bytes(self, body: bytes, media_type: str, status: int = 200) -> None:
        """Send a short encoded body."""
        self.set_status(status)
        self.set_header("Content-Type", media_type)
        self.finish(body)

    def flush(self, include_footers: bool = False) -> Any:
        if self.request.version == "HTTP/1.0" and not include_footers and not self._has_length:
            # It has no chunks, so only hanging up ends the body. Tornado would keep the connection alive if asked to.
            self._must_hang_up |= self.request.headers.pop("Connection", None) is not None
        self._has_sent_headers = True
        sent = super().flush(include_footers)
        if include_footers and self._must_hang_up:
            stream = self._stream
            sent.add_done_callback(lambda _: stream.close())
        return sent

    def finish(self, chunk: Any = None) -> Any:
        sent = None if self._is_finished else super().finish(chunk)  # a response that was broken off gets no end
        self._is_finished = True
        return sent

    # --- the connection

    @property
    def _stream(self) -> Any:
        return cast(HTTP1Connection, self.request.connection).stream

    async def _while_connected(self, work: Any) -> Any:
        """Await ``work``, but cancel it and raise ``Cancelled`` if the client disconnects."""
        self._awaited = awaited = asyncio.ensure_future(work)
        try:
            return await awaited
        except asyncio.CancelledError:
            if self._is_gone:
                raise Cancelled("The client has disconnected.") from None
            raise
        finally:
            self._awaited = None

    def on_connection_close(self) -> None:
        super().on_connection_close()
        self._is_gone = True
        self._release()
        if self._awaited is not None:
            self._awaited.cancel()

    def on_finish(self) -> None:
        self._release()

    def _release(self) -> None:
        # Handlers are in reference cycles, and the garbage collector does not know how much they hold.
        self._watchdog.stop()
        self._upload.abandon()
