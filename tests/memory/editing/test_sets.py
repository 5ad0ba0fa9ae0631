"""Changing a selection at once equals changing one memory after another, with a fixed number of statements."""

import random
from datetime import UTC, datetime, timedelta

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.memory.call import Call
from tests import campaigns

START = datetime(2025, 1, 1, tzinfo=UTC)
CHANGES = {
    "retract": lambda memory, ids: memory.forget(ids, "retract"),
    "archive": lambda memory, ids: memory.forget(ids, "archive"),
    "hide": lambda memory, ids: memory.forget(ids, "hide"),
    "revive": lambda memory, ids: memory.revive(ids),
    "move": lambda memory, ids: memory.move(ids, project="other"),
}
STATE = """\
MATCH (m:Memory) WITH m, m.status <> 'retracted' AS has_end
RETURN m.content, m.status, m.hidden, m.withheld, m.project, m.version,
  CASE WHEN has_end THEN [m.valid_to, COLLECT { MATCH (n:Memory {id: m.ended_by}) RETURN n.content }] END,
  COLLECT { MATCH (m)-[r:SUPERSEDES|REPEATS]->(n) WHERE r:SUPERSEDES OR m.retracted_text IS NULL
    RETURN DISTINCT type(r) + n.content AS link ORDER BY link }
ORDER BY m.content"""
"""The end of a retracted memory counts for nothing, and neither does a link that withholds a hidden one again."""


def filled(db, chance):
    """Store notes that replace each other, facts, and messages that repeat some. Return the ids of all but those."""
    ids, said = [], []
    for number in range(16):
        text, at = f"The locker of team{number} opens with {7000 + 37 * number}", START + timedelta(days=number)
        fact = {"subject": chance.choice(["Ada", "Bo"]), "predicate": "lives_in", "object": f"town {number}"}
        replacing = {"supersedes": chance.choice(ids)} if ids else {}
        options = chance.choice([{}, replacing, replacing, fact, {"key": chance.choice("ab")}])
        ids.append(db.memory.store(text, at=at, **options).id)
        said += [text] * (chance.random() < 0.4)
    for number, text in enumerate(said):
        db.memory.add([{"role": "user", "content": f"{text}. {said[number - 1]}. Thanks."}], session="chat")
    for id in chance.sample(ids, 5):
        db.memory.forget(id, chance.choice(["retract", "archive", "hide"]))
    return ids


def outcome(seed, change, is_at_once):
    """Return the state after a change, the texts whose history has it, and the state after its undo."""
    chance = random.Random(seed)
    with memoradb.open() as db:
        ids = chance.sample(filled(db, chance), 6)
        try:
            with db.transaction() as tx:
                for some in [ids] if is_at_once else ([id] for id in ids):
                    CHANGES[change](tx.memory, some)
        except ArgumentError:
            return None
        (number,) = db.execute("CALL db.changes(0) YIELD transaction RETURN max(transaction)").rows[0]
        state = db.execute(STATE).rows
        changed = db.execute(CHANGED, {"number": number}).rows
        db.memory.undo(number)
        return state, changed, db.execute(STATE).rows


CHANGED = """\
MATCH (m:Memory) CALL db.history(m) YIELD transaction WHERE transaction = $number RETURN m.content ORDER BY m.content"""


@pytest.mark.parametrize("change", CHANGES)
@campaigns.seeds(quick=0, long=3, soak=300)
def test_a_selection_changes_as_one_memory_after_another(change, seeds):
    for seed in seeds:
        assert outcome(seed, change, is_at_once=True) == outcome(seed, change, is_at_once=False), seed


def statements(monkeypatch, size, change):
    """Count the statements of a change of notes, replacements, facts and messages, and those of its undo."""
    with memoradb.open() as db:
        items = []
        for number in range(size):
            fact = {"subject": f"Person {number}", "predicate": "lives_in"}
            items += [{"content": f"Door {number} had code {5000 + number}", "key": f"door {number}"}]
            items += [{"content": f"Person {number} was in Rome", "object": "Rome", "at": START, **fact}]
        db.memory.store_all(items)
        items = [
            item
            | {"content": f"Later: {item['content']}!", "at": None}
            | ({"object": "Oslo"} if "object" in item else {})
            for item in items
        ]
        ids = [stored.id for stored in db.memory.store_all(items)]
        db.memory.add([{"role": "user", "content": item["content"] + " Thanks."} for item in items], session="chat")
        if change == "revive":
            db.memory.forget(ids, "hide")
        counts, rows = [0], Call.rows

        def counting(*arguments, **parameters):
            counts[-1] += 1
            return rows(*arguments, **parameters)

        with monkeypatch.context() as patch:
            patch.setattr(Call, "rows", counting)
            changed = CHANGES[change](db.memory, ids)
            counts.append(0)
            db.memory.undo((changed[0] if isinstance(changed, list) else changed).transaction)
        return counts


@pytest.mark.parametrize("change", CHANGES)
def test_the_statements_do_not_grow_with_the_selection(monkeypatch, change):
    assert statements(monkeypatch, 8, change) == statements(monkeypatch, 2, change)
