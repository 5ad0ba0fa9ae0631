"""Chunked transfer of large snapshots, driven by the receiver.

A snapshot lists its parts under names that contain a content hash. The receiver requests the parts it lacks and
installs the snapshot once it has them all. Only one chunk is in flight at a time, which bounds network load, and a lost
chunk is requested again. Parts left from an earlier snapshot or an interrupted transfer are not sent again.
"""

from __future__ import annotations

from typing import Final, TypeAlias

import msgspec

from .raft.messages import Entry, InstallSnapshot, Snapshot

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


class AskPast(msgspec.Struct, frozen=True, gc=False, array_like=True, tag=22):
    """A request for committed entries that a snapshot has skipped. They serve only as history."""

    sender: int
    to: int
    first: int
    last: int


class PastEntries(msgspec.Struct, frozen=True, gc=False, array_like=True, tag=23):
    """The first of the entries that ``AskPast`` names."""

    sender: int
    to: int
    entries: tuple[Entry, ...]


class PastBeginning(msgspec.Struct, frozen=True, gc=False, array_like=True, tag=24):
    """Answers ``AskPast`` with the later snapshot at which the sender's history begins."""

    sender: int
    to: int
    snapshot: Snapshot


Transferred: TypeAlias = Ask | Piece | AskPast | PastEntries | PastBeginning


class Download:
    """The receiver's state for a snapshot download in progress."""

    __slots__ = ("_message", "_missing", "_offset")

    def __init__(self, message: InstallSnapshot | PastBeginning, missing: list[str]) -> None:
        self._message = message
        self._missing = missing
        self._offset = 0

    def ask(self) -> Ask:
        """Return the request for the next chunk."""
        return Ask(self._message.to, self._message.sender, self._missing[0], self._offset)

    def expects(self, piece: Piece) -> bool:
        """Return whether a chunk answers ``ask``, rather than being a duplicate or stale."""
        return not self.is_whole and Ask(piece.to, piece.sender, piece.part, piece.offset) == self.ask()

    def advance(self, piece: Piece) -> bool:
        """Move past the expected chunk; return whether it completes its part."""
        self._offset += len(piece.data)
        if self._offset < piece.size:
            return False
        self._offset = 0
        del self._missing[0]
        return True

    @property
    def is_whole(self) -> bool:
        """Whether all parts have been downloaded."""
        return not self._missing
