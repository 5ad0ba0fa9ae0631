"""The folders of ``--sync-directory``, each of which belongs to one database and goes with it.

A folder has its database's name, which a later database may have too. So it also has a file with the UUID, and every
use begins by comparing the two. That makes up for any drop that this server has missed or left half done.
"""

from __future__ import annotations

import logging
import os
import shutil
import threading
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager
from typing import Final
from urllib.parse import quote, unquote

from memoradb.core.errors import MemoraDBError
from memoradb.storage.disk.vfs import RealVfs, translate

DROPPED: Final = ""
"""Stands for the UUID of a database of which its store knows that it was dropped."""

LOCKS: Final = 32
"""Number of locks that the databases' folders share."""

_OWNER: Final = ".database"
"""The file with the UUID. Folders of version 0.2.0 lack it, and are taken to be those of the present database."""
_DROPPING: Final = ".dropping"
"""The file that tells a drop from a database that is only away, such as on a disk that is not mounted."""

_vfs: Final = RealVfs()
_log = logging.getLogger("memoradb.server")


def folder_of(root: str, name: str) -> str:
    """Return the folder with the sync groups of a database."""
    return f"{root}/{quote(name, safe='').replace('.', '%2E')}"


class SyncDirectory:
    """The sync files of a server with several databases. All methods block, and raise what ``uuid_of`` raises."""

    def __init__(self, root: str, uuid_of: Callable[[str], str | None]) -> None:
        """``uuid_of`` is ``DatabaseStore.uuid_of``."""
        self._root, self._uuid_of = root, uuid_of
        self._locks = [threading.Lock() for _ in range(LOCKS)]

    @contextmanager
    def using(self, name: str, writes: bool) -> Generator[str | None]:
        """Yield a database's folder, which is not deleted meanwhile, or None if there is no such database."""
        with self._lock(name):
            yield folder_of(self._root, name) if self._settle(name, creates=writes) else None

    @contextmanager
    def dropping(self, name: str) -> Generator[None]:
        """Delete a database's folder if the database is gone after the block. After a crash, ``tidy`` does."""
        with self._lock(name):
            folder = folder_of(self._root, name)
            if has_files := os.path.isdir(folder):
                _vfs.write_atomically(f"{folder}/{_DROPPING}", b"")
            try:
                yield
            finally:
                if has_files:
                    self._settle(name)

    def names(self) -> list[str]:
        """List what may be the names of databases with files."""
        return [unquote(name) for name in _vfs.list(self._root)]

    def tidy(self, names: Iterable[str]) -> bool:
        """Delete the folders of those databases that were dropped. Log what fails, and return whether nothing did."""
        is_done = True
        for name in names:
            try:
                with self._lock(name):
                    if os.path.isdir(folder := folder_of(self._root, name)) and not self._settle(name):
                        _warn_if_left(folder, name)
            except MemoraDBError as error:
                _log.warning("The sync files of `%s` cannot be checked: %s", name, error.message)
                is_done = False
        return is_done

    def _lock(self, name: str) -> threading.Lock:
        return self._locks[hash(name) % LOCKS]

    def _settle(self, name: str, creates: bool = False) -> bool:
        """Delete a folder that has outlived its database, or else note its owner. Return whether there is one."""
        folder = folder_of(self._root, name)
        owner_file, dropping_file = f"{folder}/{_OWNER}", f"{folder}/{_DROPPING}"
        # The owner is read first. Servers may share the folder, and another could write that of a newer database.
        owner = _vfs.read(owner_file).decode(errors="replace") if _vfs.exists(owner_file) else None
        was_dropping = _vfs.exists(dropping_file)
        uuid = self._uuid_of(name)
        if not uuid:
            if uuid == DROPPED or was_dropping:
                _delete(folder)
            return False
        if owner not in (None, uuid):
            _delete(folder)
        elif was_dropping:  # the drop has failed
            _vfs.remove(dropping_file)
        if owner != uuid and (creates or os.path.isdir(folder)):
            _vfs.make_directory(folder)
            _vfs.write_atomically(owner_file, uuid.encode())
        return True


def _warn_if_left(folder: str, name: str) -> None:
    if os.path.isdir(folder):
        _log.warning("%s has sync files, but no database. DROP DATABASE `%s` IF EXISTS deletes them.", folder, name)


def _delete(folder: str) -> None:
    """Delete the groups first, so that a crash leaves none without the files that say whose they are."""
    if not os.path.isdir(folder):
        return
    try:
        for entry in list(os.scandir(folder)):
            if entry.is_dir(follow_symlinks=False):
                shutil.rmtree(entry.path)
        _vfs.sync_directory(folder)
        for name in _vfs.list(folder):
            _vfs.remove(f"{folder}/{name}")
        if not os.path.islink(folder):
            os.rmdir(folder)
    except FileNotFoundError:  # a server that shares the folder is deleting it too
        _delete(folder)
    except OSError as error:
        raise translate(error, folder) from error
