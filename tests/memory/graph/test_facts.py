"""Validity intervals of facts, checked against a model that stores no derived ends."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.temporal.datetimes import DateTime
from memoradb.memory.graph.facts import Fact, contradict, settle

DAYS = st.integers(0, 30)


def day(number: int) -> DateTime:
    return DateTime(number, 0, 0, None)


@st.composite
def told(draw: st.DrawFn) -> tuple[int, int | None, str]:
    """Draw a fact's start day, optional explicit end day and value."""
    start = draw(DAYS)
    length = draw(st.none() | st.integers(1, 10))
    return start, None if length is None else start + length, draw(st.sampled_from("abc"))


@given(st.lists(told(), max_size=8), st.data())
def test_the_value_of_a_day_is_the_last_that_began_before_it(
    history: list[tuple[int, int | None, str]], data: st.DataObject
):
    facts: list[Fact] = []
    known: dict[str, tuple[int, int | None, str]] = {}
    for number, (start, end, value) in enumerate(history):
        facts.append(Fact(str(number), value, day(start), None if end is None else day(end)))
        known[str(number)] = start, end, value
        settle(facts)
        if data.draw(st.integers(0, 3)) == 0:  # retract one
            gone = facts.pop(data.draw(st.integers(0, len(facts) - 1)))
            del known[gone.id]
            settle(facts)
    assert settle(facts) == []
    for at in range(42):
        expected = set()
        for id, (start, end, _) in known.items():
            if end is None:
                end = min((other for other, *_ in known.values() if other > start), default=99)
            if start <= at < end:
                expected.add(id)
        now = day(at).utc_ns()
        assert {fact.id for fact in facts if fact.span[0] <= now < fact.span[1]} == expected
    current = [fact for fact in facts if fact.ended_by is None]
    for fact in current:
        assert (fact.status == "conflict") == any(contradict(fact, other) for other in current)


def test_what_somebody_said_is_superseded_stays_so():
    old = Fact("1", "Paris", day(1), day(5), "x", "ended", is_superseded=True)
    new = Fact("2", "Rome", day(3))
    assert settle([old, new]) == []
