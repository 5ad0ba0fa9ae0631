"""A write through the database inside one's own transaction is named, and a conflict that it causes is not retried."""

import asyncio
import warnings
from contextlib import contextmanager
from contextvars import copy_context

import pytest

import memoradb
from memoradb import TransactionWarning, WriteConflict
from tests.backends import MODES, in_another_thread, reaching

pytestmark = pytest.mark.filterwarnings("error::memoradb.TransactionWarning")

FEE = "MATCH (a:Account) SET a.balance = a.balance - 1"
WITHDRAWAL = "MATCH (a:Account) SET a.balance = a.balance - 10"
BALANCE = "MATCH (a:Account) RETURN a.balance"


@pytest.fixture(params=MODES, scope="module")
def shared(request, tmp_path_factory):
    with reaching(request.param, tmp_path_factory.mktemp("blocks")) as reach, reach() as db:
        yield db


@pytest.fixture
def db(shared):
    shared.execute("MATCH (n) DETACH DELETE n")
    shared.execute("CREATE (:Account {balance: 100})")
    return shared


@contextmanager
def recorded():
    with warnings.catch_warnings(record=True) as seen:
        warnings.simplefilter("always", TransactionWarning)
        yield seen


def in_a_nested_block(db):
    with db.transaction() as inner:
        inner.execute("CREATE (:Audit)")


WRITES = {
    "statement": lambda db: db.execute("CREATE (:Audit)"),
    "batches": lambda db: db.execute("UNWIND [1, 2] AS i CALL (i) { CREATE (:Audit) } IN TRANSACTIONS OF 1 ROW"),
    "memory": lambda db: db.memory.store("Ada likes tea."),
    "restricted": lambda db: db.restricted("ada").execute("CREATE (:Audit)"),
    "import": lambda db: db.import_nodes("Audit", {"number": [1, 2]}, key="number"),
    "nested block": in_a_nested_block,
    "nested function": lambda db: db.transaction(lambda inner: inner.execute("CREATE (:Audit)")),
}


@pytest.mark.parametrize("name", WRITES)
def test_a_write_commits_as_released_and_warns_once_at_the_programs_line(db, name):
    with recorded() as seen, db.transaction() as tx:
        WRITES[name](db)
        tx.rollback()
    assert [(warning.category, warning.filename) for warning in seen] == [(TransactionWarning, __file__)]
    assert "tx.execute" in str(seen[0].message) and db.execute("MATCH (n) RETURN count(n)").value() > 1


@pytest.mark.parametrize("name", WRITES)
@pytest.mark.parametrize("way", ["deliberate", "another thread", "another task", "after the block", "without a block"])
def test_other_writes_are_silent(db, name, way):
    write = WRITES[name]

    async def write_in_a_task():
        write(db)

    async def with_a_task():
        with db.transaction():
            await asyncio.create_task(write_in_a_task())

    if way == "another task":
        asyncio.run(with_a_task())
    elif way == "without a block":
        tx = db.begin()
        write(db)
        tx.rollback()
    else:
        with db.transaction():
            if way == "deliberate":
                with db.outside_transaction():
                    write(db)
            elif way == "another thread":
                in_another_thread(copy_context().run, write, db)  # as `asyncio.to_thread` does
        if way == "after the block":
            write(db)


def test_reads_and_other_databases_are_silent(db):
    with memoradb.open() as other, db.transaction() as tx:
        tx.execute(FEE)
        assert db.execute(BALANCE).value() == 100 and not db.memory.recall("tea")
        db.transaction(lambda reader: reader.execute(BALANCE))
        other.execute("CREATE (:Audit)")


def test_a_block_that_a_framework_leaves_in_another_thread_is_over(db):
    tx = db.transaction()
    tx.__enter__()
    in_another_thread(tx.__exit__, None)
    db.execute(FEE)


def test_another_handle_of_the_directory_is_the_same_database(tmp_path):
    with memoradb.open(tmp_path) as db, db.transaction(), memoradb.open(tmp_path) as other, recorded() as seen:
        other.execute("CREATE (:Audit)")
    assert len(seen) == 1


@pytest.mark.parametrize("mode", ["WRITE", "DEFAULT"])
def test_the_statements_of_a_procedure_belong_to_its_statement(mode):
    def audit():
        db.execute("CREATE (:Audit)")
        in_a_nested_block(db)

    with memoradb.open() as db:
        db.register_procedure("x.audit", [], [], audit, mode=mode)
        with db.transaction() as tx:
            tx.execute("CALL x.audit()")
            tx.rollback()
        assert db.execute("MATCH (a:Audit) RETURN count(a)").value() == 0


@pytest.mark.parametrize("check", ["commit", "statement"])
@pytest.mark.parametrize("order", ["fee first", "fee last", "fee nested"])
def test_a_function_that_conflicts_with_itself_twice_is_stopped_also_beside_other_writers(db, order, check):
    def work(tx):
        tx.execute(BALANCE)
        if order == "fee first":
            db.execute(FEE)
        in_another_thread(db.execute, "CREATE (:Unrelated)")
        tx.execute(WITHDRAWAL)
        if order == "fee last":
            db.execute(FEE)
        elif order == "fee nested":
            db.transaction(lambda inner: inner.execute(FEE))

    with recorded(), pytest.raises(WriteConflict, match="conflicted with itself") as raised:
        db.transaction(work, check=check)
    assert not raised.value.retryable and db.execute(BALANCE).value() == 98


def test_a_function_that_adds_to_what_it_has_scanned_is_stopped(db):
    def work(tx):
        tx.execute("MATCH (a:Audit) WITH count(a) AS n CREATE (:Count {n: n})")
        db.execute("CREATE (:Audit)")

    with recorded(), pytest.raises(WriteConflict, match="conflicted with itself"):
        db.transaction(work)
    assert db.execute("MATCH (a:Audit) RETURN count(a)").value() == 2


def test_a_function_that_conflicts_with_itself_once_still_succeeds(db):
    attempts = []

    def work(tx):
        attempts.append(tx.execute(WITHDRAWAL))
        if len(attempts) == 1:
            db.execute(FEE)

    with recorded():
        db.transaction(work)
    assert len(attempts) == 2 and db.execute(BALANCE).value() == 89


def test_an_unrelated_write_is_not_blamed_for_the_conflicts_of_rivals(db):
    attempts = []

    def work(tx):
        attempts.append(tx.execute(BALANCE))
        tx.execute("CREATE (:Report)")
        with db.outside_transaction():
            db.execute("CREATE (:Audit)")
        if len(attempts) < 4:
            in_another_thread(db.execute, FEE)

    db.transaction(work)
    assert len(attempts) == 4
