"""Fuse the hits of several indexes into one ranking.

Each index *offers* its best hits, and the elements of all offers are the *candidates*. Each index then scores every
candidate, and the method of fusion turns these scores into that index's *shares* of the final scores.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import FloatArray, IntArray
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.graph.bitmaps import bitmap_of
from memoradb.storage.view import Scored, TextQuery

if TYPE_CHECKING:
    from .search_request import Probe

FUSED_HITS_MIN: Final = 50
"""The hits that each index offers to a fusion, unless LIMIT is larger."""

RANK_OFFSET: Final = 60
"""The constant of reciprocal rank fusion (Cormack, Clarke and Büttcher 2009)."""

ROUNDING: Final = 4 * float(np.finfo(np.float32).eps)
"""The relative difference up to which vector scores count as equal, so that scaling does not magnify their rounding."""


def probes_for(method: str, probes: list[Probe]) -> list[Probe]:
    """Return the probes as a method of fusion searches them.

    Relative scores give the best text hit its index's whole weight, even if it shares only "the" with the question. So
    stop words do not count there, as long as a vector can rank the candidates instead.
    """
    if method != "RELATIVE SCORE" or all(map(_is_text, probes)):
        return probes
    return [_without_stop_words(probe) for probe in probes]


def hits_to_fetch(method: str, limit: int | None) -> int | None:
    """Return how many hits to ask each index for. One more than its offer shows whether the last rank is shared."""
    size = _offer_size(limit)
    return size + 1 if size and method == "RANK" else size


def _offer_size(limit: int | None) -> int | None:
    return limit and max(limit, FUSED_HITS_MIN)


def fused(
    method: str, probes: Sequence[Probe], fetched: Sequence[Scored], limit: int | None
) -> tuple[IntArray, FloatArray, FloatArray]:
    """Return the slots and scores of the best candidates, and their shares with a row for each probe."""
    size = _offer_size(limit)
    slots = distinct(np.concatenate([hits.slots[:size] for hits in fetched]))
    shares = np.zeros((len(probes), len(slots)))
    for probe, hits, share in zip(probes, fetched, shares, strict=True):
        scored = Scored(hits.slots[:size], hits.scores[:size])
        if not (offered := len(scored.slots)):
            continue
        ends_in_a_tie = len(hits.slots) > offered and hits.scores[-1] == hits.scores[-2]
        if offered < len(slots) and (method != "RANK" or ends_in_a_tie):
            scored = probe.best(len(slots), bitmap_of(slots))
        if method == "RANK":
            values = _reciprocal_ranks(scored.scores, offered)
        elif _is_text(probe):
            values = scored.scores / (scored.scores[0] or 1.0)
        elif method == "SCORE":
            values = scored.scores
        else:
            values = _scaled(scored.scores)
        share[slots.searchsorted(scored.slots)] = probe.weight * values
    scores = shares.sum(axis=0)
    order = np.argsort(-scores, kind="stable")[:limit]
    return slots[order], scores[order], shares[:, order]


def _reciprocal_ranks(scores: FloatArray, offered: int) -> FloatArray:
    """Return the shares of descending scores. Equal ones have the rank of the first, even beyond the offer.

    >>> _reciprocal_ranks(np.array([9.0, 5.0, 5.0, 1.0]), 2).tolist() == [1 / 61, 1 / 62, 1 / 62, 0]
    True
    """
    ranks = 1 + np.searchsorted(-scores, -scores)
    return np.where(ranks <= offered, 1.0 / (RANK_OFFSET + ranks), 0.0)


def _scaled(scores: FloatArray) -> FloatArray:
    """Map descending vector scores onto 1 to 0. Text scores need no such shift, since no match has the score 0.

    The scale ends at the worst candidate, and not at the last offered hit, so that the other indexes' hits keep their
    order by meaning. On LoCoMo with all-MiniLM-L6-v2, that finds nine points more evidence.

    >>> _scaled(np.array([0.875, 0.8125, 0.75])).tolist()
    [1.0, 0.5, 0.0]
    """
    best, worst = scores[0], scores[-1]
    if best - worst <= ROUNDING * best:
        return np.ones(len(scores))
    return (scores - worst) / (best - worst)


def _is_text(probe: Probe) -> bool:
    return isinstance(probe.query, TextQuery)


def _without_stop_words(probe: Probe) -> Probe:
    if not isinstance(probe.query, TextQuery):
        return probe
    return replace(probe, query=replace(probe.query, without_stop_words=True))
