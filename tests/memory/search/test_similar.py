"""Storing a memory returns the similar ones that it may contradict."""

from __future__ import annotations

import pytest

import memoradb

KNOWN = (
    "Ada lives in Paris with her sister",
    "Bo likes hiking in the mountains",
    "The server runs on port 8080",
    "Ada's birthday is on 4 May",
    "The team meets every Tuesday at ten",
    "Bo is allergic to peanuts",
    "The invoice of March was paid",
    "Ada plays the cello in an orchestra",
)


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as db:
        db.memory.store_all([{"content": text} for text in KNOWN])
        yield db


@pytest.mark.parametrize(
    ("told", "refuted"),
    [
        ("Ada no longer lives in Paris", 0),
        ("The server runs on port 9090 now", 2),
        ("The team meets on Thursdays", 4),
        ("Bo can eat peanuts again", 5),
        ("Ada gave up the cello", 7),
    ],
)
def test_the_memory_that_a_new_one_refutes_is_named_first(db: memoradb.Database, told: str, refuted: int):
    with db.transaction() as tx:
        first = tx.memory.store(told).similar[0]
        tx.rollback()
    assert first.content == KNOWN[refuted]
    assert 0 < first.score < 1
    assert first.why.startswith('both say "')


def test_what_has_nothing_to_do_with_it_is_not(db: memoradb.Database):
    with db.transaction() as tx:
        assert tx.memory.store("Rome was not built in a day").similar == []
        assert tx.memory.store("Ada lives in Paris with her sister, still", space="work").similar == []
        tx.rollback()


def test_of_a_long_text_the_similar_passage_is_shown(db: memoradb.Database):
    long = "\n".join(f"Line {number} says nothing of interest to anybody at all." for number in range(60))
    plan = " ".join(f"On day {day} the zeppelin flies from Friedrichshafen to harbour {day}." for day in range(9))
    with db.transaction() as tx:
        id = tx.memory.store(f"{long}\n{plan}").id
        similar = tx.memory.store(plan.replace("Friedrichshafen", "Lindau")).similar[0]
        tx.rollback()
    assert similar.id == id
    assert plan.endswith(similar.content)


def test_a_batch_finds_what_each_text_finds_alone():
    with memoradb.open(None) as db:
        items: list = [{"content": f"tea{i % 7} cup{i % 5} pot{i}", "space": "ab"[i % 2]} for i in range(80)]
        db.memory.store_all(items[:40])
        items = [{"content": "the", "space": "a"}, {"content": "tea1", "space": "c"}, *items[40:]]
        alone = [db.memory.similar(item["content"], space=item["space"])[:3] for item in items]
        assert any(alone)
        assert [stored.similar for stored in db.memory.store_all(items, similar=True)] == alone
