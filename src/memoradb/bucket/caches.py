"""Which servers have a copy of a database in their cache. The records are in the store, since a server may die."""

from __future__ import annotations

import platform
from contextlib import suppress

import msgspec
from msgspec.structs import replace

from memoradb.backup.target import Target
from memoradb.core.errors import MemoraDBError
from memoradb.storage.erasure.register import Copy, Kind


class Caches:
    """One server's access to the objects ``caches/DATABASE/KEY``."""

    def __init__(self, root: Target, folder: str) -> None:
        self._root = root
        self._own = Copy(Kind.CACHE, f"{platform.node()}:{folder}")

    def write(self, database: str, copy: Copy) -> None:
        """Store the record of a cache."""
        self._root.write(_name(database, copy), msgspec.json.encode(copy), durable=True)

    def enter(self, database: str, erasure: int, now_us: int) -> None:
        """Record that this server has a copy, which is clean of ``erasure``."""
        self.write(database, replace(self._own, erasure=erasure, followed_us=now_us))

    def leave(self, database: str) -> None:
        """Record that this server has removed its copy. After a failure, receipts only go on naming it."""
        with suppress(MemoraDBError):
            self._root.delete([_name(database, self._own)])

    def others(self, database: str) -> list[Copy]:
        """List the copies of the other servers."""
        try:
            names = set(self._root.list(f"caches/{database}")) - {_name(database, self._own)}
            return [msgspec.json.decode(raw, type=Copy) for raw in map(self._root.read, names) if raw]
        except (MemoraDBError, msgspec.MsgspecError) as error:
            return [Copy(Kind.CACHE, "of other servers", problem=str(error))]


def _name(database: str, copy: Copy) -> str:
    return f"caches/{database}/{copy.key}"
