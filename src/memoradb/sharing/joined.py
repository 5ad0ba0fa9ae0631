"""A database that another process has open, used as if it were open here; and its successor, when that process ends."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from socket import socket
from typing import TYPE_CHECKING, Any, Final, TypeVar

from msgspec import structs

from memoradb.core.clock import Clock
from memoradb.core.errors import ConnectionLost, DatabaseClosed, DatabaseLocked, OutcomeUnknown, TransactionLost
from memoradb.core.origin import Origin
from memoradb.core.rng import Random
from memoradb.database import Database, Transaction, options_of
from memoradb.memql.session import Options, QueryEngine
from memoradb.memql.syntax.text import statement_text
from memoradb.result import Result
from memoradb.server.client.wire_client import WireClient, WireTransaction
from memoradb.server.retried import CLOCK_STEP_US, kept_result
from memoradb.storage.engine import Engine
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Isolation

from .attach import attach
from .call import Unreachable, call
from .holder import holder_of

if TYPE_CHECKING:
    from memoradb.memql.changes import CommittedChanges

T = TypeVar("T")

SILENCE_SECONDS: Final = 10.0
"""After so long without a byte the holder is greeted again: a long statement goes on, a stopped process is given up."""

HOLDERS_MAX: Final = 5
"""Holders that may end under one request. It may be what ends them, and then should not end them all."""

FOLLOW_MS: Final = 1_000
"""How long one question for new changes waits: so soon a follower notices that its own database was closed."""


class JoinedDatabase(Database):
    """Has the methods of a ``Database`` and sends their work to the holder.

    Each thread that asks has a connection while it waits, and so has each open transaction. When one is lost, whoever
    needs it next looks for the new holder, or becomes it: from then on this object passes all on to a database of its
    own process. What needs the database in this very process, such as ``snapshot``, works only then.

    A request has an id that is kept with the transaction it becomes. So when its answer is lost, the next holder is
    first asked whether it was done.
    """

    def __init__(
        self, directory: str, open_here: Callable[[], Database], connection: socket, clock: Clock, random: Random
    ) -> None:
        """``open_here`` opens the directory in this process; ``connection`` speaks the wire protocol."""
        self._directory = directory
        self._absolute = str(Path(directory).absolute())
        self._open_here = open_here
        self._clock, self._random = clock, random
        self._lock = threading.Lock()
        """Held to look for the holder, and to become it."""
        self._own: Database | None = None
        self._idle = [self._client(connection)]
        self._closed = False

    # --- where the work is done

    def _place(self) -> Database | WireClient:
        """The database, where this process has it by now, else a connection to the holder: see ``_return``."""
        with self._lock:
            self._check_open()
            if self._own is not None:
                return self._own
            while self._idle:
                client = self._idle.pop()
                if not client.is_dropped:
                    return client
                client.close()
            found = attach(self._absolute, "wire", self._open_here)
            if isinstance(found, Database):
                self._own = found
                return found
        return self._client(found)

    def _return(self, client: WireClient) -> None:
        """Keep a connection for the next who needs one."""
        with self._lock:
            if not self._closed and not client.is_dropped:
                self._idle.append(client)
                return
        client.close()

    def _client(self, connection: socket) -> WireClient:
        connection.settimeout(SILENCE_SECONDS)

        def dial() -> socket:
            if connection.fileno() < 0:
                raise ConnectionLost("The connection to the holder is gone.")  # another holder may need another way
            return connection

        return WireClient(dial, watch=self._watch)

    def _watch(self) -> None:
        """An answer is long in coming: see whether the holder still lives."""
        holder = None
        with suppress(OSError):
            holder = holder_of(self._absolute)
        if holder is None:
            raise ConnectionLost(f"Nobody has {self._directory} open any more.")
        try:
            call(holder, "status").close()
        except Unreachable as error:
            if error.is_final:
                raise OutcomeUnknown(
                    f"The answer of {holder} does not come: {error.reason}. What it was asked may still happen.",
                    hint=error.hint,
                ) from None
            raise ConnectionLost(f"The holder of {self._directory} is gone.") from None

    def _ask(
        self,
        here: Callable[[Database], T],
        there: Callable[[WireClient, Origin], T],
        known: Callable[[Answered], T] | None = None,
        origin: Origin | None = None,
    ) -> T:
        """Have a request done once, whoever has the database, and however many holders end meanwhile.

        Args:
            here: does it in this process.
            there: has the holder do it, for the origin that is to be kept with it.
            known: makes the answer of what was kept of it; None where it changes nothing, and may be done again.
            origin: who asks, and why.

        Raises:
            OutcomeUnknown: too many holders ended under it.
        """
        request, since_us = new_request()
        origin = structs.replace(origin or Origin(), request=request)
        for attempt in range(HOLDERS_MAX):
            place = self._place()
            asked_before = attempt > 0 and known is not None
            if isinstance(place, Database):
                found = place.storage.answered(request, since_us) if asked_before else None
                return here(place) if found is None or known is None else known(found)
            try:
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
        )

    def begin(
        self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None, origin: Origin | None = None
    ) -> Transaction:
        for _ in range(HOLDERS_MAX):
            place = self._place()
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
                return JoinedTransaction(begun, partial(self._return, place), self._was_committed)
        raise self._too_many()

    def _was_committed(self, request: str, since_us: int) -> bool:
        found = self._ask(
            lambda database: database.storage.answered(request, since_us),
            lambda client, _: client.outcome(request, since_us),
        )
        return found is not None

    # --- following

    def changes(self, after: int = 0, *, follow: bool = False) -> Iterator[CommittedChanges]:
        # A position that there is none of is an error now, not when the first change is asked for.
        self._ask(lambda database: database.changes(after), lambda client, _: client.check_position(after))
        return self._changes(after, follow)

    def _changes(self, after: int, follow: bool) -> Iterator[CommittedChanges]:
        while True:
            try:
                place = self._place()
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
            except ConnectionLost:  # the next holder goes on after the last one
                pass
            finally:
                self._return(place)

    # --- state

    def checkpoint(self) -> None:
        self.execute("CALL db.checkpoint()")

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

    # --- what only the holder has

    @property
    def storage(self) -> Engine:
        """The engine, once this process has it."""
        return self._here().storage

    @property
    def query_engine(self) -> QueryEngine:
        """The query engine, once this process has it."""
        return self._here().query_engine

    def _here(self) -> Database:
        self._check_open()
        if self._own is None:
            holder = None
            with suppress(OSError):
                holder = holder_of(self._absolute)
            raise DatabaseLocked(
                f"This needs the database in this very process, and {holder or 'another process'} has "
                f"{self._directory} open.",
                hint="Statements and transactions work from here. For this, end the other process first.",
            )
        return self._own


class JoinedTransaction(Transaction):
    """A transaction that the holder has open. It ends with the holder, and can then be run again."""

    def __init__(
        self, begun: WireTransaction, end: Callable[[], None], was_committed: Callable[[str, int], bool]
    ) -> None:
        """``end`` is called when it is over; ``was_committed`` tells it of a request sent at a time or later."""
        self._begun = begun
        self._end = end
        self._was_committed = was_committed

    def execute(
        self, query: str, parameters: Mapping[str, Any] | None = None, *, timeout_ms: int | None = None
    ) -> Result:
        options_of(query, parameters, timeout_ms)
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
            with suppress(ConnectionLost, TransactionLost):  # then it is rolled back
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


def _lost() -> TransactionLost:
    return TransactionLost(
        "The process that had the transaction open is gone, and with it what the transaction did.",
        hint="Run it again; `db.transaction(work)` does that by itself.",
    )


def new_request() -> tuple[str, int]:
    """An id that no other request has, and from when on it may have been done: microseconds since 1970."""
    return os.urandom(12).hex(), time.time_ns() // 1_000 - CLOCK_STEP_US
