"""Background builds of large indexes, vector graphs and written words, which do not block writers.

Only an open database has a builder. Historical views fill indexes synchronously and build no graphs.
Closing discards an unfinished build, or the current step of a graph. Recovery leaves it to the next builder.
"""

from __future__ import annotations

import atexit
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final
from weakref import ref

from memoradb.core.cancellation import CURRENT, Cancellation, check_cancelled
from memoradb.core.clock import SystemClock
from memoradb.core.errors import Cancelled, SnapshotTooOld, StorageError
from memoradb.core.heap import give_back_freed_memory

from ..background import BackgroundFailures, Task
from ..index.declared import Postponed
from ..index.index import Index
from ..index.populating import ONLINE_ROWS_MIN, PopulatingIndex
from ..index.rebuilt import RebuiltIndex
from .search_indexes import fulltext, is_fulltext, is_vector, vector_index

if TYPE_CHECKING:
    from .graph_store import GraphStore
    from .snapshot import Snapshot

UNSAVED_ROWS_MAX: Final = 16_384
"""Number of newly linked vectors that triggers a checkpoint. Bounds the work that a crash loses."""

ATTEMPTS: Final = 3
"""Maximum build attempts if snapshots expire. The last attempt holds the writer lock."""

CATCH_UP: Final = 500
"""Number of changed elements by which the backlog shrinks each time the builder takes the writer lock."""

TURN_SECONDS: Final = 0.000_2
"""Pause between two steps of catching up, in which a waiting writer gets the lock."""

EXIT_SECONDS: Final = 2.0
"""Maximum wait for a cancelled build when the program ends without closing the database."""

PATIENCE_SECONDS: Final = 0.005
"""Interval at which a build checks whether it should resume, or can publish its index between commits."""

RESUME_SECONDS: Final = 0.25
"""Delay of a resumed build that no search waits for, so that it does not slow opening and the first statements."""


class _While(Cancellation):
    """A token that cancels a build once it is no longer wanted."""

    def __init__(self, is_wanted: Callable[[], bool]) -> None:
        super().__init__(SystemClock())
        self._is_wanted = is_wanted

    def check(self) -> None:
        if not self._is_wanted():
            raise Cancelled("The index was dropped, or the database is closing.")


class IndexBuilder:
    """Runs one thread per index build."""

    def __init__(
        self, store: GraphStore, write_lock: AbstractContextManager[Any], rows_min: int = ONLINE_ROWS_MIN
    ) -> None:
        self._store = store
        self._write_lock = write_lock
        self._rows_min = rows_min
        self._threads: dict[Index, threading.Thread] = {}
        """The running builds. Guarded by ``_completed``."""
        self.failures = BackgroundFailures()
        self._stopping = threading.Event()
        self._completed = threading.Condition()
        self.pace: Callable[[int], None] = lambda _: None
        """Called with the element count after each build step. It may block to throttle the build."""
        self.on_built: Callable[[], None] = lambda: None
        """Called when a build has made something that a checkpoint should store."""
        self.on_rebuilt: Callable[[], None] = lambda: None
        """Called when the first use of an index has built a part that the latest checkpoint lacks."""

    def takes(self, rows: int) -> bool:
        """Return whether an index over ``rows`` elements should be built in the background."""
        return rows >= self._rows_min and not self._stopping.is_set()

    def start(self, index: PopulatingIndex, snapshot: Snapshot) -> None:
        """Start building ``index`` from ``snapshot``. The writer calls this, then queues later changes."""
        self._spawn(index, lambda: self._populate(index, snapshot))

    def resume(self) -> None:
        """Start the builds that recovery has postponed, and continue unfinished graphs."""
        store = self._store
        with self._write_lock:
            for name, index in store.indexes.items():
                if not isinstance(index, Postponed):
                    continue
                if isinstance(target := store.make_index(index.definition), RebuiltIndex):
                    store.refill_later(index.definition, index.segments)
                else:
                    resumed = PopulatingIndex(target, is_resumed=True)
                    store.indexes = {**store.indexes, name: resumed}
                    self.start(resumed, store.pin())
            store.refresh()
        self.renew()

    def renew(self) -> None:
        """Start work on the graphs and written words that indexes lack. Any thread may call this."""
        for index in self._store.indexes.values():
            if is_vector(index) and index not in self._threads and index.is_due(self._store.position):
                self._spawn(index, partial(self._link, index))
            elif is_fulltext(index) and index.lacks_written_words:
                self._spawn(index, partial(self._add_written_words, index))

    def is_building(self, name: str | None) -> bool:
        """Return whether a thread is working on an index, or on any if ``name`` is None."""
        with self._completed:
            return any(name in (None, index.definition.name) for index in self._threads)

    def _spawn(self, index: Index, build: Callable[[], bool]) -> None:
        """Run ``build`` in a thread, unless the index has one. It returns whether it has succeeded."""

        def run() -> None:
            CURRENT.set(_While(lambda: self._is_wanted(index)))
            has_succeeded = False
            try:
                has_succeeded = build()
            finally:
                with self._completed:
                    del self._threads[index]
                    if not self._threads:
                        atexit.unregister(self._join)
                    if has_succeeded:
                        self.renew()
                    self._completed.notify_all()

        with self._completed:
            if index not in self._threads and not self._stopping.is_set():
                thread = threading.Thread(target=run, name=f"memoradb index {index.definition.name}", daemon=True)
                thread.start()
                self._threads[index] = thread
                atexit.register(self._join, EXIT_SECONDS)  # a thread that returns from C++ during exit would abort

    def _link(self, index: vector_index.VectorIndex) -> bool:
        """Run one step of a graph's build. After a failure, searches scan and later writes cause a retry."""
        head, name, has_linked = self._store.head(), index.definition.name, False
        try:
            with suppress(SnapshotTooOld):
                has_linked = index.build_step(vector_index.Source(head.property, head.position))
        except Cancelled:
            return False
        except Exception as error:  # the library may raise anything
            self._report("vector_graph", index, error)
            return False
        if has_linked:
            self.failures.succeeded("vector_graph", name)
            if not index.is_due(head.position):
                give_back_freed_memory()  # the previous image and the library's working copy
        if index.unsaved_rows >= UNSAVED_ROWS_MAX:
            self.on_built()
        return True

    def _add_written_words(self, index: fulltext.FulltextIndex) -> bool:
        """Complete an index of an earlier release. A search that needs the words meanwhile helps to add them."""
        self._stopping.wait(RESUME_SECONDS)
        try:
            while index.lacks_written_words:
                check_cancelled()
                head = self._store.head()
                with suppress(SnapshotTooOld):
                    index.add_written_words(head, head.position)
                self._stopping.wait(TURN_SECONDS)
        except Cancelled:
            return False
        except Exception as error:
            self._report("index", index, error)
            return False
        self.failures.succeeded("index", index.definition.name)
        self.on_built()
        return True

    def _report(self, task: Task, index: Index, error: Exception) -> None:
        """Report a failed build for as long as its index exists, without keeping the index or the store alive."""
        weak_builder, weak_index = ref(self), ref(index)

        def matters() -> bool:
            builder, failed = weak_builder(), weak_index()
            return builder is not None and failed is not None and builder._is_wanted(failed)

        self.failures.failed(task, error, index.definition.name, matters)

    def cancel(self) -> None:
        """Cancel unfinished builds without waiting for their threads, and start no more."""
        self._stopping.set()

    def _join(self, seconds: float | None = None) -> None:
        self.cancel()
        with self._completed:
            threads = list(self._threads.values())
        for thread in threads:
            thread.join(seconds)

    def stop(self) -> None:
        """Cancel unfinished builds and join their threads. Do not call this with the writer lock held."""
        self._join()
        if any(is_vector(index) and index.unsaved_rows for index in self._store.indexes.values()):
            self.on_built()

    def wait(self, done: Callable[[], bool], seconds: float) -> bool:
        """Wait up to ``seconds`` for ``done``, checking it whenever a build ends. Return its last result."""
        with self._completed:
            self._completed.wait_for(lambda: done() or self._stopping.is_set(), seconds)
        return done()

    def _populate(self, index: PopulatingIndex, snapshot: Snapshot) -> bool:
        for _ in range(round(RESUME_SECONDS / PATIENCE_SECONDS) if index.is_resumed else 0):
            if index.is_awaited or self._stopping.wait(PATIENCE_SECONDS):
                break
        try:
            self._build(index, snapshot)
        except Exception as error:
            # The index stays FAILED until the database is reopened or the index is dropped and recreated.
            index.fail(repr(error))
        if index.failure and self._is_wanted(index):
            self._report("index", index, StorageError(index.failure))
        return not index.failure

    def _build(self, index: PopulatingIndex, snapshot: Snapshot) -> None:
        for attempt in range(1, ATTEMPTS + 1):
            last = attempt == ATTEMPTS
            with self._write_lock if last else nullcontext():
                if attempt > 1:
                    with self._write_lock:
                        index.restart(self._store.make_index(index.definition))
                        snapshot = self._store.pin()
                try:
                    for rows in index.fill(snapshot):
                        check_cancelled()
                        self.pace(rows)
                    break
                except SnapshotTooOld:
                    index.is_resumed = False  # the next attempt cannot answer for earlier snapshots
        del snapshot  # allow its undo to be pruned
        if index.is_resumed:
            index.awaited(self._store.position)
        # Each step also applies all that arrived since the last one, so no writer can outrun the builder.
        for backlog in range(index.backlog - CATCH_UP, 0, -CATCH_UP):
            with self._write_lock:
                if not self._is_wanted(index):
                    return
                index.catch_up(backlog)
            self._stopping.wait(TURN_SECONDS)
        self._put_in_place(index)

    def _is_wanted(self, index: Index) -> bool:
        """Return False if the index was dropped or the database is closing."""
        return not self._stopping.is_set() and self._store.indexes.get(index.definition.name) is index

    def _put_in_place(self, index: PopulatingIndex) -> None:
        """Swap the finished index into the store and publish it to readers."""
        store, name = self._store, index.definition.name
        with self._write_lock:
            if not self._is_wanted(index):
                return
            index.catch_up()
            CURRENT.set(None)  # the token would take the swap for a drop
            store.indexes = {**store.indexes, name: index.target}
            store.schema_version += 1
            self.on_built()
        while not self._stopping.wait(0):
            with self._write_lock:
                store.refresh()
                shown = store.snapshot().has_index(index.target)
                gone = store.indexes.get(name) is not index.target
            if shown or gone:
                return
            self._stopping.wait(PATIENCE_SECONDS)
