"""Lay out what a model is told when a session starts: the person, the rules in force, what is due, and the work."""

from __future__ import annotations

import math
from collections.abc import Iterator
from enum import IntEnum
from itertools import islice
from textwrap import indent
from typing import Final, NamedTuple

from memoradb.core.printable import printable

from ..call import Call
from ..local_time import local
from ..model.visibility import count_hidden
from ..recall.corpus import Corpus
from ..search.budget import in_turns
from ..search.hits import Found
from ..search.lines import CUT, Excerpt, Form, Line, Record
from ..search.lists import Lists
from ..text.dates import date_of
from ..text.secrets import without_secrets
from .earlier import EarlierThreads
from .offer import Offer, Reason, Workspace
from .standing import Part, Standing

THREADS_MAX: Final = 3
LINES_MAX: Final = 8
"""The lines of medium importance with which a part takes turns. Its further ones get the room that is left."""
THREADS_SHARE: Final = 0.2
"""The largest part of the budget that is kept for threads."""
PINNED_SHARE: Final = 0.75
"""Pinned memories take this much of the budget first. Beyond it, they take turns with the other parts."""
IMPORTED_SHARE: Final = 0.4
"""Imported lines take turns with others only in this much of the budget, since each may bring a whole list."""
STOPPED: Final = Reason("where earlier work stopped", "where a session stopped")

_REMARK_BYTES: Final = 110
_REVIEW: Final = "`memoradb memory review`"
_STANDING: Final = "these standing facts and preferences"
_PINNED: Final = Reason(_STANDING, "pinned")
_PERSON: Final = Reason(_STANDING, "important, or about you")
_PREFERENCES: Final = Reason(_STANDING, "a preference or rule")
_PROJECT: Final = Reason("this about the project", "a rule, decision or fact of this project")


class _Round(IntEnum):
    """The order in which lines get room."""

    BEST = 0
    RULES = 1
    REST_OF_PROJECT = 2
    REST = 3
    IMPORTED = 4
    SPARE = 5


class _Line(NamedTuple):
    reason: Reason
    memory: Found
    round: _Round = _Round.BEST
    share: float = 1.0
    """How much of the room may be full once it is added."""


def brief(call: Call, corpus: Corpus, workspace: Workspace, offer: Offer, budget_bytes: int) -> None:
    """Add the briefing to an offer."""
    arrivals = call.state.engine.arrivals
    if budget_bytes > 4 * _REMARK_BYTES and arrivals and (notice := arrivals.notice()):
        offer.remark(f"that {notice}")
    if budget_bytes > 4 * _REMARK_BYTES and (hidden := count_hidden(call, workspace.spaces)):
        offer.remark(f"that hidden memories ({hidden}) wait for the user to erase or revive them: {_REVIEW}")
    stopped = list(islice(EarlierThreads(call, corpus, workspace).on_branch(), THREADS_MAX))
    standing = Standing(call, corpus, workspace, approved_only=False, budget_bytes=budget_bytes)
    pinned, due = standing.pinned(), standing.due()
    today = date_of(local(call.now, call.zone).days)
    parts = [
        (_PERSON, standing.person(with_profile=True)),
        (_PREFERENCES, standing.preferences()),
        (_PROJECT, standing.project()),
        (Reason(f"what is due or coming up, as of {today:%A} {today}", "due or coming up"), due),
    ]
    offer.keep_places([_PINNED, *(reason for reason, _ in parts)])
    offer.add_each(
        STOPPED, stopped, THREADS_MAX, min(budget_bytes, offer.size_bytes + int(budget_bytes * THREADS_SHARE))
    )
    _add(offer, standing, pinned, parts, budget_bytes)
    offer.add_each(STOPPED, stopped, THREADS_MAX, budget_bytes)


def brief_subagent(call: Call, corpus: Corpus, workspace: Workspace, offer: Offer, budget_bytes: int) -> None:
    """Add only what a task must respect. Nothing is unapproved, since no user is there to correct it."""
    standing = Standing(call, corpus, workspace, approved_only=True, budget_bytes=budget_bytes)
    pinned = standing.pinned()
    parts = [
        (_PERSON, standing.person(with_profile=False)),
        (_PREFERENCES, standing.preferences()),
        (_PROJECT, standing.project()),
    ]
    _add(offer, standing, pinned, parts, budget_bytes)


def rules_as_markdown(call: Call, corpus: Corpus, workspace: Workspace) -> tuple[str, list[str]]:
    """Return the rules in force as a list for an instruction file, and their ids."""
    rules = Standing(call, corpus, workspace, approved_only=False).rules()
    lists = Lists(call, is_discreet=True, stale=workspace.stale)
    record = Record("", Form(), workspace.footer(call))
    record.add(lists.around(Line(rule, rule.content) for rule in rules), math.inf)
    lines: list[str] = []
    for entry in record.entries:
        if isinstance(entry, Line):
            lines.append(_bullet(entry.text, keeps_lines=lists.of(entry.memory) is not None))
        elif isinstance(entry, Excerpt):
            items = "\n".join(_bullet(item.content) for item in entry.items.values())
            if len(entry.items) < entry.total:
                items += f"\n- {CUT}"
            lines.append(f"{_bullet(entry.heading)}\n{indent(items, '  ')}" if entry.heading else items)
    given = {memory.id: memory for memory in call.giving(record.memories)}
    return "\n".join(lines), list(given)


def _bullet(text: str, keeps_lines: bool = True) -> str:
    text = without_secrets(text)[0]
    lines = text.splitlines() if keeps_lines else [" ".join(text.split())]
    return "- " + "\n  ".join(map(printable, lines))


def _add(offer: Offer, standing: Standing, pinned: Part, parts: list[tuple[Reason, Part]], until_bytes: int) -> None:
    """Add the lines that fit, and say how many do not."""
    pins = [_Line(_PINNED, memory) for memory in pinned.memories if not offer.has_given(memory)]
    others = [list(_lines(offer, reason, part)) for reason, part in parts]
    later = standing.later_words((part for _, part in parts), pinned)
    room_bytes = until_bytes - offer.size_bytes - _REMARK_BYTES
    offer.keep_places([_PINNED, *(reason for reason, _ in parts)])

    def add(line: _Line, limit_bytes: float) -> bool:
        if offer.has_line_of(line.memory.id) and line.memory.id not in later:  # it came with its list
            return True
        return offer.add_rule(line.reason, line.memory, later, limit_bytes)

    start_bytes = offer.size_bytes
    pinned_until = start_bytes + PINNED_SHARE * room_bytes
    waiting = [line for line in pins if not add(line, pinned_until)]
    for round in _Round:  # the parts take turns, so that none crowds out another's best
        for line in in_turns([line for line in lines if line.round is round] for lines in (waiting, *others)):
            add(line, start_bytes + line.share * room_bytes)

    def count_left(part: Part) -> int:
        unread = sum(not offer.has_line_of(id) for id in part.further)  # a list may have brought them
        return unread + sum(not offer.has_given(memory) for memory in part.memories)

    left_pinned = count_left(pinned)
    left = left_pinned + sum(count_left(part) for _, part in parts)
    if left and offer.size_bytes + _REMARK_BYTES <= until_bytes:
        of_them = f" ({left_pinned} pinned)" if left_pinned else ""
        offer.remark(f"{left} more that did not fit{of_them}, which recall finds")


def _lines(offer: Offer, reason: Reason, part: Part) -> Iterator[_Line]:
    ordinary = 0
    for memory in part.memories:
        if offer.has_given(memory):
            continue
        if memory.id in part.important:
            yield _Line(reason, memory)
            continue
        ordinary += 1
        if memory.id in part.spare:
            yield _Line(reason, memory, _Round.SPARE)
        elif memory.id in part.imported:
            if ordinary <= LINES_MAX:
                yield _Line(reason, memory, share=IMPORTED_SHARE)
            yield _Line(reason, memory, _Round.IMPORTED)
        elif ordinary <= LINES_MAX:
            yield _Line(reason, memory)
        elif memory.id in part.rules:
            yield _Line(reason, memory, _Round.RULES)
        else:
            yield _Line(reason, memory, _Round.REST_OF_PROJECT if reason == _PROJECT else _Round.REST)
