"""The voter's ``EntryStore``. Terms come from memory; entries come from a job, so the caller has to ask twice."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from operator import itemgetter
from typing import Final

from memoradb.consensus.raft.log import limited
from memoradb.consensus.raft.messages import Entry, EntryKind, Snapshot
from memoradb.core.errors import StorageError
from memoradb.storage.log.record import Record
from memoradb.storage.log.writer import LogWriter

from ..jobs import Job, Lane

BATCH_ENTRIES: Final = 1_024
"""Maximum entries read or passed on at once, which bounds the length of a turn."""


class OldEntries:
    """Committed entries that Raft's log no longer keeps in memory."""

    def __init__(
        self,
        writer: LogWriter,
        terms: Sequence[tuple[int, int]],
        start: Callable[[Job], None],
        on_read: Callable[[], None],
        snapshot: Callable[[], Snapshot | None],
    ) -> None:
        """``terms`` lists (first index, term). ``on_read`` must ask again for entries: they are not kept longer."""
        self._writer = writer
        self._terms = list(terms)
        self._start = start
        self._on_read = on_read
        self._snapshot = snapshot
        self._reading: set[int] = set()
        self._read: Sequence[Entry] = ()
        self.dropped = 0
        """The index up to which entries may have been removed from the disk."""

    def add(self, entries: Sequence[Entry]) -> None:
        """Remember the terms of newly committed entries."""
        terms = self._terms
        for entry in entries:
            if entry.term != terms[-1][1]:
                terms.append((entry.index, entry.term))

    def term(self, index: int) -> int:
        return self._terms[bisect_right(self._terms, index, key=itemgetter(0)) - 1][1]

    def snapshot(self) -> Snapshot | None:
        return self._snapshot()

    def entries(self, first: int, last: int, size: int) -> Sequence[Entry]:
        if self._read and self._read[0].index == first:
            return limited(self._read[: last - first + 1], size)

        def read() -> list[Entry]:
            return [entry_of(r) for r in self._writer.entries.read(first, min(last, first + BATCH_ENTRIES - 1), size)]

        def deliver(entries: Sequence[Entry]) -> None:
            self._reading.remove(first)
            self._read = entries
            self._on_read()
            self._read = ()

        def failed(error: StorageError) -> None:
            if first > self.dropped:
                raise error
            self._reading.remove(first)

        if first not in self._reading:
            self._reading.add(first)
            self._start(Job(Lane.FILES, read, deliver, failed))
        return ()


def entry_of(record: Record) -> Entry:
    """Convert a record of the log to a Raft entry."""
    return Entry(record.index, record.term, EntryKind(record.kind), record.payload, record.time_us)
