"""One way into a database: the ports of a server, or the door of a shared directory."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from memoradb.database import Database
from memoradb.memql.administration.catalogue import ONLY_DATABASE
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import Command

from .access.authority import Authority
from .access.owner_token import is_owner_token
from .config import ServerConfig
from .core import core_of
from .observing.statement_log import StatementLog
from .request import OwnerRoute, Request, Route
from .running.first_runs import FirstRuns
from .running.local_route import LocalRoute
from .running.workers import Workers

if TYPE_CHECKING:
    from memoradb.backup.follower import Status

    from .models import Models
    from .tenants.databases import Databases
    from .tenants.quotas import Quotas
    from .transport.tls import Certificate

POLL_SECONDS: Final = 0.005


class Endpoint:
    """The settings, tokens and workers for the sessions on one event loop."""

    def __init__(
        self,
        database: Database,
        config: ServerConfig | None = None,
        system: Endpoint | None = None,
        name: str = ONLY_DATABASE,
    ) -> None:
        """Without ``config``, clients are local processes with access to the directory, and need no token.

        On a server with several databases, ``system`` is the endpoint of the one that holds users and tokens.
        """
        self.is_local = config is None
        self.config = config or ServerConfig()
        self._system = system
        self.authority: Authority = system.authority if system else Authority(database, config)
        self.config.check(self.authority.required)
        database.query_engine.settings |= self.config.shown
        self.name = name
        """The database's name in grants, tokens and quotas."""
        self.quotas: Quotas | None = None
        if config is not None:
            from .tenants import quotas

            self.quotas = (system and system.quotas) or quotas.Quotas(self.authority, database.query_engine.clock)
            database.storage.pipeline.size_quota = self.quotas.size_quota(name)
            database.query_engine.is_person = self.authority.is_person
        self.statements: dict[str, Callable[[Any, Command, Request], Awaitable[StatementResult]]] = (
            system.statements if system else {}
        )
        """By kind, what runs the statements about databases for a ``Session``."""
        self.databases: Databases | None = system.databases if system else None
        """All databases of the server, if it has several."""
        self.models: Models | None = system.models if system else None
        """The models of the server, which a door lacks."""
        self.route_to: Callable[[str, bool], OwnerRoute] | None = None
        """In a fleet, returns the route to a database's owner. The flag says whether that should open it."""
        self.application: Any = None
        """In a fleet, the HTTP routes for the requests that other servers relay."""
        self.token_directory = database.storage.path
        """Where the owner's token lies."""
        self.readers = None
        if self.config.workers:
            from .readers.pool import ReaderPool

            self.readers = ReaderPool(database.query_engine, self.config.workers)
        self.core = core_of(database)
        if system:
            self.core.scheduler, self.core.served.total = system.core.scheduler, system.core.served
        self.workers: Workers = Workers(self.core.scheduler, database.storage.writer_lock, system and system.workers)
        self.core.workers.append(self.workers)
        self.first_runs = FirstRuns()
        self.log = StatementLog(database, self.config)
        if config and (config.log_statements or config.slow_statement_ms >= 0):
            self.core.logs.append(self.log)
        self.is_draining = False
        """Whether only open transactions may start further work."""
        self.is_stopped = self.is_dropped = False
        self.certificate: Certificate | None = None
        self.backup_status: Callable[[], Status] | None = None
        self.route: Route = (self.core.make_route or LocalRoute)(self.core, self.workers)

    @property
    def system(self) -> Endpoint:
        """The endpoint of the database that holds the catalogue."""
        return self._system or self

    async def drain(self, seconds: float) -> None:
        """Refuse new work and wait up to ``seconds`` for running requests. Then cancel the rest and roll back."""
        self.is_draining = True
        loop = asyncio.get_running_loop()
        end = loop.time() + seconds
        while self.workers.all_tasks() and loop.time() < end:
            await asyncio.sleep(POLL_SECONDS)
        self.is_stopped = True
        for task in self.workers.all_tasks():
            task.cancel()
        while self.workers.all_tasks():
            await asyncio.sleep(POLL_SECONDS)
        await asyncio.sleep(0)  # let the last handlers send their responses
        self.core.transactions.roll_back_endpoint(self.system)
        self.route.close()

    def expect_takeover(self) -> None:
        """Keep recovery short, because a joined process will take over the store if this one ends."""
        if (checkpointer := self.core.database.storage.checkpointer) is not None:
            checkpointer.expect_takeover()

    def is_owner_token(self, secret: str) -> bool:
        """Return whether a secret is the token in the data directory."""
        directory = self.system.token_directory
        return directory is not None and is_owner_token(directory, secret)

    @cached_property
    def takes_owner_token(self) -> bool:
        """Whether the single token of the settings is the owner's."""
        return self.config.token is not None and self.is_owner_token(self.config.token)

    def note_activity(self) -> None:
        """Ask long statements to stand back for a request, even one that needs no session."""
        self.workers.note_activity()

    def close(self) -> None:
        """End the worker threads and readers, and flush the log."""
        self.is_draining = self.is_stopped = True
        self.workers.close()
        if self.quotas is not None:
            self.core.database.storage.pipeline.size_quota = None
        if self.readers is not None:
            self.readers.close()
        self.log.close()
        if self.workers in self.core.workers:
            self.core.workers.remove(self.workers)
        if self.log in self.core.logs:
            self.core.logs.remove(self.log)
