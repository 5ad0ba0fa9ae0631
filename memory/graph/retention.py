"""The rules of retention, and the time by which they apply. ``retention/`` deletes what they select.

Both are graph notes, so that no export, import, sync or undo carries or changes them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, NamedTuple

import msgspec
from msgspec import Struct

from memoradb.core.clock_jumps import Reading
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.history.setbacks import READING_US, recorded

from ..model.conversation import is_message, role_of
from ..operation_result import OperationResult
from ..schema import level_of

if TYPE_CHECKING:
    from ..call import Call
    from ..state import State

RULES: Final = "memory.retention"
"""Name of the graph note with the rules."""
TIME: Final = "memory.retention.time"
"""Name of the graph note with the last ``Reading`` that was stored."""
LAGS: Final = "memory.retention.lags"
"""Name of the graph note with the time by which each setback of the clock had ended, in the order of the setbacks."""
MESSAGE: Final = "message"
"""Stands among a rule's types for the observations that somebody said in a session."""
_STATEMENT_US: Final = 3_600 * 10**6
"""How long a statement may run. Its memories have the time of its start, and the log that of its commit."""


class Profile(NamedTuple):
    """What rules can tell of a memory."""

    space: str
    type: str
    """``MESSAGE`` for a message."""
    importance: int


class Rule(OperationResult, Struct):
    """A rule of retention."""

    days: Annotated[int, "The age in days at which a memory is deleted."]
    importance_below: Annotated[int | None, "It applies only to memories of less importance."] = None
    types: Annotated[list[str] | None, "It applies only to these types."] = None
    space: Annotated[str | None, "It applies only in this space."] = None

    def selects(self, profile: Profile) -> bool:
        """Return whether the rule applies to a memory."""
        if self.space not in (None, profile.space) or profile.importance >= self._importance_limit:
            return False
        return self._has_type(profile.type)

    def is_within(self, other: Rule) -> bool:
        """Return whether another rule applies to all memories that this one does."""
        if other.space not in (None, self.space) or self._importance_limit > other._importance_limit:
            return False
        return other.types is None or (self.types is not None and all(map(other._has_type, self.types)))

    def has_limits_of(self, other: Rule) -> bool:
        """Return whether two rules apply to the same memories."""
        return self.is_within(other) and other.is_within(self)

    def overlaps(self, other: Rule) -> bool:
        """Return whether two rules can apply to one memory."""
        if None not in (self.space, other.space) and self.space != other.space:
            return False
        if self.types is None or other.types is None:
            return True
        return any(map(other._has_type, self.types)) or any(map(self._has_type, other.types))

    def describe(self) -> str:
        """Return the rule in words.

        >>> Rule(30, 4, ["fact", "message"], "ada").describe()
        '30 days for the types fact, message with an importance below 4 in the space `ada`'
        """
        text = f"{self.days:,} {'day' if self.days == 1 else 'days'} for "
        if self.types is None:
            text += "all memories"
        else:
            text += f"the {'type' if len(self.types) == 1 else 'types'} {', '.join(self.types)}"
        if self.importance_below is not None:
            text += f" with an importance below {self.importance_below}"
        if self.space is not None:
            text += f" in the space `{self.space}`" if self.space else " in the default space"
        return text

    @property
    def _importance_limit(self) -> int:
        return self.importance_below or 6

    def _has_type(self, type: str) -> bool:
        return self.types is None or type in self.types or (type == MESSAGE and "observation" in self.types)


def rules_in(notes: Mapping[str, Any]) -> list[Rule]:
    """Return the rules of a store."""
    return msgspec.json.decode(notes.get(RULES) or "[]", type=list[Rule])


def store_rules(call: Call, rules: Sequence[Rule]) -> None:
    """Replace the rules in the caller's transaction."""
    call.context.writer.put_note(RULES, msgspec.json.encode(rules).decode() if rules else None)
    if rules:
        call.state.service(TrustedTime).store(call)
    else:
        call.context.writer.put_note(TIME, None)


def days_for(rules: Iterable[Rule], profile: Profile) -> int | None:
    """Return for how many days a memory is kept, or None if for good.

    A rule that lies within another is an exception to it. Of rules that merely overlap, the longest holds.

    >>> rules = [Rule(90), Rule(30, space="ada"), Rule(60, types=["fact"])]
    >>> [days_for(rules, Profile(space, type, 3)) for space in ("", "ada") for type in ("message", "fact")]
    [90, 60, 30, 60]
    """
    applying = [rule for rule in rules if rule.selects(profile)]
    days: list[int] = []
    for rule in applying:
        if not any(other is not rule and other.is_within(rule) for other in applying):
            days.append(rule.days)
    return max(days, default=None)


def too_old(call: Call, items: Sequence[Mapping[str, Any]]) -> set[int]:
    """Return the positions of the dated messages that a rule would delete at once. A turn is judged as a whole."""
    if not (rules := rules_in(call.notes)):
        return set()
    now_ns = call.state.service(TrustedTime).now_ns()
    turns: dict[tuple[object, object], list[list[int]]] = {}
    for place, item in enumerate(items):
        if is_message(item):
            of_session = turns.setdefault((item.get("space"), item["session"]), [])
            if not of_session or role_of(item.get("speaker"), item.get("role")) != "assistant":
                of_session.append([])
            of_session[-1].append(place)
    found: set[int] = set()
    for of_session in turns.values():
        for turn in of_session:
            if all(_is_due(rules, items[place], now_ns) for place in turn):
                found.update(turn)
    return found


def _is_due(rules: list[Rule], message: Mapping[str, Any], now_ns: int) -> bool:
    at = message.get("at")
    if not isinstance(at, DateTime) or any(map(message.get, ("pinned", "locked", "held"))):
        return False
    importance = level_of(message.get("importance"))
    days = days_for(rules, Profile(message.get("space") or "", MESSAGE, importance))
    return days is not None and at.utc_ns() + days * DAY_NS < now_ns


class Lag(NamedTuple):
    """The times that the clock showed while it was behind the log, and a time that is not before the true ones."""

    earliest_ns: int
    latest_ns: int
    ended_ns: int


class TrustedTime:
    """The time without the jumps that have not lasted yet. A wrong clock must not delete what is young."""

    def __init__(self, state: State) -> None:
        self._clock, self._storage = state.engine.clock, state.engine.storage
        self._last: tuple[Reading, int] | None = None
        """The last reading of this process, with its monotonic time."""

    def read(self) -> Reading:
        """Read the clock."""
        time_ns, monotonic_ns = self._clock.now_ns(), self._clock.monotonic_ns()
        if (stored := self._stored()) is None:  # there are no rules, so no earlier time counts
            reading = Reading(time_ns)
        elif (last := self._last) is None:
            reading = stored.followed_by(time_ns, None)
        else:
            reading = last[0].followed_by(time_ns, monotonic_ns - last[1])
        self._last = reading, monotonic_ns
        return reading

    def now_ns(self) -> int:
        """Return the time by which the rules apply."""
        return self.read().trusted_ns

    def accept(self, witness: Reading) -> None:
        """Doubt no more of the time than a server does, which has watched the clock while the store was closed."""
        own = self.read()
        if witness.jump_ns < own.jump_ns:
            self._last = witness, self._clock.monotonic_ns()

    def lags(self) -> list[Lag]:
        """Return the periods in which the clock was behind the log. Usually there are none."""
        ends, lags = self._stored_ends(), list[Lag]()
        for place, setback in enumerate(recorded(self._storage.store.notes)):
            # The log's time may be long before the true one, if the store was closed in between.
            ended_ns = ends[place] if place < len(ends) else max(setback.log_us * 1_000, self.now_ns())
            earliest_us, latest_us = setback.earliest_us - _STATEMENT_US, setback.latest_us + READING_US
            lags.append(Lag(earliest_us * 1_000, latest_us * 1_000, ended_ns))
        return lags

    def is_stored(self) -> bool:
        """Return whether the stored reading is recent enough for the next process to go on from."""
        reading, stored = self.read(), self._stored()
        if stored is None or abs(reading.jump_ns - stored.jump_ns) >= DAY_NS:
            return False
        return abs(reading.time_ns - stored.time_ns) < DAY_NS and not self._new_ends()

    def store(self, call: Call) -> None:
        """Store a reading in the caller's transaction."""
        call.context.writer.put_note(TIME, list(self.read()))
        if ends := self._new_ends():
            call.context.writer.put_note(LAGS, [*self._stored_ends(), *ends])

    def _new_ends(self) -> list[int]:
        """Return the present time for each setback that has ended since the last reading was stored."""
        if (reading := self.read()).jump_ns >= DAY_NS:  # the present time is in doubt
            return []
        setbacks = recorded(self._storage.store.notes)[len(self._stored_ends()) :]
        return [reading.time_ns for setback in setbacks if setback.log_us * 1_000 <= reading.time_ns]

    def _stored_ends(self) -> list[int]:
        note: Any = self._storage.store.notes.get(LAGS)
        return note or []

    def _stored(self) -> Reading | None:
        note: Any = self._storage.store.notes.get(TIME)
        return note and Reading(*note)
