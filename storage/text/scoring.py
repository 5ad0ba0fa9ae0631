"""Sum the scores of terms over rows, reading as few postings as possible.

A search adds up small integers that bound each row's score: from the postings of rare terms, and from the cached
``ceilings`` of common ones. Exact scores are looked up only for the rows with the highest bounds.

With neighbours, a term counts in a row by the highest of its score there and the shares of its scores nearby.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property
from math import ceil
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked, slices
from memoradb.core.numeric.arrays import run_starts

from .ceilings import LEVELS, Ceilings
from .corpus import COMMON, Corpus, Postings
from .links import Neighbourhood
from .segment import Numbers

SUMMED_POSTINGS: Final = 8_000
"""Up to this many postings, counted once per share, summing them all is faster than bounding scores."""
LOOK_UP_COST: Final = 4
"""The time to look up a term in a row, relative to that of summing a posting."""
STEP_POSTINGS: Final = 1 << 18
"""Maximum postings of several terms that are summed together."""
LOOKED_UP_CELLS: Final = 1 << 16
"""Pairs of a term and a row that are looked up between cancellation checks."""

ALONE: Final = Neighbourhood(None, (), ())


class Scorer:
    """Scores one query. ``advance`` adds terms to ``sums``, the weightiest first."""

    def __init__(self, corpus: Corpus, terms: Iterable[Postings], near: Neighbourhood) -> None:
        self.corpus, self._near = corpus, near
        self.terms = sorted([t for t in terms if t.documents and t.weight], key=lambda t: (-t.weight, t.name))
        self.are_alone = near.are_alone
        self.waiting = self.terms
        """The terms that are not in ``sums`` yet."""
        self.shares = near.shares

    @cached_property
    def sums(self) -> FloatArray:
        """Partial scores by row. The spare last entry takes those of the missing neighbour, -1."""
        return np.zeros(self.corpus.version.count + 1)

    def around(self, rows: Numbers, receiving: bool = False) -> Numbers:
        """Return ``Neighbourhood.around`` within the corpus."""
        return self._near.around(rows, self.corpus.visible, receiving)

    def advance(self, budget: int) -> None:
        """Add the next term, and further ones within ``budget`` postings."""
        count = _step_size(self.waiting, min(budget, STEP_POSTINGS))
        taken, self.waiting = self.waiting[:count], self.waiting[count:]
        self._add(taken, self.sums)

    def exact(self, rows: IntArray, around: Numbers, shares: FloatArray | None = None) -> tuple[FloatArray, FloatArray]:
        """Return the whole score of some rows, and for each of the ``terms`` the highest share by which they have it.

        ``around`` is what that method gives for the rows, or only its first line if they have no neighbours. With other
        ``shares`` than the index's, of the same shape, the sums are of no use.
        """
        summed = len(self.terms) - len(self.waiting) if shares is None else 0
        totals = self.sums.take(rows) if summed else np.zeros(len(rows))
        shares = self.shares[: len(around)] if shares is None else shares
        held, step = list[FloatArray](), 1 + LOOKED_UP_CELLS // (1 + around.size)
        for first in range(0, len(self.terms), step):
            check_cancelled()
            some = self.terms[first : first + step]
            values = self.corpus.values_at(some, around)
            held.append(_highest_share(values.astype(np.bool_).astype(np.float64), shares))
            if rest := some[max(0, summed - first) :]:
                scores = self.corpus.impacts(around, values[-len(rest) :])
                scores *= np.array([[[term.weight]] for term in rest])
                totals += np.add.reduce(_highest_share(scores, shares))
        return totals, held[0] if len(held) == 1 else np.concatenate([np.zeros((0, len(rows))), *held])

    def rows(self, least: float = 0.0, allowed: BoolArray | None = None) -> IntArray:
        """Return the rows whose sum is above ``least``, of the elements that a mask by slot allows."""
        rows = (self.sums[:-1] > least).nonzero()[0]
        return rows if allowed is None else rows.compress(allowed.take(self.corpus.version.slots.take(rows)))

    def _scored_postings(self, terms: Sequence[Postings]) -> tuple[IntArray, FloatArray]:
        """Return the corpus's rows that have each term, one term after the other, and its score in them."""
        corpus, weights = self.corpus, terms[0].weight
        rows, values = np.concatenate([term.rows for term in terms], dtype=np.intp), terms[0].values
        if len(terms) > 1:
            values = np.concatenate([term.values for term in terms])
            weights = np.array([term.weight for term in terms]).repeat([term.documents for term in terms])
        if corpus.visible is not None:
            seen = corpus.visible.take(rows)
            rows, values = rows.compress(seen), values.compress(seen)
        scores = corpus.impacts(rows, values)
        scores *= weights
        return rows, scores

    def _add(self, terms: Sequence[Postings], sums: Numbers, unit: float | None = None) -> None:
        """Add the scores of terms to ``sums``; with a ``unit``, as the next higher number of units."""
        rows, scores = self._scored_postings(terms)
        check_cancelled()
        if self.are_alone(rows):
            np.add.at(sums, rows, scores if unit is None else (scores / unit).astype(sums.dtype) + 1)
            return
        shared = scores * self.shares if unit is None else (scores / unit * self.shares).astype(sums.dtype) + 1
        receivers, start = self.around(rows, receiving=True), 0
        for term in checked(terms):
            own = slice(start, start := start + term.documents)
            cells = receivers[:, own].ravel()
            np.maximum.at(sums, cells, sums.take(cells) + shared[:, own].ravel())

    def parts(self, terms: Sequence[Postings], rows: IntArray) -> Iterator[tuple[Postings, FloatArray]]:
        """Yield each term with what it adds to the score of each row."""
        around = self.around(rows)
        for some in slices(terms, 1 + LOOKED_UP_CELLS // (1 + around.size)):
            scores = self.corpus.impacts(around, self.corpus.values_at(some, around))
            scores *= np.array([[[term.weight]] for term in some])
            yield from zip(some, _highest_share(scores, self.shares), strict=True)

    def best(
        self, k: int, allowed: BoolArray | None, ceilings: Callable[[Neighbourhood], tuple[Ceilings, IntArray]]
    ) -> tuple[IntArray, FloatArray]:
        """Return the best row and score of the top ``k`` elements that a mask by slot allows; see ``best_owners``.

        ``ceilings`` returns those of the table, and the rows that have changed since.
        """
        corpus, postings = self.corpus, sum(term.documents for term in self.terms)
        affordable = postings / max(1, LOOK_UP_COST * len(self.terms))
        if allowed is not None and 16 * np.count_nonzero(allowed) < affordable:
            return self._top(corpus.rows(allowed.take(corpus.version.slots)), k)
        if postings * len(self.shares) > SUMMED_POSTINGS and k < min(affordable, corpus.size):
            if found := self._best_by_bounds(k, allowed, affordable, *ceilings(self._near)):
                return found
        if len(self.terms) == len(self.shares) == 1:  # nothing to sum
            rows, scores = self._scored_postings(self.terms)
            if allowed is not None:
                passes = allowed.take(corpus.version.slots.take(rows))
                rows, scores = rows.compress(passes), scores.compress(passes)
            return self._best_of(rows, scores, k)
        while self.waiting:
            self.advance(STEP_POSTINGS)
        return self._top(self.rows(0.0, allowed), k)

    def _top(self, rows: IntArray, k: int) -> tuple[IntArray, FloatArray]:
        """Return ``best`` among some rows. Looking up and summing give exactly the same scores."""
        if self.waiting:
            scores = sum((part for _, part in self.parts(self.terms, rows)), np.zeros(len(rows)))
        else:
            scores = self.sums.take(rows)
        return self._best_of(rows, scores, k)

    def _best_of(self, rows: IntArray, scores: FloatArray, k: int) -> tuple[IntArray, FloatArray]:
        best = best_owners(self.corpus.version.slots, rows, scores, k)
        best = best.compress(scores.take(best) > 0)
        return rows.take(best), scores.take(best)

    def _best_by_bounds(
        self, k: int, allowed: BoolArray | None, affordable: float, ceilings: Ceilings, changed: IntArray
    ) -> tuple[IntArray, FloatArray] | None:
        """Return ``best``, or None if more than ``affordable`` rows would have to be looked up."""
        corpus, (bounds, unit) = self.corpus, self._bounds(ceilings)
        if corpus.visible is not None:
            bounds *= corpus.visible[:-1]
        if len(changed):
            changed = corpus.among(self.around(changed, receiving=True).ravel())
        if allowed is not None:
            bounds *= (passes := allowed.take(corpus.version.slots))
            changed = changed.compress(passes.take(changed))
        least = int(0.94 * _reached_by(bounds, k))  # bounds are a few percent too high
        bounds[changed] = (1 << 8 * bounds.itemsize) - 1
        while len(rows := (bounds > least).nonzero()[0]) <= affordable:
            rows, scores = self._top(rows, k)
            reached = int(scores.item(-1) / unit * (1 - 1e-9)) if len(rows) == k else 3 * least // 4
            if reached >= least:
                return rows, scores
            least = reached
        return None

    def _bounds(self, ceilings: Ceilings) -> tuple[Numbers, float]:
        """Return an upper bound on the score of each unchanged row, as a number of units, and that unit."""
        corpus, count = self.corpus, self.corpus.version.count
        steps = max(900, 24 * len(self.terms))  # the bounds of an ordinary query fit 16 bits
        step = max(sum(term.weight for term in self.terms) / steps, 1e-300)
        bounds = np.zeros(count + 1, np.min_scalar_type(LEVELS * (steps + steps // 8)))
        rare = [term for term in self.terms if COMMON * term.documents <= count]
        while size := _step_size(rare, STEP_POSTINGS):
            self._add(rare[:size], bounds, step / LEVELS)
            del rare[:size]
        for term in checked([term for term in self.terms if COMMON * term.documents > count]):
            levels, weight = ceilings.levels(corpus, term)
            bounds[: len(levels)] += np.multiply(levels, ceil(weight / step) or 1, dtype=bounds.dtype)
        return bounds[:-1], step / LEVELS


def _highest_share(scores: FloatArray, shares: FloatArray) -> FloatArray:
    """Given scores in shape (terms, shares, rows), return the highest share of each term in each row."""
    return scores[:, 0] if len(shares) == 1 else np.maximum.reduce(scores * shares, axis=1)


def _step_size(terms: Sequence[Postings], budget: int) -> int:
    """Return how many of some terms are summed together: the first, and the next ones within ``budget`` postings."""
    for count, term in enumerate(terms):
        budget -= term.documents
        if count and budget < 0:
            return count
    return len(terms)


def _reached_by(values: Numbers, count: int) -> int:
    """Return a value at or a little below the ``count``-th highest, in one fast pass."""
    width = min(len(values), max(1_024, 16 * count))
    maxima = values[len(values) % width :].reshape(-1, width).max(axis=0)
    maxima.partition(-count)
    return maxima.item(-count)


def highest(values: FloatArray, count: int) -> IntArray:
    """Return the ascending positions of the ``count`` highest values, and of those that tie with the last of them."""
    if count >= len(values):
        return np.arange(len(values))
    partitioned = values.copy()
    partitioned.partition(-count)
    return (values >= partitioned.item(-count)).nonzero()[0]


def best_owners(slots: IntArray, rows: IntArray, scores: FloatArray, k: int) -> IntArray:
    """Return the position in ``rows`` of the best row of each of the top ``k`` elements, ordered by score and slot.

    ``slots`` gives the element of every row in the index. ``rows`` are live and ascending.
    """
    wanted = k
    while True:
        check_cancelled()
        places = highest(scores, wanted)
        owners = slots.take(rows.take(places))
        starts = run_starts(owners)
        if len(starts) >= k or len(places) == len(rows):
            break
        wanted = 8 * len(places)
    if len(starts) < len(places):
        order = np.lexsort((-scores.take(places), owners))
        order = order.take(run_starts(owners.take(order)))
        places, owners = places.take(order), owners.take(order)
    return places.take(np.lexsort((owners, -scores.take(places)))[:k])
