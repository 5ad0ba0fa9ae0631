"""When a job takes its steps, and which threads it needs for that."""

import asyncio
import threading
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import DatabaseClosed
from memoradb.storage.background.job import Policy
from memoradb.storage.background.supervisor import LASTING_NS, Supervisor
from tests.waiting import eventually

SECOND = 10**9
POLICY = Policy("merge", retry_seconds=(1, 8))


@pytest.fixture
def supervisor(manual_jobs):
    return Supervisor(clock=ManualClock())


def steps_in(supervisor, seconds, each_second=lambda: None):
    """Return the seconds at which steps were taken."""
    found = []
    for second in range(seconds):
        each_second()
        found += [second] * supervisor.run_due()
        supervisor.clock.advance(SECOND)
    return found


def test_a_step_says_when_the_next_is_due_and_only_an_earlier_wake_changes_that(supervisor):
    job = supervisor.add(POLICY, Mock(side_effect=[3, 5, None, None]))
    job.wake()
    assert steps_in(supervisor, 2) == []
    job.start(None)
    assert steps_in(supervisor, 4) == [0, 3]
    job.wake(60)
    job.wake(1)
    assert steps_in(supervisor, 60) == [1]


def test_a_job_that_always_fails_pauses_longer_and_is_logged_once(supervisor, caplog):
    supervisor.add(POLICY, Mock(side_effect=OSError("planted"))).start()
    assert steps_in(supervisor, 32) == [0, 1, 3, 7, 15, 23, 31]
    assert len(caplog.messages) == 1


def test_a_job_that_fails_and_wakes_itself_does_not_spin(supervisor):
    def step():
        job.wake()
        raise OSError

    (job := supervisor.add(POLICY, step)).start()
    assert steps_in(supervisor, 4, job.wake) == [0, 1, 2, 3]


def test_a_month_of_sleep_makes_one_step_due(supervisor):
    supervisor.add(POLICY, lambda: 60).start(60)
    supervisor.clock.advance(30 * 86_400 * SECOND)
    assert steps_in(supervisor, 61) == [0, 60]


def test_a_lasting_failure_is_announced_once_until_the_job_has_worked(supervisor):
    (job := supervisor.add(POLICY, step := Mock(return_value=None))).start()
    for _ in range(2):
        step.side_effect = OSError
        job.wake()
        steps_in(supervisor, 10)
        assert supervisor.take_announcement() is None
        steps_in(supervisor, LASTING_NS // SECOND)
        assert [supervisor.take_announcement() for _ in range(2)] == [job.failure, None]
        step.side_effect = None
        steps_in(supervisor, 10)


def test_nothing_writes_or_starts_after_closing(supervisor):
    job = supervisor.add(POLICY, lambda: 0)
    supervisor.close()
    job.start()
    assert supervisor.run_due() == 0
    with pytest.raises(DatabaseClosed), supervisor.writing():
        pass


@pytest.mark.parametrize("error", [SystemExit, asyncio.CancelledError, MemoryError])
def test_no_exception_ends_a_job(error):
    supervisor, done = Supervisor(), threading.Event()
    step = Mock(side_effect=[error, None])
    job = supervisor.add(Policy("merge", (0.001, 0.001)), lambda: step() or done.set())
    job.start()
    assert done.wait(30)
    supervisor.close()
    assert (job.failure, supervisor.failures.counts["merge"]) == (None, 1)


def test_closing_waits_for_a_running_step(monkeypatch):
    supervisor = Supervisor()
    is_running = threading.Event()
    may_end = threading.Event()
    events = []
    join = threading.Thread.join

    def step():
        is_running.set()
        may_end.wait()
        events.append("step ended")

    def release_and_join(thread, timeout=None):
        may_end.set()
        join(thread, timeout)

    # The step ends only once it is awaited, so the order of the events does not depend on timing.
    monkeypatch.setattr(threading.Thread, "join", release_and_join)
    supervisor.add(POLICY, step).start()
    try:
        assert is_running.wait(30)
        supervisor.close()
        events.append("closed")
        assert events == ["step ended", "closed"]
    finally:
        may_end.set()


def test_a_job_that_never_returns_holds_up_neither_others_nor_closing():
    supervisor, is_waiting, may_end, done = Supervisor(), threading.Event(), threading.Event(), threading.Event()
    supervisor.add(Policy("sync", is_awaited=False), lambda: is_waiting.set() or (may_end.wait() and None)).start()
    assert is_waiting.wait(30)
    supervisor.add(POLICY, done.set).start(0.3)  # by way of the timer
    assert done.wait(30)
    supervisor.close()
    may_end.set()


def test_a_job_that_gets_no_thread_is_tried_again(monkeypatch):
    supervisor, done, start = Supervisor(), threading.Event(), threading.Thread.start
    refusals = [RuntimeError("can't start new thread")]

    def start_unless_refused(thread):
        if thread.name == "memoradb-merge" and refusals:
            raise refusals.pop()
        start(thread)

    monkeypatch.setattr("memoradb.storage.background.job.NO_THREAD_NS", 1_000_000)
    monkeypatch.setattr(threading.Thread, "start", start_unless_refused)
    supervisor.add(POLICY, done.set).start()
    assert done.wait(30) and not refusals


def test_a_step_may_close_its_own_database():
    supervisor, done = Supervisor(), threading.Event()
    supervisor.add(POLICY, lambda: supervisor.close() or done.set()).start()
    assert done.wait(30)


def test_idle_databases_share_one_thread(tmp_path):
    before = set(threading.enumerate())
    databases = [memoradb.open(tmp_path / str(number) if number % 2 else None) for number in range(10)]
    for database in databases:
        database.execute("CREATE ()")

    def job_threads():
        jobs = (job for database in databases for job in database.storage.supervisor.jobs)
        names = {f"memoradb-{job.policy.task}" for job in jobs}
        return [thread for thread in set(threading.enumerate()) - before if thread.name in names]

    eventually(lambda: all(db.storage._idle.job.succeeded_ns for db in databases[1::2]) and not job_threads())
    assert [thread.name for thread in threading.enumerate()].count("memoradb-timer") == 1
    for database in databases:
        database.close()


def test_a_step_that_hangs_is_reported_until_a_later_one_works():
    supervisor, may_end = Supervisor(), threading.Event()
    job = supervisor.add(Policy("embedding", overdue_seconds=0.01), lambda: may_end.wait() and 0.01)
    job.start()
    eventually(lambda: job.failure and "has not returned" in job.failure.reason)
    may_end.set()
    eventually(lambda: job.failure is None)
    supervisor.close()
