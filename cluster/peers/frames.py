"""Messages as checksummed frames, between members and between a voter and its engine. Sans-IO.

    crc32c  4   over kind and body
    length  4   bytes of body, at most ``FRAME_BYTES``
    kind    1   what the body is, and whether it is a piece of something longer
    body

Unlike the frames of the client protocol these are small, so a heartbeat can pass between the pieces of an import. Large
entries travel ahead of their message, because encoding them would hold the interpreter for the length of a copy.
"""

from __future__ import annotations

import io
import struct
from collections import deque
from collections.abc import Callable, Iterator
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from memoradb.core.encoding.codec import crc32c
from memoradb.core.errors import RemoteProtocolError
from memoradb.core.limits import RECORD_BYTES_MAX

FRAME_BYTES: Final = 64 << 10
MESSAGE_BYTES_MAX: Final = RECORD_BYTES_MAX + (128 << 20)
"""Maximum bytes of a message: the largest entry, and smaller ones beside it."""

MESSAGE: Final = 0
"""The kind of a state machine's message."""
CONTROL: Final = 1
"""The kind of a message about the connection itself."""
_PAYLOAD: Final = 2
_PIECE: Final = 4
_LAST: Final = 8

_HEADER: Final = struct.Struct(">IIB")


def frame(kind: int, body: bytes) -> bytes:
    """Return ``body`` with its header."""
    return _HEADER.pack(crc32c(body, kind), len(body), kind) + body


class Outbox:
    """The frames that wait to be sent. Urgent ones overtake the others, which keep their order."""

    def __init__(self) -> None:
        self.size = 0
        """Bytes that are waiting, without headers."""
        self._urgent: deque[tuple[int, bytes]] = deque()
        self._ordered: deque[tuple[int, bytes]] = deque()
        self._offset = 0
        """Bytes already taken of the first ordered body."""

    def put(self, kind: int, body: bytes, is_urgent: bool = False) -> None:
        """Queue an encoded message."""
        self.size += len(body)
        (self._urgent if is_urgent and len(body) <= FRAME_BYTES else self._ordered).append((kind, body))

    def detach(self, message: Any) -> Any:
        """Queue the payloads of a message's ``entries`` if any is large, and return what remains to be encoded."""
        entries = getattr(message, "entries", None)
        if not entries or max([len(entry.payload) for entry in entries]) <= FRAME_BYTES:
            return message
        for entry in entries:
            self.put(_PAYLOAD, entry.payload)
        return replace(message, entries=[replace(entry, payload=b"") for entry in entries])

    def take(self) -> bytes:
        """Remove and return the next frames, of about ``FRAME_BYTES`` in all."""
        frames, taken = [], 0
        while taken < FRAME_BYTES and (queue := self._urgent or self._ordered):
            kind, body = queue[0]
            if len(body) <= FRAME_BYTES:
                queue.popleft()
            else:
                start = self._offset
                self._offset += FRAME_BYTES
                if self._offset >= len(body):
                    queue.popleft()
                    kind, self._offset = kind | _LAST, 0
                kind, body = kind | _PIECE, body[start : start + FRAME_BYTES]
            frames.append(frame(kind, body))
            taken += len(body)
        self.size -= taken
        return b"".join(frames)


class Inbox:
    """Turns received bytes into messages, with one decoder for each kind."""

    def __init__(self, message: Callable[[bytes], Any], control: Callable[[bytes], Any]) -> None:
        self._decoders = message, control
        self._rest = b""
        self._pieces = io.BytesIO()  # grows in place, and gives up its bytes without a copy
        self._payloads: list[bytes] = []
        self._held = 0
        """Bytes of the detached payloads, with their headers."""

    def receive(self, data: bytes) -> Iterator[tuple[int, Any]]:
        """Yield kind and message for each that ``data`` completes, or raise ``RemoteProtocolError``."""
        data, at = self._rest + data, 0
        while (start := at + _HEADER.size) <= len(data):
            crc, length, kind = _HEADER.unpack_from(data, at)
            if length > FRAME_BYTES:
                raise RemoteProtocolError(f"A frame of {length:,} bytes is longer than {FRAME_BYTES:,}.")
            if start + length > len(data):
                break
            at = start + length
            body = data[start:at]
            if crc32c(body, kind) != crc:
                raise RemoteProtocolError("A frame fails its checksum.")
            if kind > CONTROL and self._held + self._pieces.tell() + length > MESSAGE_BYTES_MAX:
                raise RemoteProtocolError(f"A message is longer than {MESSAGE_BYTES_MAX:,} bytes.")
            if kind & _PIECE:
                self._pieces.write(body)
                if not kind & _LAST:
                    continue
                kind, body, self._pieces = kind ^ _PIECE ^ _LAST, self._pieces.getvalue(), io.BytesIO()
            if kind == _PAYLOAD:
                self._payloads.append(body)
                self._held += _HEADER.size + len(body)
            else:
                yield kind, self._decode(kind, body)
        self._rest = data[at:]

    def _decode(self, kind: int, body: bytes) -> Any:
        if kind > CONTROL:
            raise RemoteProtocolError(f"A frame is of the unknown kind {kind}.")
        try:
            message = self._decoders[kind](body)
            if self._payloads and (entries := getattr(message, "entries", None)):
                pairs, self._payloads, self._held = zip(entries, self._payloads, strict=True), [], 0
                return replace(message, entries=type(entries)(replace(e, payload=payload) for e, payload in pairs))
        except (msgspec.MsgspecError, ValueError, RecursionError) as error:
            raise RemoteProtocolError(f"A frame cannot be understood: {error}.") from error
        return message
