"""The reserve: the last free bytes of a disk, which are kept so that deletes can still be logged."""

from __future__ import annotations

import sys
from typing import Final

from memoradb.core.errors import DiskFull
from memoradb.core.limits import DISK_RESERVE_BYTES

from .vfs import Vfs

RESERVE_FRACTION: Final = 1 / 8
"""Upper bound on the reserve, as a fraction of the disk's capacity."""


def reserve_bytes(vfs: Vfs, directory: str, bytes_max: int = DISK_RESERVE_BYTES) -> int:
    """Return the size of the reserve on a directory's disk."""
    total = vfs.total_bytes(directory)
    return bytes_max if total is None else min(bytes_max, int(total * RESERVE_FRACTION))


def spare_bytes(vfs: Vfs, directory: str, borrows: bool = False) -> int:
    """Return the free bytes beyond the reserve, which may be negative.

    Work that is needed to free space ``borrows`` half of the reserve. Otherwise deletes could never empty a full disk.
    """
    free = vfs.free_bytes(directory)
    if free is None:
        return sys.maxsize
    reserve = reserve_bytes(vfs, directory)
    return free - (reserve // 2 if borrows else reserve)


def check_room(vfs: Vfs, directory: str, size: int, borrows: bool = False) -> None:
    """Raise DiskFull unless a file of ``size`` bytes fits into ``spare_bytes``."""
    if size > spare_bytes(vfs, directory, borrows):
        raise DiskFull(
            f"No room left to write {size:,} bytes to {directory}: the rest of the disk is kept for deletes.",
            hint="Nothing is lost. Free some room, or open the database with a shorter `history`.",
        )
