"""What becomes of an open database when its process forks."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack

from memoradb.core.concurrency.forks import hold_during_forks, reset_in_children

from .store.reclaimer import Reclaimer
from .transactions.commit_pipeline import CommitPipeline
from .transactions.current_store import CurrentStore
from .transactions.writer_lock import WriterLock


class ForkedCopy:
    """Gives a child a consistent copy of an in-memory database. It acts while its owner keeps it."""

    def __init__(
        self, current: CurrentStore, pipeline: CommitPipeline, writer_lock: WriterLock, reclaimer: Reclaimer
    ) -> None:
        self._current = current
        self._pipeline = pipeline
        self._writer_lock = writer_lock
        self._reclaimer = reclaimer
        hold_during_forks(self)

    def _before_fork(self) -> Callable[[], None]:
        """Wait until no other thread is changing the graph."""
        with ExitStack() as held:
            held.enter_context(self._reclaimer.paused())
            if not self._writer_lock.is_mine():
                held.enter_context(self._writer_lock.held(lambda: None))
            held.enter_context(self._pipeline.paused())
            store = self._current.store
            store.publish(store.position)  # the child lacks the thread that was about to
            return held.pop_all().close

    def _after_fork(self) -> None:
        self._writer_lock.waiting.clear()


class ClosedInChild:
    """Closes a child's copy of a database with files. It acts while its owner keeps it."""

    def __init__(self, current: CurrentStore, writer_lock: WriterLock) -> None:
        self._current = current
        self._writer_lock = writer_lock
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._current.is_closed = True  # the parent owns the files, and this copy of the graph would fall behind
        self._writer_lock.waiting.clear()
