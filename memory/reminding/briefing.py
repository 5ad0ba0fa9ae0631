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
from ..search.corrected import STALE
from ..search.hits import Found
from ..search.lines import COMPACT_BYTES, CUT, Excerpt, Form, Line, Record
from ..search.lists import Lists
from ..text.dates import date_of
from ..text.secrets import without_secrets
from .actions import is_strict
from .earlier import EarlierThreads
from .offer import Offer, Reason, Workspace
from .standing import Part, Standing

THREADS_MAX: Final = 2
LINES_MAX: Final = 8
"""The lines of medium importance with which a part takes turns. Its further ones get the room that is left."""
THREADS_SHARE: Final = 0.2
"""The largest part of the budget that is kept for threads."""
PINNED_SHARE: Final = 0.75
"""Pinned memories take this much of the budget first. Beyond it, they take turns with the other parts."""
IMPORTED_SHARE: Final = 0.4
"""Imported lines take turns with others only in this much of the budget, since each may bring a whole list."""
CROWDED_SHARE: Final = 0.4
"""Many rules that need more of the budget than this are given in the compact form, and before the project's facts."""
PREFERENCES_SHARE: Final = 0.75
"""The person's global preferences come before learned rules in this much of the budget."""
STOPPED: Final = Reason("where earlier work stopped", "where a session stopped")

_REMARK_BYTES: Final = 110
_HEADINGS_BYTES: Final = 300
_INFERRED: Final = "these rules, which a model inferred from the user's words"
_RULE_TYPES: Final = ("preference", "decision")
_REVIEW: Final = "`memoradb memory review`"
_STANDING: Final = "these standing facts and preferences"
_PINNED: Final = Reason(_STANDING, "pinned")
_PERSON: Final = Reason(_STANDING, "important, or about you")
_PREFERENCES: Final = Reason(_STANDING, "a preference or rule")
_PROJECT: Final = Reason("this about the project", "a rule, decision or fact of this project")


class _Round(IntEnum):
    """The order in which lines get room."""

    BEST = 0
    OWN_RULES = 1
    OWN_PREFERENCES = 2
    IMPORTANT_RULES = 3
    RULES = 4
    REST_OF_PROJECT = 5
    REST = 6
    IMPORTED = 7
    SPARE = 8


class _Line(NamedTuple):
    reason: Reason
    memory: Found
    round: _Round = _Round.BEST
    share: float = 1.0
    """How much of the room may be full once it is added."""
    is_compact: bool = False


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
    offer.keep_places(_headings(parts))
    threads_until = min(budget_bytes, offer.size_bytes + int(budget_bytes * THREADS_SHARE))
    rules_bytes = _crowding_bytes(parts, budget_bytes)
    if rules_bytes and (spare_bytes := budget_bytes - rules_bytes - _HEADINGS_BYTES - _REMARK_BYTES) > 0:
        threads_until = min(threads_until, spare_bytes)  # then all rules fit
    offer.add_each(STOPPED, stopped, THREADS_MAX, threads_until)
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
            text = f"{entry.text} [{STALE}]" if STALE in entry.marks else entry.text
            lines.append(_bullet(text, keeps_lines=lists.of(entry.memory) is not None))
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


def _headings(parts: list[tuple[Reason, Part]]) -> list[Reason]:
    return [_PINNED, *(reason for reason, _ in parts), Reason(_INFERRED, "")]


def _crowding_bytes(parts: list[tuple[Reason, Part]], budget_bytes: int) -> int:
    """Return the room that the rules need in the compact form, or 0 if they are too few to need that form."""
    texts = [
        memory.content
        for _, part in parts
        for memory in part.memories
        if memory.type in _RULE_TYPES and memory.id not in part.imported
    ]
    size = len("".join(texts).encode()) + len(texts) * COMPACT_BYTES
    return size if len(texts) > LINES_MAX and size > CROWDED_SHARE * budget_bytes else 0


def _add(offer: Offer, standing: Standing, pinned: Part, parts: list[tuple[Reason, Part]], until_bytes: int) -> None:
    """Add the lines that fit, and say how many do not."""
    pins = [_Line(_PINNED, memory) for memory in pinned.memories if not offer.has_given(memory)]
    is_crowded, has_learned = bool(_crowding_bytes(parts, until_bytes)), any(part.learned for _, part in parts)
    others: list[list[_Line]] = []
    for reason, part in parts:
        lines = _lines(offer, reason, part)
        if is_crowded and reason in (_PREFERENCES, _PROJECT):
            lines = _crowded(lines, part, has_learned)
        others.append(list(lines))
    later = standing.later_words((part for _, part in parts), pinned)
    room_bytes = until_bytes - offer.size_bytes - _REMARK_BYTES
    offer.keep_places(_headings(parts))

    def add(line: _Line, limit_bytes: float) -> bool:
        if offer.has_line_of(line.memory.id) and line.memory.id not in later:  # it came with its list
            return True
        return offer.add_rule(line.reason, line.memory, later, limit_bytes, is_compact=line.is_compact)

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
        offer.remark(f"{left} more that did not fit{of_them}, which recall_memories finds")


def _crowded(lines: Iterator[_Line], part: Part, has_learned: bool) -> Iterator[_Line]:
    """Make the rules among some lines compact, and give room first to the person's own, then to the important ones."""
    for line in lines:
        reason, memory, round, share, _ = line
        if memory.id in part.imported:
            yield line
            continue
        if memory.type not in _RULE_TYPES:
            is_ahead = has_learned and round is _Round.BEST and reason == _PROJECT and memory.id not in part.important
            yield line._replace(round=_Round.REST_OF_PROJECT) if is_ahead and not is_strict(memory.content) else line
            continue
        if memory.source == "llm_inference":
            reason = Reason(_INFERRED, reason.why)
            if memory.id in part.learned or (memory.id in part.rules and memory.id in part.important):
                round = _Round.IMPORTANT_RULES if memory.id in part.important else _Round.RULES
        elif round is _Round.RULES:
            round = _Round.OWN_RULES
        elif round is _Round.REST and has_learned:
            yield _Line(reason, memory, _Round.OWN_PREFERENCES, PREFERENCES_SHARE, is_compact=True)
        yield _Line(reason, memory, round, share, is_compact=True)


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
        elif memory.id in part.rules or memory.id in part.learned:
            yield _Line(reason, memory, _Round.RULES)
        else:
            yield _Line(reason, memory, _Round.REST_OF_PROJECT if reason == _PROJECT else _Round.REST)
