"""Select the passages that are worth scoring: in a large corpus, by the rarer words of a question.

Up to 1,024 passages, all matches are scored and the question's vector is compared with every memory, which is faster
than choosing. Beyond that, the nearest vectors select too, and there are at least four passages for each requested
result. A passage also counts without a matching word if the question names its speaker or asks only about its date.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import FloatArray, IntArray
from memoradb.core.numeric.array_sets import union_of
from memoradb.core.numeric.arrays import largest, run_starts
from memoradb.storage.text.scoring import Scorer, best_owners

from ..selecting.filters import Filter, passing

CANDIDATES: Final = 192
"""The number of passages chosen by their words, and the minimum chosen by their estimated score."""
POSTINGS_MIN: Final = 1_500
PASSAGES_A_POSTING: Final = 64
"""Words choose candidates, rarest first, within ``POSTINGS_MIN`` postings plus one per this many passages."""


def preselected(
    scorer: Scorer,
    k: int,
    filters: list[Filter],
    named: Iterable[IntArray],
    bonus: Callable[[IntArray], FloatArray | None],
    is_small: bool,
) -> tuple[IntArray, IntArray]:
    """Return the passages that lead by their words, and the allowed ones with the best estimates. Both ascend.

    Args:
        scorer: scores the words of the question.
        k: the number of memories that the second result must cover, if as many match.
        filters: restrict the second result only.
        named: the passages that count even without a matching word.
        bonus: returns what other components add to a ``text`` score between 0 and 1, if there are any.
        is_small: whether to return all passages that match, which in a small corpus is quicker than choosing.
    """
    slots, budget = scorer.corpus.version.slots, POSTINGS_MIN + scorer.corpus.size // PASSAGES_A_POSTING
    rows, most = np.zeros(0, np.int64), scorer.corpus.size if is_small else CANDIDATES
    while scorer.waiting and len(rows) < most:
        scorer.advance(budget)
        rows = scorer.rows()
    found = rows
    leading = _best(rows, scorer.sums.take(rows), most)
    count, rows = max(most, 4 * k), passing(rows, filters)
    has_parts = scorer.corpus.has_parts
    while scorer.waiting and (len(rows) < count or (has_parts and _owners(slots, rows[:: len(rows) // count]) < k)):
        scorer.advance(budget := 2 * budget)
        rows = passing(scorer.rows(), filters)
    for more in named:
        rows = union_of(rows, passing(more, filters))
    if len(rows) <= count:
        return leading, rows
    added = bonus(rows)
    if added is None and rows is found and count == most and not has_parts:
        return leading, leading
    estimates = scorer.sums.take(rows)
    estimates /= (len(leading) and largest(scorer.sums.take(leading))) or 1.0
    if added is not None:
        estimates += added
    best = _best(rows, estimates, count)
    if has_parts and _owners(slots, best) < k:  # long texts have taken the places
        best = union_of(best, rows.take(best_owners(slots, rows, estimates, count)))
    return leading, best


def _owners(slots: IntArray, rows: IntArray) -> int:
    """Count the memories of one or more ascending rows."""
    return len(run_starts(slots.take(rows)))


def _best(rows: IntArray, scores: FloatArray, count: int) -> IntArray:
    """Return the best ``count`` rows in ascending order. Ties go to the newer ones."""
    if len(rows) <= count:
        return rows
    partitioned = scores.copy()
    partitioned.partition(-count)
    is_best = scores >= (least := partitioned.item(-count))
    if surplus := np.count_nonzero(is_best) - count:
        is_best[(scores == least).nonzero()[0][:surplus]] = False
    return rows.compress(is_best)
