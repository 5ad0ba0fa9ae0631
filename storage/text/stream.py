"""A stream: the words of consecutive rows, as segments with their vocabulary.

A table has one stream of terms, and its written words in one or more.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, chain
from operator import attrgetter
from typing import Final

import numpy as np

from memoradb.core.arrays import distinct
from memoradb.core.columns import BoolArray, ListColumn
from memoradb.core.pieces import paced
from memoradb.core.serde import decode_column, encode_column
from memoradb.core.values import Value

from ..disk.section import ReadLater, Section
from .dictionaries import Vocabulary
from .segment import Numbers, Segment, extended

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
        fields = self.fields
        starts = np.array([0, *accumulate(map(len, texts))], np.int64)
        words = chain.from_iterable(map(paced, texts))
        tokens = np.fromiter(map(self.vocabulary.__getitem__, words), np.int32, starts[-1])
        if fields > 1:
            tokens = tokens * fields + np.repeat(np.arange(len(texts), dtype=np.int32) % fields, np.diff(starts))
        return Segment(first, starts[::fields].copy(), tokens)

    def append(self, segment: Segment, *further: Segment) -> None:
        """Append segments. The ``further`` ones are not merged."""
        self.segments = extended(self.segments, segment) + further

    def append_from(self, other: Stream, kept: BoolArray, sorts_words: bool = False) -> None:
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

    # --- checkpoints

    def dump(
        self, prefix: str, stop: int, further_arrays: Callable[[Segment], Mapping[str, Numbers]]
    ) -> Iterator[Section]:
        """Yield a section per segment below the row ``stop``, with its postings and the words first used in it."""
        known = 0
        for number, segment in enumerate(self.below(stop)):
            section, name = segment.section, f"{prefix}-{number}"
            if section is None or section.name != name:
                top = max(known, int(segment.inverted().keys.max(initial=-1)) // self.fields + 1)
                arrays = {"terms": encoded(self.vocabulary.terms[known:top]), **segment.arrays()}
                metadata = {"first": segment.first, "stop": segment.stop, "terms": top}
                section = Section(name, {**further_arrays(segment), **arrays}, metadata)
            known = section.metadata["terms"]
            yield section

    def installed(self, sections: Sequence[Section]) -> None:
        """Map the segments that are unchanged since ``dump`` from their files. Writer only."""
        if self._unread:
            self._unread[:] = sections  # the former files must not stay mapped
        written = {(section.metadata["first"], section.metadata["stop"]): section for section in sections}
        self.segments = tuple(
            Segment.mapped(section) if (section := written.get((old.first, old.stop))) else old for old in self.segments
        )

    @staticmethod
    def loaded(fields: int, sections: Sequence[Section]) -> Stream:
        """Return the stream whose ``dump`` gave these sections."""
        return Stream(fields, _vocabulary_in(sections), map(Segment.mapped, sections))

    @staticmethod
    def deferred(fields: int, sections: Sequence[Section]) -> Stream:
        """Return a stream that is ``loaded`` on first use, and takes no more rows."""
        stream = Stream(fields)
        unread = stream._unread = list(sections)
        stream.read_later(
            vocabulary=lambda: _vocabulary_in(unread), segments=lambda: tuple(map(Segment.mapped, unread))
        )
        return stream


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
