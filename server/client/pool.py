"""A pool of connections, which threads borrow for one request or one transaction."""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final, Protocol
from weakref import WeakSet

from memoradb.core.clock import monotonic
from memoradb.core.concurrency.cancellation import interrupted
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.concurrency.queueing import WaitQueue
from memoradb.core.errors import LimitError

from .remote import client_closed

WAIT_SECONDS_MAX: Final = 30.0
"""The longest wait for a connection. It outlasts a writer's wait for its turn, in which that writer keeps its own."""

RECOUNT_SECONDS: Final = 0.1
"""The interval at which a waiter counts the connections, since one that is collected notifies nobody."""


class Closable(Protocol):
    """A connection, as far as the pool is concerned."""

    def close(self) -> None:
        """Disconnect for good."""
        ...


class Pool[C: Closable]:
    """Counts its connections by weak references, so that one which Ctrl-C has lost frees its place by itself."""

    def __init__(self, size: float = math.inf, wait_seconds: float = WAIT_SECONDS_MAX) -> None:
        self.size, self._wait_seconds = size, min(wait_seconds, WAIT_SECONDS_MAX)
        self._is_closed = False
        self.reset()

    def reset(self) -> None:
        """Start without connections, as a forked child must."""
        self._lock = SectionLock()
        self.queue = WaitQueue()
        self._all = WeakSet[C]()
        self.idle: list[C] = []
        """The connection that was used last is at the end, and is used next."""

    def take(self, make: Callable[[], C], is_interrupted: Callable[[], bool] = bool) -> C:
        """Return an idle connection, or else a new one from ``make``, which must not wait for the network.

        Threads that have to wait are served in order.

        Raises:
            LimitError: all connections stayed in use for too long.
            Cancelled: ``is_interrupted`` became true during the wait.
            ClientClosed: the pool is closed.
        """
        if not self.queue.waiters:
            try:
                return self.idle.pop()  # atomic, so the usual case needs no lock
            except IndexError:
                pass
        end = monotonic() + self._wait_seconds

        def check_patience() -> None:
            if is_interrupted():
                raise interrupted()
            if monotonic() >= end:
                raise self._exhausted()

        return self.queue.wait(partial(self._try_take, make), check_patience, RECOUNT_SECONDS)

    def _try_take(self, make: Callable[[], C]) -> C | None:
        with self._lock:
            if self._is_closed:
                raise client_closed()
            with suppress(IndexError):
                return self.idle.pop()
            if len(self._all) >= self.size:
                return None
            self._all.add(connection := make())
            return connection

    def take_idle(self, fits: Callable[[C], bool]) -> C | None:
        """Return an idle connection that fits, if there is one."""
        for connection in reversed(self.idle.copy()):
            if fits(connection):
                try:
                    self.idle.remove(connection)  # atomic, like ``pop``
                except ValueError:  # another thread was quicker
                    continue
                return connection
        return None

    def add(self, connection: C) -> C:
        """Count a connection that the caller has made, and now uses."""
        with self._lock:
            self._all.add(connection)
        return connection

    def give_back(self, connection: C) -> None:
        """Let others use a connection."""
        if self._is_closed:
            connection.close()
            return
        self.idle.append(connection)
        if self.queue.waiters:
            self.queue.wake()

    def close(self) -> None:
        """Close all connections, also those in use."""
        with self._lock:
            self._is_closed = True
            connections = list(self._all)
            self.idle.clear()
        self.queue.wake()
        for connection in connections:
            connection.close()

    def _exhausted(self) -> LimitError:
        return LimitError(
            f"All {self.size} connections of this client have been in use for {self._wait_seconds:g} seconds.",
            limit="connections_max",
            value=int(self.size),
            hint="Each open transaction has one. End those that are not needed, or connect with a larger limit.",
        )
