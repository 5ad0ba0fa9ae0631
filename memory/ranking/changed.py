"""Find the memories that were corrected, replaced or removed in a period. Their own time is when they were said."""

from __future__ import annotations

import numpy as np
from msgspec.structs import replace

from ..call import Call
from ..correcting.corrector import Corrector
from ..model.changed import Change, changes
from ..schema import CURRENT, FORGOTTEN
from ..selecting.conditions import Since, Until
from ..selecting.corpus import Corpus, Passage, sessions_of
from ..selecting.filters import passing
from ..selecting.request import Criteria
from ..text.dates import day_of
from ..text.secrets import without_marks
from .question import Question
from .top import Hit
from .why import CHANGED


def changed_hits(call: Call, criteria: Criteria, corrector: Corrector, asked: Question | None) -> list[Hit]:
    """Return what has changed in the period of some criteria and a question, the latest change first.

    A program that gives no question gets only memories that hold, as always.
    """
    since = criteria.find(Since)
    until = criteria.find(Until)
    dates = asked.dates if asked else []
    if not (since or dates) or criteria.statuses or not corrector.has_changes:
        return []

    def is_wanted(change: Change) -> bool:
        if change.time_ns is None or change.space not in criteria.spaces:
            return False
        if (since and change.time_ns < since.time.utc_ns()) or (until and change.time_ns >= until.time.utc_ns()):
            return False
        if dates and not any(first <= day_of(corrector.day_of(change)) <= last for first, last in dates):
            return False
        return change.kind == "corrected" or asked is not None or call.is_by_model

    corpus = Corpus(call, criteria.spaces, (*CURRENT, "ended", *FORGOTTEN))
    hits: list[Hit] = []
    filters = criteria.without(Since, Until).masks(corpus)
    for change in sorted(filter(is_wanted, changes(call)), key=lambda change: -(change.time_ns or 0)):
        rows = passing(corpus.rows_of(np.array([change.slot]))[1][:1], filters)
        if len(rows) and corrector.may_quote(change) and (asked is None or _concerns(corpus, change, asked)):
            passage = corpus.passage(rows.item()) or Passage(change.id, change.content, [])
            hit = Hit(
                change.slot,
                sessions_of(corpus, rows).item(),
                passage,
                why=CHANGED,
                match=float(bool(asked)),
                is_change=True,
            )
            if change.kind != "corrected":
                has_lapsed = corpus.text(change.slot, "status") in CURRENT
                hit = replace(hit, has_lapsed=has_lapsed, ended_on=corrector.day_of(change))
            hits.append(hit)
    return hits


def _concerns(corpus: Corpus, change: Change, asked: Question) -> bool:
    """Return whether a question names no topic, or one that a memory has or had."""
    terms = corpus.reader.settings.analyze(without_marks(" ".join((change.content, *change.texts))))
    return not (asked.changed_topic and asked.changed_topic.isdisjoint(terms))
