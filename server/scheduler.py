"""Share the interpreter between the statements of all clients of one database, or of a server's databases.

Python runs one thread at a time, so every additional busy thread delays short statements. Each task starts as *short*
and runs freely. After ``LONG_NS`` of processor time it is *long*, and its cancellation checks become scheduling points:

- Long tasks run one at a time. Turns go round-robin to clients, however many tasks each has.
- A long task stands back while short work is active, for a time proportional to the time that long tasks have run.
- The holder of the writer lock needs no turn, and does not stand back while other writers wait for it.
- *Background* tasks, such as the window's reads, take turns among themselves and stand back for all other tasks, both
  from their start. Nothing stands back for them.

A task can block anywhere, so nothing relies on its next check: both turns and the precedence of short work expire.
"""

from __future__ import annotations

import sys
import threading
import time
import traceback
from collections.abc import Callable, Generator, Hashable
from contextlib import contextmanager
from typing import Final

from memoradb.core.cancellation import CURRENT, Cancellation
from memoradb.core.clock import Clock, SystemClock
from memoradb.core.errors import MemoraDBError
from memoradb.core.tuning import is_tuning_allowed
from memoradb.storage.transactions.writer_lock import WriterLock

LONG_NS: Final = 3_000_000
"""Processor time after which a task is long."""

DECODING_NS: Final = 300_000
"""Processor time after which decoding is long, and with it the statement that gets the decoded values."""

STEP_NS: Final = 200_000
"""Minimum time between two scheduling points of a task."""

TURN_NS: Final = 10_000_000
"""Length of a long task's turn."""

LEASE_NS: Final = 50_000_000
"""Time after which a short task, or the holder of an expired turn, is presumed blocked and no longer waited for."""

LINGER_NS: Final = 700_000
"""Time for which short work counts as active after it ends, to cover sending the response."""

PAUSE_NS: Final = 2_000_000
"""Interval at which a task that stands back looks whether it may go on. Each look interrupts the short work."""

STAND_BACK_RATIO: Final = 7
"""Maximum pause of a long task, as a multiple of the time that it ran. Long work keeps an eighth of the time."""

CONTENDED_NS: Final = 300_000_000
"""Time for which tasks take small steps after one had to stand back."""

WAKE_SECONDS: Final = 0.1
"""Interval at which a task that waits for its turn checks its deadline and the holder's lease."""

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
    started_ns = 0
    wake: threading.Event | None = None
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
        self._scheduler._lane(self).leave(self)
        yield
        self.looked_ns = self.started_ns = self._clock.monotonic_ns()  # it need not stand back for its own sending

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
    def is_contended(self) -> bool:
        # Small steps would make the window's scans several times slower.
        return self.looked_ns < self._scheduler.contended_until_ns and not self.is_background

    def cancel(self) -> None:
        super().cancel()
        if self.wake is not None:
            self.wake.set()

    def before_wait(self) -> None:
        self.is_waiting = True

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
        return _Commit(self._scheduler) if self.is_contended else None


class _Commit(Cancellation):
    """Pauses a long commit while an event loop is active. Writers wait too, so this about doubles its time."""

    def __init__(self, scheduler: Scheduler) -> None:
        super().__init__(scheduler._clock)
        self._scheduler = scheduler
        self._started_ns, self._started_cpu_ns = self._clock.monotonic_ns(), scheduler._cpu_ns()

    def check(self) -> None:
        if (used_ns := self._scheduler._cpu_ns() - self._started_cpu_ns) < LONG_NS:
            return
        end = self._started_ns + LONG_NS + 2 * used_ns
        while (left := min(end, self._scheduler._active_ns + LINGER_NS) - self._clock.monotonic_ns()) > 0:
            self._clock.sleep(left)


def limit_current(timeout_ms: object) -> None:
    """Apply the limit found in a request to the task that decodes it. An invalid one is reported after decoding."""
    if type(timeout_ms) is int and timeout_ms > 0 and isinstance(task := CURRENT.get(), Task):
        task.end_by(task.arrived_ns + timeout_ms * 1_000_000)


class Turns:
    """The queue of long tasks: round-robin by client.

    A client's turns alternate between its task that has waited longest and the one that has run least. A moderate
    statement thus finishes soon beside many endless ones, and none starves.
    """

    def __init__(self) -> None:
        self._waiting: dict[Hashable, list[Task]] = {}
        self._least_next: set[Hashable] = set()

    def __contains__(self, task: Task) -> bool:
        return task in self._waiting.get(task.client, ())

    def add(self, task: Task) -> None:
        """Queue a task."""
        self._waiting.setdefault(task.client, []).append(task)

    def discard(self, task: Task) -> None:
        """Remove a task if it is queued."""
        tasks = self._waiting.get(task.client, [])
        if task in tasks:
            tasks.remove(task)
            if not tasks:
                del self._waiting[task.client]
                self._least_next.discard(task.client)

    def take(self, after: Hashable) -> Task | None:
        """Remove and return the task that follows a turn of client ``after``."""
        if after in self._waiting:
            self._waiting[after] = self._waiting.pop(after)
        if not self._waiting:
            return None
        client, tasks = next(iter(self._waiting.items()))
        task = min(tasks, key=lambda task: task.used_ns) if client in self._least_next else tasks[0]
        self._least_next ^= {client}
        self.discard(task)
        return task


class _Lane:
    """Lets its tasks run one at a time, in turns. Thread-safe."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._lock = threading.Lock()
        self._turns = Turns()
        self.holder: Task | None = None
        self._turn_end_ns = 0
        self._overdue: set[Task] = set()
        """The tasks that lost their turn and have not checked since."""
        self.owed_ns = 0
        """How long its tasks may still be paused for the time that they have run."""

    def pause_end_ns(self, used_ns: int) -> int:
        """Return the time until which a task that has just run for ``used_ns`` may be paused."""
        return self._clock.monotonic_ns() + min(self.owed_ns + STAND_BACK_RATIO * used_ns, LEASE_NS)

    def enter(self, task: Task, now: int) -> None:
        """Wait until it is a task's turn. Raise if the task is stopped meanwhile."""
        if self.holder is task and now < self._turn_end_ns:
            return
        wake = task.wake = task.wake or threading.Event()
        with self._lock:
            self._overdue.discard(task)
            self._turns.add(task)
            if self.holder is task or self.holder is None:
                self._pass_turn()
        while True:
            with self._lock:
                self._expire_turn()
                if task not in self._turns:
                    return
                wake.clear()
            task.check_stopped()
            wake.wait(WAKE_SECONDS)

    def _expire_turn(self) -> None:
        # Overdue tasks may be computing. Back off, or they would slow each other down until all were running at once.
        lease_ns = LEASE_NS << min(2 * len(self._overdue), 4)
        if self.holder is not None and self._clock.monotonic_ns() > self._turn_end_ns + lease_ns:
            self._overdue.add(self.holder)
            self._pass_turn()

    def leave(self, task: Task) -> None:
        """Give up a task's turn or its place in the queue."""
        with self._lock:
            self._overdue.discard(task)
            self._turns.discard(task)
            if self.holder is task:
                self._pass_turn()

    def _pass_turn(self) -> None:
        self.holder = self._turns.take(after=self.holder and self.holder.client)
        self._turn_end_ns = self._clock.monotonic_ns() + TURN_NS
        if self.holder is not None and self.holder.wake is not None:
            self.holder.wake.set()


class Scheduler:
    """Paces the tasks that run in worker threads. Thread-safe."""

    def __init__(
        self, writer_lock: WriterLock, clock: Clock | None = None, cpu_ns: Callable[[], int] = time.thread_time_ns
    ) -> None:
        """``cpu_ns`` returns the processor time of the calling thread."""
        self._writer_lock = writer_lock
        self._clock = clock or SystemClock()
        self._cpu_ns = cpu_ns
        self._short: dict[Task, int] = {}
        """The running short tasks, and when their precedence expires."""
        self._active_ns = 0
        """The time of the latest ``note_activity``."""
        self._long, self._background = _Lane(self._clock), _Lane(self._clock)
        self.contended_until_ns = 0
        self._unwinding = threading.Lock()
        """Makes tasks that are stopped together free their memory one at a time, since that holds the interpreter."""

    def note_activity(self) -> None:
        """Ask long tasks to stand back for a moment, because an event loop is handling a request."""
        self._active_ns = self._clock.monotonic_ns()

    @contextmanager
    def working(self, task: Task) -> Generator[None]:
        """Run the block on the calling thread as ``task``."""
        task.thread = threading.get_ident()
        task.looked_ns, task.looked_cpu_ns = self._clock.monotonic_ns(), self._cpu_ns()
        task.started_ns = task.looked_ns
        if task.is_background:
            QUICK_SWITCHES.acquire()
        else:
            self._short[task] = task.started_ns + LEASE_NS
        previous = CURRENT.set(task)
        try:
            yield
        except MemoraDBError as error:
            traceback.clear_frames(error.__traceback__)  # free the statement's values here, not on the event loop
            raise
        finally:
            if task.is_unwinding:
                self._clock.sleep(LINGER_NS)
                self._unwinding.release()
            CURRENT.reset(previous)
            task.thread = None
            if not task.is_background:
                self.note_activity()
            if self._short.pop(task, None) is None:
                self._lane(task).leave(task)
                QUICK_SWITCHES.release()
            if (waiting := self._background.holder) and waiting.wake:
                waiting.wake.set()

    def rest(self, task: Task) -> None:
        """Let a waiting task keep nobody waiting, and resume as a short one, since others then wait for it."""
        if task.is_long:
            self._lane(task).leave(task)
        task.used_ns = 0
        task.looked_ns, task.looked_cpu_ns = self._clock.monotonic_ns(), self._cpu_ns()

    def pace(self, task: Task, now: int) -> None:
        """Account for the calling thread's work, and pause it if other work comes first."""
        elapsed = now - task.looked_ns
        used = self._cpu_ns() - task.looked_cpu_ns
        if task.is_background:
            task.used_ns += used
            self._wait_for_quiet(task, now, used)
        elif used < STEP_NS and elapsed > 10 * STEP_NS:  # it polls while it waits for something else
            if self._long.holder is task:
                self._long.leave(task)
        else:
            task.used_ns += used
            if task.is_long:
                self._give_way(task, now, used)
        task.looked_ns, task.looked_cpu_ns = self._clock.monotonic_ns(), self._cpu_ns()

    def _give_way(self, task: Task, now: int, used_ns: int) -> None:
        if self._short.pop(task, None) is not None:
            QUICK_SWITCHES.acquire()
        writer_lock = task.writer_lock or self._writer_lock
        is_writer = writer_lock.is_mine()
        if is_writer:
            self._long.leave(task)
        else:
            self._take_turn(task, now)
        end = self._long.pause_end_ns(used_ns)
        while (now := self._clock.monotonic_ns()) < end and self._is_short_work_active(task, now):
            if is_writer and writer_lock.present() > 1:
                break
            self.contended_until_ns = now + CONTENDED_NS
            self._clock.sleep(min(PAUSE_NS, end - now))
        self._long.owed_ns = max(0, end - now)

    def _wait_for_quiet(self, task: Task, now: int, used_ns: int) -> None:
        self._take_turn(task, now)
        end = self._background.pause_end_ns(used_ns)
        assert task.wake is not None, "it has waited for a turn"
        while (now := self._clock.monotonic_ns()) < end:
            task.wake.clear()
            if self._long.holder or self._is_short_task_running(now):
                task.wake.wait((end - now) / 1e9)  # polling would take the interpreter from that task each time
            elif self._is_short_work_active(task, now):
                self._clock.sleep(LINGER_NS)
            else:
                break
        self._background.owed_ns = max(0, end - now)

    def _is_short_work_active(self, task: Task, now: int) -> bool:
        since = max(task.started_ns, now - LINGER_NS)  # activity before the task's start was its own request
        return self._active_ns > since or self._is_short_task_running(now)

    def _is_short_task_running(self, now: int) -> bool:
        return now < max(self._short.copy().values(), default=0)

    def _take_turn(self, task: Task, now: int) -> None:
        lane = self._lane(task)
        try:
            lane.enter(task, now)
        except BaseException:
            lane.leave(task)
            task.is_unwinding = task.is_unwinding or self._unwinding.acquire(timeout=UNWIND_SECONDS)
            raise

    def _lane(self, task: Task) -> _Lane:
        return self._background if task.is_background else self._long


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
