"""Periodic release of the GIL by a writer that never blocks on the disk.

CPython forces a thread switch after another thread has waited 5 ms. A writer that makes short file writes releases the
GIL too briefly for a waiter to wake up, yet each release restarts the waiter's timer. Without an explicit pause,
readers would stall for hundreds of milliseconds and checkpoints for minutes.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Final

from memoradb.core.clock import Clock

TURN_NS: Final = 5_000_000
"""Time that a writer runs between pauses, equal to CPython's default switch interval."""

GIVE_WAY_NS: Final = 100_000
"""Length of a pause: enough for another thread to wake up, at 2 % of the writer's time."""


class GilHandoff:
    """Pauses the writers of one database periodically. May be called from any thread."""

    def __init__(self, clock: Clock, pause: Callable[[float], None] = time.sleep) -> None:
        """Start the first interval. ``pause`` sleeps in real seconds, independently of ``clock``."""
        self._clock = clock
        self._pause = pause
        self._began_ns = clock.monotonic_ns()

    def end(self) -> None:
        """Pause after a commit if ``TURN_NS`` has elapsed and other threads exist."""
        if not 0 <= self._clock.monotonic_ns() - self._began_ns < TURN_NS:
            if threading.active_count() > 1:
                self._pause(GIVE_WAY_NS / 1e9)
            self._began_ns = self._clock.monotonic_ns()
