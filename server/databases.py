"""The databases of ``serve --databases``: the subfolders of one folder, opened on demand and closed when idle.

The database ``system`` is always open. Its endpoint authenticates all clients, and lends its scheduler and threads to
the others. All of this runs on the server's loop. A name has at most one opening, closing or dropping under way.
"""

from __future__ import annotations

import asyncio
import gc
import logging
import os
import re
import secrets
import shutil
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from memoradb.core.errors import ConfigurationError, DatabaseClosed, DatabaseNotFound, MemoraDBError
from memoradb.database import Database
from memoradb.storage.disk.vfs import RealVfs, translate
from memoradb.storage.memory_limit import MemoryTotal

from .endpoint import POLL_SECONDS, Endpoint

SYSTEM: Final = "system"

IDLE_SECONDS: Final = 600.0
"""Time without a request after which a database closes."""

REVIEW_SECONDS: Final = 60.0
"""Interval at which idle databases are looked for."""

ROOM_SECONDS: Final = 5.0
"""How long a request waits while all open databases are in use."""

MEMORY_FRACTION: Final = 0.75
"""The share of the memory limit above which unused databases close, to leave room for writes."""

_NAME: Final = re.compile(r"[a-z0-9](?:[a-z0-9_.-]{0,61}[a-z0-9])?")
_DEVICE: Final = re.compile(r"(?:con|prn|aux|nul|com\d|lpt\d)(?:\..*)?")
_DROPPED: Final = ".dropped-"
_log = logging.getLogger("memoradb.server")


def check_name(name: str) -> None:
    """Raise ``ConfigurationError`` unless a name is one and the same folder on every system."""
    if _DEVICE.fullmatch(name.lower()):
        hint = "Windows reserves it."
    elif _NAME.fullmatch(name):
        return
    elif name.isascii() and _NAME.fullmatch(name.lower()):
        # Folding the case would silently give two customers one database.
        hint = f"Names are in lower case, because some file systems ignore case. Did you mean `{name.lower()}`?"
    else:
        hint = "Use up to 63 of a-z, 0-9 and _ . -, with a letter or digit at each end."
    raise ConfigurationError(f"{name[:100]!r} is not a valid name for a database.", hint=hint)


@dataclass(slots=True)
class _Open:
    endpoint: Endpoint
    used: float
    """The loop's time when a request last ended."""
    users: set[object] = field(default_factory=set)

    @property
    def is_unused(self) -> bool:
        return not (self.users or self.endpoint.core.is_busy)


class Databases:
    """The registry of one server. ``opener`` takes a path and ``create``."""

    def __init__(self, system: Endpoint, opener: Callable[..., Database], open_max: int) -> None:
        storage = system.core.database.storage
        assert storage.path is not None
        self.folder = Path(storage.path).parent
        self.memory, self._memory_limit = MemoryTotal(), storage.memory.limit
        self._system, self._opener, self._open_max = system, opener, open_max
        self._open: dict[str, _Open] = {}
        """The least recently used come first."""
        self._changing: dict[str, asyncio.Task[None]] = {}
        self._places = 0
        """The databases that are opening, open or closing."""
        self._opened = 0
        self._review: asyncio.TimerHandle | None = None
        storage.memory.join(self.memory)
        system.name, system.databases = SYSTEM, self
        for leftover in self.folder.glob(f"{_DROPPED}*"):
            shutil.rmtree(leftover, ignore_errors=True)

    def names(self) -> list[str]:
        """List the databases. It reads the folder, so call it in a worker."""
        return sorted(name for name in os.listdir(self.folder) if _NAME.fullmatch(name) and self._exists(name))

    def is_open(self, name: str) -> bool:
        """Return whether a database is in memory."""
        return name in self._open or name == SYSTEM

    def metrics(self) -> dict[str, int]:
        """Return the metrics of the whole server."""
        return {
            "databases_open": len(self._open),
            "databases_opened": self._opened,
            "databases_bytes": self.memory.bytes,
        }

    def _exists(self, name: str) -> bool:
        return os.path.exists(self.folder / name / "memoradb.json")

    # --- use

    async def acquire(self, name: str, user: object) -> Endpoint:
        """Return a database's endpoint, and keep it open until ``release``.

        Raises:
            DatabaseNotFound: there is none of this name.
            DatabaseClosed: no other database could be closed to make room, or the server is stopping.
            MemoraDBError: the name is invalid, or the database cannot be opened.
        """
        check_name(name)
        while True:
            await self._settled(name)
            if found := self._open.pop(name, None):
                self._open[name] = found
                found.users.add(user)
                self._limit_memory()
                return found.endpoint
            if not self._exists(name):
                raise not_found(name)
            await asyncio.shield(self._change(name, self._opening(name, create=False)))

    def release(self, name: str, user: object) -> None:
        """End a use. Further calls do nothing."""
        if (found := self._open.get(name)) and user in found.users:
            found.users.remove(user)
            found.used = asyncio.get_running_loop().time()

    async def create(self, name: str) -> bool:
        """Create a database. Return False if it exists."""
        check_name(name)
        await self._settled(name)
        if is_new := not self._exists(name):
            await asyncio.shield(self._change(name, self._opening(name, create=True)))
        return is_new

    async def drop(self, name: str) -> bool:
        """Cancel a database's requests, roll back its transactions and delete it. Return False if there is none."""
        check_name(name)
        if name == SYSTEM:
            raise ConfigurationError("The database `system` holds the users and tokens, and cannot be dropped.")
        await self._settled(name)
        if exists := name in self._open or self._exists(name):
            await asyncio.shield(self._change(name, self._dropping(name, self._open.pop(name, None))))
        return exists

    async def close(self, grace_seconds: float) -> None:
        """Close all databases like ``Endpoint.drain``. The system's endpoint must be draining."""
        await asyncio.gather(*(found.endpoint.drain(grace_seconds) for found in list(self._open.values())))
        while self._open or self._changing:
            for name in [name for name in self._open if name not in self._changing]:
                self._evict(name)
            await asyncio.wait(self._changing.values())
        if self._review is not None:
            self._review.cancel()

    # --- changes

    async def _settled(self, name: str) -> None:
        while name in self._changing:
            await asyncio.wait([self._changing[name]])

    def _change(self, name: str, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start work that ends even if the request that needs it is cancelled."""

        def ended(task: asyncio.Task[None]) -> None:
            del self._changing[name]
            if not task.cancelled():
                task.exception()  # the request may be gone

        task = self._changing[name] = asyncio.get_running_loop().create_task(work)
        task.add_done_callback(ended)
        return task

    async def _opening(self, name: str, create: bool) -> None:
        loop = asyncio.get_running_loop()
        await self._make_room()
        self._places += 1
        try:
            database = await asyncio.to_thread(self._opener, str(self.folder / name), create=create)
        except BaseException:
            self._places -= 1
            raise
        database.storage.memory.join(self.memory)
        endpoint = Endpoint(database, self._system.config, self._system)
        endpoint.name = name
        self._open[name] = _Open(endpoint, loop.time())
        self._opened += 1
        self._review = self._review or loop.call_later(REVIEW_SECONDS, self._close_idle)

    async def _make_room(self) -> None:
        loop = asyncio.get_running_loop()
        end = loop.time() + ROOM_SECONDS
        while self._places >= self._open_max and not self._system.is_draining:
            if name := self._least_used():
                await asyncio.wait([self._evict(name)])
            elif loop.time() < end:
                await asyncio.sleep(POLL_SECONDS)
            else:
                hint = "The request had no effect. Send it again later, or raise --open-databases."
                raise DatabaseClosed(f"All {self._open_max} open databases are in use.", hint=hint)
        if self._system.is_draining:
            raise DatabaseClosed("The server is stopping.", hint="The request had no effect. Send it again later.")

    def _least_used(self) -> str | None:
        return next((name for name, one in self._open.items() if one.is_unused and name not in self._changing), None)

    def _limit_memory(self) -> None:
        if self._memory_limit is not None:
            while self.memory.bytes > MEMORY_FRACTION * self._memory_limit and (name := self._least_used()):
                self._evict(name)

    def _close_idle(self) -> None:
        loop = asyncio.get_running_loop()
        for name, found in list(self._open.items()):
            if found.is_unused and loop.time() - found.used >= IDLE_SECONDS and name not in self._changing:
                self._evict(name)
        self._review = loop.call_later(REVIEW_SECONDS, self._close_idle) if self._open else None

    def _evict(self, name: str) -> asyncio.Task[None]:
        endpoint = self._open.pop(name).endpoint
        endpoint.core.database.storage.memory.join(MemoryTotal())
        return self._change(name, self._closing(endpoint))

    async def _closing(self, endpoint: Endpoint) -> None:
        try:
            await endpoint.drain(0)
            await asyncio.to_thread(endpoint.close)
            await asyncio.to_thread(endpoint.core.database.close)
        except MemoraDBError as error:  # its commits are in the log
            _log.error("The database %s did not close cleanly: %s", endpoint.name, error.message)
        finally:
            self._places -= 1

    async def _dropping(self, name: str, found: _Open | None) -> None:
        if found is not None:
            found.endpoint.is_dropped = True
            found.endpoint.core.database.storage.memory.join(MemoryTotal())
            await self._closing(found.endpoint)
        await asyncio.to_thread(_delete, self.folder / name)


def _delete(path: Path) -> None:
    """Rename first, so that a crash leaves the whole database or none. Raise ``DatabaseLocked`` if it is open."""
    if path.is_symlink():
        raise ConfigurationError(f"The folder of `{path.name}` is a link.", hint="Delete it on the server's machine.")
    vfs, gone = RealVfs(), path.with_name(f"{_DROPPED}{secrets.token_hex(8)}")
    try:
        vfs.lock(str(path / "lock")).release()
        if os.name == "nt":
            gc.collect()  # Windows cannot move the files that the closed database still maps
        path.rename(gone)
        vfs.sync_directory(str(path.parent))
        shutil.rmtree(gone)
    except OSError as error:
        raise translate(error, str(path)) from error


def not_found(name: str) -> DatabaseNotFound:
    """Return the error for a missing database."""
    return DatabaseNotFound(f"There is no database `{name}`.", hint="SHOW DATABASES lists them.")
