"""``share`` copies memories into another space."""

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, EntityNotFound, MemQLError


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        yield db


def test_a_colleague_recalls_the_copy_and_learns_nothing_else(db):
    ada, bo = db.restricted(["ada", "team"]), db.restricted("bo", read_spaces="team")
    basis = ada.memory.store("Bo is always late", session="private").id
    original = ada.memory.store("Standups start at ten", about="Apollo", based_on=basis, session="private", trust=5).id
    assert bo.memory.recall("standups") == []
    (copy,) = ada.memory.share(original, "team")
    assert [(one.id, one.source, one.trust) for one in bo.memory.recall("standups")] == [
        (copy.id, "memory_transfer", 3)
    ]
    seen = repr(bo.execute("MATCH (n) OPTIONAL MATCH (n)-[r]-() RETURN n, r").rows)
    assert "Apollo" in seen and not any(word in seen for word in ("private", "late", "COPIED_FROM", original))
    assert [one.id for one in ada.memory.share([original, original], "team")] == [copy.id]
    assert db.execute("MATCH (a)-[:COPIED_FROM]->(b) RETURN a.id, b.id").rows == [(copy.id, original)]


def test_a_shared_fact_meets_the_facts_of_its_new_space(db):
    fact = {"subject": "Apollo", "predicate": "ships_on", "functional": True}
    old = db.memory.store("Apollo ships on Monday", object="Monday", space="team", at="2024-01-01", **fact).id
    new = db.memory.store("Apollo ships on Friday", object="Friday", space="ada", **fact).id
    assert db.memory.share(new, "team")[0].ended == [old]


def test_it_needs_the_original_and_the_right_to_write(db):
    hers, his = (db.memory.store(f"A note of {name}", space=name).id for name in ("ada", "bo"))
    ada = db.restricted("ada", read_spaces="team")
    with pytest.raises(MemQLError, match="may not write"):
        ada.memory.share(hers, "team")
    with pytest.raises(EntityNotFound, match="no memory"):
        ada.memory.share(his, "ada")
    with pytest.raises(ArgumentError, match="already in that space"):
        ada.memory.share(hers, "ada")


@pytest.mark.parametrize("mode", ["retract", "archive", "hide"])
def test_what_was_forgotten_is_not_shared(db, mode):
    db.memory.forget(id := db.memory.store("A mistake", space="ada").id, mode)
    with pytest.raises(ArgumentError, match="only current ones"):
        db.memory.share(id, "team")


def test_the_review_policy_applies_to_copies(db):
    db.memory.set_policy(spaces=["team"])
    assert db.memory.share(db.memory.store("Lunch is at noon").id, "team")[0].status == "pending"
