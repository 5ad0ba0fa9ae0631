"""What a model is told when a session starts, in bytes. ``BRIEFING`` is the recipe."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from functools import cached_property
from itertools import islice
from operator import attrgetter
from textwrap import indent
from typing import Final, NamedTuple

from memoradb.core.text.printable import printable

from ..activity.conversations import Composed
from ..local_time import local
from ..model.visibility import count_hidden
from ..outputs import Found
from ..packing.lists import Lists
from ..packing.offer import Offer, Reason
from ..packing.parts import in_turns
from ..packing.recipe import Recipe, Step, leaving, share, share_of_rest
from ..reminding.actions import is_strict
from ..reminding.earlier import EarlierThreads
from ..reminding.standing import Part, Standing
from ..response import Given
from ..text.dates import date_of
from ..text.secrets import without_secrets
from ..writing.footnotes import STALE
from ..writing.lines import COMPACT_BYTES, CUT, Excerpt, Line

THREADS_MAX: Final = 2
LINES_MAX: Final = 8
"""The lines of medium importance with which a part takes turns. Its further ones get the room that is left."""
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


class _Round(Enum):
    """The step in which a line gets room."""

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


class _Waiting(NamedTuple):
    parts: list[list[_Line]]
    """The pinned lines, and then those of each other part."""
    later: Mapping[str, Sequence[Found]]
    """What may overrule each memory."""
    start: int
    """The size of the text before these lines."""


def brief(offer: Offer, budget: int, *, is_for_task: bool) -> None:
    """Add the briefing to an offer. One that ``is_for_task``, as a subagent's, has only what a task must respect."""
    BRIEFING.run(_Read(offer, budget, is_for_task))


class _Read:
    """What holds in a workspace, and the steps that offer it to the packer."""

    def __init__(self, offer: Offer, budget: int, is_for_task: bool) -> None:
        self.packer, self.budget, call = offer, budget, offer.call
        self.has_room_for_notices = not is_for_task and budget > 4 * _REMARK_BYTES
        threads = () if is_for_task else EarlierThreads(offer).on_branch()
        self._stopped = list(islice(threads, THREADS_MAX))
        # A task gets nothing unapproved, since no user is there to correct it.
        standing = self._standing = Standing(offer, approved_only=is_for_task, budget_bytes=budget)
        self._pinned, due = standing.pinned(), None if is_for_task else standing.due()
        self._parts = [
            (_PERSON, standing.person(with_profile=not is_for_task)),
            (_PREFERENCES, standing.preferences()),
            (_PROJECT, standing.project()),
        ]
        if due is not None:
            today = date_of(local(call.now, call.zone).days)
            self._parts.append((Reason(f"what is due or coming up, as of {today:%A} {today}", "due or coming up"), due))
        self._rules_bytes = _crowding_bytes(self._parts, budget)
        for reason, part in ((_PINNED, self._pinned), *self._parts):
            offer.want(reason.why, part.memories, part.further)

    def notices(self, _: float) -> None:
        arrivals = self.packer.call.state.engine.arrivals
        if arrivals and (notice := arrivals.notice()):
            self.packer.remark(f"that {notice}")
        if hidden := count_hidden(self.packer.call, self.packer.workspace.spaces):
            self.packer.remark(f"that hidden memories ({hidden}) wait for the user to erase or revive them: {_REVIEW}")

    def headings(self, _: float) -> None:
        self.packer.keep_places([_PINNED, *(reason for reason, _ in self._parts), Reason(_INFERRED, "")])

    def room_for_rules(self) -> int:
        """Return what crowded rules need, if they can all fit."""
        needed = self._rules_bytes + _HEADINGS_BYTES + _REMARK_BYTES
        return needed if self._rules_bytes and needed < self.budget else 0

    def stopped(self, until: float) -> None:
        self.packer.add_each(STOPPED, self._stopped, THREADS_MAX, until)

    @cached_property
    def _waiting(self) -> _Waiting:
        """The lines that the model lacks when the first of them is tried."""
        offer, has_learned = self.packer, any(part.learned for _, part in self._parts)
        parts = [[_Line(_PINNED, memory) for memory in self._pinned.memories if not offer.has_given(memory)]]
        for reason, part in self._parts:
            lines = _lines(offer, reason, part)
            is_crowded = self._rules_bytes and reason in (_PREFERENCES, _PROJECT)
            parts.append(list(_crowded(lines, part, has_learned) if is_crowded else lines))
        return _Waiting(parts, self._standing.later_words((part for _, part in self._parts), self._pinned), offer.size)

    def pinned(self, until: float) -> None:
        pins = self._waiting.parts[0]
        pins[:] = [line for line in pins if not self._add(line, until)]

    def lines(self, round: _Round, until: float) -> None:
        """Add the lines of a round. The parts take turns, so that none crowds out another's best."""
        parts, _, start = self._waiting
        for line in in_turns([line for line in lines if line.round is round] for lines in parts):
            self._add(line, start + line.share * (until - start))

    def _add(self, line: _Line, until: float) -> bool:
        later = self._waiting.later
        if self.packer.has_line_of(line.memory.id) and line.memory.id not in later:  # it came with its list
            return True
        return self.packer.add_rule(line.reason, line.memory, later, until, is_compact=line.is_compact)

    def count_of_rest(self, until: float) -> None:
        offer = self.packer
        left_pinned = offer.left_out(_PINNED.why)
        left = left_pinned + sum(offer.left_out(reason.why) for reason, _ in self._parts)
        if left and offer.size + _REMARK_BYTES <= until:
            of_them = f" ({left_pinned} pinned)" if left_pinned else ""
            offer.remark(f"{left} more that did not fit{of_them}, which recall_memories finds")


def _round(name: str, round: _Round) -> Step[_Read]:
    return Step(name, lambda read, until: read.lines(round, until), leaving(lambda _: _REMARK_BYTES))


BRIEFING: Final[Recipe[_Read]] = Recipe(
    # The model should tell the user of a sync that is stuck, and of hidden memories that wait.
    Step("notices", _Read.notices, when=attrgetter("has_room_for_notices")),
    # The headings stand in a fixed order, whichever gets a line first.
    Step("order of headings", _Read.headings),
    # A long list of rules must not hide where the work on this branch stopped.
    Step("where work stopped", _Read.stopped, share(0.2), leaving(_Read.room_for_rules)),
    # Beyond this share, pinned memories take turns with the other parts.
    Step("pinned", _Read.pinned, share_of_rest(0.75, reserved=_REMARK_BYTES)),
    # The important memories of each part, and its first ones.
    _round("best of each part", _Round.BEST),
    # If rules are crowded, what the person has stated goes before what a model has inferred.
    _round("own rules", _Round.OWN_RULES),
    _round("own preferences", _Round.OWN_PREFERENCES),
    _round("important learned rules", _Round.IMPORTANT_RULES),
    # A rule that is missing gets broken, whereas a fact can be recalled when it is needed.
    _round("other rules", _Round.RULES),
    _round("rest of the project", _Round.REST_OF_PROJECT),
    _round("rest about the person", _Round.REST),
    # Each line of an instruction file may bring a whole list.
    _round("imported lines", _Round.IMPORTED),
    _round("spare lines", _Round.SPARE),
    # A model cannot know what it was not given.
    Step("count of the rest", _Read.count_of_rest),
    # A thread that was too long for its share may fit what is left.
    Step("further stopped work", _Read.stopped),
)


def rules_as_markdown(packer: Offer) -> Composed:
    """Return the rules in force as a list for an instruction file."""
    rules = Standing(packer, approved_only=False).rules()
    lists = Lists(packer.call, is_discreet=True, stale=packer.workspace.stale)
    packer.add("", lists.around(Line(rule, rule.content) for rule in rules), math.inf)
    lines: list[str] = []
    for entry in packer.record("").entries.values():
        if isinstance(entry, Line):
            text = f"{entry.text} [{STALE}]" if STALE in entry.marks else entry.text
            lines.append(_bullet(text, keeps_lines=lists.of(entry.memory) is not None))
        elif isinstance(entry, Excerpt):
            items = "\n".join(_bullet(item.content) for item in entry.items.values())
            if len(entry.items) < entry.total:
                items += f"\n- {CUT}"
            lines.append(f"{_bullet(entry.heading)}\n{indent(items, '  ')}" if entry.heading else items)
    memories = packer.memories
    ids = list(dict.fromkeys(memory.id for memory in memories))
    return Composed("\n".join(lines), ids, Given.of(memories))


def _bullet(text: str, keeps_lines: bool = True) -> str:
    text = without_secrets(text)[0]
    lines = text.splitlines() if keeps_lines else [" ".join(text.split())]
    return "- " + "\n  ".join(map(printable, lines))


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
