"""Decide which memories fit a prompt that did not ask for any: those stored on purpose, and those of chats."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.array_sets import is_in

from ..call import Call
from ..correcting.corrector import slot_of
from ..local_time import local
from ..model.access import Audience
from ..model.conversation import Author, Kind, Part
from ..outputs import Found
from ..packing.offer import Offer
from ..ranking.baseline import Searched
from ..ranking.equal_texts import EqualTexts
from ..ranking.hits import load_results
from ..ranking.later import BEYOND, later_first
from ..ranking.missing import Missing
from ..ranking.question import Question, understand
from ..ranking.ranking import WEIGHTS, Ranked, Ranking
from ..ranking.times import WITHIN, Calendar
from ..ranking.top import Hit
from ..schema import CLEAR_FIT, KNOWN_FIT
from ..selecting.corpus import Corpus
from ..selecting.filters import Filter, passing
from ..selecting.gate import Gate, are_everywhere
from ..selecting.turns import captured_chats
from ..selecting.workspace import Workspace
from ..text.dates import Days
from ..text.everyday import COMMON_TERMS, without_filler
from ..threads.finding import Thresholds, are_given
from ..threads.matching import Matcher, Singles, is_informative
from .earlier import EarlierThreads

SHARE_OF_BEST: Final = 0.3
"""Memories with less than this share of the best fit are left out. They would add 7 % to the text."""
PERHAPS_BY_WORDS: Final = 0.5
"""The least fit that is offered without an embedding model. Below it, a prompt mostly just shares a word.

A weaker memory is still offered if a thread with its words would be."""

_WHAT: Final = re.compile(r"\b(?:what|which|any|summar|recap|wa[st]\b|qu[eé']|cosa|что)", re.IGNORECASE)


class Stored:
    """The memories that may be offered in a workspace. The others do not even count towards how rare a word is."""

    def __init__(self, offer: Offer, earlier: EarlierThreads) -> None:
        self._call, self._corpus, self._workspace = offer.call, offer.corpus, offer.workspace
        self._corrector = offer.footer.corrector
        self._offered, self.commit_rows, self._purposeful = _offered(offer.call, offer.corpus, offer.workspace, earlier)
        """The first is None if that is the whole corpus. Commits are searched apart. The last has no messages."""
        self.missing: dict[str, Missing] = {}
        """For each prompt that ``fitting`` has searched, what counts the good matches beyond its results."""
        self._is_empty = not (self._offered.mask.any() if self._offered else offer.corpus.index.size)
        self.fit_min = PERHAPS_BY_WORDS
        """The fit from which a memory is worth offering, given what ``fitting`` could compare."""
        self.dates: list[Days] = []
        """The dates of a prompt that ``fitting`` found to ask about nothing else."""
        self.topic_dates: list[Days] = []
        """Those of a question that has further words, which may name no topic."""

    def fitting(self, prompt: str, k: int) -> list[tuple[Found, float]]:
        """Return up to ``k`` memories in the order of their rank, each with its fit."""
        if self._is_empty:  # there may be threads
            calendar = Calendar(self._corpus, self._call.now, self._call.zone, self._offered and self._offered.mask)
            self._note_dates(understand(prompt, self._corpus, calendar))
            return []
        offered, projects, documents = self._offered, self._workspace.projects, self._corpus.documents
        ranking = Ranking(self._call, self._corpus, prompt, narrow=_topic, projects=projects, searched=offered)
        filters: list[Filter] = [offered.mask.take] if offered else []
        is_asked = self._note_dates(ranking.asked)
        if ranking.asked.is_about_date:
            hits = self._best(ranking, k, filters) if is_asked else []
            dated = [hit for hit in hits[:k] if hit.parts.get("date", 0) >= WITHIN * WEIGHTS["date"]]
            if dated and max(self.dates)[1] >= local(self._call.now, self._call.zone).days:
                # For a day to come, the later word matters even if it names another day or none.
                dated = [replace(hit, parts={}) for hit in ranking.explained(dated)]
            dated = later_first(self._call, self._corpus, dated, k + BEYOND, prompt, filters, trusts_guesses=True)
            return [(memory, 1.0) for memory in load_results(self._call, 1.0, ranking.explained(dated), documents)]
        hits = self._best(ranking, k, filters) if _has_topic(ranking.asked) else []
        hits = later_first(self._call, self._corpus, hits, k, prompt, filters, trusts_guesses=True)
        if self._workspace.is_repository and hits:
            admitted = Gate(self._call, Audience.REPOSITORY_REMINDER).admits(np.array([hit.slot for hit in hits]))
            hits = [
                hit for hit, is_admitted in zip(hits, admitted, strict=True) if is_admitted or hit.match >= CLEAR_FIT
            ]
        if not hits:
            return []
        if ranking.meaning and ranking.meaning.scale:
            self.fit_min = KNOWN_FIT
        best = max(hit.match for hit in hits)
        hits = ranking.explained([hit for hit in hits if hit.match > SHARE_OF_BEST * best])
        return list(zip(load_results(self._call, best, hits, documents), (hit.match for hit in hits), strict=True))

    def _best(self, ranking: Ranking, k: int, filters: list[Filter]) -> list[Hit]:
        """Rank a few more than ``k`` memories, with equal texts once."""

        def search(further: Sequence[Filter] = ()) -> Ranked:
            return ranking.best(k + BEYOND, filters, further)

        hits = EqualTexts(self._corpus, ranking, filters).distinct_hits(search().hits, search, k + BEYOND, k)
        if self._workspace.is_repository:  # a personal memory is given there only if it is a clear match
            filters = [*filters, *Gate(self._call, Audience.REPOSITORY_REMINDER).filters(self._corpus.version.slots)]
        self.missing[ranking.asked.text] = ranking.missing(hits, filters, k + BEYOND)
        return hits

    def may_give(self, hit: Hit) -> bool:
        """Return False for a hit that only repeats what was taken back, and in a repository for a personal one."""
        if self._corrector.stays_out(hit.passage.id, hit.passage.text, only_current=True):
            return False
        return not self._workspace.is_repository or Gate(self._call, Audience.REPOSITORY_REMINDER).admits_one(hit.slot)

    def as_good_as_remarks(self, text: str, memories: Sequence[Found], thresholds: Thresholds) -> set[str]:
        """Return the ids of those memories that were stored on purpose, and would be given if they had been said."""
        slots = {slot_of(self._corpus.view, memory.id): memory.id for memory in memories}
        if not slots or not is_in(self._corpus.rows_of(np.array(list(slots)))[1], self._purposeful).any():
            return set()
        units = Singles(self._call, self._corpus, self._purposeful)
        matcher = Matcher(units)
        if not any(map(is_informative, matcher.terms(text))):
            return set()
        given = units.slots.compress(are_given(matcher.match(text), thresholds))
        return {slots[slot] for slot in slots.keys() & given.tolist()}

    def _note_dates(self, asked: Question) -> bool:
        """Set ``dates`` for "What did we do today?", but not for "Can you do it today?". Return whether it did."""
        if is_asked := asked.is_about_date and _WHAT.search(asked.text) is not None:
            self.dates = asked.dates
        elif _WHAT.match(asked.text):
            self.topic_dates = asked.dates
        return is_asked


def _offered(
    call: Call, corpus: Corpus, workspace: Workspace, earlier: EarlierThreads
) -> tuple[Searched | None, IntArray, IntArray]:
    every = corpus.index.rows()
    if not (corpus.has_projects or workspace.left_out or "Session" in corpus.view.labels()):
        return None, np.zeros(0, np.int64), every
    is_given = workspace.offers(corpus, every)
    is_given[is_given] = corpus.admits(Audience.SEARCH, every.compress(is_given))
    messages = corpus.all_messages
    is_apart = messages.are_in(Kind.COMMIT, Kind.CODING)
    purposeful = every.compress(is_given & ~(messages.are() | is_apart))
    offered, commits = np.zeros(corpus.version.count, np.bool_), every[:0]
    offered[every] = is_given & ~is_apart
    if np.count_nonzero(is_given & is_apart):
        commits = every.compress(is_given & messages.are_in(Kind.COMMIT))
        prompts = every.compress(is_given & messages.are_in(Kind.CODING) & messages.are(Part.PROMPT))
        if len(typed := _typed_in_chats(call, corpus, workspace, prompts)):
            offered[passing(typed, earlier.filters)] = True

    if np.count_nonzero(offered) == len(every) and not corpus.has_projects:
        return None, commits, purposeful
    name = "stored", workspace.is_repository, len(workspace.left_out), *workspace.projects
    return Searched(name, offered), commits, purposeful


def _typed_in_chats(call: Call, corpus: Corpus, workspace: Workspace, rows: IntArray) -> IntArray:
    """Return those passages of captured prompts that the user typed outside work, or has moved everywhere.

    These count as a chat's. Captured work comes as threads.
    """
    prompts = corpus.messages(rows)
    typed = rows.compress(~(prompts.are_by(Author.ASSISTANT) | prompts.are_by(Author.OTHER)))
    if call.authors.may_occur:  # another person's come only with their thread
        typed = typed.compress(corpus.messages(typed).are_by(Author.USER))
    is_chat = are_everywhere(corpus.view, corpus.version.slots.take(typed))
    if len(typed) and not workspace.is_repository and len(in_chats := captured_chats(corpus)):
        is_chat |= is_in(typed, in_chats)
    return typed.compress(is_chat)


def _topic(asked: Question) -> Question:
    return replace(asked, words=without_filler(asked.words, asked.text))


def _has_topic(asked: Question) -> bool:
    """Return False for thanks, and for an order such as "commit"."""
    is_bare = len(asked.words) == 1 and COMMON_TERMS.issuperset(asked.words) and "?" not in asked.text
    return asked.speaker is not None or (bool(asked.words) and not is_bare)
