"""Let the tasks of one kind run one at a time, with fair turns for their clients; see ``scheduler``."""

from __future__ import annotations

import threading
from collections.abc import Hashable, Iterator
from itertools import chain
from typing import Final, Protocol

from memoradb.core.clock import Clock

REVIEW_NS: Final = 100_000_000
"""Interval at which the time limits of the tasks that wait for a turn are checked."""


class Task(Protocol):
    """What a lane needs of ``scheduler.Task``."""

    client: Hashable
    used_ns: int
    wake: threading.Event

    @property
    def is_stopped(self) -> bool: ...

    def check_stopped(self) -> None: ...


class Turns:
    """A queue of tasks: round-robin by client.

    A client's turns alternate between its task that has waited longest and the one that has run least. A moderate
    statement thus finishes soon beside many endless ones, and none starves.
    """

    def __init__(self) -> None:
        self._waiting: dict[Hashable, list[Task]] = {}
        self._least_next: set[Hashable] = set()

    def __contains__(self, task: Task) -> bool:
        return task in self._waiting.get(task.client, ())

    def __iter__(self) -> Iterator[Task]:
        return chain.from_iterable(self._waiting.values())

    def add(self, task: Task) -> None:
        """Queue a task."""
        self._waiting.setdefault(task.client, []).append(task)

    def discard(self, task: Task) -> None:
        """Remove a task if it is queued."""
        tasks = self._waiting.get(task.client, [])
        if task in tasks:
            tasks.remove(task)
            if not tasks:
                del self._waiting[task.client]
                self._least_next.discard(task.client)

    def take(self, after: Hashable) -> Task | None:
        """Remove and return the task that follows a turn of client ``after``."""
        if after in self._waiting:
            self._waiting[after] = self._waiting.pop(after)
        if not self._waiting:
            return None
        client, tasks = next(iter(self._waiting.items()))
        task = min(tasks, key=lambda task: task.used_ns) if client in self._least_next else tasks[0]
        self._least_next ^= {client}
        self.discard(task)
        return task


class Lane:
    """Lets its tasks run one at a time, in turns. Thread-safe.

    A holder may block without saying so, and then loses its turn. One waiting task, the *watcher*, wakes to see to
    that. The others sleep, since a thousand of them that polled would keep the interpreter busy.
    """

    def __init__(self, clock: Clock, turn_ns: int, lease_ns: int) -> None:
        """A holder that has not checked for ``lease_ns`` after the end of its turn is presumed blocked."""
        self._clock, self._turn_ns, self._lease_ns = clock, turn_ns, lease_ns
        self._lock = threading.Lock()
        self._turns = Turns()
        self.holder: Task | None = None
        self._turn_end_ns = 0
        self._overdue: set[Task] = set()
        """The tasks that lost their turn and have not checked since."""
        self._watcher: Task | None = None
        self._review_ns = 0
        self.owed_ns = 0
        """How long its tasks may still be paused for the time that they have run."""

    @property
    def busy_until_ns(self) -> int:
        """The time at which the holder is presumed blocked, or 0 if there is none."""
        if self.holder is None:
            return 0
        # Overdue tasks may be computing. Back off, or they would slow each other down until all were running at once.
        return self._turn_end_ns + (self._lease_ns << min(2 * len(self._overdue), 4))

    def enter(self, task: Task, now: int) -> None:
        """Wait until it is a task's turn. Raise if the task is stopped meanwhile; it must then ``leave``."""
        if self.holder is task and now < self._turn_end_ns:
            return
        with self._lock:
            self._overdue.discard(task)
            self._turns.add(task)
            if self.holder is task or self.holder is None:
                self._pass_turn()
            if self.holder is task:
                return
        while True:
            task.wake.clear()
            with self._lock:
                if task not in self._turns:
                    return
                self._watcher = self._watcher or task
                timeout_ns = self._watch() if self._watcher is task else None
            task.check_stopped()
            task.wake.wait(None if timeout_ns is None else timeout_ns / 1e9)

    def _watch(self) -> int:
        """End an expired turn, and wake the tasks whose time is up. Return the time until the next look."""
        now = self._clock.monotonic_ns()
        if self.holder is not None and now >= self.busy_until_ns:
            self._overdue.add(self.holder)
            self._pass_turn()
        if now >= self._review_ns:
            self._review_ns = now + REVIEW_NS
            for task in self._turns:
                if task.is_stopped:
                    task.wake.set()
        return max(0, min(self.busy_until_ns, self._review_ns) - now)

    def leave(self, task: Task) -> None:
        """Give up a task's turn or its place in the queue."""
        with self._lock:
            self._overdue.discard(task)
            self._turns.discard(task)
            if self.holder is task:
                self._pass_turn()
            self._relieve(task)

    def _pass_turn(self) -> None:
        previous = self.holder
        self.holder = self._turns.take(after=previous and previous.client)
        self._turn_end_ns = self._clock.monotonic_ns() + self._turn_ns
        if self.holder is not None:
            self.holder.wake.set()
            self._relieve(self.holder)

    def _relieve(self, task: Task) -> None:
        """Appoint another watcher if ``task``, which no longer waits, was the watcher."""
        if self._watcher is task:
            self._watcher = next(reversed(list(self._turns)), None)  # the last is likely to wait longest
            if self._watcher is not None:
                self._watcher.wake.set()
