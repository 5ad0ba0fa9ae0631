"""The inverted index from words to passages."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

Postings32 = NDArray[np.int32]

_NONE: Final = np.zeros((2, 0), np.int32)


class Postings:
    """Append-only posting lists: for each word, the rows that contain it, ascending, and its frequencies.

    Readers pass a row count, so one object serves every version of an index that has only grown. A version that
    diverges from the newest keeps its additions in a new layer on top of ``below``.
    """

    def __init__(self, below: Postings | None = None, rows_below: int = 0) -> None:
        self._below = below
        self._rows_below = rows_below
        self._entries: dict[str, tuple[Postings32, int]] = {}
        """By word: a (rows, counts) array with spare capacity, and its used length. Used entries never change."""

    def add(self, first_row: int, texts: Sequence[Sequence[str]]) -> None:
        """Index the words of consecutive rows, starting at ``first_row``."""
        # Generators let other threads run between the texts.
        every = dict.fromkeys(itertools.chain.from_iterable(text for text in texts))
        numbers = {word: number for number, word in enumerate(every)}
        numbered = itertools.chain.from_iterable(map(numbers.__getitem__, text) for text in texts)
        words = np.fromiter(numbered, np.int64, sum(map(len, texts)))
        rows = np.repeat(np.arange(len(texts)), np.fromiter(map(len, texts), np.int64, len(texts)))
        keys, counts = np.unique(words * len(texts) + rows, return_counts=True)
        found = np.empty((2, len(keys)), np.int32)
        found[0] = keys % max(len(texts), 1) + first_row
        found[1] = counts
        stops = np.searchsorted(keys, np.arange(1, len(numbers) + 1) * len(texts)).tolist()
        start = 0
        entries = self._entries
        for word, stop in zip(numbers, stops, strict=True):
            known, more = entries.get(word), found[:, start:stop]
            entries[word] = (more, stop - start) if known is None else _joined(*known, more)
            start = stop

    def find(self, word: str, count: int) -> Postings32:
        """Return the rows below ``count`` that contain the word, and its frequencies, in shape (2, found)."""
        array, size = self._entries.get(word, (_NONE, 0))
        found = array[:, :size]
        if size and found[0, -1] >= count:
            found = found[:, : np.searchsorted(found[0], count)]
        if self._below is None:
            return found
        older = self._below.find(word, min(count, self._rows_below))
        return np.concatenate((older, found), axis=1) if found.shape[1] else older


def _joined(array: Postings32, size: int, more: Postings32) -> tuple[Postings32, int]:
    """Append to a posting list, growing its array if necessary."""
    total = size + more.shape[1]
    if total > array.shape[1]:
        larger = np.empty((2, total + max(4, total // 2)), np.int32)
        larger[:, :size] = array[:, :size]
        array = larger
    array[:, size:total] = more
    return array, total
