"""Keep to one writer when the file ``lock`` is removed or replaced while a database is open.

The lock on the directory itself (``core.lock_file``) does that among processes of this release. Release 0.1 locks only
the file, so it needs two more steps: ``fence`` stops such a process that came first, and ``guard`` stops this process
if one came second.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager, suppress
from typing import Final

from memoradb.core import mappings
from memoradb.core.errors import StorageError
from memoradb.core.lock_file import DirectoryLock, LockHeld

from ..disk.vfs import Lock, Vfs
from ..log.place import segments
from ..log.segment import segment_numbers
from ..log.writer import LogWriter

KNOWN_LOCK: Final = ".lock-inode"
"""The file that names the lock file which the last writer held. Any process that holds another one is fenced."""


@contextmanager
def fence(vfs: Vfs, path: str, lock: Lock) -> Generator[None]:
    """Stop any writer that holds a former lock file, before the block recovers the log.

    A writer verifies that its segment is in place before it acknowledges a commit. Replacing the segment with a copy
    therefore ends its commits, and leaves it writing to a file that no longer has a name.
    """
    known, inode = f"{path}/{KNOWN_LOCK}", b"%d" % lock.inode if isinstance(lock, DirectoryLock) else None
    if mappings.BLOCK_FILES:  # there, a lock file cannot be removed while it is held
        inode = None
    is_fenced = False
    with suppress(StorageError):  # a database on a full disk must still open, and recovery reports damage
        if inode is not None and not (vfs.exists(known) and vfs.read(known) == inode):
            _replace_active_segment(vfs, f"{path}/log")
            is_fenced = True
    yield
    if inode is not None and is_fenced:
        with suppress(StorageError):
            vfs.write_atomically(known, inode, sync_directory=False)


def _active_segment(vfs: Vfs, log: str) -> str | None:
    """Return the path of the last started segment, without reading the earlier ones."""
    for number in reversed(segment_numbers(vfs.list(log))):
        if found := segments(vfs, log, number):
            return found[-1][1]
    return None


def _replace_active_segment(vfs: Vfs, log: str) -> None:
    replaced = None
    while (path := _active_segment(vfs, log)) and path != replaced:  # the writer may begin another one
        former = vfs.map(path)
        vfs.write_atomically(path, copied := bytes(former))
        if (final := bytes(former)) != copied:  # commits that were acknowledged during the copy
            vfs.write_atomically(path, final)
        replaced = path


def guard(vfs: Vfs, path: str, lock: DirectoryLock, writer: LogWriter) -> None:
    """Restore a disturbed lock file, or release the lock if another process has used the gap.

    Raises:
        StorageError: another process holds a new lock file, or has written to the log.
    """
    if not lock.is_disturbed or not lock.is_held or lock.is_inherited:
        return
    if not vfs.list(f"{path}/log"):  # the whole database is being removed, which the writer reports
        return
    with suppress(LockHeld):
        lock.restore()  # first, so that no process can begin after the log has been examined
        if writer.is_at_end():
            return
    lock.release()
    raise StorageError(f"{path}/lock was removed or replaced, and another process has opened the database.")
