"""Copies an open database as a kill would leave it."""

import shutil
from pathlib import Path

from tests.waiting import eventually


def copy_as_if_killed(source: Path, target: Path) -> Path:
    """Copy a directory as it is at one moment, and return ``target``.

    Background threads rename, write and delete files, so the copy starts again until none has changed meanwhile.
    """

    def copied() -> bool:
        shutil.rmtree(target, ignore_errors=True)
        before = _versions(source)
        shutil.copytree(source, target, ignore=shutil.ignore_patterns("*.sock"))
        return _versions(source) == before

    eventually(copied)  # it also tries again when a file has vanished
    return target


def _versions(folder: Path) -> dict[Path, tuple[int, int, int]]:
    found = {path: path.stat() for path in (folder, *folder.rglob("*"))}
    return {path: (stat.st_ino, stat.st_size, stat.st_mtime_ns) for path, stat in found.items()}
