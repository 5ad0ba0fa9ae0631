"""Facts, corrections, approval, expiry, summaries and imports in combination."""

import io
import json
from contextlib import suppress
from random import Random
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import at_instant
from memoradb.exchange import json_lines
from tests.memory.operations.ageing import DAY, clock, db, memory, model

__all__ = ["clock", "db", "memory", "model"]  # fixtures


def moved(memory, place, since=None, **more):
    triple = {"subject": "Ada", "predicate": "lives in", "object": place}
    return memory.store(f"Ada lives in {place}", valid_from=since, **triple, **more)


def test_what_a_person_corrected_is_not_learned_again(memory, model):
    id = model.store("Ada is vegan").id
    edits = [memory.update(id, "Ada eats fsh"), memory.approve(id, "Ada eats fish")]
    again = model.store("ada is vegan.", at="2025")
    assert (again.id, again.status, again.similar[0].content) == (id, "rejected", "Ada eats fish")
    assert model.store("Ada is vegan", space="other").status == "created"
    for edit in reversed(edits):
        memory.undo(edit.transaction)
    assert model.store("Ada is vegan", at="2025").status == "created"
    fact = moved(model, "Rome").id
    memory.update(fact, "Ada lives in Bonn", object="Bonn")
    assert model.store("Her home is Rome", subject="ada", predicate="residence", object="rome").status == "rejected"
    assert moved(model, "Rome", supersedes=fact).ended == [fact]


def test_no_read_gives_a_stale_summary_or_an_expired_memory_as_current(memory):
    ferry = memory.store("The ferry leaves at 9:10", session="Elba").id
    memory.store("The ferry leaves from pier 2", valid_to="2025", about="Pier")
    summary = memory.summarise(session="Elba")
    memory.approve(summary.id)
    memory.pin(summary.id)
    assert memory.context("tea").ids == [summary.id] and len(memory.recent()) == 2
    memory.update(ferry, "The ferry leaves at 10:10")
    assert {one.id for one in (*memory.recent(), *memory.similar("The ferry leaves at 9:10"))} == {ferry}
    assert memory.context("tea").ids == [] and memory.explore("Pier")[0].source.status == "ended"
    assert [one.status for one in memory.recent(statuses="ended")] == ["ended"] * 2


def test_replacing_a_source_before_its_expiry_makes_decisions_stale(memory):
    code = memory.store("The code is 1", valid_to="2030").id
    plan = memory.store("Tell Bo the code", type="decision", based_on=code).id
    memory.store("The code is 2", supersedes=code)
    assert [one.id for one in memory.stale()] == [one.id for one in memory.stale("2025")] == [plan]


def test_withheld_corrections_and_split_wordings_keep_expiry_and_sources(memory, model):
    source = memory.store("It rains").id
    for _ in range(2):
        plan = memory.store("Stay in", type="decision", based_on=source, valid_to="2030").id
    (part,) = memory.split(plan).ids
    memory.set_policy(models=True)
    memory.approve(new := model.update(plan, "Stay at home").id)
    assert memory.lifecycle(new).expires and memory.lifecycle(part).expires
    assert [one.id for one in memory.why(new)] == [new, source]


def test_models_find_nothing_withheld_in_the_past_or_in_statistics(memory, model, clock):
    moved(model, "Rome", proposed=True)
    clock.advance(2 * DAY)
    memory.set_policy(proposed=True)
    model.store("A guess", proposed=True, space="guesses")
    assert memory.facts("Ada", believed="2026-01-02") and not model.facts("Ada", believed="2026-01-02")
    assert memory.statistics().spaces and not model.statistics().spaces


def test_an_expiry_does_not_bring_back_a_fact_that_an_announced_one_ended(memory, clock):
    rome, _ = moved(memory, "Rome"), moved(memory, "Bonn", "2026-01-02")
    clock.advance(2 * DAY)
    with pytest.raises(ArgumentError, match="is ended"):
        memory.expire(rome.id, days=9)


def test_a_fact_that_was_superseded_from_its_start_can_be_held(memory):
    rome = moved(memory, "Rome", "2020").id
    moved(memory, "Bonn", "2020", supersedes=rome)
    assert memory.hold(rome).ids == [rome]


def test_imported_facts_settle_among_the_stored_ones(db, memory):
    with memoradb.open() as other:
        moved(other.memory, "Rome", "2019")
        other.memory.store("Ada left Oslo", supersedes=moved(other.memory, "Oslo", "2021").id, at="2022")
        moved(other.memory, "Graz", "2024")
        json_lines.write(other, file := io.BytesIO(), Mock())
    moved(memory, "Bonn", "2020")
    for line in map(json.loads, file.getvalue().splitlines()[1:-1]):
        given = [[json_lines.read_node(line)], []] if "labels" in line else [[], [json_lines.read_links(line)]]
        db.execute("CALL memory.restore($given[0], $given[1])", {"given": given})
    places = [[fact.object for fact in memory.facts("Ada", at=str(year))] for year in range(2019, 2025)]
    assert places == [["Rome"], ["Bonn"], ["Oslo"], [], [], ["Graz"]]


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("mode", ["retract", "hide"])
def test_mixed_changes_are_remembered_and_can_be_undone(seed, mode, db, memory, clock):
    chance, ids = Random(seed), [moved(memory, "Rome", "2019").id]
    memory.set_policy(proposed=True)
    changes = [
        *[lambda _: moved(memory, f"T{len(ids)}", chance.choice(("2020", "2021", None)), proposed=len(ids) % 3 == 0)]
        * 3,
        *(memory.hold, memory.approve, lambda id: memory.forget(id, mode), memory.revive, memory.split),
        lambda id: memory.hold(id, held=False),
        lambda id: memory.expire(id, days=3),
        lambda id: memory.update(id, f"Ada lives in U{len(past)}", object=f"U{len(past)}"),
        lambda id: memory.merge([id, ids[-1]], "Merged"),
        lambda id: memory.store(f"Left {len(past)}", supersedes=id),
        lambda id: memory.store(f"Plan {len(past)}", based_on=id),
    ]
    past, before = [], memory.facts("Ada", which="all")
    for day in range(20_455, 20_495):
        clock.advance(DAY)
        with suppress(ArgumentError):
            chance.choice(changes)(chance.choice(ids[-3:]))
        ids = db.execute("MATCH (m:Fact) RETURN m.id ORDER BY m.id").column("m.id")
        for then, facts in past[-2:]:
            assert memory.facts("Ada", believed=then) == facts == memory.facts(believed=then)
        past.append((at_instant(day * DAY + 10**9, 0), memory.facts("Ada")))
        assert {fact.id for fact in past[-1][1]} == {one.id for one in memory.recent(types="fact", limit=99)}
    memory.undo_span("2026-01-01 12:00")
    assert memory.facts("Ada", which="all") == before
