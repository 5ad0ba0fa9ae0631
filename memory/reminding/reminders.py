"""Choose what a model is told with a prompt."""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import partial
from itertools import islice
from typing import Final

from ..call import Call
from ..recall.corpus import Corpus
from ..recall.patterns import objects
from ..schema import CLEAR_FIT
from ..search.budget import LINE_BYTES_MAX
from ..search.sections import Budget, Sections, line_bytes
from ..text.links import LINK, is_word
from ..threads.excerpts import plan_heading
from ..threads.finding import UNDER_WAY, UNPREPARED, Finder, Matches, Thresholds
from ..threads.matching import is_informative
from ..threads.quoting import SHORT_CHARACTERS, Thread
from ..threads.reading import OPENING_CHARACTERS
from .asking import ask_for_rule
from .briefing import STOPPED
from .commits import current_commits
from .earlier import EarlierThreads
from .offer import Offer, Reason, Workspace, masked
from .prompts import errors, mentions, searches, without_errors, without_pastes
from .stored import Stored

MEMORIES_MAX, PERHAPS_MAX = 5, 4
"""The most stored memories with a clear match, and without one."""
LINES_MAX: Final = 3
"""The most threads that are given as one line each."""
COMMITS_MAX: Final = 2
FIXES_MAX: Final = 2
"""The most memories, and the most threads, for errors."""
THREADS_BYTES: Final = 3_800
"""The length of all clear threads together."""
FIX_BYTES: Final = 1_400
"""The length of a thread that is given for an error."""
SEARCHED_MAX: Final = 1_500
"""Characters of a prompt that threads are searched for. A plan states its subject at the start."""
TEXT_BYTES_MAX: Final = 8_000
"""With a briefing before them, reminders stay within every client's limit."""

_SECTIONS_BYTES: Final = 6_500
"""The length of all sections of notes."""
_HEADING_BYTES: Final = 200
STORED_BYTES: Final = 1_500
"""What threads leave for the stored memories that fit."""
_STORED: Final = Reason("the following, which may be relevant", "fits the prompt")
_STORED_PERHAPS: Final = Reason(
    "the following, which perhaps bears on this; ignore what does not", "perhaps fits the prompt"
)
_FIX: Final = _STORED._replace(why="mentions this error")
_RECORD: Final = "this dated record of earlier threads, in which later words overrule earlier ones"
_THREAD: Final = Reason(_RECORD, "an earlier session on this subject")
_THREAD_OF_FIX: Final = Reason(_RECORD, "an earlier session with this error")
_THREAD_OF_DAY: Final = Reason(_RECORD, "a session of the time that was asked about")
_RECENT: Final = Reason(_RECORD, "a session of the last day, probably on this subject")
_RETURN: Final = Reason(
    "later words that perhaps return to the above; ignore them if not", "perhaps returns to an earlier session"
)
_PERHAPS: Final = Reason(
    "earlier threads that perhaps concern this; recall an id to read one", "an earlier session, perhaps on this subject"
)
_COMMIT: Final = Reason("what commits of this repository say on this", "a commit on this subject")
_COMMIT_PERHAPS: Final = Reason(
    "a commit that perhaps bears on this; ignore it if not", "a commit, perhaps on this subject"
)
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
    words, pasted, briefed = without_pastes(prompt), errors(prompt), set(offer.told)
    texts = searches(prompt, words)
    each = (stored.fitting(text, MEMORIES_MAX) for text in texts)
    fits = max(each, key=lambda found: max((fit for _, fit in found), default=0))
    if (links := _bare_links(corpus, prompt)) is not None:
        fits = [(one, own) for one, own in fits if _has_link(links, one.content)]
    best, fit = max(fits, key=lambda pair: pair[1], default=(None, 0.0))
    fit_min = stored.fit_min if fit_min is None else fit_min
    # Weaker memories come along with the best one, but not after it.
    least = 0.0 if best and fit >= fit_min and not offer.has_given(best) else fit_min
    fixes = [one for error in pasted for one, _ in stored.fitting(error, MEMORIES_MAX) if mentions(one.content, error)]
    fixes, fitting = stored.marked(fixes), stored.marked([one for one, own in fits if own >= least])
    is_clear = any(own >= CLEAR_FIT and not offer.has_given(one) for one, own in fits)

    # A paste dilutes the user's words, so these are searched alone, and first. The paste can then only add.
    whole = texts[0] if pasted else prompt
    searched = list(dict.fromkeys(without_errors(text[:SEARCHED_MAX]) for text in (words or whole, whole)))
    thresholds = UNPREPARED if is_first else UNDER_WAY
    matches = [_matching(corpus, earlier.finder, text, thresholds) for text in searched]
    clear = any(found.clear for found in matches)

    # The best stored memories get their room first, but leave the threads theirs.
    until_bytes = max(TEXT_BYTES_MAX - THREADS_BYTES, offer.size_bytes + STORED_BYTES) if clear else TEXT_BYTES_MAX
    until_bytes = min(until_bytes, TEXT_BYTES_MAX)
    part_for = partial(earlier.finder.part_for, text=searched[0])
    offer.keep_places([_STORED, _STORED_PERHAPS, _THREAD])
    sure, unsure = ([*fixes, *fitting], []) if is_clear else (fixes, fitting)
    for reason, memories, count_max in ((_STORED, sure, MEMORIES_MAX), (_STORED_PERHAPS, unsure, PERHAPS_MAX)):
        excerpts = []
        if any(memory.heading for memory in memories):
            singles = sum(min(line_bytes(memory.content), LINE_BYTES_MAX) for memory in memories if not memory.heading)
            budget = Budget(min(_SECTIONS_BYTES, until_bytes - offer.size_bytes - singles - _HEADING_BYTES))
            sections = Sections(call, texts[0], {}, is_discreet=workspace.is_repository)
            excerpts = sections.of(memories, budget, fills=fit >= CLEAR_FIT)
        offer.add(reason, memories, count_max, until_bytes, part_for, excerpts, _THREAD if clear else None)

    if workspace.asks:
        ask_for_rule(call, corpus, workspace, earlier, offer, searched[0] if pasted else prompt)
    is_plan = len(words) > SEARCHED_MAX or (len(prompt) > SEARCHED_MAX and bool(plan_heading(words)))
    # With a plan, or in the middle of a session, the model has its own context. A few words also resemble much.
    is_under_way = not is_first or bool(earlier.are_own.any())
    is_brief = bool(plan_heading(words)) if is_plan else is_under_way and len(prompt) < SHORT_CHARACTERS
    count, is_answered = _add_clear(offer, matches, is_brief), bool(matches[0].clear)
    if not is_plan and (is_first or objects(words[:OPENING_CHARACTERS])):
        is_answered |= _add_recent(earlier, offer, matches[0].recent)
    count += _add_solved(earlier, offer, pasted)
    # A whole plan has its own context. For a team that pastes plans, commits would more than double the text.
    if len(stored.commit_rows) and links is None and (pasted or not is_plan):
        of_texts = (current_commits(call, corpus, workspace, stored.commit_rows, text, thresholds) for text in searched)
        for reason, lines in zip((_COMMIT, _COMMIT_PERHAPS), next(filter(any, of_texts), ([], [])), strict=True):
            offer.add_each(reason, ([masked(line)] for line in lines), COMMITS_MAX, TEXT_BYTES_MAX)
    if stored.topic_dates and not (clear or is_clear or is_plan):
        offer.add_each(_THREAD_OF_DAY, earlier.within(stored.topic_dates), LINES_MAX, TEXT_BYTES_MAX)
    if stored.dates:
        of_dates = earlier.within(stored.dates)
        offer.add_each(_THREAD_OF_DAY, of_dates, LINES_MAX, TEXT_BYTES_MAX)
    elif _WHERE_STOPPED.search(searched[0]) or _WHERE_STOPPED.search(texts[0]):
        offer.add_each(STOPPED, earlier.latest(), LINES_MAX, TEXT_BYTES_MAX)
    else:
        has_quotes = offer.told.keys() != briefed
        if not is_plan:  # of 15 hints for plans, none helped
            topics = (thread.topic() for found in matches for thread in found.weak)
            offer.add_each(_PERHAPS, topics, 1 if is_answered else LINES_MAX - count, TEXT_BYTES_MAX)
        _add_later_words(earlier.finder, offer, searched[0], briefed, has_quotes)
    return fit


def _matching(corpus: Corpus, finder: Finder, text: str, thresholds: Thresholds) -> Matches:
    if (links := _bare_links(corpus, text)) is None:
        return finder.matching(text, thresholds)
    return Matches(list(islice(finder.saying(text, partial(_has_link, links)), len(links))), iter(()))


def _add_clear(offer: Offer, matches: list[Matches], is_brief: bool) -> int:
    """Add the threads that clearly match, those of the first search first. Return how many are new to the model."""
    count, until_bytes = 0, min(TEXT_BYTES_MAX, offer.size_bytes + THREADS_BYTES)
    quoted = set[int]()
    for found in matches:
        clear = [thread for thread in found.clear if quoted.isdisjoint(thread.numbers)]
        quoted.update(*(thread.numbers for thread in clear))
        if is_brief:
            sentences = (thread.sentence() for thread in clear[:1])
            threads = ([lines] for lines in sentences if not all(offer.has_given(line.memory) for line in lines))
        else:
            threads = (thread.parts() for thread in clear)
        count += offer.add_threads(_THREAD, threads, until_bytes)
    return count


def _add_recent(earlier: EarlierThreads, offer: Offer, threads: Iterable[Thread]) -> bool:
    """Quote the first thread of another session, unless it would need a correction. Return whether it was added."""
    lines = next((thread.exchange() for thread in threads if not earlier.are_own[thread.numbers[0]]), [])
    return not any(offer.is_corrected(line.memory) for line in lines) and offer.add_new(_RECENT, lines, TEXT_BYTES_MAX)


def _add_later_words(finder: Finder, offer: Offer, prompt: str, briefed: set[str], has_quotes: bool) -> None:
    """Add the later turns that return to the best messages which matched the prompt."""
    matched = [id for id, opened_by in offer.told.items() if opened_by is None and id not in briefed]
    words = finder.later_words(prompt, (id for id in matched if not offer.was_asked_about({id})))
    for later in words.chosen(lambda hit: offer.has_line_of(hit.passage.id)):
        # Among several mere topics, none is the best turn, so likeness alone would only add further weak matches.
        if has_quotes or len(matched) == 1 or later.is_news:
            line = finder.line_of(later)
            if not offer.is_corrected(line.memory):  # these would double the needless corrections
                offer.add_new(_RETURN, [line], TEXT_BYTES_MAX)


def _bare_links(corpus: Corpus, prompt: str) -> set[str] | None:
    """Return the links of a prompt that has links or emoji, but no word that names a topic. Otherwise return None."""
    if len(prompt) > SEARCHED_MAX or (prompt.isascii() and not LINK.search(prompt)):
        return None
    links = set(LINK.findall(prompt))
    terms = list(filter(is_informative, corpus.reader.settings.analyze(LINK.sub(" ", prompt))))
    return links if (links or terms) and not any(map(is_word, terms)) else None


def _has_link(links: set[str], text: str) -> bool:
    return not links.isdisjoint(LINK.findall(text))


def add_fixes(call: Call, corpus: Corpus, workspace: Workspace, offer: Offer, failures: list[str]) -> None:
    """Add the stored memories and the earlier threads that are about some error lines."""
    stored, earlier = Stored(call, corpus, workspace), EarlierThreads(call, corpus, workspace)
    for error in failures:
        fixes = [memory for memory, _ in stored.fitting(error, MEMORIES_MAX) if mentions(memory.content, error)]
        offer.add(_FIX, stored.marked(fixes), FIXES_MAX, TEXT_BYTES_MAX, partial(earlier.finder.part_for, text=error))
    _add_solved(earlier, offer, failures)


def _add_solved(earlier: EarlierThreads, offer: Offer, failures: list[str]) -> int:
    count = 0
    for thread in (thread for error in failures for thread in earlier.solving(error)):
        parts = [thread.exchange(), *thread.parts()]  # the fix is in the reply, which must not be dropped
        count += offer.add_threads(_THREAD_OF_FIX, [parts], min(TEXT_BYTES_MAX, offer.size_bytes + FIX_BYTES))
        if count == FIXES_MAX:
            break
    return count
