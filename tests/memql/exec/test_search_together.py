"""The vector queries of many rows are searched together, with the outcome of one statement for each."""

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.storage.store.snapshot import Snapshot
from tests.storage.store.builds import finish_builds
from tests.storage.vector.indexes import random_rows, small_graphs

QUERIES = random_rows(20, 32, 2).tolist()
SEARCH = "MATCH (n:N) SEARCH n IN (VECTOR INDEX v FOR q {}) SCORE AS s"
PLAIN = SEARCH.format("LIMIT 3")
PROCEDURE = "CALL db.index.vector.queryNodes('v', 3, q) YIELD node AS n, score AS s"
ROWS = "UNWIND $rows AS i WITH i, $queries[i] AS q, i / 10 AS half"


def filled() -> memoradb.Database:
    db = memoradb.open()
    db.execute("CREATE FULLTEXT INDEX t FOR (n:N) ON EACH [n.t]")
    create = "UNWIND range(0, 399) AS i CREATE (:N {i: i, v: $rows[i], t: 'w' + i % 20})"
    db.execute(create, {"rows": random_rows(400, 32, 1).tolist()})
    db.execute("CREATE VECTOR INDEX v FOR (n:N) ON (n.v)")
    finish_builds(db)
    return db


@pytest.fixture(scope="module")
def db():
    with filled() as db:
        yield db


@pytest.fixture
def sizes(monkeypatch) -> list[int]:
    """The number of queries in each search of the index."""
    sizes, search = [], Snapshot.vector_searches
    monkeypatch.setattr(Snapshot, "vector_searches", lambda *given: sizes.append(len(given[2])) or search(*given))
    return sizes


@pytest.mark.parametrize("has_writes", [False, True])
@pytest.mark.parametrize(
    "search",
    [
        PLAIN,
        PROCEDURE,
        f"CALL (q) {{ {PLAIN} RETURN n, s }}",
        "OPTIONAL " + SEARCH.format("LIMIT i % 2 * 4"),
        SEARCH.format("EFFORT 1 + i % 2 LIMIT 3"),
        SEARCH.format("EXACT WHERE n.i % 9 = 0 LIMIT 3"),
        SEARCH.format("WHERE n.i % 50 <> half LIMIT 1"),
        SEARCH.format(", FULLTEXT INDEX t FOR 'w' + i LIMIT 3") + ", PARTS AS p WITH i, n, [s, p] AS s",
    ],
)
def test_many_rows_get_the_hits_of_single_ones(db, sizes, search: str, has_writes: bool) -> None:
    text = f"{ROWS} {search} RETURN i, n.i, s"
    with db.transaction() as transaction:
        if has_writes:
            transaction.execute("MATCH (n:N) WHERE n.i < 5 SET n.v = $queries[n.i]", {"queries": QUERIES})
        together = transaction.execute(text, {"rows": [*range(20)], "queries": QUERIES}).rows
        assert max(sizes) >= 10
        singly = [transaction.execute(text, {"rows": [i], "queries": QUERIES}).rows for i in range(20)]
        assert together == [row for rows in singly for row in rows]
        transaction.rollback()


def test_null_and_other_lengths_find_nothing_among_other_queries(db) -> None:
    given = {"rows": [0, 1, 2, 3], "queries": [QUERIES[0], None, [1.0], QUERIES[1]]}
    assert db.execute(f"{ROWS} {PLAIN} RETURN collect(i)", given).value() == [0, 0, 0, 3, 3, 3]


@pytest.mark.parametrize("search", [PLAIN, PROCEDURE])
def test_a_bad_query_fails_only_if_its_row_is_reached(db, search: str) -> None:
    given = {"rows": [*range(6)], "queries": [*QUERIES[:5], [float("nan")] * 32]}
    assert len(db.execute(f"{ROWS} {search} RETURN n.i LIMIT 15", given).rows) == 15
    with pytest.raises(ArgumentError, match="finite"):
        db.execute(f"{ROWS} {search} RETURN n.i LIMIT 16", given)


@pytest.mark.parametrize("search", [PLAIN, PROCEDURE])
def test_a_limit_leaves_later_queries_unsearched(db, sizes, search: str) -> None:
    db.execute(f"UNWIND range(1, 100000) AS i WITH $all[i % 20] AS q {search} RETURN n.i LIMIT 5", {"all": QUERIES})
    assert sum(sizes) < 10


def test_queries_for_many_hits_are_not_held_together(db, sizes) -> None:
    db.execute(f"UNWIND $all AS q {SEARCH.format('LIMIT 10000')} RETURN count(*)", {"all": QUERIES})
    assert set(sizes) == {1}


def test_profile_counts_the_ways(monkeypatch) -> None:
    small_graphs(monkeypatch)
    with filled() as db:
        for search, way in ((PLAIN, "graph: "), (PROCEDURE, "graph: "), (SEARCH.format("EXACT LIMIT 3"), "exact: 20)")):
            assert way in db.execute(f"PROFILE UNWIND $all AS q {search} RETURN n.i", {"all": QUERIES}).summary.plan


def test_exact_and_effort_are_still_names(db) -> None:
    search = "MATCH (n) SEARCH n IN (VECTOR INDEX v FOR exact EFFORT effort WHERE n.exact IS NULL LIMIT effort)"
    assert db.execute(f"WITH $q AS exact, 2 AS effort {search} RETURN count(*)", {"q": QUERIES[0]}).value() == 2
