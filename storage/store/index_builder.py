"""Background builds of large indexes, which do not block writers.

Only an open database has a builder. Recovery, replicas and historical views build synchronously, with the same result.
An unfinished build is discarded on close and redone on the next open.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.cancellation import check_cancelled
from memoradb.core.errors import SnapshotTooOld

from ..index.index import Index
from ..index.populating import PopulatingIndex
from ..index.rebuilt import RebuiltIndex
from ..vector.vector_index import VectorIndex

if TYPE_CHECKING:
    from .graph_store import GraphStore
    from .snapshot import Snapshot

ONLINE_ROWS_MIN: Final = 20_000
"""Minimum number of elements for a background build. Smaller builds cause no noticeable pause."""

ATTEMPTS: Final = 3
"""Maximum build attempts if snapshots expire. The last attempt holds the writer lock."""

CATCH_UP: Final = 500
"""Number of changed elements by which the backlog shrinks each time the builder takes the writer lock."""

TURN_SECONDS: Final = 0.000_2
"""Pause between two steps of catching up, in which a waiting writer gets the lock."""

PATIENCE_SECONDS: Final = 0.005
"""Delay between attempts to publish a finished index while commits are in flight."""


class IndexBuilder:
    """Runs one thread per index build."""

    def __init__(
        self, store: GraphStore, write_lock: AbstractContextManager[Any], rows_min: int = ONLINE_ROWS_MIN
    ) -> None:
        self._deferred: dict[Callable[[], None], tuple[threading.Event, list[BaseException]]] = {}
        self._store = store
        self._write_lock = write_lock
        self._rows_min = rows_min
        self._threads: list[threading.Thread] = []
        self._stopping = threading.Event()
        self._completed = threading.Condition()
        self.pace: Callable[[int], None] = lambda _: None
        """Called with the element count after each build step. It may block to throttle the build."""
        self.on_built: Callable[[], None] = lambda: None
        """Called when an index of a kind that checkpoints store has come online."""

    def takes(self, rows: int) -> bool:
        """Return whether an index over ``rows`` elements should be built in the background."""
        return rows >= self._rows_min and not self._stopping.is_set()

    def start(self, index: PopulatingIndex, snapshot: Snapshot) -> None:
        """Start building ``index`` from ``snapshot``. The writer calls this, then queues later changes."""
        self._threads = [thread for thread in self._threads if thread.is_alive()]
        name = f"memoradb index {index.definition.name}"
        thread = threading.Thread(target=self._run, args=(index, snapshot), name=name, daemon=True)
        self._threads.append(thread)
        thread.start()

    def renew(self, index: Index) -> None:
        """Start rebuilding a vector index's search graph in the background if it has degraded. Writer only."""
        name = f"memoradb graph {index.definition.name}"
        if not isinstance(index, VectorIndex) or not index.is_worn or self._stopping.is_set():
            return
        self._threads = [thread for thread in self._threads if thread.is_alive()]
        if all(thread.name != name for thread in self._threads):
            thread = threading.Thread(target=index.seal, args=(lambda: self._is_wanted(index),), name=name, daemon=True)
            self._threads.append(thread)
            thread.start()

    def stop(self) -> None:
        """Cancel unfinished builds and join their threads. Do not call this with the writer lock held."""
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def await_build(self, build: Callable[[], None]) -> None:
        """Run ``build`` in a thread, unless it is running already, and wait for it.

        Cancellation ends only the wait. Otherwise statements with a short time limit would never get their index.
        """
        done, errors = found = self._deferred.setdefault(build, mine := (threading.Event(), []))

        def run() -> None:
            try:
                build()
            except BaseException as error:
                errors.append(error)
            del self._deferred[build]
            done.set()

        if found is mine:
            try:
                threading.Thread(target=run, name="memoradb-rebuild", daemon=True).start()
            except RuntimeError:  # no thread can be started
                run()
        while not done.wait(0.002):
            check_cancelled()
        if errors:
            raise errors[0]

    def wait(self, done: Callable[[], bool], seconds: float) -> bool:
        """Wait up to ``seconds`` for ``done``, checking it whenever a build ends. Return its last result."""
        with self._completed:
            self._completed.wait_for(lambda: done() or self._stopping.is_set(), seconds)
        return done()

    def _run(self, index: PopulatingIndex, snapshot: Snapshot) -> None:
        try:
            self._build(index, snapshot)
        except Exception as error:
            # The index stays FAILED until the database is reopened or the index is dropped and recreated.
            index.fail(repr(error))
        finally:
            with self._completed:
                self._completed.notify_all()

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
                        if not self._is_wanted(index):
                            return
                        self.pace(rows)
                    break
                except SnapshotTooOld:
                    continue
        del snapshot  # allow its undo to be pruned
        if isinstance(index.target, VectorIndex):
            index.target.seal(lambda: self._is_wanted(index))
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
            store.indexes = {**store.indexes, name: index.target}
            store.schema_version += 1
            if not isinstance(index.target, RebuiltIndex):
                self.on_built()
        while not self._stopping.wait(0):
            with self._write_lock:
                store.refresh()
                shown = store.snapshot().has_index(index.target)
                gone = store.indexes.get(name) is not index.target
            if shown or gone:
                return
            self._stopping.wait(PATIENCE_SECONDS)
