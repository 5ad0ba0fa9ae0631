"""Everything that touches disk goes through here: a protocol, and the operating system behind it."""

from __future__ import annotations

import contextlib
import errno
import os
import shutil
from collections.abc import Iterable
from functools import lru_cache
from typing import Any, Final, Protocol

from memoradb.core.errors import CorruptionError, DatabaseLocked, DiskFull, StorageError
from memoradb.core.lock_file import LockFile, LockHeld

_ZEROS: Final = bytes(1 << 20)

_NO_LOCKS: Final = frozenset((errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP, errno.ENOTSUP))
_NO_DIRECTORY_SYNC: Final = frozenset((errno.EINVAL, errno.EBADF))
"""How some file systems say that a directory cannot be synced."""


class Lock(Protocol):
    """An exclusive lock, held until released."""

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child of the one that has the lock."""
        ...

    def release(self) -> None:
        """Let others in; a second time is no error."""
        ...


class File(Protocol):
    """An open file."""

    def append(self, data: bytes) -> None:
        """Write at the end; volatile until ``sync``. Where it fails, a part of ``data`` may be there."""
        ...

    def write_at(self, offset: int, data: bytes) -> None:
        """Write at ``offset`` bytes from the start; the file grows where it must. Volatile until ``sync``."""
        ...

    def preallocate(self, size: int) -> None:
        """Make the file at least ``size`` bytes long, with zeros that have their place on the disk.

        Writing there later needs no room and changes no length, so that a ``sync`` has only the data to write. Size
        and zeros are durable after ``sync``. Where it fails, the file may be longer than before.

        Raises:
            DiskFull: no room for so much.
        """
        ...

    def start_writing(self, offset: int, size: int) -> None:
        """A hint: let the disk begin with these bytes now, since ``sync`` will be asked for soon. Never fails."""
        ...

    def sync(self) -> None:
        """Make everything written, and the size, durable."""
        ...

    def truncate(self, size: int) -> None:
        """Cut the end off."""
        ...

    def size(self) -> int: ...

    def close(self) -> None: ...


class Vfs(Protocol):
    """A file system. Paths are absolute or relative to where the process started, with ``/`` between parts."""

    def exists(self, path: str) -> bool: ...

    def list(self, path: str) -> list[str]:
        """Names in a directory, sorted; empty where there is none."""
        ...

    def make_directory(self, path: str) -> None:
        """With its parents; durable when it returns."""
        ...

    def remove_directory(self, path: str) -> None:
        """An empty one; any other stays as it is."""
        ...

    def resolve(self, path: str) -> str:
        """The one absolute path of what may be called by several."""
        ...

    def read(self, path: str) -> bytes:
        """A whole file."""
        ...

    def map(self, path: str) -> memoryview:
        """A file's bytes without reading them; must not be written to."""
        ...

    def map_over(self, path: str, offset: int, target: memoryview) -> None:
        """Let a file's bytes from ``offset`` on stand where ``target`` is, by mapping where that is possible.

        The file never changes; what is written to ``target`` later stays in memory.
        """
        ...

    def open(self, path: str, create: bool = False) -> File:
        """A file to append to."""
        ...

    def write_atomically(self, path: str, data: bytes, sync_directory: bool = True) -> None:
        """The whole content or nothing: a temporary file, synced, renamed, directory synced.

        Without ``sync_directory`` the caller does that, once for many files.
        """
        ...

    def write_parts(self, path: str, parts: Iterable[bytes | memoryview], sync_directory: bool = True) -> int:
        """As ``write_atomically``, part by part: for files that need not be in memory whole. Returns their bytes."""
        ...

    def free_bytes(self, path: str) -> int | None:
        """Room on the disk that holds the directory ``path``, in bytes; None where nobody knows."""
        ...

    def total_bytes(self, path: str) -> int | None:
        """Size of the disk that holds the directory ``path``, in bytes; None where nobody knows."""
        ...

    def remove(self, path: str) -> None:
        """A file; no error where there is none. Durable once the directory is synced."""
        ...

    def sync_directory(self, path: str) -> None:
        """Make names that were added, replaced or removed in a directory durable."""
        ...

    def lock(self, path: str, note: str = "") -> Lock:
        """An exclusive lock; DatabaseLocked where another process has it, with the ``note`` that it took it with."""
        ...


def translate(error: OSError, path: str) -> StorageError:
    """An operating system error as ours, once, at the border."""
    if error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
        return DiskFull(f"No room left to write {path}: {error.strerror}.")
    return StorageError(f"{path}: {error.strerror or error}.")


_MAP_FIXED = 0x10
"""The same on Linux and macOS; Python's ``mmap`` has no name for it."""


@lru_cache(maxsize=1)
def _system_mmap() -> Any:
    import ctypes

    function = ctypes.CDLL(None, use_errno=True).mmap
    function.restype = ctypes.c_void_p
    function.argtypes = [ctypes.c_void_p, ctypes.c_size_t, *(ctypes.c_int,) * 3, ctypes.c_long]
    return function


def _map_at(target: Any, size: int, access: int, flags: int, descriptor: int, offset: int) -> bool:
    """Put ``size`` bytes of a file in the place of memory that begins at a page: whether the system did."""
    import ctypes

    address = ctypes.addressof(ctypes.c_char.from_buffer(target))
    return _system_mmap()(address, size, access, flags | _MAP_FIXED, descriptor, offset) == address


def _mapped_over(descriptor: int, offset: int, target: memoryview) -> int:
    """Put a file's whole pages in the place of memory that begins at a page; returns how many bytes were mapped."""
    import ctypes
    import mmap

    whole = len(target) // mmap.PAGESIZE * mmap.PAGESIZE
    if os.name == "nt" or not whole or offset % mmap.PAGESIZE:
        return 0
    if ctypes.addressof(ctypes.c_char.from_buffer(target)) % mmap.PAGESIZE:
        return 0
    access = mmap.PROT_READ | mmap.PROT_WRITE
    return whole if _map_at(target, whole, access, mmap.MAP_PRIVATE, descriptor, offset) else 0


def _seek_and_write(descriptor: int, data: bytes | memoryview, offset: int) -> int:
    """``os.pwrite`` where there is none: on Windows. A file has one writer at a time."""
    os.lseek(descriptor, offset, os.SEEK_SET)
    return os.write(descriptor, data)


_write_at: Final = getattr(os, "pwrite", _seek_and_write)


class RealFile:
    """A file of the operating system."""

    def __init__(self, path: str, create: bool) -> None:
        self._path = path
        flags = os.O_RDWR | getattr(os, "O_BINARY", 0) | (os.O_CREAT if create else 0)
        try:
            self._descriptor = os.open(path, flags, 0o644)
            found = os.fstat(self._descriptor)
            self._size, self._has_name = found.st_size, found.st_nlink > 0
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
                if error.errno not in (errno.EOPNOTSUPP, errno.EINVAL):  # the file system cannot: the zeros below do
                    raise translate(error, self._path) from error
        # Allocated space reads as zeros, but the first write to it still changes the file's metadata, which each sync
        # would have to journal: zeros that were really written spare that.
        while self._size < size:
            self.write_at(self._size, _ZEROS[: size - self._size])

    def start_writing(self, offset: int, size: int) -> None:
        # Linux begins to write dirty pages that are called needless; it drops no page before it is written.
        if hasattr(os, "posix_fadvise"):
            with contextlib.suppress(OSError):
                os.posix_fadvise(self._descriptor, offset, size, os.POSIX_FADV_DONTNEED)

    def sync(self) -> None:
        try:
            if hasattr(os, "fdatasync"):
                os.fdatasync(self._descriptor)
            else:
                os.fsync(self._descriptor)
            # Some file systems count no names at all.
            is_deleted = self._has_name and os.fstat(self._descriptor).st_nlink == 0
        except OSError as error:
            raise translate(error, self._path) from error
        if is_deleted:
            raise StorageError(
                f"{self._path} was deleted while it was open.",
                hint="What is written to it would be gone with this process.",
            )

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
    """The operating system's file system."""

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
                    os.mkdir(path)
                except FileExistsError:
                    if not os.path.isdir(path):  # else another process was first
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
            # Not with ``open``, whose object takes longer than all the rest: a checkpoint has many files.
            descriptor = os.open(path, os.O_RDONLY | getattr(os, "O_BINARY", 0) | getattr(os, "O_CLOEXEC", 0))
            try:
                size = os.fstat(descriptor).st_size
                if size == 0:
                    return memoryview(b"")
                if os.name != "nt":
                    # Python's mapping of a file keeps it open, and a checkpoint may have more files than a process may.
                    room = mmap.mmap(-1, size)
                    if _map_at(room, size, mmap.PROT_READ, mmap.MAP_SHARED, descriptor, 0):
                        return memoryview(room).toreadonly()
                return memoryview(mmap.mmap(descriptor, 0, access=mmap.ACCESS_READ))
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
                os.fsync(file.fileno())
            os.replace(temporary, path)
        except BaseException as error:
            with contextlib.suppress(OSError):
                os.remove(temporary)  # on a full disk its bytes are needed
            if isinstance(error, OSError):
                raise translate(error, path) from error
            raise
        if sync_directory:
            self.sync_directory(os.path.dirname(path))
        return size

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
        if os.name == "nt":
            return  # Windows makes renames durable by itself and opens no directories
        try:
            descriptor = os.open(path or ".", os.O_RDONLY)
            try:
                os.fsync(descriptor)
            except OSError as error:
                if error.errno not in _NO_DIRECTORY_SYNC:
                    raise
            finally:
                os.close(descriptor)
        except OSError as error:
            raise translate(error, path) from error

    def lock(self, path: str, note: str = "") -> Lock:
        directory = os.path.dirname(path) or "."
        try:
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
