"""Suspension of Python's garbage collector during work that allocates many acyclic objects."""

from __future__ import annotations

import gc
from collections.abc import Generator
from contextlib import contextmanager
from typing import Final

DEFERRED_MIN: Final = 10_000
"""Minimum number of objects for which suspending the collector pays off."""


@contextmanager
def collection_deferred(objects: int) -> Generator[None]:
    """Disable the cyclic garbage collector while the caller allocates about ``objects`` long-lived objects.

    Otherwise it runs every few hundred allocations and scans the whole heap whenever that has grown by a quarter, which
    dominates the time to build 100,000 rows. Concurrent use is safe, but collection resumes as soon as the thread that
    disabled it finishes.
    """
    if objects < DEFERRED_MIN or not gc.isenabled():
        yield
        return
    gc.disable()
    try:
        yield
    finally:
        gc.enable()
