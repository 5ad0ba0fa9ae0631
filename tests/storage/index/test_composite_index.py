"""Composite index cases that the property tests in ``test_index_laws`` do not reach."""

import pytest

import memoradb


@pytest.mark.parametrize("keys", ["a.c, a.d", "a.c"])
def test_an_index_that_was_emptied_finds_what_comes_then(keys: str) -> None:
    with memoradb.open() as db:
        db.execute(f"CREATE INDEX place FOR (a:A) ON ({keys})")
        db.execute("UNWIND range(1, 40) AS i CREATE (:A {c: i, d: i})")
        found = "MATCH (a:A) WHERE a.c >= 1 RETURN count(*)"
        assert db.execute(found).value() == 40  # builds the sort order
        db.execute("MATCH (a:A) DELETE a")
        db.execute("UNWIND [1, 2] AS i CREATE (:A {c: i, d: 99})")
        assert db.execute(found).value() == 2
        db.execute("MERGE (a:A {c: 1}) SET a.merged = true")
        assert db.execute(found).value() == 2


@pytest.mark.parametrize("keys", ["a.k", "a.k, a.l"])
def test_a_list_with_nan_is_equal_to_nothing_with_an_index_as_without(keys: str) -> None:
    with memoradb.open() as db:
        db.execute(f"CREATE CONSTRAINT u FOR (a:A) REQUIRE ({keys}) IS UNIQUE")
        db.execute("UNWIND [1, 2] AS i CREATE (:A {k: [0.0 / 0], l: 1})")
        assert db.execute("MATCH (a:A) WHERE a.k = $k AND a.l = 1 RETURN count(*)", {"k": [float("nan")]}).value() == 0
        assert db.execute("MATCH (a:A) WHERE a.k IN [[0.0 / 0]] RETURN count(*)").value() == 0
