"""The databases of ``serve --store``, which live in a ``Bucket``.

There, ``system`` is a database like any other, which this server may lose. So the server's own endpoint has a
*front* database in memory with a copy of the catalogue, and a route that leads to ``system`` itself.
"""

from __future__ import annotations

import asyncio
import logging
import os
import threading
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import ExitStack, asynccontextmanager
from pathlib import Path
from typing import Any, Final, Self, TypeVar

from msgspec import structs

from memoradb.backup.repository import Overtaken
from memoradb.backup.target import Target
from memoradb.bucket.bucket import Bucket, Claimed
from memoradb.bucket.disk import FAILED, CacheDisk
from memoradb.bucket.meter import Meter, Metered
from memoradb.bucket.owner import Owner
from memoradb.core.caller import Caller
from memoradb.core.clock import SystemClock
from memoradb.core.errors import BackupError, ConfigurationError, DatabaseClosed, DatabaseNotFound, StorageError
from memoradb.core.origin import Origin
from memoradb.core.values import Value
from memoradb.database import Database, open_here
from memoradb.memql.administration.catalogue import PREFIX, QUOTA_PREFIX
from memoradb.memql.result import StatementResult
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.engine import Engine
from memoradb.storage.history import Answered

from ..endpoint import Endpoint
from ..observing.metrics_help import Metrics
from ..options import RequestOptions, max_age_ms
from ..request import NOT_NOW, NotNow, Request
from ..running.disk_waits import Pending
from ..running.local_route import LocalRoute
from ..running.scheduler import Task
from ..running.short_statements import Usage
from ..running.writes import Write
from .databases import SYSTEM, Databases, not_found
from .sync_directory import DROPPED

T = TypeVar("T")

FRONT: Final = ".server"
"""The folder of the cache that has the key of the window."""
LOCATION: Final = ".store"
"""The file that says which store a cache has served. It tells an emptied store from a new one."""
FENCED_SECONDS: Final = 1.0
"""How long the requests of a lost database may take to end by themselves, with their own errors."""

_log = logging.getLogger("memoradb.server")


class StoredDatabases:
    """A ``DatabaseStore``. It has the cache for itself until its context ends."""

    def __init__(self, root: Target, cache: str, key: bytes | None = None, **settings: Any) -> None:
        """Check the store, and begin it if it is new. ``settings`` are those of ``memoradb.open``.

        Raises:
            ConfigurationError: the store cannot create an object only once, or the key is wrong.
            StorageError: the cache is in use, or the store is away, emptied or of a newer version.
        """
        self._settings, self._owners = settings, dict[str, Owner]()
        self._copying, self._refreshing = threading.Lock(), threading.Lock()
        self.catalogue_position = 0
        """The position of ``system`` whose catalogue the front has."""
        self.on_catalogue: list[Callable[[int], None]] = []
        """Called in any thread when that position grows."""
        vfs, clock = RealVfs(), SystemClock()
        self._meter, self._cache = Meter(clock), os.path.abspath(cache)
        self._takeovers = self._lost = 0
        with ExitStack() as stack:
            self.disk = CacheDisk(vfs, self._cache, clock)
            stack.callback(self.disk.close)
            self.bucket = Bucket(Metered(root, self._meter), cache, key)
            self._begin(Path(cache, LOCATION))
            self._token_directory = os.path.abspath(f"{cache}/{FRONT}")
            vfs.make_directory(self._token_directory)
            self.front = stack.enter_context(open_here(None, **settings))
            self.refresh_catalogue()
            stack.enter_context(self.disk.watched(self._tidy_cache))
            self._opened = stack.pop_all()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._opened.close()

    def _begin(self, served: Path) -> None:
        bucket, root = self.bucket, self.bucket.root
        if root.create("probe", os.urandom(8)) and root.create("probe", os.urandom(8)):
            raise ConfigurationError(f"{root.location} cannot create an object only once.")
        if not bucket.exists(SYSTEM):
            was_used = (served.exists() and served.read_text("utf-8") == root.location) or root.list("names")
            if was_used and not bucket.exists(SYSTEM):  # a new `system` would let everybody in
                raise bucket.emptied()
            if not was_used and (database := self.open(SYSTEM, create=True)):
                self.close(SYSTEM, database)
        root.write(f"names/{SYSTEM}", b"", durable=True)  # its creator may have ended just before
        served.write_text(root.location, "utf-8")

    def _tidy_cache(self) -> None:
        """Give a new disk what the start has put on the old one, and clear one that has come back."""
        vfs, served = RealVfs(), f"{self._cache}/{LOCATION}"
        if not vfs.exists(served):
            vfs.make_directory(self._token_directory)
            vfs.write_atomically(served, self.bucket.root.location.encode())
        self.bucket.sweep()

    def _check_cache(self) -> None:
        """If the disk is at fault, raise a refusal. A fleet then holds the request for the next owner."""
        if error := self.disk.check():
            hint = "The request had no effect. Send it again later."
            raise DatabaseClosed(f"The server's cache cannot hold databases. {error.message}", hint=hint)

    @property
    def state(self) -> str:
        """The state for the health report. A full cache still serves reads and deletes."""
        return FAILED if self.disk.fault == FAILED else "ok"

    # --- the catalogue

    def refresh_catalogue(self) -> None:
        """Copy the catalogue from the store without claiming ``system``. If it is unchanged, this is one request."""
        with self._refreshing:
            if found := self.bucket.notes(SYSTEM):
                self.copy_catalogue(*found)

    def copy_catalogue(self, position: int, notes: Mapping[str, Value]) -> None:
        """Give the front the catalogue of a committed state of ``system``, unless it has a later one."""
        with self._copying:
            if position <= self.catalogue_position:
                return
            with self.front.storage.begin(exclusive=True) as transaction:
                for name in sorted({*notes, *self.front.storage.store.notes}):
                    is_entry = name.startswith((PREFIX, QUOTA_PREFIX))
                    if is_entry and notes.get(name) != self.front.storage.store.notes.get(name):
                        transaction.overlay.put_note(name, notes.get(name))
                transaction.commit()
            self.catalogue_position = position
            for listener in self.on_catalogue:
                listener(position)

    # --- DatabaseStore

    def metrics(self) -> Metrics:
        counts = {"store_takeovers": self._takeovers, "databases_fenced": self._lost}
        return {**self._meter.metrics(), **self.disk.metrics(), **counts}

    def names(self) -> list[str]:
        return self.bucket.names()

    def exists(self, name: str) -> bool:
        return self.bucket.exists(name)

    def uuid_of(self, name: str) -> str | None:
        if (catalog := self.bucket.catalog(name)) is None:
            return None
        return catalog.database if catalog.stretches else DROPPED

    def open(self, name: str, create: bool) -> Database | None:
        if self.disk.fault == FAILED:  # a claim would fence an owner that can serve
            self._check_cache()
        claimed: list[Claimed] = []

        def opener(_path: str, **options: Any) -> Engine:
            if (found := self.bucket.open(name, **options)) is None:
                raise not_found(name)
            claimed.append(found)
            return found.engine

        try:
            database = open_here(self.bucket.directory(name), create=create, opener=opener, **self._settings)
        except DatabaseNotFound:
            return None
        except BaseException as error:
            for engine, owner in claimed:
                engine.close()
                self.bucket.release(name, owner)
            if isinstance(error, StorageError | OSError) and not isinstance(error, BackupError | DatabaseClosed):
                self._check_cache()
            raise
        self._owners[name] = claimed[0].owner
        self._takeovers += not create
        return database

    def attach(self, databases: Databases, endpoint: Endpoint) -> None:
        if endpoint is endpoint.system:
            endpoint.route, endpoint.token_directory = SystemRoute(endpoint, databases, self), self._token_directory
            return
        name, loop = endpoint.name, asyncio.get_running_loop()
        endpoint.route = StoredRoute(endpoint, owner := self._owners[name])

        def give_up() -> None:
            if self._owners.get(name) is owner and databases.hand_over(name, FENCED_SECONDS):
                self._lost += isinstance(owner.failure, Overtaken)
                _log.warning("The database %s is closed: %s", name, owner.reason)

        owner.on_failure.append(lambda: loop.call_soon_threadsafe(give_up))
        if owner.failure is not None:  # a background commit has failed already
            loop.call_soon(give_up)

    def close(self, name: str, database: Database) -> str | None:
        owner = self._owners[name]
        try:
            database.backend.close()
        finally:
            self.bucket.release(name, self._owners.pop(name))
        return owner.version

    def version(self, name: str) -> str:
        return self.bucket.version(name)

    def records(self) -> Target:
        return self.bucket.root

    def drop(self, name: str, keep_as: str | None = None) -> None:
        self.bucket.drop(name, keep_as)

    def dropped(self) -> list[str]:
        return self.bucket.dropped.ids()

    def restore(self, id: str, name: str) -> bool:
        return self.bucket.restore(id, name)

    def destroy(self, id: str) -> None:
        self.bucket.dropped.destroy(id)


class StoredRoute(LocalRoute):
    """The route of a claimed database. An answer that no commit has proved current is confirmed with the store."""

    commits_alone = False

    def __init__(self, endpoint: Endpoint, owner: Owner) -> None:
        super().__init__(endpoint.core, endpoint.workers)
        self._owner = owner
        self._confirmed_ns: int | None = None

    def try_run(
        self, caller: Caller, request: Request, task: Task, usage: Usage, present: Callable[[StatementResult], T]
    ) -> T | Pending[T] | NotNow:
        self._owner.check()
        if request.transaction is not None:
            request = structs.replace(request, options=RequestOptions())
        elif not self._is_current(request.options):
            return NOT_NOW
        return super().try_run(caller, request, task, usage, present)

    async def run(self, caller: Caller, request: Request, task: Task, present: Callable[[StatementResult], T]) -> T:
        self._owner.check()
        if request.transaction is None:
            if not request.options.bookmark:  # otherwise the base class does it
                await self.freshen(request.options, task)
            if not request.has_id:  # an id puts even a write that changes nothing into the log
                origin = structs.replace(request.origin or Origin(), request=os.urandom(12).hex())
                request = structs.replace(request, origin=origin)
            return await super().run(caller, request, task, present)
        return await super().run(caller, structs.replace(request, options=RequestOptions()), task, present)

    def _write(self, task: Task, origin: Origin, options: RequestOptions) -> Write:
        write = _StoredWrite(self._on_loop, task, origin, options)
        write.route = self
        return write

    async def confirm(self, task: Task) -> None:
        """Raise ``ProposalDropped`` unless the copy has every commit that was acknowledged before this call."""
        asked_ns = self._engine.clock.monotonic_ns()
        await self._workers.run(task, self._owner.confirm)
        self._confirmed_ns = asked_ns

    async def begin(self, caller: Caller, request: Request, task: Task) -> None:
        await self.confirm(task)  # a transaction that only reads is never validated
        await super().begin(caller, request, task)

    async def freshen(self, options: RequestOptions, task: Task, position: int = 0) -> None:
        self._owner.check()
        if not self._is_current(options, position):
            await self.confirm(task)
        await super().freshen(options, task, position)

    def _is_current(self, options: RequestOptions, position: int = 0) -> bool:
        if (age_ms := max_age_ms(options.read)) is None:
            return max(options.bookmark, position) <= self._core.bookmark
        since_ns = self._confirmed_ns
        return since_ns is not None and self._engine.clock.monotonic_ns() - since_ns < age_ms * 1_000_000

    async def outcome(self, request_id: str, options: RequestOptions, task: Task) -> Answered | None:
        await self.confirm(task)
        return await super().outcome(request_id, options, task)


class _StoredWrite(Write):
    route: StoredRoute

    async def _confirm(self) -> None:
        await self.route.confirm(self._task)


class SystemRoute(LocalRoute):
    """The route of the front, which runs statements about users on ``system``."""

    def __init__(self, front: Endpoint, databases: Databases, stored: StoredDatabases) -> None:
        super().__init__(front.core, front.workers)
        self._databases, self._stored = databases, stored

    def try_run(
        self, caller: Caller, request: Request, task: Task, usage: Usage, present: Callable[[StatementResult], T]
    ) -> T | Pending[T] | NotNow:
        return NOT_NOW

    @asynccontextmanager
    async def _system(self, task: Task) -> AsyncGenerator[Endpoint]:
        endpoint = await self._databases.acquire(SYSTEM, task)
        try:
            yield endpoint
        finally:
            self._databases.release(SYSTEM, task)
            view = endpoint.core.database.storage.store.snapshot()
            self._stored.copy_catalogue(view.position, view.notes)

    async def run(self, caller: Caller, request: Request, task: Task, present: Callable[[StatementResult], T]) -> T:
        async with self._system(task) as system:
            return await system.route.run(caller, request, task, present)

    async def freshen(self, options: RequestOptions, task: Task, position: int = 0) -> None:
        await asyncio.to_thread(self._stored.refresh_catalogue)

    def health(self) -> dict[str, object]:
        return super().health() | {"state": self._stored.state}
