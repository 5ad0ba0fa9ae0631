"""The lock file on a simulated Windows, where locked bytes are unreadable and files have no mode."""

from __future__ import annotations

import errno
import importlib.util
import os
import sys
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

import pytest

from memoradb.core import lock_file


class Msvcrt(ModuleType):
    """A fake ``msvcrt`` that tracks byte locks by file and offset."""

    LK_NBLCK, LK_UNLCK = 2, 0

    def __init__(self) -> None:
        super().__init__("msvcrt")
        self.locked: set[tuple[int, int]] = set()

    def locking(self, descriptor: int, mode: int, count: int) -> None:
        place = os.fstat(descriptor).st_ino, os.lseek(descriptor, 0, os.SEEK_CUR)
        assert count == 1 and place[1] > lock_file.NOTE_BYTES_MAX
        if mode == self.LK_UNLCK:
            self.locked.remove(place)
        elif place in self.locked:
            raise PermissionError(errno.EACCES, "Permission denied")
        else:
            self.locked.add(place)


class Library:
    """A fake ``advapi32`` and ``kernel32`` that records the security descriptors set on files."""

    security: dict[str, str]

    def __init__(self, _: str) -> None:
        pass

    def ConvertStringSecurityDescriptorToSecurityDescriptorW(self, text: str, version: int, made: Any, _: None) -> int:
        Library.text = text
        return version

    def SetFileSecurityW(self, path: str, what: int, _: Any) -> int:
        assert what & 4
        Library.security[path] = Library.text
        return 1

    def LocalFree(self, _: Any) -> None:
        pass


@pytest.fixture
def windows(monkeypatch: pytest.MonkeyPatch) -> Any:
    """Load the lock file module as if running on Windows."""
    import ctypes

    Library.security = {}
    monkeypatch.setattr(sys, "platform", "win32")
    monkeypatch.setitem(sys.modules, "msvcrt", Msvcrt())
    monkeypatch.setattr(ctypes, "WinDLL", Library, raising=False)
    spec = importlib.util.spec_from_file_location("memoradb.core.lock_file_of_windows", lock_file.__file__)
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def test_windows_tells_who_has_a_lock_and_keeps_the_file_private(windows: SimpleNamespace, tmp_path: Path) -> None:
    path = str(tmp_path / "lock")
    assert windows.read_holder(path) is None
    lock = windows.LockFile(path, "secret 123")
    assert windows.read_holder(path) == f"{os.getpid()}\nsecret 123"
    with pytest.raises(windows.LockHeld, match="secret 123"):
        windows.LockFile(path)
    assert Library.security[path].startswith("D:P(A;;FA;;;") and "WD" not in Library.security[path]
    lock.release()
    lock.release()
    assert windows.read_holder(path) is None
    windows.LockFile(path).release()


def test_readers_find_the_old_note_or_the_new_one(tmp_path: Path) -> None:
    lock = lock_file.LockFile(str(tmp_path / "lock"), "a " + "long " * 100)
    lock.write("short one")
    assert lock_file.read_holder(str(tmp_path / "lock")) == f"{os.getpid()}\nshort one"
    lock.release()
