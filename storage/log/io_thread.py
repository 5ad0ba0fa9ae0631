"""Run blocking calls in another thread, because a thread cannot leave a sync that hangs."""

from __future__ import annotations

import threading
from collections.abc import Callable
from queue import Empty, SimpleQueue
from typing import Final

from memoradb.core.concurrency import sections
from memoradb.core.outcomes import overdue

IDLE_SECONDS: Final = 0.02
"""Time without a job after which the thread ends, so that it needs no closing. Starting one takes far less."""


class IoThread:
    """Runs jobs in order, in a thread that exists only while there are any. It never keeps the process alive."""

    def __init__(self) -> None:
        self._jobs: SimpleQueue[Callable[[], None]] = SimpleQueue()
        self._lock = threading.Lock()
        self._is_running = False

    def submit(self, job: Callable[[], None]) -> None:
        """Queue a job, which must not raise."""
        with self._lock:
            self._jobs.put(job)
            was_running, self._is_running = self._is_running, True
        if not was_running:
            try:
                sections.OwnThread(target=self._run, name="memoradb-io").start()
            except RuntimeError:  # the system refuses another thread, or Python is exiting
                self._run()

    def call(self, work: Callable[[], None], seconds: float) -> None:
        """Run ``work`` and raise its error. After ``seconds``, raise DeadlineExceeded while the work goes on."""
        outcome: SimpleQueue[BaseException | None] = SimpleQueue()

        def job() -> None:
            try:
                work()
            except BaseException as error:
                outcome.put(error)
            else:
                outcome.put(None)

        self.submit(job)
        try:
            error = outcome.get(timeout=as_timeout(seconds))
        except Empty:
            raise overdue() from None
        if error is not None:
            raise error

    def _run(self) -> None:
        while True:
            try:
                self._jobs.get(timeout=IDLE_SECONDS)()
            except Empty:
                with self._lock:
                    if self._jobs.empty():
                        self._is_running = False
                        return


def as_timeout(seconds: float) -> float:
    """Clamp a time to the range that locks and queues accept."""
    return min(max(seconds, 0.0), threading.TIMEOUT_MAX / 2)
