"""Where the planner subtracts by cost. ``rewrite/test_each_rule.py`` checks the answers on generated graphs."""

import pytest

import memoradb
from memoradb.memql.options import Options

NAME = "count_by_subtraction"
PATHS = "MATCH (a:Person)-[:KNOWS]-(b)-[:KNOWS]-(c) WHERE"
STRANGERS = f"{PATHS} NOT (a)-[:KNOWS]-(c)"


@pytest.fixture(scope="module")
def database():
    """A graph with hubs. Some relationships are parallel, and some are loops."""
    with memoradb.open() as database:
        database.execute("UNWIND range(0, 199) AS i CREATE (:Person {id: i, age: i % 20})")
        database.execute(
            "MATCH (p:Person) WITH collect(p) AS people UNWIND range(0, 199) AS i UNWIND range(1, 14) AS j "
            "WITH people[i] AS a, people[i * 7 % (j * j)] AS b CREATE (a)-[:KNOWS]->(b)"
        )
        yield database


def subtracts(database, text):
    return NAME in database.query_engine.prepare(text, database.snapshot()).plan.rules


@pytest.mark.parametrize(
    "text",
    [f"{STRANGERS} AND a <> c RETURN count(*)", f"{STRANGERS} AND a <> c RETURN a.age, count(*), sum(a.id)"],
)
def test_paths_to_strangers_are_all_paths_less_the_triangles(database, text):
    listed = database.execute(text, options=Options(disabled_rules=[NAME]))
    assert subtracts(database, text) and sorted(database.execute(text).rows) == sorted(listed.rows)


@pytest.mark.parametrize(
    "text",
    [
        pytest.param(f"{STRANGERS} RETURN a.id, c.id, count(*)", id="each pair is a row anyway"),
        pytest.param(f"{PATHS} a <> c AND 10 / b.age > 1 RETURN count(*)", id="a condition can fail"),
        pytest.param(f"{PATHS} a <> c AND rand() < 0.5 RETURN count(*)", id="a condition is volatile"),
        pytest.param(f"{PATHS} a <> c RETURN a.id LIMIT 3", id="a few rows are enough"),
        pytest.param(f"{PATHS} a <> c SET a.seen = true", id="the statement writes"),
    ],
)
def test_matches_are_listed_where_that_is_cheaper_or_needed(database, text):
    assert not subtracts(database, text)
