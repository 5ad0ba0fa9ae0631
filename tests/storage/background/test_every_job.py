"""What holds for each background job of a database. A new task fails here until ``busy_database`` gives it work."""

import gc
import os
import signal
import sys
import threading
import time
import weakref
from functools import partial
from typing import get_args

import pytest
from freezegun import freeze_time

import memoradb
from memoradb.backup.api import Backup
from memoradb.backup.follower import Follower
from memoradb.core.clock import ManualClock, monotonic
from memoradb.memory.operations.health import health
from memoradb.memory.upgrading import clear_record
from memoradb.server.core import core_of
from memoradb.server.hook.capture_queue import CaptureQueue
from memoradb.server.hook.events import parse
from memoradb.storage.background.failures import Task
from tests.waiting import PATIENCE_SECONDS

TASKS = sorted(set(get_args(Task)) - {"clock"})
NODES = 200
CALLS = 40
"""The Python calls of a step after which it is interrupted."""

pytestmark = [pytest.mark.gate, pytest.mark.usefixtures("manual_jobs")]
needs_fork = pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows cannot fork")


def busy_database(folder, **options):
    """Return a database in which every job has work, and none has begun."""
    db = memoradb.open(folder / "db", embedder=lambda texts: [[len(text), 1.0] for text in texts], **options)
    storage, backend = db.storage, db.backend.local()
    db.sync.init(folder / "target", spaces=["team"])
    db.memory.store("The office is in Rome", space="old", at="2020-01-01T00:00:00Z")
    db.memory.set_retention(30, space="old")
    db.memory.store("Ada lives in Lisbon")
    db.execute("UNWIND range(1, $n) AS i CREATE (:N {i: i, v: vector([i, 1.0])})", {"n": NODES})
    db.execute("CREATE VECTOR INDEX graph FOR (n:N) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 2}}")
    storage.store.builder.takes = lambda rows: True
    db.execute("CREATE INDEX numbers FOR (n:N) ON (n.i)")
    db.execute("CREATE (:Secret)")
    db.execute("MATCH (s:Secret) CALL db.erase(s, 'asked') YIELD erasure RETURN erasure")
    clear_record(storage)
    backend.resume_upgrades()
    backend.memory_layer().distiller.start()
    (transcript := folder / "session.jsonl").write_text('{"type": "user", "message": {"content": "Count the geese"}}')
    CaptureQueue(core_of(db)).add(parse(b"")._replace(session="s", transcript=str(transcript), store=db.path))
    job_of(db, "memory_retention").wake()
    storage.reclaimer.job.wake()
    storage.checkpointer.hurry()
    storage.checkpointer.sweep_soon()
    connect = partial(Backup(str(folder / "backup")).connect, storage.path)
    Follower(storage.path, connect, lambda: storage.position, supervisor=storage.supervisor).start()
    return db


def job_of(db, task):
    return next(job for job in db.storage.supervisor.jobs if job.policy.task == task and job.is_started)


def check_whole(folder):
    with memoradb.open(folder / "db") as db:
        db.storage.supervisor.run_due()
        assert db.execute("MATCH (n:N) WHERE n.i > 0 RETURN count(*)").rows[0][0] == NODES
        assert [found.content for found in db.memory.recall("Lisbon")] == ["Ada lives in Lisbon"]
        assert not db.storage.background.current()


def interrupt(job, action):
    """Call ``action`` inside the job's next step, or at its end if it is brief."""
    step, calls = job._step, 0

    def count(_frame, event, _argument):
        nonlocal calls
        calls += event == "call"
        if calls == CALLS:
            sys.setprofile(None)
            action()

    def interrupted():
        job._step = step
        sys.setprofile(count)
        try:
            return step()
        finally:
            sys.setprofile(None)
            if calls < CALLS:
                action()

    job._step = interrupted


def hold_in_step(db, task):
    """Run only this job in a thread, until it is inside a step. Return the thread, and what lets it go on."""
    job, threads, is_inside, may_go_on = job_of(db, task), [], threading.Event(), threading.Event()

    def hold():
        threads.append(threading.current_thread())
        is_inside.set()
        may_go_on.wait(60)

    interrupt(job, hold)
    db.storage.supervisor.uses_threads = True
    job.wake()
    job.start()
    assert is_inside.wait(30)
    return threads[0], may_go_on


@pytest.mark.parametrize("task", TASKS)
def test_an_unexpected_exception_is_reported_and_retried_until_the_job_recovers(task, tmp_path, caplog):
    with busy_database(tmp_path, clock=(clock := ManualClock(10**18))) as db:
        job = job_of(db, task)
        for other in db.storage.supervisor.jobs:
            if other is not job:
                other.cancel()
        step = job._step

        def fail():
            raise OSError("planted")

        job._step = fail
        job.wake()
        for attempt in (1, 2, 3):
            assert job.run_if_due() and not job.run_if_due()
            assert job.failure.attempts == attempt
            clock.advance(job.due_ns - clock.monotonic_ns())
        found = db.memory.run(health, {})
        assert "planted" in " ".join(found.problems)
        assert [(state.task, state.error) for state in found.jobs] == [(task, "OSError('planted')")]
        assert db.storage.metrics()["background_failing"] == 1 == caplog.text.count("OSError('planted')\n")
        job._step = step
        assert job.run_if_due()
        assert (job.failure, job.succeeded_ns) == (None, clock.now_ns())
    check_whole(tmp_path)


@pytest.mark.parametrize("tick", [False, True])
def test_under_freezegun_every_job_finishes(tick, tmp_path):
    # Searching that package would make it import pydantic, which would keep the frozen ``datetime`` for later tests.
    with freeze_time("2024-05-06", tick=tick, ignore=["huggingface_hub"]), busy_database(tmp_path) as db:
        supervisor = db.storage.supervisor
        jobs = [job_of(db, task) for task in TASKS]
        supervisor.uses_threads = True
        for job in jobs:
            job.due_ns = None
            job.start(0.01)  # so that this thread sets the time, and others wait for it
        deadline = monotonic() + PATIENCE_SECONDS  # ``eventually`` would take the frozen time
        while unfinished := [job.policy.task for job in jobs if job.succeeded_ns is None or job.is_stepping]:
            assert monotonic() < deadline, unfinished
            time.sleep(0.01)
        db.execute("CALL db.awaitIndexes(60)")
        assert {row[0] for row in db.execute("SHOW INDEXES YIELD state").rows} == {"ONLINE"}
    check_whole(tmp_path)


def test_a_purge_frees_the_replaced_store_although_its_builds_have_not_begun(tmp_path):
    with busy_database(tmp_path) as db:
        assert db.storage.store.builder.is_building(None)
        replaced = weakref.ref(db.storage.store)
        assert job_of(db, "purge").run() is None
        gc.collect()
        assert replaced() is None


@pytest.mark.parametrize("task", TASKS)
def test_no_step_writes_a_file_after_closing_has_unlocked_the_directory(task, tmp_path):
    def files():
        found = (path for path in (tmp_path / "db").rglob("*") if path.is_file())
        return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in found}

    db = busy_database(tmp_path)
    is_awaited = job_of(db, task).policy.is_awaited
    for job in db.storage.supervisor.jobs:
        if job.policy.task == "backup" != task:
            job.cancel()
    thread, may_go_on = hold_in_step(db, task)
    (closing := threading.Thread(target=db.close)).start()
    closing.join(0.2)
    assert closing.is_alive() or not is_awaited
    if closing.is_alive():
        may_go_on.set()
        closing.join()
    before = files()
    may_go_on.set()
    thread.join()
    assert files() == before or task == "backup"  # a backup may run beside any holder
    check_whole(tmp_path)


@needs_fork
@pytest.mark.parametrize("task", TASKS)
def test_a_child_that_is_forked_during_a_step_runs_no_job_and_can_close(task, tmp_path):
    with busy_database(tmp_path) as db:
        supervisor = db.storage.supervisor
        _, may_go_on = hold_in_step(db, task)
        if not (child := os.fork()):
            try:
                signal.signal(signal.SIGALRM, signal.SIG_DFL)
                signal.alarm(30)
                is_quiet = not any(job.is_started for job in supervisor.jobs)
                db.close()
                os._exit(0 if is_quiet else 1)
            finally:
                os._exit(2)
        status = os.waitpid(child, 0)[1]
        may_go_on.set()
    assert status == 0
    check_whole(tmp_path)


@needs_fork
@pytest.mark.parametrize("task", TASKS)
def test_a_kill_during_a_step_loses_nothing(task, tmp_path):
    if not (child := os.fork()):
        try:
            job = job_of(db := busy_database(tmp_path), task)
            interrupt(job, lambda: os.kill(os.getpid(), signal.SIGKILL))
            job.run()
            db.close()
        finally:
            os._exit(0)
    assert os.waitpid(child, 0)[1] == signal.SIGKILL
    check_whole(tmp_path)
