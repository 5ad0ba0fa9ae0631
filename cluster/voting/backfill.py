"""Fetching the history that a checkpoint has skipped, and serving it to others. See ``storage.opening.past``.

One batch is under way at a time. A member that lacks the entries stays silent, and the next one is asked.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice
from typing import Final

from memoradb.consensus.member import Member
from memoradb.consensus.raft.messages import Entry
from memoradb.consensus.transfer import PIECE_BYTES, AskPast, PastEntries
from memoradb.core.errors import DiskFull, StorageError
from memoradb.storage.log.record import Record, RecordKind
from memoradb.storage.opening.past import Past

from ..jobs import Job, Lane
from .old_entries import BATCH_ENTRIES, entry_of

PAUSE_TICKS: Final = 5
"""Time between batches, which leaves disks and processors to the commits."""
PATIENCE_TICKS: Final = 100
"""Time to wait for an answer. It doubles with each unanswered request."""
RETRY_TICKS: Final = 3_000
"""The longest such wait, and the pause after a failure."""


class Backfill:
    """Both ends of the exchange. Only jobs, all in one lane, use ``past``."""

    def __init__(
        self, past: Past, member: Member, start: Callable[[Job], None], is_near: Callable[[int], bool]
    ) -> None:
        self._past, self._member, self._start, self._is_near = past, member, start, is_near
        self.keeps_all = True
        """Whether the engine retains all history."""
        self.must_look = False
        """Set when the beginning of this member's own log may have moved."""
        self._missing = range(0)
        self._has_job = False
        self._due = self._unanswered = self._source = 0
        self._serving: set[int] = set()
        self._served_at: dict[int, int] = {}
        self._cursors: dict[int, tuple[int, Iterator[Record]]] = {}
        """For each member that is fetching: the entry that it will ask for next, and the entries from there."""

    def close(self) -> None:
        """Close the files, once no job is running."""
        self._past.close()

    # --- fetching

    def work(self) -> None:
        """Take the next step, if one is due."""
        core = self._member.core
        if self._has_job or core.clock < self._due or core.log.snapshot is not None:
            return
        if self.must_look:
            self.must_look = False
            self._run(partial(self._past.missing, self.keeps_all))
        elif self._missing and (near := [m for m in core.configuration.members if self._is_near(m)]):
            if self._unanswered or not self._source:
                self._source = min(near, key=lambda member: (member <= self._source, member))
            self._member.outbox.append(AskPast(core.id, self._source, self._missing[0], self._missing[-1]))
            self._due = core.clock + min(PATIENCE_TICKS << min(self._unanswered, 8), RETRY_TICKS)
            self._unanswered += 1

    def greet(self, member: int) -> None:
        """Ask a member that is back at once, before this leader's checkpoint can replace its log."""
        if self._missing and self._unanswered:
            self._source, self._due, self._unanswered = member, 0, 0

    def take(self, batch: PastEntries) -> None:
        """Store a batch, if it is the next one."""
        if not self._has_job and batch.entries and batch.entries[0].index in self._missing[:1]:
            self._source, self._unanswered = batch.sender, 0
            self._run(partial(self._past.extend, map(_record_of, batch.entries)))

    def _run(self, work: Callable[[], range]) -> None:
        self._has_job = True
        self._start(Job(Lane.UPKEEP, work, self._continue, self._failed))

    def _continue(self, missing: range) -> None:
        self._missing, self._has_job, self._due = missing, False, self._member.core.clock + PAUSE_TICKS

    def _failed(self, error: StorageError) -> None:
        self._missing, self._has_job, self._due = range(0), False, self._member.core.clock + RETRY_TICKS
        self.must_look, self._unanswered = True, 1  # another member may have an intact copy
        ending = self._past.close if isinstance(error, DiskFull) else self._past.discard
        self._start(Job(Lane.UPKEEP, ending, failed=lambda _: None))

    # --- serving

    def is_feeding(self, member: int) -> bool:
        """Return whether a member is fetching from this one, which may have the only copy."""
        since = self._member.core.clock - self._served_at.get(member, -PATIENCE_TICKS)
        return member in self._serving or since < PATIENCE_TICKS

    def serve(self, ask: AskPast) -> None:
        """Send the first of the entries that are asked for, if they are here."""

        def answer(entries: tuple[Entry, ...] = ()) -> None:
            self._serving.remove(ask.sender)
            if entries:
                self._served_at[ask.sender] = self._member.core.clock
                self._member.outbox.append(PastEntries(ask.to, ask.sender, entries))

        log = self._member.core.log
        if ask.sender not in self._serving and log.snapshot is None:
            self._serving.add(ask.sender)
            read = partial(self._read, ask.sender, ask.first, min(ask.last, log.applied))
            self._start(Job(Lane.UPKEEP, read, answer, lambda _: answer()))

    def _read(self, member: int, first: int, last: int) -> tuple[Entry, ...]:
        expected, records = self._cursors.pop(member, (0, iter(())))
        if expected != first:
            records = self._past.read(first, last)
        entries: list[Entry] = []
        size = 0
        for record in islice(records, BATCH_ENTRIES):
            entries.append(entry_of(record))
            size += len(record.payload)
            if record.index < last and (size >= PIECE_BYTES or len(entries) == BATCH_ENTRIES):
                self._cursors[member] = record.index + 1, records
                break
        return tuple(entries)


def _record_of(entry: Entry) -> Record:
    return Record(RecordKind(entry.kind), entry.index, entry.payload, term=entry.term, time_us=entry.time_us)
