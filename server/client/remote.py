"""What all back ends share that send their work to another process: clients, and joined databases."""

from __future__ import annotations

import math
import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.errors import DatabaseClosed, ProtocolError, TransactionClosed
from memoradb.core.origin import Origin
from memoradb.core.rng import Random, SystemRandom
from memoradb.core.spaces import Spaces
from memoradb.memql.options import PLAIN_OPTIONS, Options
from memoradb.memql.result import StatementResult

if TYPE_CHECKING:
    from memoradb.memql.changes import CommittedChanges

FOLLOW_MS: Final = 1_000
"""Long-poll timeout of the change feed. It bounds how late a follower notices that its database was closed."""


class ClientClosed(DatabaseClosed, ProtocolError):
    """A database was used after ``close``. Programs that connect to a server know this as a ``ProtocolError``."""


class FeedPage(NamedTuple):
    """Consecutive transactions of the change feed."""

    commits: Iterable[CommittedChanges]
    next: int
    """The position after which the next page begins."""
    newest: float


class RemoteTransaction:
    """The state of a transaction that is open in another process. Its ``origin`` is sent with the commit."""

    def __init__(
        self,
        run: Callable[[str, Mapping[str, Any] | None, Options], StatementResult],
        end: Callable[[bool, Origin | None], None],
        origin: Origin | None,
    ) -> None:
        """``run`` sends a statement of the transaction. ``end(True, origin)`` commits, and with False rolls back."""
        self.run, self._end, self.origin = run, end, origin
        self.is_ended, self._pid = False, os.getpid()

    @property
    def is_open(self) -> bool:
        return not self.is_ended and self._pid == os.getpid()

    def check_open(self) -> None:
        if self.is_ended:
            raise TransactionClosed("The transaction was committed or rolled back before.")
        if not self.is_open:
            raise TransactionClosed.by_fork()

    def commit(self) -> None:
        self.check_open()
        self.is_ended = True
        self._end(True, self.origin)

    def rollback(self) -> None:
        if self.is_open:
            self.is_ended = True
            self._end(False, None)


class RemoteBackend:
    """The common part of these implementations of ``database.Backend``."""

    is_inherited = is_closed = False
    clock: Clock = SystemClock()
    random: Random = SystemRandom()

    def _run(
        self, query: str, parameters: Mapping[str, Any] | None, options: Options, read: str | None
    ) -> StatementResult:
        """Run a statement outside a transaction."""
        raise NotImplementedError

    def page(self, after: int, wait_ms: int, limit: int = 100, spaces: Spaces | None = None) -> FeedPage:
        """Fetch transactions after a log position, waiting up to ``wait_ms`` if there are none."""
        raise NotImplementedError

    def execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        options: Options,
        read: str | None = None,
        transaction: RemoteTransaction | None = None,
    ) -> StatementResult:
        if not isinstance(query, str):
            from memoradb.memql.syntax.text import statement_text

            query = statement_text(query)
        if transaction is None:
            return self._run(query, parameters, options, read)
        transaction.check_open()
        return transaction.run(query, parameters, options)

    def changes(
        self, after: int, follow: bool, wait_ms: int, spaces: Spaces | None = None
    ) -> Iterator[CommittedChanges]:
        self.page(after, 0, 0, spaces)  # report an invalid position now rather than on first iteration
        return self._pages(self.page, after, follow, wait_ms, spaces)

    def _pages(
        self, fetch: Callable[..., FeedPage], after: int, follow: bool, wait_ms: int, spaces: Spaces | None
    ) -> Iterator[CommittedChanges]:
        end = math.inf
        while not (follow and self.is_closed):
            try:
                page = fetch(after, FOLLOW_MS if follow else wait_ms, spaces=spaces)
            except (DatabaseClosed, ProtocolError):
                if follow and self.is_closed:
                    return
                raise
            yield from page.commits
            if not (follow or wait_ms):
                end = min(end, page.newest)  # or a program that writes for each change would never finish
            if page.next >= end or (page.next == after and not follow):
                return
            after = page.next

    def checkpoint(self) -> None:
        self._run("CALL db.checkpoint()", None, PLAIN_OPTIONS, None)

    def check_open(self) -> None:
        if self.is_closed:
            raise ClientClosed("The database is closed.", hint="Open it again with memoradb.open() or connect().")
