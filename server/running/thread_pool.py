"""A pool of daemon threads that works for as long as its process lives.

``ThreadPoolExecutor`` refuses work, and cannot even be imported, once the main thread has ended. A holder must serve
its joiners while any other thread of its program runs.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Executor, Future
from functools import partial
from queue import Empty, SimpleQueue
from typing import Any, TypeAlias, TypeVar

from memoradb.core.concurrency import sections

T = TypeVar("T")
_Work: TypeAlias = tuple[Future[Any], Callable[[], Any]]


class ThreadPool(Executor):
    """Starts a thread whenever work finds none idle, up to ``threads_max``."""

    def __init__(self, threads_max: int, name: str) -> None:
        self._threads_max, self._name = threads_max, name
        self._queue = SimpleQueue[_Work | None]()
        self._lock = threading.Lock()
        self._threads: list[threading.Thread] = []
        self._spare = 0
        """The idle threads minus the work that waits for one."""
        self._is_shut_down = False

    def submit(self, fn: Callable[..., T], /, *args: Any, **kwargs: Any) -> Future[T]:
        """Queue a call.

        Raises:
            RuntimeError: the pool is shut down, or the system refuses a thread. In that case the call stays queued.
        """
        future = Future[T]()
        with self._lock:
            if self._is_shut_down:
                raise RuntimeError("The pool of threads is shut down.")
            self._queue.put((future, partial(fn, *args, **kwargs)))
            self._spare -= 1
            if self._spare < 0 and len(self._threads) < self._threads_max:
                thread = sections.OwnThread(target=self._serve, name=f"{self._name}_{len(self._threads)}")
                thread.start()
                self._threads.append(thread)
                self._spare += 1
        return future

    def _serve(self) -> None:
        while (work := self._queue.get()) is not None:
            run_into(*work)
            del work  # an idle thread must not keep a result alive
            with self._lock:
                self._spare += 1

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        with self._lock:
            self._is_shut_down = True
            while cancel_futures:
                try:
                    work = self._queue.get_nowait()
                except Empty:
                    break
                if work is not None:
                    work[0].cancel()
            for _ in self._threads:
                self._queue.put(None)
        if wait:
            for thread in self._threads:
                thread.join()


def run_into(future: Future[Any], call: Callable[[], Any]) -> None:
    """Make a call unless its future was cancelled, and give that the outcome."""
    if future.set_running_or_notify_cancel():
        try:
            future.set_result(call())
        except BaseException as error:
            future.set_exception(error)
            del future, call  # the error's traceback has this frame
