"""The erasures and deletions of which a directory's files are clean. Backups and voters use this without a graph."""

from __future__ import annotations

from typing import Final

import msgspec

from memoradb.core.errors import StorageError

from .vfs import Vfs

PURGED: Final = "metadata/purged.json"
COMPACTED: Final = "metadata/compacted.json"


class Compacted(msgspec.Struct, frozen=True):
    """How far ``erasure.compactor`` has come."""

    deleted: int = 0
    """The number of deleted elements that are known to have left the files."""
    position: int = 0
    """All that was deleted up to this log position has left them."""
    time_us: int = 0
    """No later deletion is older than this."""
    doubted_us: int = 0
    """When a compaction was last put off because the clock may be wrong."""


def read_purged(vfs: Vfs, path: str) -> int:
    """Return the number. A missing or damaged file gives 0, which only repeats the purge."""
    try:
        return msgspec.json.decode(vfs.read(f"{path}/{PURGED}"), type=int) if vfs.exists(f"{path}/{PURGED}") else 0
    except (StorageError, ValueError):
        return 0


def write_purged(vfs: Vfs, path: str, erasure: int) -> None:
    """Durably record that a purge has finished."""
    vfs.write_atomically(f"{path}/{PURGED}", msgspec.json.encode(erasure))


def read_compacted(vfs: Vfs, path: str) -> Compacted:
    """Return the record. A missing or damaged file only repeats the compaction."""
    file = f"{path}/{COMPACTED}"
    try:
        return msgspec.json.decode(vfs.read(file), type=Compacted) if vfs.exists(file) else Compacted()
    except (StorageError, ValueError):
        return Compacted()


def write_compacted(vfs: Vfs, path: str, compacted: Compacted) -> None:
    """Durably replace the record."""
    vfs.write_atomically(f"{path}/{COMPACTED}", msgspec.json.encode(compacted))


def forget_purged(vfs: Vfs, path: str) -> None:
    """Durably record that all erasures must be purged again, and all deletions compacted."""
    for name in (PURGED, COMPACTED):
        if vfs.exists(f"{path}/{name}"):
            vfs.remove(f"{path}/{name}")
            vfs.sync_directory(f"{path}/metadata")
