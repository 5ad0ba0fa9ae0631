"""Turns and pauses of long tasks, on manual clocks."""

import sys
import threading
import weakref
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import Cancelled, DeadlineExceeded
from memoradb.memql.session import Options
from memoradb.server.running.lanes import REVIEW_NS, Turns
from memoradb.server.running.scheduler import (
    CONTENDED_NS,
    LEASE_NS,
    LONG_NS,
    STAND_BACK_RATIO,
    STEP_NS,
    TURN_NS,
    Scheduler,
    Task,
)
from memoradb.storage.transactions import commit_pipeline
from memoradb.storage.transactions.writer_lock import WriterLock


class ManualEvent(threading.Event):
    """A wait moves the clock, to its timeout or to the machine's next scheduled action."""

    def __init__(self, machine):
        super().__init__()
        self._machine = machine

    def wait(self, timeout=None):
        clock, actions = self._machine.clock, self._machine.actions
        end = clock.monotonic_ns() + round(timeout * 1e9)
        while actions and actions[0][0] <= end and not self.is_set():
            time_ns, action = actions.pop(0)
            clock.advance(time_ns - clock.monotonic_ns())
            action()
        if not self.is_set():
            clock.advance(end - clock.monotonic_ns())
        return self.is_set()


class Machine:
    def __init__(self, has_threads: bool = False) -> None:
        self.clock, self.cpu, self.lock = ManualClock(), ManualClock(), WriterLock()
        self.actions = []
        new_event = threading.Event if has_threads else lambda: ManualEvent(self)
        self.scheduler = Scheduler(self.lock, self.clock, self.cpu.monotonic_ns, new_event)

    def task(self, client: str = "a", used_ns: int = 0) -> Task:
        task = Task(self.scheduler, client, self.clock)
        task.used_ns = used_ns
        return task

    def long(self, client: str = "a") -> Task:
        return self.task(client, LONG_NS)

    def background(self) -> Task:
        task = self.task("window")
        task.is_background = True
        return task

    def after(self, ns: int, action) -> None:
        self.actions.append((self.clock.monotonic_ns() + ns, action))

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


@pytest.mark.parametrize("endless", [1, 30])
def test_a_client_with_endless_statements_starves_nobody(endless: int) -> None:
    machine = Machine(has_threads=True)
    hogs, started = [machine.long() for _ in range(endless)], threading.Barrier(endless + 1)

    def hog(task: Task) -> None:
        started.wait()
        with pytest.raises(Cancelled), machine.scheduler.working(task):  # noqa: PT012
            while True:
                machine.work(task, TURN_NS // 10)

    with ThreadPoolExecutor(endless) as pool:
        running = pool.map(hog, hogs)
        started.wait()
        try:
            with machine.scheduler.working(other := machine.long("b")):
                while not any(task.lane for task in hogs):
                    machine.work(other, 0)
                pauses = [machine.work(other, TURN_NS // 10) for _ in range(50)]
        finally:
            for task in hogs:
                task.cancel()
        list(running)
    assert max(pauses) <= TURN_NS
    assert sum(pauses) <= 6 * TURN_NS


@pytest.mark.parametrize("busy_ns", [50_000, 1_000_000, 15_000_000])
def test_a_long_task_pauses_for_just_as_long_as_the_loop_has_work(busy_ns: int) -> None:
    machine, interval = Machine(), sys.getswitchinterval()
    with machine.scheduler.working(long := machine.long()):
        machine.scheduler.note_busy("loop")
        machine.after(LONG_NS + busy_ns, lambda: machine.scheduler.note_idle("loop"))
        assert machine.work(long, LONG_NS) == busy_ns
        assert machine.work(long, STEP_NS) == 0
    assert sys.getswitchinterval() == interval


def test_a_long_task_keeps_a_share_beside_a_loop_that_is_always_busy() -> None:
    machine = Machine()
    with machine.scheduler.working(long := machine.long()):
        assert machine.work(long, LONG_NS) == 0
        machine.scheduler.note_busy("loop")
        assert machine.work(long, STEP_NS) == STAND_BACK_RATIO * (LONG_NS + STEP_NS)
        assert machine.work(long, STEP_NS) == STAND_BACK_RATIO * STEP_NS


def test_a_blocked_loop_loses_its_precedence() -> None:
    machine = Machine()
    with machine.scheduler.working(long := machine.long()):
        machine.scheduler.note_busy("loop")
        assert machine.work(long, LEASE_NS) == 0


@pytest.mark.parametrize("how", ["ends", "announces a wait", "blocks"])
@pytest.mark.parametrize("used_ns", [0, LONG_NS])
def test_a_short_task_holds_up_others_only_while_it_computes(how: str, used_ns: int) -> None:
    machine = Machine()
    short, other = machine.task(), machine.task("b", used_ns)
    working = machine.scheduler.working(short)
    working.__enter__()
    endings = {"ends": lambda: working.__exit__(None, None, None), "announces a wait": short.before_wait}
    if how in endings:
        machine.after(LONG_NS // 2, endings[how])
    with machine.scheduler.working(other):
        if other.is_long:
            machine.work(other, LONG_NS // 4)
        assert machine.clock.monotonic_ns() == (LONG_NS if how == "blocks" else LONG_NS // 2)
    if how != "ends":
        working.__exit__(None, None, None)


def test_statements_of_middle_length_take_turns_without_cutting_their_steps() -> None:
    machine = Machine()
    with machine.scheduler.working(first := machine.long()):
        machine.after(STEP_NS, lambda: machine.scheduler.release(first))
        with machine.scheduler.working(second := machine.long("b")):
            assert machine.clock.monotonic_ns() == STEP_NS
            assert machine.work(second, 2 * LONG_NS) == 0
            assert first.step_timer is second.step_timer is None


@pytest.mark.parametrize("used_ns", [0, LONG_NS])
def test_a_background_task_stands_back_for_any_other_and_holds_up_none(used_ns: int) -> None:
    machine, interval = Machine(), sys.getswitchinterval()
    background = machine.background()
    with machine.scheduler.working(background), machine.scheduler.working(other := machine.task(used_ns=used_ns)):
        assert machine.work(background, STEP_NS) == STAND_BACK_RATIO * STEP_NS
        assert machine.work(other, STEP_NS) == 0
        machine.after(2 * STEP_NS, other.before_wait)
        assert machine.work(background, STEP_NS) == STEP_NS
        assert other.step_timer is None
    assert sys.getswitchinterval() == interval


@pytest.mark.parametrize("kind", ["long", "background"])
def test_a_blocked_task_loses_its_turn(kind: str) -> None:
    machine = Machine()
    with machine.scheduler.working(getattr(machine, kind)()), machine.scheduler.working(getattr(machine, kind)()):
        assert machine.clock.monotonic_ns() == TURN_NS + LEASE_NS


@pytest.mark.parametrize("error", [Cancelled, DeadlineExceeded])
def test_a_task_that_waits_for_its_turn_stops_in_time(error) -> None:
    machine = Machine()
    holder, waiting = machine.long(), machine.long()
    with machine.scheduler.working(holder):
        # The holder keeps its turn, as if the queue were long.
        machine.scheduler._long._turn_end_ns = 100 * REVIEW_NS
        if error is Cancelled:
            machine.after(REVIEW_NS // 2, waiting.cancel)
        else:
            waiting.end_by(REVIEW_NS // 2)
        with pytest.raises(error), machine.scheduler.working(waiting):
            pass
    assert machine.clock.monotonic_ns() < (0.6 if error is Cancelled else 1.1) * REVIEW_NS
    assert not machine.scheduler.tasks


def test_tasks_time_their_steps_for_a_while_after_one_stood_back() -> None:
    machine = Machine()
    with machine.scheduler.working(long := machine.long()):
        machine.work(long, LONG_NS)
        assert long.step_timer is None
        machine.scheduler.note_busy("loop")
        machine.work(long, STEP_NS)
        machine.scheduler.note_idle("loop")
    with machine.scheduler.working(later := machine.task()):
        machine.clock.advance(TURN_NS)  # the system runs another program
        machine.work(later, 2 * STEP_NS)
        assert later.step_timer.longest_ns == 2 * STEP_NS
        machine.work(later, CONTENDED_NS)
        assert later.step_timer is None


def test_the_holder_of_the_writer_lock_does_not_pause_while_writers_wait() -> None:
    machine = Machine()
    with machine.scheduler.working(long := machine.long()), machine.lock:
        machine.scheduler.note_busy("loop")
        assert machine.work(long, STEP_NS) > 0
        machine.lock.waiting.add(0)
        assert machine.work(long, STEP_NS) == 0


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
def test_a_commit_is_whole_and_pauses_if_long_but_cannot_be_stopped(tmp_path, monkeypatch, is_long) -> None:
    machine, pauses = Machine(), []
    task, apply = machine.task(), commit_pipeline.apply

    def disturbed(*arguments) -> None:
        task.cancel()
        machine.cpu.advance(LONG_NS if is_long else LONG_NS - 1)
        machine.scheduler.note_busy("loop")
        machine.after(STEP_NS, lambda: machine.scheduler.note_idle("loop"))
        before = machine.clock.monotonic_ns()
        apply(*arguments)
        pauses.append(machine.clock.monotonic_ns() - before)

    monkeypatch.setattr(commit_pipeline, "apply", disturbed)
    rows = [{"id": i, "name": f"name {i}"} for i in range(5_000)]
    with memoradb.open(str(tmp_path / "data")) as database:
        text = "UNWIND $rows AS r CREATE (:Imported {id: r.id, name: r.name})"
        with machine.scheduler.working(task):
            database.execute(text, {"rows": rows}, options=Options(cancellation=task))
        text = "MATCH (n) RETURN properties(n) ORDER BY n.name + '!'"
        found = database.execute(text, options=Options(cancellation=machine.task())).rows
    assert [row[0] for row in found] == sorted(rows, key=lambda row: row["name"])
    assert pauses == [STEP_NS if is_long else 0]
