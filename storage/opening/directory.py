"""A data directory: whose it is, what belongs in it, and the lock on it.

    memoradb.json    format and uuid          superblock-0.json, superblock-1.json    what is durable
    lock             who has it open          log/             the log's segments
    metadata/        checkpoints              nodes/ edges/ vectors/ text/            their data
    costs.json       what operators cost here, if that was measured

What MemoraDB did not write is never touched: a directory with anything else in it, but for what systems leave
everywhere, is refused.
"""

from __future__ import annotations

import errno
import uuid as uuids
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

import msgspec

from memoradb.core.codec import crc32c
from memoradb.core.errors import CorruptionError, ForeignDirectory, StorageError

from ..checkpoint.manifest import FOLDERS
from ..disk.file_format import other_format
from ..disk.vfs import Lock, RealVfs, Vfs
from ..log.segment import is_segment
from ..log.superblock import NAMES as SUPERBLOCKS

FORMAT: Final = 1
IDENTITY: Final = "memoradb.json"
OWN_NAMES: Final = frozenset((IDENTITY, "lock", "costs.json", *SUPERBLOCKS, "log", "metadata", *FOLDERS))

UNLOCKED: Final = "read without a lock, since nothing can be written there: it must not be open elsewhere"
"""What reports say where ``lock_to_read`` gave none."""

_DENIALS: Final = frozenset((errno.EACCES, errno.EPERM, errno.EROFS))


class _Identity(msgspec.Struct, frozen=True):
    format: int
    uuid: str
    crc32c: int | None = None
    """Of both; older programs did not write it."""

    @property
    def checksum(self) -> int:
        return crc32c(f"{self.format} {self.uuid}".encode())


def _is_denied(error: StorageError) -> bool:
    """Whether the system does not allow it, or the disk is mounted for reading alone."""
    cause = error.__cause__
    # Not of a lock that another process has: Windows calls that a denial, too.
    return type(error) is StorageError and isinstance(cause, OSError) and cause.errno in _DENIALS


@contextmanager
def _denials_told() -> Iterator[None]:
    """What is not allowed is no damage."""
    try:
        yield
    except StorageError as error:
        if not _is_denied(error):
            raise
        raise StorageError(
            error.message,
            hint="A database needs a directory that this user may read and write; `memoradb check` only reads.",
            code="Neo.ClientError.Security.Forbidden",
            gqlstatus="42NFF",
        ) from error.__cause__


@_denials_told()
def open_directory(
    vfs: Vfs,
    path: str,
    create: bool,
    new_uuid: Callable[[], str],
    known: str | None = None,
    note: str = "",
    lock: Lock | None = None,
) -> tuple[str, Lock]:
    """The database's uuid and the lock on its directory; a new database is made where there is none.

    Args:
        vfs: the disk.
        path: the data directory.
        create: make a database where there is none.
        new_uuid: names a new database.
        known: the uuid that it must have, where others know it: a damaged identity is written anew.
        note: what others read who find the directory locked; see ``core.lock_file``.
        lock: the lock, if it was taken before.

    Raises:
        DatabaseLocked: another process has it open.
        ForeignDirectory: it holds something else, or was written by another version; nothing was touched.
        CorruptionError: its identity cannot be read.
        StorageError: this user may not write there.
    """
    if vfs.exists(f"{path}/{IDENTITY}"):
        _check_identity(vfs, path, known)
    else:
        _refuse_others(vfs, path)
        if not create:
            raise _no_database(path)
        vfs.make_directory(path)
    lock = lock or vfs.lock(f"{path}/lock", note)
    try:
        # Only now: two processes may have found the directory empty.
        if not vfs.exists(f"{path}/{IDENTITY}"):
            _write_identity(vfs, path, new_uuid())
        if not any(vfs.exists(f"{path}/{name}") for name in SUPERBLOCKS):
            # Whoever made it may have died of a failing sync: what is visible here may not be durable yet.
            vfs.sync_directory(path)
        _refuse_strangers(vfs, path)
        return read_identity(vfs, path), lock
    except BaseException:
        lock.release()
        raise


@_denials_told()
def read_directory(vfs: Vfs, path: str) -> tuple[str, Lock | None]:
    """As ``open_directory`` for who only reads there; without a lock where none can be had: see ``lock_to_read``."""
    if not vfs.exists(f"{path}/{IDENTITY}"):
        _refuse_others(vfs, path)
        raise _no_database(path)
    uuid = read_identity(vfs, path)
    _refuse_strangers(vfs, path)
    return uuid, lock_to_read(vfs, path)


def lock_to_read(vfs: Vfs, path: str) -> Lock | None:
    """The lock on a directory; None where its file cannot be written, as on a disk that is mounted for reading alone.

    Raises:
        DatabaseLocked: another process has it open.
    """
    try:
        return vfs.lock(f"{path}/lock")
    except StorageError as error:
        if _is_denied(error):
            return None
        raise


def refuse_inside(path: str, target: str, vfs: Vfs | None = None, named: str | None = None) -> None:
    """Let nobody write a file of his own into a data directory: it would not open any more.

    ``named`` is what the user calls the directory.

    Raises:
        ForeignDirectory: ``target`` lies inside ``path``, or is that directory.
    """
    vfs = vfs or RealVfs()
    if f"{vfs.resolve(target)}/".startswith(f"{vfs.resolve(path)}/"):
        raise ForeignDirectory(f"{target} is inside the database {named or path}.", hint="Give a place outside of it.")


def _no_database(path: str) -> ForeignDirectory:
    return ForeignDirectory(f"There is no database at {path}.", hint="It can be made by opening it with create=True.")


def _write_identity(vfs: Vfs, path: str, uuid: str) -> None:
    identity = _Identity(FORMAT, uuid)
    identity = msgspec.structs.replace(identity, crc32c=identity.checksum)
    vfs.write_atomically(f"{path}/{IDENTITY}", msgspec.json.encode(identity))


def _check_identity(vfs: Vfs, path: str, known: str | None) -> None:
    try:
        found = read_identity(vfs, path)
    except CorruptionError:
        if known is None:
            raise
        _write_identity(vfs, path, known)
        return
    if known not in (None, found):
        raise ForeignDirectory(f"{path} holds the graph {found}, not {known}.", hint="Give another directory.")


def read_identity(vfs: Vfs, path: str) -> str:
    """The uuid of the database at ``path``."""
    identity = f"{path}/{IDENTITY}"
    try:
        found = msgspec.json.decode(vfs.read(identity), type=_Identity)
        uuid = str(uuids.UUID(found.uuid))
    except (msgspec.MsgspecError, ValueError) as error:
        raise CorruptionError(f"{identity} is damaged: {error}.", file=identity) from error
    if found.crc32c not in (None, found.checksum):
        raise CorruptionError(f"{identity} is damaged: it fails its checksum.", file=identity)
    if found.format != FORMAT:
        raise other_format(path, found.format, FORMAT)
    return uuid


_SYSTEMS: Final = frozenset(("lost+found", "Thumbs.db", "desktop.ini", "System Volume Information", "$RECYCLE.BIN"))


def _is_systems(name: str) -> bool:
    """Whether systems leave a file of that name anywhere: where a volume is mounted, where a folder was looked at."""
    return name in _SYSTEMS or name.startswith(".")


def _refuse_others(vfs: Vfs, path: str) -> None:
    """Without an identity the directory must be empty, but for what a crash leaves while one is made."""
    strange = [n for n in vfs.list(path) if n not in ("lock", f"{IDENTITY}.tmp") and not _is_systems(n)]
    if strange and not vfs.exists(f"{path}/{IDENTITY}"):  # else another process has made a database meanwhile
        raise ForeignDirectory(
            f"{path} is not a MemoraDB database: it holds `{strange[0]}` and no {IDENTITY}.",
            hint="Give an empty directory, or one that MemoraDB made.",
        )


def _refuse_strangers(vfs: Vfs, path: str) -> None:
    for name in vfs.list(path):
        if name.removesuffix(".tmp") not in OWN_NAMES and not _is_systems(name):
            raise ForeignDirectory(f"{path} holds `{name}`, which MemoraDB did not write.", hint="Move it elsewhere.")
    for name in vfs.list(f"{path}/log"):
        if not is_segment(name) and not _is_systems(name):
            raise ForeignDirectory(
                f"{path}/log holds `{name}`, which MemoraDB did not write.", hint="Move it elsewhere."
            )
