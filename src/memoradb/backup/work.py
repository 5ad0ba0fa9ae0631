"""Threads, pauses and progress reports for transfers."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Generator, Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Final, TypeAlias

from memoradb.core.clock import SystemClock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation, check_cancelled

Progress: TypeAlias = Callable[[int, int], None]
"""Receives the finished and the total bytes, in the caller's thread. It may raise to cancel the work."""

THREADS: Final = 4
REST_SECONDS: Final = 0.002
"""The pause between steps of gentle work."""


def in_threads[T, R](function: Callable[[T], R], items: Iterable[T], threads: int = THREADS) -> Generator[R]:
    """Like ``map``, but run a few calls ahead. Close the iterator to wait for those that are running."""
    items = list(items)
    if min(threads, len(items)) <= 1:
        yield from map(function, items)
        return
    stop = Cancellation(SystemClock(), others=[outer] if (outer := CURRENT.get()) else [])
    pool, ahead = ThreadPoolExecutor(threads, "memoradb-backup", CURRENT.set, (stop,)), deque[Future[R]]()
    try:
        for item in items:
            ahead.append(pool.submit(function, item))
            if len(ahead) > 4 * threads:
                yield ahead.popleft().result()
        while ahead:
            yield ahead.popleft().result()
    finally:
        stop.cancel()
        pool.shutdown(cancel_futures=True)


def rest() -> None:
    """Let other threads have the interpreter and the disk."""
    check_cancelled()
    time.sleep(REST_SECONDS)


class Meter:
    """Adds up finished bytes, and reports them."""

    def __init__(self, progress: Progress | None, total: int) -> None:
        self._progress, self._done, self.total = progress, 0, total
        self.add(0)

    def add(self, size: int) -> None:
        """Count finished bytes, and raise if the work was cancelled."""
        check_cancelled()
        self._done += size
        if self._progress is not None and self.total:
            self._progress(self._done, self.total)
