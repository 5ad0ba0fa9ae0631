"""The procedures that store embeddings."""

import numpy as np
import pytest

import memoradb

SET = """CREATE (n:N)-[r:R]->() WITH n, r
CALL db.create.setNodeVectorProperty(n, 'v', $v) CALL db.create.setRelationshipVectorProperty(r, 'v', $v)
RETURN n.v, r.v"""


def test_vectors_are_rounded_visible_to_later_clauses_and_indexed():
    with memoradb.open(None) as db:
        db.execute("CREATE VECTOR INDEX v FOR (n:N) ON (n.v) OPTIONS {indexConfig: {`vector.dimensions`: 2}}")
        rounded = [float(np.float32(0.1)), 1.0]
        assert db.execute(SET, {"v": [0.1, 1]}).rows == [(rounded, rounded)]
        assert db.execute("CALL db.index.vector.queryNodes('v', 1, [0, 1]) YIELD node RETURN node.v").value() == rounded
        db.execute("MATCH (n:N) CALL db.create.setNodeVectorProperty(n, 'v', vector([1, 2], 2, FLOAT32))")
        with pytest.raises(memoradb.MemoraDBError):
            db.execute("MATCH (n:N) CALL db.create.setNodeVectorProperty(n, 'v', [3, 4])", read_only=True)
        assert db.execute("MATCH (n:N) RETURN n.v").value() == [1, 2]


@pytest.mark.parametrize("vector", [None, [], ["a"], [None], [1e300], [float("nan")], "a"])
def test_anything_else_is_refused(vector):
    with memoradb.open(None) as db:
        with pytest.raises(memoradb.MemoraDBError) as raised:
            db.execute(SET, {"v": vector})
        assert raised.value.code.startswith("Neo.ClientError")
        assert db.execute("MATCH (n) RETURN count(n)").value() == 0


LOAD = """UNWIND $rows AS row CALL (row) {{ MERGE (c:Chunk {{id: row.id}}) WITH c, row
CALL db.create.setNodeVectorProperty(c, {key}, row.v) SET c.text = row.text }} {wrapper}"""
AS_PROCEDURE = memoradb.Options(disabled_rules=("vector_setter_to_set",))


def loaded(text, rows, options=None):
    with memoradb.open(None) as db:
        db.execute("CREATE CONSTRAINT FOR (c:Chunk) REQUIRE c.id IS UNIQUE")
        try:
            outcome = db.execute(text, {"rows": rows, "key": "v"}, options=options).summary.counters
        except memoradb.MemoraDBError as error:
            outcome = (error.code, error.message)
        return outcome, db.execute("MATCH (c:Chunk) RETURN c.id, properties(c) ORDER BY c.id").rows


@pytest.mark.parametrize("wrapper", ["", "IN TRANSACTIONS OF 40 ROWS", "IN TRANSACTIONS OF 40 ROWS ON ERROR CONTINUE"])
@pytest.mark.parametrize("odd", [[0.1] * 9, [1] * 8, [0.5], None, [], "a", [1e39] * 8, [0.1] * 7 + [None]])
def test_a_batch_of_calls_gives_the_graph_and_the_errors_of_single_calls(wrapper, odd):
    rows = [{"id": i % 70, "text": f"t{i}", "v": odd if i == 50 else [i / 7] * 8} for i in range(80)]
    text = LOAD.format(key="'v'", wrapper=wrapper)
    assert loaded(text, rows) == loaded(text, rows, AS_PROCEDURE)


@pytest.mark.parametrize("key", ["'v'", "$key"])
def test_a_load_does_not_run_row_by_row(monkeypatch, key):
    rows = [{"id": i, "text": "t", "v": [i / 7] * 8} for i in range(80)]
    text = LOAD.format(key=key, wrapper="IN TRANSACTIONS")
    expected = loaded(text, rows, AS_PROCEDURE)
    monkeypatch.setattr("memoradb.memql.functions.stored_vectors.as_floats", None)
    assert loaded(text, rows) == expected
