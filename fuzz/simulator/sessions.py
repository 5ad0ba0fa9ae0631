"""Client sessions, which make a retried request execute only once (dissertation 6.3).

A client numbers its requests from 1 and has one outstanding at a time. Each log entry carries the client id and serial
number, and every replica tracks the latest number per client, so any leader can detect a retry. The table is
deterministic replicated state and is included in snapshots.
"""

from __future__ import annotations

from typing import Final, TypeAlias

import msgspec

from memoradb.core.errors import OutcomeUnknown

SESSIONS_MAX: Final = 10_000
"""Maximum number of client sessions; the least recently used one is evicted."""

Table: TypeAlias = dict[int, tuple[int, int]]
"""Maps a client to (latest serial number, index of its entry), least recently used first."""


def is_new(client: int, newest: int, number: int) -> bool:
    """Return True if ``number`` is the client's next request, and False if it repeats the latest one.

    Raises:
        OutcomeUnknown: it is neither, because the session was evicted or the client is out of sequence.
    """
    if number == newest:
        return False
    if number != newest + 1:
        raise OutcomeUnknown(
            f"What became of request {number} of client {client} is no longer known.",
            hint="Look whether it happened, and begin a new session.",
        )
    return True


class Sessions:
    """Tracks the latest applied request of each client."""

    __slots__ = ("_limit", "_table")

    def __init__(self, table: Table | None = None, limit: int = SESSIONS_MAX) -> None:
        self._table: Table = {} if table is None else dict(table)
        self._limit = limit

    def done(self, client: int, number: int) -> int | None:
        """Return the index at which this request was applied, or None if it is new. Raises like ``is_new``."""
        newest, index = self._table.get(client, (0, 0))
        return None if is_new(client, newest, number) else index

    def apply(self, client: int, number: int, index: int) -> bool:
        """Record the request at ``index``; return False if it must be skipped as a duplicate or out of sequence."""
        newest, before = self._table.pop(client, (0, 0))
        if number != newest + 1:
            if newest:
                self._table[client] = (newest, before)
            return False
        self._table[client] = (number, index)
        if len(self._table) > self._limit:
            del self._table[next(iter(self._table))]
        return True

    def encode(self) -> bytes:
        """Encode the session table for a snapshot."""
        return msgspec.msgpack.encode(self._table)

    @staticmethod
    def decode(payload: bytes) -> Sessions:
        """Restore the sessions from the output of ``encode``."""
        return Sessions(msgspec.msgpack.decode(payload, type=Table))
