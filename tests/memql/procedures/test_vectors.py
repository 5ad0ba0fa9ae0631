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
