"""Tuning of glibc's allocator for the megabyte-sized arrays that every statement allocates and frees.

By default glibc returns free memory at the top of the heap to the system once it exceeds 128 KB or twice the largest
array. The next statement then faults those pages back in, which costs more than the computation on them.
"""

from __future__ import annotations

import ctypes
from collections.abc import Mapping
from functools import cache
from typing import Final

KEPT_BYTES: Final = 64 << 20
"""Maximum bytes of free memory that the process keeps at the top of the heap."""

MAPPED_BYTES: Final = 32 << 20
"""Allocations of at least this many bytes get their own mapping, which is released when they are freed."""

_TRIM_THRESHOLD, _MMAP_THRESHOLD = -1, -3
_OWN_SETTINGS: Final = ("MALLOC_TRIM_THRESHOLD_", "MALLOC_MMAP_THRESHOLD_", "GLIBC_TUNABLES")


def keep_freed_memory(environment: Mapping[str, str]) -> bool:
    """Configure the allocator to keep freed memory for reuse; return whether that succeeded.

    Does nothing without glibc, or if ``environment`` already has allocator settings, which take precedence.
    """
    return not any(name in environment for name in _OWN_SETTINGS) and _ask()


def give_back_freed_memory() -> None:
    """Return free heap memory to the system. Call this after a large one-off operation."""
    library = _glibc()
    if library is not None:
        library.malloc_trim(0)


@cache
def _glibc() -> ctypes.CDLL | None:
    try:
        library = ctypes.CDLL(None)
        library.gnu_get_libc_version  # noqa: B018  # another library may have functions of the same names
    except (AttributeError, OSError, TypeError):
        return None
    return library


@cache
def _ask() -> bool:
    library = _glibc()
    if library is None:
        return False
    return bool(library.mallopt(_MMAP_THRESHOLD, MAPPED_BYTES)) and bool(library.mallopt(_TRIM_THRESHOLD, KEPT_BYTES))
