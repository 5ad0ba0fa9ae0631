"""A directory that is locked and not open yet.

To open a database takes time and memory, and where many processes start at once, one of them does it. A claim says
which: the others wait at its door.
"""

from __future__ import annotations

from typing import Final

from memoradb.storage.disk.vfs import Lock, RealVfs

from .door import Door

IDENTITY: Final = "memoradb.json"
"""A directory that has this file is a database."""


class Claim:
    """Made by the first to come. ``open.hold`` opens the directory, ``release`` leaves it to the next.

    Raises:
        DatabaseLocked: another process was faster.
        StorageError: this user may not write there.
    """

    def __init__(self, directory: str) -> None:
        self.door = Door()
        self.lock: Lock | None = None
        """None where something else is in the directory: opening it says what."""
        vfs = RealVfs()
        try:
            if vfs.exists(f"{directory}/{IDENTITY}") or not set(vfs.list(directory)) - {"lock"}:
                vfs.make_directory(directory)
                self.lock = vfs.lock(f"{directory}/lock", self.door.note)
        except BaseException:
            self.door.close()
            raise

    def release(self) -> None:
        """Let others have the directory."""
        if self.lock is not None:
            self.lock.release()
        self.door.close()
