"""Patterns with a label or type for each row. ``tests/memql/rewrite`` compares them with the reference interpreter."""

import pytest

import memoradb
from memoradb.core.errors import TypeMismatch
from memoradb.memql.exec.subqueries import by_names
from memoradb.memql.session import Options

ROWS = "UNWIND range(1, $count) AS i WITH i, ['A', 'B'][i % 2] AS label "


@pytest.mark.parametrize("is_indexed", [False, True])
@pytest.mark.parametrize("count", [7, 8, 100])
def test_a_second_import_finds_the_first(count, is_indexed):
    with memoradb.open() as db:
        db.execute("CREATE (:A {id: 0})")
        if is_indexed:
            db.execute("CREATE INDEX FOR (a:A) ON a.id")
        merge = ROWS + "MERGE (:$(label) {id: i})"
        assert [db.execute(merge, {"count": count}).summary.counters.nodes_created for _ in range(2)] == [count, 0]
        found = db.execute(ROWS + "MATCH (n:$(label) {id: i}) RETURN n.id", {"count": count})
        assert found.column("n.id") == list(range(1, count + 1)), "in the order of the rows"


def test_an_invalid_name_is_an_error_once_there_is_a_node_to_test():
    text = "UNWIND ['A', null] AS label MATCH (n:$(label)) RETURN n"
    with memoradb.open() as db:
        assert db.execute(text).rows == []
        db.execute("CREATE (:A)")
        with pytest.raises(TypeMismatch, match="dynamic label"):
            db.execute(text)


def test_a_statement_may_have_more_names_than_plans_are_kept(monkeypatch):
    monkeypatch.setattr(by_names, "PLANS_MAX", 3)
    with memoradb.open() as db:
        db.execute("UNWIND range(0, 99) AS i CREATE (:$('L' + i % 10) {id: i})")
        text = "UNWIND range(0, 99) AS i MATCH (n:$('L' + i % 10) {id: i}) RETURN n.id"
        for _ in range(2):
            assert db.execute(text, options=Options(batch_rows=25)).column("n.id") == list(range(100))
