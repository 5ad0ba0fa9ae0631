"""Ctrl-C at any point of a write leaves the database whole and writable."""

import signal
import threading
from functools import partial
from itertools import count

import pytest

import memoradb
from memoradb.sharing.holder import holder_of
from memoradb.sharing.open import hold
from memoradb.storage.opening.check import check
from tests.interrupts import interrupted
from tests.storage.killed import copy_as_if_killed
from tests.waiting import eventually

STUCK_SECONDS = 10
WRITE = "MATCH (t:Total) SET t.n = t.n + 1 CREATE (t)-[:COUNTS]->(:Item {n: t.n})"


def write_in_another_thread(db):
    outcome = []
    thread = threading.Thread(target=lambda: outcome.append(db.execute(WRITE)), daemon=True)
    thread.start()
    thread.join(STUCK_SECONDS)
    assert outcome, "the next write failed, or waits for ever"


def statement(db):
    db.execute(WRITE)


def point_statement(db):
    db.execute("CREATE (:Other {n: 1})")


def transaction(db):
    db.transaction(lambda tx: tx.execute(WRITE))


def batches(db):
    db.execute("UNWIND [1, 2] AS n CALL (n) { CREATE (:Other {n: n}) } IN TRANSACTIONS OF 1 ROWS")


def remember(db):
    db.memory.store(f"The parcel number {db.storage.position} has arrived.")


def procedure(db):
    db.execute("CALL test.write()")


def bulk_import(db):
    db.import_nodes("Other", {"n": [1, 2]})


def checkpoint(db):
    db.checkpoint()


STEPS = {point_statement: 1, statement: 5, transaction: 5, procedure: 5, bulk_import: 3}
STEPS |= {batches: 17, remember: 61, checkpoint: 199}


@pytest.mark.parametrize(("work", "step"), STEPS.items())
def test_a_signal_anywhere_leaves_the_database_whole(tmp_path, work, step):
    with memoradb.open(tmp_path / "db") as db:
        db.register_procedure("test.write", [], [], partial(point_statement, db))
        db.execute("CREATE INDEX FOR (i:Item) ON (i.n)")
        db.execute("CREATE (:Total {n: 0})")
        work(db)
        for point in count(0, step):
            write_in_another_thread(db)
            if not interrupted(partial(work, db), point):
                break
        assert point > 100
        assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
        total = db.execute("MATCH (t:Total) RETURN t.n").value()
        items = db.execute("MATCH (:Total)-->(i:Item) WHERE i.n > 0 RETURN i.n AS n ORDER BY n").column("n")
        assert items == list(range(1, total + 1))
        state = db.snapshot().state_hash()
        copy_as_if_killed(tmp_path / "db", tmp_path / "crashed")
    for name in ("db", "crashed"):
        assert not check(str(tmp_path / name)).problems
        with memoradb.open(tmp_path / name) as db:
            assert db.snapshot().state_hash() == state


@pytest.fixture
def killed(tmp_path):
    with memoradb.open(tmp_path / "live") as db:
        point_statement(db)
        db.checkpoint()
        point_statement(db)
        return copy_as_if_killed(tmp_path / "live", tmp_path / "killed")


@pytest.mark.parametrize("nodes", [0, 2], ids=["new", "killed"])
def test_a_signal_while_opening_releases_the_directory_and_loses_nothing(tmp_path, killed, nodes):
    opened, late = {}, set()

    def work(path):
        opened["db"] = memoradb.open(path)

    for point in count(0, 29):
        path = copy_as_if_killed(killed, tmp_path / str(point)) if nodes else tmp_path / str(point)
        was_interrupted = interrupted(partial(work, path), point)
        if opened:
            opened.pop("db").close()
        if holder_of(str(path)) is not None:
            late.add(point)
            eventually(lambda path=path: holder_of(str(path)) is None)
        with memoradb.open(path) as db:
            assert db.execute("MATCH (n) RETURN count(n)").value() == nodes
        if not was_interrupted:
            break
    assert point > 100
    assert late <= {point - 29}  # a handle that is lost while it is being returned is left to its finalizer


def test_a_signal_stops_recovery_at_once(killed):
    def interrupt(done, total):
        signal.raise_signal(signal.SIGINT)
        pytest.fail("the signal was held back")

    with pytest.raises(KeyboardInterrupt) as raised:
        hold(str(killed), progress=interrupt)
    assert raised.value.__context__ is None and holder_of(str(killed)) is None


def test_a_signal_while_closing_releases_the_directory_and_loses_nothing(tmp_path):
    for closed, point in enumerate(2**power for power in count(2)):
        db = memoradb.open(tmp_path)
        assert db.execute("MATCH (n) RETURN count(n)").value() == closed
        point_statement(db)
        was_interrupted = interrupted(db.close, point)
        db.close()
        assert not check(str(tmp_path)).problems and holder_of(str(tmp_path)) is None
        if not was_interrupted:
            break


def test_a_signal_stops_a_running_write_at_once():
    def interrupt():
        signal.raise_signal(signal.SIGINT)
        pytest.fail("the signal was held back")

    with memoradb.open() as db:
        db.register_procedure("test.interrupt", [], [], interrupt, mode="WRITE")
        with pytest.raises(KeyboardInterrupt):
            db.execute("CREATE (n:Item) WITH n CALL test.interrupt() RETURN n")
        assert db.execute("MATCH (n) RETURN count(n)").value() == 0


def test_a_signal_stops_the_wait_for_another_writer():
    with memoradb.open() as db:
        taken, done = threading.Event(), threading.Event()

        def hog():
            with db.storage.writer_lock:
                taken.set()
                while not db.storage.writer_lock.waiting and not done.wait(0.001):
                    pass
                signal.raise_signal(signal.SIGINT)
                done.wait(STUCK_SECONDS)

        thread = threading.Thread(target=hog)
        thread.start()
        taken.wait()
        with pytest.raises(KeyboardInterrupt):
            point_statement(db)
        done.set()
        thread.join()
        assert db.execute("MATCH (n) RETURN count(n)").value() == 0
