"""The words of a table's rows as they were written, which prefixes, wildcards and fuzzy words match.

They are kept apart from the terms, so they change no statistic, and a plain search never reads them.

Checkpoints before format 6 lack them. A *backfill* then reads them from the texts in the graph, in short steps. The
index builder takes these steps, and so does a search that needs the words sooner or in a store without a builder.

Large streams are read, and so verified, long after the terms. If they are damaged, a backfill replaces them too.

Verifying those streams at once would slow the first search by an eighth.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import BoolArray
from memoradb.core.concurrency.locks import SectionLock

from ..disk.derived import verified
from ..disk.section import Section
from .segment import Segment
from .stream import Rewrite, Stream, first_rows

if TYPE_CHECKING:
    from .table import Version

STEP_TERMS: Final = 1 << 13
STEP_ROWS: Final = 512
"""Limits on a step of a backfill, so that it takes a few milliseconds."""
CONTINUED_WORDS_MAX: Final = 1 << 15
"""Distinct words up to which opening loads the newest stream to continue it, in about 10 ms. Beyond, it begins one."""

Read: TypeAlias = Callable[[Iterable[int]], Iterator[list[list[str]]]]
"""Yields the written words in each field of some rows that are alive in the caller's state."""


class WrittenWords:
    """The streams of consecutive ranges of rows. The first ``lacking`` rows need a backfill, into the first stream."""

    def __init__(self, fields: int, lacking: int = 0) -> None:
        self._fields, self._lacking = fields, lacking
        self.streams = [Stream(fields), Stream(fields)] if lacking else [Stream(fields)]
        self._borrowed: list[tuple[Stream, int]] = []
        """The streams of the table that this one was forked from, each with the row at which they part."""
        self._filled = 0
        """The number of rows that the backfill has passed."""
        self._skipped = np.zeros(lacking, np.bool_)
        """The rows that were dead when the backfill passed them, so that it could not read their texts."""
        self._filling = SectionLock()
        self._unverified: Sequence[Section] = ()
        """The unread sections of the streams before the newest, including the borrowed ones."""
        self._newest_first = 0
        """The row with which the newest stream begins, if there are such sections."""

    @property
    def newest(self) -> Stream:
        """The stream that the writer appends to."""
        return self.streams[-1]

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        return self._skipped.nbytes + sum(stream.memory_bytes for stream in self.streams)

    @property
    def is_lacking(self) -> bool:
        """Whether the backfill is unfinished."""
        return self._filled < self._lacking

    def is_complete(self, version: Version) -> bool:
        """Return whether the streams have the words of all rows that are alive in a state or born later."""
        self.verify()
        return self._is_filled(version)

    def _is_filled(self, version: Version) -> bool:
        return not self.is_lacking and not (self._lacking and self._missed(version).any())

    def verify(self) -> None:
        """Verify the unread streams, before anything reads them. If one is damaged, leave their rows to a backfill."""
        if not self._unverified:
            return
        with self._filling:
            if not all(map(verified, self._unverified)):
                self._skipped = np.zeros(self._newest_first, np.bool_)
                self.streams = [Stream(self._fields), self.newest]
                self._borrowed = []
                self._lacking = self._newest_first
            self._unverified = ()

    def words(self, row: int) -> list[list[str]]:
        """Return the words in each field of a row; none if they are lacking."""
        self.verify()
        for stream, stop in self._bounded(row + 1):
            if row < stop and stream.has(row):
                return stream.words(row)
        return [[] for _ in range(self._fields)]

    def searched(self, version: Version, read: Read) -> list[tuple[Stream, int]]:
        """Return streams that have the words of a state's live rows, each with the row at which to stop reading it."""
        self.verify()
        while self._filled < min(self._lacking, version.count):
            self.advance(version, read)
        found = self._bounded(version.count)
        if self._lacking:  # a state from before the backfill may still have rows that it skipped
            own, missed, first = Stream(self._fields), self._missed(version)[: version.count], 0
            while missed[first:].any():
                own.append(segment := _step(own, version, first, missed, read))
                first = segment.stop
            found.append((own, version.count))
        return found

    def advance(self, version: Version, read: Read) -> None:
        """Take a step of the backfill. If threads race, the first result counts, so that none waits for another."""
        stream, first, alive = self.streams[0], self._filled, version.alive()[: self._lacking]
        if first < len(alive):
            segment = _step(stream, version, first, alive, read)
            with self._filling:
                if self._filled == first:
                    stream.append(segment)
                    self._skipped[first : segment.stop] = ~alive[first : segment.stop]
                    self._filled = segment.stop

    def without(self, is_dropped: BoolArray, rewrite: Rewrite) -> WrittenWords:
        """Return the complete words without some rows; see ``Stream.without``. Not for a fork."""
        copy = WrittenWords(self._fields)
        copy.streams = [stream.without(is_dropped, rewrite) for stream in self.streams]
        return copy

    def forked(self, version: Version) -> WrittenWords:
        """Return the words of a state, to which a private table can append. Nothing is copied."""
        unverified = self._unverified  # first, so that the fork too finds what another thread is about to find
        if not self._is_filled(version):
            return WrittenWords(self._fields, lacking=version.count)
        fork = WrittenWords(self._fields)
        fork._borrowed = self._bounded(version.count)
        fork._unverified = unverified
        fork._newest_first = version.count
        return fork

    def load(self, streams: Sequence[Sequence[Section]]) -> None:
        """Take the streams of a checkpoint. Only a search for a pattern waits for large ones to be read."""
        *earlier, newest = streams
        if newest and newest[-1].metadata["terms"] > CONTINUED_WORDS_MAX:
            earlier, newest = streams, ()
        first, self.streams = 0, []
        for sections in earlier:
            self.streams.append(Stream.deferred(self._fields, sections, first))
            first = first_rows(sections, first)[-1]
        self.streams.append(Stream.loaded(self._fields, newest, first))
        for section in newest:
            section.verify_padding()
        self._unverified = list(chain(*earlier))
        self._newest_first = first

    def installed(self, streams: Sequence[Sequence[Section]]) -> None:
        """Map the segments that are unchanged since these sections were made. Writer only."""
        first = 0
        for stream, sections in zip(self.streams, streams, strict=False):
            stream.installed(sections, first)
            first = first_rows(sections, first)[-1]

    def _bounded(self, stop: int) -> list[tuple[Stream, int]]:
        return [*self._borrowed, *((stream, stop) for stream in self.streams)]

    def _missed(self, version: Version) -> BoolArray:
        """Return a mask of the skipped rows that are not yet dead in a state."""
        missed = self._skipped.copy()
        missed[version.dead.compress(version.dead < len(missed))] = False
        return missed


def _step(stream: Stream, version: Version, first: int, wanted: BoolArray, read: Read) -> Segment:
    """Return a segment of some rows from ``first`` on, with the words of those that a mask selects."""
    sizes = np.sum([lengths[first : first + STEP_ROWS] for lengths in version.lengths], axis=0).cumsum()
    wanted = wanted[first : first + max(1, sizes.searchsorted(STEP_TERMS))]
    found = read((first + np.flatnonzero(wanted)).tolist())
    texts: list[Sequence[str]] = []
    for is_wanted in wanted.tolist():
        texts += next(found) if is_wanted else [()] * stream.fields
    return stream.segment_of(first, texts)
