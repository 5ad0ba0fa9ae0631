"""Turns and pauses of long tasks, on manual clocks."""

import sys
import weakref
from collections import Counter
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import DeadlineExceeded
from memoradb.core.pieces import fair_step
from memoradb.memql.session import Options
from memoradb.server.scheduler import (
    CONTENDED_NS,
    LEASE_NS,
    LINGER_NS,
    LONG_NS,
    STAND_BACK_RATIO,
    STEP_NS,
    TURN_NS,
    Scheduler,
    Task,
    Turns,
)
from memoradb.storage import engine
from memoradb.storage.transactions.writer_lock import WriterLock


class Machine:
    def __init__(self) -> None:
        self.clock, self.cpu, self.lock = ManualClock(), ManualClock(), WriterLock()
        self.scheduler = Scheduler(self.lock, self.clock, self.cpu.monotonic_ns)

    def task(self, client: str = "a") -> Task:
        return Task(self.scheduler, client, self.clock)

    def background(self) -> Task:
        task = self.task("window")
        task.is_background = True
        task.wake = Mock(wait=Mock(side_effect=lambda seconds: self.clock.advance(round(seconds * 1e9))))
        return task

    def work(self, task: Task, ns: int) -> int:
        """Compute for ``ns``, then check. Return the length of the pause."""
        self.clock.advance(ns)
        self.cpu.advance(ns)
        before = self.clock.monotonic_ns()
        task.check()
        return self.clock.monotonic_ns() - before


@pytest.fixture(autouse=True)
def own_command(monkeypatch):
    monkeypatch.setattr("memoradb.core.tuning._is_allowed", True)


def test_clients_get_equal_turns_and_a_new_task_overtakes_without_starving_old_ones() -> None:
    machine, turns = Machine(), Turns()
    old, new, other = [machine.task() for _ in range(50)], machine.task(), machine.task("b")
    for task in (*old, new, other):
        task.used_ns = 0 if task is new else 10**12
        turns.add(task)
    taken, task = Counter(), other
    for _ in range(200):
        task = turns.take(after=task.client)
        taken[task] += 1
        turns.add(task)
    assert taken == {other: 100, new: 50, **dict.fromkeys(old, 1)}


def test_a_long_task_stands_back_for_short_work_but_not_for_ever() -> None:
    machine, interval = Machine(), sys.getswitchinterval()
    long = machine.task()
    with machine.scheduler.working(long), machine.scheduler.working(machine.task()):
        assert machine.work(long, LONG_NS // 2) == 0
        assert machine.work(long, LONG_NS) == STAND_BACK_RATIO * LONG_NS
        assert machine.work(long, LEASE_NS) == 0
    assert sys.getswitchinterval() == interval


@pytest.mark.parametrize("used_ns", [0, LONG_NS])
def test_a_background_task_stands_back_for_any_other_and_holds_up_none(used_ns: int) -> None:
    machine, interval = Machine(), sys.getswitchinterval()
    background = machine.background()
    with machine.scheduler.working(background), machine.scheduler.working(other := machine.task()):
        assert machine.work(other, used_ns) == 0
        assert machine.work(background, STEP_NS) == STAND_BACK_RATIO * (used_ns + STEP_NS)
        assert machine.work(background, STEP_NS) == STAND_BACK_RATIO * STEP_NS
    assert sys.getswitchinterval() == interval


def test_a_background_task_sleeps_until_other_work_ends_and_its_own_end_pauses_nothing() -> None:
    machine = Machine()
    with machine.scheduler.working(background := machine.background()), machine.scheduler.working(machine.task()):
        machine.work(background, LONG_NS)
        assert background.wake.wait.call_count == 1
        background.wake.reset_mock()
    assert background.wake.set.call_count == 1
    with machine.scheduler.working(long := machine.task()):
        with machine.scheduler.working(machine.background()):
            machine.work(long, LONG_NS)
        assert machine.work(long, STEP_NS) == 0


def test_background_tasks_run_one_at_a_time_unless_one_is_blocked() -> None:
    machine = Machine()
    first, second = machine.background(), machine.background()
    with machine.scheduler.working(first), machine.scheduler.working(second):
        assert machine.work(first, STEP_NS) == 0
        assert machine.work(second, STEP_NS) > TURN_NS + LEASE_NS


def test_undisturbed_work_pays_for_a_later_pause_and_then_all_tasks_take_small_steps() -> None:
    machine = Machine()
    with machine.scheduler.working(long := machine.task()):
        assert machine.work(long, LONG_NS) == 0
        assert fair_step(1_000) == 1_000
        with machine.scheduler.working(machine.task()):
            assert machine.work(long, STEP_NS) == STAND_BACK_RATIO * (LONG_NS + STEP_NS)
            assert machine.work(long, STEP_NS) == STAND_BACK_RATIO * STEP_NS
    with machine.scheduler.working(later := machine.task()):
        assert 1 == fair_step(1) < fair_step(1_000) < 100
        machine.work(later, CONTENDED_NS)
        assert fair_step(1_000) == 1_000


def test_a_task_does_not_stand_back_for_its_own_request() -> None:
    machine = Machine()
    machine.scheduler.note_activity()
    with machine.scheduler.working(task := machine.task()):
        task.used_ns = LONG_NS
        assert machine.work(task, STEP_NS) == 0
        machine.scheduler.note_activity()
        assert machine.work(task, STEP_NS) > 0


def test_the_holder_of_the_writer_lock_does_not_pause_while_writers_wait() -> None:
    machine = Machine()
    long = machine.task()
    with machine.scheduler.working(long), machine.scheduler.working(machine.task()), machine.lock:
        assert machine.work(long, LONG_NS) > 0
        machine.lock.waiting.add(0)
        assert machine.work(long, LONG_NS) == 0


def test_a_blocked_task_loses_its_turn() -> None:
    machine = Machine()
    blocked, other = machine.task(), machine.task()
    with machine.scheduler.working(blocked):
        machine.work(blocked, LONG_NS)
        with machine.scheduler.working(other):
            assert machine.work(other, TURN_NS + LEASE_NS + 1) == 0


def test_a_task_that_only_waits_stays_short_and_keeps_its_deadline() -> None:
    machine = Machine()
    task = machine.task()
    task.end_by(1_000 * TURN_NS)
    with machine.scheduler.working(task):
        for _ in range(900):
            machine.clock.advance(TURN_NS)
            machine.work(task, 50_000)
        with pytest.raises(DeadlineExceeded):
            machine.work(task, 100 * TURN_NS)
    assert not task.is_long


def test_a_stopped_task_frees_its_values_before_its_error_reaches_the_loop() -> None:
    machine, held = Machine(), []

    def work() -> None:
        values = {1}
        held.append(weakref.ref(values))
        raise DeadlineExceeded("late")

    with pytest.raises(DeadlineExceeded) as caught, machine.scheduler.working(machine.task()):
        work()
    assert caught.value.__traceback__ is not None
    assert held[0]() is None


@pytest.mark.parametrize("is_long", [False, True])
def test_a_contended_commit_is_whole_and_pauses_if_long_but_cannot_be_stopped(tmp_path, monkeypatch, is_long) -> None:
    machine, pauses = Machine(), []
    task, apply = machine.task(), engine.apply
    machine.scheduler.contended_until_ns = 10**18

    def disturbed(*arguments) -> None:
        task.cancel()
        machine.cpu.advance(LONG_NS if is_long else LONG_NS - 1)
        machine.scheduler.note_activity()
        before = machine.clock.monotonic_ns()
        apply(*arguments)
        pauses.append(machine.clock.monotonic_ns() - before)

    monkeypatch.setattr(engine, "apply", disturbed)
    rows = [{"id": i, "name": f"name {i}"} for i in range(5_000)]
    with memoradb.open(str(tmp_path / "data")) as database:
        text = "UNWIND $rows AS r CREATE (:Imported {id: r.id, name: r.name})"
        database.execute(text, {"rows": rows}, options=Options(cancellation=task))
        text = "MATCH (n) RETURN properties(n) ORDER BY n.name + '!'"
        found = database.execute(text, options=Options(cancellation=machine.task())).rows
    assert [row[0] for row in found] == sorted(rows, key=lambda row: row["name"])
    assert pauses == [LINGER_NS if is_long else 0]
