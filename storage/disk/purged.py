"""The number of the last erasure of which a directory's files are clean. Backups and voters use it without a graph."""

from __future__ import annotations

from typing import Final

import msgspec

from memoradb.core.errors import StorageError

from .vfs import Vfs

PURGED: Final = "metadata/purged.json"


def read_purged(vfs: Vfs, path: str) -> int:
    """Return the number. A missing or damaged file gives 0, which only repeats the purge."""
    try:
        return msgspec.json.decode(vfs.read(f"{path}/{PURGED}"), type=int) if vfs.exists(f"{path}/{PURGED}") else 0
    except (StorageError, ValueError):
        return 0


def write_purged(vfs: Vfs, path: str, erasure: int) -> None:
    """Durably record that a purge has finished."""
    vfs.write_atomically(f"{path}/{PURGED}", msgspec.json.encode(erasure))


def forget_purged(vfs: Vfs, path: str) -> None:
    """Durably record that all erasures must be purged again."""
    if vfs.exists(f"{path}/{PURGED}"):
        vfs.remove(f"{path}/{PURGED}")
        vfs.sync_directory(f"{path}/metadata")
