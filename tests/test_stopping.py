"""``db.interrupt()`` and a rollback stop a running statement, however the database is reached."""

import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import pytest

import memoradb
from memoradb import Cancelled, OutcomeUnknown, TransactionClosed
from tests.backends import MODES
from tests.server.served import serve
from tests.sharing.elsewhere import AnotherProcess
from tests.waiting import eventually

ENDLESS = "UNWIND range(1, 1000000) AS i UNWIND range(1, 1000000) AS j WITH sum((i + j) % 7) AS n"
READ = f"{ENDLESS} RETURN n"
WRITE = f"CREATE (:Lost) WITH 1 AS one {ENDLESS} CREATE (:Lost {{n: n}})"
LIMIT_MS = 60_000
"""Ends a statement that a failing test has left running."""


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    with serve(path=str(tmp_path_factory.mktemp("store"))) as served:
        yield served


@pytest.fixture(params=[*MODES, "wire to several", "http to several"])
def mode(request):
    return request.param


@pytest.fixture
def reach(mode, served):
    """Return a function that gives another handle or client of the served database."""

    def reach():
        if mode in ("held", "joined"):
            opener = memoradb if mode == "held" else AnotherProcess()
            return stack.enter_context(opener.open(served.database.path))
        url = getattr(served, f"{mode[:4]}_url")
        return stack.enter_context(memoradb.connect([url, url] if mode.endswith("several") else url))

    with ExitStack() as stack:
        yield reach


@pytest.fixture
def running(served):
    """Return a block in which another thread runs an endless statement. The block must stop it."""

    @contextmanager
    def running(runner, text, **options):
        before = set(statements_of(served))
        with ThreadPoolExecutor(1) as thread:
            outcome = thread.submit(runner.execute, text, timeout_ms=LIMIT_MS, **options)
            (statement,) = eventually(lambda: set(statements_of(served)) - before)
            yield outcome
        eventually(lambda: statement not in statements_of(served), seconds=LIMIT_MS / 2e3)

    return running


def statements_of(served):
    return [one for one in served.database.query_engine.activity.statements.copy() if ENDLESS in one.text]


def count(db, label):
    return db.execute(f"MATCH (n:{label}) RETURN count(n)").value()


def test_an_interrupt_stops_reads_and_writes_and_spares_later_statements(reach, running, mode):
    db = reach()
    db.interrupt()
    with running(db, READ, read_only=True) as read, running(db, WRITE) as write:
        db.interrupt()
    assert type(read.exception()) is Cancelled
    assert type(write.exception()) is (OutcomeUnknown if "http" in mode else Cancelled)
    assert count(db, "Lost") == 0


def test_an_interrupt_stops_only_its_own_object_and_the_views_of_that(reach, running):
    db, other = reach(), reach()
    view = db.restricted("ada")
    with running(db.restricted("bo"), READ, read_only=True) as spared:
        with running(view, READ, read_only=True) as stopped:
            other.interrupt()
            view.interrupt()
        assert type(stopped.exception()) is Cancelled
        assert not spared.done()
        db.interrupt()
    assert type(spared.exception()) is Cancelled


def test_an_interrupted_statement_leaves_its_transaction_as_it_was(reach, running, mode):
    db = reach()
    tx = db.begin()
    tx.execute("CREATE (:Earlier)")
    with running(tx, WRITE) as write:
        db.interrupt()
    assert type(write.exception()) is Cancelled
    if "http" in mode:
        assert not tx.is_open
    else:
        assert (count(tx, "Earlier"), count(tx, "Lost")) == (1, 0)
    tx.rollback()


def test_a_rollback_stops_the_statement_of_its_transaction(reach, running, served):
    db = reach()
    tx = db.begin()
    with running(tx, WRITE) as write:
        tx.rollback()
    assert type(write.exception()) is TransactionClosed
    assert count(db, "Lost") == 0
    assert not served.database.storage.transactions.list_open()


@pytest.mark.skipif(not hasattr(signal, "pthread_kill"), reason="Windows cannot signal a thread")
def test_a_signal_handler_can_interrupt_the_statement_of_its_own_thread(reach, served):
    def send():
        eventually(lambda: statements_of(served))
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)

    db = reach()
    previous = signal.signal(signal.SIGUSR1, lambda *_: db.interrupt())
    try:
        with ThreadPoolExecutor(1) as thread:
            thread.submit(send)
            with pytest.raises(Cancelled):
                db.execute(READ, timeout_ms=LIMIT_MS, read_only=True)
    finally:
        signal.signal(signal.SIGUSR1, previous)
    eventually(lambda: not statements_of(served))
    assert db.execute("RETURN 1").value() == 1


def test_an_interrupt_ends_a_wait_for_a_connection(served):
    with memoradb.connect(served.wire_url, connections_max=1) as db, db.transaction(), ThreadPoolExecutor(1) as thread:
        waiting = thread.submit(db.execute, "CREATE (:Lost)")
        eventually(lambda: db.backend.pool.queue.waiters)
        db.interrupt()
        assert type(waiting.exception()) is Cancelled


def test_closing_waits_for_a_write_until_that_is_interrupted(tmp_path):
    db = memoradb.open(tmp_path)
    storage, activity = db.storage, db.query_engine.activity
    with ThreadPoolExecutor(2) as threads:
        write = threads.submit(db.execute, WRITE, timeout_ms=LIMIT_MS)
        eventually(lambda: activity.statements and storage.writer_lock.present())
        closing = threads.submit(db.close)
        eventually(lambda: storage.writer_lock.waiting)
        assert not write.done()
        db.interrupt()
        closing.result()
    assert type(write.exception()) is Cancelled
    db.interrupt()
    with memoradb.open(tmp_path) as db:
        assert count(db, "Lost") == 0
