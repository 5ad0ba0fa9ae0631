"""Renaming a label, a type or a property everywhere carries its constraints and indexes along."""

import pytest

import memoradb
from memoradb.core.errors import UniqueViolation

SCHEMA = "SHOW INDEXES YIELD name, labelsOrTypes, properties WHERE labelsOrTypes IS NOT NULL RETURN * ORDER BY name"


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        database.execute("CREATE CONSTRAINT one FOR (n:A) REQUIRE n.k IS UNIQUE")
        database.execute("CREATE FULLTEXT INDEX words FOR (n:A|Z) ON EACH [n.t]")
        database.execute("CREATE CONSTRAINT link FOR ()-[r:R]-() REQUIRE r.w IS UNIQUE")
        database.execute("CREATE (:A {k: 1, t: 'green tea'})-[:R {w: 1}]->(:A {k: 2})")
        yield database


@pytest.mark.parametrize(
    ("call", "double"),
    [
        ("label('A', 'B')", "(:B {k: 1})"),
        ("nodeProperty('k', 'key')", "(:A {key: 1})"),
        ("nodeProperty('t', 'text')", "(:A {k: 1})"),
        ("type('R', 'S')", "()-[:S {w: 1}]->()"),
        ("typeProperty('w', 'v')", "()-[:R {v: 1}]->()"),
    ],
)
def test_constraints_and_indexes_follow(db, call, double):
    db.execute(f"CALL apoc.refactor.rename.{call}")
    db.execute("CALL db.awaitIndexes()")
    with pytest.raises(UniqueViolation):
        db.execute(f"CREATE {double}")
    assert len(db.execute("CALL db.index.fulltext.queryNodes('words', 'tea')").rows) == 1


def test_a_rename_that_breaks_a_constraint_or_covers_only_some_nodes_leaves_the_schema(db):
    before = db.execute(SCHEMA).rows
    db.execute("CREATE (:B {k: 1})")
    with pytest.raises(memoradb.MemoraDBError):
        db.execute("CALL apoc.refactor.rename.label('A', 'B')")
    db.execute("MATCH (n:A {k: 2}) CALL apoc.refactor.rename.label('A', 'C', [n]) YIELD total RETURN total")
    assert db.execute(SCHEMA).rows == before and db.execute("MATCH (n:A) RETURN count(*)").value() == 1
