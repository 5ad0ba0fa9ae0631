"""A minimal event loop. A turn costs a fraction of asyncio's, which decides the cost of a heartbeat and of a commit."""

from __future__ import annotations

import select
import socket
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from queue import SimpleQueue
from typing import Any, Final

from memoradb.core.clock import monotonic

SLACK_SECONDS: Final = 0.02
"""Lateness of a turn that still counts as time; see ``Loop.now``."""


class Loop:
    """Calls back when sockets are ready. Only ``post`` is thread-safe."""

    def __init__(self) -> None:
        self.now = 0.0
        """Seconds for which the loop has been listening. A process that was stalled must not blame silent peers."""
        self.late = 0.0
        """Seconds by which the last turn missed its deadline."""
        self._woke = 0.0
        self._poll = select.poll()
        self._callbacks: dict[int, Callable[[], None]] = {}
        self._posted: deque[Callable[[], None]] = deque()
        self._bell, self._button = socket.socketpair()
        self._button.setblocking(False)
        self.watch(self._bell, self._run_posted)

    def watch(self, watched: socket.socket, callback: Callable[[], None], *, writes: bool = False) -> None:
        """Call ``callback`` in each turn in which the socket has failed, can be read or, if asked, written."""
        self._callbacks[watched.fileno()] = callback
        self._poll.register(watched, select.POLLIN | (select.POLLOUT if writes else 0))

    def ignore(self, watched: socket.socket) -> None:
        """Stop watching a socket."""
        if self._callbacks.pop(watched.fileno(), None) is not None:
            self._poll.unregister(watched)

    def drop(self, watched: socket.socket) -> None:
        """Stop watching a socket and close it; idempotent."""
        self.ignore(watched)
        watched.close()

    def post(self, callback: Callable[[], None]) -> None:
        """Run ``callback`` on the loop."""
        self._posted.append(callback)
        with suppress(OSError):  # the bell is ringing already, or the loop is closed
            self._button.send(b"\0")

    def _run_posted(self) -> None:
        self._bell.recv(4096)
        while self._posted:
            self._posted.popleft()()

    def wait(self, until: float) -> list[tuple[int, int]]:
        """Wait until sockets are ready or ``now`` reaches ``until``. Return the events for ``dispatch``."""
        self._woke = self._woke or monotonic()
        allowed = max(0.0, until - self.now)
        events = self._poll.poll(max(0.0, self._woke + allowed - monotonic()) * 1000)
        before, self._woke = self._woke, monotonic()
        self.late = max(0.0, self._woke - before - allowed)
        self.now += min(self._woke - before, allowed + SLACK_SECONDS)
        return events

    def dispatch(self, events: list[tuple[int, int]]) -> None:
        """Run the callbacks of the sockets that are ready."""
        for descriptor, _ in events:
            if callback := self._callbacks.get(descriptor):
                callback()

    def close(self) -> None:
        """Release the loop's own sockets."""
        self._button.close()
        self._bell.close()


class Worker:
    """A thread that runs a loop's blocking jobs in order."""

    def __init__(self, loop: Loop, name: str) -> None:
        self._loop = loop
        self._jobs: SimpleQueue[tuple[Callable[[], Any], Callable[[Any], None]] | None] = SimpleQueue()
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)
        self._thread.start()

    def submit(self, job: Callable[[], Any], done: Callable[[Any], None]) -> None:
        """Run ``job``, then ``done(result)`` on the loop. An exception of the job is raised on the loop."""
        self._jobs.put((job, done))

    def _run(self) -> None:
        for job, done in iter(self._jobs.get, None):
            try:
                self._loop.post(partial(done, job()))
            except Exception as error:
                self._loop.post(partial(_raise, error))
            del job, done  # they may hold a large entry

    def close(self) -> None:
        """Finish the submitted jobs and end the thread."""
        self._jobs.put(None)
        self._thread.join()


def _raise(error: Exception) -> None:
    raise error
