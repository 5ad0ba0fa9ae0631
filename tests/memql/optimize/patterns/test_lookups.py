"""Conditions with an index or an id avoid scans, and return what a filter over all elements returns."""

from __future__ import annotations

import pytest

import memoradb
from memoradb.core.errors import ArithmeticFault, TransactionError, TypeMismatch
from memoradb.memql.exec.scans import index_lookup

GRAPH = (
    """UNWIND range(0, 599) AS i
    CREATE (a:A {k: i, j: 600 - i, s: 'a' + i + 'z', p: point({x: i, y: 0}), c: i % 3, d: i, u: i % 2}),
           (b:B {k: i, j: i}), (a)-[:R {k: i, j: 600 - i}]->(b), (b)-[:S {k: i}]->(a)""",
    """UNWIND [1, 2.0, 0.0 / 0.0, 'x', true, [1, 2], [2], date('2020-01-01')] AS k
    CREATE (n:A:B {k: k}), (n)-[:R {k: k}]->(n), (:C {k: k})""",
    *(f"CREATE INDEX FOR (n:{label}) ON (n.{key})" for label in "AB" for key in "kj"),
    *(f"CREATE INDEX FOR ()-[r:{name}]-() ON (r.{key})" for name in "RS" for key in "kj"),
    "CREATE INDEX FOR (n:A) ON (n.c, n.d)",
    "CREATE TEXT INDEX FOR (n:A) ON (n.s)",
    "CREATE POINT INDEX FOR (n:A) ON (n.p)",
)
WRITES = (
    "MATCH (n:A {k: 2}) DETACH DELETE n",
    "MATCH (n:A {k: 50})-[r:R]->() SET n.k = 1, r.k = 1",
    "MATCH (n:B {k: 1}) REMOVE n:B",
    "CREATE (:A {k: 3, c: 1, d: 4})-[:R {k: 3}]->(:B {k: 1.0})",
)
BY_KEY = (
    "n.k = 1",
    "n.k = x",
    "n.k = 1 OR n.k = x OR 3 = n.k",
    "n.k = x OR n.j = 599 OR id(n) = 9",
    "n.k < 3 OR n.j IN $mixed",
    "(n.k = 1 AND n.u = 0) OR n.j = x + 1",
    "n.k IN $mixed",
    "n.k IN [x, x, {a: 1}, date('2020-01-01')]",
    "n.k IN range(1, 3) + [i IN [4] | i * 2]",
    "n.k IN COLLECT { UNWIND [1, 2] AS i RETURN i }",
    "any(v IN $mixed WHERE v = n.k)",
    "any(v IN [{a: 1}, {a: x}] WHERE n.k = v.a)",
    "0 <= n.k < 500 AND n.k >= 3 AND n.k > 3 AND n.k <= 6",
    "n.k > 590 AND n.k > 'a'",
    "n.k > [1, 'a'] AND n.k > [1, 1]",
)
BY_ID = (
    "id(n) = 1",
    "id(n) = x",
    "id(n) IN $mixed",
    "id(n) = 1 OR id(n) = 2.0",
    "elementId(n) IN $ids",
    "elementId(n) = $ids[toInteger(x)]",
    "any(v IN $ids WHERE elementId(n) = v) OR id(n) = x",
)
CASES = [
    *((pattern, where) for pattern in ("(n:A)", "(n:A|B)", "()-[n:R]-()", "()<-[n:R|S]-()") for where in BY_KEY),
    *(
        (pattern, where)
        for pattern in ("(n)", "(n:B)", "()-[n]-()", "(:A)<-[n:S]-()", "(a)-[n]->(a)")
        for where in BY_ID
    ),
    ("(n)", "(n:A OR n:B) AND n.k = x"),
    ("(n)", "(n:A:B AND n.k = 1) OR (n:B AND n.j = 5)"),
    ("(n:(A|B)&!C)", "n.k = 1"),
    ("(n:A)", "$ids IS NULL OR n.k = 1"),
    ("(n:A)", "$nothing IS NULL OR n.k = $nothing"),
    ("(n:A)", "any(v IN [1, x] WHERE n.k = v OR n.j = v)"),
    ("(n:A)", "any(v IN [{k: 1, u: 1}, {k: 3, u: 0}] WHERE n.k = v.k AND n.u = v.u)"),
    ("(a:A)-[n:R]->(b:B)", "a.k = 1 OR b.j = 5 OR n.k = 7"),
    ("(a:A)<-[n]-(b:B)", "a.k = x + 1 OR b.k IN [5, 6]"),
    ("(a)-[n]-(b:B)", "id(a) = x OR (b.k = 1 AND a.k = b.k)"),
    ("(n:A|C|Missing)", "n.k = 1"),
    ("()-[n]->()", "(n:R AND n.k = 1) OR (n:S AND n.k = 5)"),
    ("(n:A)", "n.s CONTAINS '123' OR point.distance(n.p, point({x: 9, y: 0})) < 2 OR (n.c = 1 AND n.d = 4)"),
    ("(n:A)", "n.c IN [1, 1.0, 2] AND n.d < 9"),
    ("(n:A)", "n.c IN [1, 2] AND n.d IN [3, 4]"),
    ("(n:A)", "n.c = 1 AND (n.d = 4 OR n.d > 590)"),
]


@pytest.fixture(scope="module")
def database():
    with memoradb.open() as opened:
        for statement in GRAPH:
            opened.execute(statement)
        yield opened


@pytest.fixture(scope="module")
def parameters(database):
    rows = database.execute("MATCH (a)-[r]->() WHERE a.k IN [2, 3] RETURN elementId(a), elementId(r)").rows
    ids = [one for row in rows for one in row]
    prefix = ids[0].rpartition(":")[0]
    wrong = [f"{prefix}:{tail}" for tail in ("07", "-1", "", "\u0667", "9" * 30)] + ["n:other:8", "8", 8, None]
    return {
        "nothing": None,
        "ids": ids + ids + wrong,
        "mixed": [1, 1.0, 2, 2.5, -1, 1e30, None, float("nan"), "x", True, [1, 2], {}],
    }


@pytest.mark.parametrize(("pattern", "where"), CASES)
def test_a_lookup_replaces_the_scan_and_finds_the_same(database, parameters, pattern, where):
    fast, slow = (
        f"UNWIND [1, 2.0, null] AS x MATCH {pattern} WHERE {test} RETURN x, id(n) AS i ORDER BY x, i"
        for test in (where, f"coalesce({where}, false)")
    )
    assert "NodeScan" not in database.execute(f"EXPLAIN {fast}", parameters).summary.plan
    assert database.execute(fast, parameters).rows == database.execute(slow, parameters).rows
    with database.transaction() as transaction:
        for statement in WRITES:
            transaction.execute(statement)
        assert transaction.execute(fast, parameters).rows == transaction.execute(slow, parameters).rows
        transaction.rollback()


def test_a_node_with_both_labels_is_returned_once(database):
    assert database.execute("MATCH (n:A|B {k: 'x'}) RETURN n.k").rows == [("x",)]


def test_an_arm_fails_only_if_it_is_reached(database):
    query = "UNWIND [0, 1] AS x MATCH (n:A) WHERE n.k = 7 OR ({} n.j = 1 / x) RETURN count(*)"
    assert database.execute(query.format("x <> 0 AND")).rows == [(3,)]
    with pytest.raises(ArithmeticFault):
        database.execute(query.format(""))
    with pytest.raises(TypeMismatch):
        database.execute("MATCH (n:A) WHERE n.k = 7 OR n.j IN $x RETURN n", {"x": 1})


def test_too_many_combinations_of_lists_are_filtered_instead(database, monkeypatch):
    monkeypatch.setattr(index_lookup, "COMBINATIONS_MAX", 2)
    assert database.execute("MATCH (n:A) WHERE n.c IN [1, 2] AND n.d IN [3, 4] RETURN n.d").rows == [(4,)]


def test_a_wide_lookup_per_row_does_not_displace_a_narrow_start(database):
    query = "EXPLAIN UNWIND [1, 2] AS x MATCH (:B {k: 7})-[:S]->()-[r:R]->() WHERE r.k > x RETURN r"
    assert "RelationshipIndexSearch" not in database.execute(query).summary.plan


def test_a_single_id_is_read_like_a_list_of_one(database, parameters):
    for value in parameters["ids"] + parameters["mixed"]:
        for pattern in ("(n)", "()-[n:R]->()"):
            for function in ("id", "elementId"):
                one, listed = (
                    f"MATCH {pattern} WHERE {function}(n) {test} RETURN id(n)" for test in ("= $x", "IN [$x]")
                )
                assert database.execute(one, {"x": value}).rows == database.execute(listed, {"x": value}).rows


@pytest.mark.parametrize(
    "match",
    ["(n:A|B {k: -5})", "()-[:R|S {k: -5}]->()", "(a:A)-[:R]->(b:B) WHERE a.k = -9 OR b.k = -5"],
)
def test_a_union_reads_the_past_and_conflicts_with_a_new_match(match):
    query = f"MATCH {match} RETURN count(*)"
    with memoradb.open() as database:
        for statement in GRAPH:
            database.execute(statement)
        transaction = database.transaction()
        assert transaction.execute(query).rows == [(0,)]
        transaction.execute("CREATE (:Other)")
        database.execute("MATCH ()-[r:R {k: 9}]->(b) SET r.k = -5, b.k = -5")
        with pytest.raises(TransactionError):
            transaction.commit()
        assert database.execute(query).rows == [(1,)]
        assert database.execute(f"AS OF TRANSACTION {len(GRAPH)} {query}").rows == [(0,)]
