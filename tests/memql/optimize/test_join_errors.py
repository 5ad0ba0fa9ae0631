"""A join raises the errors of the conditions written before its own, and no others."""

import pytest

import memoradb

FORMS = (
    "MATCH (e:B), (n:A) WHERE {} RETURN count(*)",
    "MATCH (e:B), (n:A)-->() WHERE {} RETURN count(*)",
    "MATCH (e:B), ()-[n:R]->() WHERE {} RETURN count(*)",
    "MATCH (e:B) OPTIONAL MATCH (n:A) WHERE {} RETURN count(n)",
    "MATCH (n:A) RETURN sum(COUNT {{ (e:B) WHERE {} }})",
    "MATCH (e:B) WHERE NOT EXISTS {{ (n:A) WHERE {} }} RETURN count(*)",
    "MATCH (e:B), (n:A) WHERE {} SET n.seen = true",
)


@pytest.fixture(scope="module", params=[0, 100])
def db(request):
    with memoradb.open() as database:
        database.execute("UNWIND range(0, $n) AS i CREATE (:A {x: i})-[:R {x: i}]->()", {"n": request.param})
        database.execute(
            "CREATE (:B {y: 1}) WITH 1 AS y UNWIND range(1, $n) AS i CREATE (:B {x: i})", {"n": request.param}
        )
        yield database


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(
    "condition",
    [
        "0 = 6 / n.x AND n.x = e.x",
        "6 / n.x IN [e.x, e.m] AND n.f > 0.5",
        "6 / n.x = e.x AND e.f > 0.5",
        "6 / n.x = e.x AND n.f = e.f",
        "e.y / n.x = 1 AND n.x = e.x",
    ],
)
def test_only_an_earlier_condition_prevents_an_error(db, form, condition):
    with pytest.raises(memoradb.MemoraDBError, match="zero"):
        db.execute(form.format(condition))
    db.execute(form.format(f"n.x <> 0 AND {condition}"))
    db.execute(form.format(f"e.y = 2 AND {condition}"))
    db.execute(form.format(condition).replace(":B", ":Missing"))


def test_a_key_that_can_fail_is_still_hashed(db):
    query = "EXPLAIN MATCH (a:A), (b:B) WHERE toLower(a.name) = toLower(b.name) AND a.x < b.x RETURN a"
    assert "HashJoin" in db.execute(query).summary.plan
