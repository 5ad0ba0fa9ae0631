"""The steps of a recall: choose what the caller may get, rank it, and add turns and later statements."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from math import ceil
from typing import Any

from msgspec.structs import replace

from memoradb.core.columns import IntArray
from memoradb.core.pieces import checked
from memoradb.storage.text.corpus import Postings

from ..call import Call
from ..correcting.corrector import Corrector
from ..graph.projects import present_names
from ..model.access import Audience
from ..model.visibility import are_admitted
from ..schema import CURRENT, KNOWN_FIT
from ..selecting.corpus import Corpus, sessions_of
from ..selecting.filters import Filter, filters_of, have_lapsed
from ..selecting.gate import Gate
from ..selecting.own_session import outside_own_session
from ..selection import check_period, selected_project, spaces_of
from .changed import changed_hits
from .days import DATE_ONLY_FIT, only_date, with_dated
from .equal_texts import EqualTexts
from .later import BEYOND, corrected_first, later_first
from .listing import are_messages, in_listed_order
from .meaning import say_only_words
from .missing import Missing
from .question import Question
from .ranking import Lap, Ranking, Recalled
from .small_talk import BLOCK, facts_first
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
    Only a person's list has excluded messages. ``only_current`` leaves out those that only state what was replaced.
    ``extend`` adds to the ranked turns, as ``threads.later_words.with_later_words`` does.
    """
    check_period(selection)
    search = _Search(call, question, selection, as_turns, only_current)
    if lap:
        lap("SearchPassages", 0)  # building a temporary index counts as searching
    if k < 1:
        return Recalled(0.0, [])
    return search.listed(k) if question is None else search.ranked(question, k, lap, extend)


class _Search:
    """What one caller may get of a selection, and the two ways to order it."""

    def __init__(
        self, call: Call, question: str | None, selection: Mapping[str, Any], as_turns: bool, only_current: bool
    ) -> None:
        self._call, self._selection, self._as_turns, self._only_current = call, selection, as_turns, only_current
        statuses = {*(selection.get("statuses") or CURRENT)}
        self._with_lapsed = "ended" in statuses
        searched = {*statuses, *CURRENT} if self._with_lapsed else statuses
        corpus = self._corpus = Corpus(call, spaces_of(call, selection), searched)
        filters = self._filters = list(filters_of(corpus, {"metadata": selection.get("metadata")}))
        self._narrowing = list(filters_of(corpus, {**selection, "metadata": None}))
        if (project := selection.get("project")) is not None:
            filters.append(partial(corpus.in_projects, projects=[selected_project(call, project, corpus.names)]))
        if not statuses.issubset(CURRENT):
            filters.append(lambda rows: are_admitted(corpus.view, corpus.version.slots.take(rows)))
        if searched != statuses:
            filters.append(lambda rows: corpus.have_status(rows, statuses) | have_lapsed(corpus, call, rows))
        self._is_lookup = question is None or bool(selection.get("statuses"))
        audience = _audience(call, question, only_current=only_current, is_lookup=self._is_lookup)
        self._is_for_model = audience is Audience.SEARCH
        filters += Gate(call, audience).filters(corpus.version.slots)
        corrector = self._corrector = Corrector(call, question, metadata=selection.get("metadata"))
        if audience is Audience.PROGRAM and corrector.has_marks:
            filters.append(partial(corrector.are_unmarked, corpus))
        self._leaves_out = corrector.has_changes and audience in (Audience.PROGRAM, Audience.SEARCH)
        self._turns = coding_turns(corpus) if as_turns else None
        if self._turns and selection.get("session") is None:
            here = selection.get("current_project") or ()
            filters += outside_own_session(call, corpus, selection.get("current_session"), here)
        self._projects = present_names(call, selection.get("current_project"), corpus.names)
        self._quotable = filters.copy()
        if corpus.may_lapse and not self._with_lapsed:
            self._quotable.append(lambda rows: ~have_lapsed(corpus, call, rows))
        self._wanted = [*self._narrowing, *self._quotable]
        """What a result must pass. A message that is quoted beside one must only be ``_quotable``."""

    def listed(self, k: int) -> Recalled:
        """Return the first memories in the order of ``listing``, after those that changed in the selected period."""
        call, corpus, turns = self._call, self._corpus, self._turns
        is_told: list[Filter] = [lambda rows: ~turns.are_narration(rows)] if turns else []
        if self._only_current:  # the newest messages are no answer to what is known
            is_told.append(lambda rows: ~are_messages(corpus, rows))
        rows = in_listed_order(corpus, [*is_told, *self._wanted], self._projects, self._is_for_model)
        read = rows[: 2 * k + BEYOND]  # a turn has two messages
        listed = self._with_changed(self._admitted(_listed(call, corpus, read)), None)
        hits = self._gathered(listed[: 2 * k], k, ())[:k]
        missing = Missing(corpus, listed, unread=len(rows) - len(read)) if self._is_for_model else None
        return Recalled(1.0, with_quotes(corpus, hits, (), self._quotable) if self._as_turns else hits, missing)

    def ranked(self, question: str, k: int, lap: Lap | None, extend: Callable[..., list[Hit]] | None) -> Recalled:
        """Return the best memories for a question."""
        call, corpus = self._call, self._corpus
        if not (corpus.index.size or self._corrector.has_changes):
            return Recalled(0.0, [])
        ranking = Ranking(call, corpus, question, lap, projects=self._projects, turns=self._turns)
        ranking.cites, asked = "distilled" in corpus.view.property_keys(), ranking.asked
        if ranking.meaning is None and not asked.is_about_date and question.strip():
            say_only_words(call, question)
        # A model is told what it lacks, and its hits change places, so more of them are ranked.
        count = BEYOND + (BLOCK * ceil(k / BLOCK) if self._is_for_model else k)
        found = self._best(ranking, count)
        fit, hits, counted = found.fit, self._gathered(found.hits, k + BEYOND, ranking.terms), found.hits
        if dated := self._by_date_alone(ranking, found.hits, count):
            fit = max(fit, DATE_ONLY_FIT)
            hits, counted = with_dated(asked, hits, dated), with_dated(asked, counted, dated)
        hits = later_first(call, corpus, self._admitted(hits), k, question, self._wanted)
        if self._as_turns:
            hits = corrected_first(self._corrector, corpus, hits, self._wanted)[:k]
            if extend and not self._is_lookup:
                repeated = {hit.passage.text for hit in counted if hit.times > 1}
                hits = self._admitted(extend(call, corpus, self._wanted, self._projects, question, hits, repeated))
        if asked.changed_topic is not None and (changed := self._with_changed([], asked)):
            fit, hits, counted = 1.0, _joined(changed, hits), _joined(changed, counted)
        hits = with_quotes(corpus, hits[:k], ranking.terms, self._quotable) if self._as_turns else hits[:k]
        missing = ranking.missing(self._admitted(counted), self._wanted, count) if self._is_for_model else None
        return Recalled(fit, hits, missing, ranking.explained)

    def _best(self, ranking: Ranking, count: int) -> Recalled:
        """Rank the memories. A model gets equal texts once, and small talk last."""

        def search(further: Sequence[Filter] = ()) -> Recalled:
            return ranking.best(count, self._filters, [*self._narrowing, *further], with_lapsed=self._with_lapsed)

        found = search()
        if len(self._admitted(found.hits)) < len(found.hits):  # rare, and the filter reads every candidate
            self._filters.append(partial(self._corrector.admits, self._corpus, only_current=self._only_current))
            found = search()
        if ranking.add_words(self._selection.get("other_words") or ""):
            wider = search()  # it may lack the passage that fits the question itself best
            found = replace(wider, fit=max(found.fit, wider.fit))
        if not self._is_for_model:
            return found
        needed = count if self._as_turns else count // 2  # pages must agree, but a text seldom has room for half
        hits = EqualTexts(self._corpus, ranking, self._wanted).distinct_hits(found.hits, search, count, needed)
        return replace(found, hits=facts_first(self._corpus, hits, ranking.asked.wants_replies))

    def _by_date_alone(self, ranking: Ranking, hits: list[Hit], count: int) -> list[Hit]:
        """Return the memories of a question's date, if none of them has its topic; see ``days``."""
        asked = ranking.asked
        if not (self._as_turns or self._only_current) or not asked.dates or asked.is_about_date:
            return []
        if any("text" in hit.parts or hit.match >= KNOWN_FIT for hit in ranking.of_date(hits)):
            return []
        call, corpus = self._call, self._corpus
        by_date = Ranking(call, corpus, asked.text, narrow=only_date, projects=self._projects, turns=self._turns)
        found = by_date.best(count, self._filters, self._narrowing, with_lapsed=self._with_lapsed)
        return by_date.explained(self._admitted(self._gathered(by_date.of_date(found.hits), count, ())))

    def _with_changed(self, hits: list[Hit], asked: Question | None) -> list[Hit]:
        return _joined(changed_hits(self._call, self._corpus.names, self._selection, self._corrector, asked), hits)

    def _gathered(self, hits: list[Hit], count: int, terms: Sequence[Postings]) -> list[Hit]:
        return self._turns.gathered(hits, count, terms, self._quotable, self._narrowing) if self._turns else hits

    def _admitted(self, hits: list[Hit]) -> list[Hit]:
        if not self._leaves_out:
            return hits
        stays_out = partial(self._corrector.stays_out, only_current=self._only_current)
        return [hit for hit in hits if not stays_out(hit.passage.id, hit.passage.text)]


def _joined(first: list[Hit], further: list[Hit]) -> list[Hit]:
    slots = {hit.slot for hit in first}
    return [*first, *(hit for hit in further if hit.slot not in slots)]


def _audience(call: Call, question: str | None, *, only_current: bool, is_lookup: bool) -> Audience:
    if call.is_by_model or only_current:
        return Audience.SEARCH
    if question is None:
        return Audience.PERSON
    return Audience.PERSON_SEARCH if is_lookup or call.is_by_window else Audience.PROGRAM


def _listed(call: Call, corpus: Corpus, rows: IntArray) -> list[Hit]:
    """Read passages as hits without a score."""
    hits: list[Hit] = []
    sessions, lapsed = sessions_of(corpus, rows).tolist(), have_lapsed(corpus, call, rows).tolist()
    for row, session, has_lapsed in checked(list(zip(rows.tolist(), sessions, lapsed, strict=True))):
        if passage := corpus.passage(row):
            hits.append(Hit(corpus.version.slots.item(row), session, passage, why=LISTED, has_lapsed=has_lapsed))
    return hits
