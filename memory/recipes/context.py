"""``context``: the memories that are relevant to a task, within a budget of words. ``CONTEXT`` is the recipe."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import cached_property
from itertools import accumulate
from math import ceil
from operator import attrgetter
from statistics import fmean
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from ..call import Call
from ..conflicts.outlines import glance_at
from ..correcting.corrector import Corrector
from ..graph.projects import names_at, present_names
from ..model.typed import QUESTION_MARKS
from ..outputs import Context, Found
from ..packing.footer import Footer
from ..packing.lists import Lists
from ..packing.packer import Packer
from ..packing.parts import LINE_BYTES_MAX, Drafts, in_turns, lines_of
from ..packing.recipe import Recipe, Step, at_most, leaving, share, share_of_rest
from ..packing.sections import Budget, Sections
from ..ranking.hits import load_pinned_memories, load_results
from ..ranking.listing import listed_types
from ..ranking.missing import Missing
from ..ranking.searching import Recalled, run_search
from ..ranking.small_talk import SHORT_MAX
from ..response import Given, Response
from ..schema import CLEAR_FIT, CURRENT
from ..search.branches import Branch
from ..search.pipelines import FOR_CONTEXT
from ..selecting.conditions import InProject
from ..selecting.corpus import Corpus
from ..selecting.request import ContextRequest, Criteria, SearchRequest
from ..selecting.turns import Turns
from ..threads.finding import UNPREPARED, Finder
from ..threads.later_words import LaterWords
from ..threads.newest import newest_turns
from ..writing.excerpts import PASSAGE_CHARACTERS, shortened
from ..writing.lines import (
    CLOSING,
    CONTEXT_OPENING,
    CUT,
    LIST_LEFT_OUT,
    PARTIAL,
    RECALL_THEM,
    SHORT_HEADING,
    Excerpt,
    Form,
    Line,
    Notice,
    missing_line,
)

_HEADING: Final = f"{CONTEXT_OPENING} about this{CLOSING}"
_PERHAPS_HEADING: Final = f"{CONTEXT_OPENING}, perhaps relevant{CLOSING}"
_RECENT_HEADING: Final = f"{CONTEXT_OPENING} of the newest turns, on any subject{CLOSING}"
_HEADING_WORDS_MIN: Final = 24
"""A smaller budget gets the ``SHORT_HEADING``."""
_FIT_MIN: Final = 0.25
"""Lower than for the hook, since the caller has asked: a missing memory costs more here than a needless one."""
_LEADING_MATCHES: Final = 5
_DISPLACED_FIT_MIN: Final = 0.35
"""What words alone must reach if meaning has moved their match behind the leading ones. At ``_FIT_MIN``, unrelated
prompts on REALTALK get a context 15 points more often than if meaning lowers matches, and at this value 6 points.
"""
_MATCHES: Final = 100
"""The matches that are tried, unless a budget is very small or large."""
_WORDS_MIN: Final = 2
"""The words of the shortest line."""
_WORDS_USUAL: Final = 10
"""The words of a short line. With ``_WORDS_MIN``, it tells how many memories a budget can hold."""
_NOTICE_WORDS: Final = 8
"""The length of the line that says what is missing. With 15 words, BEAM's evidence falls by half a point."""
_WORD_BYTES_MAX: Final = 8
"""A line counts at least a word for this many bytes, since some scripts have no spaces."""
_LEADING: Final = 5
"""The matches that go before the threads."""
_LATER_WORDS: Final = 50
"""The most words of later turns. With 100, BEAM's evidence falls by almost two points."""
_GUESS: Final = "perhaps related"
_SECTION_WORDS: Final = 12
"""Words that a section's first line has beyond those of a line with its path."""


def context_of(call: Call, request: ContextRequest) -> Response[Context]:
    """Fill a budget of words with what is known about a task."""
    criteria = request.criteria
    recalled, found = _search(call, request)
    lacking = Branch(call, request.current_project, request.branch).reasons(found)
    matches = [memory for memory in found if memory.id not in lacking]
    if request.fit_min is None and matches and not _are_fair(matches, recalled.best_match):
        matches = []
    here = _find_projects(call, request)
    matched = {memory.id: memory for memory in matches}
    # A pinned memory comes whole, and keeps what its match has found out about it.
    always = [
        replace(matched.get(memory.id, memory), content=memory.content, passage=[])
        for memory in load_pinned_memories(
            call, criteria.spaces, None if here is None else names_at(call, here, request.branch)
        )
    ]
    fit = matches[0].fit if matches else 0.0
    if not (matches or always or request.wants_newest):
        return Response(Context("", [], 0, 0, fit))

    heading = _HEADING if fit >= CLEAR_FIT or always else _PERHAPS_HEADING
    if request.words_max < _HEADING_WORDS_MIN:
        heading = SHORT_HEADING
    corrector = Corrector(call, request.task, here, metadata=criteria.metadata)
    packer = Packer(Footer(corrector, Form(call.is_by_model, here or (), request.cites)), _count_words)
    packer.want("matches", list({memory.id: memory for memory in (*matches, *always)}.values()))
    turns = _select_turns(call, criteria, criteria.spaces, CURRENT if _takes_threads(criteria) else ())
    drafts = Drafts(call, [*matches, *always])
    best_bytes_max = max(LINE_BYTES_MAX, request.words_max * _WORD_BYTES_MAX // 3)
    lines = [drafts.draft(best, best_bytes_max) for best in matches[:1]]
    lines += map(drafts.draft, matches[1:])
    has_items = any(memory.heading for memory in matches)
    read = _Read(
        call=call,
        task=request.task,
        criteria=criteria,
        budget=request.words_max,
        packer=packer,
        heading=heading,
        finder=Finder(turns, here or ()),
        lists=Lists(call),
        drafts=drafts,
        matches=lines,
        pins=list(map(drafts.draft, always)),
        sections=Sections(call, request.task, criteria) if has_items else None,
        wants_newest=request.wants_newest,
        missing=recalled.missing if matches else None,
        refused=set(lacking),
    )
    CONTEXT.run(read)

    packed = {memory.id: memory for memory in packer.memories}
    text = "\n".join(packer.lines())
    result = Context(
        text=text,
        ids=list(packed),
        words=len(text.split()),
        left_out=packer.left_out("matches"),
        fit=fit,
        missing=read.missing_count,
    )
    given = Given.of(list(packed.values()))
    quoted = recalled.add_reasons([hit for hit in recalled.hits if hit.passage.id in packed])
    reasons = {hit.passage.id: hit.why for hit in quoted if hit.passage.id in matched}
    return Response(result, replace(given, why=given.why | reasons))


def _search(call: Call, request: ContextRequest) -> tuple[Recalled, list[Found]]:
    """Search for as many matches as the budget can hold, and read them unless the fit is too low."""
    search = SearchRequest(
        question=request.task,
        criteria=request.criteria,
        limit=max(1, min(_MATCHES, request.words_max // _WORDS_MIN), request.words_max // _WORDS_USUAL),
        fit_min=request.fit_min or 0.0,
        current_project=request.current_project,
    )
    lap = call.context.profile and call.context.profile.stopwatch()
    recalled = _list_if_asked(call, request.task, search) or run_search(call, search, FOR_CONTEXT, lap)
    found = (
        load_results(call, recalled.fit, recalled.hits, recalled.documents) if recalled.fit >= search.fit_min else []
    )
    if lap:
        lap("ReadMemories", len(found))
    return recalled, found


def _list_if_asked(call: Call, task: str, search: SearchRequest) -> Recalled | None:
    """List the memories for "What do you know about me?" and "List all decisions", but not for "I know"."""
    types = listed_types(task)
    if types is None or not (types or task.rstrip().endswith(QUESTION_MARKS)):
        return None
    listed = run_search(call, search.as_listing(types), FOR_CONTEXT)
    return listed if listed.hits else None


def _find_projects(call: Call, request: ContextRequest) -> list[str] | None:
    """Return the names of the project that the text is for: the current one, or else the selected one."""
    if request.current_project:
        return present_names(call, request.current_project, request.criteria.spaces)
    selected = request.criteria.find(InProject)
    return [selected.name] if selected and selected.name else None


class _Read(Struct, dict=True, kw_only=True):
    """The sources of one text, and the steps that offer them to its packer."""

    call: Call
    task: str
    criteria: Criteria
    budget: int
    packer: Packer
    heading: str
    finder: Finder
    lists: Lists
    drafts: Drafts
    matches: Sequence[Line]
    pins: Sequence[Line]
    """The lines of ``matches`` and ``pins`` are drafts, which are completed only if they may fit."""
    sections: Sections | None
    """None if no match is an item of a note."""
    wants_newest: bool
    missing: Missing | None
    refused: set[str]
    """The ids of the matches that no budget would give, such as routine orders."""
    missing_count: int = 0

    # --- matches as lines

    @cached_property
    def lines(self) -> Sequence[Line]:
        """The matches that go before any section: those that would fit if no item came in its section."""
        if self.sections is None:
            return self.matches
        if self.is_item_best:
            return []
        footer = Footer(self.packer.footer.corrector, self.packer.footer.form)
        trial = replace(self, packer=Packer(footer, _count_words), sections=None, wants_newest=False, missing=None)
        CONTEXT.run(trial)
        return [line for line in self.singles if trial.packer.has_line_of(line.memory.id)]

    def clear_threads(self, until: float) -> None:
        for part in self._thread_parts:
            self.packer.add(self.heading, part, until)

    def short_turns(self, until: float) -> None:
        for part in self._thread_parts:
            if all(len(line.memory.content) < SHORT_MAX and line.place and line.place.role == "user" for line in part):
                self.packer.add(self.heading, part, until)

    @cached_property
    def _thread_parts(self) -> list[list[Line]]:
        return list(in_turns(thread.parts() for thread in self.finder.matching(self.task, UNPREPARED).clear))

    def later_words(self, until: float) -> None:
        for line in self._make_later_lines(self.packer.has_line_of):
            self.packer.add(self.heading, [line], until)

    @cached_property
    def _later(self) -> LaterWords:
        return self.finder.later_words(self.task, [line.memory.id for line in self.lines[:_LEADING]])

    @cached_property
    def room_for_later_words(self) -> int:
        """What the later words on the leading matches need, before those matches are added."""
        if not self.lines:
            return 0
        lines = self._make_later_lines({line.memory.id for line in self.lines[:_LEADING]}.__contains__)
        return min(_LATER_WORDS, self.packer.size_with(self.heading, lines) - self.packer.size)

    def _make_later_lines(self, is_quoted: Callable[[str], bool]) -> list[Line]:
        """Return the lines of later words. Part of a long prompt displaces a match, so it must tell of a change."""
        repeated = {line.memory.content for line in self.matches if line.memory.times > 1}  # these have their number
        chosen = self._later.chosen(lambda hit: is_quoted(hit.passage.id) or hit.passage.text in repeated)
        kept = (one for one in chosen if CUT not in one.words or glance_at(one.words, "").is_change)
        return [self.finder.line_of(one, _GUESS) for one in kept if self.finder.may_overrule(one)]

    def add_best(self, matches: Sequence[Line], until: float) -> None:
        """Add the best match that may be given, and cut it if it does not fit. Instructions are never cut."""
        packer = self.packer
        heading = self.heading
        parts = (self.finder.part_for(line, self.task, is_needed=True) for line in map(self.drafts.completed, matches))
        if not (part := next(filter(None, parts), None)):
            return
        if self.lists.of(part[0].memory) is None:
            packer.add(heading, packer.fitted(heading, part, until, self.finder.weight(self.task)), until)
        elif not packer.add(heading, self.lists.around(part), until):
            packer.add(heading, [Notice(part[0].memory.id, LIST_LEFT_OUT)], until)

    def add(self, lines: Iterable[Line], until: float) -> None:
        """Add the lines that fit. Each test costs less than the next, and reading a line's turn costs the most."""
        packer = self.packer
        for draft in lines:
            may_fit = packer.size + _count_words(draft.text) < until or packer.has_given(draft.memory)
            if may_fit and packer.size_with(self.heading, [line := self.drafts.completed(draft)]) <= until:
                if part := self.lists.around(self.finder.part_for(line, self.task)):
                    packer.add(self.heading, part, until)
                else:
                    self.refused.add(line.memory.id)

    # --- items of notes

    @cached_property
    def _item_ids(self) -> set[str]:
        return self.sections.members([line.memory for line in self.matches]) if self.sections else set()

    @property
    def singles(self) -> list[Line]:
        return [line for line in self.matches if line.memory.id not in self._item_ids]

    @property
    def is_item_best(self) -> bool:
        return self.sections is not None and self.matches[0].memory.id in self._item_ids

    def room_for_best_item(self) -> int:
        return _count_words(self.matches[0].text) + _SECTION_WORDS if self.is_item_best else 0

    @cached_property
    def excerpts(self) -> list[Excerpt]:
        """The sections that fit the words that are left."""
        budget = Budget(self.budget - self.packer.size, lambda text: _count_words(text) + 1, _SECTION_WORDS)
        while self.sections and budget.total > 0:
            excerpts = self.sections.of([line.memory for line in self.matches], budget, keeps_matches=False)
            excess = self.packer.size_with(self.heading, excerpts) - self.budget  # days and marks are not in the budget
            if excess <= 0:
                return excerpts
            budget = budget._replace(total=budget.total - max(excess, budget.total // 50))
        return []

    def lacks_best_section(self) -> bool:
        quoted = (memory.id for excerpt in self.excerpts for memory in excerpt.memories)
        return self.is_item_best and self.matches[0].memory.id not in quoted

    def has_sections(self) -> bool:
        return self.sections is not None and not self.lacks_best_section()

    @property
    def close_singles(self) -> list[Line]:
        return [line for line in self.singles if line.memory.match >= self.matches[0].memory.match / 2]

    def bare_items(self, until: float) -> None:
        bare = [replace(line, marks=(PARTIAL,)) if line.memory.id in self._item_ids else line for line in self.matches]
        self.add_best(bare, until)
        self.add(bare, until)

    # --- what is left out

    @cached_property
    def room_for_notice(self) -> int:
        """The words that are kept for ``notice``. None are if the matches will fit, even with their days and turns."""
        sizes = accumulate(_count_words(line.text) + _WORDS_USUAL // 2 for line in self.matches)
        may_be_cut = self.missing is not None and any(size >= self.budget / 2 for size in sizes)
        return _NOTICE_WORDS if may_be_cut and self.budget >= _HEADING_WORDS_MIN else 0

    def last_matches(self, until: float) -> None:
        """Use the room of the notice, if no notice is needed or if that makes the text complete."""
        rest = [line for line in self.singles if not self.packer.has_given(line.memory)]
        may_fit = self.packer.size + _WORDS_MIN * len(rest) <= until
        fits = may_fit and self.packer.size_with(self.heading, list(map(self.drafts.completed, rest))) <= until
        if fits or not self._count_missing():
            self.add(rest, until)

    def _count_missing(self) -> int:
        assert self.missing is not None
        given = {memory.id for memory in self.packer.memories}
        return self.missing.count(given, may_get=lambda hit: hit.passage.id not in self.refused)

    def room_at_end(self) -> int:
        return self.room_for_later_words + self.room_for_notice

    def notice(self, until: float) -> None:
        """Say how many good matches are missing, and how to get them as far as there is room for that."""
        if not (count := self._count_missing()):
            return
        self.missing_count = count
        advice = RECALL_THEM if self.call.is_by_model else f"words={self._estimate_budget(count)} gives all"
        for line in missing_line(count, advice), missing_line(count):
            if self.packer.add_own_line(line, until):
                break

    def _estimate_budget(self, count: int) -> int:
        """Return a budget with room for further matches like the leading ones, beside the shares of other steps."""
        line = max(
            _WORDS_USUAL, fmean(_count_words(line.text) for line in self.matches[:_WORDS_USUAL]) + _WORDS_USUAL / 2
        )
        return 100 * ceil(1.5 * (self.budget + count * line) / 100)

    # --- the end of the conversation

    def newest_turns(self, until: float) -> None:
        """Add the newest turns of one space, except for the messages that are among the matches."""
        call = self.call
        packer = self.packer
        if (space := _find_own_space(call, self.criteria)) is None:
            return
        statuses = [status for status in self.criteria.statuses or CURRENT if status in CURRENT]
        start = packer.size
        for messages in newest_turns(_select_turns(call, self.criteria, [space], statuses), space):
            part = [_shorten_message(line) for line in lines_of(call, messages) if not packer.has_given(line.memory)]
            if packer.size_with(_RECENT_HEADING, part) > until:
                if packer.size == start:
                    packer.add(_RECENT_HEADING, packer.fitted(_RECENT_HEADING, part, until), until)
                return  # an earlier turn must not come without this one, which may overrule it
            packer.add(_RECENT_HEADING, part, until)


def _add_chosen(chosen: Callable[[_Read], Iterable[Line]]) -> Callable[[_Read, float], None]:
    return lambda read, until: read.add(chosen(read), until)


_HAS_LINES: Final = attrgetter("lines")
_IS_ITEM_BEST: Final = attrgetter("is_item_best")
_LEAVING_LATER_WORDS: Final = leaving(_Read.room_at_end)
_LEAVING_NOTICE: Final = leaving(attrgetter("room_for_notice"))

CONTEXT: Final[Recipe[_Read]] = Recipe(
    # It is cut if need be, so that a small budget still gets the answer.
    Step("best match", lambda read, until: read.add_best(read.lines, until)),
    # The user wants these known whatever the task is.
    Step("pinned", _add_chosen(lambda read: read.pins), leaving(_Read.room_for_best_item)),
    # Before the threads, which would otherwise use up the room for a question of fact.
    Step("leading matches", _add_chosen(lambda read: read.lines[:_LEADING]), share_of_rest(0.5), _LEAVING_LATER_WORDS),
    # A new problem resembles the start of an old thread, but its decision is at the end. Without threads, one decision
    # in 13 is lost. With twice this share, BEAM's evidence falls by two points.
    Step("threads", _Read.clear_threads, share(0.25), _LEAVING_LATER_WORDS, when=_HAS_LINES),
    # In a chat, "Please remove the second item" changes a document without a word of it.
    Step("short turns", _Read.short_turns, share(0.15), _LEAVING_LATER_WORDS, when=_HAS_LINES),
    # What the user said later may overrule a quoted turn, in words that do not match the task.
    Step("later words", _Read.later_words, at_most(_LATER_WORDS), _LEAVING_NOTICE, when=_HAS_LINES),
    Step("other matches", _add_chosen(lambda read: read.lines), _LEAVING_NOTICE),
    # A long list must not push out a memory that answers almost as well as its item.
    Step("close matches", _add_chosen(lambda read: read.close_singles), share_of_rest(1 / 3), when=_IS_ITEM_BEST),
    # One item of a list would pass for all of it.
    Step("sections", lambda read, until: read.packer.add(read.heading, read.excerpts, until), when=_Read.has_sections),
    Step("matches beside sections", _add_chosen(lambda read: read.singles), _LEAVING_NOTICE, when=_Read.has_sections),
    # Where its section does not fit, a bare match is better than none.
    Step("bare items", _Read.bare_items, when=_Read.lacks_best_section),
    # A complete text needs no room for a notice.
    Step("last matches", _Read.last_matches, when=attrgetter("room_for_notice")),
    # A model cannot know what it was not given, and would add up what it has.
    Step("notice", _Read.notice, when=attrgetter("missing")),
    # A chatbot that keeps no history of its own asks for these.
    Step("newest turns", _Read.newest_turns, when=attrgetter("wants_newest")),
)


def _are_fair(matches: Sequence[Found], best_match: float) -> bool:
    """Return whether some matches are worth giving. A question about a speaker may share few words with its answer."""
    best = matches[0]
    # Meaning may have moved the best match by words to any place, and may have lowered the fit.
    candidates = matches if "meaning" in best.parts else [best]
    has_speaker = any(match.parts.get("speaker") and match.parts.get("text") for match in candidates)
    leading = max(best.fit, *(match.match for match in matches[:_LEADING_MATCHES]))
    return leading >= _FIT_MIN or round(best_match, 3) >= _DISPLACED_FIT_MIN or has_speaker


def _shorten_message(line: Line) -> Line:
    """Shorten a message, so that one long reply does not push out what the user said before."""
    is_reply = line.memory.source == "llm_inference"
    return replace(line, text=shortened(line.text, PASSAGE_CHARACTERS if is_reply else LINE_BYTES_MAX))


def _find_own_space(call: Call, criteria: Criteria) -> str | None:
    """Return the user's own among the searched spaces: the only one, the one in ``space``, or the caller's home."""
    spaces = criteria.spaces
    rights = call.context.caller.spaces
    own = criteria.main_space
    if own is None:
        own = spaces[0] if len(spaces) == 1 else rights and rights.home
    return own if own in spaces else None


def _select_turns(call: Call, criteria: Criteria, spaces: list[str], statuses: Sequence[str]) -> Turns:
    """Return the turns of some spaces whose messages have these statuses, and satisfy the conditions."""
    corpus = Corpus(call, spaces, statuses)
    return Turns(call, corpus, criteria.masks(corpus))


def _takes_threads(criteria: Criteria) -> bool:
    """Return False if the criteria select single messages, such as those of one speaker."""
    return not criteria.statuses and all(condition.keeps_threads for condition in criteria.conditions)


def _count_words(text: str) -> int:
    return max(len(text.split()), len(text.encode()) // _WORD_BYTES_MAX)
