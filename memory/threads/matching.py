"""Score turns for a text, by BM25.

Whether a match is clear depends less on its score than on its *lead* over the other sessions, which show what the
text reaches by chance. A young store has too few sessions for that, so there the match must cover the text.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final, NamedTuple, Protocol

import numpy as np

from memoradb.core.arrays import run_starts
from memoradb.core.attributes import cached_property
from memoradb.core.columns import BoolArray, FloatArray, IntArray
from memoradb.core.pieces import slices
from memoradb.storage.text.analysis import Analyzer
from memoradb.storage.text.corpus import K1, TERMS_A_STEP, B, Postings
from memoradb.storage.text.scoring import LOOKED_UP_CELLS, highest
from memoradb.storage.text.tokens import tokens

from ..call import Call
from ..memo import memoized
from ..selecting.corpus import Corpus
from ..selecting.filters import have_lapsed
from ..text.everyday import COMMON_TERMS, FILLER_TERMS

PROMPT_PASSAGES: Final = 3
"""The passages of a prompt that count. The rest of a long one was pasted."""
OTHER_TURNS: Final = 20
"""Imaginary further turns, since no word is rare among a few."""
COMMON_WEIGHT: Final = 0.5
"""The weight of an everyday word, relative to one as rare. With 1, the right thread leads by a tenth less."""
TERMS_MAX: Final = 150
CANDIDATES_MAX: Final = 12
"""The best turns whose threads are read."""
RUNNER_UP: Final = 5
"""The place of the session whose score counts as the baseline."""

_PARTICLE: Final = re.compile(r"[\u3040-\u30ff]|[\u3040-\u309f]{2}")
"""A kana alone, or two hiragana: in Japanese these are mostly grammar."""


class Units(Protocol):
    """What is scored: the ``Turns`` of conversations, or ``Singles``. See there for the arrays."""

    call: Call
    corpus: Corpus
    count: int
    sessions: IntArray
    of_row: IntArray
    in_reply: BoolArray


class Singles:
    """The memories among some passages, as ``Units``. Each is a session of its own."""

    def __init__(self, call: Call, corpus: Corpus, rows: IntArray) -> None:
        self.call, self.corpus = call, corpus
        rows = rows.compress(~have_lapsed(corpus, call, rows))
        self.slots, firsts, numbers = np.unique(corpus.version.slots.take(rows), True, True)
        self.first_rows = rows.take(firsts)
        self.count = len(self.slots)
        self.sessions = np.arange(self.count)
        self.of_row = np.full(corpus.version.count, -1)
        self.of_row[rows] = numbers
        self.in_reply = self.of_row >= 0


class Match(NamedTuple):
    """How well each turn matches a text."""

    scores: FloatArray
    """About 1 for a turn that has the one rare word of a text, and more for several."""
    covered: FloatArray
    """The share of the text's weight that the turn has."""
    baseline: float
    """The best score of the session in the place ``RUNNER_UP``; 0 if there are fewer."""
    weights: dict[str, float]
    """The weight of each of the text's terms."""


class Matcher:
    """Matches texts against some turns."""

    def __init__(self, turns: Units) -> None:
        self._turns, self._version = turns, turns.corpus.version
        self._analyzer = turns.corpus.reader.settings.analyze
        self._weights: dict[str, float] = {}

    def terms(self, text: str) -> list[str]:
        """Return a text's distinct terms in order, without filler."""
        return terms_in(text, self._analyzer)

    def topic(self, text: str) -> list[str]:
        """Return those of its terms that are informative."""
        return _topic(text, self._analyzer)

    def weights(self, terms: Iterable[str]) -> dict[str, float]:
        """Return how much each term tells, as a share of what a term in one turn does."""
        terms = list(terms)
        for some in slices([term for term in terms if term not in self._weights], TERMS_A_STEP):
            size = self._turns.count + OTHER_TURNS
            rarities = np.log(size / (np.maximum(1, self._turns_with(some)) + 0.5)) / np.log(size / 1.5)
            factors = [COMMON_WEIGHT if term in COMMON_TERMS else 1.0 for term in some]
            self._weights.update(zip(some, (np.maximum(0.0, rarities) * factors).tolist(), strict=True))
        return {term: self._weights[term] for term in terms}

    def match(self, text: str) -> Match:
        """Score all turns."""
        turns = self._turns
        weights = self.weights(self.terms(text)[:TERMS_MAX])
        scores, covered = np.zeros((2, turns.count))
        for some in slices(turns.corpus.index.postings(list(weights)), 1 + LOOKED_UP_CELLS // (1 + turns.count)):
            counts, own = self._counts(some), np.array([weights[postings.name] for postings in some])[:, None]
            scores += (own * (K1 + 1) * counts / (counts + self._damping)).sum(axis=0)
            covered += (own * (counts > 0)).sum(axis=0)
        total = max(1.0, sum(weights.values()))
        scores /= total**0.5
        bests = np.sort(np.maximum.reduceat(scores, run_starts(turns.sessions))) if turns.count else scores
        baseline = float(bests[-RUNNER_UP]) if len(bests) >= RUNNER_UP else 0.0
        return Match(scores, covered / total, baseline, weights)

    def _counts(self, terms: list[Postings]) -> FloatArray:
        """Return how often each turn has each term, in shape (terms, turns)."""
        width = self._turns.count + 1  # the first column takes the passages of no turn
        cells = self._counted.take(np.concatenate([term.rows for term in terms])) + 1
        cells += (width * np.arange(len(terms))).repeat([len(term.rows) for term in terms])
        counts = np.bincount(cells, np.concatenate([term.values for term in terms]), width * len(terms))
        return counts.astype(np.float64, copy=False).reshape(len(terms), width)[:, 1:]

    def _turns_with(self, terms: list[str]) -> IntArray:
        """Count the turns that have each term. The rows of a turn are nearly always together."""
        index = self._turns.corpus.index
        numbers, rows = index.containing(index.bounds(index.tokens(terms)))
        turns = self._turns.of_row.take(rows)
        numbers, turns = numbers.compress(turns >= 0), turns.compress(turns >= 0)
        return np.bincount(numbers.take(run_starts(numbers * self._turns.count + turns)), minlength=len(terms))

    @cached_property
    def _counted(self) -> IntArray:
        """The turn for which each passage counts, or -1."""
        counts = self._turns.in_reply | (self._version.columns["part"][: self._version.count] < PROMPT_PASSAGES)
        return np.where(counts, self._turns.of_row, -1)

    @cached_property
    def _damping(self) -> FloatArray:
        own = np.bincount(self._counted + 1, self._version.lengths[0][: self._version.count], self._turns.count + 1)
        lengths = own[1:].astype(np.float64)
        return K1 * (1 - B + B * lengths / max(1.0, float(lengths.mean())))


@memoized
def terms_in(text: str, analyzer: Analyzer) -> list[str]:
    """Return a text's distinct terms in order, without filler."""
    terms: list[str] = []
    for _, own, variants in analyzer.searched(tokens(text)):
        terms += own
        if variants:
            terms += (variant for variant in variants if "/" not in variant)  # parts of names
    return [term for term in dict.fromkeys(terms) if term not in FILLER_TERMS and not _PARTICLE.fullmatch(term)]


@memoized
def _topic(text: str, analyzer: Analyzer) -> list[str]:
    return list(filter(is_informative, terms_in(text, analyzer)))


def is_informative(term: str) -> bool:
    """Return whether a term can name a topic."""
    return term not in FILLER_TERMS and term not in COMMON_TERMS and not term.isdigit()


def best_first(scores: FloatArray, among: BoolArray, count: int = CANDIDATES_MAX) -> list[int]:
    """Return the places of the greatest of some scores. Of equal ones, the last comes first."""
    places = among.nonzero()[0]
    places = places.take(highest(scores.take(places), count))[::-1]
    return places.take((-scores.take(places)).argsort(kind="stable")[:count]).tolist()
