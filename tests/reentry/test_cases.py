"""What the sweep cannot show: real collections and alarms, background jobs, and faults that need a certain state."""

import gc
import os
import signal
import sys
import threading
from itertools import count

import pytest

import memoradb
from memoradb.core.concurrency import builds, forks, locks, sections
from memoradb.core.ram.cache import Cache, LruPolicy
from memoradb.sharing.holder import holder_of
from memoradb.storage.background.job import Policy
from memoradb.storage.opening.check import check
from tests.backends import reaching
from tests.interrupts import interrupted
from tests.sharing.forking import forked
from tests.storage.store.builds import Gate
from tests.waiting import PATIENCE_SECONDS, eventually

NEEDS_POSIX = pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork and POSIX signals")
ENDLESS = "UNWIND range(1, 1000000) AS a UNWIND range(1, 1000000) AS b WITH a, b WHERE a + b < 0"


@pytest.fixture
def set_handler():
    """Yield a function that sets the handler of SIGUSR1."""
    before = signal.getsignal(signal.SIGUSR1)
    yield lambda handler: signal.signal(signal.SIGUSR1, handler)
    signal.signal(signal.SIGUSR1, before)


def signal_when(condition):
    """Start a thread that sends SIGUSR1 to the calling one as soon as a condition holds."""
    caller = threading.get_ident()

    def send():
        eventually(condition)
        signal.pthread_kill(caller, signal.SIGUSR1)

    thread = threading.Thread(target=send)
    thread.start()
    return thread


def count_of(db, label):
    return db.execute(f"MATCH (n:{label}) RETURN count(n)").value()


# --- finalizers


def test_a_finalizer_s_write_is_stored_or_refused(tmp_path):
    stored, refusals = [], []

    class Task:
        def __init__(self, n):
            self.n = n
            self.cycle = [self, *([] for _ in range(n))]

        def __del__(self):
            try:
                db.execute("CREATE (:Done {n: $n})", {"n": self.n})
            except memoradb.TransactionError as error:
                refusals.append(error.detail)
            else:
                stored.append(self.n)

    with memoradb.open(tmp_path) as db:
        for n in range(300):
            db.execute("CREATE (:Started {n: $n})", {"n": Task(n).n})
        gc.collect()
        assert count_of(db, "Started") == len(stored) + len(refusals) == 300
        assert sorted(db.execute("MATCH (d:Done) RETURN d.n").column("d.n")) == sorted(stored)
    assert set(refusals) <= {"ReentrantCall"}
    assert not check(str(tmp_path)).problems


def test_on_a_job_s_thread_a_statement_is_refused_and_closing_follows(tmp_path):
    errors = []

    def step():
        try:
            db.execute("CREATE (:Done)")
        except memoradb.TransactionError as error:
            errors.append(error)
        db.close()

    db = memoradb.open(tmp_path)
    db.storage.supervisor.add(Policy("reclaim"), step).start(0.0)
    eventually(lambda: holder_of(str(tmp_path)) is None)
    assert "critical section" in errors[0].message and "finalizer" in errors[0].hint


def test_close_and_rollback_take_effect_when_the_section_ends(tmp_path):
    db = memoradb.open(tmp_path)
    tx = db.begin()
    with sections.CRITICAL:
        tx.rollback()
    with pytest.raises(memoradb.TransactionClosed):
        tx.execute("RETURN 1")
    with sections.CRITICAL:
        db.close()
        assert holder_of(str(tmp_path)) is not None
    assert holder_of(str(tmp_path)) is None


def test_no_section_spans_the_program_s_own_code():
    depths = []

    def note():
        depths.append(sections.local.state.depth)

    with memoradb.open() as db:
        db.register_procedure("test.note", [], [], note, mode="WRITE")
        db.register_procedure("test.once", [], [], note, mode="WRITE", repeatable=False)
        for call in ("CALL test.note()", "CALL test.once()"):
            db.execute(f"CREATE (n) WITH n {call}")
            db.execute(f"UNWIND [1] AS n CALL (n) {{ {call} }} IN TRANSACTIONS")
            with db.transaction() as tx:
                tx.execute(f"CREATE (n) WITH n {call}")
                note()
        db.transaction(lambda tx: note())
    assert depths == [0] * 9


def test_an_old_handle_that_is_closed_during_an_opening_leaves_the_new_one_open(tmp_path):
    def close_at_the_point(frame, event, _):
        if frame.f_code.co_filename.endswith("handles.py") and next(passed) == point:
            old.close()

    for point in count():
        old = memoradb.open(tmp_path)
        passed = count()
        sys.setprofile(close_at_the_point)
        try:
            new = memoradb.open(tmp_path)
        finally:
            sys.setprofile(None)
        with old, new:
            assert new.execute("RETURN 1").value() == 1
        if next(passed) <= point:
            break
    assert point > 10


# --- signal handlers


@NEEDS_POSIX
def test_a_handler_closes_while_a_job_waits_for_the_interrupted_write(tmp_path, set_handler):
    def reclaimer_waits():
        if db.query_engine.activity.statements:
            db.storage.reclaimer.job.start(0.0)
        return lock.waiting

    def stop(*_):
        db.close()
        sys.exit()

    db = memoradb.open(tmp_path)
    db.execute("UNWIND range(1, 5000) AS i CREATE (:Old {i: i})")
    db.execute("MATCH (n:Old) WHERE n.i > 10 DELETE n")
    lock = db.storage.writer_lock
    set_handler(stop)
    sender = signal_when(reclaimer_waits)
    with pytest.raises(SystemExit):
        db.execute(f"{ENDLESS} CREATE (:Never)", timeout_ms=3_600_000)
    sender.join()
    assert not check(str(tmp_path)).problems
    with memoradb.open(tmp_path) as db:
        assert count_of(db, "Old") == 10


@NEEDS_POSIX
@pytest.mark.parametrize("mode", ["joined", "wire", "http"])
def test_a_handler_s_timeout_is_not_taken_for_the_socket_s(mode, tmp_path, set_handler):
    caller = threading.get_ident()

    def is_receiving():
        return sys._current_frames()[caller].f_code.co_name in ("_receive", "readinto", "_patiently")

    def ring(*_):
        raise TimeoutError("the program's alarm")

    with reaching(mode, tmp_path) as reach, reach() as db:
        db.execute("RETURN 1")
        set_handler(ring)
        sender = signal_when(is_receiving)
        with pytest.raises(TimeoutError, match="the program's alarm"):
            db.execute(f"{ENDLESS} RETURN count(*)", timeout_ms=20_000)
        sender.join()
        assert db.execute("RETURN 1").value() == 1


def test_ctrl_c_anywhere_in_a_shared_build_leaves_it_to_the_next_reader():
    def build():
        pass

    for point in count():
        was_interrupted = interrupted(lambda: builds.await_build(build), point)
        eventually(lambda: build not in builds._running)
        if not was_interrupted:
            break


def test_ctrl_c_anywhere_in_a_change_of_a_cache_leaves_it_usable():
    for point in count():
        cache = Cache(LruPolicy(2))
        cache.put("a", 1, 1)
        cache.put("b", 2, 1)
        was_interrupted = interrupted(lambda cache=cache: cache.put("a", 3, 2), point)
        for key in "cde":
            cache.put(key, 4, 1)
        assert cache.keys() == ["d", "e"]
        if not was_interrupted:
            break


def test_ctrl_c_anywhere_in_the_release_of_snapshots_leaves_the_writer_lock_free():
    with memoradb.open() as db:
        lock = db.storage.writer_lock
        for point in count():
            was_interrupted = interrupted(db.storage.reclaimer.release_dropped_snapshots, point)
            assert not lock.is_mine()
            if not was_interrupted:
                break


# --- other threads and processes


def test_a_merge_that_ends_before_a_commit_is_published_reaches_the_readers(tmp_path):
    with memoradb.open(tmp_path) as db:
        db.execute("UNWIND range(1, 20) AS i CREATE (:A)-[:R]->(:B)")
        engine = db.storage
        with engine.begin(exclusive=True) as transaction:
            transaction.view.create_nodes(1, ["A"], {})
            committed = transaction.commit(wait=False)
        assert engine.snapshot().position < committed.position
        engine.maintenance.settle()
        engine.pipeline.await_commit(engine.store, committed.position)
        assert engine.snapshot().position == committed.position
        assert [state.delta.count for state in engine.snapshot()._adjacency.values()] == [0]


@NEEDS_POSIX
@pytest.mark.filterwarnings("ignore:.*multi-threaded:DeprecationWarning")
def test_no_thread_takes_a_lock_between_the_wait_for_holders_and_the_fork(monkeypatch):
    lock = locks.SectionLock()
    has_tried = threading.Event()
    has_forked = threading.Event()

    def hold():
        with lock:
            has_tried.set()
            has_forked.wait()

    def note_try(thread, is_barred=locks._is_barred):
        if found := is_barred(thread):
            has_tried.set()
        return found

    def race():
        locks.exclude_other_holders()
        holder.start()
        has_tried.wait(PATIENCE_SECONDS)

    def work():
        assert not lock._lock.locked()

    holder = threading.Thread(target=hold)
    monkeypatch.setattr(locks, "FORK_WAIT_SECONDS", PATIENCE_SECONDS)
    monkeypatch.setattr(locks, "_is_barred", note_try)
    monkeypatch.setattr(forks, "exclude_other_holders", race)
    with forked(work):
        has_forked.set()
    holder.join()


@NEEDS_POSIX
@pytest.mark.filterwarnings("ignore:.*multi-threaded:DeprecationWarning")
def test_a_child_finishes_the_index_that_was_being_built_at_the_fork():
    def work():
        db.execute("CALL db.awaitIndexes(20)")
        assert db.execute("SHOW INDEXES YIELD name, state WHERE name = 'plain' RETURN state").value() == "ONLINE"
        assert db.execute("MATCH (n:P {a: 7}) RETURN count(n)").value() == 1

    with memoradb.open() as db:
        db.execute("UNWIND range(1, 1000) AS i CREATE (:P {a: i})")
        gate = Gate(db.storage)
        db.execute("CREATE INDEX plain FOR (n:P) ON (n.a)")
        assert gate.reached.wait(PATIENCE_SECONDS)
        db.storage.store.builder.pace = lambda _: None
        with forked(work):
            gate.opened.set()
