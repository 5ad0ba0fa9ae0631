"""Distant times, and one instant in several zones."""

from itertools import product

import pytest

import memoradb
from memoradb.core.errors import ArgumentError

NOON = ("2020-06-01T12:00Z", "2020-06-01T05:00-07:00", "2020-06-01T14:00+02:00[Europe/Rome]")


@pytest.fixture
def memory():
    with memoradb.open() as db:
        yield db.memory


@pytest.mark.parametrize("at", ["0001-01-01T00:00+14:00", "1500-06-01T12:00", "2300-01-01", "9999-12-31T23:59-12:00"])
def test_a_distant_memory_is_stored_once_and_found(memory, at):
    id = memory.store("The ferry", at=at, valid_from=at).id
    assert memory.store("The ferry", at=at, valid_from=at).id == id
    memory.update(id, "The last ferry")
    (day,) = memory.timeline(zone="Europe/Rome").conversations
    for found in (day.memories, memory.recent(since=at), memory.recall("ferry on 1 June", since=at)):
        assert [m.id for m in found] == [id]


@pytest.mark.parametrize("at", ["-999999999-01-01", "0000-12-31", "+10000-01-01", "+999999999-12-31"])
def test_other_years_are_only_for_filters(memory, at):
    with pytest.raises(ArgumentError, match="years 1 to 9999"):
        memory.store("The ferry", at=at)
    memory.store("The ferry")
    assert len(memory.recent(since=at) + memory.recent(until=at)) == 1


@pytest.mark.parametrize(("at", "edge"), list(product(NOON, NOON)))
def test_a_period_includes_its_start_and_not_its_end_in_any_zone(memory, at, edge):
    memory.store("The ferry", at=at, about="ferry")
    for period, count in (({"since": edge}, 1), ({"until": edge}, 0)):
        found = memory.recent(**period), memory.concepts("ferry", **period), memory.recall("ferry", **period)
        assert list(map(len, found)) == [count] * 3
    assert len(memory.browse(since=edge).memories) == 1

    fact = {"subject": "Ada", "predicate": "lives in", "functional": True}
    memory.store("Ada is in Rome", **fact, object="Rome", valid_from="2019", valid_to=at)
    memory.store("Ada is in Oslo", **fact, object="Oslo", valid_from=edge)
    assert not memory.recent(statuses="conflict")
    with pytest.raises(ArgumentError, match="not after"):
        memory.store("Never", valid_from=at, valid_to=edge)
