"""Background builds of large indexes, vector graphs and written words, which do not block writers.

Only an open database has a builder. Historical views fill indexes synchronously and build no graphs.
Each index that is being built has a job. Independent graphs of one index get further ones while cores and memory are
free; a graph is always built by one thread.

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

from memoradb.core.concurrency.cancellation import CURRENT, check_cancelled, while_waiting
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.concurrency.greenlets import Yielding
from memoradb.core.concurrency.locks import SectionCondition
from memoradb.core.errors import Cancelled, SnapshotTooOld
from memoradb.core.ram.heap import give_back_freed_memory

from ..background.job import Job, Policy, Step
from ..background.supervisor import Supervisor
from ..index.declared import Postponed
from ..index.index import Index
from ..index.populating import ONLINE_ROWS_MIN, PopulatingIndex
from ..index.rebuilt import RebuiltIndex
from ..vector_costs import IMAGE_BYTES_MAX
from .free_cores import FREE_CORES
from .search_indexes import fulltext, is_fulltext, is_vector, vector_index

if TYPE_CHECKING:
    from ..memory_limit import MemoryPool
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
"""Interval at which a build checks whether it can publish its index, and a waiting write whether it is cancelled."""

RESUME_SECONDS: Final = 0.25
"""Delay of a resumed build that no search waits for, so that it does not slow opening and the first statements."""

GRAPH_BUILD_BYTES: Final = 3 * IMAGE_BYTES_MAX
"""The most that a step of a graph's build holds: the joined codes, the library's working copy and the new image."""

_RETRY_SECONDS: Final = 5.0, 300.0
_INDEX: Final = Policy("index", _RETRY_SECONDS)
_GRAPH: Final = Policy("vector_graph", _RETRY_SECONDS)


class _While(Yielding):
    """A token that cancels a build once it is no longer wanted, and reports the build's processor time."""

    def __init__(self, is_wanted: Callable[[], bool]) -> None:
        super().__init__()
        self._is_wanted = is_wanted
        self.report = FREE_CORES.reporter()

    def check(self) -> None:
        self.report()
        super().check()
        if not self._is_wanted():
            raise Cancelled("The index was dropped, or the database is closing.")


class IndexBuilder:
    """Runs the builds of one store as background jobs."""

    def __init__(
        self,
        store: GraphStore,
        write_lock: AbstractContextManager[Any],
        supervisor: Supervisor,
        rows_min: int = ONLINE_ROWS_MIN,
        *,
        memory: MemoryPool,
        on_built: Callable[[], None],
        on_rebuilt: Callable[[], None],
    ) -> None:
        self._store = store
        self._write_lock = write_lock
        self._supervisor = supervisor
        self._rows_min = rows_min
        self._jobs: dict[Job, Index] = {}
        """The unfinished builds. Guarded by ``_completed``."""
        self._failed: set[Job] = set()
        """Those of them that wait for a retry."""
        self._steps: set[_While] = set()
        """The steps that are running. Guarded by ``_completed``."""
        self.memory = memory
        """Limits the number of graphs of one index that are built at once."""
        self._stopping = threading.Event()
        self._completed = SectionCondition()
        self.pace: Callable[[int], None] = lambda _: None
        """Called with the element count after each build step. It may block to throttle the build."""
        self.on_built = on_built
        """Called when a build has made something that a checkpoint should store."""
        self.on_rebuilt = on_rebuilt
        """Called when the first use of an index has built a part that the latest checkpoint lacks."""
        reset_in_children(self)

    def _after_fork(self) -> Callable[[], None] | None:
        self._completed = SectionCondition()
        inherited, self._jobs = self._jobs, {}
        self._failed = set()
        self._steps = set()
        if self._supervisor.has_files or not inherited:  # the parent owns the files
            return None
        return partial(self._start_again, inherited)

    def _start_again(self, inherited: dict[Job, Index]) -> None:
        """In a forked child, repeat the builds that the parent's threads had begun."""
        for job, index in inherited.items():
            self._supervisor.remove(job)
            if isinstance(index, PopulatingIndex):
                self._ensure_job(index, _INDEX, partial(self._populate, index, []), 0.0)
        self.renew()

    def takes(self, rows: int) -> bool:
        """Return whether an index over ``rows`` elements should be built in the background."""
        return rows >= self._rows_min and not self._stopping.is_set()

    def start(self, index: PopulatingIndex, snapshot: Snapshot) -> None:
        """Start building ``index`` from ``snapshot``. The writer calls this, then queues later changes."""
        with self._completed:
            # In a list, so that the job does not keep the snapshot's undo for the whole build.
            job = self._add(index, _INDEX, partial(self._populate, index, [snapshot]))
            if job is not None:
                job.waiting, index.on_awaited = lambda: index.total - index.done + index.backlog, job.wake
                job.start(RESUME_SECONDS if index.is_resumed else 0.0)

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
        """Start work on outdated indexes, and on lacking graphs and written words. Any thread may call this."""
        for index in self._store.indexes.values():
            if is_vector(index) and index.is_due(self._store.position):
                self._ensure_job(index, _GRAPH, partial(self._link, index), 0.0)
            elif is_fulltext(index) and index.is_outdated:
                self._replace(index)
            elif is_fulltext(index) and index.lacks_written_words:
                self._ensure_job(index, _INDEX, partial(self._add_written_words, index), RESUME_SECONDS)

    def _replace(self, index: fulltext.FulltextIndex) -> None:
        """Build an index again with today's analyzer."""
        with self._completed:
            if index.successor is None:
                index.successor = PopulatingIndex(self._store.make_index(index.definition), replaces=index)
            self._ensure_job(index.successor, _INDEX, partial(self._populate, index.successor, []), RESUME_SECONDS)

    def is_building(self, name: str | None) -> bool:
        """Return whether a job is working on an index, or on any if ``name`` is None."""
        with self._completed:
            working = (index for job, index in self._jobs.items() if job not in self._failed)
            return any(name in (None, index.definition.name) for index in working)

    def _ensure_job(self, index: Index, policy: Policy, build: Step, seconds: float) -> None:
        """Start a job for an index that has none, or retry its failed one now."""
        with self._completed:
            jobs = [job for job, built in self._jobs.items() if built is index]
            if all(job in self._failed for job in jobs):
                job = jobs[0] if jobs else self._add(index, policy, build)
                if job is not None:
                    self._failed.discard(job)
                    job.start(seconds)

    def _add(self, index: Index, policy: Policy, build: Step) -> Job | None:
        """Return a job that ends when ``build`` returns None, or None if the builder has stopped. Requires the lock."""
        if self._stopping.is_set():
            return None
        is_done = False

        def step() -> float | None:
            nonlocal is_done
            token = _While(partial(self._is_wanted, index))
            with self._completed:
                self._failed.discard(job)
                self._steps.add(token)
            previous, seconds = CURRENT.set(token), None
            try:
                with suppress(Cancelled), FREE_CORES.building():
                    seconds = build()
            finally:
                token.report()
                CURRENT.reset(previous)
                with self._completed:
                    self._steps.discard(token)
            is_done = seconds is None
            return seconds

        def after_step() -> None:
            with self._completed:
                if is_done or self._stopping.is_set():
                    self._remove(job)
                    self.renew()
                elif job.failure is not None or not self._is_wanted(index):
                    self._failed.add(job)
                self._completed.notify_all()

        job = self._supervisor.add(
            policy, step, index.definition.name, matters=_while_wanted(self, index), after_step=after_step
        )
        if not self._jobs:
            atexit.register(self.cancel, EXIT_SECONDS)  # a thread that returns from C++ during exit would abort
        self._jobs[job] = index
        return job

    def _remove(self, job: Job) -> None:
        self._supervisor.remove(job)
        self._jobs.pop(job, None)
        self._failed.discard(job)
        if not self._jobs:
            atexit.unregister(self.cancel)

    def _link(self, index: vector_index.VectorIndex, is_extra: bool = False) -> float | None:
        """Run one step of a graph's build. While it fails, searches scan.

        An extra job ends after a step during which statements or the program have needed its core.
        """
        check_cancelled()
        head, has_linked = self._store.head(), False
        with suppress(SnapshotTooOld):
            source = vector_index.Source(head.property, head.position)
            has_linked = index.build_step(source, partial(self._add_extra_job, index))
        if has_linked and not index.is_due(head.position):
            give_back_freed_memory()  # the previous image and the library's working copy
        if index.has_unused_rows:  # now, since they cannot be dropped during a step
            with self._write_lock:
                self._store.prune()
        if index.unsaved_rows >= UNSAVED_ROWS_MAX:
            self.on_built()
        is_wanted = not is_extra or FREE_CORES.count >= 0
        return 0.0 if is_wanted and index.is_due(self._store.position) else None

    def _add_extra_job(self, index: vector_index.VectorIndex) -> None:
        """Build another graph of an index at the same time, if there is a core and the memory for it."""
        has_memory = self.memory.free_bytes > (FREE_CORES.builds + 1) * GRAPH_BUILD_BYTES
        # Otherwise each retry of a failing build would add a job that fails too.
        is_failing = self._supervisor.failures.latest("vector_graph", index.definition.name) is not None
        if has_memory and not is_failing and FREE_CORES.count > 0:
            with self._completed:
                if job := self._add(index, _GRAPH, partial(self._link, index, is_extra=True)):
                    job.start()

    def _add_written_words(self, index: fulltext.FulltextIndex) -> float | None:
        """Add to an index of an earlier release. A search that needs the words meanwhile helps to add them."""
        check_cancelled()
        head = self._store.head()
        with suppress(SnapshotTooOld):
            index.add_written_words(head, head.position)
        if index.lacks_written_words:
            return TURN_SECONDS
        self.on_built()
        return None

    def cancel(self, seconds: float | None = 0.0) -> None:
        """Cancel unfinished builds, start no more, and wait up to ``seconds`` for each.

        A build that has not begun takes its last step now. That tells the searches that wait for it, and ends its job,
        which would otherwise keep a replaced store and its mapped files.
        """
        with self._completed:
            self._stopping.set()
            for job in [job for job in self._jobs if job in self._failed]:
                self._remove(job)
            jobs = list(self._jobs)
        for job in jobs:
            job.finish(seconds)

    def stop(self) -> None:
        """Cancel unfinished builds and wait for them. Do not call this with the writer lock held."""
        self.cancel(None)
        if any(is_vector(index) and index.unsaved_rows for index in self._store.indexes.values()):
            self.on_built()

    def wait(self, done: Callable[[], bool], seconds: float) -> bool:
        """Wait up to ``seconds`` for ``done``, checking it whenever a build ends. Return its last result."""
        with self._completed:
            self._completed.wait_for(lambda: done() or self._stopping.is_set(), seconds)
        return done()

    def await_steps(self) -> None:
        """Wait for the running steps, whose snapshots keep what was deleted since they began.

        Cancellable. Do not call this with the writer lock held.
        """
        with self._completed:
            running = set(self._steps)
            while not running.isdisjoint(self._steps):
                while_waiting()
                self._completed.wait(PATIENCE_SECONDS)

    def _populate(self, index: PopulatingIndex, snapshots: list[Snapshot]) -> None:
        """Build an index from the snapshot that ``start`` was given, or in a retry from a new one."""
        try:
            check_cancelled()
            self._build(index, snapshots.pop() if snapshots else None)
        except Exception as error:
            index.fail(repr(error))  # it is FAILED until the next attempt
            raise

    def _build(self, index: PopulatingIndex, snapshot: Snapshot | None) -> None:
        for attempt in range(1, ATTEMPTS + 1):
            last = attempt == ATTEMPTS
            with self._write_lock if last else nullcontext():
                if snapshot is None or attempt > 1:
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
        if isinstance(index, PopulatingIndex) and index.replaces is not None:
            index = index.replaces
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
            index.replaces = None  # without the cycle, the replaced index is freed with its last reader
            self.on_built()
        while not self._stopping.wait(0):
            with self._write_lock:
                store.refresh()
                shown = store.snapshot().has_index(index.target)
                gone = store.indexes.get(name) is not index.target
            if shown or gone:
                return
            self._stopping.wait(PATIENCE_SECONDS)


def _while_wanted(builder: IndexBuilder, index: Index) -> Callable[[], bool]:
    """Return whether a failed build still matters, without keeping the index or the store alive."""
    weak_builder, weak_index = ref(builder), ref(index)

    def matters() -> bool:
        builder, index = weak_builder(), weak_index()
        return builder is not None and index is not None and builder._is_wanted(index)

    return matters
