"""A statement gives the same rows in the same order, whether or not its operators spill."""

import pytest

import memoradb
from memoradb.core.errors import MemQLError
from memoradb.memql.session import Options
from tests.memql.exec.spilling import MemoryFiles

SORTED = "UNWIND range(1, 2400) AS i WITH i, 'u' + i % 900 AS u ORDER BY i % 7 DESC"
"""Its many ties keep the order of ``i``."""
JOINED = "UNWIND range(1, 2400) AS i WITH i ORDER BY i DESC MATCH (n:N) WHERE"

STATEMENTS = {
    "ties": f"{SORTED} RETURN i, u",
    "distinct": f"{SORTED} RETURN DISTINCT u, i % 2",
    "page": f"{SORTED} RETURN DISTINCT i, u SKIP 2000 LIMIT 3",
    "count": f"{SORTED} RETURN u, count(*), sum(i / 7.0)",
    "collect": f"{SORTED} RETURN u, collect(i)",
    "distinct aggregates": f"{SORTED} RETURN u, collect(DISTINCT i % 11), count(DISTINCT i)",
    "percentile": f"{SORTED} RETURN u, percentileCont(i, 0.5), percentileDisc(i, 0.5)",
    "far below": f"{SORTED} UNWIND [0, 1] AS j WITH u, j WHERE u <> 'u3' WITH DISTINCT u, j RETURN u, collect(j)",
    "union": f"{SORTED} RETURN u UNION {SORTED} RETURN u + 'x' AS u",
    "subquery": f"UNWIND [1, 2] AS k CALL (k) {{ {SORTED} RETURN u, min(i) + k AS m SKIP 880 }} RETURN k, u, m",
    "collected subquery": f"UNWIND [1, 2] AS k RETURN COLLECT {{ {SORTED} RETURN DISTINCT u + k SKIP 880 }}",
    "join": f"{JOINED} n.k = i % 900 RETURN i, n.id",
    "join on a list": f"{JOINED} n.k IN [i % 900, i % 31] RETURN i, n.id",
    "join with failing keys": f"{JOINED} i % 800 <> 5 AND n.k = 900 / (i % 800 - 5) RETURN i, n.id",
    "error after a limit": "UNWIND range(3000, -5, -1) AS i WITH DISTINCT 'u' + i AS u, 1 / i AS x RETURN u LIMIT 2900",
}


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as db:
        db.execute("UNWIND range(1, 9000) AS i CREATE (:N {id: i, k: i * 7 % 4001})")
        db.execute("UNWIND range(1, 3000) AS i CREATE (:City {id: i, name: 'c' + i * 7 % 50})")
        yield db


def spilled(db, text, memory_bytes=500_000, batch_rows=128):
    files = db.query_engine.temporary_files = MemoryFiles()
    rows = db.execute(text, options=Options(memory_bytes_max=memory_bytes, batch_rows=batch_rows)).rows
    assert files.written and not files.open
    return rows


@pytest.mark.parametrize("name", STATEMENTS)
def test_rows_keep_the_order_of_an_unlimited_run(db, name):
    assert spilled(db, STATEMENTS[name]) == db.execute(STATEMENTS[name]).rows


def test_an_error_that_is_read_ahead_is_raised_when_its_row_is_due(db):
    with pytest.raises(MemQLError, match="zero"):
        spilled(db, STATEMENTS["error after a limit"].removesuffix(" LIMIT 2900"))


@pytest.mark.parametrize("batch_rows", [100, 1_024, None])
def test_groups_of_stored_strings_come_in_order_of_first_appearance_at_any_batch_size(db, batch_rows):
    text = "MATCH (c:City) WITH c ORDER BY c.id DESC RETURN c.name, count(*)"
    names = dict.fromkeys(f"c{i * 7 % 50}" for i in range(3000, 0, -1))
    assert db.execute(text, options=Options(batch_rows=batch_rows)).rows == [(name, 60) for name in names]


def test_merging_large_groups_stays_within_the_limit(db):
    text = "UNWIND range(0, 39999) AS i WITH i % 200 AS k, collect(i) AS all RETURN k, size(all)"
    assert spilled(db, text, memory_bytes=400_000, batch_rows=1_000) == [(k, 200) for k in range(200)]


def test_a_page_of_distinct_rows_is_right_under_the_memory_limit_of_a_database():
    text = "UNWIND range(1, 300000) AS i WITH i ORDER BY i DESC RETURN DISTINCT i, 'u' + i AS u SKIP 250000 LIMIT 2"
    with memoradb.open(None, memory_limit="40MB") as db:
        assert spilled(db, text, None, None) == [(50000, "u50000"), (49999, "u49999")]
