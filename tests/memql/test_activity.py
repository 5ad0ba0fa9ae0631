"""Listing and terminating transactions, and long writers beside other writers."""

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import CURRENT, check_cancelled
from memoradb.core.errors import Cancelled, DeadlineExceeded, TypeMismatch, WriteConflict
from memoradb.core.origin import Origin
from memoradb.database import Database, open_here
from memoradb.memql.attempts import FAVOURED_EVERY, RUNS_MAX
from memoradb.memql.options import Options
from tests.memql.meanwhile import Hook, elsewhere

INCREMENT = "MATCH (c:Counter) SET c.n = c.n + 1"


@pytest.fixture
def db(monkeypatch: pytest.MonkeyPatch) -> Iterator[Database]:
    monkeypatch.setattr("memoradb.storage.transactions.writer_lock.SLICE_SECONDS", 0.001)
    with open_here(None, clock=ManualClock()) as database:
        database.execute("CREATE (:Counter {n: 0})")
        yield database


def counter(db: Database) -> int:
    return db.execute("MATCH (c:Counter) RETURN c.n").value()


def test_an_open_transaction_is_listed_and_terminated(db: Database) -> None:
    tx = db.begin(origin=Origin("ana"))
    tx.execute(INCREMENT)
    db.query_engine.clock.sleep(2 * 10**9)
    idle, own = db.execute("SHOW TRANSACTIONS").to_dicts()
    assert (idle["username"], idle["currentQuery"], idle["startTime"][:16]) == ("ana", "", "1970-01-01T00:00")
    assert own["currentQuery"] == "SHOW TRANSACTIONS"
    ids = {"ids": [idle["transactionId"]]}
    assert db.execute("SHOW TRANSACTION $ids YIELD elapsedTime AS t RETURN t.seconds", ids).value() == 2
    messages = [row["message"] for row in db.execute("TERMINATE TRANSACTIONS $ids, 'none'", ids)]
    assert messages == ["Transaction terminated.", "Transaction not found."]
    with pytest.raises(Cancelled, match="terminated"):
        tx.commit()
    assert counter(db) == 0 and not db.query_engine.activity.statements
    with pytest.raises(TypeMismatch):
        db.execute("TERMINATE TRANSACTION 7")


def test_a_read_only_caller_sees_and_ends_only_its_own(db: Database) -> None:
    ana, bo = db.begin(origin=Origin("ana")), db.begin(origin=Origin("bo"))
    ids = [row["transactionId"] for row in db.execute("SHOW TRANSACTIONS WHERE currentQuery = ''")]
    options = Options(read_only=True, origin=Origin("bo"))
    assert {row["principal"] for row in db.execute("SHOW TRANSACTIONS", options=options)} == {"bo"}
    db.execute("TERMINATE TRANSACTIONS $ids", {"ids": ids}, options=options)
    assert ana.is_open and not bo.is_open


def terminate_others(db: Database, status: str) -> None:
    for row in db.execute("SHOW TRANSACTIONS WHERE NOT currentQuery STARTS WITH 'SHOW'"):
        if row["status"] == status:
            db.execute("TERMINATE TRANSACTION $id", {"id": row["transactionId"]})


def test_a_running_statement_is_terminated(db: Database) -> None:
    db.register_procedure("t.stop", [], [], lambda: elsewhere(terminate_others, db, "Running"))
    with pytest.raises(Cancelled):
        db.execute(f"{INCREMENT} WITH c CALL t.stop() RETURN 1")
    assert counter(db) == 0


def test_the_wait_for_the_writer_lock_can_end(db: Database) -> None:
    tx = db.begin(timeout_ms=50)
    tx.execute(INCREMENT)

    def commit() -> None:
        CURRENT.set(Hook(lambda: db.storage.writer_lock.waiting and db.query_engine.clock.sleep(10**8)))
        tx.commit()

    with db.storage.begin(exclusive=True):
        hook = Hook(lambda: elsewhere(terminate_others, db, "Blocked"))
        with pytest.raises(Cancelled):
            elsewhere(db.execute, INCREMENT, options=Options(cancellation=hook))
        with pytest.raises(DeadlineExceeded):
            elsewhere(commit)
    assert counter(db) == 0 and db.storage.writer_lock.present() == 0


def test_the_deadline_of_a_transaction_reaches_code_without_a_context(db: Database) -> None:
    def late() -> None:
        db.query_engine.clock.sleep(10**9)
        with pytest.raises(DeadlineExceeded):
            check_cancelled()

    db.register_procedure("t.late", [], [], late)
    db.register_procedure("t.outer", [], [], lambda: db.execute("CALL t.late()", timeout_ms=10**6))
    with pytest.raises(DeadlineExceeded):
        db.begin(timeout_ms=5).execute("CALL t.outer()")


@pytest.mark.parametrize(("other", "attempts", "total"), [("CREATE (:Other)", 2, 1), (INCREMENT, 3, 4)])
def test_an_overtaken_statement_neither_fails_nor_starves(db: Database, other: str, attempts: int, total: int) -> None:
    overtaken: set[object] = set()

    def overtake() -> None:
        statement = db.query_engine.activity.current()
        if statement is not None and statement.own is not None and statement.own not in overtaken:
            if statement.attempt == FAVOURED_EVERY:
                return
            overtaken.add(statement.own)
            elsewhere(db.execute, other)

    db.execute(INCREMENT, options=Options(cancellation=Hook(overtake)))
    assert len(overtaken) == attempts < FAVOURED_EVERY and counter(db) == total


def test_a_statement_that_is_always_overtaken_gives_up(db: Database) -> None:
    def overtake() -> None:
        elsewhere(db.execute, INCREMENT)

    db.register_procedure("t.overtake", [], [], overtake)
    with pytest.raises(WriteConflict, match="ran 12 times") as caught:
        db.execute("MATCH (c:Counter) SET c.n = c.n + 100 WITH c CALL t.overtake() RETURN c.n")
    assert caught.value.retryable and counter(db) == RUNS_MAX and db.storage.writer_lock.present() == 0


def test_writers_wait_longer_for_a_favoured_run_but_not_for_ever(db: Database) -> None:
    waits: list[int] = []

    def count_slice() -> None:
        waits[-1] += len(db.storage.writer_lock.waiting)

    def overtake() -> None:
        if len(waits) < 5:
            waits.append(0)
            elsewhere(db.execute, INCREMENT, options=Options(cancellation=Hook(count_slice)))

    db.register_procedure("t.overtake", [], [], overtake)
    db.execute(f"{INCREMENT} WITH c CALL t.overtake() RETURN 1")
    assert waits == [3, 3, 3, 250, 3] and counter(db) == 6


@pytest.mark.parametrize("text", ["MATCH (a:A {i: 1}) RETURN a", "CREATE (:A {i: 1})"])
def test_a_deferred_index_build_outlasts_a_time_limit_and_blocks_no_writer(db: Database, text: str) -> None:
    db.execute("CREATE INDEX i FOR (a:A) ON (a.i)")
    db.execute("UNWIND range(1, 1000) AS i CREATE (:A {i: i})")
    store, ended, fills = db.storage.store, threading.Event(), []
    store.refill_later(definition := store.indexes["i"].definition)
    db.execute(INCREMENT)  # publishes the replaced index

    def fill() -> Any:
        sections.outside(db.execute, INCREMENT)  # stands for another thread
        db.query_engine.clock.sleep(10**9)
        fills.append(ended.wait(10))
        return store.indexed_values(definition)

    store.indexes["i"].fill_later(fill, store.run_build)
    with pytest.raises(DeadlineExceeded):
        db.execute(text, timeout_ms=5)
    ended.set()
    assert db.execute("MATCH (a:A {i: 1}) RETURN count(a)").value() == 1 and fills == [True]


@pytest.mark.parametrize("mode", ["WRITE", "DEFAULT"])
@pytest.mark.parametrize(("other", "expected"), [("CREATE (:Other)", [0]), (INCREMENT, [0, 1])])
def test_a_blocked_procedure_is_overtaken_and_repeated_only_on_conflict(
    db: Database, mode: Any, other: str, expected: list[int]
) -> None:
    seen: list[int] = []

    def copy() -> None:
        seen.append(db.execute("MATCH (c:Counter) CREATE (:Copy {n: c.n}) RETURN c.n").value())
        if len(seen) == 1:
            elsewhere(db.execute, other)

    db.register_procedure("t.copy", [], [], copy, mode=mode)
    db.execute("CALL t.copy()")
    assert seen == expected and db.execute("MATCH (c:Copy) RETURN collect(c.n)").value() == expected[-1:]


def test_writers_that_keep_overtaking_each_other_lose_nothing(db: Database) -> None:
    options = Options(cancellation=Hook(lambda: threading.Event().wait(0.0005)))
    text = "MATCH (c:Counter) WITH max(c.n) AS n CREATE (:Counter {n: n + 1})"
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda _: db.execute(text, options=options), range(60)))
    assert db.execute("MATCH (c:Counter) RETURN max(c.n)").value() == 60


def test_an_import_runs_once_and_without_the_lock(db: Database) -> None:
    seen: set[tuple[int, bool]] = set()

    def overtake() -> None:
        statement = db.query_engine.activity.current()
        if statement is not None and statement.own is not None:
            seen.add((statement.attempt, db.storage.writer_lock.is_mine()))
            elsewhere(db.execute, "CREATE (:Other)")

    text = "UNWIND $rows AS r CREATE (:A {i: r.i})-[:R]->(:B)"
    db.execute(text, {"rows": [{"i": 1}] * 10_000}, options=Options(cancellation=Hook(overtake)))
    assert seen == {(1, False)} and db.execute("MATCH (a:A)-->(:B) RETURN sum(a.i)").value() == 10_000
