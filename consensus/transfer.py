"""Chunked transfer of large snapshots, driven by the receiver.

A snapshot lists its parts under names that contain a content hash. The receiver requests the parts it lacks and
installs the snapshot once it has them all. Only one chunk is in flight at a time, which bounds network load, and a lost
chunk is requested again. Parts left from an earlier snapshot or an interrupted transfer are not sent again.
"""

from __future__ import annotations

from typing import Final, TypeAlias

import msgspec

from .raft.messages import InstallSnapshot

PIECE_BYTES: Final = 1 << 20


class Ask(msgspec.Struct, frozen=True, gc=False, array_like=True, tag=20):
    """A request for the chunk of a snapshot part that starts at ``offset``."""

    sender: int
    to: int
    part: str
    offset: int


class Piece(msgspec.Struct, frozen=True, gc=False, array_like=True, tag=21):
    """A chunk of a snapshot part. ``size`` is the part's total size, or 0 if a newer snapshot has replaced it."""

    sender: int
    to: int
    part: str
    offset: int
    data: bytes = b""
    size: int = 0


Transferred: TypeAlias = Ask | Piece


class Download:
    """The receiver's state for a snapshot download in progress."""

    __slots__ = ("_data", "_missing", "message", "silent")

    def __init__(self, message: InstallSnapshot, missing: list[str]) -> None:
        self.message = message
        self._missing = missing
        self._data = bytearray()
        self.silent = 0
        """Ticks since the last chunk arrived or was requested again."""

    def ask(self) -> Ask:
        """Return the request for the next chunk."""
        return Ask(self.message.to, self.message.sender, self._missing[0], len(self._data))

    def take(self, piece: Piece) -> tuple[str, bytes] | None:
        """Add a chunk; return (name, content) if it completes a part."""
        if not self._missing or piece.part != self._missing[0] or piece.offset != len(self._data):
            return None  # duplicate or stale chunk
        self.silent = 0
        self._data += piece.data
        if len(self._data) < piece.size:
            return None
        whole, self._data = bytes(self._data), bytearray()
        return self._missing.pop(0), whole

    @property
    def is_whole(self) -> bool:
        """Whether all parts have been downloaded."""
        return not self._missing
