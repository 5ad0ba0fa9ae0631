"""Bolt on a connection: the handshake, the decoding of messages, RESET, and empty chunks that keep it alive."""

from __future__ import annotations

import asyncio
import logging
from functools import cache
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import MemoraDBError, RemoteProtocolError

from ..endpoint import Endpoint
from ..transport.connection import Connection
from ..transport.traffic import SMALL_BYTES, Payload, connections, no_room
from .answers import IGNORED, failure
from .conversation import GOODBYE, RESET, Conversation
from .framing import END, HANDSHAKE_BYTES, MAGIC, Messages, chosen_version
from .unpacking import unpack

if TYPE_CHECKING:
    from .websocket import WebSocket

KEEP_ALIVE_SECONDS: Final = 10
"""The interval of empty chunks, well within ``conversation.SILENCE_SECONDS``. The first may take twice as long."""

_RESET, _GOODBYE = bytes([0xB0, RESET]), bytes([0xB0, GOODBYE])
_DROPPED = b""
"""Stands for a message that there was no room for."""
_log = logging.getLogger("memoradb.bolt")


def bolt_refusal(error: MemoraDBError) -> bytes:
    """Encode an error for a connection that is closed before it is served. All drivers of Bolt 5 speak 5.0."""
    return bytes([0, 0, 0, 5]) + failure(error, (5, 0))


@cache
def _report_old_driver() -> None:
    """Log once what the handshake has no words for."""
    _log.warning("A client was refused because it does not speak Bolt 4 or 5, as Neo4j's drivers do since version 4.")


class BoltConnection(Connection[bytes | Payload]):
    """One client. Its requests run one at a time, except that RESET interrupts those before it at once."""

    _turn_requests = 8  # a statement takes several messages

    def __init__(self, endpoint: Endpoint, registry: set[BoltConnection]) -> None:
        self._endpoint, self._messages = endpoint, Messages()
        super().__init__(self._messages, registry)
        self._greeting, self._version = b"", (5, 0)
        self._websocket: WebSocket | None = None
        self._conversation: Conversation | None = None
        self._resets = 0
        """The RESETs that wait. All before them is ignored."""
        self._has_failed = False
        self._unsent = bytearray()
        self._is_sending = False
        """Whether the worker waits inside ``_send``, which may be in the middle of a message."""
        self._timer: asyncio.TimerHandle | None = None

    @property
    def is_in_transaction(self) -> bool:
        """Whether the client believes that it has an open transaction."""
        return self._conversation is not None and self._conversation.is_in_transaction

    def connection_lost(self, exc: Exception | None) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if self._conversation is not None:
            self._conversation.close()
        super().connection_lost(exc)

    # --- receiving

    def _receive(self, data: bytes) -> None:
        rest = data if self._websocket is None else self._websocket.unwrap(data)
        if rest and self._conversation is None:
            rest = self._greet(rest)
        if rest is None:
            return self.close()
        if self._conversation is None:
            return
        messages = list(self._messages.split(rest))
        for message in messages:
            if isinstance(message, Payload):
                self._check_size(size := message.size)
                message.count(-size)  # the queue counts it from now on
                self._enqueue(message if size else _DROPPED, size)
                continue
            if message == _RESET:
                self._resets += 1
                self._conversation.interrupt()
            self._enqueue(message, len(message))
        self._check_size(self._messages.partial.size)
        self._proceed(len(data), bool(messages))
        if self._worker is not None and self._timer is None and self._conversation.expects_keep_alive:
            self._keep_alive(None)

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
        self._unsent += bytes(4) if version is None else bytes([0, 0, *reversed(version)])
        self._flush()
        if version is None:
            _report_old_driver()
            return None
        address, (host, port, *_) = (
            self._transport.get_extra_info(name) or ("", 0) for name in ("peername", "sockname")
        )
        own = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        self._version, self._conversation = version, Conversation(self._endpoint, version, address[0], own)
        return data[HANDSHAKE_BYTES:]

    def _check_size(self, size: int) -> None:
        if size > SMALL_BYTES and not self._is_signed_in:
            raise RemoteProtocolError("Sign in before sending a large message.")

    # --- answering

    async def _serve(self, message: bytes | Payload) -> None:
        conversation = self._conversation
        assert conversation is not None, "messages follow the handshake"
        if self._worker is None and (conversation.session is None or self._endpoint.route_to is not None):
            await asyncio.sleep(0)  # signing in and reaching a fleet's owner have timeouts, which need a task
        if message == _GOODBYE:
            return self.close()
        if message == _RESET:
            self._resets, self._has_failed = self._resets - 1, False
        elif conversation.session is not None and (self._has_failed or self._resets):
            return await self._send(IGNORED)
        try:
            if message == _DROPPED:
                raise no_room()
            if isinstance(message, bytes) or conversation.session is None:
                tag, fields = unpack(message if isinstance(message, bytes) else message.take(), conversation.is_python)
            else:
                tag, fields = await conversation.session.decode(lambda: unpack(message.take(), conversation.is_python))
            await self._send(await conversation.answer(tag, fields, self._send))
            self._is_signed_in = conversation.session is not None
        except MemoraDBError as error:
            if isinstance(error, RemoteProtocolError) or conversation.session is None:
                raise
            self._has_failed = True
            await conversation.reset()
            await self._send(failure(error, self._version, conversation.is_routed, conversation.is_overdue))
        except Exception:
            _log.exception("A statement failed inside the server.")
            self._refuse(MemoraDBError("The server failed; its log says why."))
        finally:
            if self not in connections:  # it was lost, and the request may have entered a database since
                conversation.close()

    async def _send(self, data: bytes) -> None:
        """Collect answers, so that those to pipelined requests share a packet, and wait while the client lags."""
        self._unsent += data
        if len(self._unsent) >= SMALL_BYTES:
            self._flush()
            self._is_sending = True
            await self._pace()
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
            data = bytes(self._unsent)
            self._unsent.clear()
            self._write(data if self._websocket is None else self._websocket.wrap(data))

    def _send_refusal(self, error: MemoraDBError) -> None:
        if self._conversation is not None:
            self._unsent += failure(error, self._version)
        elif self not in connections:  # it was not admitted
            self._unsent += bolt_refusal(error)
