"""Find where the user has typed nearly the same sentence in other coding sessions.

Two sentences are alike if they share two terms in a row, and their shared terms are rare among the user's prompts.
This need not be precise: a model decides whether the sentence is a lasting wish or a routine order.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.view import Element

from ..model.conversation import Author, Kind
from ..model.typed import PASTED, typed
from ..selecting.turns import Turns
from ..text.everyday import FILLER_TERMS
from ..text.links import LINK, is_word
from ..text.secrets import without_marks
from .matching import PROMPT_PASSAGES

LIKENESS_MIN: Final = 0.87
"""The shared weight, divided by the fourth root of both sentences' weights. One real prompt in six reaches it."""
OTHER_PROMPTS: Final = 200
"""Imaginary further prompts, since no word is rare among a few."""
SENTENCES_MAX: Final = 8
CANDIDATES_MAX: Final = 24
"""The prompts that are read for one sentence."""

_BREAK: Final = re.compile(r"(?<=[.!?;] )|(?<=[\u3002\uff01\uff1f])| - ")
_PATH: Final = re.compile(r"(?<!\S)(?:@|/?[!-.0-~]+/)[!-~]+")
"""A path or a mentioned file, whose parts would count as rare words in a row. A slash command tells how to work."""


class Recurrence(NamedTuple):
    """What the user said before."""

    sentence: str
    """The latest of the similar sentences, which may take back an earlier one."""
    terms: frozenset[str]
    """Those that the most similar one shares with the new one."""
    turns: list[int]
    """All turns that say it too, the latest last."""
    sessions: int


class _Sentence(NamedTuple):
    text: str
    terms: frozenset[str]
    pairs: frozenset[tuple[str, str]]


class _Alike(NamedTuple):
    likeness: float
    day: float
    turn: int
    sentence: str
    terms: frozenset[str]


class Recurrences:
    """Compares new prompts with those of some turns."""

    def __init__(self, turns: Turns) -> None:
        self._turns, self._corpus = turns, turns.corpus
        prompts = turns.corpus.messages_in(turns.prompts)
        self._is_typed = prompts.are_in(Kind.CODING) & prompts.are_by(Author.USER)
        self._count = int(np.count_nonzero(self._is_typed))
        self._having: dict[str, IntArray] = {}
        """The turns whose prompts have each term."""
        self._sentences: dict[int, list[_Sentence]] = {}

    def of(self, prompt: str, among: BoolArray, ignored: re.Pattern[str] | None = None) -> Recurrence | None:
        """Return what the prompts of some turns have in common with a new one, apart from its ``ignored`` sentences."""
        found: list[_Alike] = []
        for sentence in self._split(prompt) if self._count else ():
            if ignored and ignored.fullmatch(sentence.text):
                continue
            for turn in self._candidates(sentence, among):
                found += self._compared(sentence, turn)
        if not found:
            return None
        best = max(found)
        same = {alike.turn: alike for alike in sorted(found) if len(alike.terms & best.terms) > 1}
        turns = sorted(same, key=lambda turn: same[turn].day)
        sessions = len(set(self._turns.sessions[turns].tolist()))
        return Recurrence(same[turns[-1]].sentence, best.terms, turns, sessions)

    def _candidates(self, sentence: _Sentence, among: BoolArray) -> list[int]:
        shared, counts = np.zeros((2, self._turns.count))
        self._look_up(sentence.terms)
        for term in sentence.terms:
            shared[self._having[term]] += self._weight([term])
            counts[self._having[term]] += 1
        turns = (among & (counts > 1)).nonzero()[0]
        return turns.take(np.lexsort((self._turns.days.take(turns), shared.take(turns)))[-CANDIDATES_MAX:]).tolist()

    def _compared(self, sentence: _Sentence, turn: int) -> list[_Alike]:
        if turn not in self._sentences:
            content = self._corpus.view.item(Element.NODE, self._turns.prompts.item(turn), "content")
            self._sentences[turn] = self._split(str(content))
        found: list[_Alike] = []
        for earlier in self._sentences[turn]:
            shared = sentence.terms & earlier.terms
            if len(shared) < 2 or sentence.pairs.isdisjoint(earlier.pairs):
                continue
            self._look_up(earlier.terms)
            likeness = self._weight(shared) / (self._weight(sentence.terms) * self._weight(earlier.terms)) ** 0.25
            if likeness >= LIKENESS_MIN:
                found.append(_Alike(round(likeness, 9), self._turns.days.item(turn), turn, earlier.text, shared))
        return found

    def _split(self, prompt: str) -> list[_Sentence]:
        sentences: list[_Sentence] = []
        for text in _BREAK.split(without_marks(typed(prompt)).replace(PASTED, ". ")):
            if text.rstrip().endswith(": ."):  # it only announces a paste, as a client's line before a plan does
                continue
            every = self._corpus.reader.settings.analyze.phrase(_PATH.sub(" ", LINK.sub(" ", text)))
            if terms := [term for term in every if term not in FILLER_TERMS and is_word(term)]:
                sentences.append(_Sentence(text.strip(), frozenset(terms), frozenset(pairwise(terms))))
            if len(sentences) == SENTENCES_MAX:
                break
        return sentences

    def _look_up(self, terms: Iterable[str]) -> None:
        turns, parts = self._turns, self._corpus.version.columns["part"]
        for postings in self._corpus.index.postings([term for term in terms if term not in self._having]):
            is_typed = (parts.take(postings.rows) < PROMPT_PASSAGES) & ~turns.in_reply.take(postings.rows)
            rows = postings.rows.compress(is_typed)
            having = turns.of_row.take(rows)
            having = having.compress(having >= 0)
            self._having[postings.name] = distinct(having.compress(self._is_typed.take(having)))

    def _weight(self, terms: Iterable[str]) -> float:
        """Return how much some terms tell, as a multiple of one that a single prompt has."""
        size = self._count + OTHER_PROMPTS
        counts = np.array([len(self._having[term]) for term in sorted(terms)])
        return float(np.log(size / (counts + 0.5)).sum() / np.log(size / 1.5))
