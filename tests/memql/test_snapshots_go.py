"""A statement releases its snapshot when it ends, without waiting for garbage collection."""

import gc

import pytest

import memoradb

STATEMENTS = [
    "MATCH (n:T) SET n.i = n.i + 1",  # changes enough to be replanned on every run
    "MATCH (n:T {i: 5}) SET n.i = 5",
    "CREATE (:X {a: 1})",
    "MERGE (:X {a: $unique})",
    "MATCH p = (a:T)-[r]->(b) RETURN p, collect(b) LIMIT 3",
]


@pytest.mark.parametrize("query", STATEMENTS)
def test_no_snapshot_waits_for_the_garbage_collector(query: str) -> None:
    with memoradb.open() as db:
        db.execute("UNWIND range(1, 200) AS i CREATE (:T {i: i})-[:R]->(:U)")
        store = db.storage.store
        gc.disable()
        try:
            for i in range(10):
                db.execute(query, {"unique": i})
                db.execute("CREATE (:Other)")
            assert len(store._living()) <= 2
        finally:
            gc.enable()
