"""Tells whether the process has a core to spare for a further build of a vector graph."""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import Final

from memoradb.core.clock import monotonic_ns
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.host.machine import usable_cores

WINDOW_NS: Final = 200_000_000
"""Minimum time over which the other work is measured. It is several times the interval at which builds report."""

IDLE_SHARE: Final = 0.2
"""The share of a core that other work may use without counting. Checkpoints of the builds themselves take some."""


class FreeCores:
    """Counts the running builds. All other processor time of the process is that of statements or the program."""

    def __init__(
        self,
        cores: int,
        monotonic_ns: Callable[[], int] = monotonic_ns,
        process_ns: Callable[[], int] = time.process_time_ns,
    ) -> None:
        self._cores, self._monotonic_ns, self._process_ns = cores, monotonic_ns, process_ns
        self._after_fork()
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._lock = threading.Lock()
        self.builds = self._busy_cores = 0
        self._begin_window()

    def _begin_window(self) -> None:
        self._began_ns, self._process_began_ns, self._build_ns = self._monotonic_ns(), self._process_ns(), 0

    @contextmanager
    def building(self) -> Generator[None]:
        """Count the block as a build, which reports its processor time with ``add``."""
        with self._lock:
            if not self.builds and self._monotonic_ns() - self._began_ns > 10 * WINDOW_NS:
                self._begin_window()  # what the process did long ago says nothing
            self.builds += 1
        try:
            yield
        finally:
            with self._lock:
                self.builds -= 1

    def reporter(self) -> Callable[[], None]:
        """Return a function that adds the processor time which this thread has used since the last call."""
        last_ns = time.thread_time_ns()

        def report() -> None:
            nonlocal last_ns
            before_ns, last_ns = last_ns, time.thread_time_ns()
            self.add(last_ns - before_ns)

        return report

    def add(self, build_ns: int) -> None:
        """Record processor time of a build."""
        with self._lock:
            self._build_ns += build_ns
            if (elapsed_ns := self._monotonic_ns() - self._began_ns) >= WINDOW_NS:
                other_ns = self._process_ns() - self._process_began_ns - self._build_ns
                self._busy_cores = max(0, math.ceil(other_ns / elapsed_ns - IDLE_SHARE))
                self._begin_window()

    @property
    def count(self) -> int:
        """The cores that neither builds nor other work have used lately."""
        return self._cores - self.builds - self._busy_cores


FREE_CORES: Final = FreeCores(usable_cores())
