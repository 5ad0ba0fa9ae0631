"""Raise a directory to the latest format, as soon as no process of the last release may have to open it again."""

from __future__ import annotations

import threading
from collections.abc import Callable

from ..disk.vfs import Vfs
from .directory import FORMAT, HELD_BACK_FORMAT, upgrade_directory


class RisingFormat:
    """The format of a locked directory. Thread-safe."""

    def __init__(self, vfs: Vfs, path: str, may_rise: Callable[[], bool]) -> None:
        """Raise the format as far as is allowed now. Do this before the first write."""
        self._vfs = vfs
        self._path = path
        self._may_rise = may_rise
        self._lock = threading.Lock()
        self._format = upgrade_directory(vfs, path, HELD_BACK_FORMAT)
        self.is_latest()

    def is_latest(self) -> bool:
        """Return whether the directory has the latest format, after raising it if that is allowed by now."""
        if self._format < FORMAT and self._may_rise():
            with self._lock:
                self._format = upgrade_directory(self._vfs, self._path, FORMAT)
        return self._format >= FORMAT
