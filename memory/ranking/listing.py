"""List memories when there is no question: what was stored on purpose first, then messages, each newest first."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.storage.text.analyzer import analyzer

from ..model.restrictions import have_value
from ..schema import MemoryType
from ..selecting.corpus import Corpus, sessions_of
from ..selecting.filters import Filter, passing
from ..selecting.turns import days_said

QUESTION_MAX: Final = 100
"""Characters from which a question surely has a topic."""

_phrase: Final = analyzer("conversation").phrase
_LISTING: Final = frozenset(_phrase("know remember recall list show everything"))
_OF_THE_STORE: Final = _LISTING.union(_phrase("all memory stored project user tell anything"))
_TYPES: Final = {_phrase(type)[0]: type for type in MemoryType.NAMES}


def listed_types(question: str) -> list[str] | None:
    """Return None unless a question asks what is remembered and names no topic, and else the types that it names.

    >>> listed_types("What do you know about me?"), listed_types("List all decisions"), listed_types("List all cats")
    ([], ['decision'], None)
    """
    terms = set(_phrase(question)) if len(question) <= QUESTION_MAX else set[str]()
    if terms.isdisjoint(_LISTING) or not terms <= _OF_THE_STORE.union(_TYPES):
        return None
    return [type for term, type in _TYPES.items() if term in terms]


def are_messages(corpus: Corpus, rows: IntArray) -> BoolArray:
    """Return a mask of the passages that somebody said in a session."""
    has_speaker = corpus.groups(lambda speaker, _: speaker is not None).take(corpus.group_of(rows))
    return has_speaker & (sessions_of(corpus, rows) >= 0)


def in_listed_order(corpus: Corpus, filters: list[Filter], projects: Sequence[str], is_for_model: bool) -> IntArray:
    """Return the first passage of each memory that passes the filters. Other projects than these follow their kind.

    A model gets first what tells of the person: pinned memories, then preferences and facts without a project, and
    then other memories without one.
    """
    rows = passing(corpus.index.rows(corpus.version.columns["part"] == 0), filters)
    is_message = are_messages(corpus, rows)
    is_elsewhere = ~corpus.hold_in(rows, projects) if projects else np.zeros(len(rows), np.bool_)
    days = days_said(corpus, rows)
    slots, tiers = corpus.version.slots.take(rows), np.zeros(len(rows), np.int64)
    if is_for_model:
        view, is_general = corpus.view, corpus.in_projects(rows, [None]) & ~is_message
        is_of_person = view.has_label(slots, "Preference") | view.has_label(slots, "Fact")
        tiers = np.select(
            [have_value(view, slots, "pinned", True), is_general & is_of_person, is_general], [0, 1, 2], 3
        )
    return rows.take(np.lexsort((-slots, -days, tiers, is_elsewhere, is_message)))
