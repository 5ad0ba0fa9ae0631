"""The file system protocol through which the engine does all disk I/O, and its real implementation."""

from __future__ import annotations

import contextlib
import errno
import os
import shutil
import sys
import time
from collections.abc import Generator, Iterable
from functools import lru_cache
from typing import Any, Final, Protocol

from memoradb.core.errors import CorruptionError, DatabaseLocked, DiskFull, StorageError
from memoradb.core.lock_file import DirectoryLock, LockFile, LockHeld
from memoradb.core.ram import mappings

_ZEROS: Final = bytes(1 << 20)
_REPLACE_PAUSES_SECONDS: Final = (0.001, 0.004, 0.015, 0.06, 0.25)

_NO_LOCKS: Final = frozenset((errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP, errno.ENOTSUP))
_NO_DIRECTORY_SYNC: Final = frozenset((errno.EINVAL, errno.EBADF))
"""The errno values of file systems that do not support syncing a directory."""
_NO_FULL_SYNC: Final = frozenset((errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY))
_F_BARRIERFSYNC: Final = 85
"""The command of macOS that orders writes without waiting for the drive. Python does not export it."""
_O_OBTAIN_DIR: Final = 0x2000
"""The flag with which Windows' C runtime opens a directory. Python does not export it."""

_GUARDED: Final = {"lock": "", "voter.lock": "log"}
"""The lock files whose removal would admit a second writer, each with the directory beside it that is locked too."""


class Lock(Protocol):
    """An exclusive lock, held until released."""

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child of the lock's holder."""
        ...

    def release(self) -> None:
        """Release the lock; idempotent."""
        ...


class File(Protocol):
    """An open file."""

    def append(self, data: bytes) -> None:
        """Append ``data``, which is not durable until ``sync``. A failure may leave a partial write."""
        ...

    def write_at(self, offset: int, data: bytes) -> None:
        """Write ``data`` at ``offset``, extending the file if needed. Not durable until ``sync``."""
        ...

    def preallocate(self, size: int) -> None:
        """Extend the file to at least ``size`` bytes with zeros that are allocated on disk.

        Later writes to that range need no new space and do not change the length, so ``sync`` only has to flush data.
        The new size and the zeros are durable after ``sync``. A failure may leave the file partly extended.

        Raises:
            DiskFull: there is not enough free space.
        """
        ...

    def start_writing(self, offset: int, size: int) -> None:
        """Hint that writeback of this range should start now because a ``sync`` will follow. Never fails."""
        ...

    def sync(self) -> None:
        """Make all written data and the file size durable."""
        ...

    def check_in_place(self) -> None:
        """Raise StorageError if another program has deleted, moved, replaced or shortened the file."""
        ...

    def truncate(self, size: int) -> None:
        """Truncate the file to ``size`` bytes."""
        ...

    def size(self) -> int: ...

    def close(self) -> None: ...


class Vfs(Protocol):
    """A file system. Paths use ``/`` as the separator and are absolute or relative to the working directory."""

    def exists(self, path: str) -> bool: ...

    def list(self, path: str) -> list[str]:
        """Return the sorted names in a directory, or an empty list if it does not exist."""
        ...

    def make_directory(self, path: str) -> None:
        """Create a directory and its parents durably, accessible only to their owner."""
        ...

    def remove_directory(self, path: str) -> None:
        """Remove a directory if it is empty; otherwise do nothing."""
        ...

    def resolve(self, path: str) -> str:
        """Return the canonical absolute form of ``path``."""
        ...

    def read(self, path: str) -> bytes:
        """Read a whole file."""
        ...

    def map(self, path: str) -> memoryview:
        """Map a file into memory, read-only."""
        ...

    def map_over(self, path: str, offset: int, target: memoryview) -> None:
        """Fill ``target`` with the file's bytes from ``offset``, by mapping the file over it if possible.

        The mapping is copy-on-write: later writes to ``target`` never change the file.
        """
        ...

    def open(self, path: str, create: bool = False) -> File:
        """Open a file for writing, creating it if ``create`` is true."""
        ...

    def write_atomically(self, path: str, data: bytes, sync_directory: bool = True) -> None:
        """Replace a file atomically: write a temporary file, sync it, rename it, and sync the directory.

        With ``sync_directory=False`` the caller must sync the directory, which it can do once for many files.
        """
        ...

    def write_parts(self, path: str, parts: Iterable[bytes | memoryview], sync_directory: bool = True) -> int:
        """Like ``write_atomically``, but stream the contents in parts. Return the file's size in bytes."""
        ...

    def free_bytes(self, path: str) -> int | None:
        """Return the free bytes on the disk that holds the directory ``path``, or None if unknown."""
        ...

    def total_bytes(self, path: str) -> int | None:
        """Return the capacity in bytes of the disk that holds the directory ``path``, or None if unknown."""
        ...

    def remove(self, path: str) -> None:
        """Remove a file if it exists. The removal is durable once the directory is synced."""
        ...

    def sync_directory(self, path: str) -> None:
        """Make file creations, renames and removals in a directory durable."""
        ...

    def lock(self, path: str, note: str = "") -> Lock:
        """Lock ``path`` exclusively and write ``note`` to it; raise DatabaseLocked if it is already locked."""
        ...


def sync_descriptor(descriptor: int, *, data_only: bool = False) -> None:
    """Make an open file survive a power loss. With ``data_only``, its modification time need not."""
    if sys.platform == "darwin":  # where fsync leaves the data in the drive's cache
        import fcntl

        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
            return
        except OSError as error:
            if error.errno not in _NO_FULL_SYNC:  # network disks have only fsync
                raise
    (os.fdatasync if data_only and hasattr(os, "fdatasync") else os.fsync)(descriptor)


def order_writes(descriptor: int) -> None:
    """Make an open file reach the disk before any later write. The next sync on that disk makes it durable."""
    if sys.platform == "darwin":  # where a sync empties the drive's whole cache
        import fcntl

        try:
            fcntl.fcntl(descriptor, _F_BARRIERFSYNC)
            return
        except OSError as error:
            if error.errno not in _NO_FULL_SYNC:
                raise
    sync_descriptor(descriptor)


def has_variable(name: str) -> bool:
    """Return whether an environment variable is set."""
    return name in os.environ


def is_denied(error: StorageError) -> bool:
    """Return whether an error was caused by missing permissions or a read-only mount."""
    cause, denials = error.__cause__, (errno.EACCES, errno.EPERM, errno.EROFS)
    # Exclude subclasses such as DatabaseLocked: Windows also reports a held lock as access denied.
    return type(error) is StorageError and isinstance(cause, OSError) and cause.errno in denials


def is_missing(error: StorageError) -> bool:
    """Return whether an error was caused by a file that did not exist at that moment."""
    return isinstance(error.__cause__, FileNotFoundError | NotADirectoryError)


@contextlib.contextmanager
def unless_in_use() -> Generator[None]:
    """Leave a block of housekeeping at a file that may not be removed or replaced yet.

    Windows denies both while any process has the file open or mapped, as readers and backups do.
    """
    try:
        yield
    except StorageError as error:
        if not is_denied(error):
            raise


def replace_file(source: str, target: str) -> None:
    """Like ``os.replace``, but wait a moment for a reader of the target, which on Windows prevents it."""
    mappings.unmap_unused(target)
    for pause in _REPLACE_PAUSES_SECONDS:
        with contextlib.suppress(PermissionError):
            return os.replace(source, target)
        time.sleep(pause)
    os.replace(source, target)


def translate(error: OSError, path: str) -> StorageError:
    """Convert an OSError to DiskFull or StorageError."""
    if error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
        return DiskFull(f"No room left to write {path}: {error.strerror}.")
    return StorageError(f"{path}: {error.strerror or error}.")


_MAP_FIXED = 0x10
"""The value of MAP_FIXED on Linux and macOS, which Python's ``mmap`` module does not export."""


@lru_cache(maxsize=1)
def _system_mmap() -> Any:
    import ctypes

    function = ctypes.CDLL(None, use_errno=True).mmap
    function.restype = ctypes.c_void_p
    function.argtypes = [ctypes.c_void_p, ctypes.c_size_t, *(ctypes.c_int,) * 3, ctypes.c_long]
    return function


def _map_at(target: Any, size: int, access: int, flags: int, descriptor: int, offset: int) -> bool:
    """Map ``size`` bytes of a file over the page-aligned buffer ``target``; return whether it succeeded."""
    import ctypes

    address = ctypes.addressof(ctypes.c_char.from_buffer(target))
    return _system_mmap()(address, size, access, flags | _MAP_FIXED, descriptor, offset) == address


def _mapped_over(descriptor: int, offset: int, target: memoryview) -> int:
    """Map as many whole file pages over ``target`` as fit; return the bytes mapped, or 0 if unsupported."""
    import ctypes
    import mmap

    whole = len(target) // mmap.PAGESIZE * mmap.PAGESIZE
    if mappings.BLOCK_FILES or not whole or offset % mmap.PAGESIZE:
        return 0
    if ctypes.addressof(ctypes.c_char.from_buffer(target)) % mmap.PAGESIZE:
        return 0
    access = mmap.PROT_READ | mmap.PROT_WRITE
    return whole if _map_at(target, whole, access, mmap.MAP_PRIVATE, descriptor, offset) else 0


def _seek_and_write(descriptor: int, data: bytes | memoryview, offset: int) -> int:
    """Emulate ``os.pwrite`` on Windows. This is safe because a file has one writer at a time."""
    os.lseek(descriptor, offset, os.SEEK_SET)
    return os.write(descriptor, data)


_write_at: Final = getattr(os, "pwrite", _seek_and_write)


class RealFile:
    """A ``File`` backed by an operating system file descriptor."""

    def __init__(self, path: str, create: bool) -> None:
        self._path = os.path.abspath(path)
        flags = os.O_RDWR | getattr(os, "O_BINARY", 0) | (os.O_CREAT if create else 0)
        try:
            self._descriptor = os.open(path, flags, 0o644)
            self._opened = os.stat(path)
            self._size = self._opened.st_size
        except OSError as error:
            raise translate(error, path) from error

    def append(self, data: bytes) -> None:
        self.write_at(self._size, data)

    def write_at(self, offset: int, data: bytes) -> None:
        try:
            written = _write_at(self._descriptor, data, offset)
            if offset + written > self._size:
                self._size = offset + written
            if written == len(data):
                return
            offset += written
            view = memoryview(data)[written:]
            while view:
                written = _write_at(self._descriptor, view, offset)
                offset += written
                self._size = max(self._size, offset)
                view = view[written:]
        except OSError as error:
            raise translate(error, self._path) from error

    def preallocate(self, size: int) -> None:
        if hasattr(os, "posix_fallocate") and size > self._size:
            try:
                os.posix_fallocate(self._descriptor, self._size, size - self._size)
            except OSError as error:
                if error.errno not in (errno.EOPNOTSUPP, errno.EINVAL):  # if unsupported, writing zeros suffices
                    raise translate(error, self._path) from error
        # Allocated space reads as zeros, but the first write to it still changes file metadata, which every sync would
        # have to journal. Writing the zeros now avoids that.
        while self._size < size:
            self.write_at(self._size, _ZEROS[: size - self._size])

    def start_writing(self, offset: int, size: int) -> None:
        # On Linux, DONTNEED starts writeback of dirty pages and never drops a page before it is written.
        if hasattr(os, "posix_fadvise"):
            try:
                os.posix_fadvise(self._descriptor, offset, size, os.POSIX_FADV_DONTNEED)
            except OSError:
                return  # it is only a hint

    def sync(self) -> None:
        try:
            sync_descriptor(self._descriptor, data_only=True)
        except OSError as error:
            raise translate(error, self._path) from error

    def check_in_place(self) -> None:
        size = self._size  # read first: another thread may be extending the file
        try:
            found = os.stat(self._path)
        except (FileNotFoundError, NotADirectoryError) as error:
            raise StorageError(f"{self._path} was deleted while it was open, or moved.") from error
        except OSError:
            return  # a missing permission, for example, says nothing about the file
        if not os.path.samestat(found, self._opened) or found.st_size < size:
            raise StorageError(f"{self._path} was replaced while it was open.")

    def truncate(self, size: int) -> None:
        try:
            os.ftruncate(self._descriptor, size)
        except OSError as error:
            raise translate(error, self._path) from error
        self._size = size

    def size(self) -> int:
        return self._size

    def close(self) -> None:
        os.close(self._descriptor)


class RealVfs:
    """A ``Vfs`` backed by the operating system."""

    def exists(self, path: str) -> bool:
        return os.path.exists(path)

    def remove_directory(self, path: str) -> None:
        with contextlib.suppress(OSError):
            os.rmdir(path)

    def resolve(self, path: str) -> str:
        return os.path.realpath(path).replace(os.sep, "/")

    def list(self, path: str) -> list[str]:
        try:
            return sorted(os.listdir(path))
        except FileNotFoundError:
            return []
        except OSError as error:
            raise translate(error, path) from error

    def make_directory(self, path: str) -> None:
        try:
            if not os.path.isdir(path):
                parent = os.path.dirname(os.path.abspath(path))
                if not os.path.isdir(parent):
                    self.make_directory(parent)
                try:
                    os.mkdir(path, 0o700)
                except FileExistsError:
                    if not os.path.isdir(path):  # otherwise another process created it first
                        raise
                self.sync_directory(parent)
        except OSError as error:
            raise translate(error, path) from error

    def read(self, path: str) -> bytes:
        try:
            with open(path, "rb") as file:
                return file.read()
        except OSError as error:
            raise translate(error, path) from error

    def map(self, path: str) -> memoryview:
        import mmap

        try:
            # Avoid ``open``: its file object costs more than the mapping, and a checkpoint has many files.
            descriptor = os.open(path, os.O_RDONLY | getattr(os, "O_BINARY", 0) | getattr(os, "O_CLOEXEC", 0))
            try:
                size = os.fstat(descriptor).st_size
                if size == 0:
                    return memoryview(b"")
                if not mappings.BLOCK_FILES:
                    # Python's file mappings hold a descriptor each, and a checkpoint's files may exceed the limit.
                    room = mmap.mmap(-1, size)
                    if _map_at(room, size, mmap.PROT_READ, mmap.MAP_SHARED, descriptor, 0):
                        return memoryview(room).toreadonly()
                mapping = mmap.mmap(descriptor, 0, access=mmap.ACCESS_READ)
                mappings.record(mapping, path)
                return memoryview(mapping)
            finally:
                os.close(descriptor)
        except OSError as error:
            raise translate(error, path) from error

    def map_over(self, path: str, offset: int, target: memoryview) -> None:
        try:
            with open(path, "rb") as file:
                if os.fstat(file.fileno()).st_size < offset + len(target):
                    raise CorruptionError(f"{path} is cut off.", file=path, offset_bytes=offset)
                mapped = _mapped_over(file.fileno(), offset, target)
                file.seek(offset + mapped)
                file.readinto(target[mapped:])
        except OSError as error:
            raise translate(error, path) from error

    def open(self, path: str, create: bool = False) -> File:
        return RealFile(path, create)

    def write_atomically(self, path: str, data: bytes, sync_directory: bool = True) -> None:
        self.write_parts(path, (data,), sync_directory)

    def write_parts(self, path: str, parts: Iterable[bytes | memoryview], sync_directory: bool = True) -> int:
        temporary = path + ".tmp"
        try:
            with open(temporary, "wb") as file:
                for part in parts:
                    file.write(part)
                size = file.tell()
                file.flush()
                self._sync(file.fileno(), is_one_of_many=not sync_directory)
            replace_file(temporary, path)
        except BaseException as error:
            with contextlib.suppress(OSError):
                os.remove(temporary)  # free the space in case the disk is full
            if isinstance(error, OSError):
                raise translate(error, path) from error
            raise
        if sync_directory:
            self.sync_directory(os.path.dirname(path))
        return size

    def _sync(self, descriptor: int, is_one_of_many: bool) -> None:
        if is_one_of_many:
            order_writes(descriptor)
        else:
            sync_descriptor(descriptor)

    def free_bytes(self, path: str) -> int | None:
        try:
            return shutil.disk_usage(path or ".").free
        except OSError:
            return None

    def total_bytes(self, path: str) -> int | None:
        try:
            return shutil.disk_usage(path or ".").total
        except OSError:
            return None

    def remove(self, path: str) -> None:
        try:
            os.remove(path)
        except FileNotFoundError:
            return
        except OSError as error:
            raise translate(error, path) from error

    def sync_directory(self, path: str) -> None:
        # Windows needs this too, since ``os.replace`` does not ask it to write through.
        try:
            descriptor = os.open(path or ".", os.O_RDWR | _O_OBTAIN_DIR if os.name == "nt" else os.O_RDONLY)
            try:
                sync_descriptor(descriptor)
            except OSError as error:
                if error.errno not in _NO_DIRECTORY_SYNC:
                    raise
            finally:
                os.close(descriptor)
        except OSError as error:
            # Windows syncs only what it may open for writing, which excludes a drive's root and some network disks.
            if os.name != "nt" or error.errno not in (errno.EACCES, errno.EINVAL):
                raise translate(error, path) from error

    def lock(self, path: str, note: str = "") -> Lock:
        directory = os.path.dirname(path) or "."
        try:
            if (guarded := _GUARDED.get(os.path.basename(path))) is not None:
                return DirectoryLock(path, os.path.join(directory, guarded), note)
            return LockFile(path, note)
        except LockHeld as held:
            raise DatabaseLocked.by(held.holder, directory) from held
        except OSError as error:
            if error.errno in _NO_LOCKS:
                raise StorageError(
                    f"The file system of {directory} has no locks: {error.strerror}.",
                    hint="Two processes could destroy a database there. Keep it on a local disk.",
                    code="Neo.ClientError.General.InvalidDirectory",
                    gqlstatus="50N13",
                ) from error
            raise translate(error, path) from error
