"""The steps of a recall: choose what the caller may get, rank it, and add turns and later statements."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from msgspec.structs import replace

from memoradb.core.columns import IntArray
from memoradb.core.pieces import checked

from ..call import Call
from ..correcting.corrector import Corrector
from ..graph.projects import present_names
from ..model.access import Audience
from ..model.visibility import are_admitted
from ..schema import CURRENT, KNOWN_FIT
from ..selecting.corpus import Corpus, sessions_of
from ..selecting.filters import filters_of, have_lapsed
from ..selecting.gate import Gate
from ..selecting.own_session import outside_own_session
from ..selection import selected_project, spaces_of
from .days import DATE_ONLY_FIT, only_date, with_dated
from .later import BEYOND, corrected_first, later_first
from .listing import in_listed_order
from .meaning import say_only_words
from .ranking import Lap, Ranking, Recalled
from .top import Hit
from .turns import coding_turns, with_quotes
from .why import LISTED


def recall(
    call: Call,
    question: str | None,
    k: int,
    selection: Mapping[str, Any],
    lap: Lap | None = None,
    *,
    as_turns: bool = False,
    only_current: bool = False,
    extend: Callable[..., list[Hit]] | None = None,
) -> Recalled:
    """Return the ``k`` selected memories most relevant to a question, best first. Ties go to the newer memory.

    Apart from ``space``, ``statuses`` and ``current_project``, the selection does not affect scores, except that no
    link passes through a memory of another ``project`` or with other ``metadata``, which may be somebody else's,
    and that a date and meaning are weighted by how much of the question the selected passages cover.
    Without a question, the order is that of ``listing``. With ``as_turns``, messages come with their ``turns``.
    A model gets none that is excluded, and ``only_current`` leaves out those that only state what was replaced.
    ``extend`` adds to the ranked turns, as ``threads.later_words.with_later_words`` does.
    """
    statuses = {*(selection.get("statuses") or CURRENT)}
    searched = {*statuses, *CURRENT} if "ended" in statuses else statuses
    corpus = Corpus(call, spaces_of(call, selection), searched)
    if lap:
        lap("SearchPassages", 0)  # building a temporary index counts as searching
    if k < 1 or not corpus.index.size:
        return Recalled(0.0, [])
    filters = list(filters_of(corpus, {"metadata": selection.get("metadata")}))
    narrowing = list(filters_of(corpus, {**selection, "metadata": None}))
    if (project := selection.get("project")) is not None:
        filters.append(partial(corpus.in_projects, projects=[selected_project(call, project, corpus.names)]))
    if not statuses.issubset(CURRENT):
        filters.append(lambda rows: are_admitted(corpus.view, corpus.version.slots.take(rows)))
    if searched != statuses:
        filters.append(lambda rows: corpus.have_status(rows, statuses) | have_lapsed(corpus, call, rows))
    is_lookup = question is None or bool(selection.get("statuses"))
    audience = _audience(call, only_current, is_lookup)
    filters += Gate(call, audience).filters(corpus.version.slots)
    corrector = Corrector(call, question, metadata=selection.get("metadata"))
    if audience is Audience.PROGRAM and corrector.has_marks:
        filters.append(partial(corrector.are_unmarked, corpus))
    leaves_out = corrector.has_changes and audience is not Audience.PERSON
    stays_out = partial(corrector.stays_out, only_current=only_current)

    def admitted(hits: list[Hit]) -> list[Hit]:
        return [hit for hit in hits if not stays_out(hit.passage.id, hit.passage.text)] if leaves_out else hits

    turns = coding_turns(corpus) if as_turns else None
    if turns and selection.get("session") is None:
        here = selection.get("current_project") or ()
        filters += outside_own_session(call, corpus, selection.get("current_session"), here)
    projects = present_names(call, selection.get("current_project"), corpus.names)
    quotable = filters.copy()
    if corpus.may_lapse and "ended" not in statuses:
        quotable.append(lambda rows: ~have_lapsed(corpus, call, rows))
    if question is None:
        wanted = [*narrowing, *([lambda rows: ~turns.are_narration(rows)] if turns else [])]
        rows = in_listed_order(corpus, [*wanted, *quotable], projects)
        hits = admitted(_listed(call, corpus, rows[: 2 * k + BEYOND]))[: 2 * k]  # a turn has two messages
        hits = turns.gathered(hits, k, (), quotable, narrowing) if turns else hits[:k]
        return Recalled(1.0, with_quotes(corpus, hits, (), quotable) if as_turns else hits)
    ranking = Ranking(call, corpus, question, lap, projects=projects, turns=turns)
    ranking.cites = "distilled" in corpus.view.property_keys()
    if ranking.meaning is None and not ranking.asked.is_about_date and question.strip():
        say_only_words(call, question)
    count = k + BEYOND
    search = partial(ranking.best, count, filters, narrowing, with_lapsed="ended" in statuses)
    found = search()
    if len(admitted(found.hits)) < len(found.hits):  # rare, and the filter reads every candidate
        filters.append(partial(corrector.admits, corpus, only_current=only_current))
        found = search()
    if ranking.add_words(selection.get("other_words") or ""):
        wider = search()  # it may lack the passage that fits the question itself best
        found = replace(wider, fit=max(found.fit, wider.fit))
    hits = turns.gathered(found.hits, count, ranking.terms, quotable, narrowing) if turns else found.hits
    is_dated_topic = (as_turns or only_current) and ranking.asked.dates and not ranking.asked.is_about_date
    if is_dated_topic and not any("text" in hit.parts or hit.match >= KNOWN_FIT for hit in ranking.of_date(found.hits)):
        by_date = Ranking(call, corpus, question, narrow=only_date, projects=projects, turns=turns)
        dated = by_date.of_date(by_date.best(count, filters, narrowing, with_lapsed="ended" in statuses).hits)
        if dated := admitted(turns.gathered(dated, count, (), quotable, narrowing) if turns else dated):
            hits = with_dated(ranking.asked, hits, by_date.explained(dated))
            found = replace(found, fit=max(found.fit, DATE_ONLY_FIT))
    hits = later_first(call, corpus, admitted(hits), k, question, [*narrowing, *quotable])
    if as_turns:
        hits = corrected_first(corrector, corpus, hits, [*narrowing, *quotable])[:k]
        if extend and not is_lookup:
            hits = extend(call, corpus, [*narrowing, *quotable], projects, question, hits)
            hits = admitted(hits)[:k]
        hits = with_quotes(corpus, hits, ranking.terms, quotable)
    return Recalled(found.fit, ranking.explained(hits))


def _audience(call: Call, only_current: bool, is_lookup: bool) -> Audience:
    if call.is_by_model or only_current:
        return Audience.SEARCH
    return Audience.PERSON if is_lookup or call.is_by_window else Audience.PROGRAM


def _listed(call: Call, corpus: Corpus, rows: IntArray) -> list[Hit]:
    """Read passages as hits without a score."""
    hits: list[Hit] = []
    sessions, lapsed = sessions_of(corpus, rows).tolist(), have_lapsed(corpus, call, rows).tolist()
    for row, session, has_lapsed in checked(list(zip(rows.tolist(), sessions, lapsed, strict=True))):
        if passage := corpus.passage(row):
            hits.append(Hit(corpus.version.slots.item(row), session, passage, why=LISTED, has_lapsed=has_lapsed))
    return hits
