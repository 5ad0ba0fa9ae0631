"""The state of each consensus group's log in a shared stream: last entry, commit index and audit chain.

The audit hash is a BLAKE2b chain over a group's entries: (previous hash, index, term, kind, time, transaction, payload
digest). Two logs with the same hash at the same index have the same history, and changing, adding or removing an entry
changes all later hashes. The hash of an uncommitted entry is computed but not published, since it may be truncated.
"""

from __future__ import annotations

import struct
from collections import deque
from collections.abc import Mapping
from hashlib import blake2b
from typing import Final

from msgspec import Struct

AUDIT_BYTES: Final = 32
AUDIT_START: Final = bytes(AUDIT_BYTES)
"""The audit hash of an empty log."""
_AUDITED: Final = struct.Struct("<QQBQQ16s")

GROUP_MAX: Final = (1 << 16) - 1
HARD_STATE_BYTES_MAX: Final = (1 << 16) - 1
"""Maximum bytes of a group's hard state, which is copied into every segment header."""

Entry = tuple[int, int, int, int, bytes]
"""A log entry's (index, term, transaction, time in microseconds, audit hash)."""


def next_audit(before: bytes, index: int, term: int, kind: int, time_us: int, transaction: int, hashed: bytes) -> bytes:
    """Compute an entry's audit hash from the hash of the previous entry."""
    return blake2b(
        before + _AUDITED.pack(index, term, kind, time_us, transaction, hashed), digest_size=AUDIT_BYTES
    ).digest()


class GroupState(Struct, frozen=True):
    """The state of a group's log at some point in the stream."""

    group: int
    index: int = 0
    term: int = 0
    transaction: int = 0
    time_us: int = 0
    audit: bytes = AUDIT_START
    """The audit hash of the entry at ``index``."""
    committed: int = 0
    """The highest index known to be committed at that point."""
    hard_state: bytes = b""


def states_of(logs: Mapping[int, GroupLog]) -> tuple[GroupState, ...]:
    """Return the states of the groups that have an entry or a hard state, ordered by group number."""
    return tuple(log.state for _, log in sorted(logs.items()) if log.index or log.hard_state)


class GroupLog:
    """The mutable state of a group's log, updated as records are read or written."""

    __slots__ = (
        "_base",
        "_pending",
        "audit",
        "committed",
        "cuts",
        "durable",
        "group",
        "hard_state",
        "index",
        "lead",
        "restarted",
        "skipped_to",
        "term",
        "time_us",
        "transaction",
    )

    def __init__(self, state: GroupState) -> None:
        self.group = state.group
        self.index = self.durable = state.index
        self.term = state.term
        self.transaction = state.transaction
        self.time_us = state.time_us
        self.audit = state.audit
        self.committed = state.committed
        self.hard_state = state.hard_state
        self.cuts = 0
        self.lead = 0
        """Upper bound on how far an entry's sequence number exceeds its index."""
        self.restarted = 0
        """Index of the last checkpoint installed from another member, or 0 if there was none."""
        self.skipped_to = 0
        """The same if that checkpoint holds transactions. A cluster that is founded empty begins with one without."""
        self._base: Entry | None = None
        """The latest committed entry, or None if reading started after it."""
        self._pending: deque[Entry] = deque([(state.index, state.term, state.transaction, state.time_us, state.audit)])
        """Uncommitted entries, which may still be truncated, oldest first."""
        self.commit(state.committed)

    def append(self, index: int, term: int, kind: int, time_us: int, transaction: int, hashed: bytes) -> None:
        """Record a new entry and extend the audit chain."""
        audit = next_audit(self.audit, index, term, kind, time_us, transaction, hashed)
        self.index, self.term, self.transaction, self.time_us, self.audit = index, term, transaction, time_us, audit
        self._pending.append((index, term, transaction, time_us, audit))

    def commit(self, index: int) -> None:
        """Mark the entries up to ``index`` as committed."""
        if index > self.committed:
            self.committed = index
        pending = self._pending
        while pending and pending[0][0] <= self.committed:
            self._base = pending.popleft()

    def entry(self, index: int) -> Entry | None:
        """Return the entry at ``index`` if it is the latest committed one or uncommitted, otherwise None."""
        if self._base is not None and self._base[0] == index:
            return self._base
        return next((entry for entry in self._pending if entry[0] == index), None)

    def cut(self, entry: Entry) -> None:
        """Truncate the log so that ``entry`` is its last entry."""
        self.index, self.term, self.transaction, self.time_us, self.audit = entry
        self.durable = min(self.durable, self.index)
        self.cuts += 1
        while self._pending and self._pending[-1][0] > self.index:
            self._pending.pop()

    def restart(self, entry: Entry) -> None:
        """Discard all entries and continue after ``entry``, which an installed checkpoint covers."""
        self.index, self.term, self.transaction, self.time_us, self.audit = entry
        self.restarted = self.committed = self.index
        self.skipped_to = self.index if self.transaction else 0
        self.cuts += 1
        self._base = entry
        self._pending.clear()

    @property
    def state(self) -> GroupState:
        """The current state as an immutable value."""
        return GroupState(
            self.group,
            self.index,
            self.term,
            self.transaction,
            self.time_us,
            self.audit,
            min(self.committed, self.index),
            self.hard_state,
        )

    def state_at(self, index: int) -> GroupState:
        """Return the state at ``index`` or at the latest committed entry, whichever is later."""
        entry = self.entry(index) or self._base
        assert entry is not None and entry[0] >= index, f"nothing is known of entry {index}"
        index, term, transaction, time_us, audit = entry
        return GroupState(self.group, index, term, transaction, time_us, audit, index, self.hard_state)

    @property
    def committed_state(self) -> GroupState | None:
        """The state at the latest committed entry, or None if reading started after it."""
        if self._base is None:
            return None
        index, term, transaction, time_us, audit = self._base
        return GroupState(self.group, index, term, transaction, time_us, audit, index, self.hard_state)
