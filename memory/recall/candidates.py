"""Choose the passages that are worth ranking, from the rarer words of a question and the components that are cheap."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import numpy as np

from memoradb.core.array_sets import union_of
from memoradb.core.arrays import distinct
from memoradb.core.columns import FloatArray, IntArray
from memoradb.storage.text.scoring import Scorer, best_owners, highest

from .filters import Filter, passing

CANDIDATES: Final = 192
"""The number of passages chosen by their words, and the minimum chosen by their estimated score."""
POSTINGS_MIN: Final = 1_500
PASSAGES_A_POSTING: Final = 64
"""Words choose candidates, rarest first, within ``POSTINGS_MIN`` postings plus one per this many passages."""


def candidates(
    scorer: Scorer, k: int, filters: list[Filter], named: list[IntArray], bonus: Callable[[IntArray], FloatArray] | None
) -> tuple[IntArray, IntArray]:
    """Return the passages that lead by their words, and the allowed ones with the best estimates. Both ascend.

    Args:
        scorer: scores the words of the question.
        k: the number of memories that the second result must cover, if as many match.
        filters: restrict the second result only.
        named: passages that count even without a matching word.
        bonus: returns what other components add to a ``text`` score between 0 and 1. None if they add nothing.
    """
    slots, budget = scorer.corpus.version.slots, POSTINGS_MIN + scorer.corpus.size // PASSAGES_A_POSTING
    rows = np.zeros(0, np.int64)
    while scorer.waiting and len(rows) < CANDIDATES:
        scorer.advance(budget)
        rows = scorer.rows()
    leading = _best(rows, scorer.sums.take(rows), CANDIDATES)
    if bonus is None and not filters and 4 * k <= CANDIDATES == len(leading):  # the estimates would choose the same
        if min(_owners(slots, leading), _owners(slots, rows[:: len(rows) // CANDIDATES])) >= k:
            return leading, leading
    bonus = bonus or (lambda rows: np.zeros(len(rows)))
    # Named passages differ mostly by their session, which the estimate lacks.
    count, rows = max(CANDIDATES * (3 if named else 1), 4 * k), passing(rows, filters)
    while scorer.waiting and (len(rows) < count or _owners(slots, rows[:: len(rows) // count]) < k):
        scorer.advance(budget := 2 * budget)
        rows = passing(scorer.rows(), filters)
    for more in named:
        allowed = passing(more, filters)
        rows = distinct(np.concatenate((rows, _covering(slots, allowed, bonus(allowed), count, k))))
    estimates = scorer.sums.take(rows) / (scorer.sums.take(leading).max(initial=0.0) or 1.0) + bonus(rows)
    return leading, _covering(slots, rows, estimates, count, k)


def _owners(slots: IntArray, rows: IntArray) -> int:
    """Count the memories of one or more ascending rows."""
    owners = slots.take(rows)
    return 1 + int(np.count_nonzero(owners[1:] != owners[:-1]))


def _covering(slots: IntArray, rows: IntArray, scores: FloatArray, count: int, k: int) -> IntArray:
    """Return the best ``count`` rows, and more if long texts leave fewer than ``k`` memories among them."""
    best = _best(rows, scores, count)
    if len(best) == len(rows) or _owners(slots, best) >= k:
        return best
    return union_of(best, rows.take(best_owners(slots, rows, scores, count)))


def _best(rows: IntArray, scores: FloatArray, count: int) -> IntArray:
    """Return the best ``count`` rows in ascending order. Ties go to the newer ones."""
    if len(rows) <= count:
        return rows
    if scores.item(-count) == scores.item(-1) and scores[-count:].min() >= scores[:-count].max():
        return rows[-count:]  # common among the passages of a speaker or a recent date
    places = highest(scores, count)
    if len(places) > count:
        scores = scores.take(places)
        is_kept = scores > scores.min()
        is_kept[(~is_kept).nonzero()[0][len(places) - count :]] = True
        places = places.compress(is_kept)
    return rows.take(places)
