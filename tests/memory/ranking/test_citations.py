"""A distilled fact leads to the messages that it cites, and does not crowd them out."""

import pytest

import memoradb

QUESTION = "Which pet was adopted?"


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


def distil(db, said, fact, **options):
    (message,) = db.memory.add(said, session=said, **options).ids
    id = db.memory.store(fact, type="fact", source="llm_inference", based_on=message, **options).id
    db.execute("MATCH (m:Memory {id: $id}) SET m.distilled = 'a run'", {"id": id})
    return message, id


def test_a_message_is_found_by_the_words_of_its_fact(db):
    message, fact = distil(db, "We took Miso home from the shelter", "The user adopted a pet, Miso")
    found = {hit.id: hit for hit in db.memory.recall(QUESTION)}
    assert list(found) == [fact, message]
    assert "a fact that was distilled from it matches" in found[message].why
    assert found[message].score == pytest.approx(sum(found[message].parts.values()), abs=0.01)
    assert [(hit.id, hit.score) for hit in db.memory.recall(QUESTION, speaker="user")] == [
        (message, found[message].score)
    ]


def test_only_the_best_fact_ranks_beside_the_messages(db):
    pairs = [distil(db, f"We adopted pet {n} today", f"Pet {n} was adopted") for n in range(12)]
    assert [hit.type for hit in db.memory.recall(QUESTION)].count("fact") == 1
    assert {hit.id for hit in db.memory.recall(QUESTION, types="fact", limit=20)} == {fact for _, fact in pairs}


@pytest.mark.parametrize("change", ["correct", "forget the fact", "hide the message"])
def test_nothing_is_lent_after_a_change(db, change):
    message, fact = distil(db, "We took Miso home", "The user adopted a pet, Miso")
    if change == "correct":
        db.memory.update(fact, "The user has not adopted the pet")
    else:
        db.memory.forget(*((fact, "retract") if change == "forget the fact" else (message, "hide")))
    found = db.memory.recall(QUESTION)
    assert message not in [hit.id for hit in found]
    assert all(hit.parts.keys().isdisjoint(("cited", "distilled")) for hit in found)


def test_a_citation_stays_within_the_space_and_the_filters(db):
    distil(db, "We took Miso home", "The user adopted a pet, Miso", space="ada")
    own = distil(db, "We took Rex home", "The user adopted a pet, Rex", metadata={"user": 1})
    distil(db, "We took Kiwi home", "The user adopted a pet, Kiwi", metadata={"user": 2})
    assert {hit.id for hit in db.memory.recall(QUESTION, metadata={"user": 1})} == {*own}
