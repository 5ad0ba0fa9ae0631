"""The ``meaning`` component: the z-score of the cosine between a question and the start of a memory.

If the embedder has a ``Scale``, meaning also counts towards ``fit``. A z-score cannot do that, since some memory is
always the nearest, so ``fit`` takes the cosines themselves. *Closeness* is the cosine on a scale from 0 for unrelated
texts to 1 for a typical answer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sized
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.columnar.vector_columns import matrix_of
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import distinct
from memoradb.memql.notifications import NotificationKind
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import Element, GraphView, IndexDefinition

from ..cache import Cache
from ..call import Call
from ..embed.choice import WANTED, Embedders, questions_of
from ..embed.index import CURRENT, NEXT, vector_index
from ..embed.scale import Scale
from ..model.cues import has_cues
from ..selecting.corpus import Corpus, among, places_in
from ..selecting.filters import Filter, passing

SAMPLE: Final = 128
"""Minimum number of evenly spaced memories from which the mean and spread of the cosines are estimated."""
ALONE: Final = 2.0
"""The z-score above which a memory is recalled even without a matching word."""
CLOSE: Final = 0.3
"""The closeness that does the same. Small stores have no high z-scores."""
OTHERS_SHARE: Final = 5
"""A search is first tried without its filter if that admits at least this many memories for each that it excludes."""
ALIKE: Final = 0.8
"""The closeness from which two statements count as similar."""
EMBEDDED_AGAIN_MAX: Final = 3
"""The most memories with cues whose bare texts ``alike`` embeds. A writer waits for that."""
ONLY_WORDS: Final = "The embedding model is loading, slow or failing, so only words were compared."
UNREAD_SCRIPT: Final = (
    "The embedding model cannot read this script, so only words were compared. The model `multilingual` reads most."
)
_STEP_ROWS: Final = 2_048

_Embed: TypeAlias = Callable[[str], NDArray[np.float32] | None]


class Meaning:
    """Compares a question's vector with the stored vectors of the same embedder."""

    def __init__(self, corpus: Corpus, vector: NDArray[np.float32], embedder: str, scale: Scale | None) -> None:
        self._corpus, self._vector, self.embedder, self.scale = corpus, vector, embedder, scale
        self._heads = corpus.index.rows_with("part", (0,))
        sampled = self._heads if corpus.is_small else self._heads[:: max(1, len(self._heads) // SAMPLE)]
        slots = corpus.version.slots.take(sampled)
        cached = corpus.caches.setdefault("sample", Cache((*CURRENT, *NEXT)))
        sample = self._cosines(cached.get(corpus.view, slots, self._vectors, embedder, len(vector)))
        self._known = sampled, sample
        """The ascending first passages whose vectors were read last, and their cosines."""
        sample = sample[~np.isnan(sample)]
        self._mean, self._spread = (sample.mean(), sample.std() or 1.0) if len(sample) else (0.0, 1.0)
        self._spread = max(self._spread, 1e-4)  # equal texts differ by rounding
        self.embedded_share = len(sample) / max(1, len(slots))
        """About how many of the memories have a vector."""
        if not len(sample) or (scale and scale.probes.shape[1] != len(vector)):  # another model has taken the name
            self.scale = None

    def nearest(self, k: int, filters: list[Filter]) -> IntArray:
        """Return the first passages of the ``k`` nearest memories."""
        rows = passing(self._heads, filters)
        found = None if self._corpus.is_small else self._from_index(k, rows)
        # A statement that began before a switch of models sees the index of the former one.
        if found is None or self.embedder not in self._corpus.property(found, CURRENT.name).values():
            return rows.take(np.argsort(-self.scores(rows), kind="stable")[:k])
        return found

    def alike(self, k: int, filters: list[Filter], embed: _Embed) -> list[tuple[int, float]]:
        """Return the first passages of up to ``k`` similar memories, each with 0 for unrelated to 1 for equal."""
        if self.scale is None:
            return []
        rows, (unrelated, related, _) = self.nearest(k, filters), self.scale
        closeness = self.closeness(self._without_cues(rows, embed))
        likeness = np.minimum(1.0, closeness * (related - unrelated) / (1 - unrelated))
        return list(zip(rows[closeness > ALIKE].tolist(), likeness[closeness > ALIKE].tolist(), strict=True))

    def _without_cues(self, rows: IntArray, embed: _Embed) -> FloatArray:
        """Return the z-scores of texts alone. A stored vector has the cues too, so the nearest are embedded again."""
        scores = self.scores(rows)
        if not has_cues(self._corpus.view):
            return scores
        are_cued = np.array([bool(cues) for cues in self._corpus.property(rows, "cues").values()], np.bool_)
        near = np.flatnonzero(are_cued & (self.closeness(scores) > ALIKE / 2))
        near = near.take(np.argsort(-scores.take(near), kind="stable")[:EMBEDDED_AGAIN_MAX])
        scores[are_cued] = np.nan
        for place, text in zip(near.tolist(), self._corpus.property(rows.take(near), "content").values(), strict=True):
            if (vector := embed(str(text))) is None or len(vector) != len(self._vector):
                break
            scores[place] = (self._cosines(vector[None]).item() - self._mean) / self._spread
        return scores

    def _from_index(self, k: int, rows: IntArray) -> IntArray | None:
        """Return the ``k`` nearest of some first passages, or None if there is no suitable index."""
        corpus, index = self._corpus, online_index(self._corpus.view)
        fits = index and dict(index.options).get("dimensions") in (None, len(self._vector))
        if not index or not fits or not (links := corpus.reader.links()):
            return None

        def search(count: int, candidates: BitMap | None) -> IntArray:
            last = links.last.take(
                corpus.view.vector_search(index.name, self._vector.tolist(), count, candidates).slots, mode="clip"
            )
            return np.where(last < 0, -1, last - corpus.version.columns["part"].take(last)).astype(np.int64)

        others = len(corpus.view.nodes_with_label("Memory")) - len(rows)
        if not others:
            return search(k, None)
        if others * OTHERS_SHARE <= len(rows):  # a bitmap of nearly all memories costs as much as the search
            found = search(k + min(others, k // 2), None)
            if len(found := found.compress(among(found, rows))) >= k:
                return found[:k]
        return search(k, bitmap_of(corpus.version.slots.take(rows)))

    def admit(self, allowed: BoolArray, nearest: IntArray) -> FloatArray:
        """Add the ``nearest`` passages that stand out to a mask over the index. Return the z-scores of all of them."""
        scores = self.scores(np.concatenate((nearest, allowed.nonzero()[0])))[: len(nearest)]  # reads all vectors once
        allowed[nearest] |= (scores > ALONE) | (self.closeness(scores) > CLOSE) if self.scale else scores > ALONE
        return scores

    def cosines(self, scores: FloatArray) -> FloatArray:
        """Convert z-scores back to cosines."""
        return scores * self._spread + self._mean

    def closeness(self, scores: FloatArray) -> FloatArray:
        """Convert z-scores to closeness. The embedder must have a ``scale``."""
        assert self.scale is not None
        return (self.cosines(scores) - self.scale.unrelated) / (self.scale.related - self.scale.unrelated)

    def vectors(self, rows: IntArray) -> Iterator[NDArray[np.float32]]:
        """Yield the vectors of some passages' memories in batches, with a row of NaN for one that has none."""
        for start in range(0, len(rows), _STEP_ROWS):
            check_cancelled()
            yield self._vectors(self._corpus.version.slots.take(rows[start : start + _STEP_ROWS]))

    def scores(self, rows: IntArray) -> FloatArray:
        """Return the z-score of each passage's memory; NaN if it has no vector."""
        heads = rows - self._corpus.version.columns["part"].take(rows)
        if (places := places_in(self._known[0], heads)) is None:
            read = distinct(heads)
            self._known = read, np.concatenate([np.empty(0), *map(self._cosines, self.vectors(read))])
            places = read.searchsorted(heads)
        return (self._known[1].take(places) - self._mean) / self._spread

    def _cosines(self, vectors: NDArray[np.float32]) -> FloatArray:
        return np.einsum("ij,j->i", vectors, self._vector).astype(np.float64)  # BLAS would start threads

    def _vectors(self, slots: IntArray) -> NDArray[np.float32]:
        """Return each memory's vector from this embedder, or a row of NaN."""
        view, dimensions = self._corpus.view, len(self._vector)
        found = None
        for place in (CURRENT, NEXT):
            names, own = view.property(Element.NODE, slots, place.name).values(), np.arange(len(slots))
            if names.count(self.embedder) < len(slots):
                own = own.compress([name == self.embedder for name in names])
            column = view.property(Element.NODE, slots.take(own), place.vector)
            valid, matrix = matrix_of(column, dimensions, np.float32)
            if len(valid) == len(slots):
                return matrix
            found = np.full((len(slots), dimensions), np.nan, np.float32) if found is None else found
            found[own.take(valid)] = matrix
        assert found is not None
        return found


def meaning_of(call: Call, corpus: Corpus, slots: IntArray) -> Meaning | None:
    """Compare with the mean of some memories' stored vectors. Return None if they have none with a ``Scale``."""
    view, questions = corpus.view, questions_of(call.state)
    if questions is None:
        return None
    names = view.property(Element.NODE, slots, CURRENT.name).values()
    stored = view.property(Element.NODE, slots.compress([name == questions.name for name in names]), CURRENT.vector)
    first = next(iter(stored.values()), None)
    total = matrix_of(stored, len(first) if isinstance(first, Sized) else 1, np.float32)[1].sum(axis=0)
    if not total.any():
        return None
    meaning = Meaning(corpus, total / np.linalg.norm(total), questions.name, questions.scale)
    return meaning if meaning.scale else None


def has_model(call: Call) -> bool:
    """Return whether the store has an embedding model, even one that is not ready."""
    chosen = call.state.service(Embedders).chosen
    if chosen and chosen.imposed and chosen.imposed.choice.model != "none":
        return True
    return bool(questions_of(call.state) or (chosen and chosen.upkeep(WANTED)))


def say_only_words(call: Call, text: str) -> None:
    """Tell the caller that the reply to a text was made without the embedding model, if the store has one."""
    if (questions := questions_of(call.state)) and questions.has_refused(text):
        call.context.notify(NotificationKind.EMBEDDER_LATE, UNREAD_SCRIPT)
    elif has_model(call):
        call.context.notify(NotificationKind.EMBEDDER_LATE, ONLY_WORDS)


def online_index(view: GraphView) -> IndexDefinition | None:
    """Return the vector index on the embeddings of memories, if it can be searched."""
    index = vector_index(view)
    return index if index and view.index_state(index.name).is_online else None
