"""Show the marks of ``model.withdrawals`` with a result: what it repeats, and what holds in its place."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
from msgspec.structs import replace

from memoradb.storage.view import Element

from ..model.withdrawals import REPEATS, STATED
from ..provenance.derivation import slots_of
from .corpus import Corpus, Passage

if TYPE_CHECKING:
    from ..call import Call
    from .ranking import Hit


def with_marks(call: Call, corpus: Corpus, hits: list[Hit]) -> list[Hit]:
    """Add the marks to some hits. A model gets one whose claim was overtaken only with its successor."""
    if not any(type in corpus.view.relationship_types() for type in (REPEATS, STATED)):
        return hits
    repeated = corpus.messages_in(np.array([hit.slot for hit in hits])).taken_back().tolist()
    marked: list[Hit] = []
    for hit, memory in zip(hits, repeated, strict=True):
        if memory >= 0:
            hit = replace(hit, repeats=str(corpus.view.item(Element.NODE, memory, "id")))
        quotes = [quote.id for quote in (hit.in_reply_to, hit.reply, hit.follow_up) if quote]
        slots = np.append(hit.slot, slots_of(call, quotes)) if quotes else np.array([hit.slot])
        latest = next((slot for slot in corpus.messages_in(slots).successors().tolist() if slot >= 0), None)
        successor = None if latest is None else _beginning(corpus, latest)
        if successor or latest is None or not call.is_by_model:
            marked.append(replace(hit, successor=successor))
    return marked


def _beginning(corpus: Corpus, slot: int) -> Passage | None:
    rows = corpus.rows_of(np.array([slot]))[1]
    return corpus.passage(rows.item(0)) if len(rows) else None
