"""The bytes of a Bolt connection: its handshake, the order of its answers, back pressure and the bounds on traffic."""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from functools import cache
from typing import TYPE_CHECKING, Any, Final, cast

from memoradb.core.errors import LimitError, MemoraDBError, RemoteProtocolError

from ..endpoint import Endpoint
from ..transport.traffic import SMALL_BYTES, Payload, Watchdog, admit, connections, no_room, stalled
from .answers import IGNORED, failure
from .conversation import BEGIN, GOODBYE, RESET, Conversation
from .eager import start_eagerly
from .framing import END, HANDSHAKE_BYTES, MAGIC, Messages, chosen_version
from .unpacking import unpack

if TYPE_CHECKING:
    from .websocket import WebSocket

AHEAD_MAX: Final = 1_000
"""Messages that may wait for their turn. Beyond them, or beyond ``SMALL_BYTES``, the socket is not read."""

KEEP_ALIVE_SECONDS: Final = 10
"""The interval of empty chunks, well within ``conversation.SILENCE_SECONDS``. The first may take twice as long."""

TURN_MESSAGES: Final = 8
"""Pipelined messages after which other clients get the loop. Short reads would not yield by themselves."""

_RESET, _GOODBYE = bytes([0xB0, RESET]), bytes([0xB0, GOODBYE])
_BEGIN = bytes([0xB1, BEGIN])
_log = logging.getLogger("memoradb.bolt")


def bolt_refusal(error: MemoraDBError) -> bytes:
    """Encode an error for a connection that is closed before it is served. All drivers of Bolt 5 speak 5.0."""
    return bytes([0, 0, 0, 5]) + failure(error, (5, 0))


@cache
def _report_old_driver() -> None:
    """Log once what the handshake has no words for."""
    _log.warning("A client was refused because it does not speak Bolt 4 or 5, as Neo4j's drivers do since version 4.")


class BoltConnection(asyncio.Protocol):
    """One client. Its requests run one at a time, except that RESET interrupts those before it at once."""

    _transport: asyncio.Transport

    def __init__(self, endpoint: Endpoint, others: set[BoltConnection]) -> None:
        self._endpoint, self._others = endpoint, others
        self._greeting, self._version = b"", (5, 0)
        self._websocket: WebSocket | None = None
        self._conversation: Conversation | None = None
        self._messages, self._waiting, self._waiting_bytes = Messages(), deque[bytes | Payload](), 0
        self._resets = 0
        """The RESETs that wait. All before them is ignored."""
        self._has_failed = False
        self._begin: tuple[bytes, list[Any]] = b"", []
        """The latest BEGIN and its fields. A driver repeats it until its bookmark changes."""
        self._worker: asyncio.Task[None] | None = None
        """Serves the waiting messages, once one of them could not be answered in the socket's callback."""
        self._writable = asyncio.Event()
        self._unsent = bytearray()
        self._is_sending = False
        """Whether the worker waits inside ``_send``, which may be in the middle of a message."""
        self._timer: asyncio.TimerHandle | None = None
        self._reading, self._writing = Watchdog(), Watchdog()

    # --- asyncio callbacks

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)
        self._writable.set()
        self._others.add(self)
        try:
            admit(self)
        except LimitError as error:
            self._transport.write(bolt_refusal(error))
            transport.close()
        self._regulate()

    def connection_lost(self, exc: Exception | None) -> None:
        connections.discard(self)
        self._others.discard(self)
        self._reading.stop()
        self.resume_writing()
        self._waiting.clear()
        if self._timer is not None:
            self._timer.cancel()
        self._messages.partial.abandon()
        if self._conversation is not None:
            self._conversation.close()
        if self._worker is not None:
            self._worker.cancel()
            self._worker = None  # its traceback holds the unsent result, which must not wait for the collector

    def pause_writing(self) -> None:
        self._writable.clear()
        self._writing.watch(self._transport.abort)

    def resume_writing(self) -> None:
        self._writable.set()
        self._writing.stop()

    def data_received(self, data: bytes) -> None:
        try:
            rest = data if self._websocket is None else self._websocket.unwrap(data)
            if rest and self._conversation is None:
                rest = self._greet(rest)
            if rest is None:
                return self.close()
            waiting_before = len(self._waiting)
            for message in self._messages.split(rest):
                self._arrive(message)
            if len(self._waiting) > waiting_before and self._is_signed_in:
                self._reading.stop()  # each message has its own time to arrive
            self._check_size(self._messages.partial)
            if self._waiting and self._worker is None and self._conversation is not None:
                self._worker = start_eagerly(self._work(self._conversation))
                if self._worker is not None and self._timer is None and self._conversation.expects_keep_alive:
                    self._keep_alive(None)
            self._regulate(len(data))
        except MemoraDBError as error:
            self._refuse(error)
        except MemoryError:
            self._refuse(no_room())

    # --- receiving

    def _greet(self, data: bytes) -> bytes | None:
        """Answer the handshake. Return the bytes after it, or None if the connection must close."""
        data = self._greeting = self._greeting + data
        if not MAGIC.startswith(data[:4]):
            if self._websocket is not None:
                return None
            from .websocket import WebSocket

            self._websocket, self._greeting = WebSocket(self._endpoint, self._transport.write), b""
            rest = self._websocket.unwrap(data)
            return rest and self._greet(rest)
        if len(data) < HANDSHAKE_BYTES:
            return b""
        version, self._greeting = chosen_version(data), b""
        self._write(bytes(4) if version is None else bytes([0, 0, *reversed(version)]))
        if version is None:
            _report_old_driver()
            return None
        address, (host, port, *_) = (
            self._transport.get_extra_info(name) or ("", 0) for name in ("peername", "sockname")
        )
        own = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        self._version, self._conversation = version, Conversation(self._endpoint, version, address[0], own)
        return data[HANDSHAKE_BYTES:]

    @property
    def _is_signed_in(self) -> bool:
        return self._conversation is not None and self._conversation.session is not None

    def _check_size(self, message: Payload) -> None:
        if message.size > SMALL_BYTES and not self._is_signed_in:
            raise RemoteProtocolError("Sign in before sending a large message.")

    def _arrive(self, message: bytes | Payload) -> None:
        if isinstance(message, Payload):
            self._check_size(message)
        elif message == _RESET and self._conversation is not None:
            self._resets += 1
            self._conversation.interrupt()
        self._waiting.append(message)
        self._waiting_bytes += len(message) if isinstance(message, bytes) else message.size

    def _regulate(self, moved: int = 0) -> None:
        """Stop reading while the client is far ahead. Otherwise expect it to sign in, and to finish its message."""
        if self._transport.is_closing():
            return
        if self._waiting_bytes > SMALL_BYTES or len(self._waiting) > AHEAD_MAX:
            self._transport.pause_reading()
            self._reading.stop()
            return
        self._transport.resume_reading()
        if self._messages.is_inside or not self._is_signed_in:
            self._reading.watch(lambda: self._refuse(stalled()), moved * self._is_signed_in)
        else:
            self._reading.stop()

    # --- answering

    async def _work(self, conversation: Conversation) -> None:
        served = 0
        try:
            while self._waiting and not self._transport.is_closing():
                message, served = self._waiting.popleft(), served + 1
                # Signing in and reaching a fleet's owner have timeouts, which need a task.
                needs_task = conversation.session is None or self._endpoint.route_to is not None
                if (needs_task and self._worker is None) or not served % TURN_MESSAGES:
                    await asyncio.sleep(0)
                await self._serve(conversation, message)
                if self._worker is not None:
                    self._regulate()
            self._flush()
        finally:
            self._worker = None
            if self._transport.is_closing():
                conversation.close()

    async def _serve(self, conversation: Conversation, message: bytes | Payload) -> None:
        self._waiting_bytes -= len(message) if isinstance(message, bytes) else message.size
        if message == _GOODBYE:
            return self.close()
        if message == _RESET:
            self._resets, self._has_failed = self._resets - 1, False
        elif conversation.session is not None and (self._has_failed or self._resets):
            return await self._send(IGNORED)
        try:
            if isinstance(message, Payload) and not message.size:
                raise no_room()
            if isinstance(message, bytes) and message.startswith(_BEGIN):
                if message != self._begin[0]:
                    self._begin = message, unpack(message, conversation.is_python)[1]
                tag, fields = BEGIN, self._begin[1]
            elif isinstance(message, bytes) or conversation.session is None:
                tag, fields = unpack(message if isinstance(message, bytes) else message.take(), conversation.is_python)
            else:
                self._regulate()  # so that a RESET or a hang-up is noticed
                tag, fields = await conversation.session.decode(lambda: unpack(message.take(), conversation.is_python))
            answer = await conversation.answer(tag, fields, self._send)
            if self._writable.is_set() and len(self._unsent) + len(answer) < SMALL_BYTES:
                self._unsent += answer
            else:
                await self._send(answer)
        except MemoraDBError as error:
            if isinstance(error, RemoteProtocolError) or conversation.session is None:
                return self._refuse(error)
            self._has_failed = True
            await conversation.reset()
            await self._send(failure(error, self._version, conversation.is_routed, conversation.is_overdue))
        except Exception:
            _log.exception("A statement failed inside the server.")
            self._refuse(MemoraDBError("The server failed; its log says why."))

    async def _send(self, data: bytes) -> None:
        """Collect answers, so that those to pipelined requests share a packet, and wait while the client lags."""
        self._unsent += data
        self._is_sending = True
        if len(self._unsent) >= SMALL_BYTES:
            self._flush()
            await asyncio.sleep(0)  # a fast reader must not keep the loop to itself
        if not self._writable.is_set():
            await self._writable.wait()
        self._is_sending = False

    def _keep_alive(self, earlier_worker: object) -> None:
        """Send empty chunks for as long as a request takes, so that the driver can tell it from a frozen server."""
        self._timer = None
        if self._worker is None:
            return
        if self._worker is earlier_worker and not self._is_sending:
            self._unsent += END
            self._flush()
        self._timer = asyncio.get_running_loop().call_later(KEEP_ALIVE_SECONDS, self._keep_alive, self._worker)

    def _flush(self) -> None:
        if self._unsent:
            self._write(bytes(self._unsent))
            self._unsent.clear()

    def _write(self, data: bytes) -> None:
        if not self._transport.is_closing():
            self._transport.write(data if self._websocket is None else self._websocket.wrap(data))

    def _refuse(self, error: MemoraDBError) -> None:
        """Send an error and close the connection."""
        self._messages.partial.abandon()
        if self._conversation is not None:
            self._unsent += failure(error, self._version)
        self.close()

    @property
    def is_in_transaction(self) -> bool:
        """Whether the client believes that it has an open transaction."""
        return self._conversation is not None and self._conversation.is_in_transaction

    def close(self) -> None:
        """Close the connection after its last answers, if the client reads them in time."""
        if not self._transport.is_closing():
            self._flush()
            self._transport.close()
            self._reading.stop()
            self._reading.watch(self.abort)

    def abort(self) -> None:
        """Close the connection immediately."""
        self._transport.abort()
