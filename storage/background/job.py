"""A job supplies one step, which says when the next is due. This module does the waking, waiting and retrying.

Each job has its own thread while it works, so one that waits for a model or a network holds up no other.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Final, TypeAlias

from msgspec import Struct

from memoradb.core.concurrency import sections
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.concurrency.greenlets import yield_in_checks
from memoradb.core.concurrency.locks import SectionCondition
from memoradb.core.errors import DatabaseClosed
from memoradb.core.ram.heap import give_back_own_arena
from memoradb.core.retry import service_pause_seconds

from .failures import Failure, Task
from .timer import TIMER

if TYPE_CHECKING:
    from .supervisor import Supervisor

Step: TypeAlias = Callable[[], float | None]
"""Does some work, and returns the seconds until the next step, or None if that waits for ``Job.wake``."""

LINGER_NS: Final = 250_000_000
"""Time for which a thread waits for its job's next step before it ends. A busy log has one every 100 ms."""

NO_THREAD_NS: Final = 1_000_000_000
"""Pause after the system has refused a thread."""


class Policy(Struct, frozen=True):
    """How a job is treated."""

    task: Task
    retry_seconds: tuple[float, float] = (1.0, 60.0)
    """The first and the longest pause after a step has raised. Each is twice as long as the one before."""
    is_awaited: bool = True
    """Whether closing waits for a running step. Any other job writes only in transactions or ``Supervisor.writing``."""
    overdue_seconds: float | None = None
    """The time after which a running step is reported as failing, for one that calls code without a time limit."""


class Job:
    """Runs the steps of one piece of background work. Get one from ``Supervisor.add``. Thread-safe.

    A step has succeeded unless it raises or calls ``failed``. One that does the latter chooses its own pause.
    """

    def __init__(
        self,
        supervisor: Supervisor,
        policy: Policy,
        step: Step,
        name: str,
        waiting: Callable[[], int],
        matters: Callable[[], bool],
        after_step: Callable[[], None],
    ) -> None:
        self._supervisor, self.policy, self._step, self.name = supervisor, policy, step, name
        self.waiting = waiting
        """Returns how many items wait for the job, such as commits or memories."""
        self.matters = matters
        """See ``Failure.matters``."""
        self.after_step = after_step
        """Called when the outcome of a step has been recorded."""
        self.succeeded_ns: int | None = None
        """The time of day of the latest success."""
        self.failing_since_ns = 0
        self.was_announced = False
        """Whether a person has been told of the current failures."""
        self.is_started = self._is_finishing = self.is_stepping = False
        self.due_ns: int | None = None
        self._not_before_ns = 0
        self._changed = SectionCondition()
        self._thread: threading.Thread | None = None
        reset_in_children(self)

    def _after_fork(self) -> None:
        # The parent owns the files. And a step that it was taking has left its locks taken.
        if self.is_stepping or self._supervisor.has_files:
            self.is_started = False
        self._changed = SectionCondition()
        self._thread, self.due_ns, self.is_stepping = None, None, False

    # --- outcomes

    @property
    def failure(self) -> Failure | None:
        """The failure of the latest step, if it has failed."""
        return self._supervisor.failures.latest(self.policy.task, self.name)

    def failed(self, error: BaseException) -> Failure:
        """Record a failure."""
        failure = self._supervisor.failures.failed(self.policy.task, error, self.name, self.matters)
        if failure.attempts == 1:
            self.failing_since_ns, self.was_announced = self._supervisor.monotonic_ns(), False
        return failure

    def succeeded(self) -> None:
        """Record a success."""
        self.succeeded_ns = self._supervisor.clock.now_ns()
        self._supervisor.failures.succeeded(self.policy.task, self.name)

    # --- running

    @property
    def is_current(self) -> bool:
        """Whether the calling thread is this job's."""
        return threading.current_thread() is self._thread

    def start(self, seconds: float | None = 0.0) -> None:
        """Take steps from now on, the first after ``seconds`` or when woken. This also ends a pause after a failure."""
        with self._changed:
            self.is_started, self._not_before_ns = not self._supervisor.is_closing, 0
            self._arrange()
        if seconds is not None:
            self.wake(seconds)

    def wake(self, seconds: float = 0.0) -> None:
        """Make a step due within ``seconds``. After an exception, the first pause still applies, so no job spins."""
        due_ns = self._supervisor.monotonic_ns() + int(seconds * 1e9)
        with self._changed:
            due_ns = max(due_ns, self._not_before_ns)
            if self.due_ns is None or due_ns < self.due_ns:
                self.due_ns = due_ns
                self._arrange()

    def run(self, catches: type[BaseException] = Exception) -> BaseException | None:
        """Take a step in the calling thread, record its outcome, and return its exception, if any."""
        before = self.failure
        try:
            seconds = self._step()
        except DatabaseClosed as error:
            self.cancel()
            return error
        except catches as error:
            self._back_off(self.failed(error).attempts)
            return error
        else:
            if (failure := self.failure) is None or failure is before:
                self.succeeded()
            if seconds is not None:
                self.wake(seconds)
            return None
        finally:
            self.after_step()

    def _back_off(self, attempts: int) -> None:
        first_seconds, seconds_max = self.policy.retry_seconds
        now_ns = self._supervisor.monotonic_ns()
        with self._changed:
            self._not_before_ns = now_ns + int(first_seconds * 1e9)
            if not self._is_finishing:
                self.due_ns = now_ns + int(service_pause_seconds(attempts, 0, first_seconds, seconds_max) * 1e9)
                self._arrange()

    def run_if_due(self) -> bool:
        """Take a step in the calling thread if one is due, and return whether it was."""
        with self._changed:
            if not self._take_due(self._supervisor.monotonic_ns()):
                return False
        self._run_taken(Exception)
        return True

    def _take_due(self, now_ns: int) -> bool:
        if not self.is_started or self.is_stepping or self.due_ns is None or self.due_ns > now_ns:
            return False
        self.due_ns, self.is_stepping = None, True
        if self._is_finishing:
            self.is_started = self._is_finishing = False
        return True

    def _run_taken(self, catches: type[BaseException]) -> None:
        overdue_seconds = self.policy.overdue_seconds
        if overdue_seconds is not None and self._supervisor.uses_threads:
            TIMER.set(self._on_overdue, self._supervisor.monotonic_ns() + int(overdue_seconds * 1e9))
        try:
            self.run(catches)
        finally:
            self.is_stepping = False
            if overdue_seconds is not None:
                TIMER.clear(self._on_overdue)

    def _on_overdue(self) -> None:
        if self.is_stepping and self.is_started:
            self.failed(TimeoutError(f"A call has not returned for {self.policy.overdue_seconds:g} seconds."))

    def _arrange(self) -> None:
        """See to it that the next step is taken when it is due. Requires the lock."""
        if self._thread is not None:
            self._changed.notify_all()
        elif not (self.is_started and self._supervisor.uses_threads) or self.due_ns is None:
            TIMER.clear(self._on_timer)
        elif self.due_ns > (now_ns := self._supervisor.monotonic_ns()):
            TIMER.set(self._on_timer, self.due_ns)
        else:
            TIMER.clear(self._on_timer)
            self._thread = sections.OwnThread(target=self._serve, name=f"memoradb-{self.policy.task}")
            try:
                self._thread.start()
            except RuntimeError:  # the system refuses another thread, or Python is exiting
                self._thread = None
                TIMER.set(self._on_timer, now_ns + NO_THREAD_NS)

    def _on_timer(self) -> None:
        with self._changed:
            self._arrange()

    def _serve(self) -> None:
        token = yield_in_checks()
        while self._await_step():
            self._run_taken(BaseException)  # an embedder may raise SystemExit or CancelledError
            give_back_own_arena()
            token.check()

    def _await_step(self) -> bool:
        """Wait for a step that is due soon. If there is none, give up the thread and return False."""
        with self._changed:
            now_ns = self._supervisor.monotonic_ns()
            end_ns = now_ns + LINGER_NS
            while not self._take_due(now_ns):
                if now_ns >= end_ns or not self.is_started:
                    self._thread = None
                    self._arrange()
                    return False
                self._changed.wait((min(end_ns, end_ns if self.due_ns is None else self.due_ns) - now_ns) / 1e9)
                now_ns = self._supervisor.monotonic_ns()
            return True

    # --- stopping

    def cancel(self) -> None:
        """Take no further step, unless started again. A running one goes on."""
        with self._changed:
            self.is_started = self._is_finishing = False
            self._arrange()
        TIMER.clear(self._on_overdue)

    def discard(self) -> None:
        """Cancel the job for good, and let go of what its step refers to, which may be a whole index."""
        self.cancel()
        self._step = self.after_step = lambda: None
        self.waiting = int

    def stop(self, seconds: float | None = None) -> None:
        """Take no further step, and wait for a running one."""
        self.cancel()
        self._join(seconds)

    def finish(self, seconds: float | None = None) -> None:
        """Take one last step, after any that is running, and wait for it."""
        with self._changed:
            self.is_started = self._is_finishing = True
            self.due_ns = 0
            self._arrange()
            has_thread = self._thread is not None
        if has_thread:
            self._join(seconds)
        else:
            self.run_if_due()

    def _join(self, seconds: float | None) -> None:
        if (thread := self._thread) is not None and not self.is_current:  # a step may close its own database
            thread.join(seconds)
