"""Ctrl-C at any point of a write leaves the database whole and writable.

CPython runs a signal's handler when a function starts and after a C function returns. A sweep sends one signal at each
of these points in turn, or at every few.
"""

import shutil
import signal
import sys
import threading
from functools import partial
from itertools import count

import pytest

import memoradb
from memoradb.storage.opening.check import check

STUCK_SECONDS = 10
WRITE = "MATCH (t:Total) SET t.n = t.n + 1 CREATE (t)-[:COUNTS]->(:Item {n: t.n})"


def interrupted(work, point):
    """Run ``work`` with a signal at its ``point``-th opportunity. Return False if it has fewer."""
    passed, ignored, hook = count(), [], sys.unraisablehook

    def watch(frame, event, _):
        if event in ("call", "c_return") and next(passed) == point:
            signal.raise_signal(signal.SIGINT)

    sys.unraisablehook = lambda raised: ignored.append(raised.exc_type)  # Python ignores what a destructor raises
    try:
        sys.setprofile(watch)
        try:
            work()
        finally:
            sys.setprofile(None)
    except KeyboardInterrupt:
        return True
    finally:
        sys.unraisablehook = hook
    assert ignored == [KeyboardInterrupt] * (next(passed) > point), "the signal was lost"
    return bool(ignored)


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


def checkpoint(db):
    db.checkpoint()


@pytest.mark.parametrize(
    ("work", "step"),
    [(point_statement, 1), (statement, 5), (transaction, 5), (batches, 17), (remember, 61), (checkpoint, 199)],
)
def test_a_signal_anywhere_leaves_the_database_whole(tmp_path, work, step):
    with memoradb.open(tmp_path / "db") as db:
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
        shutil.copytree(tmp_path / "db", tmp_path / "crashed")
    for name in ("db", "crashed"):
        assert not check(str(tmp_path / name)).problems
        with memoradb.open(tmp_path / name) as db:
            assert db.snapshot().state_hash() == state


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
