"""Tuning of glibc's allocator for the megabyte-sized arrays that every statement allocates and frees.

By default glibc returns free memory at the top of the heap to the system once it exceeds 128 KB or twice the largest
array. The next statement then faults those pages back in, which costs more than the computation on them.

glibc gives each thread an arena of its own, and applies the limit on free memory to each. A process that runs nothing
but MemoraDB therefore gets one arena: its threads allocate under the GIL anyway. A host program keeps its arenas, and
the limit is divided among its threads that run statements.
"""

from __future__ import annotations

import ctypes
import threading
from collections.abc import Mapping
from functools import cache
from typing import ClassVar, Final
from weakref import WeakSet

KEPT_BYTES: Final = 64 << 20
"""Maximum bytes of free memory that the process keeps at the tops of its arenas."""

MAPPED_BYTES: Final = 32 << 20
"""Allocations of at least this many bytes get their own mapping, which is released when they are freed."""

_LARGE_BLOCK_BYTES: Final = 64 << 10
_TRIM_THRESHOLD, _MMAP_THRESHOLD, _ARENA_MAX = -1, -3, -8
_OWN_SETTINGS: Final = ("MALLOC_TRIM_THRESHOLD_", "MALLOC_MMAP_THRESHOLD_", "GLIBC_TUNABLES")


class _Worker:
    """Stands for a thread that has run a statement, and ends with it."""


class _Workers(threading.local):
    own: _Worker | None = None
    living: ClassVar[WeakSet[_Worker]] = WeakSet()
    sharing: ClassVar[int] = 0
    """The number of threads among which ``KEPT_BYTES`` is divided, or 0 if nothing is to be divided."""


_workers = _Workers()


def keep_freed_memory(environment: Mapping[str, str], is_own_process: bool = False) -> bool:
    """Configure the allocator to keep freed memory for reuse; return whether that succeeded.

    Does nothing without glibc, or if ``environment`` already has allocator settings, which take precedence.
    """
    if any(name in environment for name in _OWN_SETTINGS):
        return False
    return _ask(is_own_process and "MALLOC_ARENA_MAX" not in environment)


def share_freed_memory() -> None:
    """Count the calling thread among those that keep freed memory. Call this before work on large arrays."""
    if not _Workers.sharing:
        return
    if _workers.own is None:
        _workers.own = _Worker()
        _Workers.living.add(_workers.own)
    if (count := len(_Workers.living)) != _Workers.sharing and (library := _glibc()) is not None:
        _Workers.sharing = count
        library.mallopt(_TRIM_THRESHOLD, KEPT_BYTES // count)


def give_back_freed_memory() -> None:
    """Return free heap memory to the system. Call this after a large one-off operation."""
    library = _glibc()
    if library is not None:
        library.malloc_trim(0)
        give_back_own_arena()


def give_back_own_arena() -> None:
    """Return the free top of the calling thread's arena, which ``malloc_trim`` leaves alone."""
    if _Workers.sharing and (library := _glibc()) is not None:
        # glibc looks at the top only when a large block is freed.
        library.mallopt(_TRIM_THRESHOLD, 0)
        ctypes.create_string_buffer(_LARGE_BLOCK_BYTES)
        library.mallopt(_TRIM_THRESHOLD, KEPT_BYTES // _Workers.sharing)


@cache
def _glibc() -> ctypes.CDLL | None:
    try:
        library = ctypes.CDLL(None)
        library.gnu_get_libc_version  # noqa: B018  # another library may have functions of the same names
    except AttributeError, OSError, TypeError:
        return None
    return library


@cache
def _ask(has_one_arena: bool) -> bool:
    library = _glibc()
    if library is None:
        return False
    _Workers.sharing = 0 if has_one_arena and library.mallopt(_ARENA_MAX, 1) else 1
    return bool(library.mallopt(_MMAP_THRESHOLD, MAPPED_BYTES)) and bool(library.mallopt(_TRIM_THRESHOLD, KEPT_BYTES))
