"""List memories when there is no question: what was stored on purpose first, then messages, each newest first."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.columns import IntArray
from memoradb.storage.text.analyzer import analyzer

from ..selecting.corpus import Corpus, sessions_of
from ..selecting.filters import Filter, passing
from ..selecting.turns import days_said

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
    rows = passing(corpus.index.rows(corpus.version.columns["part"] == 0), filters)
    has_speaker = corpus.groups(lambda speaker, _: speaker is not None).take(corpus.group_of(rows))
    is_message = has_speaker & (sessions_of(corpus, rows) >= 0)
    is_elsewhere = ~corpus.hold_in(rows, projects) if projects else np.zeros(len(rows), np.bool_)
    days = days_said(corpus).take(rows)
    return rows.take(np.lexsort((-corpus.version.slots.take(rows), -days, is_elsewhere, is_message)))
