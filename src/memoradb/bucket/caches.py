"""Which servers have a copy of a database in their cache. The records are in the store, since a server may die."""

from __future__ import annotations

import platform
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from memoradb.backup.target import Target
from memoradb.core.errors import MemoraDBError
from memoradb.storage.erasure.register import Copy, Kind


class Caches:
    """One server's access to the objects ``caches/DATABASE/KEY``."""

    def __init__(self, root: Target, folder: str) -> None:
        self._root = root
        self._folder = Path(folder)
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

    def report_kept(self) -> None:
        """Record this server's folders ``kept-DATABASE-*``, and drop the records of those that were deleted.

        No erasure reaches them. An empty file in ``.kept`` outlasts each, so that finding its record needs no listing.
        """
        reported = self._folder / ".kept"
        for name in sorted({path.name for folder in (self._folder, reported) for path in folder.glob("kept-*-*")}):
            database = name.removeprefix("kept-").rpartition("-")[0]
            copy = Copy(Kind.CACHE, f"{self._own.name}/{name}", problem="it is kept until you delete it")
            if (self._folder / name).exists():
                if self._root.read(_name(database, copy)) is None:  # else it may be given up
                    self.write(database, copy)
                with suppress(OSError):
                    reported.mkdir(exist_ok=True)
                    (reported / name).touch()
            else:
                self._root.delete([_name(database, copy)])
                with suppress(OSError):
                    (reported / name).unlink()

    def others(self, database: str) -> list[Copy]:
        """List the copies of the other servers, and all kept ones."""
        try:
            self.report_kept()
            names = set(self._root.list(f"caches/{database}")) - {_name(database, self._own)}
            return [msgspec.json.decode(raw, type=Copy) for raw in map(self._root.read, names) if raw]
        except (MemoraDBError, msgspec.MsgspecError) as error:
            return [Copy(Kind.CACHE, "of other servers", problem=str(error))]


def _name(database: str, copy: Copy) -> str:
    return f"caches/{database}/{copy.key}"
