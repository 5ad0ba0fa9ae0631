"""A transaction under threads, and with checks at each statement, however its database is reached."""

import asyncio
import gc
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

import memoradb
from memoradb import ArgumentError, ConfigurationError, TransactionClosed, UniqueViolation, WriteConflict
from tests.backends import MODES, in_another_thread, reaching
from tests.sharing import forking
from tests.waiting import eventually

RAISE_ALL = "MATCH (a:A) SET a.n = a.n + 1"
TOTAL = "MATCH (a:A) RETURN sum(a.n)"
IDLE = "SHOW TRANSACTIONS YIELD currentQuery WHERE currentQuery IS NULL OR currentQuery = '' RETURN count(*)"


@pytest.fixture(params=MODES, scope="module")
def shared(request, tmp_path_factory):
    with reaching(request.param, tmp_path_factory.mktemp("transactions")) as reach, reach() as db:
        db.execute("CREATE CONSTRAINT FOR (u:User) REQUIRE u.name IS UNIQUE")
        db.execute("CREATE CONSTRAINT FOR (s:Seat) REQUIRE (s.row, s.number) IS UNIQUE")
        db.execute("CREATE CONSTRAINT FOR (n:Note) REQUIRE n.text IS NOT NULL")
        yield db


@pytest.fixture
def db(shared):
    shared.execute("MATCH (n) DETACH DELETE n")
    return shared


def test_threads_in_one_transaction_lose_no_write_and_a_failure_undoes_only_its_own(db):
    db.execute("UNWIND range(1, 500) AS i CREATE (:A {n: 0})")

    def work(number):
        if number % 4:
            tx.execute(RAISE_ALL)
        else:
            with pytest.raises(memoradb.DivisionByZero):
                tx.execute(f"{RAISE_ALL} WITH count(*) AS n RETURN n / (n - 500)")

    with db.transaction() as tx, ThreadPoolExecutor(8) as pool:
        list(pool.map(work, range(24)))
        list(pool.map(tx.memory.store, [f"Parcel {number} has arrived." for number in range(4)]))
    assert db.execute(TOTAL).value() == 18 * 500
    assert db.execute("MATCH (m:Memory) RETURN count(m)").value() == 4


def test_a_commit_beside_statements_has_exactly_those_that_succeeded(db):
    db.execute("UNWIND range(1, 200) AS i CREATE (:A {n: 0})")
    tx, succeeded = db.begin(), []

    def work(number):
        with suppress(TransactionClosed):
            tx.commit() if number == 10 else succeeded.append(tx.execute(RAISE_ALL))

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(20)))
    assert db.execute(TOTAL).value() == 200 * len(succeeded) > 0


@pytest.mark.parametrize("way", ["terminate", "rollback"])
def test_another_thread_ends_a_transaction_without_waiting_for_its_statement(db, way):
    endless = "UNWIND range(1, 40000) AS i UNWIND range(1, 40000) AS j WITH i, j WHERE i + j < 0 RETURN count(*)"
    running = "SHOW TRANSACTIONS YIELD transactionId, currentQuery WHERE currentQuery = $text RETURN transactionId"
    tx = db.begin()
    tx.execute("CREATE (:A {n: 1})")
    with ThreadPoolExecutor(1) as pool:
        statement = pool.submit(tx.execute, endless)
        ((id,),) = eventually(lambda: db.execute(running, {"text": endless}).rows)
        if way == "rollback":
            tx.rollback()
            assert not tx.is_open and not statement.done()
        db.execute("TERMINATE TRANSACTION $id", {"id": id})
        assert isinstance(statement.exception(), memoradb.TransactionError)
    tx.rollback()
    assert db.execute(TOTAL).value() == 0 and db.execute(IDLE).value() == 0


@pytest.mark.parametrize("timeout_ms", [None, 3_600_000])
def test_dropped_transactions_are_rolled_back_without_a_collection(db, timeout_ms):
    gc.disable()
    try:
        for _ in range(20):  # more than a connection may have open
            db.begin(timeout_ms=timeout_ms).memory.recall("tea")
        eventually(lambda: db.execute(IDLE).value() == 0, seconds=20)
    finally:
        gc.enable()


def test_an_async_function_is_refused(db):
    async def work(tx):
        tx.execute("CREATE (:A {n: 1})")

    for given in (work, lambda tx: work(tx)):
        with pytest.raises(ArgumentError, match="async function"):
            db.transaction(given)


def test_a_function_may_return_a_coroutine_after_its_statements(db):
    def work(tx):
        tx.execute("CREATE (:A {n: 1})")
        return asyncio.sleep(0, "later")

    assert asyncio.run(db.transaction(work)) == "later" and db.execute(TOTAL).value() == 1


@pytest.mark.parametrize("is_stored", [True, False])
@pytest.mark.parametrize(
    ("first", "duplicate"),
    [
        ("CREATE (:User {name: 'Ada'})", "CREATE (:User {name: 'Ada'})"),
        ("CREATE (:User {name: 'Ada'}), (:User {name: 'Bo'})", "MATCH (u:User {name: 'Bo'}) SET u.name = 'Ada'"),
        ("CREATE (:User {name: 'Ada'}), (:Guest {name: 'Ada'})", "MATCH (g:Guest) SET g:User"),
        ("CREATE (:Seat {row: 1, number: 1})", "CREATE (:Seat {row: 1, number: 1})"),
        ("UNWIND [1, 2] AS i CREATE (:Seat {row: 1, number: i})", "MATCH (s:Seat {number: 2}) SET s.number = 1"),
    ],
)
def test_a_duplicate_key_fails_at_its_statement_only_on_request(db, first, duplicate, is_stored):
    if is_stored:
        db.execute(first)
    tx = db.begin()
    if not is_stored:
        tx.execute(first)
    tx.execute(duplicate)
    with pytest.raises(UniqueViolation):
        tx.commit()
    with db.transaction(check="statement") as tx:
        if not is_stored:
            tx.execute(first)
        with pytest.raises(UniqueViolation):
            tx.execute(duplicate)
        tx.execute("CREATE (:A {n: 1}), (:Seat {row: 2, number: 1}), (:Seat {row: 1}), (:Seat {row: 1})")
    assert db.execute(TOTAL).value() == 1


@pytest.mark.parametrize(
    ("before", "rival", "losing"),
    [
        ("RETURN 1", RAISE_ALL, RAISE_ALL),
        (TOTAL, RAISE_ALL, "CREATE (:B)"),
        ("CREATE (:B)", RAISE_ALL, TOTAL),
        ("RETURN 1", "CREATE (:User {name: 'Ada'})", "CREATE (:User {name: 'Ada'})"),
    ],
)
def test_a_transaction_that_is_certain_to_lose_fails_at_its_statement_and_never_commits(db, before, rival, losing):
    db.execute("CREATE (:A {n: 0})")
    tx = db.transaction(check="statement")
    tx.execute(before)
    in_another_thread(db.execute, rival)
    with pytest.raises(WriteConflict), tx, pytest.raises(WriteConflict) as raised:  # the block's end raises it again
        tx.execute(losing)
    assert raised.value.retryable and db.execute("MATCH (b:B) RETURN count(b)").value() == 0


def test_checks_at_each_statement_refuse_nothing_that_can_commit(db):
    db.execute("CREATE (:A {n: 0})")
    with db.transaction(check="statement") as tx:
        tx.execute(RAISE_ALL)
        in_another_thread(db.execute, "CREATE (:B)")
        tx.execute("CREATE (:Note)")
        tx.execute("MATCH (n:Note) SET n.text = 'given later'")
    with db.transaction(check="statement") as reader:
        in_another_thread(db.execute, RAISE_ALL)
        assert reader.execute(TOTAL).value() == 1


def test_threads_with_checks_at_each_statement_all_get_through(db):
    db.execute("CREATE (:A {n: 0})")

    def work(tx):
        tx.execute("MATCH (a:A) SET a.n = $n", {"n": tx.execute(TOTAL).value() + 1})

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda _: db.transaction(work, check="statement", attempts=50), range(16)))
    assert db.execute(TOTAL).value() == 16


def test_an_unknown_check_is_refused(db):
    with pytest.raises(ConfigurationError, match="no check 'early'"):
        db.begin(check="early")


def test_a_procedure_may_use_the_transaction_of_its_statement():
    with memoradb.open() as db:
        db.register_procedure("x.add", [], [], lambda: tx.execute("CREATE (:A {n: 1})") and None, mode="WRITE")
        with db.transaction() as tx:
            tx.execute("CALL x.add()")
        assert db.execute(TOTAL).value() == 1


@forking.pytestmark[0]
@forking.pytestmark[1]
@pytest.mark.parametrize("is_in_memory", [True, False])
def test_a_child_does_not_wait_for_a_thread_of_its_parent(tmp_path, is_in_memory):
    is_running, may_end = threading.Event(), threading.Event()

    def in_child():
        with pytest.raises(TransactionClosed, match="forked"):
            tx.execute("RETURN 1")
        tx.rollback()

    with memoradb.open(None if is_in_memory else tmp_path) as db, ThreadPoolExecutor(1) as pool:
        db.register_procedure("x.wait", [], [], lambda: is_running.set() or (may_end.wait() and None), mode="READ")
        with db.transaction() as tx:
            statement = pool.submit(tx.execute, "CREATE (:A {n: 1}) WITH 1 AS one CALL x.wait()")
            assert is_running.wait(60)
            with forking.forked(in_child):
                may_end.set()
            statement.result()
        assert db.execute(TOTAL).value() == 1
