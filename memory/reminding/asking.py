"""Ask the assistant to store a rule: once when a session starts, and when the user repeats earlier sessions.

A wish about how to work shares no word with a later task, so no search finds it. Only a rule in the briefing does, and
only a model can write one. Likewise, only a model notices that the user contradicts a memory, so the start asks for
that too.
"""

from __future__ import annotations

import re
from collections import Counter
from itertools import takewhile
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.temporal.datetimes import DAY_NS
from memoradb.storage.view import Direction, Element

from ..call import Call
from ..local_time import local
from ..model.typed import PASTED, typed
from ..outputs import Found
from ..packing.offer import Offer
from ..ranking.cues import cues_of
from ..text.secrets import without_secrets
from ..threads.recurring import Recurrence, Recurrences
from ..writing.excerpts import around
from ..writing.lines import ASKING, quoted
from .actions import is_directive
from .earlier import EarlierThreads

AT_START: Final = (
    f"{ASKING} respect the user's remembered rules and preferences."
    " When the user contradicts a memory, correct it with update_memory, or supersede it if it was true before."
    " When the user says how they want work done, even in passing, store that as a preference, with its"
    " commands as cues, permission=granted if it lets you act unasked,"
    " and scope=project unless it concerns all their projects."
)
WHY: Final = "you said this again, so the assistant was asked for a rule"
LINE_CHARACTERS_MAX: Final = 350
SESSIONS_MIN: Final = 2
"""The earlier sessions that must have a statement. On real sessions, one alone nearly always had it by chance."""
IN_VAIN_MAX, IN_VAIN_DAYS = 4, 14
"""How often one statement is asked about in a period, while no rule covers it. A routine order never gets one."""

_LINE: Final = (
    ASKING + " said in {sessions} earlier sessions too, last on {day}: {quote}."
    " If it is how the user wants work done, store a rule based_on {id}, with permission=none."
    " A habit never permits pushing, deploying, deleting, sending or paying unasked."
)
_PLAIN_QUESTION: Final = re.compile(
    r"""(?:(?:and|so|ok|okay|hey|hi|btw|also|sorry|remind\ me|quick\ question)\W+)*
    (?: (?:do\ you\ (?:know|remember)|(?:can|could)\ you\ (?:tell|remind)\ me)\b
        (?!.*\b(?:always|before|whenever)\b).*\?
      | (?!.*\b(?:you|please)\b)
        (?: when\ (?:is|are|was|were|do|does|did|will|should|can)\b.*\?
          | (?:(?:at|by|for|from|in|on|to|with)\ )?(?:what|which|who|whose|where|how|why)\b
            (?!\ (?:about|not|don|if)\b).*\?
          | (?:is|are|was|were|does|did|has|have|will|am|do\ (?:we|i|the)|(?:can|should)\ i|when's)\b.*\?
          | (?:was|welche\w*|wer|wann|wo|wie)\b(?!.*\b(?:du|bitte)\b).*\?
          | (?:which|who|(?:what|where|how)(?:'s|\ (?:is|are|do|does|did|many|much)))\b[^,.!]*
    ))""",
    re.IGNORECASE | re.VERBOSE,
)
"""It asks for a fact. "Can you ...?", "Why not ...?" and "When it is done, ...?" may state a preference."""


def may_ask(call: Call, is_subagent: bool) -> bool:
    """Return whether a hook asks, for an assistant that hears the user and has the right to store."""
    caller = call.context.caller
    may_store = not caller.is_read_only and (caller.spaces is None or caller.spaces.home in caller.spaces.write)
    is_hook = caller.protocol == "hook" or (call.client or "").endswith(" hook")  # the second asks a server
    return is_hook and may_store and not is_subagent


def ask_for_rule(offer: Offer, earlier: EarlierThreads, prompt: str) -> None:
    """If the user has said the same in other sessions and no rule covers it, quote that."""
    call, finder, turns = offer.call, earlier.finder, earlier.finder.turns
    among = (turns.prompts >= 0) & ~earlier.are_own
    said = Recurrences(turns).of(prompt, among, ignored=_PLAIN_QUESTION)
    if said is None or said.sessions < SESSIONS_MIN or _PLAIN_QUESTION.fullmatch(said.sentence):
        return
    slots = turns.prompts[said.turns]
    ids = set(map(str, offer.corpus.view.property(Element.NODE, slots, "id").values()))
    if offer.was_asked_about(ids) or _is_cited(call, slots) or _is_covered(offer, said):
        return
    latest = finder.prompt_of(said.turns[-1])
    if latest and latest.at and not _was_in_vain(call, ids, said):
        offer.add_line(_line(latest, said, str(local(latest.at, call.zone))[:10]), latest, WHY)


def _line(prompt: Found, said: Recurrence, day: str) -> str:
    def line(text: str) -> str:
        return _LINE.format(sessions=said.sessions, day=day, quote=quoted(text), id=prompt.id)

    words = without_secrets(typed(prompt.content))[0]
    if PASTED not in words and len(line(words)) <= LINE_CHARACTERS_MAX:
        return line(words)
    sentence = without_secrets(said.sentence)[0]
    for length in range(min(len(sentence), LINE_CHARACTERS_MAX), 0, -1):
        text = around(sentence, length, lambda part: sum(term in part.lower() for term in said.terms))
        if len(line(text)) <= LINE_CHARACTERS_MAX:
            return line(text)
    return line("")


def _is_cited(call: Call, prompts: IntArray) -> bool:
    """Return whether a rule rests on one of some prompts, even one that waits or that the user has removed."""
    view = call.unguarded.context.view
    if "BASED_ON" not in view.relationship_types():
        return False
    citing = view.expand(prompts, ("BASED_ON",), Direction.IN).node
    return bool((view.has_label(citing, "Preference") | view.has_label(citing, "Decision")).any())


def _is_covered(offer: Offer, said: Recurrence) -> bool:
    """Return whether a rule has most of the terms that recur, in its text or its cues."""
    corpus, workspace = offer.corpus, offer.workspace
    postings = corpus.index.postings(sorted(said.terms))
    if cues := cues_of(offer.call, corpus):
        postings = cues.added(postings, said.sentence)
    counts = Counter(row for term in postings for row in corpus.index.among(term.rows).tolist())
    least = max(2, len(said.terms) // 2)
    rows = workspace.standing(corpus, np.array([row for row, count in counts.items() if count >= least], np.int64))
    slots = corpus.version.slots.take(rows).astype(np.int64)
    if (corpus.view.has_label(slots, "Preference") | corpus.view.has_label(slots, "Decision")).any():
        return True
    return any(is_directive(str(text)) for text in corpus.property(rows, "content").values())


def _was_in_vain(call: Call, ids: set[str], said: Recurrence) -> bool:
    """Return whether assistants were asked about these prompts often enough. Without a record, each time counts."""
    log = call.state.question_log
    if not log.is_on:
        return said.sessions >= SESSIONS_MIN + IN_VAIN_MAX
    since_us = (call.context.now_ns - IN_VAIN_DAYS * DAY_NS) // 1_000
    recent = takewhile(lambda asked: asked.time_us >= since_us, log.giving_for(WHY))
    return sum(any(asked.why.get(id) == WHY for id in ids) for asked in recent) >= IN_VAIN_MAX
