"""``review``, ``decide``, ``keepAll`` and ``topics``."""

from functools import partial

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError, EntityNotFound, TransactionError
from memoradb.core.origin import Origin
from memoradb.memory.memory import Memory
from memoradb.memory.search import similar_pairs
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
    db.memory.undo(db.memory.keep_all(last.id).transaction)
    assert cases(db) == before
    db.memory.keep_all(last.id)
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
    Memory(partial(db.execute, options=Options(origin=Origin("chat"), caller=Caller(is_model=True)))).update(
        id, "Bo swims"
    )
    assert cases(db) == [("changed", [id])]
    with pytest.raises(ArgumentError, match="no longer at version 1"):
        db.memory.decide(id, "keep", expected=[1])
    db.memory.keep_all(db.memory.review().newest)
    assert cases(db) == []


def test_the_winners_of_conflicts_meet_each_other(db):
    ids = [db.memory.store(place, object=place, **LIVES).id for place in ("Rome", "Bonn", "Oslo", "Lima")]
    db.memory.decide(ids[:2], "prefer")
    db.memory.decide(ids[2:], "prefer")
    assert cases(db) == [("conflict", ids[::2])]


@pytest.mark.parametrize(
    ("old", "new", "kind"),
    [
        ("Ada eats meat", "Ada doesn't eat meat any more", "contradiction"),
        ("The server runs on port 8080", "The server runs on port 9090", "contradiction"),
        ("Ada lives in Paris", "Ada lives in New York", "contradiction"),
        ("The budget was approved", "The budget was rejected", "contradiction"),
        ("Ada likes tea", "Ada likes jazz", "new"),
        ("Ada lives in Paris", "Bo lives in Paris", "new"),
        ("Room 12 is free", "Room 14 is free", "new"),
        ("I live in Paris", "I do not live in Paris", "new"),
        ("Ada plays the cello", "Ada is playing cello", "duplicate"),
    ],
)
def test_what_two_speakers_say_is_paired_by_its_wording(db, old, new, kind):
    db.memory.keep_all(db.memory.store(old, speaker="Cy").id)
    db.memory.store(new, speaker="Dee")
    assert [found for found, _ in cases(db)] == [kind]


def test_a_case_goes_with_its_memories(db):
    old, new = (db.memory.store(f"The shop opens at {hour}").id for hour in (9, 10))
    for change in (lambda: db.memory.update(old, "Bo rows"), lambda: db.memory.decide([new, old], "supersede")):
        assert cases(db) == [("contradiction", [old, new])]
        changed = change()
        assert all(kind == "new" for kind, _ in cases(db))
        db.memory.undo(changed.transaction)
    db.execute("MATCH (m:Memory {id: $id}) DETACH DELETE m", {"id": old})
    with pytest.raises(EntityNotFound):
        db.memory.decide([old, new], "prefer")
    assert cases(db) == [("new", [new])]


@pytest.mark.parametrize("verdict", ["keep", "prefer", "supersede"])
def test_of_two_deciders_the_second_is_refused(db, verdict):
    ids = [db.memory.store(place, object=place, **LIVES).id for place in ("Rome", "Bonn", "Oslo")][:2]
    with pytest.raises(TransactionError), db.transaction() as second, db.outside_transaction():  # noqa: PT012 - the commit may be what fails
        second.memory.review()
        db.memory.decide(ids, verdict, expected=[1, 1])
        second.memory.decide(ids[::-1], "prefer", expected=[1, 1])
    with pytest.raises(ArgumentError):
        db.memory.decide(ids[::-1], "prefer", expected=[1, 1])
    assert statuses(db, ids[:1]) == ["conflict"]


def test_proposals_expire_unchanged_but_conflicts_do_not():
    clock = ManualClock(1_750_000_000 * 10**9)
    with memoradb.open(clock=clock) as db:
        db.memory.set_policy(proposed=True, days=2)
        rivals = [db.memory.store(place, object=place, **LIVES).id for place in ("Rome", "Bonn")]
        guess = db.memory.store("Bo rows", proposed=True, at="2001").id
        db.memory.store("Cy paints")
        assert len(cases(db)) == 3
        clock.advance(3 * 86_400 * 10**9)
        assert (cases(db), db.memory.review().expired) == ([("conflict", rivals)], 1)
        assert [(c.kind, c.memories[0].id) for c in db.memory.review(expired=True).cases] == [("pending", guess)]


def test_duplicates_are_short_and_of_one_space(db):
    text = "The blue key opens the garden shed. "
    db.memory.store_all([{"content": text}, {"content": text, "space": "other"}, {"content": text + "\n\nMore." * 500}])
    assert [kind for kind, _ in cases(db)] == ["new"] * 3


def test_other_graphs_have_nothing_to_review_and_no_topics(db):
    db.execute("CREATE (:Memory {gigabytes: 8, status: 'active'})-[:ABOUT]->(:Concept)")
    assert db.memory.review().total == db.memory.topics().total == db.memory.topics(near="it").total == 0


def test_topics_are_paged_by_the_current_memories_they_share(db):
    db.memory.store_all([{"content": f"Note {i}", "about": "Ada", "concepts": f"it's {i % 11}"} for i in range(12)])
    db.memory.store("Without her", concepts="it's 0")
    db.memory.forget(db.memory.store("Wrong", about=["Ada", "Bo"]).id, "retract")
    first, second = db.memory.topics(near="ADA"), db.memory.topics(near="Ada", skip=9)
    assert (first.centre.name, first.centre.kind, first.centre.memories, first.total) == ("Ada", "entity", 12, 11)
    assert [topic.name for topic in first.topics + second.topics] == [f"it's {i}" for i in range(11)]
    assert (first.topics[0].memories, first.topics[0].shared) == (3, 2)
    found = db.memory.topics(search="'S 1")
    assert found.total == len(db.execute(found.memql).rows) == len(db.execute(second.memql).rows) == 2


def test_a_review_searches_again_only_for_what_a_change_may_affect(db, monkeypatch):
    searched, search = [], similar_pairs.similar_to_each

    def counting(call, asked, *rest, **options):
        searched.extend(text for text, _ in asked)
        return search(call, asked, *rest, **options)

    shop, tea, rain = (db.memory.store(text).id for text in ("The shop opens at 9", "Ada likes tea", "Rain fell"))
    before = cases(db)
    monkeypatch.setattr(similar_pairs, "similar_to_each", counting)
    assert cases(db) == before and searched == []
    later = db.memory.store("The shop opens at 10", source="human_curation").id  # does not wait itself
    assert cases(db)[0] == ("contradiction", [shop, later])
    assert searched == ["The shop opens at 10", "The shop opens at 9"]
    db.memory.forget(later, "retract")
    assert cases(db) == before
    db.execute("MATCH (m:Memory {id: $id}) SET m.content = 'Ada hates tea'", {"id": rain})
    assert cases(db)[0] == ("contradiction", [tea, rain])
    db.execute("MATCH (m:Memory {id: $id}) SET m.space = 'other'", {"id": rain})
    assert cases(db) == before


@pytest.mark.parametrize("verdict", ["keep", "retract", "archive"])
def test_an_undone_decision_returns_although_all_were_kept_since(db, verdict):
    db.memory.keep_all(db.memory.store("The office is in Rome").id)
    decided = db.memory.store("Bo rows").id
    db.memory.store("Tea is at five")
    decision = db.memory.decide(decided, verdict)
    assert db.memory.keep_all(db.memory.review().newest).kept == 1
    db.memory.undo(decision.transaction)
    assert [case.memories[0].id for case in db.memory.review().cases] == [decided]
