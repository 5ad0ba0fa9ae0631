"""Group commit: one thread syncs the log on behalf of all waiting committers.

The first waiter becomes the *leader* and syncs everything appended so far, while the others sleep on their own locks.
After the sync, the waiters whose records are durable wake up, and one of the rest leads the next sync. A commit thus
costs at most one wake-up, and none for a single client.

If a sync is as fast as a commit, no other committer arrives in time to share it. The leader therefore waits until the
group is as large as the number of writers that have yet to append, so that half of the writers use the disk while the
other half use the CPU. It waits for at most ``COMPANY_MAX`` commits or ``COMPANY_SECONDS``; a single client never
waits.

A leader with a time limit has another thread sync, so that it can give up while the disk hangs.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Final

from memoradb.core.clock import monotonic
from memoradb.core.outcomes import overdue

from .io_thread import IoThread, as_timeout

COMPANY_MAX: Final = 24
"""Group size at which a leader stops waiting. The CPU cost of a sync per commit is negligible by then."""

COMPANY_SECONDS: Final = 0.01
"""Maximum seconds that a leader waits for other writers, which may be slow or may abort."""


def _locked() -> threading.Lock:
    lock = threading.Lock()
    lock.acquire()
    return lock


class _Waiter:
    """A committer that sleeps until its record is durable or it becomes the leader."""

    __slots__ = ("leads", "lock", "sequence")

    def __init__(self, sequence: int) -> None:
        self.sequence = sequence
        self.leads = False
        self.lock = _locked()


class GroupCommit:
    """Batches the syncs of concurrent committers. ``durable`` is the highest durable sequence number."""

    def __init__(self, durable: int, sync: Callable[[], int], pause: Callable[[], None] | None = None) -> None:
        """``sync`` flushes the log and returns the durable sequence number; ``pause`` runs before each sync."""
        self.durable = durable
        self.coming: Callable[[], int] = lambda: 0
        """Returns the number of writers that are about to append."""
        self._sync = sync
        self._pause = pause
        self._lock = threading.Lock()
        self._waiters: list[_Waiter] = []
        self._led = False
        self._last_leader: int | None = None
        self._gathering = False
        """Whether the leader is waiting. The thread that completes the group clears it and releases ``_enough``."""
        self._enough = _locked()
        self._io = IoThread()

    def advance(self, sequence: int) -> None:
        """Record that a sync outside group commit made everything up to ``sequence`` durable."""
        with self._lock:
            self.durable = max(self.durable, sequence)

    @property
    def waiting(self) -> int:
        """The number of sleeping committers."""
        return len(self._waiters)

    @property
    def is_led(self) -> bool:
        """Whether a leader is at work, and so may be syncing."""
        return self._led

    @property
    def is_lone(self) -> bool:
        """Whether there is exactly one writer and no leader, so that the writer will sync alone."""
        # An event loop is the only writer too, but leaves its syncs to another thread.
        return not self._led and self._last_leader in (None, threading.get_ident()) and self.coming() == 1

    def wait(self, sequence: int, seconds: float | None = None) -> None:
        """Block until ``sequence`` is durable.

        Raises:
            StorageError: the sync failed; raised in every waiting thread.
            DeadlineExceeded: ``seconds`` have passed. The record may still become durable.
        """
        end = None if seconds is None else monotonic() + seconds
        while self.durable < sequence:
            waiter: _Waiter | None = None
            with self._lock:
                if self.durable >= sequence:
                    return
                if self._led:
                    waiter = _Waiter(sequence)
                    self._waiters.append(waiter)
                    if self._gathering and self._is_enough():
                        self._gathering = False
                        self._enough.release()
                else:
                    self._led = True
            if waiter is not None:
                self._sleep(waiter, end)
                if not waiter.leads:
                    continue
            if end is None:
                self._lead()
            else:
                self._io.call(self._lead, end - monotonic())

    def _sleep(self, waiter: _Waiter, end: float | None) -> None:
        try:
            if end is None:
                waiter.lock.acquire()
            elif not waiter.lock.acquire(timeout=as_timeout(end - monotonic())):
                raise overdue()
        except BaseException:
            self._give_up(waiter)
            raise

    def _give_up(self, waiter: _Waiter) -> None:
        """Remove an interrupted waiter, passing on leadership if it had just become the leader."""
        with self._lock:
            if waiter in self._waiters:
                self._waiters.remove(waiter)
        if waiter.leads:
            self._hand_over(0)

    def _is_enough(self) -> bool:
        return 1 + len(self._waiters) >= min(self.coming(), COMPANY_MAX)

    def _gather(self) -> None:
        """Wait for more committers to join the group, if any are expected."""
        if self._pause is not None:
            self._pause()
        with self._lock:
            if self._is_enough():
                return
            self._gathering = True
        self._enough.acquire(timeout=COMPANY_SECONDS)
        with self._lock:
            if self._gathering:
                self._gathering = False
            else:
                self._enough.acquire(blocking=False)  # consume a release that came after the timeout

    def _lead(self) -> None:
        """Gather a group, sync once and wake the waiters."""
        durable, self._last_leader = 0, threading.get_ident()
        try:
            self._gather()
            durable = self._sync()
        finally:
            # After a failure, each waiter becomes the leader in turn and gets the error from its own sync.
            self._hand_over(durable)

    def _hand_over(self, durable: int) -> None:
        """Wake the waiters whose records are durable, and make one of the rest the next leader."""
        with self._lock:
            self.durable = durable = max(self.durable, durable)
            waiters = self._waiters
            if not waiters:
                self._led = False
                return
            self._waiters = [waiter for waiter in waiters if waiter.sequence > durable]
            if self._waiters:
                following = self._waiters.pop(0)
                following.leads = True
                following.lock.release()
            else:
                self._led = False
        for waiter in waiters:
            if waiter.sequence <= durable:
                waiter.lock.release()
