"""Measure in a store how well a question matches by chance, by its words and by its meaning."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray

from ..cache import stamp_of
from ..call import Call
from ..embed.index import CURRENT, NEXT
from ..embed.scale import Scale
from ..selecting.corpus import Corpus
from .meaning import Meaning

PASSAGES_MAX: Final = 1_024
"""The passages whose words are counted. A larger store knows hardly more of a question's words."""
NEAREST_WEIGHTS: Final = np.array([0.5, 0.25, 0.25])
"""How the cosines of the nearest memories count. One is often near by accident, but a known topic has several."""
ALONE_LOSS: Final = 0.3
"""The most closeness that the nearest memory loses by that in a crowded store, since one answer is enough."""
FEW, CROWDED = 10, 250
"""Among a few memories, a topic has only one and accidents are rare. Crowding grows from 0 to 1 between these."""
MEMORIES_MAX: Final = 65_536
"""The most memories whose vectors are read, so that a hook's time suffices."""
OWN_PROBES: Final = 32
"""Memories that stand for questions on the store's own topics."""
REPEAT_COSINE: Final = 0.98
"""From here, a memory's neighbour is itself or a repetition."""
GROWTH: Final = 0.1
"""The share by which a store may change before its cosines are measured again. A small one is after any change."""
KEPT_MAX: Final = 256


class _Measured(dict[Hashable, tuple[Any, Any]]):
    """What was measured, each with the state of the store that it holds for."""


class Searched(NamedTuple):
    """Some of a space's passages. The others count neither towards chance, nor towards how rare a word is."""

    name: Hashable
    """Tells this choice from the others in the same spaces."""
    mask: BoolArray
    """Over the rows of the index."""


class Cosines(NamedTuple):
    """How close the nearest memories come, weighted by ``NEAREST_WEIGHTS``."""

    far: float
    """To one in ten prompts on unrelated matters."""
    near: float
    """To a typical memory of the store itself."""
    crowding: float


class _Basis(NamedTuple):
    """What some ``Cosines`` were measured on."""

    embedded: float
    scale: Scale | None
    vectors: object | None
    """In a small store, a value that is equal only for the same vectors of the same memories."""


def known_share(call: Call, corpus: Corpus, searched: Searched | None) -> float:
    """Return the chance that the store has a word of a new text like its own.

    By Good and Turing's estimate, that is the share of its words that another passage has too.
    """
    if searched is not None:
        return _known_share(call, corpus, searched)
    table = corpus.table("known share")  # until the index changes, even the sample need not be compared
    if "share" not in table:
        table["share"] = _known_share(call, corpus, None)
    return table["share"]


def _known_share(call: Call, corpus: Corpus, searched: Searched | None) -> float:
    if searched is None and corpus.index.visible is None:
        rows = np.arange(min(corpus.index.size, PASSAGES_MAX))
    else:
        rows = corpus.index.rows(searched and searched.mask)[:PASSAGES_MAX]
    key, version = ("words", *corpus.names, searched and searched.name), corpus.version
    state = rows.tobytes(), version.slots.take(rows).tobytes(), version.lengths[0].take(rows).tobytes()
    cached = call.state.cache(_Measured).get(key)
    if cached is None or cached[0] != state:
        passages = np.unique(version.distinct_tokens(rows), return_counts=True)[1]
        cached = _keep(call, key, state, 1 - np.count_nonzero(passages == 1) / max(1, passages.sum()))
    return float(cached[1])


def cosines_by_chance(call: Call, corpus: Corpus, meaning: Meaning, searched: Searched | None) -> Cosines:
    """Compare the store with the probes of the model's scale, and with some of its own memories."""
    rows = corpus.index.rows_with("part", (0,))
    rows = rows.compress(searched.mask.take(rows)) if searched else rows
    key, embedded = (meaning.embedder, *corpus.names, searched and searched.name), len(rows) * meaning.embedded_share
    cached = call.state.cache(_Measured).get(key)
    if cached and embedded > PASSAGES_MAX and abs(embedded - cached[0].embedded) <= GROWTH * embedded:
        return cached[1]
    rows = _evenly(rows, MEMORIES_MAX)
    stamp = stamp_of(corpus.view, (*CURRENT, *NEXT)) if embedded <= PASSAGES_MAX else None
    basis = _Basis(embedded, meaning.scale, stamp and (stamp, corpus.version.slots.take(rows).tobytes()))
    is_same = cached and basis.vectors and cached[0].vectors == basis.vectors and cached[0].scale is basis.scale
    return _keep(call, key, basis, cached[1] if cached and is_same else _measured(meaning, rows))[1]


def _measured(meaning: Meaning, rows: IntArray) -> Cosines:
    assert meaning.scale is not None
    unrelated, _, far = meaning.scale
    own = np.concatenate([far[:0], *meaning.vectors(_evenly(rows, OWN_PROBES))])
    probes = np.concatenate((far, own[~np.isnan(own[:, 0])]))
    nearest = np.full((len(probes), len(NEAREST_WEIGHTS)), unrelated)
    for vectors in meaning.vectors(rows):
        cosines = probes @ vectors.T
        cosines[~(cosines < REPEAT_COSINE)] = unrelated  # NaN too
        nearest = np.partition(np.hstack((nearest, cosines)), -len(NEAREST_WEIGHTS))[:, -len(NEAREST_WEIGHTS) :]
    crowding = float(np.interp(np.log(max(1, len(rows))), np.log([FEW, CROWDED]), [0, 1]))
    weighted = _weighted(nearest, meaning.scale, crowding)
    near = np.median(weighted[len(far) :]) if len(probes) > len(far) else unrelated
    return Cosines(float(np.percentile(weighted[: len(far)], 90)), float(near), crowding)


def of_nearest(cosines: FloatArray, scale: Scale, crowding: float) -> float:
    """Weigh the best of a question's cosines, as those of the probes are."""
    padded = np.append(cosines[~np.isnan(cosines)], np.full(len(NEAREST_WEIGHTS), scale.unrelated))
    return _weighted(padded[None], scale, crowding).item()


def _weighted(cosines: FloatArray, scale: Scale, crowding: float) -> FloatArray:
    nearest = np.sort(cosines)[:, ::-1][:, : len(NEAREST_WEIGHTS)]
    loss = np.minimum(nearest[:, 0] - nearest @ NEAREST_WEIGHTS, ALONE_LOSS * (scale.related - scale.unrelated))
    return nearest[:, 0] - crowding * loss


def _evenly(rows: IntArray, count_max: int) -> IntArray:
    return rows if len(rows) <= count_max else rows.take(np.arange(count_max) * len(rows) // count_max)


def _keep(call: Call, key: Hashable, state: Any, measured: Any) -> tuple[Any, Any]:
    if len(call.state.cache(_Measured)) >= KEPT_MAX:
        call.state.cache(_Measured).clear()
    cached = call.state.cache(_Measured)[key] = state, measured
    return cached
