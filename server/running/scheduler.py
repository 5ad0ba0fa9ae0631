"""Share the interpreter between the statements of all clients of one database, or of a server's databases.

Python runs one thread at a time, and threads that compute together hand it back and forth, which doubles their cost. So
the tasks of each kind run one at a time in their *lane*, and a task's cancellation checks are its scheduling points.

- A task starts as *short*. After ``LONG_NS`` of processor time it is *long*, or from its start if its statement usually
  is. Turns go round-robin to clients, however many tasks each has.
- A long task stands back while an event loop or a short task has work, and goes on as soon as they have none. The
  pauses are limited to a multiple of the time that long tasks have run.
- While that happens, tasks cut the steps that would keep others waiting; see ``core.concurrency.steps``.
- The holder of the writer lock needs no turn, and does not stand back while other writers wait for it.
- *Background* tasks, such as the web UI's reads, stand back for all others from their start. Nothing stands back for
  them.

A task can block anywhere, so nothing relies on its next check: both turns and the precedence of other work expire.
"""

from __future__ import annotations

import sys
import threading
import time
import traceback
from collections.abc import Callable, Generator, Hashable
from contextlib import contextmanager
from typing import Final

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation, StepTimer
from memoradb.core.errors import MemoraDBError
from memoradb.core.tuning import is_tuning_allowed
from memoradb.storage.transactions.writer_lock import WriterLock

from .lanes import Lane

LONG_NS: Final = 3_000_000
"""Processor time after which a task is long. It is also the length of a short task's turn."""

DECODING_NS: Final = 300_000
"""Processor time after which decoding is long, and with it the statement that gets the decoded values."""

STEP_NS: Final = 200_000
"""Minimum time between two scheduling points of a task."""

TURN_NS: Final = 10_000_000
"""Length of a long task's turn."""

LEASE_NS: Final = 50_000_000
"""Time after which an event loop, or the holder of an expired long turn, is presumed blocked."""

STAND_BACK_RATIO: Final = 7
"""Maximum pause of a long task, as a multiple of the time that it ran. Long work keeps an eighth of the time."""

CONTENDED_NS: Final = 300_000_000
"""Time for which tasks size their steps by time after one had to stand back."""

UNWIND_PAUSE_NS: Final = 700_000
"""Pause between two stopped tasks that free their memory, in which the event loop can answer a request."""

UNWIND_SECONDS: Final = 2.0
"""Maximum time that a stopped task waits for other stopped tasks to free their memory."""

SWITCH_SECONDS: Final = 0.000_05
"""The interpreter's switch interval while serving. Beside a busy thread, every system call costs one interval."""


class Task(Cancellation):
    """The cancellation token of one request. In a worker, a check may also pause the request."""

    request: str | None = None
    """The id of a write that the client may ask about; see ``Origin.request``."""
    is_shielded = False
    """Whether the task has had its effect, so that it must no longer fail."""
    is_commit = False
    """Whether it commits a transaction. It is then shielded, but its time limit ends a wait for other servers."""
    tried: str | None = None
    """The statement that ``Session.try_answer`` was given, so that ``Session.run`` does not try it again."""
    was_on_loop = False
    has_left_loop = False
    """Whether its statement was stopped on the event loop, and is not to be tried there again."""
    rows: int | None = None
    """The rows of its result, for the statement log."""
    is_waiting = False
    """Whether it has announced a wait, so that it needs none of its client's places for short work."""
    is_unwinding = False
    is_background = False
    used_ns = 0
    """Processor time used so far."""
    thread: int | None = None
    looked_ns = 0
    """The time of the last scheduling point."""
    looked_cpu_ns = 0
    wake: threading.Event
    """Ends its wait for a turn or for other work. It exists once the task has had a thread."""
    lane: Lane | None = None
    """The lane in which it has a turn or waits for one."""
    has_quick_switches = False
    timer: StepTimer | None = None
    writer_lock: WriterLock | None = None
    """That of its database, if the scheduler serves several."""

    def __init__(self, scheduler: Scheduler, client: Hashable, clock: Clock, deadline_ns: int | None = None) -> None:
        Cancellation.__init__(self, clock, deadline_ns)
        self._scheduler = scheduler
        self.clock = clock
        """The clock of its time limit."""
        self.client = client
        self.arrived_ns = clock.monotonic_ns()

    def shielded(self) -> Task:
        """Return a task for a step of this request that no time limit or disconnect may stop."""
        task = Task(self._scheduler, self.client, self._clock)
        task.is_shielded = True
        return task

    @contextmanager
    def asleep(self) -> Generator[None]:
        """Give up the turn while the task's thread waits for its client."""
        self._scheduler.release(self)
        yield
        self.looked_ns = self._clock.monotonic_ns()

    @contextmanager
    def untimed(self) -> Generator[None]:
        """Leave a block out of the time limit."""
        deadline_ns, self._deadline_ns, started_ns = self._deadline_ns, None, self._clock.monotonic_ns()
        try:
            yield
        finally:
            self._deadline_ns = deadline_ns and deadline_ns + self._clock.monotonic_ns() - started_ns

    @property
    def deadline_ns(self) -> int | None:
        """The end of its time limit."""
        return self._deadline_ns

    @property
    def is_cancelled(self) -> bool:
        """Whether it was cancelled, even if it is shielded."""
        return self._cancelled

    @property
    def is_stopped(self) -> bool:
        """Whether it must no longer wait for another server."""
        if self.is_shielded:
            return self.is_commit and self.left_ms == 0
        return self._cancelled or self.left_ms == 0

    def check_wait(self) -> None:
        """Raise the reason if it ``is_stopped``."""
        if self.is_stopped:
            super().check()

    def may_stop_by(self, time_ns: int) -> bool:
        """Return whether it is cancelled, or its time limit ends before a time."""
        return self._cancelled or (self._deadline_ns is not None and self._deadline_ns < time_ns)

    @property
    def is_long(self) -> bool:
        """Whether the task takes turns with other long tasks."""
        return self.used_ns >= LONG_NS

    @property
    def step_timer(self) -> StepTimer | None:
        return self.timer if self.looked_ns < self._scheduler.contended_until_ns else None

    def cancel(self) -> None:
        super().cancel()
        if self.thread is not None:
            self.wake.set()

    def before_wait(self) -> None:
        self.is_waiting = True
        if self.thread == threading.get_ident():
            self._scheduler.release(self)

    def check_asleep(self) -> None:
        self.check_stopped()
        if self.thread == threading.get_ident():
            self._scheduler.rest(self)

    def check_stopped(self) -> None:
        """Raise like ``check``, but never pause."""
        if not self.is_shielded:
            super().check()

    def check(self) -> None:
        now, deadline = self._clock.monotonic_ns(), self._deadline_ns
        if self._cancelled or (deadline is not None and now > deadline):
            self.check_stopped()
        if now - self.looked_ns >= STEP_NS and self.thread == threading.get_ident():
            self._scheduler.pace(self, now)

    def for_commit(self) -> Cancellation | None:
        return _Commit(self._scheduler, self) if self.thread == threading.get_ident() else None


class _Commit(Cancellation):
    """Pauses a long commit while an event loop has work. Writers wait too, so the pauses at most double its time."""

    def __init__(self, scheduler: Scheduler, task: Task) -> None:
        super().__init__(scheduler._clock)
        self._scheduler, self._task = scheduler, task
        self._started_ns, self._started_cpu_ns = self._clock.monotonic_ns(), scheduler._cpu_ns()

    def check(self) -> None:
        if (used_ns := self._scheduler._cpu_ns() - self._started_cpu_ns) >= LONG_NS:
            self._scheduler.pause(self._task, self._started_ns + LONG_NS + 2 * used_ns, ())


def limit_current(timeout_ms: object) -> None:
    """Apply the limit found in a request to the task that decodes it. An invalid one is reported after decoding."""
    if type(timeout_ms) is int and timeout_ms > 0 and isinstance(task := CURRENT.get(), Task):
        task.end_by(task.arrived_ns + timeout_ms * 1_000_000)


class Scheduler:
    """Paces the tasks that run in worker threads. Thread-safe."""

    def __init__(
        self,
        writer_lock: WriterLock,
        clock: Clock | None = None,
        cpu_ns: Callable[[], int] = time.thread_time_ns,
        new_event: Callable[[], threading.Event] = threading.Event,
    ) -> None:
        """``cpu_ns`` returns the processor time of the calling thread. Tasks wait on events from ``new_event``."""
        self._writer_lock = writer_lock
        self._clock = clock or SystemClock()
        self._cpu_ns, self._new_event = cpu_ns, new_event
        # A short task that is still there after its turn is either blocked or long, so it needs no lease.
        self._short = Lane(self._clock, LONG_NS, 0)
        self._long, self._background = Lane(self._clock, TURN_NS, LEASE_NS), Lane(self._clock, TURN_NS, LEASE_NS)
        self.tasks: set[Task] = set()
        """The tasks that have a thread."""
        self._busy_loops: dict[Hashable, int] = {}
        """The event loops that have work, and when their precedence expires."""
        self._paused: set[Task] = set()
        self.contended_until_ns = 0
        self._unwinding = threading.Lock()
        """Makes tasks that are stopped together free their memory one at a time, since that holds the interpreter."""

    def note_busy(self, loop: Hashable) -> None:
        """Ask long tasks to stand back until ``note_idle``, because an event loop is handling requests."""
        self._busy_loops[loop] = self._clock.monotonic_ns() + LEASE_NS

    def note_idle(self, loop: Hashable) -> None:
        """Let the tasks go on that stood back for an event loop."""
        self._busy_loops.pop(loop, None)
        self._wake_paused()

    @contextmanager
    def working(self, task: Task) -> Generator[None]:
        """Run the block on the calling thread as ``task``, once it has a turn."""
        task.wake, task.thread = self._new_event(), threading.get_ident()
        # The web UI's scans keep their whole steps, and with them their speed.
        task.timer = None if task.is_background else StepTimer()
        self.tasks.add(task)
        previous = CURRENT.set(task)
        try:
            self._take_turn(task, self._clock.monotonic_ns())
            task.looked_ns, task.looked_cpu_ns = self._clock.monotonic_ns(), self._cpu_ns()
            yield
        except MemoraDBError as error:
            traceback.clear_frames(error.__traceback__)  # free the statement's values here, not on the event loop
            raise
        finally:
            if task.is_unwinding:
                task.is_unwinding = False
                self._clock.sleep(UNWIND_PAUSE_NS)
                self._unwinding.release()
            CURRENT.reset(previous)
            task.thread = None
            self.tasks.discard(task)
            self.release(task)
            if task.has_quick_switches:
                task.has_quick_switches = False
                QUICK_SWITCHES.release()

    def release(self, task: Task) -> None:
        """Give up a task's turn or its place in a queue. It asks for a new turn at its next scheduling point."""
        if (lane := task.lane) is not None:
            task.lane = None
            lane.leave(task)
            if lane.holder is None:
                self._wake_paused()

    def rest(self, task: Task) -> None:
        """Let a waiting task keep nobody waiting, and resume as a short one, since others then wait for it."""
        self.release(task)
        task.used_ns = 0
        task.looked_ns, task.looked_cpu_ns = self._clock.monotonic_ns(), self._cpu_ns()

    def pace(self, task: Task, now: int) -> None:
        """Account for the calling thread's work, and pause it if other work comes first."""
        used_ns = self._cpu_ns() - task.looked_cpu_ns
        if used_ns < STEP_NS and now - task.looked_ns > 10 * STEP_NS:  # it polls while it waits for something else
            self.release(task)
        else:
            task.used_ns += used_ns
            if task.timer is not None:
                task.timer.add(used_ns)
            self._give_way(task, now, used_ns)
        task.looked_ns, task.looked_cpu_ns = self._clock.monotonic_ns(), self._cpu_ns()

    def _give_way(self, task: Task, now: int, used_ns: int) -> None:
        lane, writer_lock = self._lane(task), task.writer_lock or self._writer_lock
        if not writer_lock.is_mine():
            self._take_turn(task, now)
        elif lane is not self._short:
            self.release(task)
            self._switch_quickly(task)
            if writer_lock.present() > 1:
                return
        if lane is self._short:
            return
        end = self._clock.monotonic_ns() + min(lane.owed_ns + STAND_BACK_RATIO * used_ns, LEASE_NS)
        if task.is_background:
            self.pause(task, end, (self._short, self._long))
        elif self.pause(task, end, (self._short,)):
            self.contended_until_ns = self._clock.monotonic_ns() + CONTENDED_NS
        lane.owed_ns = max(0, end - self._clock.monotonic_ns())

    def pause(self, task: Task, end_ns: int, lanes: tuple[Lane, ...]) -> bool:
        """Wait while an event loop or one of ``lanes`` has work, at most until ``end_ns``. Return whether it waited."""

        def left_ns() -> int:
            busy_until_ns = max((*self._busy_loops.copy().values(), *(lane.busy_until_ns for lane in lanes)), default=0)
            return min(busy_until_ns, end_ns) - self._clock.monotonic_ns()

        if left_ns() <= 0:
            return False
        self._paused.add(task)
        try:
            task.wake.clear()
            while (wait_ns := left_ns()) > 0:
                task.wake.wait(wait_ns / 1e9)
                task.wake.clear()
        finally:
            self._paused.discard(task)
        return True

    def _wake_paused(self) -> None:
        for task in self._paused.copy():
            task.wake.set()

    def _take_turn(self, task: Task, now: int) -> None:
        lane = self._lane(task)
        if task.lane is not lane:
            self.release(task)
            task.lane = lane
        if lane is not self._short:
            self._switch_quickly(task)
        try:
            lane.enter(task, now)
        except BaseException:
            self.release(task)
            task.is_unwinding = task.is_unwinding or self._unwinding.acquire(timeout=UNWIND_SECONDS)
            raise

    def _switch_quickly(self, task: Task) -> None:
        if not task.has_quick_switches:
            task.has_quick_switches = True
            QUICK_SWITCHES.acquire()

    def _lane(self, task: Task) -> Lane:
        if task.is_background:
            return self._background
        return self._long if task.is_long else self._short


class _QuickSwitches:
    """Lowers the process-wide switch interval for as long as it has users, in MemoraDB's own commands only."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._users = 0
        self._previous: float | None = None

    def acquire(self) -> None:
        with self._lock:
            if not self._users and is_tuning_allowed():
                self._previous = sys.getswitchinterval()
                sys.setswitchinterval(SWITCH_SECONDS)
            self._users += 1

    def release(self) -> None:
        with self._lock:
            self._users -= 1
            if not self._users and self._previous is not None:
                sys.setswitchinterval(self._previous)
                self._previous = None


QUICK_SWITCHES: Final = _QuickSwitches()
