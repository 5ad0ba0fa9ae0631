"""Disk work that a voter hands to its driver, so that its timers never wait for a disk."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
from typing import Any, TypeVar

from memoradb.core.errors import StorageError

_T = TypeVar("_T")


class Lane(Enum):
    """A queue of jobs that run one at a time, in order. Lanes run independently."""

    LOG = "log"
    """Writes and syncs the log. Commits wait for this lane only."""
    FILES = "files"
    """Reads old entries, and reads, writes and verifies checkpoint files."""
    UPKEEP = "upkeep"
    """Preallocates, compresses and removes log segments, and reads and writes history for ``backfill``."""


class Job:
    """One piece of disk work. Call ``run`` in the thread of its lane, then pass it to ``Voter.done``."""

    __slots__ = ("_error", "_failed", "_result", "_then", "_work", "lane")

    def __init__(
        self,
        lane: Lane,
        work: Callable[[], _T],
        then: Callable[[_T], object] = lambda _: None,
        failed: Callable[[StorageError], object] | None = None,
    ) -> None:
        """``then`` gets the result of ``work``, or ``failed`` its error. Both run in the voter's thread."""
        self.lane = lane
        self._work = work
        self._then: Callable[[Any], object] = then
        self._failed = failed
        self._result: object = None
        self._error: Exception | None = None

    def run(self) -> None:
        """Do the work, and keep its result or error."""
        try:
            self._result = self._work()
        except Exception as error:
            self._error = error

    def finish(self) -> None:
        """Deliver the outcome. An error that the job does not handle is raised."""
        if self._error is None:
            self._then(self._result)
        elif self._failed is not None and isinstance(self._error, StorageError):
            self._failed(self._error)
        else:
            raise self._error
