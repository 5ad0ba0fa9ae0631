"""A ``Database`` that forwards to the process that has the directory open, and can take over when it exits."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import contextmanager, nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

from msgspec import structs

from memoradb.core.clock import Clock
from memoradb.core.errors import (
    ConnectionLost,
    DatabaseClosed,
    DatabaseLocked,
    ForeignDirectory,
    MemoraDBError,
    NotLeader,
    OutcomeUnknown,
    TransactionLost,
)
from memoradb.core.forks import reset_in_children
from memoradb.core.origin import Origin
from memoradb.core.rng import Random
from memoradb.database import Database, Transaction, options_of
from memoradb.memql.session import Options, QueryEngine
from memoradb.memql.syntax.text import statement_text
from memoradb.result import Result, reported
from memoradb.server.attempts import in_doubt
from memoradb.server.client.wire_client import WireClient, WireTransaction
from memoradb.server.retried import CLOCK_STEP_US, check_kept_error, kept_result
from memoradb.storage.engine import Engine
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Isolation

from .attach import attach
from .call import Connection
from .greeting import TICK_SECONDS
from .holder import holder_of
from .members import await_member

if TYPE_CHECKING:
    from memoradb.memql.changes import CommittedChanges
    from memoradb.server.client.answers import Answer

T = TypeVar("T")

HOLDERS_MAX: Final = 5
"""Maximum holders tried per request. The request itself may be crashing them."""

FOLLOW_MS: Final = 1_000
"""Long-poll timeout of the change feed. It bounds how late a follower notices that its database was closed."""


class HolderClient(WireClient):
    """One connection to the holder. It closes if the holder is suspended during a request."""

    def __init__(self, connection: Connection, import_directory: str, limit_ms: int | None = None) -> None:
        self._holder = connection
        self.expect(limit_ms)
        connection.settimeout(TICK_SECONDS)
        super().__init__(self._dial_once, watch=self._check_silence, import_directory=import_directory)

    def expect(self, limit_ms: int | None) -> None:
        """Start the time limit of the next request."""
        self._since, self._limit_ms = time.monotonic(), limit_ms

    def _collect(self, number: int, query: str) -> Answer:
        try:
            return super()._collect(number, query)
        except MemoraDBError as error:
            if type(error) is MemoraDBError and not error.hint:  # an internal failure, which mixed releases cause
                error.hint = f"If MemoraDB was upgraded after {self._holder.holder} started, restart that process."
            raise

    def _dial_once(self) -> Connection:
        if self._holder.fileno() < 0:
            raise ConnectionLost("The connection to the holder is gone.")  # ``_place`` finds the next holder
        return self._holder

    def _check_silence(self) -> None:
        if error := self._holder.silence(self._since, self._limit_ms):
            self._holder.close()  # so that the holder cancels the request when it goes on
            raise error


class JoinedDatabase(Database):
    """Implements ``Database`` by sending the work to the holder.

    Each request in flight and each open transaction uses its own pooled connection. After losing one, the next caller
    joins the new holder or opens the directory itself. In the latter case this object delegates to the local database
    from then on. Methods that need the engine, such as ``snapshot``, work only after such a takeover.

    Each write carries a request id that is stored with its transaction. If the response is lost, the next holder is
    asked whether that id committed before the write is retried.
    """

    def __init__(
        self,
        directory: str,
        open_here: Callable[[], Database],
        connection: Connection | None,
        clock: Clock,
        random: Random,
        import_directory: str = "",
    ) -> None:
        """``open_here`` opens the directory in this process; ``connection``, if any, speaks the wire protocol."""
        self._directory = directory
        self._absolute = str(Path(directory).absolute())
        self._open_here = open_here
        self._import_directory = import_directory
        self._clock, self._random = clock, random
        self._lock = threading.Lock()
        """Guards the connection pool and the takeover."""
        self._own: Database | None = None
        self._idle: list[HolderClient] = []
        if connection is not None:
            with suppress(ConnectionLost):  # the first request finds the next holder
                self._idle.append(HolderClient(connection, import_directory))
        self._closed = False
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._lock = threading.Lock()  # the pooled connections count as dropped

    # --- connections and failover

    def _place(self, limit_ms: int | None = None) -> Database | HolderClient:
        """Return the local database after a takeover, or else a connection to hand back with ``_return``.

        Raises:
            ConnectionLost: the holder exited while it was greeted.
        """
        with self._lock:
            self._check_open()
            if self._own is not None:
                return self._own
            while self._idle:
                client = self._idle.pop()
                if not client.is_dropped:
                    client.expect(limit_ms)
                    return client
                client.close()
            await_member(self._absolute)
            found = attach(self._absolute, "wire", self._open_here, limit_ms)
            if isinstance(found, Database):
                self._own = found
                return found
        return HolderClient(found, self._import_directory, limit_ms)

    def _return(self, client: HolderClient) -> None:
        """Return a connection to the pool, or close it if it is no longer usable."""
        with self._lock:
            if not self._closed and not client.is_dropped:
                self._idle.append(client)
                return
        client.close()

    def _ask(
        self,
        here: Callable[[Database], T],
        there: Callable[[WireClient, Origin], T],
        known: Callable[[Answered], T] | None = None,
        origin: Origin | None = None,
        limit_ms: int | None = None,
    ) -> T:
        """Run a request exactly once, retrying across changes of holder.

        Args:
            here: runs the request in this process.
            there: sends the request to the holder, with the origin to store.
            known: builds the result of a request that already committed. None for reads, which are simply repeated.
            origin: the principal and reason to record.
            limit_ms: the request's time limit.

        Raises:
            OutcomeUnknown: ``HOLDERS_MAX`` holders exited during the request, or one was suspended.
        """
        request, since_us = new_request()
        origin = structs.replace(origin or Origin(), request=request)
        for attempt in range(HOLDERS_MAX):
            asked_before = attempt > 0 and known is not None
            try:
                with _unresolved() if asked_before else nullcontext():
                    place = self._place(limit_ms)
            except ConnectionLost:
                continue
            if isinstance(place, Database):
                found = place.storage.outcome(request) if asked_before else None
                return here(place) if found is None or known is None else known(found)
            try:
                with _unresolved() if asked_before else nullcontext():
                    found = place.outcome(request, since_us) if asked_before else None
                    if found is None or known is None:
                        return there(place, origin)
            except ConnectionLost:
                continue
            finally:
                self._return(place)
            return known(found)
        raise self._too_many()

    def _too_many(self) -> OutcomeUnknown:
        return OutcomeUnknown(
            f"{HOLDERS_MAX} processes that had {self._directory} open have ended while they were asked the same.",
            hint="This may be what ended them.",
        )

    # --- statements

    @reported
    def execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        timeout_ms: int | None = None,
        read_only: bool = False,
        options: Options | None = None,
    ) -> Result:
        given = options or options_of(query, parameters, timeout_ms, read_only)
        text = statement_text(query)

        def there(client: WireClient, origin: Origin) -> Result:
            return client.run(
                text,
                parameters,
                timeout_ms=given.timeout_ms,
                read_only=given.read_only,
                origin=None if given.read_only else origin,
                as_of=given.as_of,
            )

        return self._ask(
            lambda database: database.execute(text, parameters, options=given),
            there,
            None if given.read_only else lambda found: Result(kept_result(found, text)),
            given.origin,
            given.timeout_ms,
        )

    def begin(
        self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None, origin: Origin | None = None
    ) -> Transaction:
        for _ in range(HOLDERS_MAX):
            try:
                place = self._place(timeout_ms)
            except ConnectionLost:
                continue
            if isinstance(place, Database):
                return place.begin(isolation=isolation, timeout_ms=timeout_ms, origin=origin)
            try:
                begun = place.begin(isolation=isolation, timeout_ms=timeout_ms)
            except ConnectionLost:
                place.close()
            except BaseException:
                self._return(place)
                raise
            else:
                begun.origin = origin
                return JoinedTransaction(begun, place, timeout_ms, self._return, self._was_committed)
        raise self._too_many()

    def _was_committed(self, request: str, since_us: int) -> bool:
        with _unresolved():
            found = self._ask(
                lambda database: database.storage.outcome(request),
                lambda client, _: client.outcome(request, since_us),
            )
        if found is not None:
            check_kept_error(found)
        return found is not None

    # --- change feed

    def changes(self, after: int = 0, *, follow: bool = False) -> Iterator[CommittedChanges]:
        # Report an invalid position now rather than on first iteration.
        self._ask(lambda database: database.changes(after), lambda client, _: client.check_position(after))
        return self._changes(after, follow)

    def _changes(self, after: int, follow: bool) -> Iterator[CommittedChanges]:
        while True:
            try:
                place = self._place()
            except ConnectionLost:
                continue
            except DatabaseClosed:
                if follow:
                    return
                raise
            if isinstance(place, Database):
                yield from place.changes(after, follow=follow)
                return
            try:
                for committed in place.changes(after, wait_ms=FOLLOW_MS if follow else 0):
                    after = committed.position
                    yield committed
                if not follow:
                    return
            except ConnectionLost:  # resume with the next holder, after the last position seen
                pass
            finally:
                self._return(place)

    # --- state

    def checkpoint(self) -> None:
        self.execute("CALL db.checkpoint()")

    def _prepare_backup(self) -> tuple[str | None, Callable[[], int]]:
        def there(client: WireClient, _: Origin) -> int:
            client.execute("RETURN 1")
            return client.bookmark

        self._check_open()
        return self._absolute, partial(self._ask, lambda database: database._prepare_backup()[1](), there)

    @property
    def path(self) -> str | None:
        return self._directory

    def close(self) -> None:
        with self._lock:
            self._closed = True
            own, idle = self._own, self._idle
            self._idle = []
        for client in idle:
            client.close()
        if own is not None:
            own.close()

    def __repr__(self) -> str:
        return f"<Database {self._directory}>" if self._own is not None else f"<Database {self._directory}, joined>"

    # --- available only after a takeover

    @property
    def storage(self) -> Engine:
        """The storage engine. Raises ``DatabaseLocked`` unless this process has taken over."""
        return self._holding().storage

    @property
    def query_engine(self) -> QueryEngine:
        """The query engine. Raises ``DatabaseLocked`` unless this process has taken over."""
        return self._holding().query_engine

    def _holding(self) -> Database:
        self._check_open()
        holder = None
        if self._own is None:
            with suppress(OSError, ConnectionLost):
                if (holder := holder_of(self._absolute)) is None and isinstance(place := self._place(), HolderClient):
                    self._return(place)  # another process was quicker to take over
        if self._own is None:
            raise DatabaseLocked(
                f"This needs the database in this very process, and {holder or 'another process'} has "
                f"{self._directory} open.",
                hint="Statements and transactions work from here. For this, end the other process first.",
            )
        return self._own._holding()


class JoinedTransaction(Transaction):
    """A transaction that runs in the holder. If the holder exits, it is rolled back and can be retried."""

    def __init__(
        self,
        begun: WireTransaction,
        client: HolderClient,
        timeout_ms: int | None,
        end: Callable[[HolderClient], None],
        was_committed: Callable[[str, int], bool],
    ) -> None:
        """``end`` releases the connection. ``was_committed(request, since_us)`` resolves an unanswered commit."""
        self._begun = begun
        self._client, self._timeout_ms = client, timeout_ms
        self._end = partial(end, client)
        self._was_committed = was_committed

    @reported
    def execute(
        self, query: str, parameters: Mapping[str, Any] | None = None, *, timeout_ms: int | None = None
    ) -> Result:
        options_of(query, parameters, timeout_ms)
        self._client.expect(self._timeout_ms if timeout_ms is None else timeout_ms)
        try:
            return self._begun.execute(statement_text(query), parameters, timeout_ms=timeout_ms)
        except (ConnectionLost, TransactionLost) as error:
            raise _lost() from error

    @property
    def is_open(self) -> bool:
        return self._begun.is_open

    @property
    def origin(self) -> Origin | None:
        return self._begun.origin

    @origin.setter
    def origin(self, origin: Origin | None) -> None:
        self._begun.origin = origin

    def commit(self) -> None:
        request, since_us = new_request()
        self._begun.origin = structs.replace(self._begun.origin or Origin(), request=request)
        self._client.expect(self._timeout_ms)
        try:
            self._begun.commit()
        except TransactionLost as error:
            raise _lost() from error
        except ConnectionLost as error:
            if not self._was_committed(request, since_us):
                raise _lost() from error
        finally:
            self._end()

    def rollback(self) -> None:
        if self._begun.is_open:
            self._client.expect(self._timeout_ms)
            with suppress(ConnectionLost, OutcomeUnknown, TransactionLost):  # losing the connection rolls back too
                self._begun.rollback()
            self._end()

    def __enter__(self) -> Transaction:
        self._begun.check_open()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None:
            self.rollback()
        elif self._begun.is_open:
            self.commit()


@contextmanager
def _unresolved() -> Generator[None]:
    """Report an unanswered write as in doubt if the next holder cannot be joined, stays away, or has no leader."""
    try:
        yield
    except (DatabaseLocked, ForeignDirectory, NotLeader) as error:
        raise in_doubt(error.message) from error


def _lost() -> TransactionLost:
    return TransactionLost(
        "The process that had the transaction open is gone, and with it what the transaction did.",
        hint="Run it again; `db.transaction(work)` does that by itself.",
    )


def new_request() -> tuple[str, int]:
    """Return a unique request id and a lower bound on its commit time, in microseconds since the epoch."""
    return os.urandom(12).hex(), time.time_ns() // 1_000 - CLOCK_STEP_US
