"""List memories when there is no question: what was stored on purpose first, then messages, each newest first."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.columns import FloatArray, IntArray
from memoradb.core.pieces import paced
from memoradb.core.temporal import DateTime
from memoradb.storage.text.analyzer import analyzer
from memoradb.storage.view import Element

from ..selecting.corpus import Corpus, sessions_of
from ..selecting.filters import Filter, passing

QUESTION_MAX: Final = 100
"""Characters from which a question surely has a topic."""

_phrase: Final = analyzer("conversation").phrase
_LISTING: Final = frozenset(_phrase("know remember recall list show everything"))
_OF_THE_STORE: Final = _LISTING.union(_phrase("all memory stored project user tell anything"))


def asks_for_all(question: str) -> bool:
    """Return whether a question asks what is remembered, and names no topic.

    >>> asks_for_all("What do you know about me?"), asks_for_all("What do you know about Ada?")
    (True, False)
    """
    terms = set(_phrase(question)) if len(question) <= QUESTION_MAX else set[str]()
    return terms <= _OF_THE_STORE and not terms.isdisjoint(_LISTING)


def in_listed_order(corpus: Corpus, filters: list[Filter], projects: Sequence[str]) -> IntArray:
    """Return the first passage of each memory that passes the filters. Other projects than these follow their kind."""

    def read_seconds(slots: IntArray) -> FloatArray:
        times = paced(corpus.view.property(Element.NODE, slots, "at").values())
        return np.array([at.utc_ns() / 1e9 if isinstance(at, DateTime) else -np.inf for at in times])

    rows = passing(corpus.index.rows(corpus.version.columns["part"] == 0), filters)
    seconds = corpus.by_row("seconds", ("at",), read_seconds)
    has_speaker = corpus.groups(lambda speaker, _: speaker is not None).take(corpus.group_of(rows))
    is_message = has_speaker & (sessions_of(corpus, rows) >= 0)
    is_elsewhere = ~corpus.hold_in(rows, projects) if projects else np.zeros(len(rows), np.bool_)
    return rows.take(np.lexsort((-corpus.version.slots.take(rows), -seconds.take(rows), is_elsewhere, is_message)))
