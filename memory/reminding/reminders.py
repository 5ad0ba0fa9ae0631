"""Choose what a model is told with a prompt."""

from __future__ import annotations

import re
from typing import Final

from ..call import Call
from ..recall.corpus import Corpus
from ..recall.times import Calendar
from ..schema import CLEAR_FIT
from ..search.sections import Budget, Sections
from ..threads.finding import RECORD, THREADS_BYTES, UNDER_WAY, UNPREPARED, whole_threads
from .briefing import STOPPED
from .earlier import EarlierThreads
from .offer import Offer, Reason, Workspace, line_bytes
from .prompts import errors, mentions, searches
from .stored import Stored

MEMORIES_MAX, PERHAPS_MAX = 5, 4
"""The most stored memories with a clear match, and without one."""
LINES_MAX: Final = 3
"""The most threads that are given as one line each."""
FIXES_MAX: Final = 2
"""The most memories, and the most threads, for errors."""
FIX_BYTES: Final = 1_000
"""The length of a thread that is given for an error."""
SEARCHED_MAX: Final = 1_500
"""Characters of a prompt that threads are searched for. A plan states its subject at the start."""
TEXT_BYTES_MAX: Final = 8_000
"""With a briefing before them, reminders stay within every client's limit."""

_SECTIONS_BYTES: Final = 6_500
"""The length of all sections of notes."""
_HEADING_BYTES: Final = 200
_STORED_BYTES: Final = 1_500
"""What threads leave for the stored memories that fit."""
_STORED: Final = Reason("the following, which may be relevant", "fits the prompt")
_STORED_PERHAPS: Final = Reason(
    "the following, which perhaps bears on this; ignore what does not", "perhaps fits the prompt"
)
_FIX: Final = _STORED._replace(why="mentions this error")
_THREAD: Final = Reason(RECORD, "an earlier session on this subject")
_THREAD_OF_FIX: Final = Reason(RECORD, "an earlier session with this error")
_THREAD_OF_DAY: Final = Reason(RECORD, "a session of the time that was asked about")
_PERHAPS: Final = Reason(
    "earlier threads that perhaps concern this; recall an id to read one", "an earlier session, perhaps on this subject"
)
_PERHAPS_LATER: Final = Reason("a later thread that perhaps amends this", "a later session that perhaps amends this")
_WHERE_STOPPED: Final = re.compile(
    r"\b(?:le(?:ft|ave) (?:it |things )?off|where (?:were|was|did) (?:we|i)(?: (?:stop|get to)\b|\W*$)"
    r"|what (?:were|was|did) (?:we|i) (?:do(?:ing)? last|(?:doing|working on)\W*$)|(?:last|previous) session\W*$"
    r"|wo (?:waren|sind) wir (?:stehen|\W*$))|前回の続き",
    re.IGNORECASE,
)


def add_reminders(
    call: Call, corpus: Corpus, workspace: Workspace, offer: Offer, prompt: str, fit_min: float | None, is_first: bool
) -> float:
    """Add the memories that fit a prompt to an offer. Return the fit of the best one that was stored on purpose."""
    stored, earlier = Stored(call, corpus, workspace), EarlierThreads(call, corpus, workspace)
    texts, pasted = searches(prompt), errors(prompt)
    each = (stored.fitting(text, MEMORIES_MAX) for text in texts)
    fits = max(each, key=lambda found: max((fit for _, fit in found), default=0))
    best, fit = max(fits, key=lambda pair: pair[1], default=(None, 0.0))
    fit_min = stored.fit_min if fit_min is None else fit_min
    # Weaker memories come along with the best one, but not after it.
    least = 0.0 if best and fit >= fit_min and not offer.has_given(best) else fit_min
    fixes = [one for error in pasted for one, _ in stored.fitting(error, MEMORIES_MAX) if mentions(one.content, error)]
    fitting = [one for one, own in fits if own >= least]
    is_clear = any(own >= CLEAR_FIT and not offer.has_given(one) for one, own in fits)

    # A pasted error is matched strictly, below: one that differs in a name has most words in common.
    searched = texts[0] if pasted else prompt[:SEARCHED_MAX]
    searched = "\n".join(line for line in searched.splitlines() if not errors(line))
    clear, weak = earlier.finder.matching(searched, UNPREPARED if is_first else UNDER_WAY)
    room = TEXT_BYTES_MAX - offer.size_bytes - (_STORED_BYTES if fitting or fixes else _HEADING_BYTES)
    quotes = whole_threads(clear, min(THREADS_BYTES, room))
    quoted = {message.id for quote in quotes for message in quote.messages}
    until_bytes = TEXT_BYTES_MAX - sum(quote.size_bytes + _HEADING_BYTES for quote in quotes)
    sure, unsure = ([*fixes, *fitting], []) if is_clear else (fixes, fitting)
    for reason, memories, count_max in ((_STORED, sure, MEMORIES_MAX), (_STORED_PERHAPS, unsure, PERHAPS_MAX)):
        others = [memory for memory in memories if memory.id not in quoted]
        excerpts = []
        if any(memory.heading for memory in others):
            singles = sum(line_bytes(memory) for memory in others if not memory.heading)
            budget = Budget(min(_SECTIONS_BYTES, until_bytes - offer.size_bytes - singles - _HEADING_BYTES))
            sections = Sections(call, texts[0], {}, is_discreet=workspace.is_repository)
            excerpts = sections.of(others, budget, fills=fit >= CLEAR_FIT)
        offer.add(reason, others, count_max, until_bytes, earlier.finder.answer_to, excerpts)

    count = offer.add_threads(_THREAD, quotes, len(quotes), TEXT_BYTES_MAX)
    count += _add_solved(earlier, offer, pasted)
    if stored.dates:
        of_dates = earlier.within(Calendar(corpus, call.now), stored.dates)
        offer.add_threads(_THREAD_OF_DAY, of_dates, LINES_MAX, TEXT_BYTES_MAX)
    elif _WHERE_STOPPED.search(texts[0]):
        offer.add_threads(STOPPED, earlier.latest(), LINES_MAX, TEXT_BYTES_MAX)
    elif clear:
        offer.add_threads(_PERHAPS_LATER, (thread.brief("perhaps") for thread in weak), 1, TEXT_BYTES_MAX)
    else:
        offer.add_threads(_PERHAPS, (thread.brief("perhaps") for thread in weak), LINES_MAX - count, TEXT_BYTES_MAX)
    return fit


def add_fixes(call: Call, corpus: Corpus, workspace: Workspace, offer: Offer, failures: list[str]) -> None:
    """Add the stored memories and the earlier threads that are about some error lines."""
    stored, earlier = Stored(call, corpus, workspace), EarlierThreads(call, corpus, workspace)
    for error in failures:
        fixes = [memory for memory, _ in stored.fitting(error, MEMORIES_MAX) if mentions(memory.content, error)]
        offer.add(_FIX, fixes, FIXES_MAX, TEXT_BYTES_MAX, earlier.finder.answer_to)
    _add_solved(earlier, offer, failures)


def _add_solved(earlier: EarlierThreads, offer: Offer, failures: list[str]) -> int:
    solved = (thread.whole(FIX_BYTES) for error in failures for thread in earlier.solving(error))
    return offer.add_threads(_THREAD_OF_FIX, solved, FIXES_MAX, TEXT_BYTES_MAX)
