"""Rank passages by an approximation of the IDF-weighted Jaccard index of their terms and those of a text."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate
from typing import Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import FloatArray, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import run_starts

from ..selecting.corpus import Corpus

LIKENESS_MIN: Final = 0.2
"""Minimum similarity. It finds nothing for half of unrelated texts."""
SHORT_TERMS: Final = 8
"""Texts of up to this many terms need half of it, since an update often shares one word with what it outdates."""
POSTINGS_MAX: Final = 2_000
"""Postings of the rarest terms from which candidates are chosen. The rarest term always counts."""
CELLS_A_POSTING: Final = 8
"""Up to this many passages for each posting, adding into an array of all is faster than sorting the postings."""


class Candidates(NamedTuple):
    """The passages that have the most of a text's rare terms, in no order."""

    rows: IntArray
    shared: FloatArray
    """The weight of the rare terms that each has."""
    both: FloatArray
    """The estimated weight of its terms and the text's together."""
    weights: FloatArray
    """The weight of each term of the text."""
    common: Iterable[tuple[int, float]]
    """The token and the weight of each term that is not rare."""


def alike(
    corpus: Corpus, texts: Sequence[list[str]], counts: Sequence[int]
) -> Iterator[tuple[list[tuple[int, float]], FloatArray]]:
    """For the distinct terms of each of a few texts, yield the most similar passages, best first, and term weights."""
    for rows, shared, both, own, common in candidates_for(corpus, texts, counts):
        rest = dict(common)
        least = LIKENESS_MIN / 2 if len(own) <= SHORT_TERMS else LIKENESS_MIN
        among, most, found = set(rest).intersection, sum(rest.values()), list[tuple[int, float]]()
        for row, of_rare, of_both in zip(checked(rows.tolist()), shared.tolist(), both.tolist(), strict=True):
            if (of_rare + most) * (1 + least) < least * of_both:
                continue
            weight = sum(map(rest.__getitem__, among(corpus.version.tokens(row).tolist())), of_rare)
            if (likeness := weight / (of_both - weight)) >= least:
                found.append((row, min(1.0, likeness)))
        yield sorted(found, key=lambda hit: (-hit[1], hit[0])), own


def candidates_for(corpus: Corpus, texts: Sequence[list[str]], counts: Sequence[int]) -> Iterator[Candidates]:
    """For the distinct terms of each of a few texts, yield up to its count of candidates."""
    index, version = corpus.index, corpus.version
    terms = [term for own in texts for term in own]
    bounds = index.bounds(tokens := index.tokens(terms))
    weights = corpus.rarity(documents := index.documents(terms, bounds))
    frequencies, numbers, each = documents.tolist(), tokens.tolist(), bounds.transpose(1, 0, 2).tolist()
    stop = 0
    for own, count in zip(texts, counts, strict=True):
        check_cancelled()
        start, stop = stop, stop + len(own)
        rare, common = _split(range(start, stop), frequencies)
        if not rare:
            yield Candidates(np.zeros(0, np.int64), weights[:0], weights[:0], weights[start:stop], ())
            continue
        found = index.rows_within([each[term] for term in rare])
        rows, shared = _summed(found, [frequencies[term] for term in rare], weights.take(rare), version.count)
        # Estimate a passage's total weight from its length. The exact weight finds no more contradicted memories.
        # Being shorter than the text is no merit.
        total = np.add.reduce(weights[start:stop]).item()
        both = np.maximum(version.lengths[0].take(rows), len(own)).astype(np.float64)
        both *= total / len(own)
        both += total
        best = (-shared / both).argpartition(min(count, len(shared)) - 1)[:count]
        others = [(numbers[term], weights.item(term)) for term in common]
        yield Candidates(rows.take(best), shared.take(best), both.take(best), weights[start:stop], others)


def _summed(rows: IntArray, counts: list[int], weights: FloatArray, size: int) -> tuple[IntArray, FloatArray]:
    """Given so many rows below ``size`` for one term after the other, return each row and the weight of its terms."""
    if size <= CELLS_A_POSTING * len(rows):
        sums = np.bincount(rows, weights.repeat(counts)).astype(np.float64, copy=False)
        found = (sums > 0).nonzero()[0]
        return found, sums.take(found)
    bits = len(weights).bit_length()
    width = np.int32 if size << bits < 1 << 31 else np.int64  # narrow numbers sort twice as fast
    pairs = rows.astype(width) << bits | np.arange(len(counts), dtype=width).repeat(counts)
    pairs.sort()
    starts = run_starts(ordered := pairs >> bits)
    return ordered.take(starts).astype(np.int64), np.add.reduceat(weights.take(pairs & (1 << bits) - 1), starts)


def _split(terms: range, documents: list[int]) -> tuple[list[int], list[int]]:
    """Divide term numbers into those that choose candidates and the other known ones, each rarest first."""
    frequency = documents.__getitem__
    order = sorted(filter(frequency, terms), key=frequency)
    split = max(1, bisect_left(list(accumulate(map(frequency, order))), POSTINGS_MAX))
    return order[:split], order[split:]
