"""Assemble the memories relevant to a task into one text for a model's prompt.

The words go to the best match, the pinned memories and the next best matches, then to the threads that clearly match,
and then to the rest. Room is kept for the user's later words on the best turns. The items of a note come in their
sections. On request, the newest turns fill what is left.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, Final

from msgspec.structs import replace

from ..call import Call
from ..conflicts.outlines import glance_at
from ..graph.projects import present_name, present_names
from ..recall.corpus import Corpus
from ..recall.corrections import Corrector
from ..recall.filters import filters_of
from ..schema import CLEAR_FIT, CURRENT
from ..selection import spaces_of
from ..threads.excerpts import PASSAGE_CHARACTERS, shortened
from ..threads.finding import UNPREPARED, Finder
from ..threads.later_words import LaterWords
from ..threads.newest import newest_turns
from ..threads.turns import Turns
from .branches import Branch
from .budget import LINE_BYTES_MAX, cut_to_fit, in_turns, lines_of
from .corrected import Footer
from .hits import Context, Found, find, pinned
from .lines import (
    CLOSING,
    CONTEXT_OPENING,
    CUT,
    LIST_LEFT_OUT,
    PARTIAL,
    SHORT_HEADING,
    Excerpt,
    Form,
    Line,
    Notice,
    Record,
)
from .lists import Lists
from .sections import Budget, Sections

_HEADING: Final = f"{CONTEXT_OPENING} about this{CLOSING}"
_PERHAPS_HEADING: Final = f"{CONTEXT_OPENING}, perhaps relevant{CLOSING}"
_RECENT_HEADING: Final = f"{CONTEXT_OPENING} of the newest turns, on any subject{CLOSING}"
_HEADING_WORDS_MIN: Final = 24
"""A smaller budget gets the ``SHORT_HEADING``."""
_FIT_MIN: Final = 0.25
"""Lower than for the hook, since the caller has asked: a missing memory costs more here than a needless one."""
_MEMORIES_MAX: Final = 100
_WORDS_MIN: Final = 2
"""The words of the shortest line; bounds how many memories a budget can hold."""
_WORD_BYTES_MAX: Final = 8
"""A line counts at least a word for this many bytes, since some scripts have no spaces."""
_LEADING: Final = 5
"""The matches that go before the threads, in up to half of the words."""
_THREADS_SHARE: Final = 0.25
"""Without threads, one decision in 13 is lost. With twice this share, BEAM's evidence falls by two points."""
_LATER_WORDS: Final = 50
"""The most words of later turns. With 100, BEAM's evidence falls by almost two points."""
_GUESS: Final = "perhaps related"
_SECTION_WORDS: Final = 12
"""Words that a section's first line has beyond those of a line with its path."""


def context_of(
    call: Call, task: str, words_max: int, fit_min: float | None, selection: Mapping[str, Any], *, recent: bool
) -> Context:
    """Fill ``words_max`` words with what is known about a task."""
    count = max(1, min(_MEMORIES_MAX, words_max // _WORDS_MIN))
    matches = find(call, task, count, selection, fit_min=fit_min or 0.0, only_current=True)
    lacking = Branch(call, selection.get("current_project"), selection.get("branch")).reasons(matches)
    matches = [memory for memory in matches if memory.id not in lacking]
    if fit_min is None and matches and not _is_fair(matches[0]):
        matches = []
    here = selection.get("current_project") or ([selection["project"]] if selection.get("project") else None)
    spaces = spaces_of(call, selection)
    here = None if here is None else present_names(call, here, spaces)
    matched = {memory.id: memory for memory in matches}
    # A pinned memory comes whole, and keeps what its match has found out about it.
    always = [
        replace(matched.get(memory.id, memory), content=memory.content, passage=[])
        for memory in pinned(call, spaces, here)
    ]
    fit = matches[0].fit if matches else 0.0
    if not (matches or always or recent):
        return Context("", [], 0, 0, fit)

    heading = _HEADING if fit >= CLEAR_FIT or always else _PERHAPS_HEADING
    if words_max < _HEADING_WORDS_MIN:
        heading = SHORT_HEADING
    form = Form(with_ids=call.is_by_model, here=here or ())
    record = Record(
        heading, form, Footer(Corrector(call, task, here, metadata=selection.get("metadata")), form), _words
    )
    turns = _turns(call, selection, spaces, CURRENT if _takes_threads(selection) else ())
    filling = _Filling(record, Finder(turns, here or ()), Lists(call), task, words_max)
    lines = lines_of(call, matches[:1], max(LINE_BYTES_MAX, words_max * _WORD_BYTES_MAX // 3))
    lines, pins = lines + lines_of(call, matches[1:]), lines_of(call, always)
    if any(memory.heading for memory in matches):
        filling.with_sections(Sections(call, task, selection), lines, pins)
    else:
        filling.with_lines(lines, pins)

    newest = Record(_RECENT_HEADING, form, record.footer, _words)
    if recent:
        _add_newest(call, newest, record, words_max - record.size, selection)

    given = {memory.id: memory for memory in (*record.memories, *newest.memories)}
    call.giving(list(given.values()))
    text = "\n".join([*record.lines(), *newest.lines(), *record.footer.lines()])
    left_out = len({memory.id for memory in (*matches, *always)} - given.keys())
    return Context(text, list(given), len(text.split()), left_out, fit)


class _Filling:
    """Adds the lines for a task to a record, within ``words_max``."""

    def __init__(self, record: Record, finder: Finder, lists: Lists, task: str, words_max: int) -> None:
        self._record, self._finder, self._task, self._words_max = record, finder, task, words_max
        self._lists = lists

    def with_lines(self, matches: Sequence[Line], pins: Sequence[Line]) -> None:
        """Add the matches and the pinned memories, and the threads that clearly match."""
        record, words_max = self._record, self._words_max
        self._add_best(matches)
        self._add(pins, words_max)
        if not matches:
            return
        leading = [line.memory.id for line in matches[:_LEADING]]
        later = self._finder.later_words(self._task, leading)
        unreserved = words_max - min(_LATER_WORDS, record.size_with(self._later_lines(later, leading)) - record.size)
        self._add(matches[:_LEADING], min(unreserved, (record.size + words_max) // 2))
        threads = self._finder.matching(self._task, UNPREPARED).clear
        until = min(unreserved, record.size + _THREADS_SHARE * words_max)
        for part in in_turns(thread.parts() for thread in threads):
            record.add(part, until)
        until = min(words_max, record.size + _LATER_WORDS)
        for line in self._later_lines(later, [memory.id for memory in record.memories]):
            record.add([line], until)
        self._add(matches, words_max)

    def _later_lines(self, later: LaterWords, quoted: Sequence[str]) -> list[Line]:
        """Return the lines of later words. Part of a long prompt displaces a match, so it must tell of a change."""
        chosen = later.chosen(lambda hit: hit.passage.id in quoted)
        kept = (one for one in chosen if CUT not in one.words or glance_at(one.words, "").is_change)
        return [self._finder.line_of(one, _GUESS) for one in kept]

    def with_sections(self, sections: Sections, matches: Sequence[Line], pins: Sequence[Line]) -> None:
        """Like ``with_lines``, but give the items of notes in sections. Other matches yield room only to the best."""
        record, words_max, best = self._record, self._words_max, matches[0]
        listed = sections.members([line.memory for line in matches])
        singles = [line for line in matches if line.memory.id not in listed]
        if best.memory.id in listed:
            self._add(pins, words_max - _words(best.text) - _SECTION_WORDS)
            close = [line for line in singles if line.memory.match >= best.memory.match / 2]
            self._add(close, record.size + (words_max - record.size) // 3)
        else:
            trial = _Filling(record.copy(), self._finder, self._lists, self._task, words_max)
            trial.with_lines(matches, pins)
            fitting = {memory.id for memory in trial._record.memories}
            self.with_lines([line for line in singles if line.memory.id in fitting], pins)
        excerpts = self._excerpts(sections, matches)
        quoted = {memory.id for excerpt in excerpts for memory in excerpt.memories}
        if best.memory.id in listed - quoted:  # where its section does not fit, a bare match is better than none
            bare = [replace(line, marks=(PARTIAL,)) if line.memory.id in listed else line for line in matches]
            self._add_best(bare)
            self._add(bare, words_max)
        else:
            record.add(excerpts, words_max)
            self._add(singles, words_max)

    def _excerpts(self, sections: Sections, matches: Sequence[Line]) -> list[Excerpt]:
        """Return the sections that fit the words that are left."""
        budget = Budget(self._words_max - self._record.size, lambda text: _words(text) + 1, _SECTION_WORDS)
        while budget.total > 0:
            excerpts = sections.of([line.memory for line in matches], budget, keeps_matches=False)
            excess = self._record.size_with(excerpts) - self._words_max  # days and marks are not in the budget
            if excess <= 0:
                return excerpts
            budget = budget._replace(total=budget.total - max(excess, budget.total // 50))
        return []

    def _add_best(self, matches: Sequence[Line]) -> None:
        """Add the best match that may be given, and cut it if it does not fit. Instructions are never cut."""
        record, words_max = self._record, self._words_max
        parts = (self._finder.part_for(line, self._task, is_needed=True) for line in matches)
        if not (part := next(filter(None, parts), None)):
            return
        if self._lists.of(part[0].memory) is None:
            weight = self._finder.weight(self._task)
            record.add(cut_to_fit(part, lambda lines: record.size_with(lines) <= words_max, weight), words_max)
        elif not record.add(self._lists.around(part), words_max):
            record.add([Notice(part[0].memory.id, LIST_LEFT_OUT)], words_max)

    def _add(self, lines: Sequence[Line], until: int) -> None:
        for line in lines:
            if self._record.size_with([line]) <= until:  # reading its turn costs more than this
                self._record.add(self._lists.around(self._finder.part_for(line, self._task)), until)


def _is_fair(best: Found) -> bool:
    """Return whether a best match is worth giving. A question about a speaker may share few words with its answer."""
    return best.fit >= _FIT_MIN or bool(best.parts.get("speaker") and best.parts.get("text"))


def _add_newest(call: Call, newest: Record, matches: Record, words_max: int, selection: Mapping[str, Any]) -> None:
    """Add the newest turns of one space, except for the messages that are among the matches."""
    if (space := _own_space(call, selection)) is None:
        return
    statuses = [status for status in selection.get("statuses") or CURRENT if status in CURRENT]
    given = {memory.id for memory in matches.memories}

    def fits(lines: Sequence[Line]) -> bool:
        return newest.size_with(lines) <= words_max

    for messages in newest_turns(_turns(call, selection, [space], statuses), space):
        part = [_brief(line) for line in lines_of(call, messages) if line.memory.id not in given]
        if not fits(part):
            if not newest.size:
                newest.add(cut_to_fit(part, fits), words_max)
            return  # an earlier turn must not come without this one, which may overrule it
        newest.add(part, words_max)


def _brief(line: Line) -> Line:
    """Shorten a message, so that one long reply does not push out what the user said before."""
    is_reply = line.memory.source == "llm_inference"
    return replace(line, text=shortened(line.text, PASSAGE_CHARACTERS if is_reply else LINE_BYTES_MAX))


def _own_space(call: Call, selection: Mapping[str, Any]) -> str | None:
    """Return the user's own among the searched spaces: the only one, the one in ``space``, or the caller's home."""
    spaces, rights = spaces_of(call, selection), call.context.caller.spaces
    own = selection.get("space")
    if own is None:
        own = spaces[0] if len(spaces) == 1 else rights and rights.home
    return own if own in spaces else None


def _turns(call: Call, selection: Mapping[str, Any], spaces: list[str], statuses: Sequence[str]) -> Turns:
    """Return the turns whose messages are selected."""
    corpus = Corpus(call, spaces, statuses)
    filters = list(filters_of(corpus, selection))
    if (project := selection.get("project")) is not None:
        filters.append(partial(corpus.in_projects, projects=[present_name(call, project, spaces)]))
    return Turns(call, corpus, filters)


def _takes_threads(selection: Mapping[str, Any]) -> bool:
    """Return False for a selection of single messages, such as those of one speaker."""
    return not any(selection.get(name) for name in ("speaker", "types", "importance", "confidence", "statuses"))


def _words(text: str) -> int:
    return max(len(text.split()), len(text.encode()) // _WORD_BYTES_MAX)
