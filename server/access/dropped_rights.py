"""End the grants and tokens of a dropped database, and bring them back with it.

Both name their databases. A drop replaces the name by the id of the dropped database, which no database can have.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from typing import Final

import msgspec

from memoradb.core.caller import Caller
from memoradb.core.origin import Origin
from memoradb.memql.administration.catalogue import is_dropped
from memoradb.memql.administration.changes import CALL

from ..endpoint import Endpoint
from ..options import DEFAULT_OPTIONS
from ..request import Request
from ..running.scheduler import Task
from .tokens import forget_databases, rename_database

_SERVER: Final = Caller(Origin("memoradb"))


class DroppedRights:
    """Changes the catalogue and the named tokens of a server with several databases. Use it on the server's loop.

    The methods raise ``MemoraDBError`` if those cannot be written. They write only if something names the database.
    """

    def __init__(self, system: Endpoint) -> None:
        self._system, self._directory = system, system.core.database.storage.path

    async def move(self, old: str, new: str, only_denials: bool = False) -> None:
        """Let the rights that name one database name another."""
        await self._system.route.freshen(DEFAULT_OPTIONS, self._task())  # another server may just have granted one
        if old in self._in_grants():
            await self._change("move_grants", old=old, new=new, only_denials=only_denials)
        if self._directory is not None and not only_denials:
            await asyncio.to_thread(rename_database, self._directory, old, new)

    async def forget(self, is_gone: Callable[[str], bool]) -> None:
        """Delete the rights of the dropped databases whose ids pass a test."""
        if ids := [name for name in self._in_grants() if is_dropped(name) and is_gone(name)]:
            await self._change("drop_grants", databases=ids)
        if self._directory is not None:
            await asyncio.to_thread(forget_databases, self._directory, lambda id: is_dropped(id) and is_gone(id))

    def _in_grants(self) -> Collection[str]:
        return {grant.database for grants in self._system.authority.catalogue.roles.values() for grant in grants}

    async def _change(self, kind: str, **fields: object) -> None:
        route, task = self._system.route, self._task()
        request = Request(CALL, {"kind": kind, "fields": msgspec.json.encode(fields).decode()})
        await route.run(_SERVER, request, task, lambda _: None)
        await route.freshen(DEFAULT_OPTIONS, task)  # so that this server enforces it

    def _task(self) -> Task:
        core = self._system.core
        return Task(core.scheduler, _SERVER.name, core.engine.clock)
