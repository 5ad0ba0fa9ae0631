"""Tell which hidden memories new messages or texts may repeat.

The weights of terms come from the text index, and adding a transaction's own messages to that costs as much as
storing them. So a few messages are first tested with bounds on the weights, which last for several transactions.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from math import fsum
from typing import Final, NamedTuple
from weakref import ref

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.graph.bitmaps import contained
from memoradb.storage.overlay.overlay import Overlay
from memoradb.storage.samples import untracked
from memoradb.storage.text.passages import passages
from memoradb.storage.view import Element

from ..call import Call
from ..schema import CURRENT
from ..selecting.corpus import MEMORY_TEXT, Corpus, has_text_index
from ..selecting.messages import Messages
from ..text.everyday import COMMON_TERMS
from .claims import COMMON_WEIGHT, RARE_MAX, Rarity, Terms, terms_in
from .corrector import short_terms
from .repeats import passages_at
from .wordings import HiddenTexts, hidden_texts

DRIFT: Final = 32
"""The passages that may come or go while the counts of terms are kept, and as many in the running transaction."""


def hidden_in(call: Call, space: str, slots: IntArray) -> list[str]:
    """Return the ids of the hidden memories that some new messages may repeat, by their words alone.

    This spares ``repetitions`` and ``informed_replies``, which read the query log, for all other hidden memories.
    """
    hidden = hidden_texts(call, space)
    if hidden is None or _surely_reveal_nothing(call, space, slots, hidden):
        return []
    corpus = Corpus(call, space, CURRENT, noted=False)
    texts = ((text, asked) for _, text, asked in passages_at(corpus, corpus.rows_of(slots)[1]))
    return sorted(_revealed(hidden, texts, Rarity(corpus)))


def _revealed(hidden: HiddenTexts, texts: Iterable[tuple[str, Terms]], rarity: Rarity) -> set[str]:
    found = set[str]()
    for text, asked in texts:
        said = terms_in(text)
        for id, wording in hidden.candidates(text):
            has_value = wording.claim and rarity.has_rare(wording.claim.value & said)
            if has_value or wording.is_quoted_in(text) or wording.is_revealed_by(text, asked, rarity, by_number=True):
                found.add(id)
    return found


def _surely_reveal_nothing(call: Call, space: str, slots: IntArray, hidden: HiddenTexts) -> bool:
    view = untracked(call.context.view)
    if not (isinstance(view, Overlay) and has_text_index(view.base)) or _changed_passages(view) > DRIFT:
        return False
    contents = map(str, view.property(Element.NODE, slots, "content").values())
    prompts = Messages(call, view, slots).prompts().tolist()
    texts = (
        (content[start:stop], short_terms(view, prompt))
        for content, prompt in zip(contents, prompts, strict=True)
        for start, stop in passages(content)
    )
    return not _revealed(hidden, texts, _Suspicion(Corpus(call, space, CURRENT, view=view.base), space))


def _changed_passages(view: Overlay) -> int:
    """Return how many passages a transaction may have added and removed. Above ``DRIFT``, it stops counting."""
    if len(changed := view.changed_for(MEMORY_TEXT)) > DRIFT:
        return len(changed)
    slots = slots_of(changed)
    now = view.property(Element.NODE, slots.compress(contained(slots, view.nodes())), "content")
    before = view.base.property(Element.NODE, slots.compress(slots < view.base.nodes_top), "content")
    return sum(len(passages(text)) for text in (*now.values(), *before.values()) if type(text) is str)


class _Counts(NamedTuple):
    """How many passages have each term that was looked up since the index was in some state."""

    table: object
    changes: int
    documents: dict[str, int]


class _KnownCounts(dict[str, _Counts]):
    """By space."""


class _Suspicion(Rarity):
    """Answers for the committed corpus so that whatever a test finds with a transaction's ``Rarity``, it finds too.

    Every test of a spoken text passes sooner with a higher weight or share. These are the highest that they can be.
    """

    def __init__(self, corpus: Corpus, space: str) -> None:
        super().__init__(corpus)
        version, known = corpus.version, corpus.call.state.cache(_KnownCounts)
        table, changes, counts = ref(version.groups), version.count + len(version.dead), known.get(space)
        if counts is None or counts.table != table or not 0 <= changes - counts.changes <= DRIFT:
            counts = known[space] = _Counts(table, changes, {})
        self._documents, self._size = counts.documents, corpus.index.size
        self._rare = float(corpus.rarity(RARE_MAX, self._size - DRIFT))
        self._lowest: dict[str, float] = {}

    def _look_up(self, terms: Collection[str]) -> None:
        if unknown := [term for term in terms if term not in self._documents]:
            self._documents.update(zip(unknown, self._corpus.index.documents(unknown).tolist(), strict=True))
        if new := [term for term in terms if term not in self]:
            documents = np.array([self._documents[term] for term in new])
            scale = np.array([COMMON_WEIGHT if term in COMMON_TERMS else 1.0 for term in new])
            highest = self._corpus.rarity(np.maximum(1, documents - 2 * DRIFT), self._size + DRIFT)
            lowest = self._corpus.rarity(documents + 2 * DRIFT, self._size - DRIFT)
            self.update(zip(new, (scale * highest).tolist(), strict=True))
            self._lowest.update(zip(new, (scale * lowest).tolist(), strict=True))

    def __missing__(self, term: str) -> float:
        self._look_up([term])
        return self[term]

    def share(self, terms: Terms, said: Terms) -> float:
        if terms.isdisjoint(said):
            return super().share(terms, said)
        self._look_up(terms)
        shared = fsum(map(self.__getitem__, terms & said))
        return shared / (shared + fsum(map(self._lowest.__getitem__, terms - said)))


def restated_hidden(call: Call, space: str, texts: Iterable[str], despite: Collection[str]) -> dict[str, str]:
    """Map those of some new texts that restate a hidden memory to its id, unless that is one of ``despite``."""
    hidden, found = hidden_texts(call, space), dict[str, str]()
    if hidden is None:
        return found
    for text in checked(list(texts)):
        for id, wording in hidden.candidates(text):
            # Refusing less than all of it would let a model guess it piece by piece.
            if id not in despite and wording.is_quoted_in(text):
                found.setdefault(text, id)
    return found
