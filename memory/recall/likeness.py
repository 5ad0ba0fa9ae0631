"""Rank passages by an approximation of the IDF-weighted Jaccard index of their terms and those of a text."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import accumulate, pairwise
from typing import Final

import numpy as np

from memoradb.core.arrays import run_starts
from memoradb.core.columns import FloatArray, IntArray
from memoradb.core.pieces import checked

from .space import Space

LIKENESS_MIN: Final = 0.2
"""Minimum similarity. It missed 2 of 40 contradicted memories, and finds nothing for half of other texts."""
POSTINGS_MAX: Final = 2_000
"""Postings of the rarest terms from which candidates are chosen. The rarest term always counts."""


def alike(
    space: Space, texts: Sequence[list[str]], counts: Sequence[int]
) -> Iterator[tuple[list[tuple[int, float]], FloatArray]]:
    """For the distinct terms of each of a few texts, yield the most similar passages, best first, and term weights."""
    corpus, version = space.corpus, space.version
    terms, edges = [term for own in texts for term in own], list(accumulate(map(len, texts), initial=0))
    documents, tokens = corpus.documents(terms), corpus.tokens(terms)
    weights = space.rarity(documents)
    splits = [_split(documents[start:stop], start) for start, stop in pairwise(edges)]
    rare = np.concatenate([own for own, _ in splits])
    numbers, rows = corpus.containing(tokens.take(rare)) if len(rare) else (rare, rare)
    ends = numbers.searchsorted(list(accumulate((len(own) for own, _ in splits), initial=0))).tolist()
    all_pairs, rare_weights = rows.astype(np.int64) << 32 | numbers, weights.take(rare)
    for text, (_, common) in enumerate(checked(splits)):
        own, pairs = weights[edges[text] : edges[text + 1]], all_pairs[ends[text] : ends[text + 1]]
        if not len(pairs):
            yield [], own
            continue
        pairs.sort()
        starts, total = run_starts(rows := pairs >> 32), float(own.sum())
        rows, shared = rows.take(starts), np.add.reduceat(rare_weights.take(pairs & 0xFFFF_FFFF), starts)
        # Estimate a passage's total weight from its length. The exact weight finds no more contradicted memories.
        both = total + version.lengths[0].take(rows) * (total / len(own))
        best = (-shared / both).argpartition(min(counts[text], len(rows)) - 1)[: counts[text]]
        rest = dict(zip(tokens.take(common).tolist(), weights.take(common).tolist(), strict=True))
        found: list[tuple[int, float]] = []
        for place in checked(best.tolist()):
            row = rows.item(place)
            weight = sum(map(rest.__getitem__, rest.keys() & version.tokens(row).tolist()), shared.item(place))
            if (likeness := min(1.0, weight / (both.item(place) - weight))) >= LIKENESS_MIN:
                found.append((row, likeness))
        yield sorted(found, key=lambda hit: (-hit[1], hit[0])), own


def _split(documents: IntArray, first: int) -> tuple[IntArray, IntArray]:
    """Return the numbers, counted from ``first``, of the terms that choose candidates and of the other known ones."""
    order = documents.argsort(kind="stable")[len(documents) - np.count_nonzero(documents) :]
    split = max(1, documents.take(order).cumsum().searchsorted(POSTINGS_MAX).item())
    order += first
    return order[:split], order[split:]
