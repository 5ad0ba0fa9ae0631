"""Holds, with which any process keeps data files and log segments from being removed while it reads them.

``metadata/hold-N.json`` says what is held, and counts only while ``metadata/hold-N`` is locked. The operating system
therefore ends the holds of a process that dies. The empty lock files are reused, since removing one would race with
locking it.

A holder writes its hold and then looks for removals. Retention announces the removal of a segment, by locking
``metadata/removing-N``, and then looks for holds. At least one of them sees the other, and neither waits.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from itertools import count
from typing import Final, Self

import msgspec

from memoradb.core.errors import DatabaseLocked, DiskFull, StorageError

from .vfs import Vfs, is_denied, unless_in_use

_NAME: Final = re.compile(r"hold-\d+\.json")
_REMOVING: Final = re.compile(r"removing-(\d+)")


class _Held(msgspec.Struct, frozen=True):
    files: list[str]
    segment: int | None


class Hold:
    """A hold, from construction until ``release`` or the end of its context."""

    def __init__(self, vfs: Vfs, path: str, files: Iterable[str] = (), segment: int | None = None) -> None:
        """Hold ``files`` of the data directory ``path``, which need not exist yet, and the log from ``segment`` on.

        Raises:
            StorageError: the hold cannot be written.
        """
        self._vfs = vfs
        self.segment = segment
        self._file: str | None = None
        vfs.make_directory(f"{path}/metadata")
        for number in count(1):
            name = f"{path}/metadata/hold-{number}"
            try:
                self._lock, self._file = vfs.lock(name), f"{name}.json"
                break
            except StorageError as error:  # another user's backup may have left a file that only that user can lock
                if not (isinstance(error, DatabaseLocked) or (is_denied(error) and vfs.exists(name))):
                    raise
        assert self._file is not None
        try:
            vfs.write_atomically(self._file, msgspec.json.encode(_Held(list(files), segment)), sync_directory=False)
        except BaseException:
            self.release()
            raise

    def release(self) -> None:
        """End the hold; idempotent. The next checkpoint or sweep removes what only the hold has kept."""
        file, self._file = self._file, None
        if file is not None:
            with suppress(StorageError):
                self._vfs.remove(file)
            self._lock.release()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()


def held_files(vfs: Vfs, path: str) -> set[str]:
    """Return the data files that are held, relative to the data directory ``path``."""
    return {file for held in _holds(vfs, path) for file in held.files}


def remove_unless_held(vfs: Vfs, path: str, number: int, remove: Callable[[int], None]) -> bool:
    """Call ``remove`` for a log segment of the data directory ``path`` and return True, unless it is held."""
    if _is_held(vfs, path, number):
        return False
    with ExitStack() as announced:
        announced.callback(vfs.remove, file := f"{path}/metadata/removing-{number}")
        with suppress(DiskFull, DatabaseLocked):  # a full disk needs the removal; a lock means that a hold exists
            announced.callback(vfs.lock(file).release)
        if _is_held(vfs, path, number):
            return False
        remove(number)
        return True


def first_safe_segment(vfs: Vfs, path: str) -> int:
    """Return the first segment after any that is being removed. Call it after holding, and before listing, the log."""
    for match in filter(None, map(_REMOVING.fullmatch, vfs.list(f"{path}/metadata"))):
        try:
            vfs.lock(f"{path}/metadata/{match[0]}").release()
        except DatabaseLocked:
            return int(match[1]) + 1
    return 1


def _is_held(vfs: Vfs, path: str, number: int) -> bool:
    return any(held.segment is not None and held.segment <= number for held in _holds(vfs, path))


def _holds(vfs: Vfs, path: str) -> list[_Held]:
    """Return the live holds, and remove those of dead processes."""
    found: list[_Held] = []
    for name in filter(_NAME.fullmatch, vfs.list(f"{path}/metadata")):
        file = f"{path}/metadata/{name}"
        try:
            lock = vfs.lock(file.removesuffix(".json"))
        except StorageError:  # locked, or another user's
            with suppress(StorageError, msgspec.MsgspecError):  # released since the listing
                found.append(msgspec.json.decode(vfs.read(file), type=_Held))
            continue
        try:
            with unless_in_use():
                vfs.remove(file)
        finally:
            lock.release()
    return found
