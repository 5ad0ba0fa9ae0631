"""The voter's ``LogStore``. It queues records; one job at a time writes and syncs all that are queued.

If the disk is full, the records stay queued and unacknowledged until a later attempt succeeds.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from memoradb.consensus.log_store import HARD_STATE
from memoradb.core.errors import DiskFull, StorageError
from memoradb.storage.background.failures import BackgroundFailures
from memoradb.storage.log.maintenance import SEGMENTS_WAITING_MAX
from memoradb.storage.log.writer import LogWriter

from ..jobs import Job, Lane


class QueuedLog:
    """Defers all work on a ``LogWriter`` to jobs. Positions count the queued steps."""

    def __init__(self, writer: LogWriter, start: Callable[[Job], None]) -> None:
        self._writer = writer
        self._start = start
        self.appended = self.durable = 0
        self.is_full = False
        self._last_index = writer.group().index
        self._steps: deque[Callable[[], object]] = deque()
        """The voter appends steps, and a job removes those that it has done."""
        self._is_writing = self._is_tending = self._needs_tending = False
        self._marked = b""
        """The term and vote last copied to the superblock."""
        self._seen = self._rested = 0
        """``appended`` at the latest call of ``rest``, and when the log was last found idle."""
        self._horizon = 0
        self.is_lent = False
        """Whether the engine may be rewriting full segments, which then must be neither compressed nor removed."""
        writer.gathers = True
        self._failures = BackgroundFailures()
        writer.on_due = self._tend_soon

    # --- as a LogStore

    def append(self, payload: bytes, kind: int, *, term: int = 0, group: int = 0, time_us: int = 0) -> int:
        self.queue(partial(self._writer.append, payload, kind, term=term, time_us=time_us))
        self._last_index += kind != HARD_STATE
        return self._last_index

    def cut(self, index: int, group: int = 0) -> None:
        self.restart(index, partial(self._writer.cut, index))

    def commit(self, index: int, group: int = 0) -> None:
        self._steps.append(partial(self._writer.commit, index))  # not worth a job of its own

    # --- other steps

    def queue(self, step: Callable[[], object]) -> None:
        """Queue a step, which later replies wait for. It is repeated if it raises DiskFull."""
        self._steps.append(step)
        self.appended += 1

    def restart(self, index: int, step: Callable[[], object]) -> None:
        """Queue a step after which the log ends at ``index``."""
        self.queue(step)
        self._last_index = index

    def forget(self, horizon: int) -> None:
        """Have the segments before the entry at ``horizon`` removed."""
        if horizon > self._horizon:
            self._horizon = horizon
            self._tend_soon()

    def rest(self, must_probe: bool = False) -> None:
        """Try a full disk again, or update the superblock if nothing was written since the previous call.

        With ``must_probe``, write even to an idle log, to find out whether a slow engine is waiting for the disk.
        """
        if self.is_full:
            self._begin_writing()
        elif self._seen == self.appended != self._rested:
            self.queue(self._mark)
            self._rested = self.appended
            self._tend_soon()
        elif must_probe and self.durable == self.appended:
            self.queue(self._mark)
        self._seen = self.appended

    # --- jobs

    def work(self) -> None:
        """Start the jobs that are due."""
        if self.durable < self.appended and not self.is_full:
            self._begin_writing()
        if self._needs_tending and not (self._is_tending or self.is_lent):
            self._needs_tending, self._is_tending = False, True
            self._start(Job(Lane.UPKEEP, self._tend, self._tended, self._tended))

    def _begin_writing(self) -> None:
        if not self._is_writing:
            self._is_writing = True
            write = partial(self._write, len(self._steps), self.appended)
            self._start(Job(Lane.LOG, write, self._written, self._not_written))

    def _write(self, count: int, position: int) -> int:
        steps = self._steps
        for _ in range(count):
            steps[0]()
            steps.popleft()
        self._writer.sync()
        if self._writer.group().hard_state != self._marked:
            self._mark()
        return position

    def _mark(self) -> None:
        with suppress(DiskFull):  # the superblock only repeats what the log says
            self._writer.mark()
            self._marked = self._writer.group().hard_state

    def _written(self, position: int) -> None:
        self.durable = position
        self._is_writing = self.is_full = False

    def _not_written(self, error: StorageError) -> None:
        if not isinstance(error, DiskFull):
            raise error
        self._is_writing, self.is_full = False, True

    def _tend_soon(self) -> None:
        self._needs_tending = True

    def _tend(self) -> None:
        if self._horizon:
            self._writer.forget(self._horizon)
        self._writer.tend(0 if self._rested == self.appended else SEGMENTS_WAITING_MAX)

    def _tended(self, error: StorageError | None) -> None:
        self._is_tending = False
        if error is None:
            self._failures.succeeded("log")
        else:
            self._failures.failed("log", error)
