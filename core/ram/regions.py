"""Regions: large arrays in their own memory mapping, whose pages can be replaced by file pages.

A region reserves room to grow, and untouched pages use no memory. After a checkpoint has written part of a region,
``Vfs.map_over`` maps the file over that part. Addresses do not change, so readers are unaffected, and a later write
copies only one page.

Small arrays are ordinary numpy arrays. So are all arrays on Windows, where memory cannot be reserved and remapped in
this way; files are read into arrays there and stay in memory.
"""

from __future__ import annotations

import mmap
import sys
from typing import Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

CHUNK_ROWS = 1 << 17
"""Rows of a column per data file; changing one value rewrites them all. A multiple of every page size."""

REGION_BYTES = 1 << 18
"""Minimum size in bytes of an array that is allocated as a region."""

PAGE_BYTES = 1 << 14
"""Alignment of mapped ranges in bytes: the largest page size in use."""


def allocate(rows: int, dtype: DTypeLike) -> NDArray[Any]:
    """Allocate a zero-filled array, as a region if it is large enough.

    >>> allocate(3, np.int8).tolist()
    [0, 0, 0]
    """
    size = rows * np.dtype(dtype).itemsize
    if size < REGION_BYTES or sys.platform == "win32":
        return np.zeros(rows, dtype)
    flags = mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | getattr(mmap, "MAP_NORESERVE", 0)
    return np.frombuffer(mmap.mmap(-1, size, flags), dtype, rows)


def is_region(array: NDArray[Any]) -> bool:
    """Return whether ``array`` starts on a page boundary of a region, so that a file can be mapped over it.

    >>> is_region(allocate(1 << 20, np.int8)), is_region(np.zeros(1 << 20, np.int8))
    (True, False)
    """
    base: Any = array.base
    while isinstance(base, np.ndarray):
        base = base.base
    owner = base.obj if isinstance(base, memoryview) else base
    return isinstance(owner, mmap.mmap) and array.flags.writeable and array.ctypes.data % mmap.PAGESIZE == 0
