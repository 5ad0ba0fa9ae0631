"""Fetching the history that a checkpoint has skipped, and serving it to others. See ``storage.opening.past``.

The members are asked in turn, for one batch at a time. One that lacks the entries names the checkpoint at which its own
history begins. If all do so, the oldest of these is fetched, and then the entries after it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Final, TypeVar

from memoradb.consensus.member import Member
from memoradb.consensus.raft.messages import Entry
from memoradb.consensus.transfer import PIECE_BYTES, Ask, AskPast, Download, PastBeginning, PastEntries, Piece
from memoradb.core.errors import DiskFull, StorageError
from memoradb.storage.checkpoint.manifest import Manifest
from memoradb.storage.log.record import Record, RecordKind
from memoradb.storage.opening.past import Past

from ..jobs import Job, Lane
from .catch_up import manifest_of, snapshot_of
from .old_entries import BATCH_ENTRIES, entry_of

T = TypeVar("T")

PAUSE_TICKS: Final = 5
"""Time between batches, which leaves disks and processors to the commits."""
PATIENCE_TICKS: Final = 100
"""Time to wait for an answer. It doubles with each unanswered request."""
RETRY_TICKS: Final = 3_000
"""The longest such wait, and the pause after a failure."""


class Backfill:
    """Fetches what is missing. Only jobs, all in one lane, use ``past``."""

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
        self._lacking: dict[int, PastBeginning] = {}
        """The answers of the members that lack the first missing entry."""
        self._download: tuple[Manifest, Download] | None = None

    @property
    def is_fetching(self) -> bool:
        """Whether something is missing, or may be."""
        return bool(self._missing or self.must_look or self._has_job)

    def interrupt(self) -> None:
        """Ignore outstanding answers, and look again later: a purge is about to change ``past``."""
        self._miss(range(0))
        self.must_look = True

    def work(self) -> None:
        """Take the next step, if one is due."""
        core = self._member.core
        if self._has_job or core.clock < self._due or core.log.snapshot is not None:
            return
        if self._download is not None:
            self._continue_download(*self._download)
        elif self.must_look:
            self.must_look = False
            self._run(partial(self._past.missing, self.keeps_all), self._miss)
        elif self._missing:
            others = [m for m in core.configuration.members if m != core.id and m not in self._lacking]
            if near := [m for m in others if self._is_near(m) or m == self._source]:
                if self._unanswered or self._source not in near:
                    self._source = min(near, key=lambda member: (member <= self._source, member))
                self._ask(AskPast(core.id, self._source, self._missing[0], self._missing[-1]))
            elif self._lacking and not others:
                self._begin_download(min(self._lacking.values(), key=lambda answer: answer.snapshot.index))

    def _ask(self, ask: Ask | AskPast) -> None:
        self._member.outbox.append(ask)
        self._due = self._member.core.clock + min(PATIENCE_TICKS << min(self._unanswered, 8), RETRY_TICKS)
        self._unanswered += 1

    def _begin_download(self, oldest: PastBeginning) -> None:
        if oldest.snapshot.index >= self._missing[-1]:
            self._miss(range(0))  # nobody has more than this member
            return
        manifest, self._source, self._lacking = manifest_of(oldest.snapshot), oldest.sender, {}

        def begin(parts: list[str]) -> None:
            self._download, self._unanswered = (manifest, Download(oldest, parts)), 0

        self._run(partial(self._past.missing_parts, manifest), begin)

    def _continue_download(self, manifest: Manifest, download: Download) -> None:
        if download.is_whole:
            self._run(partial(self._past.begin_at, manifest), self._miss)
        elif self._unanswered > 2:
            self._download = None
        else:
            self._ask(download.ask())

    def greet(self, member: int) -> None:
        """Ask a member that is back at once, before this leader's checkpoint can replace its log."""
        if self._missing and self._unanswered:
            self._source, self._due, self._unanswered = member, 0, 0

    def take(self, answer: PastEntries | PastBeginning | Piece) -> None:
        """Take an answer, unless it is outdated."""
        if self._has_job or not self._missing:
            return
        match answer:
            case PastEntries(entries=(first, *_)) if first.index == self._missing[0]:
                self._source, self._unanswered = answer.sender, 0
                self._run(partial(self._past.extend, map(_record_of, answer.entries)), self._miss)
            case PastBeginning() if answer.snapshot.index >= self._missing[0]:
                self._lacking[answer.sender], self._due = answer, 0
            case Piece() if self._download and self._download[1].expects(answer):
                (manifest, download), self._unanswered = self._download, 0
                is_last = download.advance(answer)
                self._run(partial(self._past.keep_piece, manifest, answer.part, answer.offset, answer.data, is_last))
            case _:
                pass

    def _run(self, work: Callable[[], T], then: Callable[[T], None] = lambda _: None) -> None:
        def done(result: T) -> None:
            self._has_job, self._due = False, self._member.core.clock + PAUSE_TICKS
            then(result)

        self._has_job = True
        self._start(Job(Lane.UPKEEP, work, done, self._failed))

    def _miss(self, missing: range) -> None:
        self._missing, self._lacking, self._download = missing, {}, None

    def _failed(self, error: StorageError) -> None:
        self._miss(range(0))
        self._has_job, self._due = False, self._member.core.clock + RETRY_TICKS
        self.must_look, self._unanswered = True, 1  # another member may have an intact copy
        ending = self._past.close if isinstance(error, DiskFull) else self._past.discard
        self._start(Job(Lane.UPKEEP, ending, failed=lambda _: None))


def _record_of(entry: Entry) -> Record:
    return Record(RecordKind(entry.kind), entry.index, entry.payload, term=entry.term, time_us=entry.time_us)


class BackfillSource:
    """Answers other members' ``Backfill``. After a failure it stays silent."""

    def __init__(self, past: Past, member: Member, start: Callable[[Job], None]) -> None:
        self._past, self._member, self._start = past, member, start
        self._serving: set[int] = set()
        self._served_at: dict[int, int] = {}
        self._cursors: dict[int, tuple[int, Iterator[Record]]] = {}
        """For each member that is fetching: the entry that it will ask for next, and the entries from there."""

    def is_feeding(self, member: int) -> bool:
        """Return whether a member is fetching from this one, which may have the only copy."""
        since = self._member.core.clock - self._served_at.get(member, -PATIENCE_TICKS)
        return member in self._serving or since < PATIENCE_TICKS

    def forget(self) -> None:
        """Drop the cursors, whose segments a purge is about to replace. Only a job may call this."""
        self._cursors.clear()

    def serve(self, ask: Ask | AskPast) -> None:
        """Send what is asked for, or its first part."""
        core = self._member.core

        def send(answer: PastEntries | PastBeginning | Piece | None) -> None:
            self._serving.remove(ask.sender)
            if answer is not None:
                self._served_at[ask.sender] = core.clock
                self._member.outbox.append(answer)

        if ask.sender not in self._serving and core.log.snapshot is None:
            self._serving.add(ask.sender)
            self._start(Job(Lane.UPKEEP, partial(self._answer, ask, core.log.applied), send, lambda _: send(None)))

    def _answer(self, ask: Ask | AskPast, applied: int) -> PastEntries | PastBeginning | Piece | None:
        if isinstance(ask, Ask):
            piece = self._past.read_piece(ask.part, ask.offset, PIECE_BYTES)
            return Piece(ask.to, ask.sender, ask.part, ask.offset, *piece)
        if entries := self._read(ask.sender, ask.first, min(ask.last, applied)):
            return PastEntries(ask.to, ask.sender, entries)
        oldest = self._past.offered()
        if oldest is None or oldest.position < ask.first:
            return None
        return PastBeginning(ask.to, ask.sender, snapshot_of(oldest))

    def _read(self, member: int, first: int, last: int) -> tuple[Entry, ...]:
        expected, records = self._cursors.pop(member, (0, iter(())))
        if expected != first:
            records = self._past.read(first, last)
        entries: list[Entry] = []
        size = 0
        for record in records:
            entries.append(entry_of(record))
            size += len(record.payload)
            if record.index < last and (size >= PIECE_BYTES or len(entries) == BATCH_ENTRIES):
                self._cursors[member] = record.index + 1, records
                break
        return tuple(entries)
