"""The servers' records in the store: an empty object for each, named by its address, so that one listing reads all."""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Final

from memoradb.backup.target import Target

FOLDER: Final = "servers"

STALE_SECONDS: Final = 3_600.0
"""Absence after which any server deletes a record. A server that is only cut off writes its own again."""


class Records:
    """One server's use of the records. The methods block, and raise ``StorageError`` if the store fails."""

    def __init__(self, store: Target, name: str, seconds: Callable[[], float]) -> None:
        self._store, self._name, self._seconds = store, name, seconds
        self._absent_since: dict[str, float] = {}

    def refresh(self, running: Collection[str]) -> set[str]:
        """Record this server, delete stale records, and return the names in all others."""
        if self._name not in (names := self._list()):
            self._store.write(_object(self._name), b"", durable=True)
            names = self._list()  # so that of two servers that start together, at least one sees the other
        names.discard(self._name)
        now = self._seconds()
        self._absent_since = {name: self._absent_since.get(name, now) for name in names.difference(running)}
        if stale := [name for name, since in self._absent_since.items() if now - since > STALE_SECONDS]:
            self._store.delete([_object(name) for name in stale])
            for name in stale:
                del self._absent_since[name]
        return names.difference(stale)

    def withdraw(self) -> None:
        """Delete this server's record."""
        self._store.delete([_object(self._name)])

    def _list(self) -> set[str]:
        names = set()
        for found in self._store.list(FOLDER):
            with suppress(ValueError):  # another program's object
                names.add(bytes.fromhex(found.removeprefix(f"{FOLDER}/")).decode())
        return names


def _object(name: str) -> str:
    return f"{FOLDER}/{name.encode().hex()}"
