"""The letters of a vocabulary as arrays, over which patterns and fuzzy words run without a Python call per word."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import paced
from memoradb.core.ram.footprint import array_bytes
from memoradb.core.scalars.allocation import require

from .segment import Numbers

BLOCK_WORDS: Final = 1 << 16
BLOCK_LETTERS: Final = 1 << 19
"""Limits on a block, which is built and searched between two cancellation checks."""


class Letters:
    """A block of the words numbered from ``first`` on. Its arrays by word are ordered by length."""

    def __init__(self, first: int, words: Sequence[str]) -> None:
        """Take as many of ``words`` as fit."""
        lengths = np.fromiter(map(len, words), np.int32, len(words))
        lengths = lengths[: max(1, lengths.cumsum().searchsorted(BLOCK_LETTERS))]
        self.first, self.stop = first, first + len(lengths)
        require(16 * int(lengths.sum()))
        codes = _codes("".join(words[: len(lengths)]) + "\0")  # an empty last word has a start too
        order, starts = lengths.argsort(kind="stable"), lengths.cumsum() - lengths
        self.codes = codes.astype(np.min_scalar_type(codes.max()))
        self.numbers, self.starts, self.lengths = first + order, starts.take(order), lengths.take(order)
        self.sets = np.bitwise_or.reduceat(_bits(codes), starts).take(order) * (self.lengths > 0)
        """The set of each word's letters, as bits that several letters may share."""
        self.memory_bytes = array_bytes(self.codes, self.numbers, self.starts, self.lengths, self.sets)

    def resembling(self, length: int, letters: np.uint64, edits: int) -> IntArray:
        """Return the places of the words that may be near one. An edit adds at most one letter, and removes one."""
        start, stop = self.lengths.searchsorted(np.array((length - edits, length + edits + 1), np.int32))
        places = start + np.flatnonzero(_has_at_most(self.sets[start:stop] & ~letters, edits))
        return places.compress(_has_at_most(letters & ~self.sets.take(places), edits))


def extended(blocks: Sequence[Letters], words: Sequence[str], count: int) -> tuple[Letters, ...]:
    """Return blocks that cover more of the first ``count`` words. Small blocks at the end are merged."""
    check_cancelled()
    kept, first = list(blocks), blocks[-1].stop if blocks else 0
    new = Letters(first, words[first : min(count, first + BLOCK_WORDS)])
    size = len(new.codes)
    while kept and len(kept[-1].codes) <= min(2 * size, BLOCK_LETTERS - size):
        size += len(kept[-1].codes)
        first = kept.pop().first
    return *kept, (new if first == new.first else Letters(first, words[first : new.stop]))


def edits_within(word: str, edits_max: int, blocks: Sequence[Letters]) -> Iterator[tuple[int, int]]:
    """Yield the number of each word that is at most ``edits_max`` edits from ``word``, with its edits."""
    codes, offsets = _codes(word), np.arange(len(word) + edits_max)[:, None]
    letters = np.bitwise_or.reduce(_bits(codes))
    for block in blocks:
        check_cancelled()
        if len(places := block.resembling(len(word), letters, edits_max)):
            others = block.codes.take(block.starts.take(places) + offsets, mode="clip")
            edits = _edits(codes, others)[block.lengths.take(places), np.arange(len(places))]
            is_near = edits <= edits_max
            yield from zip(paced(block.numbers[places[is_near]].tolist()), edits[is_near].tolist(), strict=True)


def _edits(word: Numbers, others: Numbers) -> Numbers:
    """Return the optimal string alignment distance from a word to each prefix of the words in some columns."""
    differs = others != word[:, None, None]
    steps = np.arange(len(others) + 1, dtype=np.int16)[:, None]
    earlier = last = steps.repeat(others.shape[1], axis=1)
    for i in range(len(word)):
        row = last + 1
        np.minimum(row[1:], last[:-1] + differs[i], out=row[1:])
        if i:  # a swap, and a substitution for each of its letters that differs
            np.minimum(row[2:], earlier[:-2] + 1 + differs[i, :-1] + differs[i - 1, 1:], out=row[2:])
        earlier, last = last, np.minimum.accumulate(row - steps) + steps
    return last


def _codes(text: str) -> Numbers:
    return np.frombuffer(text.encode("utf-32-le", "surrogatepass"), "<u4")


def _bits(codes: Numbers) -> Numbers:
    """Return a bit for each letter, and none for NUL. The modulus keeps digits and small Latin letters apart."""
    return (codes > 0).astype(np.uint64) << codes % 39


def _has_at_most(sets: Numbers, bits: int) -> BoolArray:
    for _ in range(bits):
        sets &= sets - np.uint64(1)
    return sets == 0
