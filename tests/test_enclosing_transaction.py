"""Inside a transaction's block, ``db`` means that transaction, on every back end and as in ``sqlite3``."""

import asyncio
import os
import signal
import sqlite3
import threading
from contextlib import closing, contextmanager, nullcontext, suppress
from contextvars import Context, copy_context
from itertools import count

import pytest

import memoradb
from memoradb import ConfigurationError, DeadlineExceeded, TransactionError, WriteConflict
from memoradb.core.clock import ManualClock
from memoradb.core.origin import Origin
from tests.backends import MODES, in_another_thread, reaching


@pytest.fixture(params=["memory", *MODES], scope="module")
def shared(request, tmp_path_factory):
    if request.param == "memory":
        with memoradb.open(None) as db:
            yield db
        return
    with reaching(request.param, tmp_path_factory.mktemp("blocks")) as reach, reach() as db:
        yield db


@pytest.fixture
def db(shared):
    shared.execute("MATCH (n) DETACH DELETE n")
    return shared


class Ours:
    """A set of numbers. All its calls go through the connection, and none through a transaction."""

    def __init__(self, db):
        self.db, self.block = db, db.transaction

    def add(self, number):
        self.db.execute("CREATE (:N {number: $number})", {"number": number})

    def read(self):
        return self.db.execute("MATCH (n:N) RETURN n.number AS number ORDER BY number").column("number")

    def retried(self, work):
        self.db.transaction(lambda _: work())


class Sqlite:
    def __init__(self, connection):
        self.connection, self.names = connection, count()
        connection.execute("CREATE TABLE n (number)")

    def add(self, number):
        self.connection.execute("INSERT INTO n VALUES (?)", [number])

    def read(self):
        return [number for (number,) in self.connection.execute("SELECT number FROM n ORDER BY number")]

    @contextmanager
    def block(self):
        self.connection.execute(f"SAVEPOINT s{(name := next(self.names))}")
        try:
            yield
        except BaseException:
            self.connection.execute(f"ROLLBACK TO s{name}")
            raise
        finally:
            self.connection.execute(f"RELEASE s{name}")

    def retried(self, work):
        while True:
            with suppress(WriteConflict), self.block():
                return work()


def commits(store):
    with store.block():
        store.add(1)
        yield store.read()


def raises(store):
    store.add(1)
    with suppress(ValueError), store.block():
        store.add(2)
        yield store.read()
        raise ValueError


def retries(store):
    seen = []

    def work():
        store.add(len(seen))
        seen.append(store.read())
        if len(seen) < 3:
            raise WriteConflict("Another transaction came first.")

    store.retried(work)
    yield seen


def nests(store):
    with store.block():
        store.add(1)
        for number, fails in ((2, True), (3, False), (4, True)):
            with suppress(ValueError), store.block():
                store.add(number)
                with store.block():
                    store.add(10 * number)
                yield store.read()
                if fails:
                    raise ValueError
            yield store.read()


def fails_around_a_nested_block(store):
    with suppress(ValueError), store.block():
        with store.block():
            store.add(1)
        store.retried(lambda: store.add(2))
        yield store.read()
        raise ValueError


def uses_a_generator(store):
    def batch():
        with store.block():
            store.add(1)
            yield

    for is_exhausted in (False, True):
        next(running := batch())
        store.add(2)
        yield store.read()
        list(running) if is_exhausted else running.close()
        yield store.read()


@pytest.mark.parametrize("program", [commits, raises, retries, nests, fails_around_a_nested_block, uses_a_generator])
def test_a_program_with_one_thread_does_what_it_does_in_sqlite(db, program):
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        judge = Sqlite(connection)
        expected = [*program(judge), judge.read()]
    assert [*program(Ours(db)), Ours(db).read()] == expected


def with_a_block(db):
    with db.transaction() as inner:
        inner.execute("CREATE (:Audit)")


def with_begin(db):
    with db.begin() as inner:
        inner.execute("CREATE (:Audit)")


WRITES = {
    "statement": lambda db: db.execute("CREATE (:Audit)"),
    "memory": lambda db: db.memory.store("Ada likes tea."),
    "restricted": lambda db: db.restricted("ada").execute("CREATE (:Audit)"),
    "restricted memory": lambda db: db.restricted("ada").memory.store("Ada likes tea."),
    "restricted block": lambda db: with_a_block(db.restricted("ada")),
    "nested block": with_a_block,
    "nested begin": with_begin,
    "nested function": lambda db: db.transaction(lambda inner: inner.execute("CREATE (:Audit)")),
}
each_write = pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)


def size(db):
    return db.execute("MATCH (n) RETURN count(n)").value()


@each_write
@pytest.mark.parametrize("keeps", [False, True])
def test_a_write_commits_or_rolls_back_with_its_block(db, write, keeps):
    with db.transaction() as tx:
        write(db)
        assert size(db) == size(tx) > 0 == in_another_thread(size, db)
        if not keeps:
            tx.rollback()
    assert (size(db) > 0) == keeps


@each_write
@pytest.mark.parametrize("is_nested", [False, True])
@pytest.mark.parametrize("end", ["commit", "rollback", "rollback in another thread"])
def test_a_block_whose_transaction_has_ended_reads_and_cannot_write(db, write, is_nested, end):
    with db.transaction() if is_nested else nullcontext(), db.transaction() as tx:
        db.execute("CREATE ()")
        if end == "rollback in another thread":
            in_another_thread(tx.rollback)
        else:
            getattr(tx, end)()
        for refused in (lambda: write(db), db.transaction):
            with pytest.raises(memoradb.TransactionClosed, match="already committed or rolled back"):
                refused()
        assert size(db) == (end == "commit")
    assert size(db) == (end == "commit")
    write(db)


@each_write
@pytest.mark.parametrize("way", ["outside", "a second thread", "a second task", "a bare begin"])
def test_an_unrelated_write_never_joins(db, write, way):
    async def hold(has_begun, is_written):
        with db.transaction() as tx:
            has_begun.set()
            await is_written.wait()
            tx.rollback()

    async def two_tasks():
        has_begun, is_written = asyncio.Event(), asyncio.Event()
        holder = asyncio.create_task(hold(has_begun, is_written))
        await has_begun.wait()
        write(db)
        is_written.set()
        await holder

    if way == "a second task":
        asyncio.run(two_tasks())
    elif way == "a bare begin":
        tx = db.begin()
        write(db)
        tx.rollback()
    else:
        with db.transaction() as tx:
            if way == "outside":
                with db.outside_transaction():
                    write(db)
            else:
                in_another_thread(Context().run, write, db)
            assert size(db) == 0
            tx.rollback()
    assert size(db) > 0


@each_write
@pytest.mark.parametrize("way", [asyncio.to_thread, "task"])
def test_a_task_or_thread_that_inherits_a_block_reads_beside_it_and_cannot_write(db, write, way):
    def child():
        assert size(db) == 0 and not db.memory.recall("tea")
        with pytest.raises(TransactionError, match="started inside a transaction's block"):
            write(db)
        with pytest.raises(memoradb.MemoraDBError, match="may only read"):  # the caller's own limit is the cause
            db.execute("CREATE ()", read_only=True)

    async def as_a_task():
        child()

    async def parent():
        with db.transaction():
            db.execute("CREATE (:Own)")
            await (asyncio.create_task(as_a_task()) if way == "task" else way(child))
            return copy_context()

    context = asyncio.run(parent())
    assert size(db) == 1
    context.run(write, db)  # the block is over
    assert size(db) > 1


def test_what_cannot_join_is_refused(db, tmp_path):
    with db.transaction():
        for call in (lambda: db.import_nodes("N", {"id": [1]}, key="id"), lambda: db.export_csv(tmp_path / "out")):
            with pytest.raises(TransactionError, match="cannot be part of the transaction"):
                call()
        with pytest.raises(memoradb.MemoraDBError, match="IN TRANSACTIONS"):
            db.execute("UNWIND [1] AS i CALL (i) { CREATE () } IN TRANSACTIONS")
        with pytest.raises(ConfigurationError, match="only if the outer one has"):
            db.transaction(check="statement")
        with db.outside_transaction():
            db.import_nodes("N", {"id": [1]}, key="id")
    with db.transaction(isolation="snapshot"), pytest.raises(ConfigurationError, match="cannot be nested"):
        db.transaction()
    assert size(db) == 1


def test_a_real_conflict_repeats_the_outermost_function_with_all_that_joined(db):
    attempts = []

    def inner(_):
        attempts.append(db.execute("MATCH (a:Account) SET a.balance = a.balance - 10"))
        db.execute("CREATE (:Audit)")

    def work(_):
        db.execute("MATCH (a:Account) RETURN a.balance")
        db.transaction(inner)
        if len(attempts) == 1:
            in_another_thread(db.execute, "MATCH (a:Account) SET a.balance = a.balance - 1")

    db.execute("CREATE (:Account {balance: 100})")
    db.transaction(work)
    assert (len(attempts), size(db), db.execute("MATCH (a:Account) RETURN a.balance").value()) == (2, 2, 89)


def test_each_handle_keeps_its_own_spaces(db):
    def spaces(handle):
        return sorted(handle.execute("MATCH (n) RETURN coalesce(n.space, '') AS space").column("space"))

    ada, bo = db.restricted("ada"), db.restricted("bo")
    for opener in (db, ada):
        with opener.transaction() as tx:
            for handle in (ada, bo, db):
                handle.execute("CREATE ()")
            assert (spaces(ada), spaces(bo), spaces(db)) == (["ada"], ["bo"], ["", "ada", "bo"])
            assert spaces(tx) == spaces(opener)
            for handle in (ada, tx if opener is ada else bo):
                with pytest.raises(memoradb.MemoraDBError, match="space 'cy'"):
                    handle.execute("CREATE ({space: 'cy'})")
        assert spaces(db) == ["", "ada", "bo"]
        db.execute("MATCH (n) DELETE n")


def test_a_nested_block_adds_its_origin(db):
    with db.transaction(origin=Origin(reason="outer")), db.transaction(origin=Origin(tool="inner", reason="inner")):
        position = db.bookmark
        db.execute("CREATE ()")
    (commit,) = db.changes(position)
    assert (commit.tool, commit.reason) == ("inner", "outer")


def test_a_block_that_a_framework_leaves_in_another_thread_is_over(db):
    tx = db.transaction()
    tx.__enter__()
    in_another_thread(tx.__exit__, None)
    db.execute("CREATE ()")
    assert in_another_thread(size, db) == 1


def test_a_nested_block_has_its_own_time_limit():
    with memoradb.open(None, clock=(clock := ManualClock())) as db:
        with db.transaction():
            db.execute("CREATE (:Outer)")
            with db.transaction(timeout_ms=10) as inner:
                db.execute("CREATE (:Inner)")
                clock.advance(11_000_000)
                for step in (lambda: size(db), inner.commit):
                    with pytest.raises(DeadlineExceeded):
                        step()
        assert size(db) == 1


def test_savepoints_have_names_and_need_a_transaction():
    with memoradb.open(None) as db:
        with pytest.raises(memoradb.ArgumentError, match="is in none"):
            db.execute("CALL tx.savepoint('a')")
        with db.transaction():
            for name in "abca":
                db.execute("CREATE () WITH 1 AS one CALL tx.savepoint($name)", {"name": name})
            db.execute("CREATE ()")
            db.execute("CALL tx.rollbackTo('a')")
            with pytest.raises(memoradb.ArgumentError, match="no savepoint 'b'"):
                db.execute("CALL tx.rollbackTo('b')")
        assert size(db) == 4


@pytest.mark.parametrize("mode", ["held", "joined"])
def test_another_handle_of_the_directory_joins_without_gaining_its_files(tmp_path, mode):
    (tmp_path / "people.csv").write_text("Ada\n")
    load = "LOAD CSV FROM 'file:///people.csv' AS row RETURN row"
    with (
        reaching(mode, tmp_path) as reach,
        reach(import_directory=tmp_path) as db,
        reach(import_directory=tmp_path) as same,
        reach() as lesser,
    ):
        with db.transaction() as tx:
            same.execute("CREATE (:Audit)")
            assert same.execute(load).rows == [(["Ada"],)]
            with pytest.raises(memoradb.MemoraDBError, match="import"):
                lesser.execute(load)
            tx.rollback()
        assert size(db) == 0


def test_a_nested_block_of_a_handle_that_was_closed_leaves_nothing_in_the_outer_one(tmp_path):
    with memoradb.open(tmp_path) as db, memoradb.open(tmp_path) as other:
        with db.transaction():
            db.execute("CREATE (:Outer)")
            nested = other.transaction()
            nested.execute("CREATE (:Inner)")
            with pytest.raises(memoradb.DatabaseClosed), nested:
                other.close()
        assert size(db) == 1


def test_another_database_does_not_join():
    with memoradb.open(None) as db, memoradb.open(None) as other:
        with db.transaction() as tx:
            other.execute("CREATE ()")
            tx.rollback()
        assert size(other) == 1


@pytest.mark.parametrize("mode", ["WRITE", "DEFAULT"])
@pytest.mark.parametrize("caller", ["the block", "a bare transaction"])
def test_the_statements_of_a_procedure_belong_to_its_statement(mode, caller):
    def audit():
        db.execute("CREATE (:Audit)")
        with_a_block(db)

    with memoradb.open(None) as db:
        db.register_procedure("x.audit", [], [], audit, mode=mode)
        bare = db.begin()
        with db.transaction() as tx:
            (db if caller == "the block" else bare).execute("CALL x.audit()")
            assert (size(tx), size(bare)) == ((2, 0) if caller == "the block" else (0, 2))
            tx.rollback()
        bare.rollback()
        assert size(db) == 0


@pytest.mark.skipif(not hasattr(signal, "SIGUSR1"), reason="needs SIGUSR1")
def test_a_handler_that_interrupts_a_statement_does_not_join(db, monkeypatch):
    if threading.current_thread() is not threading.main_thread():
        pytest.skip("handlers run in the main thread")
    before = signal.signal(signal.SIGUSR1, lambda *_: db.execute("CREATE (:Handler)"))
    try:
        with db.transaction() as tx:
            execute = tx._backend.execute

            def interrupted(*request):
                monkeypatch.undo()
                os.kill(os.getpid(), signal.SIGUSR1)
                return execute(*request)

            monkeypatch.setattr(tx._backend, "execute", interrupted)
            db.execute("CREATE (:Own)")
            tx.rollback()
    finally:
        signal.signal(signal.SIGUSR1, before)
    assert db.execute("MATCH (n) RETURN labels(n)").rows == [(["Handler"],)]
