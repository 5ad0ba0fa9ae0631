"""Sum the scores of terms over rows, reading as few postings as possible.

Rare terms are summed over their postings. Common ones, which are long and add little, are only looked up in the rows
that can still be among the best (MaxScore; Turtle and Flood 1995).

With neighbours, a term counts in a row by the highest of its score there and the shares of its scores nearby.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, pairwise
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.arrays import distinct, run_starts
from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import BoolArray, FloatArray, IntArray
from memoradb.core.pieces import slices

from .corpus import Corpus, Postings
from .links import Links
from .segment import Numbers

FIRST_POSTINGS: Final = 12_000
"""Postings that are summed before the first attempt to skip the rest, counted once per share."""
SKIPPED_SHARE: Final = 0.6
"""The part of the k-th score that terms which are only looked up may add. A higher one leaves more rows to look up."""
STEP_POSTINGS: Final = 1 << 18
"""Maximum postings of several terms that are summed together."""
LOOKED_UP_CELLS: Final = 1 << 16
"""Pairs of a term and a row that are looked up between cancellation checks."""


class Neighbourhood(Struct, frozen=True):
    """The shares that a row gets of the rows before and after it, nearest first."""

    links: Links
    before: Sequence[float]
    after: Sequence[float]


class Scorer:
    """Scores one query. ``advance`` adds terms to ``sums``, the weightiest first."""

    def __init__(self, corpus: Corpus, terms: Iterable[Postings], near: Neighbourhood | None) -> None:
        self.corpus, self._near = corpus, near
        self.terms = sorted((t for t in terms if t.documents and t.weight), key=lambda t: (-t.weight, t.name))
        self.waiting = self.terms
        """The terms that are not in ``sums`` yet."""
        self.sums = np.zeros(corpus.version.count + 1)
        """Partial scores by row. The spare last entry takes those of the missing neighbour, -1."""
        self.shares = np.array((1.0, *near.before, *near.after) if near else (1.0,))[:, None]

    def around(self, rows: Numbers, receiving: bool = False) -> Numbers:
        """Return, in shape (shares, rows), the rows that each gets a share of, or else those ``receiving`` its own."""
        found, near, visible = [rows], self._near, self.corpus.visible
        if near is not None:
            ways = (near.links.after, near.links.before) if receiving else (near.links.before, near.links.after)
            for links, shares in zip(ways, (near.before, near.after), strict=True):
                reached = rows
                for _ in shares:
                    reached = links.take(reached)
                    if visible is not None:
                        reached[~visible.take(reached)] = -1
                    found.append(reached)
        return np.array(found, np.intp)

    def advance(self, budget: int) -> None:
        """Add the next term, and further ones within ``budget`` postings."""
        taken, budget = list[Postings](), min(budget, STEP_POSTINGS)
        for term in self.waiting:
            budget -= term.documents
            if taken and budget < 0:
                break
            taken.append(term)
        self.waiting = self.waiting[len(taken) :]
        if taken:
            self._add(taken)

    def rows(self, least: float = 0.0, allowed: BoolArray | None = None) -> IntArray:
        """Return the rows whose sum is above ``least``, of the elements that a mask by slot allows."""
        rows = (self.sums[:-1] > least).nonzero()[0]
        return rows if allowed is None else rows.compress(allowed.take(self.corpus.version.slots.take(rows)))

    def _add(self, terms: Sequence[Postings]) -> None:
        corpus, sums, sizes = self.corpus, self.sums, [term.documents for term in terms]
        rows = np.concatenate([term.rows for term in terms], dtype=np.intp)
        values = np.concatenate([term.values for term in terms])
        if corpus.visible is not None:
            seen = corpus.visible.take(rows)
            rows, values = rows.compress(seen), values.compress(seen)
        scores = corpus.impacts(rows, values) * np.array([term.weight for term in terms]).repeat(sizes)
        check_cancelled()
        if self._near is None:
            np.add.at(sums, rows, scores)
            return
        receivers, shared, most = self.around(rows, receiving=True), scores * self.shares, np.zeros(len(sums))
        for start, stop in pairwise(accumulate(sizes, initial=0)):
            check_cancelled()
            rows = receivers[:, start:stop].ravel()
            np.maximum.at(most, rows, shared[:, start:stop].ravel())
            sums[rows] = sums.take(rows) + most.take(rows)  # adds once to a row that is listed several times
            most[rows] = 0.0

    def look_up(self, terms: Sequence[Postings], rows: IntArray) -> Iterator[tuple[Sequence[Postings], FloatArray]]:
        """Yield some terms at a time, with their scores in the rows ``around`` these: shape (terms, shares, rows)."""
        around = self.around(rows)
        needed = distinct(around.ravel().astype(np.int32))
        places = needed.searchsorted(around)
        for some in slices(terms, 1 + LOOKED_UP_CELLS // (1 + around.size)):
            found, values = [], []
            for term in some:
                at = term.rows.searchsorted(needed)
                found.append(term.rows.take(at, mode="clip"))
                values.append(term.values.take(at, mode="clip"))
            scores = self.corpus.impacts(needed, (np.array(values) * (np.array(found) == needed)).astype(np.float64))
            yield some, (scores * np.array([[term.weight] for term in some])).take(places, axis=1)

    def parts(self, terms: Sequence[Postings], rows: IntArray) -> Iterator[tuple[Postings, FloatArray]]:
        """Yield each term with what it adds to the score of each row."""
        for some, scores in self.look_up(terms, rows) if terms else ():
            yield from zip(some, (scores * self.shares).max(axis=1), strict=True)

    def complete(self, rows: IntArray) -> FloatArray:
        """Return the full scores of ``rows``. They do not depend on how many terms were summed."""
        return sum((part for _, part in self.parts(self.waiting, rows)), self.sums.take(rows))

    def best(self, k: int, allowed: BoolArray | None) -> tuple[IntArray, FloatArray]:
        """Return the best row and score of the top ``k`` elements that a mask by slot allows; see ``best_owners``."""
        slots = self.corpus.version.slots
        mean = sum(term.documents for term in self.terms) / max(1, len(self.terms))
        if allowed is not None and 16 * np.count_nonzero(allowed) < mean:  # looking up a few rows beats summing
            rows = self.corpus.rows(allowed.take(slots))
        else:
            rows = self._contenders(k, allowed)
        scores = self.complete(rows)
        best = best_owners(slots, rows, scores, k)
        best = best.compress(scores.take(best) > 0)
        return rows.take(best), scores.take(best)

    def _contenders(self, k: int, allowed: BoolArray | None) -> IntArray:
        """Sum terms until few rows can be among the top ``k``, and return those rows."""
        slots, budget = self.corpus.version.slots, FIRST_POSTINGS // len(self.shares) + 1
        rows = leaders = np.zeros(0, np.int64)
        while self.waiting and len(leaders) < k:
            self.advance(budget)
            rows, budget = self.rows(0.0, allowed), 2 * budget
            if self.waiting:
                leaders = rows.take(best_owners(slots, rows, self.sums.take(rows), 4 * k))
        if not self.waiting:
            return rows
        reached = np.sort(self.complete(leaders))[-k] * (1 - 1e-9)  # allows for rounding
        rests = [*accumulate(map(self.corpus.ceiling, reversed(self.waiting)), initial=0.0)]
        skipped = bisect_right(rests, SKIPPED_SHARE * reached) - 1
        while (needed := len(self.waiting) - skipped) > 0:
            self.advance(sum(term.documents for term in self.waiting[:needed]))
        rows = self.rows(reached - rests[skipped], allowed)
        while self.waiting and len(rows) > 16 * k:  # each term that is looked up rules out more rows
            ((_, part),), self.waiting = self.parts(self.waiting[:1], rows), self.waiting[1:]
            self.sums[rows] += part
            rows = rows.compress(self.sums.take(rows) > reached - rests[len(self.waiting)])
        return rows


def highest(values: FloatArray, count: int) -> IntArray:
    """Return the ascending positions of the ``count`` highest values, and of those that tie with the last of them."""
    if count >= len(values):
        return np.arange(len(values))
    return (values >= np.partition(values, -count)[-count]).nonzero()[0]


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
