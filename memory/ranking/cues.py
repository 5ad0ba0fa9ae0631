"""Search the cues of memories. They have a full-text index of their own, which a store without cues lacks.

A term that a memory has as a cue is added to the postings of its first passage. So everything that reads postings,
such as the choice of candidates, the score and ``fit``, counts cues without knowing of them.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.text.corpus import K1, Postings, idf
from memoradb.storage.text.tokens import tokens
from memoradb.storage.view import Element, IndexDefinition, IndexKind

from ..call import Call
from ..model.cues import CUE_INDEX, CUE_OPTIONS, each_cue, has_cues
from ..selecting.corpus import Corpus, text_reader
from .likeness import POSTINGS_MAX

OCCURRENCES: Final = 0.7
"""How often a cue counts as being said. It is less than once, so that a memory that has the word itself goes first."""
COMMON_SHARE: Final = 0.5
"""A term tells nothing if more than this share of the memories with cues have it as one."""
FEW_MIN, FEW_MAX = 3, 10
"""A few memories may well share a topic. So for them that holds only if all their cues are the same."""

_INDEX: Final = IndexDefinition(
    CUE_INDEX, IndexKind.FULLTEXT, Element.NODE, ("Memory",), ("cues", "space"), tuple(sorted(CUE_OPTIONS.items()))
)


class Cues:
    """The cues of the memories in a space."""

    def __init__(self, call: Call, corpus: Corpus) -> None:
        self._corpus = corpus
        self._reader = reader = text_reader(corpus.view, call.state, _INDEX)
        groups = [group for partition in corpus.partitions for group in reader.version.groups.of_partition(partition)]
        self._index = reader.corpus(tuple(groups))
        self._forms: dict[str, Sequence[str]] = {}
        """For each term that was looked up, the terms that stand for it among cues."""

    def added(self, terms: Sequence[Postings], text: str) -> list[Postings]:
        """Return the postings of some terms of a text, with the memories that have them as a cue."""
        analyze, vocabulary = self._reader.settings.analyze, self._reader.version.vocabulary
        for _, own, variants in analyze.searched(tokens(text), vocabulary.has_tags):
            if len(own) == 1 and variants:  # the language of a few cues is often guessed otherwise than the text's
                self._forms |= dict.fromkeys((*own, *variants), (*own, *variants))
        for form in analyze.closed_forms(text):
            for part in form.parts:
                self._forms[part] = (*self._forms.get(part, [part]), form.term)
        cued = (self._slots(self._forms.get(term.name, [term.name])) for term in checked(terms))
        return [with_memories(self._corpus, term, slots) for term, slots in zip(terms, cued, strict=True)]

    def matching(self, slot: int, terms: Collection[str]) -> list[str]:
        """Return the cues of a memory that have one of some terms."""
        wanted = {form for term in terms for form in self._forms.get(term, [term])}
        cues, analyze = each_cue(self._corpus.view.item(Element.NODE, slot, "cues")), self._reader.settings.analyze
        # A single cue is too short to tell its language by.
        searched = analyze.searched(tokens(", ".join(cues)), True)
        words = {token for token, own, variants in searched if not wanted.isdisjoint((*own, *variants))}
        return [cue for cue in cues if not (words.isdisjoint(tokens(cue)) and wanted.isdisjoint(analyze(cue)))]

    def ignored(self, cues: object) -> list[str]:
        """Return those of some cues that too many memories have."""
        analyze = self._reader.settings.analyze
        return [
            cue
            for cue in each_cue(cues)
            if (terms := analyze.phrase(cue)) and all(self._is_common(self._having([term])) for term in terms)
        ]

    def documents(self, terms: Sequence[str]) -> IntArray:
        """Count the memories that have each term as a cue."""
        return self._index.documents(terms)

    def sharing(self, terms: Sequence[str], count: int) -> IntArray:
        """Return the slots of up to ``count`` memories whose cues have most of the rarer of some terms."""
        index = self._index
        bounds = index.bounds(index.tokens(terms))
        documents = index.documents(terms, bounds)
        is_rare = documents <= POSTINGS_MAX
        numbers, rows = index.containing(bounds.compress(is_rare, axis=1))
        rows, places = np.unique(rows, return_inverse=True)
        shared = np.bincount(places, idf(documents[is_rare], index.size).take(numbers))
        return distinct(self._reader.version.slots.take(rows.take(shared.argsort(kind="stable")[-count:])))

    def _having(self, forms: Sequence[str]) -> IntArray:
        """Return the slots of the memories that have one of these terms as a cue."""
        known = [form for form in forms if form in self._reader.version.vocabulary]
        rows = [self._index.among(postings.rows) for postings in self._index.postings(known)]
        return distinct(self._reader.version.slots.take(np.concatenate(rows))) if rows else np.zeros(0, np.int64)

    def _slots(self, forms: Sequence[str]) -> IntArray:
        slots = self._having(forms)
        return slots[:0] if self._is_common(slots) else slots

    def _is_common(self, slots: IntArray) -> bool:
        if len(slots) < FEW_MIN or len(slots) <= COMMON_SHARE * self._index.size:
            return False
        if len(slots) > FEW_MAX:
            return True
        first, *others = self._corpus.view.property(Element.NODE, slots, "cues").values()
        return all(other == first for other in others)


def with_memories(corpus: Corpus, term: Postings, slots: IntArray) -> Postings:
    """Return the postings of a term with the first passages of some memories that do not say it."""
    if not len(slots):
        return term
    index = corpus.index
    _, cued = corpus.rows_of(slots)
    cued = cued.compress(corpus.version.columns["part"].take(cued) == 0).astype(np.int32)
    rows = distinct(np.concatenate((term.rows, cued)))
    counts = np.full(len(rows), OCCURRENCES)
    counts[rows.searchsorted(term.rows)] = term.values
    documents = len(index.among(rows))
    return Postings(term.name, rows, counts, documents, (K1 + 1) * float(idf(documents, index.size)))


def cues_of(call: Call, corpus: Corpus) -> Cues | None:
    """Return the cues of a space, or None if the store has none."""
    return Cues(call, corpus) if has_cues(corpus.view) else None
