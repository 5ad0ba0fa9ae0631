"""Contending transactions take turns, and no holder or waiter can block the others for good."""

from concurrent.futures import ThreadPoolExecutor

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import Cancelled, DeadlineExceeded, WriteConflict
from memoradb.memql.options import Options
from memoradb.storage.transactions import writer_queue
from memoradb.storage.transactions.contention import RECENT_NS
from tests.isolation.together import together
from tests.server.served import serve
from tests.server.ways_in import connect
from tests.waiting import eventually

ADD = "MATCH (c:C {id: 0}) SET c.n = c.n + 1 RETURN c.n"
READ = "MATCH (c:C {id: 0}) RETURN c.n"


@pytest.fixture(autouse=True)
def leases(monkeypatch):
    """The clock of leases and waits, which stands still."""
    clock = ManualClock()
    monkeypatch.setattr(writer_queue, "monotonic", lambda: clock.monotonic_ns() / 1e9)
    return clock


@pytest.fixture
def pool(leases):
    with ThreadPoolExecutor(4) as pool:
        yield pool
        leases.advance(10**12)


def contend(db):
    """Create counters, and bring the first to 1 with a conflict."""
    db.execute("UNWIND range(0, 99) AS id CREATE (:C {id: id, n: 0})")
    with pytest.raises(WriteConflict), holding(db), db.outside_transaction():
        db.execute(ADD)


@pytest.fixture
def db():
    with memoradb.open(None, clock=ManualClock()) as db:
        contend(db)
        yield db


def holding(db):
    tx = db.begin()
    tx.execute(ADD)
    return tx


def add(db, text=ADD):
    return db.transaction(lambda tx: tx.execute(text).value(), attempts=1)


def queued(db, pool, work):
    waiting = db.storage.contention.waiting
    before = len(waiting)
    future = pool.submit(work)
    eventually(lambda: len(waiting) > before)
    return future


def test_transactions_and_statements_go_in_the_order_of_their_arrival(db, pool):
    with holding(db):
        works = [lambda: add(db), lambda: db.execute(ADD).value(), lambda: add(db, ADD.replace("+ 1", "+ 10"))]
        futures = [queued(db, pool, work) for work in works]
    assert [future.result() for future in futures] == [3, 4, 14]


def test_another_key_of_the_same_statement_does_not_wait(db, pool):
    with holding(db):
        assert pool.submit(add, db, ADD.replace("0", "7")).result(20) == 1


def test_an_idle_holder_loses_its_turn(db, pool, leases):
    holder = holding(db)
    waiter = queued(db, pool, lambda: add(db))
    leases.advance(10**9)
    assert waiter.result() == 2
    with pytest.raises(WriteConflict):
        holder.commit()


def test_a_thread_does_not_wait_for_itself(db):
    with pytest.raises(WriteConflict), holding(db), db.outside_transaction():
        assert (add(db), db.execute(ADD).value()) == (2, 3)


def test_a_waiter_is_listed_and_can_be_terminated(db, pool):
    with holding(db), db.outside_transaction():
        waiter = queued(db, pool, lambda: add(db))
        blocked = db.execute("SHOW TRANSACTIONS YIELD transactionId, status WHERE status = 'Blocked'").single()
        db.execute("TERMINATE TRANSACTION $id", {"id": blocked[0]})
        assert isinstance(waiter.exception(), Cancelled)
    assert pool.submit(add, db).result(20) == 3


@pytest.mark.parametrize("case", ["read first", "snapshot", "other statement", "long ago"])
def test_other_transactions_keep_the_snapshot_of_their_start(db, case):
    tx = db.begin(isolation="snapshot" if case == "snapshot" else "serializable")
    db.execute(ADD)
    if case == "read first":
        assert tx.execute(READ).value() == 1
    if case == "long ago":
        db.backend.clock.advance(RECENT_NS)
    assert tx.execute(ADD + " AS n" if case == "other statement" else ADD).value() == 2
    with pytest.raises(WriteConflict):
        tx.commit()


def test_a_statement_that_must_not_wait_has_no_effect_and_stays_the_first(db, pool):
    class OnLoop(Cancellation):
        def before_wait(self):
            raise DeadlineExceeded("Not here.")

    engine = db.query_engine
    with pool.submit(holding, db).result():
        tx = engine.begin()
        with pytest.raises(DeadlineExceeded):
            engine.execute(ADD, transaction=tx, options=Options(cancellation=OnLoop(engine.clock)))
        assert tx.overlay.changeset().is_empty
    engine.execute(ADD, transaction=tx)
    tx.commit()
    assert db.execute(READ).value() == 3


@pytest.mark.parametrize(
    "statements",
    [(READ, ADD), ("CREATE (:Event)", ADD), ("MATCH (c:C {n: 0}) WITH c LIMIT 1 SET c.n = 1",)],
    ids=["read first", "second statement", "next job"],
)
def test_no_call_starves(db, statements):
    def work(tx):
        for text in statements:
            tx.execute(text)

    together(6, lambda _: [db.transaction(work) for _ in range(10)])
    assert db.execute("MATCH (c:C) RETURN sum(c.n)").value() == 61


@pytest.mark.parametrize("way", ["wire", "http", "bolt"])
def test_clients_of_a_server_need_no_retry(way, tmp_path):
    with serve(bolt=True, path=tmp_path / "graph") as served:
        contend(served.database)

        def client(_):
            with connect(getattr(served, f"{way}_url")) as db:
                for _ in range(5):
                    db.transaction(lambda tx: attempts.append(tx.execute(ADD)))

        attempts = []
        together(4, client)
        assert served.database.execute(READ).value() == 21
        assert len(attempts) <= 22  # a sync that takes longer than a lease causes a retry


def test_a_full_queue_refuses_retryably_and_a_disconnect_passes_the_turn_on(pool, monkeypatch):
    monkeypatch.setattr(writer_queue, "WAITERS_MAX", 1)
    with serve() as served, connect(served.wire_url) as second, connect(served.http_url) as third:
        contend(served.database)
        with connect(served.wire_url) as first:
            _holder = holding(first)
            waiter = queued(served.database, pool, lambda: add(second))
            with pytest.raises(WriteConflict, match="Too many") as refusal:
                add(third)
            assert refusal.value.turn is not None
        assert waiter.result(20) == 2


def test_only_auto_commit_statements_share_a_turn():
    queue = writer_queue.TurnQueue(0, set())
    assert writer_queue.Turn(queue, None, is_auto_commit=True).try_acquire()
    assert writer_queue.Turn(queue, None, is_auto_commit=True).try_acquire()
    assert not writer_queue.Turn(queue, None).try_acquire()
