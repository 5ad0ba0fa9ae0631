"""The back end of ``memoradb.connect``: each request and each open transaction has a connection from a pool."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final, NoReturn, TypeVar

from memoradb.core.errors import ConfigurationError, DatabaseLocked
from memoradb.core.origin import Origin
from memoradb.core.spaces import Spaces
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult

from .pool import Pool
from .remote import FeedPage, RemoteBackend, RemoteCommit, RemoteTransaction
from .routing import RoutedConnection

T = TypeVar("T")

CONNECTIONS_MAX: Final = 100
"""The default size of a pool: the open transactions that a server allows one token over HTTP."""


class PooledBackend[C: RoutedConnection](RemoteBackend):
    """All connections share one bookmark, so each thread reads what any other has written through this client."""

    role = "connected"

    def __init__(self, first: C, connections_max: int = CONNECTIONS_MAX) -> None:
        if type(connections_max) is not int or connections_max < 1:
            raise ConfigurationError(f"connections_max is a whole number, 1 or more, not {connections_max!r}.")
        self._bookmark = first.bookmark
        self._latest = first
        """The connection that was used last. A new one starts with what this one knows of a cluster."""
        self._advancing = threading.RLock()
        self.pool = Pool[C](connections_max, first.timeout)
        self.pool.give_back(self.pool.add(first))

    @property
    def bookmark(self) -> int:
        """Until a member's first result, the position of its greeting, from which a program may follow changes."""
        return self._bookmark or self._latest.position

    @bookmark.setter
    def bookmark(self, position: int) -> None:
        self._bookmark = position

    def after_fork(self, database: object) -> None:
        """Leave the connections and their transactions to the parent."""
        self._advancing = threading.RLock()
        self.pool.reset()

    def _new_connection(self) -> C:
        return self._latest.duplicate()

    def _take(self, is_interrupted: Callable[[], bool] = bool) -> C:
        connection = self.pool.take(self._new_connection, is_interrupted)
        connection.bookmark = self._bookmark
        return connection

    def _give_back(self, connection: C) -> None:
        self._latest = connection
        if connection.bookmark > self._bookmark:
            with self._advancing:  # without a call; see ``core.concurrency.locks``
                if connection.bookmark > self._bookmark:
                    self._bookmark = connection.bookmark
        self.pool.give_back(connection)

    def with_connection(self, use: Callable[..., T], *arguments: Any) -> T:
        """Call ``use`` with a connection that no other thread has, and the arguments."""
        connection = self._take()
        try:
            return use(connection, *arguments)
        finally:
            self._give_back(connection)

    def _run(
        self, query: str, parameters: Mapping[str, Any] | None, options: Options, read: str | None
    ) -> StatementResult:
        connection = self._take(options.is_interrupted)
        try:
            return connection.run(query, parameters, options, read)
        finally:
            self._give_back(connection)

    def begin(
        self, isolation: str, timeout_ms: int | None, origin: Origin | None, spaces: Spaces | None = None
    ) -> tuple[Any, RemoteTransaction]:
        connection = self._take()
        try:
            name = connection.begin(isolation, timeout_ms, spaces)
        except BaseException:
            self._give_back(connection)
            raise

        def end(commit: bool, origin: Origin | None) -> RemoteCommit | None:
            try:
                return connection.end(name, commit, origin)
            finally:
                self._give_back(connection)

        return self, RemoteTransaction(partial(connection.run_in, name), end, origin)

    def page(self, after: int, wait_ms: int, limit: int = 100, spaces: Spaces | None = None) -> FeedPage:
        return self.with_connection(RoutedConnection.page, after, wait_ms, limit, spaces)

    def local(self) -> NoReturn:
        self.check_open()
        raise DatabaseLocked(
            "This operation works only in the process that holds the database, which is the server.",
            hint="Use statements or import_nodes from here, or memoradb.open(directory) on the server's machine.",
        )

    def prepare_backup(self) -> NoReturn:
        self.local()

    def forward(self, operation: str, arguments: Mapping[str, Any]) -> NoReturn:
        self.local()

    def close(self) -> None:
        self.is_closed = True
        self.pool.close()
