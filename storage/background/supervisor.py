"""The background jobs of one database: their state, and the order in which they stop."""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import Final

from memoradb.core.clock import Clock, SystemClock, monotonic_ns
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.errors import DatabaseClosed

from .failures import BackgroundFailures, Failure
from .job import Job, Policy, Step

LASTING_NS: Final = 300_000_000_000
"""Time for which a job must have failed before a person is interrupted. A restart of a service takes less."""


class Supervisor:
    """Has the jobs of one database. Thread-safe."""

    uses_threads = True
    """Tests turn this off, and call ``run_due``. Jobs are then due by the database's clock."""

    def __init__(self, path: str | None = None, clock: Clock | None = None) -> None:
        self.clock = clock or SystemClock()
        self.failures = BackgroundFailures(path)
        self.has_files = path is not None
        self.is_closing = self._is_closed = False
        self._jobs: dict[Job, None] = {}
        self._writing = threading.RLock()
        self.commit_listeners: list[Callable[[], None]] = []
        """Called after each commit has become visible, to wake the jobs that follow commits. They must be quick."""
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._writing = threading.RLock()

    def monotonic_ns(self) -> int:
        """Return the time by which jobs are due. Threads wait in real time, whatever the database's clock."""
        return monotonic_ns() if self.uses_threads else self.clock.monotonic_ns()

    @property
    def jobs(self) -> list[Job]:
        """The jobs, in the order in which they were added."""
        return list(self._jobs.copy())

    def add(
        self,
        policy: Policy,
        step: Step,
        name: str = "",
        waiting: Callable[[], int] = int,
        matters: Callable[[], bool] = lambda: True,
        after_step: Callable[[], None] = lambda: None,
    ) -> Job:
        """Return a new job, which takes no step by itself before ``Job.start``."""
        job = Job(self, policy, step, name, waiting, matters, after_step)
        self._jobs[job] = None
        return job

    def remove(self, job: Job) -> None:
        """Cancel and forget a job that has no more work."""
        job.discard()
        self._jobs.pop(job, None)

    def run_due(self) -> int:
        """Take the steps that are due in the calling thread, until none is. Return their number."""
        total = 0
        while count := sum(job.run_if_due() for job in self.jobs):
            total += count
        return total

    def take_announcement(self) -> Failure | None:
        """Return the failure of a job that keeps failing, once until the job has worked again."""
        for job in self.jobs:
            failure, is_lasting = job.failure, self.monotonic_ns() - job.failing_since_ns >= LASTING_NS
            if failure is not None and is_lasting and not job.was_announced:
                job.was_announced = True
                return failure
        return None

    @contextmanager
    def writing(self) -> Generator[None]:
        """Keep the directory locked while a job that closing does not await writes a file in it.

        Raises:
            DatabaseClosed: the directory may have a new holder.
        """
        with self._writing:
            if self._is_closed:
                raise DatabaseClosed("The database is closed.")
            yield

    def close(self) -> None:
        """Start no more steps, and wait for those that may write files. Do not hold the writer lock.

        All jobs are cancelled before any is awaited, since the end of one may wake another.
        """
        self.is_closing = True
        for job in self.jobs:
            job.cancel()
        for job in self.jobs:
            if job.policy.is_awaited:
                job.stop()
        with self._writing:
            self._is_closed = True
