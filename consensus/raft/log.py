"""The Raft log: recent entries in memory, older ones in the store, and the write and apply cursors.

    base | ... entries of the store ... | start ... entries in memory ... last
                         applied <= applying <= committed <= last
                                      durable <= writing <= last

Each entry is handed out once for writing and once for applying. Writes complete asynchronously, so the completion of a
replaced entry must not be mistaken for that of its replacement (see ``written``).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Protocol

from .events import Event, Observer
from .messages import Entry, Snapshot

ENTRY_BYTES: Final = 32
"""Approximate overhead per entry in bytes, in addition to its payload."""
_KEPT_ENTRIES: Final = 1_024
"""Number of durable, applied entries kept in memory; followers rarely lag by more."""
_KEPT_BYTES: Final = 32 << 20
"""Size of the applied entries from which all but the latest batch leave memory, however few they are."""


class EntryStore(Protocol):
    """Read access to entries that are no longer in memory, and to the latest snapshot."""

    def entries(self, first: int, last: int, size: int) -> Sequence[Entry]:
        """Return entries ``first`` to ``last`` inclusive, limited to ``size`` bytes of payload but at least one.

        A store that reads in the background returns none, and calls ``RaftCore.entries_read`` when it has them.
        """
        ...

    def term(self, index: int) -> int:
        """Return the term of the entry at ``index``."""
        ...

    def snapshot(self) -> Snapshot | None:
        """Return the latest snapshot that can be sent, or None if none is ready yet."""
        ...


def size_of(entries: Sequence[Entry]) -> int:
    """Return the approximate size of the entries in bytes; empty entries count too."""
    return sum([len(entry.payload) for entry in entries]) + ENTRY_BYTES * len(entries)


class RaftLog:
    """One member's log. Indexes start at 1; index 0 precedes the first entry."""

    __slots__ = (
        "_applies_unwritten",
        "_applying_bytes",
        "_applying_bytes_max",
        "_applying_paused",
        "_entries",
        "_kept_bytes",
        "_observer",
        "_snapshot_handed_out",
        "_start",
        "_store",
        "applied",
        "applying",
        "base_index",
        "base_term",
        "committed",
        "durable",
        "last_index",
        "last_term",
        "last_time_us",
        "snapshot",
        "writing",
    )

    def __init__(
        self,
        store: EntryStore,
        base_index: int = 0,
        base_term: int = 0,
        entries: Sequence[Entry] = (),
        *,
        committed: int = 0,
        applied: int = 0,
        applying_bytes: int = 1 << 62,
        applies_unwritten: bool = False,
        observer: Observer | None = None,
    ) -> None:
        """Initialise the log from stable storage; all given entries count as durable.

        Args:
            store: holds the entries after ``base_index``.
            base_index: the index just before the first available entry.
            base_term: the term at ``base_index``.
            entries: a contiguous suffix of the log, to keep in memory.
            committed: the highest index known to be committed.
            applied: the highest index applied to the state machine.
            applying_bytes: see ``Config.apply_bytes``.
            applies_unwritten: see ``Config.applies_unwritten``.
            observer: receives events about conflicts and stale writes.
        """
        self._store = store
        self._observer = observer
        self._entries: list[Entry] = list(entries)
        self._start = entries[0].index if entries else base_index + 1
        """Index of the first entry in memory."""
        self.base_index = base_index
        """Index of the last compacted entry (the paper's lastIncludedIndex)."""
        self.base_term = base_term
        self.last_index = self._start + len(entries) - 1
        self.last_term = entries[-1].term if entries else base_term
        self.last_time_us = entries[-1].time_us if entries else 0
        self.committed = max(committed, base_index)
        self.applied = self.applying = max(applied, base_index)
        self.durable = self.writing = self.last_index
        self.snapshot: Snapshot | None = None
        """A snapshot received from the leader that is not durable yet."""
        self._snapshot_handed_out = False
        self._applying_bytes_max = applying_bytes
        self._applying_bytes = self._kept_bytes = 0
        self._applying_paused = False
        self._applies_unwritten = applies_unwritten

    def _emit(self, event: Event, *facts: object) -> None:
        if self._observer is not None:
            self._observer(event, *facts)

    # --- reading

    @property
    def first_index(self) -> int:
        """Index of the oldest entry that has not been compacted."""
        return self.base_index + 1

    def term(self, index: int) -> int | None:
        """Return the term of the entry at ``index``, or None if it is compacted or beyond the end."""
        at = index - self._start
        if at >= 0:
            return self._entries[at].term if at < len(self._entries) else None
        if index == self.base_index:
            return self.base_term
        return self._store.term(index) if index > self.base_index else None

    def has(self, index: int, term: int) -> bool:
        """Return whether the entry at ``index`` has ``term``; if so, the logs match up to it (Log Matching, 5.3)."""
        return self.term(index) == term

    def entries(self, first: int, last: int, size: int) -> Sequence[Entry]:
        """Return uncompacted entries ``first`` to ``last``, limited to ``size`` bytes but at least one."""
        start = self._start
        if first < start:
            return self._store.entries(first, min(last, start - 1), size)
        found = self._entries[first - start : last - start + 1]
        return found if len(found) < 2 else limited(found, size)

    def is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Return whether a log with this last entry is at least as up-to-date as this one (5.4.1)."""
        return (last_term, last_index) >= (self.last_term, self.last_index)

    def newest_up_to(self, index: int, term: int) -> tuple[int, int]:
        """Return (index, term) of the last entry at or before ``index`` whose term is at most ``term``.

        The returned term is 0 if unknown. Diverging logs cannot match beyond that entry, so the leader can back up a
        whole term at a time (5.3).
        """
        while index > 0:
            own = self.term(index)
            if own is None:
                return index, 0
            if own <= term:
                return index, own
            index -= 1
        return 0, 0

    def newest_snapshot(self) -> Snapshot | None:
        """Return the snapshot to send in place of compacted entries, or None if none is ready."""
        return self.snapshot or self._store.snapshot()

    # --- writing

    def append(self, entries: Sequence[Entry]) -> None:
        """Append entries, first truncating any existing ones from the first new index on."""
        first = entries[0].index
        assert first > self.committed, f"entry {first} would replace a committed one"
        if first <= self.last_index:
            self._cut(first)
        self._entries.extend(entries)
        last = entries[-1]
        self.last_index, self.last_term, self.last_time_us = last.index, last.term, last.time_us

    def _cut(self, first: int) -> None:
        if first <= self.durable + 1:
            self._emit(Event.ENTRIES_REPLACED, first)
            self.durable = self.writing = first - 1
        else:
            self._emit(Event.ENTRIES_CUT, first)
            self.writing = min(self.writing, first - 1)
        if first < self._start:
            self._entries.clear()
            self._start = first
        else:
            del self._entries[first - self._start :]

    def merge(self, entries: Sequence[Entry]) -> None:
        """Append the leader's entries, skipping those already present and truncating at the first conflict (5.3)."""
        for i, entry in enumerate(entries):
            own = self.term(entry.index)
            if own != entry.term:
                if own is not None:
                    self._emit(Event.CONFLICT, entry.index, own, entry.term)
                self.append(entries[i:])
                return

    def unwritten(self) -> Sequence[Entry]:
        """Return the entries not yet handed out for writing, and mark them as handed out."""
        found = self._entries[self.writing + 1 - self._start :]
        self.writing = self.last_index
        return found

    def unwritten_snapshot(self) -> Snapshot | None:
        """Return the pending snapshot unless it was already handed out for writing, and mark it as handed out."""
        if self._snapshot_handed_out:
            return None
        self._snapshot_handed_out = self.snapshot is not None
        return self.snapshot

    @property
    def has_unwritten(self) -> bool:
        """Whether any entries or a snapshot still have to be handed out for writing."""
        return self.last_index > self.writing or (self.snapshot is not None and not self._snapshot_handed_out)

    @property
    def is_writing(self) -> bool:
        """Whether there are entries that are not known to be durable."""
        return self.last_index > self.durable

    def written(self, index: int, term: int) -> None:
        """Mark the log as durable up to ``index``, if the entry there still has ``term``.

        The entry may have been replaced since the write began. Its replacement could then still be in flight, or be
        overwritten by an intervening write, so the completion is ignored.
        """
        if not self.durable < index <= self.last_index:
            self._emit(Event.WRITE_UNKNOWN, index)
        elif (own := self._entries[index - self._start].term) != term:
            self._emit(Event.WRITE_OUTDATED, index, term, own)
        else:
            self.durable = index
            self.writing = max(self.writing, index)

    def snapshot_written(self, index: int) -> None:
        """Record that the snapshot ending at ``index`` is durable."""
        if self.snapshot is not None and self.snapshot.index == index:
            self.snapshot = None
            self._snapshot_handed_out = False

    # --- committing and applying

    def commit(self, index: int) -> None:
        """Advance the commit index to ``index``; it never decreases."""
        if index > self.committed:
            assert index <= self.last_index, f"entry {index} is committed, and the log ends at {self.last_index}"
            self.committed = index

    @property
    def applicable(self) -> int:
        """The highest index that may be applied."""
        return self.committed if self._applies_unwritten else min(self.committed, self.durable)

    @property
    def has_unapplied(self) -> bool:
        """Whether any committed entries can be handed out for applying now."""
        return self.applying < self.applicable and not self._applying_paused and self.snapshot is None

    def unapplied(self) -> Sequence[Entry]:
        """Return the next committed entries to apply, within the size limit, and mark them as handed out."""
        if not self.has_unapplied:
            return ()
        last = self.applicable
        found = self.entries(self.applying + 1, last, self._applying_bytes_max - self._applying_bytes)
        self.applying = found[-1].index
        self._applying_bytes += size_of(found)
        self._applying_paused = self._applying_bytes >= self._applying_bytes_max or self.applying < last
        return found

    def applied_to(self, index: int, size: int) -> None:
        """Record that ``size`` bytes of entries up to ``index`` were applied, and evict old entries from memory."""
        earlier = min(self.applied, self.durable) - self._start
        if index > self.applied:
            self.applied = index
            self.applying = max(self.applying, index)
        self._applying_bytes = max(0, self._applying_bytes - size)
        self._applying_paused = self._applying_bytes >= self._applying_bytes_max
        spare = min(self.applied, self.durable) - _KEPT_ENTRIES - self._start
        self._kept_bytes += size
        if spare > _KEPT_ENTRIES or self._kept_bytes > _KEPT_BYTES:
            spare = max(0, earlier if self._kept_bytes > _KEPT_BYTES else spare)
            del self._entries[:spare]
            self._start += spare
            self._kept_bytes = 0

    # --- compaction and snapshots

    def compact(self, index: int) -> None:
        """Discard the entries up to ``index``, which must be applied and covered by a snapshot."""
        if index <= self.base_index:
            return
        assert index <= self.applied, f"entry {index} is not applied yet"
        term = self.term(index)
        assert term is not None
        self.base_index, self.base_term = index, term
        if index >= self._start:
            del self._entries[: index + 1 - self._start]
            self._start = index + 1

    def restore(self, snapshot: Snapshot) -> None:
        """Replace the whole log with a snapshot."""
        self._emit(Event.SNAPSHOT_BEGUN, snapshot)
        self.snapshot = snapshot
        self._snapshot_handed_out = False
        self._entries.clear()
        self._start = snapshot.index + 1
        self.base_index = self.last_index = self.committed = snapshot.index
        self.base_term = self.last_term = snapshot.term
        self.durable = self.writing = snapshot.index


def limited(entries: Sequence[Entry], size: int) -> Sequence[Entry]:
    """Return the longest prefix of ``entries`` that fits in ``size`` bytes, but at least one entry."""
    total = 0
    for i, entry in enumerate(entries):
        total += len(entry.payload) + ENTRY_BYTES
        if total > size and i:
            return entries[:i]
    return entries
