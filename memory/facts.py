"""Validity intervals of facts that share a subject and predicate.

A fact is valid from ``valid_from`` until ``valid_to``, or indefinitely. A caller may declare a predicate *functional*:
a subject then has one value at a time. A value without an explicit end ends where the next one begins, regardless of
the order in which they were stored. Different values that overlap in time are marked as a conflict, and neither is
ended. Ends and statuses are derived from the unretracted facts, and are recomputed whenever one is stored or retracted.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, TypeAlias

import msgspec

from memoradb.core.temporal import DateTime
from memoradb.core.values import Value

from .call import Call

_FACTS: Final = """\
MATCH (m:Memory)
WHERE m.subject = $subject AND m.predicate = $predicate AND m.status <> 'retracted'
RETURN m.id, m.object, m.valid_from, m.valid_to, m.ended_by, m.status,
  EXISTS { (m)<-[:SUPERSEDES]-(n) WHERE n.status <> 'retracted' }, coalesce(m.locked, false),
  coalesce(m.reviewed, false), m.space
ORDER BY m.id"""
_HOLD: Final = """\
UNWIND $rows AS row
MATCH (m:Memory {id: row.id})
SET m.status = row.status, m.valid_to = row.valid_to, m.ended_by = row.ended_by"""
_DECLARED: Final = "MATCH (p:Predicate {name: $name}) RETURN p.functional"
_DECLARE: Final = "MERGE (p:Predicate {name: $name}) SET p.functional = $functional"


Topic: TypeAlias = tuple[str, str, str | None]
"""Subject, predicate and space."""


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
    is_locked: bool = False
    """Whether the fact is locked. If so, it keeps its interval, and only the facts that overlap it are marked."""
    is_reviewed: bool = False

    @property
    def holds(self) -> dict[str, Value]:
        """The memory properties that record the fact's validity."""
        return {"status": self.status, "valid_to": self.end, "ended_by": self.ended_by}

    @property
    def span(self) -> tuple[int, float]:
        """The validity interval in nanoseconds since the epoch."""
        return self.start.utc_ns(), float("inf") if self.end is None else self.end.utc_ns()


def settle(facts: Sequence[Fact]) -> list[Fact]:
    """Recompute the ends and statuses of one topic's facts in place, and return the facts that changed."""
    before = [msgspec.structs.astuple(fact) for fact in facts]
    ordered = sorted(facts, key=lambda fact: (fact.span[0], fact.id))
    open_ones = [fact for fact in ordered if not fact.is_superseded]
    for fact in open_ones:
        if not fact.is_locked and (fact.end is None or fact.ended_by is not None):
            following = next((other for other in ordered if other.span[0] > fact.span[0]), None)
            fact.end, fact.ended_by = (None, None) if following is None else (following.start, following.id)
    current = [fact for fact in open_ones if fact.ended_by is None]
    for fact in open_ones:
        if fact.status == "archived" or (fact.is_locked and fact.status != "conflict"):
            continue
        if fact.ended_by is not None:
            fact.status = "ended"
        elif any(contradict(fact, other) for other in current):
            fact.status = "conflict"
        elif fact.status != "proposed":
            fact.status = "active"
    return [fact for fact, old in zip(facts, before, strict=True) if msgspec.structs.astuple(fact) != old]


def contradict(one: Fact, other: Fact) -> bool:
    """Return whether two facts of one topic have different values and overlap in time, unless a person kept both."""
    if one.is_reviewed and other.is_reviewed:
        return False
    (start, end), (other_start, other_end) = one.span, other.span
    return one.object != other.object and start < other_end and other_start < end


def predicate_name(text: str) -> str:
    """Normalise a predicate to snake case.

    >>> predicate_name("lives in"), predicate_name("livesIn"), predicate_name("LIVES_IN")
    ('lives_in', 'lives_in', 'lives_in')
    """
    return "_".join(re.findall(r"\w+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", text).replace("_", " "))).lower()


def is_functional(call: Call, predicate: str, declared: bool | None = None) -> bool:
    """Return whether a predicate has one value per subject at a time, first storing ``declared`` if given."""
    found = call.rows(_DECLARED, name=predicate)
    known = bool(found and found[0][0])
    if declared is None or (found and known == declared):
        return known
    call.rows(_DECLARE, name=predicate, functional=declared)
    return declared


def believed(call: Call, topic: Topic) -> list[Fact]:
    """Return the unretracted facts of a topic in the order they were stored."""
    subject, predicate, space = topic
    rows = call.rows(_FACTS, subject=subject, predicate=predicate)
    return [Fact(*values) for *values, other in rows if other == space and values[2] is not None]


def hold(call: Call, changed: Mapping[str, Mapping[str, Value]]) -> None:
    """Write ``status``, ``valid_to`` and ``ended_by`` for each memory id in ``changed``."""
    if changed:
        call.rows(_HOLD, rows=[{"id": id, **now} for id, now in changed.items()])


def settle_again(call: Call, topics: Iterable[Topic]) -> list[str]:
    """Recompute and write the validity of these topics' facts. Return the ids of those no longer ended."""
    restored: list[str] = []
    for topic in topics:
        if is_functional(call, topic[1]):
            facts = believed(call, topic)
            ended = {fact.id for fact in facts if fact.status == "ended"}
            changed = settle(facts)
            hold(call, {fact.id: fact.holds for fact in changed})
            restored += [fact.id for fact in changed if fact.id in ended and fact.status != "ended"]
    return restored


class Told:
    """Reconciles the facts added by one call with the stored ones."""

    def __init__(self, call: Call) -> None:
        self._call = call
        self._facts: dict[Topic, list[Fact]] = {}
        """New facts by topic, plus the stored ones if the predicate is functional."""
        self._functional: set[Topic] = set()

    def tell(
        self, fact: Fact, topic: Topic, declared: bool | None, superseded: Collection[str]
    ) -> tuple[list[Fact], list[Fact]]:
        """Add a fact. Return the facts that changed as a result, and those it contradicts.

        Args:
            fact: the new fact.
            topic: its subject, predicate and space.
            declared: whether the predicate is functional, or None if the caller did not say.
            superseded: ids of the memories it replaces.
        """
        facts = self._facts.setdefault(topic, [])
        facts.append(fact)
        if topic not in self._functional:
            if not is_functional(self._call, topic[1], declared):
                return [], []
            self._functional.add(topic)
            facts[:0] = believed(self._call, topic)
        for other in facts:
            other.is_superseded |= other.id in superseded
        changed = settle(facts)
        rivals = (other for other in facts if other.status == "conflict" or (other.is_locked and not other.ended_by))
        return changed, [other for other in rivals if fact.status == "conflict" and contradict(fact, other)]
