"""Every change can be undone, in any order that respects dependencies."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, HistoryUnavailable


@pytest.fixture(scope="module")
def opened():
    with memoradb.open(None) as db:
        yield db


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        yield db


SHOWN = """\
MATCH (m:Memory) WHERE m.status <> 'retracted'
OPTIONAL MATCH (m)-[r:ABOUT|FROM]->(o)
WITH m, collect(type(r) + coalesce(o.name, o.text)) AS around
RETURN m.id, labels(m)[1], m.content, m.status, m.importance, m.valid_to, m.ended_by, m.key,
  reduce(all = '', a IN around | all + a) AS around"""


def shown(db: memoradb.Database) -> Any:
    rows = db.execute(SHOWN).rows
    return {row[0]: (*row[1:-1], sorted(row[-1])) for row in rows}


def change_something(db: memoradb.Database, chance: Random, step: int) -> int | None:
    """Run a random write operation and return its transaction number."""
    known = {id: memory for id, memory in shown(db).items() if memory[2] in ("active", "conflict")}
    id = chance.choice(list(known))
    year = f"20{chance.randrange(10, 30)}"
    place: Any = {"subject": "Ada", "predicate": "lives in", "functional": True, "valid_from": year}
    operations: list[Any] = [
        lambda: db.memory.store(f"memory {step}, new"),
        lambda: db.memory.store(f"memory {step}, instead", supersedes=id),
        lambda: db.memory.store(f"lives {step}", object=chance.choice("ab"), **place),
        lambda: db.memory.store(known[id][1], source="computed"),
        lambda: db.memory.update(id, f"memory {step}, corrected", importance=chance.randint(1, 5), about=["Bo"]),
        lambda: db.memory.update(id, type=chance.choice(["skill", "fact"])),
        lambda: db.memory.forget(id, chance.choice(["retract", "archive"]))[0],
    ]
    return operations[chance.randrange(len(operations)) if len(known) > 3 else 0]().transaction


@pytest.mark.parametrize("seed", range(3))
def test_all_changes_can_be_undone_whatever_the_order(opened: memoradb.Database, seed: int):
    opened.execute("MATCH (n) DETACH DELETE n")  # reuse the database to keep its plan cache
    opened.memory.store_all([{"content": f"memory {number}", "about": "Ada"} for number in range(6)])
    before, chance = shown(opened), Random(seed)
    left = [change_something(opened, chance, step) or 0 for step in range(25)]
    chance.shuffle(left)
    while left:
        refused = [number for number in left if not is_undone(opened, number)]
        assert len(refused) < len(left), "something always can be"
        left = refused
    assert shown(opened) == before


def is_undone(db: memoradb.Database, number: int) -> bool:
    try:
        return db.memory.undo(number).undone == number
    except ArgumentError:
        return False


def test_what_stands_on_it_is_named_and_must_go_first(db: memoradb.Database):
    first = db.memory.store("one")
    second = db.memory.update(first.id, "two", reason="a slip")
    with pytest.raises(ArgumentError, match=r'"one" was changed again by transaction 2 \(memory.update\)') as caught:
        db.memory.undo(first.transaction or 0)
    assert "Undo 2 first." in str(caught.value)
    taken = db.memory.undo(second.transaction or 0, "it was right")
    assert (taken.undone, taken.ids) == (2, [first.id])
    with pytest.raises(ArgumentError, match="undone already, by 3"):
        db.memory.undo(2)
    db.memory.undo(3)  # undoing an undo restores the change
    assert db.memory.recent()[0].content == "two"
    db.memory.undo(4)
    db.memory.undo(1)
    assert db.memory.recent() == []


def test_a_memory_that_another_one_derives_from_stays(db: memoradb.Database):
    origin = db.memory.store("one")
    derived = db.memory.store("so, two", relates=[{"relation": "derives_from", "id": origin.id}])
    with pytest.raises(ArgumentError, match=f'Memory `{derived.id}` rests on "one".'):
        db.memory.undo(origin.transaction or 0)


def test_only_changes_of_memories_are_undone(db: memoradb.Database):
    db.execute("CREATE (:City {name: 'Rome'})")
    with pytest.raises(ArgumentError, match="Transaction 1 changed no memory"):
        db.memory.undo(1)
    with pytest.raises(HistoryUnavailable, match="There is no transaction 7"):
        db.memory.undo(7)


def test_the_history_says_who_and_why(db: memoradb.Database):
    db.memory.store("one", reason="he said so")
    db.memory.undo(1, "he did not")
    text = "MATCH (m:Memory) CALL db.history(m) YIELD tool, reason RETURN tool, reason"
    assert db.execute(text).rows == [("memory.store", "he said so"), ("memory.undo", "he did not")]
