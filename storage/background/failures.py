"""Failures of background work, which has no caller to raise them to."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Final, Literal, NamedTuple, TypeAlias

from msgspec import Struct

from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import MemoraDBError

Task: TypeAlias = Literal[
    "checkpoint",
    "merge",
    "reclaim",
    "retention",
    "log",
    "sync_watch",
    "index",
    "vector_graph",
    "purge",
    "compaction",
    "clock",
    "upgrade",
    "memory_retention",
    "embedding",
    "distilling",
    "capture",
    "sync",
    "backup",
]


class _Report(NamedTuple):
    """How the failure of a task is reported."""

    problem: str
    logger: str = "memoradb.storage"
    is_of_service: bool = False
    """Whether it usually comes from another system. Only the first is then logged, since the wording varies."""


_REPORTS: Final[dict[Task, _Report]] = {
    "checkpoint": _Report("Writing a checkpoint failed"),
    "merge": _Report("Merging new relationships failed"),
    "reclaim": _Report("Freeing deleted data failed"),
    "retention": _Report("Removing old history failed"),
    "log": _Report("Maintenance of the log failed"),
    "sync_watch": _Report("Watching for a stalled disk failed"),
    "index": _Report("Building index `{}` failed"),
    "vector_graph": _Report("Building the graph of index `{}` failed, so searches scan until it is built again"),
    "purge": _Report("Erased data is still on the disk"),
    "compaction": _Report("Deleted data is still on the disk"),
    "clock": _Report("The clock is behind the log"),
    "upgrade": _Report("Upgrading the memories failed and will be retried", "memoradb.memory.upgrades.running"),
    "memory_retention": _Report("Deleting old memories failed and will be retried", "memoradb.memory.retention"),
    "embedding": _Report("The embedder failed and will be retried", "memoradb.memory.embed.upkeep", True),
    "distilling": _Report("Distilling failed and will be retried", "memoradb.memory.distilling.worker", True),
    "capture": _Report("Capturing a turn failed and will be retried", "memoradb.server"),
    "sync": _Report("Sync failed, and is retried", "memoradb.sync", True),
    "backup": _Report("The backup failed, and is retried", "memoradb.backup", True),
}


class Failure(Struct, frozen=True):
    """The latest attempt of a task, which failed. It keeps no exception, whose traceback would keep much memory."""

    task: Task
    problem: str
    """What has failed, without the reason."""
    reason: str
    hint: str | None
    text: str
    """The exception as a string, without its class."""
    attempts: int
    """The attempts that have failed in a row."""
    matters: Callable[[], bool]
    """Returns False once the work is no longer wanted, as for a dropped index."""

    @property
    def explanation(self) -> str:
        """The reason, with its hint."""
        return f"{self.reason} {self.hint}" if self.hint else self.reason

    @property
    def message(self) -> str:
        """The line for the log and ``doctor``."""
        return f"{self.problem}: {self.explanation if _REPORTS[self.task].is_of_service else self.reason}"


class BackgroundFailures:
    """The failures of one database. A task is failing until it next succeeds. Thread-safe."""

    def __init__(self, path: str | None = None) -> None:
        self._prefix = "" if path is None else f"{path}: "
        self._lock = SectionLock()
        self._failing: dict[tuple[Task, str], Failure] = {}
        self.counts: Counter[Task] = Counter(dict.fromkeys(_REPORTS, 0))
        """Failed attempts since opening."""
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._lock = SectionLock()

    def failed(
        self, task: Task, error: BaseException, name: str = "", matters: Callable[[], bool] = lambda: True
    ) -> Failure:
        """Record a failure, and log it unless the previous attempt failed in the same way.

        ``name`` tells several jobs of one task apart, such as the builds of two indexes.
        """
        report, is_expected = _REPORTS[task], isinstance(error, MemoraDBError)
        reason, hint = (error.message, error.hint) if isinstance(error, MemoraDBError) else (repr(error), None)
        with self._lock:
            previous = self.latest(task, name)
            attempts = 1 if previous is None else previous.attempts + 1
            failure = Failure(task, report.problem.format(name), reason, hint, str(error), attempts, matters)
            self._failing[task, name] = failure
            self.counts[task] += 1
        if previous is None or (previous.reason != reason and not report.is_of_service):
            import logging  # slow to load

            traceback = None if is_expected or report.is_of_service else error
            logging.getLogger(report.logger).warning("%s%s", self._prefix, failure.message, exc_info=traceback)
        return failure

    def succeeded(self, task: Task, name: str = "") -> None:
        """Record that a task works."""
        with self._lock:
            self._failing.pop((task, name), None)

    def latest(self, task: Task, name: str = "") -> Failure | None:
        """Return the failure of a task's latest attempt, if it has failed."""
        failure = self._failing.get((task, name))
        return failure if failure is not None and failure.matters() else None

    def is_failing(self, task: Task) -> bool:
        """Return whether the latest attempt of a task failed."""
        return any(failure.task == task for failure in self.current())

    def current(self) -> list[Failure]:
        """Return the failures that no success has followed."""
        with self._lock:
            return [failure for failure in self._failing.values() if failure.matters()]

    def metrics(self) -> dict[str, int]:
        """Return the values for ``Engine.metrics``."""
        return {"background_failing": len(self.current()), "background_failures": self.counts.total()}
