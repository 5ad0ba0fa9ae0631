"""Find the later words on a claim, so that retention does not delete an update and keep what it outdates.

Readers find such pairs while they read, with the help of a question, and store nothing. There is no question here, so
every candidate of theirs counts. Only a few stay for each claim, which bounds the store where all texts share a word.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import FloatArray, IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.view import Element, GraphView

from ..call import Call
from ..documents.values import days_of, renewed_days
from ..model.access import Audience
from ..ranking.successors import Successors
from ..reminding.actions import is_directive
from ..schema import CURRENT
from ..selecting.corpus import Corpus, among
from ..threads.later_words import LaterWords, prompts_of


class Updates(NamedTuple):
    """The slots of the later memories that may update a claim."""

    claim: int
    needed: set[int]
    """The sure ones, the nearest guesses and the latest."""
    found: set[int]
    """All of them."""


def said_before(view: GraphView, claims: BitMap, later: BitMap) -> IntArray:
    """Return the claims that one of some memories may follow. Under a rule for all memories, there are few."""
    slots, others = slots_of(claims), slots_of(later)
    if not len(slots) or not len(others):
        return slots[:0]
    latest = np.fmax(renewed_days(view, others), days_of(view, others, "valid_from")).max()
    return slots.compress(first_days(view, slots) <= latest)


def first_days(view: GraphView, slots: IntArray) -> FloatArray:
    """Return the earliest time at which a reader may place each memory, in days since 1970."""
    return np.fmin(days_of(view, slots), days_of(view, slots, "valid_from"))


class Search:
    """Searches one space for later words. ``due`` has the memories in it that would go."""

    def __init__(self, call: Call, space: str, due: BitMap) -> None:
        self._corpus = corpus = Corpus(call, space, CURRENT, noted=False)
        rows = np.sort(corpus.rows_in(corpus.groups(lambda *_: True)))
        admitted = rows.compress(corpus.admits(Audience.SEARCH, rows))  # a mark must not tell of what is withheld
        projects = corpus.view.property(Element.NODE, slots_of(due), "project").values()
        self._successors = Successors(call, corpus, filters=[partial(among, ascending=admitted)])
        self._turns = LaterWords(call, corpus, (), {name for name in projects if isinstance(name, str)}, "", ())

    def updates(self, claims: IntArray, rules: BitMap) -> Iterator[Updates]:
        """Yield the updates of those claims that have any. Some claims may be ``rules`` for assistants."""
        if not len(claims):
            return
        successors = self._successors
        short = {said.slot: said for said in successors.read(claims.tolist())}
        successors.search(short.values())  # many at once cost less
        prompts, by_prompt = prompts_of(self._corpus, claims).tolist(), {-1: list[int]()}
        for claim, prompt in zip(checked(claims.tolist()), prompts, strict=True):
            sure, guesses = successors.candidates(short[claim]) if claim in short else ([], [])
            guesses = self._without_repetitions(guesses, claim)
            if claim in short and claim in rules:
                sure += (said.slot for said in successors.overruling([short[claim]], is_directive)[claim])
            if prompt not in by_prompt:
                by_prompt[prompt] = [later.hit.slot for later in self._turns.nearest_to(prompt)]
            turns = by_prompt[prompt]
            if found := {*sure, *guesses, *turns}:
                yield Updates(claim, {*sure, *guesses[:1], *turns[:1], self._latest(found)}, found)

    def _without_repetitions(self, slots: list[int], claim: int) -> list[int]:
        """Drop the texts that equal the claim, such as a stock reply. They update nothing."""
        text = self._corpus.text(claim, "content")
        return [slot for slot in slots if self._corpus.text(slot, "content") != text]

    def _latest(self, slots: set[int]) -> int:
        days = renewed_days(self._corpus.view, np.array(list(slots)))
        return max(zip(np.nan_to_num(days).tolist(), slots, strict=True))[1]
