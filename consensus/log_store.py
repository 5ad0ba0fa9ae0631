"""The interface to stable storage, and an in-memory implementation that can simulate crashes.

Several groups share one record stream, so that one sync serves them all. ``appended`` and ``durable`` are positions in
that stream, whereas indexes refer to one group's log. ``storage.log.writer.LogWriter`` satisfies the protocol without
importing it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Protocol

import msgspec

from .raft.log import limited
from .raft.messages import Entry, EntryKind
from .raft.ready import HardState

HARD_STATE: Final = 4
"""Record kind for a group's hard state. Records of log entries use ``EntryKind``."""


class LogStore(Protocol):
    """An append-only record stream whose records become durable in order."""

    @property
    def appended(self) -> int:
        """Position of the newest record."""
        ...

    @property
    def durable(self) -> int:
        """Position of the last record that is guaranteed to survive a crash."""
        ...

    def append(self, payload: bytes, kind: int, *, term: int = 0, group: int = 0, time_us: int = 0) -> int:
        """Append an entry or a hard state record; return the index of the group's last entry."""
        ...

    def cut(self, index: int, group: int = 0) -> None:
        """Truncate the group's log after ``index``."""
        ...

    def commit(self, index: int, group: int = 0) -> None:
        """Set the group's commit index. Later records carry it, and the log is never truncated below it."""
        ...


def encode_hard_state(state: HardState) -> bytes:
    """Encode the term and vote. The commit index is omitted, since every record carries it."""
    return msgspec.msgpack.encode((state.term, state.voted_for))


def decode_hard_state(payload: bytes, committed: int = 0) -> HardState:
    """Decode the output of ``encode_hard_state``; an empty payload means term 0 and no vote."""
    term, voted_for = msgspec.msgpack.decode(payload, type=tuple[int, int]) if payload else (0, 0)
    return HardState(term, voted_for, committed)


class MemoryLogStore:
    """An in-memory log for one group. ``crash`` discards a suffix of the unsynced records."""

    __slots__ = (
        "_known_committed",
        "_pending",
        "appended",
        "base_index",
        "base_term",
        "committed",
        "durable",
        "entries_held",
        "hard_state",
    )

    def __init__(self, base_index: int = 0, base_term: int = 0) -> None:
        self.appended = self.durable = 0
        self.base_index, self.base_term = base_index, base_term
        self.entries_held: list[Entry] = []
        self.hard_state = HardState()
        self.committed = self._known_committed = base_index
        self._pending: list[tuple[int, list[Entry], HardState, int]] = []
        """Undo data per unsynced record: last kept index, truncated entries, previous hard state and commit index."""

    # --- as a LogStore

    def append(self, payload: bytes, kind: int, *, term: int = 0, group: int = 0, time_us: int = 0) -> int:
        held = self.entries_held
        last = self.base_index + len(held)
        self._record(last, [])
        if kind == HARD_STATE:
            self.hard_state = decode_hard_state(payload)
            return last
        held.append(Entry(last + 1, term, EntryKind(kind), payload, time_us))
        return last + 1

    def cut(self, index: int, group: int = 0) -> None:
        assert index >= self.committed
        held = self.entries_held
        count = index - self.base_index
        self._record(index, held[count:])
        del held[count:]

    def _record(self, last: int, cut: list[Entry]) -> None:
        self._pending.append((last, cut, self.hard_state, self._known_committed))
        self._known_committed = self.committed
        self.appended += 1

    def commit(self, index: int, group: int = 0) -> None:
        self.committed = max(self.committed, index)

    # --- simulated disk

    def sync(self) -> None:
        """Mark all appended records as durable."""
        self._pending.clear()
        self.durable = self.appended

    def crash(self, kept: int = 0) -> None:
        """Simulate a crash that only the first ``kept`` unsynced records survive."""
        while len(self._pending) > kept:
            last, cut, self.hard_state, self._known_committed = self._pending.pop()
            del self.entries_held[last - self.base_index :]
            self.entries_held.extend(cut)
        self.committed = min(self._known_committed, self.base_index + len(self.entries_held))
        self.sync()

    @property
    def pending(self) -> int:
        """The number of unsynced records."""
        return len(self._pending)

    # --- as an EntryStore

    def entries(self, first: int, last: int, size: int) -> Sequence[Entry]:
        """Return entries ``first`` to ``last`` inclusive, limited to ``size`` bytes but at least one."""
        return limited(self.entries_held[first - self.base_index - 1 : last - self.base_index], size)

    def term(self, index: int) -> int:
        """Return the term of the entry at ``index``."""
        return self.entries_held[index - self.base_index - 1].term

    def compact(self, index: int, term: int) -> None:
        """Discard the entries covered by a snapshot whose last entry has this index and term."""
        del self.entries_held[: index - self.base_index]
        self.base_index, self.base_term = index, term

    def reset(self, index: int, term: int) -> None:
        """Discard the whole log in favour of an installed snapshot; durable on return."""
        self.sync()
        self.entries_held.clear()
        self.base_index, self.base_term = index, term
        self.committed = self._known_committed = index
