"""A first-in, first-out queue of writers that would conflict with each other.

A turn is advice, not a lock: validation alone keeps transactions serializable. A holder therefore simply loses its turn
when its lease ends, and a writer that has waited too long gives up. ``contention`` chooses the queue.

Leases and waits use real time, as the writer lock does, so that they also end under a manual clock.
"""

from __future__ import annotations

import threading
from collections import deque
from typing import Final

from memoradb.core.clock import monotonic
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.cancellation import CURRENT, before_wait
from memoradb.core.concurrency.locks import SectionLock

LEASE_SECONDS: Final = 0.2
"""How long an idle holder can keep the next writer waiting."""

WAIT_SECONDS_MAX: Final = 20.0
"""The longest wait for a turn. It leaves room for another attempt within the 30 seconds of Neo4j's drivers."""

WAITERS_MAX: Final = 1_024
"""Maximum waiting threads of a database: half of the threads of a server."""

CHECK_SECONDS: Final = 0.05
"""The shortest interval at which a waiter checks its cancellation and the holder's lease."""

CHECKS_PER_SECOND: Final = 500
"""The rate of those checks for all waiters of a long queue together."""


class TurnQueue:
    """The writers of some contended data. The first one has the turn."""

    def __init__(self, number: int, waiting: set[int]) -> None:
        self.number = number
        self.waiting = waiting
        """The ids of the waiting threads, shared by all queues of a database."""
        self.lock = SectionLock()
        self.turns: deque[Turn] = deque()


class Turn:
    """One writer's place in a queue. Any thread may release it."""

    def __init__(
        self, queue: TurnQueue, thread: int | None, lease_seconds: float = LEASE_SECONDS, is_auto_commit: bool = False
    ) -> None:
        """``thread`` is that of an embedded caller, or None if a server runs the transaction in varying threads."""
        self.queue = queue
        self.has_expired = False
        """Whether another writer has taken the turn after its lease."""
        self._thread, self._lease_seconds, self._is_auto_commit = thread, lease_seconds, is_auto_commit
        self._lease_end = 0.0
        self._is_queued = False
        self._wake = threading.Event()

    def try_acquire(self) -> bool:
        """Take the turn if that needs no wait. Auto-commit statements share it, since the writer lock orders them."""
        with self.queue.lock:
            self._expire_holder()
            turns = self.queue.turns
            if not all(self._is_auto_commit and other._is_auto_commit for other in turns):
                return False
            self._enter(len(turns))
            return True

    @property
    def is_unused(self) -> bool:
        """Whether it has never been in its queue."""
        return not (self._is_queued or self._wake.is_set())

    @property
    def would_wait_for_itself(self) -> bool:
        """Whether the holder is another transaction of the same thread."""
        with self.queue.lock:
            turns = self.queue.turns
            return self._thread is not None and bool(turns) and turns[0]._thread == self._thread

    def acquire(self, goes_next: bool = False) -> bool:
        """Wait for the turn, or until ``release``. Return False if the queue is full or the wait too long.

        ``goes_next`` passes the other waiters.

        Raises:
            Cancelled, DeadlineExceeded: the statement was stopped, or its thread must not wait.
        """
        if self.try_acquire():
            return True
        if len(self.queue.waiting) >= WAITERS_MAX:
            return False
        before_wait()
        with sections.CRITICAL:  # it pauses between the slices of the wait
            return self._wait(goes_next)

    def _wait(self, goes_next: bool) -> bool:
        queue, end = self.queue, monotonic() + WAIT_SECONDS_MAX
        try:
            queue.waiting.add(threading.get_ident())
            with queue.lock:
                self._enter(1 if goes_next else len(queue.turns))
            _check_asleep()
            while not self._wake.wait(self._check_seconds()):
                _check_asleep()
                with queue.lock:
                    self._expire_holder()
                if monotonic() > end and not self._wake.is_set():
                    self.release()
                    return False
            return True
        except BaseException:
            self.release()
            raise
        finally:
            queue.waiting.discard(threading.get_ident())

    def release(self) -> None:
        """Pass the turn on, or leave the queue. Idempotent."""
        with self.queue.lock:
            self._leave()

    def _check_seconds(self) -> float:
        with self.queue.lock:
            turns = self.queue.turns
            is_next = len(turns) > 1 and turns[1] is self
            return CHECK_SECONDS if is_next else max(CHECK_SECONDS, len(turns) / CHECKS_PER_SECOND)

    def _enter(self, place: int) -> None:
        self._is_queued = True
        self.queue.turns.insert(place, self)
        self.queue.turns[0]._grant()

    def _leave(self) -> None:
        turns = self.queue.turns
        if self._is_queued:
            self._is_queued = False
            turns.remove(self)
            self._wake.set()
            if turns:
                turns[0]._grant()

    def _grant(self) -> None:
        if not self._lease_end:
            self._lease_end = monotonic() + self._lease_seconds
            self._wake.set()

    def _expire_holder(self) -> None:
        turns = self.queue.turns
        if turns and monotonic() > turns[0]._lease_end:
            turns[0].has_expired = True
            turns[0]._leave()


def _check_asleep() -> None:
    sections.pause()
    if (cancellation := CURRENT.get()) is not None:
        cancellation.check_asleep()
