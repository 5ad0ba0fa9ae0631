"""The lock file that gives one process at a time access to a data directory.

The operating system holds the lock and releases it however the process ends. The file's contents are valid only while
it is locked, so ``read_holder`` checks both. Only the file's owner can read it, because the holder may store a secret
there that other processes use to connect (``memoradb.sharing``).

    4711                 the holder's process id
    name value           further lines chosen by the holder

This module avoids slow imports, so that commands which only look up the holder start quickly.
"""

from __future__ import annotations

import errno
import os
import sys
from contextlib import suppress
from typing import Final

from .forks import keep_from_children

LOCKED_OFFSET: Final = 1 << 30
"""Offset of the byte locked on Windows. Locked bytes cannot be read there, so it lies far beyond the text."""

NOTE_BYTES_MAX: Final = 4_096

_FLAGS: Final = os.O_RDWR | os.O_CREAT | getattr(os, "O_BINARY", 0)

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
        self._descriptor = os.open(path, _FLAGS, 0o600)
        try:
            try:
                _lock(self._descriptor)
            except OSError as error:
                if error.errno not in _HELD:
                    raise
                raise LockHeld(_read(self._descriptor)) from error
            self.write(note if _make_private(self._descriptor, path) else "exposed yes")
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

    def write(self, note: str) -> None:
        """Replace the note that other processes read from the lock file."""
        text = f"{os.getpid()}\n{note}\n".encode()
        with suppress(OSError):  # a database on a full disk must still open, so that data can be deleted
            os.lseek(self._descriptor, 0, os.SEEK_SET)
            # Truncate after writing, so that a reader sees the old or the new text but never an empty file.
            os.write(self._descriptor, text.ljust(os.fstat(self._descriptor).st_size, b"\n"))
            os.ftruncate(self._descriptor, len(text))

    def release(self) -> None:
        """Release the lock; idempotent."""
        if self._descriptor >= 0:
            descriptor, self._descriptor = self._descriptor, -1
            with suppress(OSError):
                os.ftruncate(descriptor, 0)
            with suppress(OSError):
                _unlock(descriptor)  # closing is not enough if a forked child still has the file open
            os.close(descriptor)


def read_holder(path: str) -> str | None:
    """Return the text written by the lock's holder, or None if the lock is free.

    Raises:
        OSError: the file cannot be read, or its file system does not support locks.
    """
    try:
        descriptor = os.open(path, os.O_RDONLY | getattr(os, "O_BINARY", 0))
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
