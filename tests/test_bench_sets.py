"""The benchmark of sets asks the same in Cypher and SQL, and its write changes each hub but no answer."""

import pytest

import memoradb
from bench.sets import graph
from bench.sets.repeated import REPLACE_RELATIONSHIPS
from bench.sets.run import reworded
from bench.sets.statements import LARGEST


def test_all_wordings_agree_after_the_write(tmp_path):
    duckdb = pytest.importorskip("duckdb")
    graph.write_with_hubs(200, tmp_path)
    with memoradb.open(tmp_path) as database, duckdb.connect() as peer:
        peer.register("HAS", graph.tagged(200).edges[0][-1])
        changed = database.execute(f"{REPLACE_RELATIONSHIPS} RETURN t.ID ORDER BY t.ID", LARGEST | {"first": 0})
        assert [row[0] for row in changed] == list(LARGEST.values())
        for statement in reworded("tags", LARGEST).values():
            (expected,) = peer.execute(statement.sql).fetchone()
            assert expected > 0
            for engine in ("memoradb", "ladybug"):
                assert database.execute(statement.text(engine)).value() == expected
