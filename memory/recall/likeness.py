"""Rank passages by an approximation of the IDF-weighted Jaccard index of their terms and those of a text."""

from __future__ import annotations

from typing import Final

import numpy as np

from memoradb.core.arrays import run_starts
from memoradb.core.pieces import checked

from .space import Space

LIKENESS_MIN: Final = 0.2
"""Minimum similarity. It missed 2 of 40 contradicted memories, and finds nothing for half of other texts."""
POSTINGS_MAX: Final = 2_000
"""Postings of the rarest terms from which candidates are chosen. The rarest term always counts."""


def alike(space: Space, terms: list[str], count: int) -> tuple[list[tuple[int, float]], dict[str, float]]:
    """Return up to ``count`` passages with their similarity to distinct ``terms``, best first, and term weights."""
    corpus, version = space.corpus, space.version
    documents = corpus.documents(terms)
    order = documents.argsort(kind="stable")[len(terms) - np.count_nonzero(documents) :]
    if not len(order):
        return [], {}
    weights = space.rarity(documents)
    total = weights.sum()
    split = max(1, int(documents.take(order).cumsum().searchsorted(POSTINGS_MAX)))
    rare, common = order[:split], order[split:]
    numbers, rows = corpus.containing([terms[number] for number in rare.tolist()])
    pairs = np.sort(rows.astype(np.int64) << 32 | numbers)
    starts = run_starts(pairs >> 32)
    rows, shared = pairs.take(starts) >> 32, np.add.reduceat(weights.take(rare).take(pairs & 0xFFFF_FFFF), starts)
    # Estimate a passage's total weight from its length. The exact weight finds no more contradicted memories.
    both = total + version.lengths[0].take(rows) * (total / len(terms))
    best = np.argpartition(-shared / both, min(count, len(rows)) - 1)[:count]
    rest = dict(zip(corpus.tokens(terms).take(common).tolist(), weights.take(common).tolist(), strict=True))
    found: list[tuple[int, float]] = []
    for place in checked(best.tolist()):
        row = rows.item(place)
        weight = sum(map(rest.__getitem__, rest.keys() & version.tokens(row).tolist()), shared.item(place))
        if (likeness := min(1.0, weight / (both.item(place) - weight))) >= LIKENESS_MIN:
            found.append((row, likeness))
    return sorted(found, key=lambda hit: (-hit[1], hit[0])), dict(zip(terms, weights.tolist(), strict=True))
