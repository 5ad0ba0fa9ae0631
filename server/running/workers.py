"""Hand the tasks of one event loop to worker threads, with a separate share for each client.

A client has ``ROOM`` places for short work. A task gives up its place when it turns long or has been blocked for a
while, for example on the writer lock. It keeps its thread, which costs little while ``scheduler`` has it paused.
"""

from __future__ import annotations

import asyncio
from collections import Counter, deque
from collections.abc import Callable, Hashable
from concurrent.futures import Future, wait
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple, TypeVar

from memoradb.core.errors import MemoraDBError
from memoradb.storage.transactions.writer_lock import WriterLock
from memoradb.storage.transactions.writer_queue import WAITERS_MAX

from .disk_waits import Pending, Syncer
from .scheduler import LEASE_NS, LONG_NS, Scheduler, Task
from .thread_pool import ThreadPool

T = TypeVar("T")

ROOM: Final = 8
"""Maximum short tasks that one client runs at a time."""

CLIENT_THREADS_MAX: Final = 256
"""Maximum started tasks of one client, including long and blocked ones, but not those that have announced a wait."""

SPARE_THREADS: Final = 16
"""Further threads for a client's statements that are unlike those it is running, such as the one that ends them."""

THREADS_MAX: Final = 2_048

REVIEW_SECONDS: Final = 0.01
"""Interval at which a client's queue is checked for free places and stopped tasks."""


class _Job(NamedTuple):
    task: Task
    work: Callable[[], Any]
    done: asyncio.Future[Any]
    text: str | None


@dataclass(slots=True)
class _Share:
    """One client's tasks. ``room`` maps short tasks to the loop time at which they lose their place."""

    waiting: deque[_Job] = field(default_factory=deque)
    room: dict[Task, float] = field(default_factory=dict)
    started: int = 0
    texts: Counter[str | None] = field(default_factory=Counter)
    """The started tasks, by their statement."""
    review: asyncio.TimerHandle | None = None

    def take(self, threads_max: int) -> _Job | None:
        """Remove and return the waiting job that starts next, if one may."""
        job = None
        if self.started < threads_max:
            job = self.waiting.popleft()
        elif self.started < threads_max + SPARE_THREADS:
            job = next((job for job in self.waiting if job.text and not self.texts[job.text]), None)
            if job is not None:
                self.waiting.remove(job)
        if job is not None:
            self.started += 1
            self.texts[job.text] += 1
        return job

    def end(self, job: _Job) -> None:
        """Free the places of a job that has finished."""
        self.room.pop(job.task, None)
        self.started -= 1
        self.texts[job.text] -= 1
        if not self.texts[job.text]:
            del self.texts[job.text]


class Workers:
    """The worker threads of one event loop, for one database."""

    def __init__(self, scheduler: Scheduler, writer_lock: WriterLock, lender: Workers | None = None) -> None:
        """With a ``lender``, use its threads. The tasks stay apart, so that each database can close by itself."""
        self._scheduler, self._writer_lock, self._lender = scheduler, writer_lock, lender
        self._shares: dict[Hashable, _Share] = {}
        self._executor: ThreadPool = lender._executor if lender else ThreadPool(THREADS_MAX, "memoradb-query")
        self._syncer = Syncer(self._executor)
        self._fresh: dict[Task, Future[None]] = lender._fresh if lender else {}
        """The running jobs that the loop has not given way to yet."""
        self._quiet_passes: int | None = None
        """The passes that the loop has begun since its latest activity, or None while it counts as idle."""
        self.tasks: set[Task] = set()
        """The tasks that are queued or running, even if their client has gone."""
        self.awaited: set[Task] = set()
        """The tasks of the requests that a session is answering, also while they wait for a cluster."""

    def all_tasks(self) -> set[Task]:
        """Return the tasks of all requests that are under way. Any thread may call this."""
        return self.tasks.copy() | self.awaited.copy()

    async def run(self, task: Task, work: Callable[[], T]) -> T:
        """Run ``work`` in a thread. Cancelling the caller cancels ``task``."""
        done: asyncio.Future[T] = asyncio.get_running_loop().create_future()
        share = self._shares.get(task.client) or self._shares.setdefault(task.client, _Share())
        task.writer_lock = self._writer_lock
        share.waiting.append(_Job(task, work, done, task.tried))
        self.tasks.add(task)
        self._admit(task.client)
        try:
            return await done
        except asyncio.CancelledError:
            task.cancel()
            raise
        finally:
            del done  # an error's traceback would form a cycle with it, and retain the statement's memory

    def sync(self, task: Task, pending: Pending[T]) -> Pending[T]:
        """Wait for the disk in the thread that all commits share. Until then, the task counts as running."""
        self.tasks.add(task)
        pending.then(lambda _: self.tasks.discard(task))
        self._syncer.add(pending, task)
        return pending

    def note_activity(self) -> None:
        """Ask long tasks to stand back until the loop has nothing left to do."""
        if not self._scheduler.tasks:
            return
        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:  # a worker has called its session, and is scheduled as a task
            return
        self._scheduler.note_busy(self)
        is_watching, self._quiet_passes = self._quiet_passes is not None, 0
        if not is_watching:
            loop.call_soon(self._watch_loop)

    def _watch_loop(self) -> None:
        """Run once in each pass of the loop, which is idle once a whole pass over the sockets has found no work."""
        assert self._quiet_passes is not None
        self._quiet_passes += 1
        if self._quiet_passes < 2:
            asyncio.get_running_loop().call_soon(self._watch_loop)
        else:
            self._quiet_passes = None
            self._scheduler.note_idle(self)

    def give_way(self) -> None:
        """Answer durable writes. Block the loop until new jobs are done, or for as long as a short one takes.

        A loop that runs statements releases the interpreter too briefly for a worker to take it.
        """
        if self._syncer.finished:
            self._syncer.settle()
        if self._fresh:
            wait(self._fresh.values(), LONG_NS / 1e9)
            self._fresh.clear()

    def _admit(self, client: Hashable) -> None:
        loop, share = asyncio.get_running_loop(), self._shares[client]
        now = loop.time()
        if len(share.room) >= ROOM:
            share.room = {
                task: end for task, end in share.room.items() if now < end and not (task.is_long or task.is_waiting)
            }
        threads_max = CLIENT_THREADS_MAX
        if share.started >= threads_max:  # its waiting writers must leave a thread for the commit that they wait for
            asleep = sum(1 for task in self.tasks if task.is_waiting and task.thread and task.client == client)
            threads_max += min(asleep, WAITERS_MAX)
        while share.waiting and len(share.room) < ROOM and (job := share.take(threads_max)):
            share.room[job.task] = now + LEASE_NS / 1e9
            with suppress(RuntimeError):  # the system refuses another thread; the job stays queued for an existing one
                running = self._executor.submit(self._work, [job])
                if not (job.task.is_background or job.task.is_long or job.task.is_waiting):
                    self._fresh[job.task] = running
        if share.review is None:
            if share.waiting:
                share.review = loop.call_later(REVIEW_SECONDS, self._review, client)
            elif not share.started:
                del self._shares[client]

    def _review(self, client: Hashable) -> None:
        share = self._shares[client]
        share.review = None
        jobs, share.waiting = share.waiting, deque()
        for job in jobs:
            try:
                job.task.check_stopped()
            except MemoraDBError as error:
                self._settle(job, None, error.with_traceback(None))
            else:
                share.waiting.append(job)
        self._admit(client)

    def _work(self, box: list[_Job]) -> None:
        """Run the job in ``box``, and take it out, so that no frame of a traceback refers to its future."""
        task, work, loop = box[0].task, box[0].work, box[0].done.get_loop()
        with suppress(RuntimeError):  # the loop has closed
            try:
                with self._scheduler.working(task):
                    task.check_stopped()
                    value = work()
            except BaseException as error:
                loop.call_soon_threadsafe(self._finish, box.pop(), None, error)
            else:
                loop.call_soon_threadsafe(self._finish, box.pop(), value, None)

    def _finish(self, job: _Job, value: object, error: BaseException | None) -> None:
        if not job.task.is_background:
            self.note_activity()  # for sending the response
        self._shares[job.task.client].end(job)
        self._fresh.pop(job.task, None)
        self._settle(job, value, error)
        self._admit(job.task.client)

    def _settle(self, job: _Job, value: object, error: BaseException | None) -> None:
        self.tasks.discard(job.task)
        if job.done.cancelled():
            return
        if error is None:
            job.done.set_result(value)
        else:
            job.done.set_exception(error)

    def close(self) -> None:
        """Wait for the running tasks, and end the threads."""
        self._syncer.close()
        if self._lender is None:
            self._executor.shutdown(wait=True, cancel_futures=True)
