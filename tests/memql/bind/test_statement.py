"""Statements whose result depends on how the binder connects their parts."""

import pytest

import memoradb


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute("CREATE (:N {k: 1, t: 'tea'})-[:R]->(:N {k: 2})-[:R]->(:N {k: 3})")
        database.execute("CREATE FULLTEXT INDEX texts FOR (n:N) ON EACH [n.t]")
        yield database


@pytest.mark.parametrize("path", ["shortestPath((a)<-[*]-(b))", "allShortestPaths((a)<-[*]-(b))[0]"])
def test_a_shortest_path_expression_starts_at_its_left_node(db, path):
    assert db.execute(f"MATCH (a {{k: 3}}), (b {{k: 1}}) RETURN [n IN nodes({path}) | n.k]").value() == [3, 2, 1]


def test_an_optional_search_has_a_score(db):
    text = "UNWIND ['tea', 'rum'] AS q OPTIONAL MATCH (n:N) SEARCH n IN (FULLTEXT INDEX texts FOR q) SCORE AS s"
    assert db.execute(f"{text} RETURN q, n.k, s > 0 ORDER BY q").rows == [("rum", None, None), ("tea", 1, True)]


@pytest.mark.parametrize("key", ["CASE WHEN n.k > 1 THEN -n.k ELSE 0 END", "{x: -n.k}.x"])
def test_order_by_finds_projected_items_inside_any_expression(db, key):
    assert db.execute(f"MATCH (n) RETURN DISTINCT n.k ORDER BY {key}").column("n.k") == [3, 2, 1]


def test_dropping_a_constraint_leaves_an_index_of_that_name(db):
    db.execute("DROP CONSTRAINT texts IF EXISTS")
    assert "texts" in db.execute("SHOW INDEXES").column("name")


def test_a_join_raises_where_the_scalar_semantics_does():
    with memoradb.open() as database:
        database.execute("CREATE (:A {x: 0}), (:B)")
        with pytest.raises(memoradb.MemoraDBError):
            database.execute("MATCH (e:B), (n:A) WHERE 0 = 6 / n.x AND n.x = e.x RETURN 1")
