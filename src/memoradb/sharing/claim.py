"""Lock a directory ahead of opening it.

Opening a database takes time and memory. When many processes start at once, a claim selects the one that opens it, and
the others wait at its door.
"""

from __future__ import annotations

import os
from typing import Final

from memoradb.storage.disk.vfs import Lock, RealVfs

from .listener import Door

IDENTITY: Final = "memoradb.json"
"""The file that marks a directory as a database."""


def is_read_only(directory: str) -> bool:
    """Return whether a directory holds a database and cannot be written, as on a read-only mount."""
    return not os.access(directory, os.W_OK) and os.path.exists(f"{directory}/{IDENTITY}")


class Claim:
    """The lock and door of a directory that is not open yet. Pass it to ``open.hold``, or ``release`` it.

    Raises:
        DatabaseLocked: another process took the lock first.
        StorageError: the directory cannot be created, or its lock file written.
    """

    def __init__(self, directory: str, is_background: bool = False) -> None:
        self.door = Door(is_background)
        self.lock: Lock | None = None
        """None if the directory holds unrelated files, so that opening it reports the error, or cannot be written."""
        vfs = RealVfs()
        try:
            is_ours = vfs.exists(f"{directory}/{IDENTITY}") or not set(vfs.list(directory)) - {"lock"}
            if is_ours and not is_read_only(directory):
                vfs.make_directory(directory)
                self.lock = vfs.lock(f"{directory}/lock", self.door.note)
        except BaseException:
            self.door.close()
            raise

    def release(self) -> None:
        """Unlock the directory and close the door."""
        if self.lock is not None:
            self.lock.release()
        self.door.close()
