"""Control over Python's garbage collector, and over freeing millions of objects. Both stop all threads.

The collector is changed only in MemoraDB's own commands (see ``tuning``).

``memoradb serve`` exempts the survivors of a slow collection from further ones, for up to ten minutes.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Generator
from contextlib import contextmanager
from typing import Any, Final, TypeVar

from ..clock import Clock
from ..tuning import is_tuning_allowed

T = TypeVar("T")

DEFERRED_MIN: Final = 10_000
"""Minimum number of objects for which suspending the collector pays off."""

FREED_AT_ONCE: Final = 65_536
"""Maximum items of a container that can be freed within a few milliseconds."""

SLOW_PASS_NS: Final = 5_000_000
"""Duration of a collector pass above which its survivors are frozen."""

YOUNG_MAX: Final = 200_000
"""Number of new objects above which a pass is known to be slow before it starts."""

QUIET_NS: Final = 60 * 10**9
"""Time without a slow pass after which objects are thawed, since heavy work has then freed its own."""

FROZEN_NS_MAX: Final = 600 * 10**9
"""Time after which objects are thawed even if heavy work goes on."""


@contextmanager
def collection_deferred(objects: int = DEFERRED_MIN) -> Generator[None]:
    """Disable the cyclic garbage collector while the caller allocates about ``objects`` long-lived objects.

    Otherwise it runs every few hundred allocations and scans the whole heap whenever that has grown by a quarter, which
    dominates the time to build 100,000 rows. Concurrent use is safe, but collection resumes as soon as the thread that
    disabled it finishes.
    """
    if objects < DEFERRED_MIN or not is_tuning_allowed() or not gc.isenabled():
        yield
        return
    gc.disable()
    try:
        yield
    finally:
        gc.enable()


@contextmanager
def tenured() -> Generator[None]:
    """Put the objects that a block creates into the oldest generation without scanning them, as suits modules."""
    if not is_tuning_allowed() or gc.get_freeze_count():  # what a server has frozen must stay frozen
        yield
        return
    with collection_deferred():
        yield
        gc.freeze()
        gc.unfreeze()


def collect_all() -> None:
    """Free all unreachable objects now, including those that a server has frozen."""
    was_frozen = is_tuning_allowed() and gc.get_freeze_count() > 0
    if was_frozen:
        gc.unfreeze()
    gc.collect()
    if was_frozen:
        gc.freeze()


class ShortCollections:
    """A ``gc.callbacks`` entry that keeps the collector from scanning a growing heap again and again.

    A pass stops all threads, so the survivors of a slow one are frozen. Reference counting still frees them. They are
    thawed later, so that cycles among them are collected too. This affects the whole process, so only a server uses it.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._started_ns = self._thaw_ns = 0
        self._frozen_ns: int | None = None

    def __call__(self, phase: str, _: object) -> None:
        now = self._clock.monotonic_ns()
        if phase == "start":
            self._started_ns = now
            if gc.get_count()[0] > YOUNG_MAX:
                self._freeze(now)
        elif now - self._started_ns > SLOW_PASS_NS:
            self._freeze(now)
        elif self._frozen_ns is not None and now > self._thaw_ns:
            self._frozen_ns = None
            gc.unfreeze()

    def _freeze(self, now: int) -> None:
        gc.freeze()
        if self._frozen_ns is None:
            self._frozen_ns = now
        self._thaw_ns = min(now + QUIET_NS, self._frozen_ns + FROZEN_NS_MAX)


@contextmanager
def short_collections(clock: Clock) -> Generator[None]:
    """Apply ``ShortCollections`` during a ``with`` block."""
    gc.freeze()  # modules alone take tens of milliseconds to scan
    gc.callbacks.append(callback := ShortCollections(clock))
    try:
        yield
    finally:
        gc.callbacks.remove(callback)
        gc.unfreeze()


class GradualList(list[T]):
    """A list of large items that are freed one at a time, so that other threads can run in between."""

    __slots__ = ()

    def __del__(self) -> None:
        while self:
            self.pop()


def free_gradually(owned: list[Any] | dict[Any, Any]) -> None:
    """Empty a container in steps, between which other threads can run. Dropping it would free all items in one call."""
    if isinstance(owned, dict):
        while len(owned) > FREED_AT_ONCE:
            owned.popitem()
        owned.clear()
        return
    while owned:
        del owned[-256:]


def free_unshared(containers: list[Any]) -> None:
    """Gradually free and remove those lists or dicts in ``containers`` that nothing else refers to."""
    for i in reversed(range(len(containers))):
        if sys.getrefcount(containers[i]) == 2:  # the list's reference and the argument's
            free_gradually(containers.pop(i))
