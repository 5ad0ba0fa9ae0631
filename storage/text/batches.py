"""Index many texts at once.

Each text is cut once, into chunks. Each distinct chunk is analysed once, and NumPy gathers the numbers of its terms and
written words for all its occurrences. The result equals that of ``Settings.analysed``, which is faster for a few texts.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, count, islice
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import IntArray, ragged_positions
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked, slices
from memoradb.core.values import Value

from .dictionaries import Vocabulary
from .segment import Numbers, Segment
from .settings import Analysed, Settings
from .table import APPENDED_SIZE, Row, Table
from .tokens import PIECE, pieces

BATCH_CHARACTERS: Final = 1 << 14
"""The characters from which texts are indexed as a batch."""
CHARACTERS_A_TERM: Final = 6
"""Estimates the terms of an ASCII text, for the size of a step. Any other text may have one for each character."""
KEPT_NUMBERS_MAX: Final = 1 << 19
"""The numbers of terms and words above which a batch forgets its chunks."""
CHUNKS_A_CHECK: Final = 256
"""New chunks that are analysed between cancellation checks."""

Elements: TypeAlias = Iterable[tuple[int, Sequence[Value]]]
"""The slot and the values of each element."""
Chunk: TypeAlias = str | tuple[str, ...]
"""Some words of a text, or the variants that it has as a whole."""


def is_batch(settings: Settings, texts: Iterable[str | None]) -> bool:
    """Return whether ``extend_by_batch`` can index these texts, and is faster."""
    return settings.spelling.splits and sum(map(len, filter(None, texts))) >= BATCH_CHARACTERS


def extend_by_batch(table: Table, settings: Settings, elements: Elements, position: int) -> None:
    """Append the rows of some elements to a table."""

    def unanalysed(text: str) -> Analysed:
        """Leave each passage as it is, in the place of its terms."""
        return [(start, stop, [text[start:stop]], []) for start, stop in settings.passages(text)]

    table.own_dictionaries()
    chunks = _Chunks(settings, table)
    rows = (row for slot, values in elements for row in settings.rows(slot, values, position, unanalysed))
    for step in _steps(rows):
        if chunks.size > KEPT_NUMBERS_MAX:
            chunks = _Chunks(settings, table)
        terms, words = chunks.numbered([field[0] if field else "" for row in step for field in row.terms])
        lengths = np.diff(terms[0]).reshape(-1, table.fields).T
        of_terms, of_words = (Segment.of(table.count, table.fields, *lists) for lists in (terms, words))
        table.append(step, of_terms, of_words, lengths)


def _steps(rows: Iterable[Row]) -> Iterator[list[Row]]:
    """Group unanalysed rows into steps of about ``APPENDED_SIZE`` terms."""
    step, size = list[Row](), 0
    for row in rows:
        step.append(row)
        for text in chain.from_iterable(row.terms):
            size += 1 + (len(text) // CHARACTERS_A_TERM if text.isascii() else len(text))
        if size >= APPENDED_SIZE:
            yield step
            step, size = [], 0
    if step:
        yield step


class _Lists:
    """For each distinct chunk, the numbers of some of its words in a vocabulary."""

    def __init__(self, vocabulary: Vocabulary) -> None:
        self._vocabulary = vocabulary
        self._offsets, self.numbers = np.zeros(1, np.int64), np.zeros(0, np.int32)
        self._new_lengths: list[int] = []
        self._new_numbers: list[int] = []

    def add(self, lists: Sequence[Sequence[str]]) -> None:
        """Append the words of the next chunks."""
        self._new_lengths += map(len, lists)
        words = list(chain.from_iterable(lists))
        self._vocabulary.add_all(words)
        self._new_numbers += map(self._vocabulary.__getitem__, words)

    def gathered(self, chunks: IntArray, bounds: IntArray) -> tuple[IntArray, Numbers]:
        """Given the chunks of some texts and where each text starts, return such starts and the numbers."""
        check_cancelled()
        self._offsets = np.append(self._offsets, len(self.numbers) + np.cumsum(self._new_lengths, dtype=np.int64))
        self.numbers = np.append(self.numbers, np.array(self._new_numbers, np.int32))
        self._new_lengths, self._new_numbers = [], []
        if not len(self.numbers):
            return np.zeros_like(bounds), self.numbers
        offsets, places = ragged_positions(self._offsets, chunks)
        return offsets.take(bounds), self.numbers.take(places)


class _Chunks:
    """The distinct chunks of a batch, numbered in the order of their first use."""

    def __init__(self, settings: Settings, table: Table) -> None:
        self._analyzer, self._spelling = settings.analyze, settings.spelling
        self._numbers = defaultdict[Chunk, int](count().__next__)
        self._terms, self._variants = _Lists(table.terms.vocabulary), _Lists(table.terms.vocabulary)
        self._words = _Lists(table.written.newest.vocabulary)

    @property
    def size(self) -> int:
        """The number of terms and words that are kept."""
        return len(self._numbers) + sum(len(lists.numbers) for lists in (self._terms, self._variants, self._words))

    def numbered(self, texts: list[str]) -> tuple[tuple[IntArray, Numbers], tuple[IntArray, Numbers]]:
        """Return where each text's terms start, and their numbers. Then return the same for the written words."""
        known = len(self._numbers)
        chunks, bounds = self._cut(texts)
        for new in slices(list(islice(self._numbers, known, None)), CHUNKS_A_CHECK):
            self._analyse(new)
        starts, terms = self._terms.gathered(chunks, bounds)
        variant_starts, variants = self._variants.gathered(chunks, bounds)
        if len(variants):  # those of a text follow all its terms
            terms = np.insert(terms, starts[1:].repeat(np.diff(variant_starts)), variants)
        return (starts + variant_starts, terms), self._words.gathered(chunks, bounds)

    def _cut(self, texts: list[str]) -> tuple[IntArray, IntArray]:
        """Return the numbers of the chunks of all texts, and where those of each text start."""
        found, bounds = list[int](), [0]
        for text in checked(texts):
            for piece in (text,) if len(text) <= PIECE else pieces(text):
                chunks = self._spelling.chunks(piece)
                found += map(self._numbers.__getitem__, chunks)
                if variants := self._analyzer.variants_of_text(piece, chunks):
                    found.append(self._numbers[tuple(variants)])
            bounds.append(len(found))
        return np.fromiter(found, np.int64, len(found)), np.array(bounds)

    def _analyse(self, chunks: list[Chunk]) -> None:
        of_chunk, written = self._analyzer.of_chunk, self._spelling.cache
        analysed = [of_chunk(chunk) if type(chunk) is str else ((), chunk) for chunk in chunks]
        terms, variants = zip(*analysed, strict=True)
        self._terms.add(terms)
        self._variants.add(variants)
        self._words.add([written[chunk] if type(chunk) is str else () for chunk in chunks])
