"""What storage claims about the types of a property is true for each snapshot, also after checkpoints and reopening."""

import random

import pytest

import memoradb
from memoradb.core.temporal.datetimes import Date
from memoradb.storage.view import Element, HasTypes
from tests import campaigns

VECTOR, ZERO = [0.0, *[0.5] * 7], [0.0] * 8
VALUES = (1, 0.5, "a", True, Date(1), ["a"], VECTOR, ZERO, [0.5] * 9, None)
FACTS = [HasTypes(Element.NODE, "x", frozenset({kind})) for kind in (int, float, str, bool, Date, list)]
FACTS.append(HasTypes(Element.NODE, "x", frozenset({list}), 8))


def is_true(fact, values):
    present = [value for value in values if value is not None]
    if fact.dimensions:
        return all(value == VECTOR for value in present)
    return all(type(value) in fact.classes for value in present)


@campaigns.seeds(quick=10, soak=300)
def test_a_claim_is_never_false(seeds, tmp_path):
    for seed in seeds:
        rng = random.Random(seed)
        usual, snapshots = rng.choice(VALUES), []
        with memoradb.open(tmp_path / str(seed), durability="relaxed") as db:
            for _ in range(12):
                value = rng.choice((usual, usual, usual, rng.choice(VALUES)))
                clause = rng.choice(("UNWIND range(1, $n) AS i CREATE (n)", "MATCH (n) WITH n LIMIT $n"))
                db.execute(f"{clause} SET n.x = $x", {"n": rng.choice((1, 40)), "x": value})
                snapshots.append((db.snapshot(), [x for (x,) in db.execute("MATCH (n) RETURN n.x").rows]))
                if rng.random() < 0.2:
                    db.checkpoint()
            for snapshot, values in snapshots:
                assert all(is_true(fact, values) for fact in FACTS if snapshot.fact(fact)), seed
        with memoradb.open(tmp_path / str(seed)) as db:
            assert all(is_true(fact, values) for fact in FACTS if db.snapshot().fact(fact)), seed


@pytest.mark.parametrize("value", VALUES[:-1], ids=str)
def test_a_column_of_one_type_is_known_as_such_after_reopening(tmp_path, value):
    with memoradb.open(tmp_path) as db:
        db.execute("UNWIND range(1, 10) AS i CREATE ({x: $x})", {"x": value})
        db.checkpoint()
    with memoradb.open(tmp_path) as db:
        assert [db.snapshot().fact(fact) for fact in FACTS] == [is_true(fact, [value]) for fact in FACTS]
