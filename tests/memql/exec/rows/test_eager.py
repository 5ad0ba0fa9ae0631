"""The barrier joins the rows of a procedure, and does not look into the rows of a parameter."""

import pytest

import memoradb
from memoradb.core.ram import footprint
from memoradb.memql.exec.runtime import disjoint_rows
from memoradb.memql.exec.writes.merge import Merge


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


@pytest.fixture
def calls(db):
    """Register ``test.echo``, which yields its argument, and return the arguments that it has got."""
    seen = []

    def echo(value):
        seen.append(value)
        yield {"value": value}

    db.register_procedure("test.echo", [("value", "ANY")], [("value", "ANY")], echo, mode="WRITE")
    return seen


def test_clauses_after_a_procedure_take_whole_batches(monkeypatch, db, calls):
    monkeypatch.delattr(Merge, "_row")
    result = db.execute("UNWIND range(1, 200) AS i CALL test.echo(i) YIELD value MERGE (n:A {k: value % 7}) RETURN i")
    assert result.rows == [(i,) for i in range(1, 201)]
    assert result.summary.counters.nodes_created == 7


def test_a_later_procedure_does_not_run_beyond_a_failing_row(db, calls):
    text = "UNWIND [3, 2, 0, 1] AS i CALL test.echo(i) YIELD value CALL test.echo(6 / value) YIELD value AS v RETURN v"
    with pytest.raises(memoradb.MemQLError, match="zero"):
        db.execute(text)
    assert calls == [3, 2, 0, 1, 2, 3][: len(calls)]


@pytest.mark.parametrize(
    "clauses",
    [
        "MERGE (n:A {k: row.k}) SET n += row.more WITH n, row MERGE (m:B {k: row.k}) SET m += row.more",
        "WITH row AS renamed MERGE (n:A {k: renamed.k}) ON MATCH SET n += renamed.more SET n.seen = renamed.k",
        "CALL (row) { MERGE (n:A {k: row.k}) SET n += row.more } IN TRANSACTIONS",
        "FOREACH (part IN row.parts | MERGE (n:A {k: part.k}) SET n += part.more)",
    ],
)
def test_unread_parts_of_a_parameter_are_not_examined(monkeypatch, db, clauses):
    examined = []

    def counting(original):
        def examine(values):
            examined.extend(value for value in values if value == 0.5)
            return original(values)

        return examine

    monkeypatch.setattr(disjoint_rows, "_any_element", counting(disjoint_rows._any_element))
    monkeypatch.setattr(footprint, "items_bytes", counting(footprint.items_bytes))
    rows = [{"k": k, "more": {"v": k}, "unread": [0.5] * 8} for k in range(100)]
    db.execute(f"UNWIND $rows AS row {clauses}", {"rows": [row | {"parts": [row]} for row in rows]})
    assert len(examined) < len(rows)  # the size of a step is judged by a few rows


def test_elements_in_the_parameters_of_a_subquery_are_noticed(db):
    db.execute("CREATE (:A {count: 0})")
    inner = "UNWIND $rows AS row WITH row, row.node AS n SET n.count = row.node.count + 1"
    outer = "MATCH (a:A) CALL apoc.cypher.doIt($inner, {rows: [i IN range(1, 100) | {node: a}]}) YIELD value RETURN 1"
    db.execute(outer, {"inner": inner})
    assert db.execute("MATCH (a:A) RETURN a.count").rows == [(100,)]
