"""Expiry, holds, fading, summaries and statistics."""

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, EntityNotFound, MemQLError
from tests.memory.operations.ageing import DAY, TRIP, clock, db, memory, model, trip

__all__ = ["clock", "db", "memory", "model"]  # fixtures


def found(memory, question, **options):
    return [one.id for one in memory.recall(question, **options)]


@pytest.mark.parametrize("options", [{}, {"key": "door"}, {"subject": "door", "predicate": "lives_in", "object": "x"}])
def test_an_expired_memory_stays_and_can_return(memory, clock, options):
    id = memory.store("The door code is 41", **options).id
    assert memory.expire(id, days=2).ids == found(memory, "door") == [id]
    clock.advance(2 * DAY)
    assert found(memory, "door") == memory.browse().memories == []
    assert memory.lifecycle(id).expired and memory.statistics().statuses == {"ended": 1}
    assert memory.browse(state="ended").total == 1
    for bring_back in (memory.revive, lambda id: memory.expire(id, never=True)):
        done = bring_back(id)
        assert found(memory, "door") == [id]
        memory.undo(done.transaction)
    again = memory.store("The door code is 41", **options)
    assert found(memory, "door") == [again.id] != [id]


def test_a_hold_suspends_expiry_and_refuses_forgetting(memory, model, clock):
    id, other = (memory.store(text, session="s", valid_to="2026-02-01").id for text in ("A contract", "A note"))
    held = memory.hold(id)
    assert memory.hold(id).ids == []
    for refused in (
        lambda: memory.forget(id, "archive"),
        lambda: model.forget([other, id], "retract"),
        lambda: memory.merge([other, id]),
        lambda: memory.expire(id),
        lambda: model.update(id, valid_to="2026-01-02"),
        lambda: model.undo(held.transaction),
    ):
        with pytest.raises(ArgumentError, match="hold"):
            refused()
    assert memory.undo_session("s").kept == [id]
    model.update(id, "A signed contract")
    clock.advance(900 * DAY)
    assert found(memory, "contract") == [id] and memory.lifecycle(id).strength == 1
    released = memory.hold(id, held=False)
    assert found(memory, "contract") == []
    memory.undo(released.transaction)
    assert found(memory, "contract") == [id]


def test_bad_input_changes_nothing(memory):
    id, gone = memory.store("Tea", valid_from="2025-01-01").id, memory.store("Gone", session="s").id
    memory.forget(gone, "archive")
    for refused, message in (
        (lambda: memory.expire(id, "2024-01-01"), "not after"),
        (lambda: memory.expire(id, days=1, never=True), "only one"),
        (lambda: memory.expire([id, gone]), "archived"),
        (lambda: memory.hold([id, "nothing"]), "no memory"),
        (memory.summarise, "either"),
        (lambda: memory.summarise(session="s"), "no active"),
        (lambda: memory.summarise(topic="nothing"), "no active"),
        (lambda: memory.statistics("day", zone="Mars"), "Mars"),
        (lambda: memory.statistics(since="2025", until="2024"), "before"),
    ):
        with pytest.raises((MemQLError, EntityNotFound), match=message):
            refused()
    assert memory.inspect(id).memory.version == 1


def test_strength_halves_is_renewed_and_only_ranks(memory, clock):
    first, second, exact = (memory.store(text).id for text in ("Tea is green", "Tea is black", "Oolong tea is best"))
    vital = memory.store("No nuts", importance=5).id
    clock.advance(210 * DAY)
    assert [memory.lifecycle(id).strength for id in (first, vital)] == [0.5, 1]
    assert found(memory, "tea")[:2] == [second, first]
    clock.advance(9_000 * DAY)
    memory.store("tea is green")
    assert found(memory, "tea") == [first, second, exact]
    assert found(memory, "oolong tea")[0] == exact


def test_few_faded_memories_are_proposed_and_none_is_archived(memory, model, clock):
    def faded():
        return [case.memories[0].id for case in memory.review().cases if case.kind == "faded"]

    used, held, source, *idle = (memory.store(f"word{n}", at="2020").id for n in range(9))
    memory.store("Go", type="decision", based_on=source, at="2019")
    memory.hold(held)
    assert found(model, "word0") == [used] and faded() == []
    clock.advance(200 * DAY)
    assert faded() == idle[:5] and memory.statistics().memories == 10
    memory.decide(idle[0], "keep")
    memory.decide(idle[1], "archive")
    assert faded() == idle[2:]


@pytest.mark.parametrize("of", [{"session": "trip"}, {"topic": "elba"}])
def test_a_summary_is_a_dated_proposal_within_its_space(memory, of):
    ids = trip(memory, space="home", trust=2)
    memory.store("Elba is a secret", session="trip", about="Elba")
    made = memory.summarise(**of, space="home")
    assert made.sources == [ids[0], *ids[2:]] and f"2025-05-01 Ada: {TRIP[0]}\n" in made.content
    (case,) = (case for case in memory.review().cases if case.kind == "pending")
    assert (str(case.memories[0].at)[:10], case.memories[0].trust) == ("2025-05-04", 2)
    assert memory.summarise(**of, space="home").id == made.id not in found(memory, "ferry", space="home")
    memory.approve(made.id)
    assert {made.id, ids[0]} <= {*found(memory, "ferry", space="home")}
    assert memory.summarise(**of, space="home").status == "unchanged"
    memory.forget(made.id, "archive")
    again = memory.summarise(**of, space="home")
    assert again.status == "pending"
    memory.decide(again.id, "retract")
    assert memory.summarise(**of, space="home").status == "rejected"


@pytest.mark.parametrize("change", ["forget", "expire", "update"])
def test_a_stale_summary_is_not_recalled_and_is_replaced(memory, change):
    ferry, *_ = trip(memory)
    old = memory.summarise(session="trip").id
    memory.approve(old)
    getattr(memory, change)(ferry, *["The ferry leaves at noon"] * (change == "update"))
    assert [one.id for one in memory.stale()] == [old]
    assert "9:10" not in memory.context("ferry hotel Elba", min_fit=0).text
    memory.summarise(session="trip", sentences=1)
    new = memory.summarise(session="trip")
    assert memory.statistics().statuses["pending"] == 1
    memory.approve(new.id)
    assert memory.stale() == [] and found(memory, "hotel", types="summary") == [new.id]


def test_long_texts_are_quoted_by_sentence(memory):
    memory.store("Okay. " * 40 + "Dr. Li takes 2.5 mg, e.g. at noon. Thanks!\n东京很大。好的", session="s")
    lines = memory.summarise(session="s").content.splitlines()[1:]
    assert lines == ["2026-01-01: Dr. Li takes 2.5 mg, e.g. at noon.", "2026-01-01: 东京很大。"]


def test_statistics_by_time_source_and_session(memory, model):
    ids = trip(memory, source="user_input")
    for city in ("Rome", "Oslo"):
        memory.store(city, subject="Bo", predicate="lives_in", object=city, at="2025-06-30T23:30", space="x")
    model.recall("ferry", limit=1)
    memory.update(ids[2], "Our hotel is the Sole")
    memory.undo(memory.update(ids[3], "Nobody rents bikes").transaction)
    memory.forget(ids[1], "retract")
    for by, name in (("month", "2025-05-01"), ("week", "2025-04-28"), ("source", "user_input"), ("session", "trip")):
        groups = {group.name: group for group in memory.statistics(by).groups}
        one, (other,) = groups.pop(name), groups.values()
        assert (one.learned, one.used, one.never_recalled, one.corrected, one.retracted) == (4, 1, 3, 1, 1)
        assert (one.contradicted, other.contradicted, other.never_recalled) == (0, 2, 2)
    latest = memory.statistics("day", zone="Europe/Rome", limit=1)
    assert ([g.name for g in latest.groups], latest.total.learned) == (["2025-07-01"], 6) and latest.recorded_since
    assert memory.statistics(session="trip", source="user_input", since="2025-05-02").total.learned == 3
    assert memory.statistics(space="x").total.learned == 2 and memory.statistics().total is None


@pytest.mark.parametrize("year", [1000, 1969, 2020, 9000])
def test_the_days_of_statistics_change_exactly_at_midnight(year):
    with memoradb.open() as db:
        times = [f"{year}-12-30T23:59:59.999+05:45", f"{year}-12-31T00:00+05:45"] * 100
        db.execute("UNWIND $times AS at CREATE (:Memory {id: at, content: at, at: datetime(at)})", {"times": times})
        groups = db.memory.statistics("day", zone="+05:45").groups
    assert [(group.name, group.learned) for group in groups] == [(f"{year}-12-31", 100), (f"{year}-12-30", 100)]


def test_each_group_of_statistics_counts_what_browse_lists(memory, model):
    ids = trip(memory, source="user_input")
    memory.forget(ids[0], "hide")
    memory.forget(ids[1], "retract")
    memory.store("Mine", space="x")
    memory.set_policy(models=True)
    waiting = [model.store(text).id for text in ("Bo has a bike", "Ada likes tea")]
    memory.forget(waiting[0], "retract")
    for by in ("source", "client", "space"):
        for group in memory.statistics(by).groups:
            states = memory.browse(state="all", **{by: group.name or ""}).counts["state"]
            listed = [states.get(state, 0) for state in ("all", "pending", "retracted", "hidden")]
            assert [group.learned, group.pending, group.retracted, group.hidden] == listed, (by, group.name)
    assert memory.statistics("day").total.learned == memory.browse(state="all").total == 7
    seen = model.statistics("day").total
    assert (seen.learned, seen.pending, seen.hidden) == (4, 0, 0)
