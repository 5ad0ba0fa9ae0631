"""Which passages one search may use: the caller's criteria, together with what its audience may read.

Other spaces are left out before any score or statistic is computed. For a model, so are withheld memories. A withheld
message only leaves a gap: its neighbours do not become adjacent. A program may read withheld memories, so the names of
their topics can lead to links in its searches. A program's search also leaves out messages with an old ``REPEATS``
relationship to a corrected or removed memory.
"""

from __future__ import annotations

from functools import partial
from typing import Protocol

from msgspec import Struct

from memoradb.core.columnar.columns import BoolArray, IntArray

from ..call import Call
from ..model.access import Audience
from ..model.visibility import are_admitted
from ..schema import CURRENT
from .conditions import InSession
from .corpus import Corpus
from .filters import Filter, have_lapsed
from .gate import Gate
from .own_session import outside_own_session
from .request import Criteria, SearchRequest


class RepeatMarks(Protocol):
    """Knows the messages that an early release marked as repeating a withdrawn claim; see ``correcting``."""

    @property
    def has_marks(self) -> bool: ...

    def are_unmarked(self, corpus: Corpus, rows: IntArray) -> BoolArray: ...


class Admission(Struct, frozen=True, kw_only=True):
    """The filters of one search, by what a passage is used for."""

    linkable: list[Filter]
    """What a passage must pass for a link to lead through it. The ranking leaves out lapsed memories by itself."""
    narrowing: list[Filter]
    """The conditions that only results must pass, such as ``speaker``. A reply is quoted whoever said it."""
    quotable: list[Filter]
    """What a message must pass to be quoted beside a result: ``linkable``, and it has not lapsed."""
    wanted: list[Filter]
    """What a result must pass: ``narrowing`` and ``quotable``."""
    with_lapsed: bool
    """Whether the caller asks for ended memories, which include those whose stored status is still current."""


def audience_of_caller(call: Call, request: SearchRequest) -> Audience:
    """Return the audience of results that go to the caller itself."""
    if call.is_by_model:
        return Audience.SEARCH
    if request.question is None:
        return Audience.PERSON
    if request.is_lookup or call.is_by_window:
        return Audience.PERSON_SEARCH
    return Audience.PROGRAM


def open_corpus(call: Call, criteria: Criteria) -> Corpus:
    """Return the passages of the selected spaces that may have one of the selected statuses."""
    statuses = set(criteria.statuses or CURRENT)
    if "ended" in statuses:  # a memory that has lapsed is still stored as current
        statuses.update(CURRENT)
    return Corpus(call, criteria.spaces, statuses)


def build_admission(
    corpus: Corpus, request: SearchRequest, audience: Audience, marks: RepeatMarks, *, has_coding_turns: bool
) -> Admission:
    """Return the filters for a search of the corpus from ``open_corpus``."""
    call = corpus.call
    criteria = request.criteria
    with_lapsed = "ended" in criteria.statuses

    linkable: list[Filter] = []
    narrowing: list[Filter] = []
    for condition in criteria.conditions:
        if condition.is_boundary:
            linkable.append(condition.mask(corpus))
        else:
            narrowing.append(condition.mask(corpus))

    statuses = set(criteria.statuses)
    if not statuses.issubset(CURRENT):  # only those can be withheld
        linkable.append(lambda rows: are_admitted(corpus.view, corpus.version.slots.take(rows)))
    if with_lapsed and not statuses.issuperset(CURRENT):  # the corpus has more than was asked for
        linkable.append(lambda rows: corpus.have_status(rows, statuses) | have_lapsed(corpus, call, rows))
    linkable += Gate(call, audience).filters(corpus.version.slots)
    if audience is Audience.PROGRAM and marks.has_marks:
        linkable.append(partial(marks.are_unmarked, corpus))
    if has_coding_turns and not criteria.find(InSession):  # a caller who names its own session gets it
        linkable += outside_own_session(call, corpus, request.current_session, request.current_project)

    quotable = [*linkable]
    if corpus.may_lapse and not with_lapsed:
        quotable.append(lambda rows: ~have_lapsed(corpus, call, rows))
    return Admission(
        linkable=linkable,
        narrowing=narrowing,
        quotable=quotable,
        wanted=[*narrowing, *quotable],
        with_lapsed=with_lapsed,
    )
