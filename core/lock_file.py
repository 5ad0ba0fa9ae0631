"""The lock file that gives one process at a time access to a data directory.

The operating system holds the lock and releases it however the process ends. The file's contents are valid only while
it is locked, so ``read_holder`` checks both. Only the file's owner can read it, because the holder may store a secret
there that other processes use to connect (``memoradb.sharing``).

    4711                 the holder's process id
    name value           further lines chosen by the holder

A lock belongs to a file and not to its name, so anyone who removes the file could lock a new one. ``DirectoryLock``
therefore locks a directory too, which cannot be removed without its contents.

This module avoids slow imports, so that commands which only look up the holder start quickly.
"""

from __future__ import annotations

import errno
import os
import sys
from _thread import allocate_lock
from contextlib import suppress
from typing import Final

from .concurrency.forks import keep_from_children

LOCKED_OFFSET: Final = 1 << 30
"""Offset of the byte locked on Windows. Locked bytes cannot be read there, so it lies far beyond the text."""

NOTE_BYTES_MAX: Final = 4_096

_FLAGS: Final = getattr(os, "O_BINARY", 0) | getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_NONBLOCK", 0)
"""A link in place of the lock file must not lead to overwriting its target, nor a pipe to waiting."""

_HELD: Final = frozenset((errno.EWOULDBLOCK, errno.EAGAIN, errno.EACCES))
"""The errno values that mean another process holds the lock. Any other error means locking is unsupported."""

if sys.platform == "win32":
    import msvcrt

    def _lock(descriptor: int, shared: bool = False) -> None:
        os.lseek(descriptor, LOCKED_OFFSET, os.SEEK_SET)
        msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)

    def _unlock(descriptor: int) -> None:
        os.lseek(descriptor, LOCKED_OFFSET, os.SEEK_SET)
        msvcrt.locking(descriptor, msvcrt.LK_UNLCK, 1)

    def _make_private(descriptor: int, path: str) -> bool:
        """Restrict access to the owner, the system and administrators, as ``os.mkdir`` does for mode 0o700."""
        import ctypes

        security, files = ctypes.WinDLL("advapi32"), ctypes.WinDLL("kernel32")
        described = ctypes.c_void_p()
        text = "D:P(A;;FA;;;SY)(A;;FA;;;BA)(A;;FA;;;OW)"
        if not security.ConvertStringSecurityDescriptorToSecurityDescriptorW(text, 1, ctypes.byref(described), None):
            return False
        try:
            only_access = 4  # DACL_SECURITY_INFORMATION
            return bool(security.SetFileSecurityW(path, only_access, described))
        finally:
            files.LocalFree(described)
else:
    import fcntl

    def _lock(descriptor: int, shared: bool = False) -> None:
        fcntl.flock(descriptor, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)

    def _unlock(descriptor: int) -> None:
        fcntl.flock(descriptor, fcntl.LOCK_UN)

    def _make_private(descriptor: int, path: str) -> bool:
        """Set mode 0600 and return whether the file is private to this user. Some file systems ignore modes."""
        with suppress(OSError):
            os.fchmod(descriptor, 0o600)
        found = os.fstat(descriptor)
        return found.st_uid == os.geteuid() and not found.st_mode & 0o077


class LockHeld(Exception):
    """Another process holds the lock; ``holder`` is the text of the lock file."""

    def __init__(self, holder: str) -> None:
        super().__init__(holder)
        self.holder = holder


class LockFile:
    """An exclusive lock, held from construction until ``release``.

    Raises:
        LockHeld: another process holds the lock.
        OSError: the file cannot be created, or its file system does not support locks.
    """

    def __init__(self, path: str, note: str = "") -> None:
        """Acquire the lock and write ``note`` to the file, unless other users could read it."""
        self._pid = os.getpid()
        if os.path.islink(path):
            os.remove(path)
        self._descriptor = os.open(path, _FLAGS | os.O_RDWR | os.O_CREAT, 0o600)
        try:
            try:
                _lock(self._descriptor)
            except OSError as error:
                if error.errno not in _HELD:
                    raise
                raise LockHeld(_read(self._descriptor)) from error
            self.announce(path, note)
        except BaseException:
            os.close(self._descriptor)
            raise
        keep_from_children(self)

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child of the lock's holder."""
        return os.getpid() != self._pid

    def fileno(self) -> int:
        """Return the descriptor, or a negative number after ``release``."""
        return self._descriptor

    def announce(self, path: str, note: str) -> None:
        """Make the file private and write ``note`` to it, unless that fails."""
        self.write(note if _make_private(self._descriptor, path) else "exposed yes")

    def write(self, note: str) -> None:
        """Replace the note that other processes read from the lock file."""
        text = f"{os.getpid()}\n{note}\n".encode()
        self.is_written = False
        """Whether the file has the note."""
        with suppress(OSError):  # a database on a full disk must still open, so that data can be deleted
            os.lseek(self._descriptor, 0, os.SEEK_SET)
            # Truncate after writing, so that a reader sees the old or the new text but never an empty file.
            os.write(self._descriptor, text.ljust(os.fstat(self._descriptor).st_size, b"\n"))
            os.ftruncate(self._descriptor, len(text))
            self.is_written = True

    def release(self) -> None:
        """Release the lock; idempotent."""
        if self._descriptor >= 0:
            descriptor, self._descriptor = self._descriptor, -1
            with suppress(OSError):
                os.ftruncate(descriptor, 0)
            with suppress(OSError):
                _unlock(descriptor)  # closing is not enough if a forked child still has the file open
            os.close(descriptor)


class DirectoryFlock:
    """A lock on a directory itself, held from construction until ``release``.

    It is empty on Windows, where an open lock file cannot be removed, and on file systems that lock only files.

    Raises:
        LockHeld: another process holds a conflicting lock.
    """

    def __init__(self, directory: str, shared: bool = False) -> None:
        self._pid = os.getpid()
        self._descriptor = -1
        if sys.platform == "win32":
            return
        try:
            self._descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
            _lock(self._descriptor, shared)
        except OSError as error:
            self.release()
            if isinstance(error, BlockingIOError):
                raise LockHeld("") from error
        keep_from_children(self)

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child of the lock's holder."""
        return os.getpid() != self._pid

    def fileno(self) -> int:
        """Return the descriptor, or a negative number if there is none."""
        return self._descriptor

    def release(self) -> None:
        """Release the lock; idempotent."""
        descriptor, self._descriptor = self._descriptor, -1
        if descriptor >= 0:
            with suppress(OSError):
                _unlock(descriptor)
            os.close(descriptor)


class DirectoryLock:
    """An exclusive lock on both a lock file and the directory that it guards. Raises like ``LockFile``."""

    def __init__(self, path: str, directory: str, note: str = "") -> None:
        self._path, self._note = os.path.abspath(path), note
        self._parent = os.stat(os.path.dirname(self._path))
        self._changing = allocate_lock()
        try:
            self._directory = DirectoryFlock(directory)
        except LockHeld:
            with suppress(OSError):
                raise LockHeld(_read_if_locked(path) or "") from None
            raise
        try:
            self._file = LockFile(path, note)
        except BaseException:
            self._directory.release()
            raise
        self._seen = _state(os.fstat(self._file.fileno()))

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child of the lock's holder."""
        return self._file.is_inherited

    @property
    def is_held(self) -> bool:
        """Whether the lock has not been released."""
        return self._file.fileno() >= 0

    @property
    def inode(self) -> int:
        """The number that identifies the lock file within its file system."""
        return self._seen[0]

    @property
    def is_disturbed(self) -> bool:
        """Whether a program has removed, replaced or changed the lock file, or the disk has refused its note."""
        try:
            return not self._file.is_written or _state(os.lstat(self._path)) != self._seen
        except OSError:
            return True

    def restore(self) -> None:
        """Put the lock file back as it was, if possible. Otherwise it remains disturbed.

        Raises:
            LockHeld: a release that locks only the file has locked a new one.
        """
        with self._changing, suppress(OSError):
            if not self.is_held or not os.path.samestat(self._parent, os.stat(os.path.dirname(self._path))):
                return
            if os.path.lexists(self._path) and os.lstat(self._path).st_ino == self.inode:
                self._file.announce(self._path, self._note)
            else:
                try:
                    lost, self._file = self._file, LockFile(self._path, self._note)
                except LockHeld:
                    if _read_if_locked(self._path) is None:
                        return  # another process was only testing the lock
                    raise
                lost.release()
            self._seen = _state(os.fstat(self._file.fileno()))

    def release(self) -> None:
        """Release the lock; idempotent."""
        with self._changing:
            self._file.release()
            self._directory.release()


def _state(found: os.stat_result) -> tuple[int, ...]:
    return found.st_ino, found.st_size, found.st_mode, found.st_ctime_ns


def read_holder(path: str) -> str | None:
    """Return the text written by the lock's holder, or None if the lock is free.

    The text is empty if only the file's directory is locked.

    Raises:
        OSError: the file cannot be read, or its file system does not support locks.
    """
    if (text := _read_if_locked(path)) is not None:
        return text
    try:
        DirectoryFlock(os.path.dirname(path) or ".", shared=True).release()
    except LockHeld:
        return ""
    return None


def _read_if_locked(path: str) -> str | None:
    if os.path.islink(path):
        return None
    try:
        descriptor = os.open(path, _FLAGS | os.O_RDONLY)
    except FileNotFoundError:
        return None
    try:
        _lock(descriptor, shared=True)
    except OSError as error:
        if error.errno not in _HELD:
            raise
        return _read(descriptor)
    else:
        _unlock(descriptor)
        return None
    finally:
        os.close(descriptor)


def _read(descriptor: int) -> str:
    """Return the file's text, or an empty string if it cannot be read."""
    try:
        os.lseek(descriptor, 0, os.SEEK_SET)
        return os.read(descriptor, NOTE_BYTES_MAX).decode("utf-8", "replace").strip()
    except OSError:
        return ""
