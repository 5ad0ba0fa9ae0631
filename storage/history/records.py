"""What history is read from: committed changesets in order, and states to start from."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Protocol

import msgspec
from msgspec import Struct, structs

from memoradb.core.errors import CorruptionError
from memoradb.core.origin import Origin

from ..changeset import Changeset, decode
from ..changeset.origin import decode_origin, split
from ..store.graph_store import GraphStore


class Entry(msgspec.Struct, frozen=True, gc=False):
    """One committed changeset as it is kept: encoded, or as it was committed where that is smaller."""

    position: int
    transaction: int
    time_us: int
    payload: bytes | Changeset
    """Without its origin."""
    encoded_origin: bytes = b""

    @staticmethod
    def of(position: int, transaction: int, time_us: int, payload: bytes) -> Entry:
        """An encoded changeset, as the log has it."""
        origin, body = split(payload)
        return Entry(position, transaction, time_us, body, origin)

    def origin(self) -> Origin | None:
        """Who asked for it, and why; None where nothing is known.

        Raises:
            CorruptionError: it cannot be understood.
        """
        return decode_origin(self.encoded_origin)

    def changeset(self) -> Changeset:
        """Decoded.

        Raises:
            CorruptionError: it cannot be understood.
        """
        try:
            found = self.payload if isinstance(self.payload, Changeset) else decode(self.payload)
            return structs.replace(found, origin=self.origin()) if self.encoded_origin else found
        except CorruptionError as error:
            raise CorruptionError(f"Record {self.position} cannot be understood: {error.message}") from error


class Commit(Struct, frozen=True):
    """One transaction of the past."""

    position: int
    """In the log."""
    transaction: int
    """Its number."""
    time_us: int
    """When it was committed: microseconds since 1970, never less than that of the one before."""
    changeset: Changeset


class Answered(Struct, frozen=True):
    """A request that was done."""

    transaction: int
    position: int
    """In the log."""
    answer: bytes | None
    """None where none was given, or it was too large to be kept."""


class Mark(Struct, frozen=True):
    """A place between two entries that is known without reading up to it."""

    position: int
    transaction: int
    time_us: int


class Records(Protocol):
    """Where the past is kept: a log and checkpoints, or memory. Any number of threads."""

    @property
    def horizon(self) -> int:
        """The oldest position whose state can be made, and after which every entry is there."""
        ...

    def entries(self, after: int, upto: int) -> Iterator[Entry]:
        """Changesets after ``after`` up to ``upto``, which are committed, in order."""
        ...

    def base(self, position: int) -> GraphStore:
        """A store of the caller's own, as of some position at or before ``position``, the nearer the better."""
        ...

    def distance(self, position: int) -> int:
        """How many positions ``base`` would lie before ``position``."""
        ...

    def mark_at(self, position: int) -> Mark:
        """The last known place at or before a position."""
        ...

    def mark_of_transaction(self, transaction: int) -> Mark:
        """A place before the transaction, the nearer the better."""
        ...

    def mark_of_time(self, time_us: int) -> Mark:
        """A place at or before the time, or the oldest one."""
        ...

    def metrics(self) -> dict[str, int | float]:
        """Counters for monitoring."""
        ...
