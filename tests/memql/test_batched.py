"""CALL { } IN TRANSACTIONS commits each batch once."""

import threading
import weakref

import pytest

import memoradb
from memoradb.core import errors
from memoradb.core.clock import ManualClock
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.expressions import Expressions
from memoradb.fuzz.strategies.graphs import generate_graph
from memoradb.fuzz.strategies.updates import Updates
from memoradb.memql.options import Options
from tests.sharing.elsewhere import open_elsewhere

DIVIDE = "UNWIND [1, 2, 5, 0, 10] AS i CALL (i) { CREATE (n:N {v: 10 / i}) RETURN n } IN TRANSACTIONS OF 2 ROWS "


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        yield database


def rows(db, text, **more):
    return [tuple(row.values()) for row in db.execute(text, **more).to_dicts()]


def stored(db):
    return db.execute("MATCH (n:N) WITH n ORDER BY n.v RETURN collect(n.v)").value()


def in_thread(db, text):
    thread = threading.Thread(target=db.execute, args=(text,))
    thread.start()
    thread.join()


@pytest.mark.parametrize(("size", "sizes"), [("", [1000, 1000, 100]), ("OF $n + 1 ROWS", [1500, 600])])
def test_each_batch_is_a_transaction(db, size, sizes):
    text = f"UNWIND range(1, 2100) AS i CALL {{ WITH i CREATE (:N {{v: i}}) }} IN TRANSACTIONS {size}"
    assert "InTransactions" in db.execute(f"EXPLAIN {text}").summary.plan
    summary = db.execute(f"PROFILE {text}", {"n": 1499}).summary
    assert [len(c.changes) for c in db.changes()] == sizes
    assert (summary.counters.nodes_created, summary.transaction) == (2100, len(sizes))


def test_a_failure_keeps_earlier_batches(db):
    with pytest.raises(errors.DivisionByZero, match="Transactions committed: 1"):
        db.execute(DIVIDE + "RETURN n")
    assert stored(db) == [5, 10]


@pytest.mark.parametrize(("mode", "last"), [("CONTINUE", (1, True, True)), ("BREAK", (None, False, False))])
def test_status_reports_each_row(db, mode, last):
    found = rows(db, DIVIDE + f"ON ERROR {mode} REPORT STATUS AS s RETURN n.v, s.started, s.committed")
    assert found == [(10, True, True), (5, True, True), (None, True, False), (None, True, False), last]


def test_options_come_in_any_order(db):
    text = "CALL () { CREATE () } IN CONCURRENT TRANSACTIONS REPORT STATUS AS error ON ERROR BREAK OF $p.rows ROWS"
    assert db.execute(f"{text} RETURN error.committed", {"p": {"rows": 1}}).value() is True


def test_a_violation_at_commit_fails_only_its_batch(db):
    db.execute("CREATE CONSTRAINT FOR (n:N) REQUIRE n.v IS UNIQUE")
    db.execute("UNWIND [1, 1, 2] AS i CALL (i) { CREATE (:N {v: i}) } IN TRANSACTIONS OF 1 ROW ON ERROR CONTINUE")
    assert stored(db) == [1, 2]


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (n:N) CALL (n) { CREATE (:N {v: n.v + 10}) } @ WITH n MATCH (m:N) RETURN count(*)",
        "MATCH (n:N), (:N) CALL (n) { SET n.v = n.v + 1 } @ RETURN n.v",
        "MATCH (n:N), (:N) CALL (n) { DETACH DELETE n } @ RETURN count(n)",
        "MATCH ()-[r]-() CALL (r) { DELETE r } @ MATCH ()-->() RETURN count(*)",
        "MATCH p = ()--() WITH {p: [p]} AS m CALL (m) { DETACH DELETE m.p[0] } @",
        "UNWIND range(1, 20) AS i CALL (i) { MERGE (n:N {v: i % 7}) SET n.w = i RETURN n } @ RETURN i, n.v, n.w",
        "UNWIND [9, 9, 1, 9] AS i CALL (i) { MERGE (n:N {v: i}) ON MATCH SET n.w = coalesce(n.w, 0) + 1 } @",
        "UNWIND [1, 1, 2] AS i CALL (i) { MATCH (a:N {v: i}), (b:N) MERGE (a)-[:S]->(b) RETURN b } @ RETURN i, b.v",
        "UNWIND [1, 1, 2] AS i CALL (i) { MERGE (:A {v: i})-[:S]->(b:B {v: i}) RETURN b } @ RETURN i, b.v",
        "UNWIND [1, 2, 3] AS i CALL () { MATCH (n:N) WITH count(n) AS c CREATE (:N {v: c}) } @",
        "UNWIND [1, 9] AS i OPTIONAL CALL (i) { MATCH (n:N {v: i}) RETURN n } @ RETURN i, n.v",
        "MATCH (n:N) CALL (n) { SET n.w = 1 RETURN n AS m } @ WITH m WHERE m.v = 2 RETURN m.w",
        "MATCH (n:N) CALL (n) { SET n.w = 1 } @ RETURN n LIMIT 0",
        "MATCH (n:N) CALL (n) { CREATE (m:K) RETURN m } @ CALL (n, m) { CREATE (n)-[:S]->(m) } @ SET m.w = n.v",
        "UNWIND [7, 8] AS i CALL (i) { CREATE (x), p = (n {v: i})-[:S]->() DELETE x RETURN n, [p] AS l } @ "
        "RETURN n.v, nodes(l[0])[0].v",
        "CALL () { CREATE (:N) } @",
        "UNWIND [] AS i CALL () { CREATE (:N) } @ RETURN count(*)",
    ],
)
def test_batches_do_what_one_transaction_does(text):
    found = []
    for suffix in ("", "IN TRANSACTIONS OF 1 ROW", "IN TRANSACTIONS OF 3 ROWS", "IN 2 CONCURRENT TRANSACTIONS"):
        with memoradb.open(None) as db:
            db.execute("UNWIND range(1, 4) AS i CREATE (:N {v: i})-[:R]->(:M)")
            result = db.execute(text.replace("@", suffix))
            graph = rows(db, "MATCH (n) OPTIONAL MATCH (n)-[r]->(m) RETURN labels(n), n.v, n.w, type(r), m.v")
            found.append((sorted(map(repr, result.to_dicts())), result.summary.counters, sorted(map(repr, graph))))
    assert found == found[:1] * 4


def test_generated_updates_do_the_same_in_batches():
    def outcome(graph, text):
        with memoradb.open(None, clock=ManualClock()) as db:
            db.execute(graph)
            try:
                counters = db.execute(text, {"label": "B", "type": "R"}).summary.counters
            except errors.MemoraDBError:
                return None
            whole = "MATCH (n) OPTIONAL MATCH (n)-[r]->(m) RETURN n.x, n.y, n.s, type(r), r.x, m.x"
            return counters, sorted(map(repr, rows(db, whole)))

    compared = 0
    for seed in range(60):
        draw = RandomDraw(str(seed))
        graph, env = generate_graph(draw, 3).statement(), {"a": "node", "r": "rel", "b": "node"}
        updates = Updates(draw, Expressions(draw, False))
        body = " ".join(updates.clause(env) for _ in range(2))
        text = f"MATCH (a)-[r]->(b) WITH * ORDER BY id(r) CALL (*) {{ {body} }}"
        if expected := outcome(graph, text):
            assert outcome(graph, f"{text} IN TRANSACTIONS OF 2 ROWS") == expected, text
            compared += 1
    assert compared > 20


@pytest.mark.parametrize("write", ["SET n.v = 1", "SET n:L", "CREATE (n)-[:R]->()", "MERGE (n)-[:R]->()"])
@pytest.mark.parametrize("form", ["@", "CALL (n) { @ } IN TRANSACTIONS"])
def test_a_node_that_an_earlier_batch_deleted_cannot_be_written(db, write, form):
    db.execute("CREATE (:N)")
    with pytest.raises(errors.EntityNotFound):
        db.execute("MATCH (n) CALL (n) { DELETE n } IN TRANSACTIONS " + form.replace("@", write))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("CREATE (:N) WITH 1 AS x @", "follow a clause that writes"),
        ("CALL () { @ }", "inside a subquery"),
        ("@ RETURN 1 AS x UNION RETURN 2 AS x", "UNION"),
        ("@ REPORT STATUS AS s RETURN s", "needs ON ERROR"),
        ("@ OF 1 ROW OF 2 ROWS", "already"),
        ("@ OF 0 ROWS", "positive integer"),
        ("@ OF $n ROWS", "Expected parameter"),
        ("AS OF TRANSACTION 0 @", "past"),
    ],
)
def test_misuse_is_refused(db, text, message):
    with pytest.raises(errors.MemQLError, match=message):
        db.execute(text.replace("@", "CALL () { CREATE (:N) } IN TRANSACTIONS"))
    assert not list(db.changes())


def test_it_is_refused_in_a_transaction_in_a_procedure_and_read_only(db):
    text = DIVIDE + "RETURN n"
    db.register_procedure("t.run", [], [], lambda: db.execute(text))
    with db.transaction() as tx, pytest.raises(errors.MemQLError, match="explicit transaction"):
        tx.execute(text)
    with pytest.raises(errors.MemQLError, match="or a procedure"):
        db.execute("CALL t.run()")
    with pytest.raises(errors.MemQLError, match="may only read"):
        db.execute(text, read_only=True)
    assert stored(db) == []


@pytest.mark.parametrize("other", ["MATCH (c:C) SET c.w = 0", "DROP INDEX k"])
def test_only_an_overtaken_batch_runs_again(db, other):
    db.execute("CREATE INDEX k FOR (c:C) ON (c.k)")
    db.execute("UNWIND range(1, 500) AS k CREATE (:C {k: k})")
    seen = []

    def step(i):
        seen.append(i)
        if seen == [1, 2]:
            in_thread(db, other)

    db.register_procedure("t.step", [("i", "INTEGER")], [], step)
    db.execute(
        "UNWIND [1, 2, 3] AS i CALL (i) { MATCH (c:C {k: 1}) CALL t.step(i) SET c.w = i CREATE (:N {v: i}) } "
        "IN TRANSACTIONS OF 1 ROW"
    )
    assert stored(db) == [1, 2, 3]
    assert seen == [1, 2, 2, 3] or (seen == [1, 2, 3] and "DROP" in other)


def test_memory_is_bounded(db):
    text = (
        "UNWIND range(1, 200) AS a UNWIND range(1, 200) AS b CALL (a, b) { RETURN a * b AS c } IN TRANSACTIONS "
        "RETURN sum(c - a * b), count(*)"
    )
    assert rows(db, text, options=Options(memory_bytes_max=400_000, batch_rows=1000)) == [(0, 40_000)]


def test_the_first_snapshot_and_its_undo_are_released(db):
    db.execute("UNWIND range(1, 5) AS i CREATE (:N {v: i})")
    text = "MATCH (n:N) CALL (n) { CALL t.look() SET n.v = 0 } IN TRANSACTIONS OF 1 ROW"
    first, alive = weakref.ref(db.snapshot()), []
    db.register_procedure("t.look", [], [], lambda: alive.append(first() is not None))
    db.execute(text)
    assert not alive[-1]


def test_a_joined_process_does_not_repeat_batches_after_a_lost_answer(tmp_path, monkeypatch):
    from memoradb.server.client.wire_client import WireConnection

    run = WireConnection.send_statement

    def lost(*arguments, **more):
        run(*arguments, **more)
        raise errors.ConnectionLost("Gone.")

    with memoradb.open(tmp_path / "d") as holder, open_elsewhere(tmp_path / "d") as joined:
        monkeypatch.setattr(WireConnection, "send_statement", lost)
        with pytest.raises(errors.OutcomeUnknown, match="batches"):
            joined.execute(DIVIDE + "ON ERROR BREAK RETURN 1")
        assert stored(holder) == [5, 10]
