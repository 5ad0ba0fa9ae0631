"""A stream: the words of consecutive rows, as segments with their vocabulary.

A table has one stream of terms, and its written words in one or more.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, chain, count
from operator import attrgetter
from typing import Final, TypeAlias

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import BoolArray, ListColumn
from memoradb.core.concurrency.pieces import paced
from memoradb.core.encoding.serde import decode_column, encode_column
from memoradb.core.numeric.arrays import distinct
from memoradb.core.values import Value

from ..disk.section import ReadLater, Section
from ..merge_policy import Part
from .dictionaries import Vocabulary
from .segment import Numbers, Segment, extended, merge_policy

REWRITTEN_SIZE_MAX: Final = 1 << 18
"""Size up to which a segment that drops rows takes in its neighbours. Its files then have about 4 MB."""
WORD_BYTES: Final = 12
"""Estimated size of a word in a file."""

Rewrite: TypeAlias = Callable[[tuple[Segment, ...]], Segment]
"""Joins consecutive segments without their dropped rows."""

_FIRST: Final = attrgetter("first")


class Stream(ReadLater):
    """Supports one writer and concurrent readers: the writer replaces ``segments`` as a whole."""

    def __init__(self, fields: int, vocabulary: Vocabulary | None = None, segments: Iterable[Segment] = ()) -> None:
        self.fields, self.segments = fields, tuple(segments)
        self.vocabulary = Vocabulary() if vocabulary is None else vocabulary
        self._unread: list[Section] = []
        """The sections of a ``deferred`` stream."""

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes of what is loaded."""
        loaded = vars(self)
        parts = (loaded.get("vocabulary"), *loaded.get("segments", ()))
        return sum(part.memory_bytes for part in parts if part is not None)

    @property
    def is_loaded(self) -> bool:
        """Whether the vocabulary is in memory."""
        return "vocabulary" in vars(self)

    def below(self, stop: int) -> list[Segment]:
        """Return the segments without the rows from ``stop`` on."""
        return [segment.below(stop) for segment in self.segments if segment.first < stop]

    def has(self, row: int) -> bool:
        """Return whether a row is one of this stream's."""
        return bool(self.segments) and self.segments[0].first <= row < self.segments[-1].stop

    def tokens(self, row: int) -> Numbers:
        """Return a row's tokens."""
        segments = self.segments
        segment = segments[bisect_right(segments, row, key=_FIRST) - 1]
        row -= segment.first
        return segment.tokens[segment.starts.item(row) : segment.starts.item(row + 1)]

    def words(self, row: int) -> list[list[str]]:
        """Return the words in each field of a row."""
        words: list[list[str]] = [[] for _ in range(self.fields)]
        for token in paced(self.tokens(row).tolist()):
            words[token % self.fields].append(self.vocabulary.terms[token // self.fields])
        return words

    # --- changes

    def segment_of(self, first: int, texts: Sequence[Sequence[str]]) -> Segment:
        """Return a segment to ``append``, given the words in each field of each row from ``first`` on."""
        starts = np.array([0, *accumulate(map(len, texts))], np.int64)
        words = chain.from_iterable(map(paced, texts))
        numbers = np.fromiter(map(self.vocabulary.__getitem__, words), np.int32, starts[-1])
        return Segment.of(first, self.fields, starts, numbers)

    def append(self, segment: Segment, *further: Segment) -> None:
        """Append segments. The ``further`` ones are not merged."""
        self.segments = extended(self.segments, segment) + further

    def append_from(self, other: Stream, kept: BoolArray, rest: Callable[[], None], sorts_words: bool = False) -> None:
        """Append the rows of another stream that a mask over all rows selects, and only their words.

        New words are numbered in the order of their first use, or with ``sorts_words`` alphabetically.
        """
        for segment in other.below(len(kept)):
            if (own := kept[segment.first : segment.stop]).any():
                lengths = np.diff(segment.starts)
                words, fields = np.divmod(segment.tokens[own.repeat(lengths)], self.fields)
                if sorts_words:
                    for word in paced(sorted(map(other.vocabulary.terms.__getitem__, distinct(words).tolist()))):
                        self.vocabulary[word]  # numbers it
                words = renumbered(words, lambda word: self.vocabulary[other.vocabulary.terms[word]])
                first = self.segments[-1].stop if self.segments else 0
                self.append(Segment(first, np.concatenate(([0], lengths[own].cumsum())), words * self.fields + fields))
                rest()

    def without(self, is_dropped: BoolArray, rewrite: Rewrite) -> Stream:
        """Return the stream without the rows of a mask over all rows. Segments that have none are shared.

        A segment that loses all its rows stays, empty, because its file brings words that later segments use.
        """
        segments = self.segments
        if not segments:
            return Stream(self.fields, self.vocabulary)
        policy = replace(merge_policy(REWRITTEN_SIZE_MAX), dead_per_live=0)
        merges = {merge.start: merge for merge in policy.merges(self.parts(is_dropped))}
        first = segments[0].first - int(np.count_nonzero(is_dropped[: segments[0].first]))
        found: list[Segment] = []
        number = 0
        while number < len(segments):
            merge = merges.get(number)
            segment = segments[number] if merge is None else rewrite(segments[merge.start : merge.stop])
            found.append(segment.shifted(first - segment.first))
            first, number = found[-1].stop, number + 1 if merge is None else merge.stop
        return Stream(self.fields, self.vocabulary, found)

    def parts(self, is_dead: BoolArray) -> list[Part]:
        """Return the live and the dead size of each segment, given a mask over all rows."""
        found: list[Part] = []
        for segment in self.segments:
            rows = np.flatnonzero(is_dead[segment.first : segment.stop])
            dead = len(rows) + int((segment.starts.take(rows + 1) - segment.starts.take(rows)).sum())
            found.append(Part(segment.size - dead, dead))
        return found

    def unused_words(self) -> int:
        """Count the words of the vocabulary that no segment has."""
        segments = self.segments  # read first, so that the vocabulary has all their words
        is_used = np.zeros(len(self.vocabulary.terms), np.bool_)
        for segment in segments:
            is_used[segment.inverted().keys // self.fields] = True
        return len(is_used) - int(np.count_nonzero(is_used))

    def unsaved_bytes(self, has_tokens: bool) -> int:
        """Estimate the size of the segments and words that have no file."""
        segments = self.segments if self.is_loaded else ()
        size = sum(segment.file_bytes(has_tokens) for segment in segments if segment.section is None)
        if not size:
            return 0
        saved = sum(s.section.metadata["terms"] - s.first_word for s in segments if s.section is not None)
        return size + WORD_BYTES * (len(self.vocabulary) - saved)

    # --- checkpoints

    def dump(
        self, prefix: str, stop: int, further_arrays: Callable[[Segment], Mapping[str, Numbers]]
    ) -> Iterator[Section]:
        """Yield a section per segment below the row ``stop``, with its postings and the words first used in it."""
        segments = self.below(stop)
        saved = [s.section if s.section and s.section.name.rpartition("-")[0] == prefix else None for s in segments]
        taken = {section.name for section in saved if section is not None}
        free = (name for name in map(f"{prefix}-{{}}".format, count()) if name not in taken)
        known = 0
        for number, (segment, section) in enumerate(zip(segments, saved, strict=True)):
            if section is None or segment.first_word != known:
                top = max(known, int(segment.inverted().keys.max(initial=-1)) // self.fields + 1)
                if number + 1 < len(segments) and saved[number + 1] is not None:
                    top = max(top, segments[number + 1].first_word)  # so that the next one keeps its file
                arrays = {"terms": encoded(self.vocabulary.terms[known:top]), **segment.arrays()}
                metadata = {"first": segment.first, "stop": segment.stop, "terms": top}
                section = Section(next(free), {**further_arrays(segment), **arrays}, metadata)
            known = section.metadata["terms"]
            yield section

    def installed(self, sections: Sequence[Section], first: int) -> None:
        """Map the segments that are unchanged since ``dump`` from their files. Writer only."""
        if self._unread:
            self._unread[:] = sections  # the former files must not stay mapped
        written = {(segment.first, segment.stop): segment for segment in _mapped(sections, first)}
        self.segments = tuple(written.get((old.first, old.stop), old) for old in self.segments)

    @staticmethod
    def loaded(fields: int, sections: Sequence[Section], first: int) -> Stream:
        """Return the stream whose ``dump`` gave these sections, and which begins with the row ``first``."""
        return Stream(fields, _vocabulary_in(sections), _mapped(sections, first))

    @staticmethod
    def deferred(fields: int, sections: Sequence[Section], first: int) -> Stream:
        """Return a stream that is ``loaded`` on first use, and takes no more rows."""
        stream = Stream(fields)
        unread = stream._unread = list(sections)
        stream.read_later(vocabulary=lambda: _vocabulary_in(unread), segments=lambda: tuple(_mapped(unread, first)))
        return stream


def first_rows(sections: Sequence[Section], first: int = 0) -> list[int]:
    """Return the row with which each of consecutive sections begins, and then the row after the last."""
    return list(accumulate((s.metadata["stop"] - s.metadata["first"] for s in sections), initial=first))


def _mapped(sections: Sequence[Section], first: int) -> Iterator[Segment]:
    first_words = [0, *(section.metadata["terms"] for section in sections)]
    return map(Segment.mapped, sections, first_rows(sections, first), first_words)


def _vocabulary_in(sections: Sequence[Section]) -> Vocabulary:
    return Vocabulary([word for section in sections for word in decoded(section.arrays["terms"])])


def renumbered(numbers: Numbers, new_number: Callable[[int], int]) -> Numbers:
    """Replace each number. ``new_number`` is called once for each distinct one, in the order of first use."""
    used, first_uses = np.unique(numbers, return_index=True)
    used = used[first_uses.argsort()]
    new = np.zeros(used.max(initial=0) + 1, np.int32)
    new[used] = list(map(new_number, used.tolist()))
    return new.take(numbers)


def encoded(values: list[Value]) -> Numbers:
    """Return values as an array of a section."""
    return np.frombuffer(encode_column(ListColumn(values)), np.uint8)


def decoded(array: Numbers) -> list[Value]:
    """Return the values of an ``encoded`` array."""
    return decode_column(array.data).values()
