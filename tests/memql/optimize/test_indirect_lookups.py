"""Conditions that reach an index or a hash table only after the optimizer rearranges them."""

import pytest

import memoradb

GIVEN = {"xs": [1, 2.0, 1, None, "a"], "pairs": [[1, 1], [1.0, 1], [9, 2], [3, None], [4], 5, None, [6, 6, 6], [2, 3]]}
HOPS = "MATCH (n:L)-->()-->()-->(m:L) WHERE {} RETURN "
COLLECTED = "MATCH (o:L) WHERE o.k < 9 WITH collect(o.b) AS xs "


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute("UNWIND range(0, 9999) AS i CREATE (:L {k: i, a: i, b: i % 7, c: i})")
        database.execute("CREATE INDEX FOR (n:L) ON (n.k)")
        database.execute("CREATE INDEX FOR (n:L) ON (n.b, n.a)")
        database.execute("MATCH (n:L), (m:L {k: n.k + 1}) CREATE (n)-[:R]->(m)")
        database.execute("MATCH (n:L {k: 20}) REMOVE n.k")
        yield database


@pytest.mark.parametrize(
    ("query", "condition", "operator"),
    [
        ("MATCH (n:L) UNWIND $xs AS x WITH n, x WHERE {} RETURN n.a, x", "n.k = x", "NodeIndexSeek"),
        ("MATCH (n:L) WHERE {} RETURN n.a", "[n.a, n.b] IN $pairs", "NodeIndexSearch"),
        ("MATCH (n:L) WHERE {} RETURN n.a", "[n.c, n.k] IN $pairs", "NodeIndexSearch"),
        ("UNWIND $pairs[..3] AS p MATCH (n:L) WHERE {} RETURN n.a", "[n.k, n.b] = p", "NodeIndexSearch"),
        (HOPS + "n.a", "n.k = 1 OR m.k = 4 OR m.k = 23", "Union"),
        (HOPS + "count(*)", "n.k IN $xs OR m.k = 4", "Union"),
        ("UNWIND [1, 23, -1] AS x OPTIONAL " + HOPS + "x, m.a", "n.k = x OR m.k = x", "Union"),
        (COLLECTED + "MATCH (n:L) UNWIND xs AS x WITH n, x WHERE {} RETURN n.a", "n.c = x", "HashJoin"),
        (COLLECTED + "UNWIND xs AS y UNWIND xs AS x WITH x, y WHERE {} RETURN x", "y + 1 = x", "HashJoin"),
        (
            "UNWIND [2, 4] AS i CALL (i) {{ MATCH (o:L) WHERE o.k < i WITH collect(o.k) AS xs "
            "UNWIND xs AS y UNWIND xs AS x WITH x, y WHERE {} RETURN x }} RETURN i, x",
            "y = x",
            "Unwind",
        ),
    ],
)
def test_the_rows_are_those_of_a_plain_filter(db, query, condition, operator):
    assert operator in db.execute("EXPLAIN " + query.format(condition), GIVEN).summary.plan
    found, expected = (db.execute(query.format(c), GIVEN).rows for c in (condition, f"coalesce({condition}, false)"))
    assert found and sorted(map(repr, found)) == sorted(map(repr, expected))
