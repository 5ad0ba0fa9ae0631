"""Lexical scoring: BM25 over passages, propagated to their neighbours and aggregated by session."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.columns import BoolArray, FloatArray, IntArray

from .index import RecallIndex
from .postings import Postings32

K1: Final = 1.2
B: Final = 0.75
TWO_AFTER: Final = 0.3
BEFORE: Final = 0.4
AFTER: Final = 0.7
"""Fractions of a term's score credited to the passages two after, before and after the one that contains it.

Answers seldom repeat the words of the question they follow.
"""
OTHER_PASSAGES: Final = 1_000
"""Imaginary passages added to the collection size in the IDF for ``fit``, since no word is rare in a tiny store."""


class Matches(Struct, frozen=True):
    """Lexical scores of the candidate rows."""

    rows: IntArray
    """Row numbers in ascending order."""
    text: FloatArray
    """BM25 including neighbours, scaled so that the best row has 1."""
    covered: FloatArray
    """The IDF-weighted fraction of the terms found in or next to each row, 0 to 1."""


def search(index: RecallIndex, holding: Sequence[Postings32], wanted: BoolArray) -> Matches:
    """Score the passages that contain a term, and their neighbours.

    Args:
        index: the index to search.
        holding: the posting list of each term.
        wanted: mask of rows to include even without a match.
    """
    sizes = np.array([found.shape[1] for found in holding], np.int64)
    idf = np.log(1 + (index.passages - sizes + 0.5) / (sizes + 0.5))
    tells = np.log(1 + (index.passages + OTHER_PASSAGES - sizes + 0.5) / (sizes + 0.5))
    rows, frequencies = np.concatenate((_NO_WORD, *holding), axis=1)
    rows = rows.astype(np.intp)
    rarity = np.repeat(idf, sizes)
    scores = rarity * (K1 + 1) * frequencies / (frequencies + K1 * (1 - B + B * index.relative_length[rows]))
    after = index.after[rows]
    # A missing neighbour is -1, which indexes a spare last element.
    places = np.concatenate((index.after[after], index.before[rows], after, rows))
    seen = np.append(wanted, False)
    seen[places] = True
    here = np.flatnonzero(seen[:-1])
    width = len(here) + 1
    number = np.full(index.count + 1, len(here))
    number[here] = np.arange(len(here))
    at = np.tile(np.repeat(np.arange(len(sizes)) * width, sizes), 4) + number[places]
    shares = np.repeat((TWO_AFTER, BEFORE, AFTER, 1.0), len(rows))
    text, covered = np.zeros(len(sizes) * width), np.zeros(len(sizes) * width)
    np.maximum.at(text, at, shares * np.tile(scores, 4))
    covered[at] = shares * np.tile(np.repeat(tells, sizes), 4)  # the last assignment wins, and is the highest
    text, covered = (values.reshape(-1, width).sum(axis=0)[:-1] for values in (text, covered))
    return Matches(here, text / (text.max(initial=0.0) or 1.0), covered / (tells.sum() or 1.0))


_NO_WORD: Final = np.zeros((2, 0), np.int32)


def about_sessions(index: RecallIndex, matches: Matches) -> FloatArray:
    """Return for each row the mean of its session's three best text scores, divided by the best such mean."""
    of = index.column("session")[matches.rows]
    order = np.argsort(of, kind="stable")  # nearly sorted already: a session's rows are mostly adjacent
    text, session = matches.text[order], of[order]
    starts = np.flatnonzero(np.append(True, session[1:] != session[:-1]))
    group = np.repeat(np.arange(len(starts)), np.append(starts[1:], len(of)) - starts)
    sums, left = np.zeros(len(starts)), np.full(len(starts), 3)
    for _ in range(3):  # take the maximum, counting ties, then the next highest
        best = np.maximum.reduceat(text, starts)
        equal = text == best[group]
        count = np.minimum(left, np.add.reduceat(equal, starts, dtype=np.int64))
        sums += count * best
        left -= count
        text[equal] = 0.0
    means = sums / np.minimum(3, index.session_sizes[session[starts]])
    found = np.empty(len(of))
    found[order] = (means / (means.max() or 1.0))[group]
    return found
