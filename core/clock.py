"""Injectable clocks: wall time for timestamps and monotonic time for deadlines."""

from __future__ import annotations

import time
from typing import Final, Protocol

SKEW_US_MAX: Final = 5_000_000
"""Microseconds by which working clocks may differ or step back. It allows for a leap second and for slow messages."""


class Clock(Protocol):
    """A source of wall time and monotonic time."""

    def now_ns(self) -> int:
        """Return the nanoseconds since 1970 in UTC."""
        ...

    def monotonic_ns(self) -> int:
        """Return the nanoseconds since an arbitrary start. The value never decreases."""
        ...

    def sleep(self, ns: int) -> None:
        """Block the calling thread for ``ns`` nanoseconds."""
        ...


class SystemClock:
    """A clock backed by the operating system."""

    monotonic_ns = staticmethod(time.monotonic_ns)

    def now_ns(self) -> int:
        return time.time_ns()  # looked up each time, since a program's tests may replace it, as freezegun does

    def sleep(self, ns: int) -> None:
        time.sleep(ns / 1e9)


class ManualClock:
    """A clock for tests that moves only when ``advance`` or ``sleep`` is called.

    >>> clock = ManualClock(5)
    >>> clock.advance(10)
    >>> clock.now_ns(), clock.monotonic_ns()
    (15, 10)
    """

    def __init__(self, now_ns: int = 0) -> None:
        self._now = now_ns
        self._monotonic = 0

    def now_ns(self) -> int:
        return self._now

    def monotonic_ns(self) -> int:
        return self._monotonic

    def sleep(self, ns: int) -> None:
        self.advance(ns)

    def advance(self, ns: int) -> None:
        """Advance wall time and monotonic time by ``ns`` nanoseconds."""
        self._now += ns
        self._monotonic += ns
