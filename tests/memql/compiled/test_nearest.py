"""A compiled vector search gives the rows, notifications and errors of the batch engine."""

from itertools import product
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.core.errors import MemoraDBError
from memoradb.memql.compiled import nearest


@pytest.mark.parametrize(
    "call",
    [
        "CALL db.index.vector.queryNodes($index, $k, $v) YIELD score, node RETURN node, node.id, score",
        "CALL db.index.vector.queryNodes($index, $k, $v) YIELD node RETURN count(*)",
        "CALL db.index.vector.queryRelationships($index, $k, $v) YIELD relationship AS r RETURN type(r), r.v",
        "MATCH (n:A) SEARCH n IN (VECTOR INDEX a FOR $v LIMIT $k) SCORE AS s RETURN n, s",
    ],
)
def test_both_engines_agree(call: str, tmp_path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.memql.compiled.runner.HOT_RUNS", 0)
    monkeypatch.setattr("memoradb.memql.compiled.tier.Tier.gave_up", lambda *_: None)  # notifications pause nothing
    name = "searched" if "SEARCH" in call else "nearest"
    monkeypatch.setattr(nearest, name, search := Mock(wraps=getattr(nearest, name)))
    with memoradb.open(tmp_path / "db") as database:
        database.execute("UNWIND range(1, 5) AS i CREATE (:A {id: i, v: [1.0, i]})-[:R {v: [i, 1.0]}]->()")
        database.execute("CREATE VECTOR INDEX a FOR (n:A) ON n.v")
        database.execute("CREATE VECTOR INDEX r FOR ()-[r:R]-() ON r.v")

        def outcome(index: object, k: object, v: object) -> object:
            try:
                result = database.execute(call, {"index": index, "k": k, "v": v})
            except MemoraDBError as error:
                return type(error), str(error)
            return result.rows, result.summary.notifications

        cases = list(product(["a", "r", "absent"], [3, 2.0, 0, -1, None], [[1.0, 2.0], [2, 1], [1.0], [True, 1.0]]))
        compiled = [outcome(*case) for case in cases]
        assert search.call_count >= 6
        monkeypatch.setattr("memoradb.memql.compiled.runner.Compiler.function_for", lambda *_: None)
        assert compiled == [outcome(*case) for case in cases]


def test_neo4j_s_option_for_the_width_of_a_search_is_accepted() -> None:
    option = "vector.default_search_expansion_factor"
    create = "CREATE VECTOR INDEX FOR (n:A) ON n.v OPTIONS {indexConfig: {`%s`: %s}}"
    with memoradb.open() as database:
        with pytest.raises(MemoraDBError, match="a number of 1 or more"):
            database.execute(create % (option, "'wide'"))
        [ignored] = database.execute(create % (option, 1.5)).summary.notifications
        assert option in ignored.description
