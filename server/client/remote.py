"""What all back ends share that send their work to another process: clients, and joined databases."""

from __future__ import annotations

import math
import os
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.concurrency.finalizers import when_dropped
from memoradb.core.errors import (
    Cancelled,
    DatabaseClosed,
    MemoraDBError,
    OutcomeUnknown,
    ProtocolError,
    TransactionClosed,
)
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


def client_closed() -> ClientClosed:
    """Build the error for a request after ``close``."""
    return ClientClosed("The database is closed.", hint="Open it again with memoradb.open() or connect().")


class FeedPage(NamedTuple):
    """Consecutive transactions of the change feed."""

    commits: Iterable[CommittedChanges]
    next: int
    """The position after which the next page begins."""
    newest: float


class RemoteCommit(NamedTuple):
    """The log position and the number of a commit. The number is None if nothing was written."""

    position: int
    transaction: int | None

    @staticmethod
    def of(summary: Mapping[str, Any]) -> RemoteCommit:
        """Read a server's answer to a commit or a rollback."""
        return RemoteCommit(summary.get("position") or 0, summary.get("transaction"))


class RemoteTransaction:
    """The state of a transaction that is open in another process. Its ``origin`` is sent with the commit.

    Its owner sends one request at a time, but any thread may roll it back. A dropped one is rolled back too.
    """

    def __init__(
        self,
        run: Callable[[str, Mapping[str, Any] | None, Options], StatementResult],
        end: Callable[[bool, Origin | None], RemoteCommit | None],
        origin: Origin | None,
    ) -> None:
        """``run`` sends a statement of the transaction. ``end(True, origin)`` commits, and with False rolls back."""
        self._run, self._end, self.origin = run, end, origin
        self.is_ended = self._is_running = False
        self._pid = pid = os.getpid()
        self._guard = threading.RLock()
        """Protects those two flags, also from a handler's rollback. It is never held during a request."""
        self._finalizer = when_dropped(self, partial(_roll_back_quietly, end), lambda: pid == os.getpid())

    @property
    def is_open(self) -> bool:
        return not self.is_ended and self._pid == os.getpid()

    def check_open(self) -> None:
        if self.is_ended:
            raise TransactionClosed("The transaction was committed or rolled back before.")
        if not self.is_open:
            raise TransactionClosed.by_fork()

    def run(self, query: str, parameters: Mapping[str, Any] | None, options: Options) -> StatementResult:
        """Send a statement. If another thread rolls back meanwhile, this one stops it and then tells the server."""
        self.check_open()  # first, since a forked child may have inherited the guard in its locked state
        was_open = False
        try:
            with self._guard:
                self._is_running = was_open = not self.is_ended
            self.check_open()
            result = self._run(query, parameters, options.also_interrupted_if(lambda: self.is_ended))
        except (Cancelled, OutcomeUnknown) as error:
            self.check_open()
            if isinstance(error, Cancelled) or not options.is_interrupted():
                raise
            self.rollback()  # the client has hung up, so only this makes sure that the statement has no effect
            raise Cancelled("The statement was interrupted, and its transaction was rolled back.") from None
        finally:
            with self._guard:
                self._is_running = False
                was_rolled_back = was_open and self.is_ended
            if was_rolled_back:
                _roll_back_quietly(self._end)
        self.check_open()
        return result

    def commit(self) -> RemoteCommit | None:
        self.check_open()
        with self._guard:
            if self.is_ended:
                self.check_open()
            self.is_ended = True
        self._finalizer.detach()
        return self._end(True, self.origin)

    def rollback(self) -> None:
        if not self.is_open:
            return
        with self._guard:
            is_due = not (self.is_ended or self._is_running)
            self.is_ended = True
        self._finalizer.detach()
        if is_due:
            self._end(False, None)


def _roll_back_quietly(end: Callable[[bool, Origin | None], object]) -> None:
    with suppress(MemoraDBError):  # the server rolls back by itself when it loses the connection, or after a while
        end(False, None)


class RemoteBackend:
    """The common part of these implementations of ``backend.Backend``."""

    is_inherited = is_in_statement = is_closed = False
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
        return transaction.run(query, parameters, options)

    def with_rights(self, options: Options) -> Options:
        self.check_open()
        return options

    def changes(
        self,
        after: int,
        follow: bool,
        wait_ms: int,
        spaces: Spaces | None = None,
        is_closed: Callable[[], bool] = lambda: False,
    ) -> Iterator[CommittedChanges]:
        self.page(after, 0, 0, spaces)  # report an invalid position now rather than on first iteration
        return self._pages(after, follow, wait_ms, spaces, lambda: self.is_closed or is_closed())

    def _pages(
        self, after: int, follow: bool, wait_ms: int, spaces: Spaces | None, is_closed: Callable[[], bool]
    ) -> Iterator[CommittedChanges]:
        end = math.inf
        while True:
            try:
                if is_closed():
                    raise client_closed()
                page = self.page(after, FOLLOW_MS if follow else wait_ms, spaces=spaces)
            except DatabaseClosed, ProtocolError:
                if follow and is_closed():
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
            raise client_closed()
