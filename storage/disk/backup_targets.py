"""The targets that a data directory has been backed up to, and the last erasure that each has followed.

Any process may run a backup, so each target has a file of its own: ``metadata/backup-DIGEST.json``.
"""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Final

import msgspec

from memoradb.core.encoding.codec import digest
from memoradb.core.errors import StorageError

from .vfs import Vfs

_NAME: Final = re.compile(r"backup-\w+\.json")


class KnownTarget(msgspec.Struct, frozen=True):
    """What the backups to one location have found."""

    location: str
    purged: dict[int, int] = {}
    """The last erasure followed, by ``Catalog.begun_ns``. Disks that take turns at one path are several backups."""
    problem: str = ""
    """Why the latest backup failed, or empty."""
    followed_us: int = 0
    """When a backup last succeeded, to the minute."""


def _file(path: str, location: str) -> str:
    return f"{path}/metadata/backup-{digest(location.encode(errors='replace')).hex()}.json"


def _read(vfs: Vfs, file: str, location: str) -> KnownTarget:
    try:
        return msgspec.json.decode(vfs.read(file), type=KnownTarget)
    except StorageError, ValueError:
        return KnownTarget(location, {0: 0}, "The record of this target cannot be read.")


def known_target(vfs: Vfs, path: str, location: str) -> KnownTarget:
    """Return the record of a target, which is empty if no backup has gone there."""
    file = _file(path, location)
    return _read(vfs, file, location) if vfs.exists(file) else KnownTarget(location)


def known_targets(vfs: Vfs, path: str) -> list[KnownTarget]:
    """Return the records of all targets."""
    files = (f"{path}/metadata/{name}" for name in vfs.list(f"{path}/metadata") if _NAME.fullmatch(name))
    return [_read(vfs, file, file) for file in files]


def record_target(vfs: Vfs, path: str, target: KnownTarget) -> None:
    """Store the record of a target, unless the directory is read-only or full: that must not prevent a backup."""
    with suppress(StorageError):
        if target.purged and target != known_target(vfs, path, target.location):
            vfs.write_atomically(_file(path, target.location), msgspec.json.encode(target))


def record_problem(vfs: Vfs, path: str, location: str, problem: str) -> None:
    """Note why a backup to a known target has failed."""
    record_target(vfs, path, msgspec.structs.replace(known_target(vfs, path, location), problem=problem))


def forget_target(vfs: Vfs, path: str, location: str) -> bool:
    """Remove the record of a target, and return whether there was one."""
    if is_known := vfs.exists(file := _file(path, location)):
        vfs.remove(file)
        vfs.sync_directory(f"{path}/metadata")
    return is_known
