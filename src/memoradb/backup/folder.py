"""A folder as the target of a backup."""

from __future__ import annotations

import os
import uuid
from collections.abc import Callable, Sequence
from contextlib import suppress

from memoradb.storage.disk.vfs import RealVfs, sync_descriptor, translate


class Folder:
    """A ``Target`` with one file per object."""

    def __init__(self, path: str) -> None:
        self.location = path
        self._vfs = RealVfs()

    def read(self, name: str) -> bytes | None:
        try:
            with open(f"{self.location}/{name}", "rb") as file:
                return file.read()
        except FileNotFoundError:
            return None
        except OSError as error:
            raise translate(error, f"{self.location}/{name}") from error

    def write(self, name: str, data: bytes | memoryview) -> None:
        self._store(name, data, os.replace)

    def create(self, name: str, data: bytes) -> bool:
        return self._store(name, data, os.link)

    def _store(self, name: str, data: bytes | memoryview, publish: Callable[[str, str], None]) -> bool:
        folder = os.path.dirname(path := f"{self.location}/{name}")
        self._vfs.make_directory(folder)
        temporary = f"{folder}/.{uuid.uuid4().hex}.tmp"
        try:
            with open(temporary, "wb") as file:
                file.write(data)
                file.flush()
                sync_descriptor(file.fileno())
            publish(temporary, path)
        except FileExistsError:
            return False
        except OSError as error:
            raise translate(error, path) from error
        finally:
            with suppress(OSError):
                os.remove(temporary)
        self._vfs.sync_directory(folder)
        return True

    def list(self, folder: str) -> list[str]:
        return [f"{folder}/{name}" for name in self._vfs.list(f"{self.location}/{folder}") if name[0] != "."]

    def delete(self, names: Sequence[str]) -> None:
        for name in names:
            self._vfs.remove(f"{self.location}/{name}")

    def conceal(self, digest: str) -> str:
        return digest
