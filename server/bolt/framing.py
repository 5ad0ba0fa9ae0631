"""Bolt's handshake, and the chunks that its messages travel in."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from memoradb.core.errors import LimitError, QueryMemoryExceeded
from memoradb.core.limits import FRAME_BYTES_MAX

from ..transport.decoding import ON_LOOP_BYTES
from ..transport.traffic import Payload

MAGIC: Final = b"\x60\x60\xb0\x17"
HANDSHAKE_BYTES: Final = 20
CHUNK_BYTES_MAX: Final = 0xFFFF
END: Final = b"\0\0"

Version = tuple[int, int]

VERSIONS: Final = (*((5, minor) for minor in (8, 7, 6, 4, 3, 2, 1, 0)), *((4, minor) for minor in (4, 3, 2, 1, 0)))
"""The versions that are spoken. 5.5 was withdrawn, and Rust's driver offers at most 4.1 before its version 0.9."""


def chosen_version(handshake: bytes) -> Version | None:
    """Return the newest version of the first proposal that has one. A proposal is a range of versions.

    >>> chosen_version(MAGIC + bytes([0, 0, 1, 255, 0, 2, 5, 5]) + bytes(8))
    (5, 4)
    """
    for start in range(len(MAGIC), HANDSHAKE_BYTES, 4):
        _, below, newest, major = handshake[start : start + 4]
        for version in VERSIONS:
            if (major, newest - below) <= version <= (major, newest):
                return version
    return None


def chunked(message: bytes) -> bytes:
    """Return a message as it is sent."""
    if len(message) <= CHUNK_BYTES_MAX:
        return len(message).to_bytes(2) + message + END
    chunks = (message[start : start + CHUNK_BYTES_MAX] for start in range(0, len(message), CHUNK_BYTES_MAX))
    return b"".join([*(len(chunk).to_bytes(2) + chunk for chunk in chunks), END])


class Messages:
    """Puts chunks together. Only bytes that have arrived take memory."""

    def __init__(self) -> None:
        self.partial = Payload()
        self._rest = b""
        """The first byte of a chunk's length."""
        self._missing = 0
        """The bytes that the current chunk still lacks."""
        self._dropped = 0
        """The bytes of the current message, if there is no room for it. Its sender reads no error before its end."""

    @property
    def is_inside_frame(self) -> bool:
        """Whether a message has begun."""
        return bool(self.partial.size or self._dropped or self._missing or self._rest)

    def split(self, data: bytes) -> Iterator[bytes | Payload]:
        """Yield the messages that these bytes complete. A large one is a payload, empty if there was no room for it.

        Raises:
            LimitError: a message is too large.
        """
        parts: list[bytes] = []
        data, at = self._rest + data, 0
        while True:
            if self._missing:
                parts.append(part := data[at : at + self._missing])
                at, self._missing = at + len(part), self._missing - len(part)
            if at + 2 > len(data):
                break
            self._missing, at = data[at] << 8 | data[at + 1], at + 2
            if not self._missing and (parts or self.partial.size or self._dropped):  # else the chunk only keeps alive
                if len(parts) == 1 and not (self.partial.size or self._dropped) and len(parts[0]) <= ON_LOOP_BYTES:
                    yield parts.pop()
                    continue
                self._keep(parts)
                whole, self.partial, self._dropped = self.partial, Payload(), 0
                yield whole.take() if 0 < whole.size <= ON_LOOP_BYTES else whole
        self._rest = data[at:]
        if parts:
            self._keep(parts)

    def _keep(self, parts: list[bytes]) -> None:
        piece = b"".join(parts)
        parts.clear()
        size = self._dropped + self.partial.size + len(piece)
        if not self._dropped:
            with suppress(QueryMemoryExceeded):  # which empties it
                self.partial.add(piece)
        self._dropped = size - self.partial.size
        if size > FRAME_BYTES_MAX:
            hint = "Send fewer rows at once."
            raise LimitError("The message is too large.", limit="FRAME_BYTES_MAX", value=FRAME_BYTES_MAX, hint=hint)
