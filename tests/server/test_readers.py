"""Long reads run in reader processes, and clients cannot tell."""

import os
import signal
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest

import memoradb
from memoradb.core.errors import Cancelled, ConfigurationError, DeadlineExceeded, MemoraDBError
from memoradb.server.readers import pool, reader
from memoradb.server.readers.process import Follower
from tests.server.served import LONG, serve
from tests.waiting import eventually


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pool, "TRIAL_NS", 0)
        patch.setattr(pool, "TICK_SECONDS", 0.05)
        patch.setattr(reader, "PATIENCE_SECONDS", 60)
        patch.setattr("memoradb.server.running.short_statements.SHORT_NS", -1)
        with serve(path=tmp_path_factory.mktemp("readers"), workers=1) as found:
            found.database.execute("UNWIND range(1, 3000) AS n CREATE (:A {n: n, s: 's' + n % 7})-[:R {w: 0.5}]->()")
            yield found


@pytest.fixture
def readers(served):
    eventually(lambda: served.server.endpoint.readers.ready)
    return served.server.endpoint.readers


@pytest.fixture
def client(served):
    with memoradb.connect(served.wire_url) as found:
        yield found


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (a:A) RETURN a.n, a.s, a.n / 2.0, a.misspelt ORDER BY a.n",
        "MATCH p = (a:A)-[r]->() WHERE a.n < 3 RETURN p, {a: [a, r]}, elementId(a), $given ORDER BY a.n",
        "UNWIND [1] AS n RETURN datetime('2020-01-01T01:02:03.000000004[Europe/Paris]'), date('2020-01-01'), "
        "time('12:00+01:00'), localtime('12:00'), localdatetime('2020-01-01T12:00'), duration({months: n}), "
        "point({x: n, y: 2}), 0.0 / 0.0, vector([n, 2], 2, FLOAT32), ai.embed('tea')",
        "MATCH (a:A) WHERE a.n < 0 RETURN a",
        "CALL db.schema.outline()",
    ],
)
def test_a_reader_gives_the_same_answer(served, readers, text):
    before = readers.answered
    there = served.query(text, {"given": [1, {"a": None}]}).json()
    assert readers.answered == before + 1
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(served.database.query_engine, "run_read", None)
        here = served.query(text, {"given": [1, {"a": None}]}).json()
    for answer in (here, there):
        del answer["summary"]["time_ms"], answer["summary"]["compile_ms"]
    assert there == here


@pytest.mark.parametrize("value", ["1 / (a.n - 2000)", "range(0, a.n * 1000000000000)"])
def test_a_reader_gives_the_same_error(served, readers, client, value):
    errors = []
    for target in (client, served.database):
        with pytest.raises(MemoraDBError) as raised:
            target.execute(f"MATCH (a:A) RETURN {value}")
        errors.append(raised.value.to_dict())
    assert errors[0] == errors[1]


def test_a_client_reads_its_writes_across_checkpoints(served, readers, client):
    before = readers.answered
    for count in range(1, 13):
        client.execute("CREATE (:Mine {n: 1})")
        if count % 4 == 0:
            served.database.checkpoint()
        assert client.execute("MATCH (m:Mine) RETURN sum(m.n)").single()[0] == count
    assert readers.answered == before + 12


@pytest.mark.parametrize(
    "text",
    [
        "SHOW TRANSACTIONS",
        "SHOW INDEXES",
        "CALL memory.recall('tea')",
        "MATCH (a:A)-->(b) RETURN gds.graph.project('g', a, b)",
        "RETURN COUNT { CALL dbms.listTransactions() YIELD transactionId RETURN transactionId }",
    ],
)
def test_what_depends_on_the_server_stays_there(readers, client, text):
    before = readers.answered
    client.execute(text)
    assert readers.answered == before


def test_a_moved_read_times_out_and_can_be_terminated(served, readers, client):
    with pytest.raises(DeadlineExceeded):
        client.execute(LONG, timeout_ms=50)
    with ThreadPoolExecutor() as threads:
        running = threads.submit(client.execute, LONG)
        eventually(lambda: readers.ready[0].statements)
        shown = served.database.execute("SHOW TRANSACTIONS").to_dicts()
        (name,) = (row["transactionId"] for row in shown if row["currentQuery"] == LONG)
        served.database.execute(f"TERMINATE TRANSACTION '{name}'")
        assert isinstance(running.exception(), Cancelled)


@pytest.mark.skipif(os.name != "posix", reason="needs SIGSTOP")
@pytest.mark.parametrize("dies", [True, False])
def test_a_dead_or_stuck_reader_is_replaced_and_costs_no_answer(readers, client, monkeypatch, dies):
    (old,) = readers.ready
    old.process.send_signal(signal.SIGSTOP)
    with ThreadPoolExecutor() as threads:
        running = threads.submit(client.execute, "MATCH (a:A) RETURN max(a.n + size($s))", {"s": "x" * 200_000})
        eventually(lambda: old.statements)
        old.process.kill() if dies else monkeypatch.setattr(reader, "LAG_SECONDS_MAX", 0)
        assert running.result().single()[0] == 203_000
    monkeypatch.undo()
    eventually(lambda: readers.ready and old not in readers.ready)


def test_a_checkpoint_frees_what_a_reader_has_applied_even_if_the_log_is_gone(tmp_path):
    with memoradb.open(tmp_path, history="1B") as database:
        storage = database.storage
        follower = Follower(storage.vfs, storage.path, storage.uuid)
        database.execute("CREATE ()")
        assert follower.reach(1)
        old = weakref.ref(follower.engine.store)
        for _ in range(4):
            database.execute("CREATE ({s: $s})", {"s": "x" * 300_000})
            database.checkpoint()
        assert not follower.reach(2)
        assert follower.reach(5) and old() is None
        assert follower.engine.store.state_hash() == storage.store.state_hash()


def test_a_database_in_memory_has_no_readers():
    with pytest.raises(ConfigurationError, match="on disk"), serve(workers=1):
        pass


def test_a_reader_keeps_to_the_spaces_of_the_caller(served, readers, client):
    client.restricted("ada").execute("CREATE (:Spaced)")
    before = readers.answered
    assert client.restricted("ada").execute("MATCH (n) RETURN n.space").rows == [("ada",)]
    assert readers.answered == before + 1
