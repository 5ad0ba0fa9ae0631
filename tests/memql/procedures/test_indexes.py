"""The procedures that create and search indexes by name."""

import numpy as np
import pytest

import memoradb

CREATE = "CALL db.index.vector.createNodeIndex($name, $name, $name, $dimensions, $similarity)"


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        yield db


@pytest.mark.parametrize("name", ["near", "a` b) //", "\\u0060"])
def test_a_vector_index_is_created_under_any_names(db, name):
    given = {"name": name, "dimensions": 2.0, "similarity": "EUCLIDEAN"}
    assert db.execute(CREATE, given).summary.counters.indexes_added == 1
    db.execute("CREATE (n:$($name)) SET n[$name] = [1.0, 1.0]", given)
    assert db.execute("CALL db.index.vector.queryNodes($name, 1, [1, 0]) YIELD score", given).value() == 0.5
    with pytest.raises(memoradb.MemoraDBError, match="already exists"):
        db.execute(CREATE, given)


@pytest.mark.parametrize(
    ("dimensions", "similarity", "read_only"), [(0, "cosine", False), (2, "dot", False), (2, "cosine", True)]
)
def test_a_wrong_call_creates_nothing(db, dimensions, similarity, read_only):
    with pytest.raises(memoradb.MemoraDBError):
        db.execute(CREATE, {"name": "a", "dimensions": dimensions, "similarity": similarity}, read_only=read_only)
    assert not db.execute("SHOW INDEXES YIELD type WHERE type = 'VECTOR'").rows


def test_rounding_takes_no_score_out_of_its_range(db):
    db.execute(CREATE, {"name": "v", "dimensions": 8, "similarity": "cosine"})
    vectors = np.random.default_rng(0).normal(size=(50, 8))
    given = {"all": [*vectors.tolist(), *(-vectors).tolist()]}
    db.execute("UNWIND $all AS v CREATE (:v {v: v})", given)
    text = "UNWIND $all AS v CALL db.index.vector.queryNodes('v', 100, v) YIELD score RETURN min(score), max(score)"
    assert db.execute(text, given).rows == [(0, 1)]


def test_text_hits_are_paged_also_by_whole_floats(db):
    def page(**options):
        text = "CALL db.index.fulltext.queryNodes('words', 'tea', $options) YIELD node RETURN collect(node.text)"
        return db.execute(text, {"options": options}).value()

    texts = ["tea", "tea cup", "tea cup rim"]
    db.execute("CREATE FULLTEXT INDEX words FOR (n:N) ON EACH [n.text]")
    db.execute("UNWIND $texts AS text CREATE (:N {text: text})", {"texts": texts})
    assert [page(), page(limit=2.0), page(skip=1), page(skip=1.0, limit=1), page(skip=1, limit=0)] == [
        texts,
        texts[:2],
        texts[1:],
        texts[1:2],
        [],
    ]
    for wrong in (1.5, -1, "1", float("inf")):
        with pytest.raises(memoradb.MemoraDBError, match="`skip` of a search"):
            page(skip=wrong)
