"""Injectable clocks: wall time for timestamps and monotonic time for deadlines."""

from __future__ import annotations

import time
from collections.abc import Callable
from importlib.machinery import BuiltinImporter, ModuleSpec
from typing import Any, Final, Protocol

SKEW_US_MAX: Final = 5_000_000
"""Microseconds by which working clocks may differ or step back. It allows for a leap second and for slow messages."""

# freezegun replaces the functions of ``time`` wherever a module refers to them, and its own answer differently from
# thread to thread. It does not know those of a second instance of the module, even one that is made while it is active.
_private_time: Final[Any] = BuiltinImporter.create_module(ModuleSpec("time", None))

monotonic: Final[Callable[[], float]] = _private_time.monotonic
"""The clock of all deadlines, in seconds. Use it instead of ``time.monotonic``, which a program's tests may freeze."""

monotonic_ns: Final[Callable[[], int]] = _private_time.monotonic_ns
"""The same clock in nanoseconds."""

blocking_sleep: Final[Callable[[float], None]] = _private_time.sleep
"""Like ``time.sleep``, but it never switches to another greenlet, which native code on the stack may not survive."""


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

    monotonic_ns = staticmethod(monotonic_ns)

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
