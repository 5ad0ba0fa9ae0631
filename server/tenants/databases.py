"""The databases of ``serve --databases``: those of a ``DatabaseStore``, opened on demand and closed when idle.

The endpoint of ``system`` is always open. It authenticates all clients, and lends its scheduler and threads to the
others. All of this runs on the server's loop. A name has at most one opening, closing or dropping under way.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
import os
import re
import secrets
import shutil
from collections.abc import AsyncGenerator, Callable, Coroutine
from contextlib import asynccontextmanager, nullcontext, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Final, Protocol, TypeVar

from memoradb.backup.target import Target
from memoradb.core.errors import ConfigurationError, DatabaseClosed, DatabaseNotFound, MemoraDBError, TargetUnavailable
from memoradb.core.ram.mappings import unmap_unused
from memoradb.database import Database
from memoradb.memql.administration.statements import ALIAS
from memoradb.storage.disk.vfs import RealVfs, translate
from memoradb.storage.erasure.register import Kind, Register
from memoradb.storage.memory_limit import MemoryTotal
from memoradb.storage.opening.directory import read_identity

from ..access.dropped_rights import DroppedRights
from ..endpoint import POLL_SECONDS, Endpoint
from ..models import waits_for_models
from ..observing.metrics_help import Metrics
from .due_times import DueStore, DueTimes
from .grace import Grace, GraceStore
from .retention_job import Retaining
from .sync_directory import SyncDirectory

T = TypeVar("T")

SYSTEM: Final = "system"

IDLE_SECONDS: Final = 600.0
"""Time without a request after which a database closes."""

REVIEW_SECONDS: Final = 60.0
"""Interval at which idle databases, closed ones that are due, and dropped ones whose grace has ended are looked for."""

ROOM_SECONDS: Final = 5.0
"""How long a request waits while all open databases are in use."""

MEMORY_FRACTION: Final = 0.75
"""The share of the memory limit above which unused databases close, to leave room for writes."""

_NAME: Final = re.compile(r"[a-z0-9](?:[a-z0-9_.-]{0,61}[a-z0-9])?")
_DEVICE: Final = re.compile(r"(?:con|prn|aux|nul|com\d|lpt\d)(?:\..*)?")
_DROPPED: Final = ".dropped-"
_GRACE: Final = ".grace-"
_RECORDS: Final = ".server"
_log = logging.getLogger("memoradb.server")


def check_name(name: str) -> None:
    """Raise ``ConfigurationError`` unless a name is one and the same folder on every system."""
    if _DEVICE.fullmatch(name.lower()):
        hint = "Windows reserves it."
    elif _NAME.fullmatch(name):
        return
    elif name.isascii() and _NAME.fullmatch(name.lower()):
        # Statements and Bolt fold the case, as Neo4j does. Here that could silently give two customers one database.
        hint = f"Names are in lower case, because some file systems ignore case. Did you mean `{name.lower()}`?"
    else:
        hint = "Use up to 63 of a-z, 0-9 and _ . -, with a letter or digit at each end."
    raise ConfigurationError(f"{name[:100]!r} is not a valid name for a database.", hint=hint)


class DatabaseStore(GraceStore, DueStore, Protocol):
    """Where databases are kept. All methods but ``attach`` and ``metrics`` block, and get valid names."""

    def metrics(self) -> Metrics: ...

    def names(self) -> list[str]: ...

    def exists(self, name: str) -> bool: ...

    def uuid_of(self, name: str) -> str | None:
        """Return a database's UUID without opening it, ``DROPPED`` if a drop has left a trace, or else None."""
        ...

    def open(self, name: str, create: bool) -> Database | None:
        """Open a database. Return None if it is missing or, with ``create``, if it exists."""
        ...

    def attach(self, databases: Databases, endpoint: Endpoint) -> None:
        """Prepare the endpoint of the server or of an opened database, before its first request."""
        ...

    def drop(self, name: str, keep_as: str | None = None) -> None:
        """Delete a database that is not open here, or keep it among the ``dropped`` under an id."""
        ...


class Subfolders:
    """The ``DatabaseStore`` of ordinary data directories in one folder. ``opener`` takes a path and ``create``."""

    def __init__(self, folder: str | Path, opener: Callable[..., Database]) -> None:
        self._folder, self._opener = Path(folder).absolute(), opener
        for leftover in self._folder.glob(f"{_DROPPED}*"):
            shutil.rmtree(leftover, ignore_errors=True)

    def metrics(self) -> Metrics:
        return {}

    def names(self) -> list[str]:
        return [name for name in os.listdir(self._folder) if _NAME.fullmatch(name) and self.exists(name)]

    def exists(self, name: str) -> bool:
        return os.path.exists(self._folder / name / "memoradb.json")

    def uuid_of(self, name: str) -> str | None:
        return read_identity(RealVfs(), str(self._folder / name)) if self.exists(name) else None

    def open(self, name: str, create: bool) -> Database | None:
        return self._opener(str(self._folder / name), create=create)

    def attach(self, databases: Databases, endpoint: Endpoint) -> None:
        pass

    def close(self, name: str, database: Database) -> str | None:
        database.backend.close()
        return self.version(name)

    def version(self, name: str) -> str:
        log = self._folder / name / "log"
        try:
            stats = {path.name: path.stat() for path in log.iterdir()}
        except OSError as error:
            raise translate(error, str(log)) from error
        files = sorted((file, stat.st_size, stat.st_mtime_ns) for file, stat in stats.items())
        return hashlib.sha256(repr(files).encode()).hexdigest()

    def records(self) -> Target:
        # A holder loads this module too, perhaps after its main thread has ended, when the backup's pool cannot load.
        from memoradb.backup.folder import Folder

        return Folder(str(self._folder / _RECORDS))

    def dropped(self) -> list[str]:
        return [name.removeprefix(_GRACE) for name in RealVfs().list(str(self._folder)) if name.startswith(_GRACE)]

    def restore(self, id: str, name: str) -> bool:
        if self.exists(name):
            return False
        _rename(self._folder / f"{_GRACE}{id}", name)
        return True

    def destroy(self, id: str) -> None:
        _delete(self._folder / f"{_GRACE}{id}")

    def drop(self, name: str, keep_as: str | None = None) -> None:
        path = self._folder / name
        copies = Register(RealVfs(), str(path)).copies() if (path / "metadata").is_dir() else []
        if keep_as is None:
            _delete(path)
        else:
            _rename(path, f"{_GRACE}{keep_as}")
        if copies:
            titles = ", ".join(copy.title for copy in copies)
            logging.getLogger("memoradb.server").warning("`%s` is dropped. Its copies remain: %s.", name, titles)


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
    """The registry of one server."""

    def __init__(self, system: Endpoint, store: DatabaseStore, open_max: int, grace_days: int = 0) -> None:
        storage = system.core.database.storage
        self.memory, self._memory_limit = MemoryTotal(), storage.memory.limit
        self._system, self.store, self._open_max = system, store, open_max
        self._open: dict[str, _Open] = {}
        """The least recently used come first."""
        self._changing: dict[str, asyncio.Task[Any]] = {}
        self.owns: Callable[[str], bool] = lambda name: True
        """Whether a database is this server's. In a fleet, those of the others are refused."""
        self.on_drop: Callable[[], None] = lambda: None
        """In a fleet, tells the other servers, which may have sync files of the database."""
        root = system.config.sync_directory
        self.sync_directory = None if root is None else SyncDirectory(root, store.uuid_of)
        self._places = 0
        """The databases that are opening, open or closing."""
        self._room = asyncio.Lock()
        """Held by the first of the databases that wait for a place. Unlike a thread's lock, it serves in order."""
        self._visited: str | None = None
        """The database that only ``visit`` wants open. It has a place of its own."""
        self._opened = self._dropped = self._open_failures = self._handed_over = 0
        self.grace = Grace(store, grace_days, system.core.database.query_engine.clock)
        self._rights = DroppedRights(system)
        self._due_times = DueTimes(store, system.core.database.query_engine.clock)
        self.retaining = Retaining(self, self._due_times)
        self._background: list[asyncio.Task[None]] = []
        self._review: asyncio.TimerHandle | None = None
        storage.memory.join(self.memory)
        system.name, system.databases = SYSTEM, self
        store.attach(self, system)

    def start(self) -> None:
        """Begin to destroy the dropped databases whose grace ends, and to apply the rules of the closed ones."""

        async def expire() -> None:
            while await self.expire():
                await asyncio.sleep(REVIEW_SECONDS)

        async def retain() -> None:
            while True:
                await asyncio.sleep(REVIEW_SECONDS)
                await self.retaining.review()

        self._background = [asyncio.create_task(expire()), asyncio.create_task(retain())]

    async def expire(self) -> bool:
        """Destroy the dropped databases whose time is over, with their rights. Return whether to look again."""
        may_have_more = await asyncio.to_thread(self.grace.expire)
        # A drop without grace that is under way may still fail, and need its rights.
        await self._forget(lambda id: self.grace.has_ended(id) and id.partition("~")[0] not in self._changing)
        return may_have_more

    def names(self, only: str | None = None) -> list[str]:
        """List the databases, or ``only`` that one if it exists. It reads the store, so call it in a worker."""
        if only is None:
            return sorted(self.store.names())
        return [only] if _NAME.fullmatch(only) and self.store.exists(only) else []

    def is_open(self, name: str) -> bool:
        """Return whether a database is in memory."""
        return name in self._open or name == SYSTEM

    def tidy_sync_files(self) -> bool:
        """Run ``SyncDirectory.tidy`` for all databases. It reads the store, so call it in a worker."""
        files = self.sync_directory
        return files is None or files.tidy(filter(_NAME.fullmatch, files.names()))

    def endpoints(self) -> list[Endpoint]:
        """Return those of the open databases."""
        return [found.endpoint for found in self._open.values()]

    def metrics(self) -> Metrics:
        """Return the metrics of the whole server."""
        return {
            **self.store.metrics(),
            **self.retaining.metrics(),
            "database_open_failures": self._open_failures,
            "databases_handed_over": self._handed_over,
            "databases_open": len(self._open),
            "databases_opened": self._opened,
            "databases_dropped": self._dropped,
            "databases_in_grace": self.grace.count,
            "databases_bytes": self.memory.bytes,
        }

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
            await self._settled(name, shares_failure=True)
            if endpoint := self.try_acquire(name, user):
                return endpoint
            if not await asyncio.shield(self._change(name, self._opening(name, create=False))):
                raise not_found(name)

    def try_acquire(self, name: str, user: object) -> Endpoint | None:
        """Like ``acquire``, but return None unless the database is open, and ready for requests."""
        if name not in self._open or name in self._changing or not self.owns(name):
            return None
        self._open[name] = found = self._open.pop(name)
        found.users.add(user)
        if name == self._visited:
            self._visited = None
        self._limit_memory()
        return found.endpoint

    def release(self, name: str, user: object) -> None:
        """End a use. Further calls do nothing."""
        if (found := self._open.get(name)) and user in found.users:
            found.users.remove(user)
            found.used = asyncio.get_running_loop().time()

    @asynccontextmanager
    async def visit(self, name: str) -> AsyncGenerator[Database | None]:
        """Open a closed database for the server's own work, and close it again unless a client has come meanwhile.

        Yield None if it is missing, open or another server's. There is one visit at a time. Raises like ``acquire``.
        """
        while task := self._changing.get(name):
            await asyncio.wait([task])
        if name in self._open or not self.owns(name):
            yield None
            return
        self._visited = name
        try:
            await asyncio.shield(self._change(name, self._opening(name, create=False)))
            if (found := self._open.get(name)) is None:
                yield None
                return
            found.users.add(self)
            try:
                yield found.endpoint.core.database
            finally:
                found.users.remove(self)
                if self._visited == name and self._open.get(name) is found and self._may_close(name):
                    await asyncio.wait([self._evict(name)])
        finally:
            self._visited = None

    async def create(self, name: str) -> bool:
        """Create a database. Return False if it exists."""
        check_name(name)
        await self._settled(name)
        return name not in self._open and await asyncio.shield(self._change(name, self._opening(name, create=True)))

    async def restore(self, name: str, dropped: str) -> bool:
        """Create a database from a dropped one, given by its name or id. Return False if it exists.

        The grants and tokens of the dropped one then hold for it.
        """
        check_name(name)
        await self._settled(name)
        self.retaining.check_soon(name)
        return name not in self._open and await asyncio.shield(self._change(name, self._restoring(name, dropped)))

    async def drop(self, name: str, destroys: bool = False) -> bool:
        """Cancel a database's requests, roll back its transactions and delete it. Return False if there is none.

        Its grants and tokens end. With ``destroys``, it gets no days of grace.
        """
        check_name(name)
        if name == SYSTEM:
            raise ConfigurationError("The database `system` holds the users and tokens, and cannot be dropped.")
        await self._settled(name)
        days = 0 if destroys else self.grace.days_in_force
        return await asyncio.shield(self._change(name, self._dropping(name, self._open.pop(name, None), days)))

    async def destroy(self, dropped: str) -> bool:
        """Delete the dropped databases with a name or an id, and their rights. Return whether there were any."""
        ids = await asyncio.to_thread(self.grace.destroy, dropped)
        await self._forget(ids.__contains__)
        return bool(ids)

    def hand_over(self, name: str, grace_seconds: float) -> asyncio.Task[None] | None:
        """Begin to close a database if it is open, like ``Endpoint.drain``. The next request opens it again."""
        return self._evict(name, grace_seconds) if name in self._open else None

    def hand_over_disowned(self) -> None:
        """Begin to close the databases that this server no longer ``owns``."""
        self.retaining.owners_changed()
        for name in list(self._open):
            self._check_owned(name)

    def _check_owned(self, name: str) -> None:
        if name in self._open and name not in self._changing and not self.owns(name):
            self._handed_over += 1
            self.hand_over(name, self._system.config.grace_seconds)

    async def close(self, grace_seconds: float) -> None:
        """Close all databases like ``Endpoint.drain``. The system's endpoint must be draining."""
        for task in self._background:
            task.cancel()
        await asyncio.gather(*(found.endpoint.drain(grace_seconds) for found in list(self._open.values())))
        while self._open or self._changing:
            for name in [name for name in self._open if name not in self._changing]:
                self._evict(name)
            await asyncio.wait(self._changing.values())
        if self._review is not None:
            self._review.cancel()

    # --- changes

    async def _settled(self, name: str, shares_failure: bool = False) -> None:
        while task := self._changing.get(name):
            await asyncio.wait([task])
            if shares_failure and isinstance(error := task.exception(), TargetUnavailable):
                raise error  # or each waiting request would try the store in turn
        if not self.owns(name):
            hint = "The request had no effect. Send it again later."
            raise DatabaseClosed(f"The servers disagree about which of them owns `{name}`.", hint=hint)

    def _change(self, name: str, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Start work that ends even if the request that needs it is cancelled."""

        def ended(task: asyncio.Task[T]) -> None:
            if self._changing[name] is task:  # otherwise it was handed over the moment it had opened
                del self._changing[name]
            self._check_owned(name)  # the ring may have changed while it opened
            if not task.cancelled():
                task.exception()  # the request may be gone

        task = self._changing[name] = asyncio.get_running_loop().create_task(work)
        task.add_done_callback(ended)
        return task

    async def _opening(self, name: str, create: bool) -> bool:
        loop, database = asyncio.get_running_loop(), None
        if await asyncio.to_thread(self.store.exists, name) == create:
            return False
        if create:
            await asyncio.to_thread(self._drop_stored, name, exists=False)
        await self._make_room(self._open_max + (name == SYSTEM))  # an administrator may be using the last place
        self._places += 1
        try:
            database = await asyncio.to_thread(self._open_stored, name, create)
        except MemoraDBError as error:
            if not isinstance(error, DatabaseClosed):  # a refusal, which is sent again
                self._open_failures += 1
                _log.warning("The database %s cannot be opened: %s", name, error.message)
            raise
        finally:
            self._places -= database is None
        if database is None:
            return False
        database.storage.memory.join(self.memory)
        endpoint = Endpoint(database, self._system.config, self._system, name)
        database.query_engine.name = name
        database.storage.purger.register.sources[Kind.DROPPED] = partial(self.grace.copies, name)
        self.store.attach(self, endpoint)
        if endpoint.models is not None and name != SYSTEM:
            endpoint.models.attach(database)
        self._open[name] = _Open(endpoint, loop.time())
        self._opened += 1
        self._review = self._review or loop.call_later(REVIEW_SECONDS, self._close_idle)
        return True

    def _open_stored(self, name: str, create: bool) -> Database | None:
        if (database := self.store.open(name, create)) is not None:
            self._due_times.vouch_for_time(database)
        return database

    async def _make_room(self, places: int) -> None:
        loop = asyncio.get_running_loop()
        end = loop.time() + ROOM_SECONDS
        # The catalogue has a further place, for which it must not wait behind the others.
        async with nullcontext() if places > self._open_max else self._room:
            while self._places >= places + (self._visited is not None) and not self._system.is_draining:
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
        return next(filter(self._may_close, self._open), None)

    def _may_close(self, name: str) -> bool:
        return self._open[name].is_unused and name not in self._changing

    def _limit_memory(self) -> None:
        if self._memory_limit is not None:
            while self.memory.bytes > MEMORY_FRACTION * self._memory_limit and (name := self._least_used()):
                self._evict(name)

    def _close_idle(self) -> None:
        loop = asyncio.get_running_loop()
        for name, found in list(self._open.items()):
            is_idle = found.is_unused and loop.time() - found.used >= IDLE_SECONDS
            # A session is distilled only after it has been quiet for about as long.
            if is_idle and name not in self._changing and not waits_for_models(found.endpoint.core.database):
                self._evict(name)
        self._review = loop.call_later(REVIEW_SECONDS, self._close_idle) if self._open else None

    def _evict(self, name: str, grace_seconds: float = 0) -> asyncio.Task[None]:
        endpoint = self._open.pop(name).endpoint
        endpoint.core.database.storage.memory.join(MemoryTotal())
        return self._change(name, self._closing(endpoint, grace_seconds))

    async def _closing(self, endpoint: Endpoint, grace_seconds: float = 0) -> None:
        try:
            await endpoint.drain(grace_seconds)
            await asyncio.to_thread(endpoint.close)
            close = self.store.close if endpoint.is_dropped else self._due_times.close
            await asyncio.to_thread(close, endpoint.name, endpoint.core.database)
        except MemoraDBError as error:  # its commits are in the log
            _log.error("The database %s did not close cleanly: %s", endpoint.name, error.message)
        finally:
            self._places -= 1
            self.retaining.check_soon(endpoint.name)

    async def _dropping(self, name: str, found: _Open | None, days: int) -> bool:
        id = self.grace.new_id(name, days)
        exists = found is not None or await asyncio.to_thread(self.store.exists, name)
        if found is not None:
            found.endpoint.is_dropped = True
            found.endpoint.core.database.storage.memory.join(MemoryTotal())
            await self._closing(found.endpoint)
        try:
            if exists:  # the rights go first, so that no crash leaves them to the next database of this name
                await self._rights.move(name, id)
            await asyncio.to_thread(self._drop_stored, name, exists, id if days else None)
        except MemoraDBError:
            with suppress(MemoraDBError):  # the first error tells why
                if exists and await asyncio.to_thread(self.store.exists, name):
                    await self._rights.move(id, name)
            raise
        finally:
            self.on_drop()
        self._dropped += exists
        if exists and days:
            self.grace.count += 1
            _log.warning("`%s` is dropped, and can be brought back for %d days.", name, days)
        elif exists:
            await self._forget(lambda other: other == id)
            _log.warning("`%s` is dropped for good.", name)
        return exists

    async def _restoring(self, name: str, dropped: str) -> bool:
        if await asyncio.to_thread(self.store.exists, name):
            return False
        id = await asyncio.to_thread(self.grace.id_of, dropped)
        # In this order, no crash leaves a database more open than it was.
        await self._rights.move(id, name, only_denials=True)
        if not await asyncio.to_thread(self.grace.restore, id, name):
            return False
        try:
            await self._rights.move(id, name)
        except MemoraDBError as error:
            message = f"`{name}` is back, but its grants and tokens may not be: {error.message}"
            raise ConfigurationError(message, hint="Compare SHOW PRIVILEGES, and grant them again.") from error
        return True

    async def _forget(self, is_gone: Callable[[str], bool]) -> None:
        try:
            await self._rights.forget(is_gone)
        except MemoraDBError as error:  # they give access to nothing
            _log.warning("The grants and tokens of a dropped database are still listed: %s", error.message)

    def _drop_stored(self, name: str, exists: bool, keep_as: str | None = None) -> None:
        """Delete a closed database with its sync files. If it does not exist, version 0.2.0 may have left those."""
        with self.sync_directory.dropping(name) if self.sync_directory else nullcontext():
            if exists:
                self.store.drop(name, keep_as)
                self._due_times.forget(name)


def _delete(path: Path) -> None:
    """Rename first, so that a crash leaves the whole database or none. Raises like ``_rename``."""
    _rename(path, gone := f"{_DROPPED}{secrets.token_hex(8)}")
    try:
        shutil.rmtree(path.with_name(gone))
    except OSError as error:
        raise translate(error, str(path)) from error


def _rename(path: Path, name: str) -> None:
    """Durably rename a database's folder. Raise ``DatabaseLocked`` if it is open."""
    if path.is_symlink():
        raise ConfigurationError(f"The folder of `{path.name}` is a link.", hint="Delete it on the server's machine.")
    vfs = RealVfs()
    try:
        vfs.lock(str(path / "lock")).release()
        unmap_unused(str(path))  # of reads that outlasted the closing
        path.rename(path.with_name(name))
        vfs.sync_directory(str(path.parent))
    except OSError as error:
        raise translate(error, str(path)) from error


def not_found(name: str) -> DatabaseNotFound:
    """Return the error for a missing database."""
    usual = f" Neo4j's drivers use this one if they name none: CREATE DATABASE {ALIAS}." * (name == ALIAS)
    return DatabaseNotFound(f"There is no database `{name}`.", hint=f"SHOW DATABASES lists them.{usual}")
