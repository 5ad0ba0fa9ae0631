"""An erasure sees every version that the history retains, however the history begins."""

import pytest

import memoradb
from tests.memory.erasing.graphs import build, left


@pytest.fixture(params=["all", "2KB"])
def db(request):
    with memoradb.open(history=request.param) as database:
        yield database


def age(db):
    """Move what was written so far out of a limited history."""
    for _ in range(30):
        db.execute("CREATE (n {text: $text}) WITH n SET n:Filler", {"text": "x" * 100})
    db.execute("MATCH (n:Filler) DELETE n")


def test_links_keep_their_direction_and_a_foreign_link_keeps_a_name(db):
    build(db, "(b)-[:ANSWERS]->(it)-[:ANSWERS]->(a), (it)-[:ABOUT]->(e:Entity)<-[:OWNS]-(o:Foreign)")
    build(db, "(c)-[:ABOUT]->(f:Entity)-[:OWNS]->(p:Foreign)")
    age(db)
    db.memory.erase(["it", "c"])
    assert left(db) == "a e f o p"


def test_an_earlier_text_selects_and_the_latest_is_shown(db):
    age(db)
    build(db, "(it {content: 'A quokka'})")
    db.execute("MATCH (m:Memory) SET m.content = 'A wombat'")
    assert db.memory.erase(text="quokka", dry_run=True).total == 1
    assert [one.content for one in db.memory.erase("it", dry_run=True).memories] == ["A wombat"]


def test_a_removed_value_and_a_deleted_memory_count_as_gone_but_are_still_erased():
    with memoradb.open() as db:
        build(db, "(x)-[:BASED_ON]->(it {space: 'ada', held: true})<-[:BASED_ON]-(y), (z)-[:ANSWERS]->(it)")
        db.execute("MATCH (m {id: 'it'}) REMOVE m.space, m.held")
        db.execute("MATCH (m) WHERE m.id IN ['y', 'z'] DETACH DELETE m")
        plan = db.memory.erase("it", space="", dry_run=True)
        assert ([one.id for one in plan.memories], [one.id for one in plan.related]) == (["it", "z"], ["x"])


@pytest.mark.parametrize("pattern", ["(a)-[:ABOUT]->(e:Entity)", "(e:Entity)-[:SAID]->(a)"])
def test_a_link_to_an_erased_memory_does_not_keep_a_name(pattern):
    with memoradb.open() as db:
        db.storage.purger.finish()  # so that the history still has the link
        build(db, f"{pattern}, (b)-[:ABOUT]->(e)")
        for id in "ab":
            db.memory.erase(id)
        assert left(db) == ""


def test_a_reason_that_has_the_text_is_named_until_a_memory_of_its_transaction_is_erased():
    def notes():
        return [note for note in db.memory.erase(text="quokka", dry_run=True).notes if "keeps the text" in note]

    with memoradb.open() as db:
        db.storage.purger.finish()
        db.memory.store("A quokka", reason="A quokka was seen")
        other = db.memory.store("Tea", reason="A quokka has asked")
        assert [note.split()[4] for note in notes()] == [str(other.transaction)]
        db.memory.erase(other.id)
        assert notes() == []
