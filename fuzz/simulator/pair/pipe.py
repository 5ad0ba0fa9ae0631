"""One direction of the socket between a voter and its engine: late, but in order."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from memoradb.cluster.engine_messages import Word

from ..schedule import Schedule


class Pipe:
    """Delivers batches of words. Those that arrive while the receiver does not run wait for ``flush``."""

    def __init__(self, schedule: Schedule, runs: Callable[[], bool], deliver: Callable[[list[Word]], None]) -> None:
        self._schedule = schedule
        self._runs = runs
        self._deliver = deliver
        self._batches: deque[tuple[int, list[Word]]] = deque()
        """The batches under way, each with its earliest arrival."""

    def send(self, words: list[Word], delay: int) -> None:
        """Deliver a batch after ``delay`` microseconds, and after all earlier ones."""
        self._batches.append((self._schedule.now + delay, words))
        self._schedule.after(delay, self.flush)

    def flush(self, _: None = None) -> None:
        """Deliver what has arrived."""
        while self._batches and self._batches[0][0] <= self._schedule.now and self._runs():
            self._deliver(self._batches.popleft()[1])

    def clear(self) -> None:
        """Lose what is under way."""
        self._batches.clear()
