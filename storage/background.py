"""Failures of background work, which has no caller to raise them to.

Each task reports here. The log, the metrics, the health routes and ``doctor`` all show this one record.
"""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import Final, Literal, TypeAlias

from msgspec import Struct

from memoradb.core.errors import MemoraDBError

Task: TypeAlias = Literal["checkpoint", "merge", "retention", "log", "index", "vector_graph", "purge", "clock"]

_PROBLEMS: Final[dict[Task, str]] = {
    "checkpoint": "Writing a checkpoint failed",
    "merge": "Merging new relationships failed",
    "retention": "Removing old history failed",
    "log": "Maintenance of the log failed",
    "index": "Building index `{}` failed",
    "vector_graph": "Building the graph of index `{}` failed, so searches scan until it is built again",
    "purge": "Erased data is still on the disk",
    "clock": "The clock is behind the log",
}


class Failure(Struct, frozen=True):
    """The latest attempt of a task, which failed."""

    task: Task
    message: str
    matters: Callable[[], bool]
    """Returns False once the work is no longer wanted, as for a dropped index."""


class BackgroundFailures:
    """The failures of one database. A task is failing until it next succeeds. Thread-safe."""

    def __init__(self, path: str | None = None) -> None:
        self._prefix = "" if path is None else f"{path}: "
        self._lock = threading.Lock()
        self._failing: dict[tuple[Task, str], Failure] = {}
        self.counts: Counter[Task] = Counter(dict.fromkeys(_PROBLEMS, 0))
        """Failed attempts since opening."""

    def failed(self, task: Task, error: Exception, name: str = "", matters: Callable[[], bool] = lambda: True) -> None:
        """Record a failure, and log it unless the previous attempt failed in the same way. ``name`` is an index's."""
        message = f"{_PROBLEMS[task].format(name)}: {reason_of(error)}"
        with self._lock:
            self.counts[task] += 1
            previous = self._failing.get((task, name))
            self._failing[task, name] = Failure(task, message, matters)
        if previous is None or previous.message != message or not previous.matters():
            import logging  # slow to load

            unexpected = None if isinstance(error, MemoraDBError) else error
            logging.getLogger("memoradb.storage").warning("%s%s", self._prefix, message, exc_info=unexpected)

    def succeeded(self, task: Task, name: str = "") -> None:
        """Record that a task works."""
        with self._lock:
            self._failing.pop((task, name), None)

    @contextmanager
    def watching(self, task: Task) -> Generator[None]:
        """Record the outcome of a block. Its exception is raised again."""
        try:
            yield
        except Exception as error:
            self.failed(task, error)
            raise
        self.succeeded(task)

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


def reason_of(error: Exception) -> str:
    """Describe an error in one line."""
    return error.message if isinstance(error, MemoraDBError) else repr(error)
