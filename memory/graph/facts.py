"""Validity intervals of facts that share a subject and predicate.

A fact is valid from ``valid_from`` until ``valid_to``, or indefinitely. If its predicate is *functional*,
a subject has one value at a time. A value without an explicit end ends where the next one begins, regardless of
the order in which they were stored. Different values that overlap in time are marked as a conflict, and neither is
ended. Ends and statuses are derived from the unretracted facts, and are recomputed whenever one is stored or retracted.

A fact with only a ``valid_to`` before the time at which it was said has an unknown start: it holds at all earlier
times, and ends no other. Facts without dates in one ``store_all`` are from the same moment, and so can conflict.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property, partial
from math import inf
from operator import itemgetter
from typing import Any, Final, TypeAlias, cast

import msgspec

from memoradb.core.concurrency.pieces import checked
from memoradb.core.temporal.datetimes import DateTime, at_instant
from memoradb.core.values import Value

from ..call import Call
from ..ids import time_of_id
from ..local_time import bound
from ..model.keys import KEY_PREFIX
from ..model.visibility import IS_ADMITTED
from ..schema import CURRENT
from ..text.normalising import fold
from .names import IS_OF_SUBJECT, SELF, SPEAKER, USER, Names, key_of, names_by_space
from .predicates import Predicate, spellings
from .spaces import around

FEW: Final = 64
"""Up to this many facts of a topic are read in full, and settled after each new one."""
RIVALS_MAX: Final = 3
"""The number of contradicting facts that are named for one fact."""
GRAPH_PREFIX: Final = f"{KEY_PREFIX}graph:"
"""Starts the keys in ``reference_graph``. Its relations are sets, so only a declaration makes them functional."""

_ID_PRECISION_NS: Final = 1_000_000
_TOPIC: Final = f"""\
MATCH (m:Memory) WHERE {IS_OF_SUBJECT} AND m.predicate IN $predicates
  AND m.status <> 'retracted' AND {IS_ADMITTED} AND m.valid_from IS NOT NULL AND coalesce(m.space, '') = $space
  AND (m.removed IS NULL OR m.status <> 'archived')
  AND coalesce(m.project, '') = $project AND ($declared OR NOT coalesce(m.key, '') STARTS WITH '{GRAPH_PREFIX}')"""
_SHOWN: Final = """\
RETURN m.id, m.object, m.valid_from, m.valid_to, m.ended_by, m.status,
  EXISTS { (m)<-[:SUPERSEDES]-(n) WHERE n.status <> 'retracted' }, m.locked, m.reviewed"""
_ALL: Final = f"{_TOPIC}\n{_SHOWN}"
_OF_EACH: Final = f"UNWIND $topics AS topic {_ALL.replace('$', 'topic.')}, topic.place"
_SOME: Final = f"{_TOPIC}\nWITH m LIMIT {FEW + 1}\n{_SHOWN}"
_AROUND: Final = f"""\
{_TOPIC}
  AND (m.valid_to IS NULL OR m.status = 'conflict' OR m.locked OR m.valid_to >= $start AND m.valid_from < $end)
{_SHOWN}
UNION
{_TOPIC} AND m.valid_from >= $end
WITH m ORDER BY m.valid_from, m.id LIMIT 1
{_SHOWN}"""
_AHEAD: Final = """\
MATCH (m:Memory) WHERE m.at > $now AND m.valid_from = m.at AND m.predicate IS NOT NULL
RETURN m.subject, m.predicate, m.space, m.at"""
_SUBJECTS: Final = "MATCH (m:Memory) WHERE m.predicate IN $predicates RETURN DISTINCT m.subject, m.space, m.project"
_ABOUT: Final = f"""\
MATCH (m:Memory) WHERE {IS_OF_SUBJECT} AND m.predicate IS NOT NULL RETURN DISTINCT m.predicate, m.space, m.project"""
_SPEAKERS: Final = f"MATCH (m:Memory {{subject: $subject}}) RETURN DISTINCT {SPEAKER}"
_HOLD: Final = """\
UNWIND $rows AS row
MATCH (m:Memory {id: row.id})
SET m.own_valid_to = CASE WHEN row.ended_by IS NOT NULL AND row.valid_to = m.valid_to
  AND (m.ended_by IS NULL OR m.own_valid_to IS NOT NULL) THEN m.valid_to END
SET m.status = row.status, m.valid_to = row.valid_to, m.ended_by = row.ended_by"""


Topic: TypeAlias = tuple[str, str, str | None, str | None]
"""Subject, predicate, space and project."""


class Fact(msgspec.Struct):
    """One value of a predicate, with its validity interval."""

    id: str
    object: str
    start: DateTime
    end: DateTime | None = None
    ended_by: str | None = None
    """Id of the fact from which ``end`` is derived; None if the end is explicit or absent."""
    status: str = "active"
    is_superseded: bool = False
    """Whether a caller explicitly superseded the fact. If so, ``settle`` leaves it unchanged."""
    is_locked: bool | None = False
    """Whether the fact is locked. If so, it keeps its interval, and only the facts that overlap it are marked."""
    is_reviewed: bool | None = False

    @property
    def holds(self) -> dict[str, Value]:
        """The memory properties that record the fact's validity."""
        return {"status": self.status, "valid_to": self.end, "ended_by": self.ended_by}

    @property
    def span(self) -> tuple[int, float]:
        """The validity interval in nanoseconds since the epoch."""
        return self.start.utc_ns(), inf if self.end is None else self.end.utc_ns()


def settle(facts: Sequence[Fact], now_ns: float = inf, *, is_part: bool = False) -> list[Fact]:
    """Recompute the ends and statuses of one topic's facts in place, and return the facts that changed.

    Args:
        facts: the unretracted facts.
        now_ns: the present. A fact whose successor begins later gets its end, but stays current.
        is_part: whether these are only the surroundings of new facts, so that no end may move later.
    """
    before = [msgspec.structs.astuple(fact) for fact in facts]
    ordered = sorted(facts, key=lambda fact: (fact.start.utc_ns(), fact.id))
    stored_at = time_of_id(max((str(fact.id) for fact in facts), default=""))
    if stored_at and stored_at.utc_ns() >= now_ns:  # by a faster clock; its statuses must not differ from ours
        now_ns = stored_at.utc_ns() + _ID_PRECISION_NS
    starts, current = [fact.start.utc_ns() for fact in ordered] + [inf], list[Fact]()
    for fact, start in zip(checked(ordered), starts, strict=False):
        if fact.is_superseded:
            continue
        place = bisect_right(starts, start)
        is_derived = not fact.is_locked and (fact.end is None or fact.ended_by is not None)
        if is_derived and not (is_part and starts[place] >= fact.span[1]):
            following = ordered[place] if place < len(ordered) else None
            fact.end, fact.ended_by = (following.start, following.id) if following else (None, None)
        if fact.status == "archived":
            continue
        if fact.ended_by is None or fact.span[1] > now_ns:
            current.append(fact)
        elif not fact.is_locked:
            fact.status = "ended"
    disputed = rivals(current)
    for fact in current:
        if fact.id in disputed:
            fact.status = fact.status if fact.is_locked else "conflict"
        elif fact.status in ("conflict", "ended"):
            fact.status = "active"
    return [fact for fact, old in zip(facts, before, strict=True) if msgspec.structs.astuple(fact) != old]


def _release(facts: Sequence[Fact]) -> list[Fact]:
    """Remove what ``settle`` derived from facts that are no longer functional, and return those that changed."""
    return [fact for fact in checked(facts) if settle([fact])]


def rivals(facts: Iterable[Fact]) -> dict[str, list[Fact]]:
    """Return up to ``RIVALS_MAX`` facts that ``contradict`` each fact, by id, in O(n log n).

    A sweep in each direction compares a fact with the few values that reach furthest towards it.
    """
    spans = sorted((*fact.span, fact.id, fact) for fact in facts)
    found: dict[str, list[Fact]] = {}
    for sweep in (spans, [(-end, -start, id, fact) for start, end, id, fact in reversed(spans)]):
        furthest: list[dict[str, tuple[float, str, Fact]]] = [{}, {}]  # of unreviewed and reviewed facts, by value
        for near, far, id, fact in checked(sweep):
            value, own = _value(fact), furthest[bool(fact.is_reviewed)]
            for kind in furthest[: 1 if fact.is_reviewed else 2]:
                if some := [other for name, (reach, _, other) in kind.items() if reach > near and name != value]:
                    found[id] = [*found.get(id, ()), *some][:RIVALS_MAX]
            if value not in own or own[value][0] < far:
                own[value] = far, id, fact
            if len(own) > RIVALS_MAX:
                del own[min(own, key=own.__getitem__)]
    return found


def _value(fact: Fact) -> str:
    return fold(str(fact.object)) or fact.object


def contradict(one: Fact, other: Fact) -> bool:
    """Return whether two facts of one topic have different values and overlap in time, unless a person kept both."""
    if one.is_reviewed and other.is_reviewed:
        return False
    (start, end), (other_start, other_end) = one.span, other.span
    return start < other_end and other_start < end and _value(one) != _value(other)


def believed(call: Call, topic: Topic) -> list[Fact]:
    """Return the unretracted facts of a topic in the order they were stored."""
    return _read(call, Names(call, topic[2]), _ALL, topic, Predicate.read(call, topic[1]))


def facts_of_each(
    call: Call, names: Callable[[Any], Names], topics: Sequence[tuple[Topic, Predicate]]
) -> list[list[Fact]]:
    """Return the unretracted facts of each topic. ``names`` is from ``names_by_space``."""
    for space in {topic[2] for topic, _ in topics}:
        names(space).look_up(topic[0] for topic, _ in topics if topic[2] == space)
    asked = [
        _parameters(names(topic[2]), topic, predicate) | {"place": n} for n, (topic, predicate) in enumerate(topics)
    ]
    found: list[list[Fact]] = [[] for _ in topics]
    rows: list[Any] = call.rows(_OF_EACH, topics=asked) if asked else []
    for *row, place in checked(sorted(rows, key=itemgetter(0))):
        found[place].append(Fact(*row))
    return found


def _read(call: Call, known: Names, statement: str, topic: Topic, predicate: Predicate, **more: Any) -> list[Fact]:
    rows = call.rows(statement, **_parameters(known, topic, predicate), **more)
    return sorted((Fact(*row) for row in rows), key=lambda fact: fact.id)


def _parameters(known: Names, topic: Topic, predicate: Predicate) -> dict[str, Any]:
    """Return those of ``_TOPIC``."""
    subject, name, space, project = topic
    place = {"space": space or "", "project": project or ""}
    return known.subjects(subject) | place | {"predicates": list(spellings(name)), "declared": bool(predicate.declared)}


def topics_of(call: Call, predicate: str) -> list[Topic]:
    """Return all topics of a predicate."""
    rows = call.rows(_SUBJECTS, predicates=list(spellings(predicate)))
    return [(subject, predicate, space, project) for subject, space, project in rows]


def topics_about(call: Call, subjects: Iterable[str], space: object) -> list[Topic]:
    """Return all topics of some subjects, under the names that they have in a space."""
    names = Names(call, space)
    firsts = dict.fromkeys(min(names.same(subject)) for subject in subjects)
    found = [(one, *rest) for one in firsts for rest in cast("list[Any]", call.rows(_ABOUT, **names.subjects(one)))]
    return [topic for topic in found if around(call, topic[2]) == around(call, space)]


def hold(call: Call, changed: Mapping[str, Mapping[str, Value]]) -> None:
    """Write ``status``, ``valid_to`` and ``ended_by`` for each memory id in ``changed``."""
    if changed:
        call.rows(_HOLD, rows=[{"id": id, **now} for id, now in changed.items()])


def settle_again(call: Call, topics: Iterable[Topic]) -> dict[str, Topic]:
    """Recompute and write the validity of these topics' facts. Return the topic of each that is no longer ended."""
    names, predicate = names_by_space(call), cache(partial(Predicate.read, call))
    given = {one: topic for topic in dict.fromkeys(topics) for one in by_speaker(call, [topic])}
    decided = [topic for topic in given if predicate(topic[1]).is_functional or predicate(topic[1]).declared]
    stored = facts_of_each(call, names, [(topic, predicate(topic[1])) for topic in decided])
    restored, changed = dict[str, Topic](), list[Fact]()
    for topic, facts in zip(checked(decided), stored, strict=True):
        ended = {fact.id for fact in facts if fact.status == "ended"}
        changed += settle(facts, call.context.now_ns) if predicate(topic[1]).is_functional else _release(facts)
        restored |= {fact.id: given[topic] for fact in facts if fact.id in ended and fact.status != "ended"}
    hold(call, {fact.id: fact.holds for fact in changed})
    return restored


def by_speaker(call: Call, topics: Iterable[Topic]) -> Iterator[Topic]:
    """Replace a topic about "I", as earlier releases stored it, by one for each speaker."""
    for topic in dict.fromkeys(topics):
        if isinstance(topic[0], str) and key_of(topic[0]) in SELF and topic[0] != "ME":
            yield from ((str(speaker), *topic[1:]) for (speaker,) in call.rows(_SPEAKERS, subject=topic[0]))
        elif isinstance(topic[0], str):
            yield topic


def said_ahead(call: Call) -> dict[tuple[str, str, str], list[DateTime]]:
    """Return when a machine with a faster clock said facts, by subject, predicate and space, if that is after now."""
    times: dict[tuple[str, str, str], list[DateTime]] = {}
    if "synced" in call.context.view.property_keys():
        for subject, predicate, space, at in call.rows(_AHEAD, now=call.now):
            assert isinstance(at, DateTime)
            times.setdefault((key_of(str(subject)), spellings(str(predicate))[0], str(space or "")), []).append(at)
    return times


class Settled(msgspec.Struct):
    """The effect of new facts on their topic."""

    changed: list[Fact]
    new: dict[str, list[Fact]]
    """The id of each new fact, with the facts that it contradicts, even if both have ended."""
    overtaken: list[tuple[str, str]]
    """The ids of a new fact, and of a superseded one that would otherwise hold beside it until its successor begins."""


class Told:
    """Reconciles the facts added by one call with the stored ones."""

    def __init__(self, call: Call) -> None:
        self._call, self._names = call, names_by_space(call)
        self._predicates: dict[str, Predicate] = {}
        self._known: dict[Topic, list[Fact]] = {}
        """The stored and settled facts of functional topics."""
        self._large: set[Topic] = set()
        """The topics with more than ``FEW`` stored facts, of which only a part is read."""
        self._waiting: dict[Topic, list[Fact]] = {}
        """The new facts that are not settled yet."""
        self.superseded: set[str] = set()
        """Ids of the memories that this call has replaced."""
        self._told_as_sets: set[str] = set()
        """Ids of the new facts whose predicate was not functional at their turn."""

    @cached_property
    def _ahead(self) -> dict[tuple[str, str, str], list[DateTime]]:
        return said_ahead(self._call)

    def now(self, subject: str, predicate: str, space: str | None) -> DateTime:
        """Return the time of a fact that is said now: after all that were said before, whatever their clocks."""
        times: list[DateTime] = []
        for name in {subject, *self._names(space).same(subject)} if self._ahead else ():
            times += self._ahead.get((key_of(name), spellings(predicate)[0], space or ""), ())
        return at_instant(max(time.utc_ns() for time in times) + 1, 0) if times else self._call.now

    def tell(self, fact: Fact, topic: Topic, declared: bool | None, key: str) -> Settled | None:
        """Add a fact, and settle its topic if it is small. ``declared`` is whether the caller calls it functional."""
        subject, name, space, project = topic
        if key_of(subject) in USER or "aliases" in self._call.context.view.property_keys():
            subject = min(self._names(space).same(subject), key=key_of)
        topic = subject, spellings(name)[0], space, project
        if topic[1] not in self._predicates:
            self._predicates[topic[1]] = Predicate.read(self._call, name)
        predicate = self._predicates[topic[1]]
        if declared is not None:
            predicate.declare(self._call, declared)
        if key.startswith(GRAPH_PREFIX) and not predicate.declared:
            return None
        self._waiting.setdefault(topic, []).append(fact)
        if not predicate.is_functional:
            self._told_as_sets.add(fact.id)
            return None
        if topic not in self._known:
            self._known[topic] = _read(self._call, self._names(space), _SOME, topic, predicate)
            if len(self._known[topic]) > FEW:
                self._large.add(topic)
        return self._settle(topic) if len(self._known[topic]) <= FEW else None

    def finish(self) -> Iterator[Settled]:
        """Settle the topics with many facts, each once."""
        for topic, new in list(self._waiting.items()):
            predicate = self._predicates[topic[1]]
            if topic in self._large:
                times = [time.utc_ns() for fact in new for time in (fact.start, fact.end) if time]
                start, end = (bound(at_instant(ns, 0)) for ns in (min(times), max(times) + 1))
                names = self._names(topic[2])
                self._known[topic] = _read(self._call, names, _AROUND, topic, predicate, start=start, end=end)
            if topic in self._known and predicate.is_functional:
                yield self._settle(topic)

    def _settle(self, topic: Topic) -> Settled:
        facts, new = self._known[topic], self._waiting.pop(topic)
        facts += new
        for fact in facts:
            fact.is_superseded |= fact.id in self.superseded
        changed = settle(facts, self._call.context.now_ns, is_part=topic in self._large)
        start = min(fact.span[0] for fact in new)
        disputed = rivals(f for f in facts if not f.is_superseded and f.status != "archived" and f.span[1] > start)
        overtaken: list[tuple[str, str]] = []
        for old in facts:
            if old.is_superseded and old.ended_by and old.status in CURRENT and not old.is_locked:
                first, last = old.span
                overtaken += ((fact.id, old.id) for fact in new if first < fact.span[0] < last)
        # As in separate calls, a conflict is that of the item which declared the predicate, not of earlier ones.
        contradicted = {fact.id: [] if fact.id in self._told_as_sets else disputed.get(fact.id, []) for fact in new}
        return Settled(changed, contradicted, overtaken)
