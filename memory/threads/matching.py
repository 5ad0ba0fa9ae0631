"""Score turns for a text, by BM25.

Whether a match is clear depends less on its score than on its *lead* over the other sessions, which show what the
text reaches by chance. A young store has too few sessions for that, so there the match must cover the text.

A turn is an *answer* if a short passage of it has every term of a question. Answers do not count against each
other: together they make a term no more common than one turn does, and none of them is part of the baseline.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import cached_property
from typing import Final, NamedTuple, Protocol

import numpy as np

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.concurrency.pieces import slices
from memoradb.core.numeric.arrays import run_starts
from memoradb.storage.text.analysis import Analyzer
from memoradb.storage.text.corpus import K1, TERMS_A_STEP, B, Postings
from memoradb.storage.text.scoring import LOOKED_UP_CELLS, highest
from memoradb.storage.text.tokens import tokens

from ..call import Call
from ..memo import memoized
from ..model.typed import is_question
from ..selecting.corpus import Corpus, among
from ..selecting.filters import have_lapsed
from ..text.everyday import COMMON_TERMS, FILLER_TERMS
from ..text.secrets import without_marks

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
ANSWER_TERMS_MAX: Final = 60
"""The terms of the longest passage that can be an answer. A report on work has a short question's words by chance."""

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
    """Matches texts against some turns. Without ``merges_answers``, a question is scored like any other text."""

    def __init__(self, turns: Units, *, merges_answers: bool = True) -> None:
        self._merges_answers = merges_answers
        self._turns, self._version = turns, turns.corpus.version
        self._analyzer = turns.corpus.reader.settings.analyze
        self._weights: dict[str, float] = {}
        self._turn_counts: dict[str, int] = {}

    def terms(self, text: str) -> list[str]:
        """Return a text's distinct terms in order, without filler."""
        return terms_in(text, self._analyzer)

    def topic(self, text: str) -> list[str]:
        """Return those of its terms that are informative."""
        return _topic(text, self._analyzer)

    def weights(self, terms: Iterable[str]) -> dict[str, float]:
        """Return how much each term tells, as a share of what a term in one turn does."""
        terms = list(terms)
        if unknown := [term for term in terms if term not in self._weights]:
            counts = self.turn_counts(unknown)
            self._weights |= self._weighed(unknown, np.array([counts[term] for term in unknown]))
        return {term: self._weights[term] for term in terms}

    def weights_as_one(self, terms: list[str], merged: BoolArray) -> dict[str, float]:
        """Return the ``weights`` that some terms would have if the ``merged`` turns were one turn with all of them."""
        counts = [self._turns_with(some, ~merged) for some in slices(terms, TERMS_A_STEP)]
        return self._weighed(terms, np.concatenate(counts) + 1)

    def turn_counts(self, terms: list[str]) -> dict[str, int]:
        """Count the turns that have each term."""
        for some in slices([term for term in terms if term not in self._turn_counts], TERMS_A_STEP):
            self._turn_counts.update(zip(some, self._turns_with(some).tolist(), strict=True))
        return {term: self._turn_counts[term] for term in terms}

    def rarity(self, turn_counts: IntArray) -> FloatArray:
        """Return the weights of informative terms that these numbers of turns have."""
        size = self._turns.count + OTHER_TURNS
        return np.maximum(0.0, np.log(size / (np.maximum(1, turn_counts) + 0.5)) / np.log(size / 1.5))

    def _weighed(self, terms: list[str], turn_counts: IntArray) -> dict[str, float]:
        factors = [COMMON_WEIGHT if term in COMMON_TERMS else 1.0 for term in terms]
        return dict(zip(terms, (self.rarity(turn_counts) * factors).tolist(), strict=True))

    def match(self, text: str) -> Match:
        """Score all turns."""
        turns = self._turns
        terms = self.terms(text)[:TERMS_MAX]
        weights = self.weights(terms)
        is_answer = np.zeros(turns.count, np.bool_)
        if self._merges_answers and is_question(text):
            is_answer = self._answers(terms)
        if np.count_nonzero(is_answer) > 1:
            weights = self.weights_as_one(terms, is_answer)
        scores, covered = np.zeros((2, turns.count))
        for some in slices(turns.corpus.postings_for(terms, text), 1 + LOOKED_UP_CELLS // (1 + turns.count)):
            places, numbers, counts = self._counts(some)
            own = np.array([weights[postings.name] for postings in some]).take(places)
            scores += np.bincount(
                numbers, own * (K1 + 1) * counts / (counts + self._damping.take(numbers)), turns.count
            )
            covered += np.bincount(numbers, own, turns.count)
        # BM25 compares a turn's length with that of the others, so removing an unrelated turn could silence an answer.
        np.maximum(scores, covered, out=scores, where=is_answer)
        total = max(1.0, sum(weights.values()))
        scores /= total**0.5
        by_chance = np.where(is_answer, 0.0, scores)
        bests = np.sort(np.maximum.reduceat(by_chance, run_starts(turns.sessions))) if turns.count else by_chance
        baseline = float(bests[-RUNNER_UP]) if len(bests) >= RUNNER_UP else 0.0
        return Match(scores, covered / total, baseline, weights)

    def _answers(self, terms: list[str]) -> BoolArray:
        """Return a mask of the turns with a short passage that has all terms of a question."""
        is_answer = np.zeros(self._turns.count + 1, np.bool_)  # the spare entry is for the passages of no turn, -1
        if any(map(is_informative, terms)) and all(self.turn_counts(terms).values()):
            each = sorted((postings.rows for postings in self._turns.corpus.index.postings(terms)), key=len)
            rows = each[0].compress(self._version.lengths[0].take(each[0]) <= ANSWER_TERMS_MAX)
            for other_rows in each[1:]:
                rows = rows.compress(among(rows, other_rows))
            is_answer[self._counted.take(rows)] = True
        return is_answer[:-1]

    def _counts(self, terms: list[Postings]) -> tuple[IntArray, IntArray, FloatArray]:
        """Return the position of the term, the turn and the count, for each turn that has one of some terms."""
        width = self._turns.count + 1  # the first column takes the passages of no turn
        cells = self._counted.take(np.concatenate([term.rows for term in terms])) + 1
        cells += (width * np.arange(len(terms))).repeat([len(term.rows) for term in terms])
        counts = np.bincount(cells, np.concatenate([term.values for term in terms]), width * len(terms))
        counts[::width] = 0
        cells = (counts > 0).nonzero()[0]
        places = cells // width
        return places, cells - places * width - 1, counts.take(cells).astype(np.float64, copy=False)

    def _turns_with(self, terms: list[str], counted: BoolArray | None = None) -> IntArray:
        """Count the turns that have each term, or only ``counted`` ones. A turn's rows are nearly always together."""
        index = self._turns.corpus.index
        numbers, rows = index.containing(index.bounds(index.tokens(terms)))
        turns = self._turns.of_row.take(rows)
        is_counted = turns >= 0
        if counted is not None:
            is_counted &= counted.take(turns)
        numbers = numbers.compress(is_counted)
        turns = turns.compress(is_counted)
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
    for _, own, variants in analyzer.searched(tokens(without_marks(text))):
        terms += own
        if variants:
            terms += (variant for variant in variants if "/" not in variant)  # parts of names
    terms += (form.term for form in analyzer.closed_forms(text) if not form.parts)
    return [term for term in dict.fromkeys(terms) if term not in FILLER_TERMS and not _PARTICLE.fullmatch(term)]


@memoized
def _topic(text: str, analyzer: Analyzer) -> list[str]:
    return list(filter(is_informative, terms_in(text, analyzer)))


def is_informative(term: str) -> bool:
    """Return whether a term can name a topic."""
    return term not in FILLER_TERMS and term not in COMMON_TERMS and not term.isdigit()


def best_first(scores: FloatArray, wanted: BoolArray, count: int = CANDIDATES_MAX) -> list[int]:
    """Return the places of the greatest of some scores. Of equal ones, the last comes first."""
    places = wanted.nonzero()[0]
    places = places.take(highest(scores.take(places), count))[::-1]
    return places.take((-scores.take(places)).argsort(kind="stable")[:count]).tolist()
