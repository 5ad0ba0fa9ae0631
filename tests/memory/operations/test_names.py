"""Names for one entity: the user, the speaker, and those that were joined."""

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, EntityNotFound


@pytest.fixture
def db():
    with memoradb.open() as opened:
        yield opened


def home(subject, place, year, **more):
    fact = {"subject": subject, "predicate": "lives in", "object": place}
    return {"content": f"{subject} has a home in {place}", "valid_from": str(year), **fact, **more}


def places(db, subject):
    return [fact.object for fact in db.memory.facts(subject)]


def aliases(db):
    return dict(db.execute("MATCH (e:Entity) WHERE e.aliases IS NOT NULL RETURN e.key, e.aliases").rows)


def test_the_user_is_one_subject_and_i_is_the_speaker(db):
    db.memory.store_all([home("User", "Rome", 2001), home("the user", "Oslo", 2002)])
    assert places(db, "The User") == ["Oslo"]
    db.memory.store(**home("I", "Bern", 2003))
    db.memory.store_all([home("I", "Riga", 2004, speaker="Ann"), home("I", "Kyiv", 2005, speaker="Bo")])
    assert [places(db, name) for name in ("user", "I", "Ann", "Bo")] == [["Bern"], ["Bern"], ["Riga"], ["Kyiv"]]
    tea = db.memory.store("I like tea", speaker="Ann", about=["me", "the user"])
    assert sorted(db.memory.recent(limit=1)[0].about) == ["Ann", "User"]
    db.memory.update(tea.id, about=["I"])
    assert db.memory.recent(limit=1)[0].about == ["Ann"]
    assert db.memory.explore("the user") == db.memory.explore("user")


def test_facts_of_earlier_releases_are_ended_too(db):
    db.memory.store_all([home("user", "Rome", 2001), home("a", "Oslo", 2002), home("b", "Riga", 2003, speaker="Ann")])
    for old, new in (("a", "the user"), ("b", "I")):
        text = "MATCH (m {subject: $old})-[:ABOUT]->(e) SET m.subject = $new, e.name = $new, e.key = toLower($new)"
        db.execute(text, {"old": old, "new": new})
    db.memory.store(**home("user", "Bern", 2004))
    assert (places(db, "the user"), places(db, "Ann")) == (["Bern"], ["Riga"])
    later = db.memory.store(**home("Ann", "Kyiv", 2005))
    assert places(db, "Ann") == ["Kyiv"]
    db.memory.forget(later.id, "retract")
    assert places(db, "Ann") == ["Riga"]


def test_joined_names_are_one_subject_until_they_are_split(db):
    db.memory.store_all([home("Robert", "Rome", 2001), home("Bob", "Oslo", 2002)])
    assert db.memory.join_names("robert", "Bob").names == ["Robert", "Bob"]
    assert places(db, "Robert") == places(db, "Bob") == ["Oslo"]
    assert {"Robert has a home in Rome"} < {link.source.text for link in db.memory.explore("Bob")}
    db.memory.join_names("Bob", "Bobby")
    joined = aliases(db)
    for pair in (("Bobby", "Robert"), ("Bob", "Robert"), ("Bob", "bob")):
        db.memory.join_names(*pair)
    assert aliases(db) == joined and joined["robert"] == ["Bob", "Bobby"]
    db.memory.store_all([home("Bobby", "Bern", 2003), home("Bob", "Riga", 2004)])
    assert places(db, "Robert") == ["Riga"]
    for _ in range(2):
        assert db.memory.split_name("Bob").names == ["Bob"]
        assert (places(db, "Robert"), places(db, "Bob")) == (["Bern"], ["Riga"])


def test_joins_and_splits_are_undone(db):
    db.memory.store_all([home("Robert", "Rome", 2001), home("Bob", "Oslo", 2002)])
    first = db.memory.join_names("Robert", "Bob")
    db.memory.undo(db.memory.split_name("Bob").transaction)
    assert places(db, "Robert") == ["Oslo"]
    second = db.memory.join_names("Bob", "Bobby")
    with pytest.raises(ArgumentError, match="changed again"):
        db.memory.undo(first.transaction)
    db.memory.undo(second.transaction)
    db.memory.store(**home("Bob", "Bern", 2000))
    db.memory.undo(first.transaction)
    assert (aliases(db), places(db, "Robert"), places(db, "Bob")) == ({}, ["Rome"], ["Oslo"])
    db.memory.undo_since(db.memory.join_names("Bob", "Bobby").transaction)
    assert aliases(db) == {}


def test_a_name_can_be_the_users(db):
    db.memory.store_all([home("the user", "Rome", 2001), home("Sam", "Oslo", 2002)])
    assert db.memory.join_names("user", "Sam").names == ["the user", "Sam"]
    assert places(db, "I") == ["Oslo"]
    db.memory.split_name("user")
    assert (aliases(db), places(db, "I")) == ({}, ["Rome"])


def test_unknown_and_empty_names_are_refused(db):
    for name, error in (("Al", EntityNotFound), (" ", ArgumentError), ("I", ArgumentError)):
        with pytest.raises(error):
            db.memory.join_names(name, "Bo")
    with pytest.raises(EntityNotFound):
        db.memory.split_name("Al")
