"""``review``, ``decide``, ``keepAll`` and ``topics``."""

from functools import partial

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.core.origin import MODEL_TOOL, Origin
from memoradb.memory.memory import Memory
from memoradb.memql.options import Options
from memoradb.sample import memories

LIVES = {"subject": "Ada", "predicate": "lives in", "functional": True, "valid_from": "2020"}


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def cases(db):
    return [(case.kind, [memory.id for memory in case.memories]) for case in db.memory.review().cases]


def statuses(db, ids):
    return [db.memory.inspect(id).memory.status for id in ids]


def test_every_verdict_ends_its_case_and_undo_brings_it_back(db):
    memories.load(db)
    before, review = cases(db), db.memory.review()
    assert [kind for kind, _ in before] == ["conflict", "proposal", "duplicate", *["new"] * 4]
    assert review.total == len(db.execute(review.memql).rows) == db.memory.review(limit=0).total == 8
    assert len(db.memory.review(limit=1, including=before[-1][1][0]).cases) == 2
    for place, verdict, after in (
        (0, "prefer", ["active", "retracted"]),
        (0, "keep", ["active", "active"]),
        (1, "keep", ["active"]),
        (1, "retract", ["retracted"]),
        (2, "merge", ["active", "archived"]),
        (2, "keep", ["active", "active"]),
        (3, "archive", ["archived"]),
    ):
        decided = db.memory.decide(before[place][1], verdict)
        assert statuses(db, decided.ids) == after
        assert cases(db) == before[:place] + before[place + 1 :]
        db.memory.undo(decided.transaction)
        assert cases(db) == before


def test_keeping_all_leaves_what_came_later_or_needs_a_decision(db):
    plain = db.memory.store("Bo sails").id
    rival = db.memory.store("He fears water", relates=[{"relation": "contradicts", "id": plain}]).id
    guess = db.memory.store("Ada lives in Rome", object="Rome", proposed=True, **LIVES).id
    due = db.memory.update(db.memory.store("The code is 12").id, review_by="2001").id
    last, later = db.memory.store("Cy paints"), db.memory.store("Dee runs", space="sport").id
    db.memory.store("Written by hand", source="human_curation")
    before = cases(db)
    db.memory.undo(db.memory.keepAll(last.id).transaction)
    assert cases(db) == before
    db.memory.keepAll(last.id)
    assert cases(db) == [("conflict", [plain, rival]), ("proposal", [guess]), ("due", [due]), ("new", [later])]
    db.memory.undo(last.transaction)
    for _, ids in cases(db):
        decided = db.memory.decide(ids, "keep")
        if ids == [guess]:
            db.memory.undo(decided.transaction)
    assert cases(db) == [("proposal", [guess])]


def test_a_memory_waits_again_when_a_model_changes_it(db):
    id = db.memory.store("Bo sails").id
    db.memory.decide(id, "keep")
    Memory(partial(db.execute, options=Options(origin=Origin("chat", MODEL_TOOL)))).update(id, "Bo swims")
    assert cases(db) == [("changed", [id])]
    with pytest.raises(ArgumentError, match="no longer at version 1"):
        db.memory.decide(id, "keep", expected=[1])
    db.memory.keepAll(db.memory.review().newest)
    assert cases(db) == []


def test_the_winners_of_conflicts_meet_each_other(db):
    ids = [db.memory.store(place, object=place, **LIVES).id for place in ("Rome", "Bonn", "Oslo", "Lima")]
    db.memory.decide(ids[:2], "prefer")
    db.memory.decide(ids[2:], "prefer")
    assert cases(db) == [("conflict", ids[::2])]


def test_duplicates_are_short_and_of_one_space(db):
    text = "The blue key opens the garden shed. "
    db.memory.storeAll([{"content": text}, {"content": text, "space": "other"}, {"content": text + "\n\nMore." * 500}])
    assert [kind for kind, _ in cases(db)] == ["new"] * 3


def test_other_graphs_have_nothing_to_review_and_no_topics(db):
    db.execute("CREATE (:Memory {gigabytes: 8, status: 'active'})-[:ABOUT]->(:Concept)")
    assert db.memory.review().total == db.memory.topics().total == db.memory.topics(near="it").total == 0


def test_topics_are_paged_by_the_current_memories_they_share(db):
    db.memory.storeAll([{"content": f"Note {i}", "about": "Ada", "concepts": f"it's {i % 11}"} for i in range(12)])
    db.memory.store("Without her", concepts="it's 0")
    db.memory.forget(db.memory.store("Wrong", about=["Ada", "Bo"]).id)
    first, second = db.memory.topics(near="ADA"), db.memory.topics(near="Ada", skip=9)
    assert (first.centre.name, first.centre.kind, first.centre.memories, first.total) == ("Ada", "entity", 12, 11)
    assert [topic.name for topic in first.topics + second.topics] == [f"it's {i}" for i in range(11)]
    assert (first.topics[0].memories, first.topics[0].shared) == (3, 2)
    found = db.memory.topics(search="'S 1")
    assert found.total == len(db.execute(found.memql).rows) == len(db.execute(second.memql).rows) == 2
