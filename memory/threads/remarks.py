"""Find what the user once said in passing, when a prompt has one of its rare words.

A thread needs a score that one shared name seldom reaches, least of all later in a session. That is right for work, of
which the model has its own context. But it cannot know that a colleague is on leave, so such a sentence comes alone.

A remark is *foreign* to the work: the other turns seldom have its words. That needs no list of words. Whether its turn
called a tool or changed a file decides nothing, since most turns without either are questions about the code.

All foreign sentences with a word count as one, so a further remark on a subject does not make its word too common.
A sentence that may be an order has no such protection, or a series of similar orders would come back.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import chain
from statistics import fmean
from typing import Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import FloatArray
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.text.tokens import tokens

from ..conflicts.updates import FACT_CHARACTERS_MAX, is_worded_as_fact
from ..memo import memoized
from ..model.typed import PASTED, SENTENCE_END, is_question, typed
from ..outputs import Found
from .matching import TERMS_MAX, best_first
from .reading import COMPARED_CHARACTERS, Reader, Turn

TURNS_MAX: Final = 40
"""A word that more turns have belongs to the project's work. This is also the most prompts that are read."""
RARE_MIN: Final = 0.75
"""The least weight of a word that a remark shares with the prompt. Among 200 turns, four others may have it."""
SCORE_MIN: Final = 0.4
"""The least weight of the shared words, divided by the root of the prompt's. 0.45 loses one remark in twenty."""
FOREIGN_MIN: Final = 0.8
"""The least mean weight of a remark's informative terms. With 0.85, real sessions lose one remark in twenty."""
WORDS_MIN: Final = 3
"""A sentence with fewer words needs the question that it answers."""


class Remark(NamedTuple):
    """A sentence that the user typed."""

    turn: Turn
    sentence: str
    score: float
    """The weight of the rare terms that it shares with the prompt."""
    share: float
    """The share of the prompt's informative terms that it has."""
    rare_terms: Sequence[str]
    """All its rare terms."""
    may_be_order: bool

    @property
    def prompt(self) -> Found:
        """The message that has it."""
        assert self.turn.prompt is not None
        return self.turn.prompt


class _Sentence(NamedTuple):
    turn_number: int
    text: str
    topic: list[str]
    """Its informative terms."""
    rare_terms: Sequence[str] = ()


def remarks_on(reader: Reader, text: str) -> list[Remark]:
    """Return the remarks that share a rare word with a text, one for each turn.

    Those that may be old orders come last. Otherwise the best come first, and of equally good ones the newest.
    """
    matcher = reader.matcher
    total = sum(matcher.weights(matcher.terms(text)[:TERMS_MAX]).values())
    score_min = SCORE_MIN * max(1.0, total) ** 0.5
    topic = matcher.topic(text)[:TERMS_MAX]
    counts = {term: count for term, count in matcher.turn_counts(topic).items() if 0 < count <= TURNS_MAX}
    sentences = _foreign_sentences(reader, counts, score_min) if counts else []
    if not sentences:
        return []

    plain_weights = _rare_weights(reader, counts)
    merged_weights = _rare_weights(reader, _merged(counts, sentences))
    remarks: list[Remark] = []
    for sentence in sentences:
        is_same_request = set(sentence.topic) == set(topic) and not is_question(text)
        if is_same_request or not _is_statement(sentence.text) or _score(sentence, merged_weights) < score_min:
            continue
        turn = reader.turn(sentence.turn_number)
        if turn.prompt is None or turn.is_routine or turn.is_open_order:
            continue
        may_be_order = _may_be_order(reader, turn, sentence)
        score = _score(sentence, plain_weights if may_be_order else merged_weights)
        if score >= score_min:
            share = len(set(topic).intersection(sentence.topic)) / len(topic)
            remarks.append(Remark(turn, sentence.text, score, share, sentence.rare_terms, may_be_order))

    remarks.sort(key=lambda remark: (remark.may_be_order, -remark.score, -reader.turns.days[remark.turn.number]))
    by_turn: dict[int, Remark] = {}
    for remark in remarks:
        by_turn.setdefault(remark.turn.number, remark)
    return list(by_turn.values())


def _foreign_sentences(reader: Reader, counts: dict[str, int], score_min: float) -> list[_Sentence]:
    """Return the typed sentences that have one of some terms and are foreign to the work.

    ``counts`` has the number of turns with each term.
    """
    turns = reader.turns
    matcher = reader.matcher
    scores = _greatest_scores(reader, counts)
    sentences: list[_Sentence] = []
    for number in best_first(scores, (scores >= score_min) & turns.are_readers, TURNS_MAX):
        slot = turns.prompts.item(number)
        for text in _short_sentences(turns.corpus.text(slot, "content") or ""):
            topic = matcher.topic(text)
            if not counts.keys().isdisjoint(topic):
                sentences.append(_Sentence(number, text, topic))
    if not sentences:
        return []
    terms = list(dict.fromkeys(chain.from_iterable(sentence.topic for sentence in sentences)))
    weights = matcher.weights_as_one(terms, scores > 0)
    foreign: list[_Sentence] = []
    for sentence in sentences:
        if fmean(weights[term] for term in sentence.topic) >= FOREIGN_MIN:
            rare_terms = [term for term in sentence.topic if weights[term] >= RARE_MIN]
            foreign.append(sentence._replace(rare_terms=rare_terms))
    return foreign


def _greatest_scores(reader: Reader, counts: dict[str, int]) -> FloatArray:
    """Return the score that each turn's prompt would have if all prompts with one of some terms were remarks."""
    turns = reader.turns
    index = turns.corpus.index
    term_numbers, rows = index.containing(index.bounds(index.tokens(list(counts))))
    turn_numbers = turns.of_row.take(rows)
    in_prompt = (turn_numbers >= 0) & ~turns.in_reply.take(rows)
    pairs = distinct((term_numbers.astype(np.int64) * turns.count + turn_numbers).compress(in_prompt))
    term_numbers, turn_numbers = np.divmod(pairs, turns.count)
    only_in_replies = np.array(list(counts.values())) - np.bincount(term_numbers, minlength=len(counts))
    weights = reader.matcher.rarity(only_in_replies + 1)
    weights[weights < RARE_MIN] = 0.0
    return np.bincount(turn_numbers, weights.take(term_numbers), turns.count).astype(np.float64)


def _merged(counts: dict[str, int], sentences: list[_Sentence]) -> dict[str, int]:
    """Return the number of turns with each term, if the turns of the foreign ``sentences`` count as one."""
    pairs = {(term, sentence.turn_number) for sentence in sentences for term in sentence.topic}
    foreign = Counter(term for term, _ in pairs)
    return {term: count - foreign[term] + 1 for term, count in counts.items()}


def _rare_weights(reader: Reader, counts: dict[str, int]) -> dict[str, float]:
    """Return the weights of the rare terms, given the number of turns with each."""
    weights = reader.matcher.rarity(np.array(list(counts.values())))
    return {term: weight for term, weight in zip(counts, weights.tolist(), strict=True) if weight >= RARE_MIN}


def _score(sentence: _Sentence, weights: dict[str, float]) -> float:
    return sum(weights.get(term, 0.0) for term in sentence.topic)


@memoized
def _short_sentences(prompt: str) -> list[str]:
    """Return the short sentences that the user typed of a prompt."""
    sentences: list[str] = []
    for passage in typed(prompt).split(PASTED):
        sentences += map(str.strip, SENTENCE_END.split(passage))
    return [sentence for sentence in sentences if 0 < len(sentence) <= FACT_CHARACTERS_MAX]


def _is_statement(sentence: str) -> bool:
    return not is_question(sentence) and len(tokens(sentence)) >= WORDS_MIN


def _may_be_order(reader: Reader, turn: Turn, sentence: _Sentence) -> bool:
    """Return whether the assistant has worked on a sentence, unless that is worded as a fact."""
    if is_worded_as_fact(sentence.text):
        return False
    if turn.changed and sentence.text == turn.words:
        return True
    reply = turn.reply.content[:COMPARED_CHARACTERS] if turn.reply else ""
    return not set(sentence.topic).isdisjoint(reader.matcher.topic(reply))
