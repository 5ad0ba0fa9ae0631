"""Run statements for all protocols, with timeouts and cancellation, without blocking the event loop.

Statements normally run in worker threads. A read that proved short runs directly on the loop next time, because a
thread handoff costs more than a point read. If it overruns its budget there, it is aborted and restarted in a worker,
which is safe only for reads.
"""

from __future__ import annotations

import asyncio
import hmac
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar

from msgspec import structs

from memoradb.core.cancellation import Cancellation
from memoradb.core.errors import DeadlineExceeded, MemoraDBError
from memoradb.core.origin import Origin
from memoradb.database import Database
from memoradb.memql.result import StatementResult
from memoradb.memql.session import PLAIN_OPTIONS, Options
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Committed, Transaction

from .config import ServerConfig
from .transactions import OpenTransactions

T = TypeVar("T")

SHORT_NS: Final = 500_000
"""Reads that finish within this many nanoseconds run on the loop next time. A handoff costs about a tenth of it."""

LOOP_BUDGET_NS: Final = 5_000_000
"""Nanoseconds that a statement may block the loop, and thus all other clients, before it moves to a worker."""

SHORT_TEXT_MAX: Final = 4_096
"""Maximum length, in characters, of a statement remembered as short."""

SHORT_MAX: Final = 10_000
"""Maximum number of statements remembered as short."""

WORKERS: Final = 8

POLL_SECONDS: Final = 0.005


@dataclass(slots=True)
class Served:
    """Statement counters of one server."""

    statements: int = 0
    errors: int = 0
    on_loop: int = 0
    time_ns: int = 0
    by_protocol: dict[str, int] = field(default_factory=dict)


class SessionCore:
    """Runs the statements of all clients of one server."""

    def __init__(self, database: Database, config: ServerConfig) -> None:
        self.database = database
        self.config = config
        self.served = Served()
        self.transactions = OpenTransactions(database.storage)
        """Explicit transactions that are not tied to a connection."""
        self._in_work: set[str] = set()
        """Ids of in-flight requests that may still commit; see ``Origin.request``."""
        self._short: dict[str, None] = {}
        self._running: set[Cancellation] = set()
        self._calls = 0
        self._executor = ThreadPoolExecutor(WORKERS, thread_name_prefix="memoradb-query")

    def is_allowed(self, token: str | None) -> bool:
        """Return whether the token grants access. The comparison takes constant time."""
        if self.config.token is None:
            return True
        return token is not None and hmac.compare_digest(token.encode(), self.config.token.encode())

    def cancellation(self, timeout_ms: int | None = None) -> Cancellation:
        """Return a cancellation token for one statement, with its timeout capped by the server's limit."""
        clock = self.database.query_engine.clock
        limit = self.config.query_timeout_ms
        wanted = limit if timeout_ms is None else min(timeout_ms, limit)
        return Cancellation(clock, clock.monotonic_ns() + wanted * 1_000_000)

    @property
    def running(self) -> int:
        """The number of statements running or waiting for a worker."""
        return len(self._running)

    async def run(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        *,
        protocol: str,
        present: Callable[[StatementResult], T],
        cancellation: Cancellation | None = None,
        read_only: bool = False,
        transaction: Transaction | None = None,
        options: Options = PLAIN_OPTIONS,
    ) -> T:
        """Run a statement and return ``present(result)``. Both run in a worker unless known to be short.

        Cancelling the awaiting task cancels the statement. ``cancellation`` and ``read_only`` override ``options``.
        """
        self.served.statements += 1
        self.served.by_protocol[protocol] = self.served.by_protocol.get(protocol, 0) + 1
        cancellation = cancellation or self.cancellation()
        self._running.add(cancellation)
        try:
            if transaction is None and query in self._short and options.as_of is None:
                try:
                    return self._on_loop(query, parameters, present, cancellation)
                except DeadlineExceeded:
                    self._short.pop(query, None)
                    cancellation.check()
            result, shown = await self.call(
                lambda: self._in_worker(query, parameters, present, cancellation, read_only, transaction, options)
            )
        except MemoraDBError:
            self.served.errors += 1
            raise
        except asyncio.CancelledError:
            cancellation.cancel()
            raise
        finally:
            self._running.discard(cancellation)
        self.served.time_ns += result.summary.time_ns
        self._remember(query, result)
        return shown

    def _in_worker(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        present: Callable[[StatementResult], T],
        cancellation: Cancellation,
        read_only: bool,
        transaction: Transaction | None,
        options: Options,
    ) -> tuple[StatementResult, T]:
        options = structs.replace(options, cancellation=cancellation, read_only=read_only)
        with self._writing(options.origin):
            cancellation.check()  # the deadline may have passed in the queue
            engine = self.database.query_engine
            result = engine.execute(query, parameters, transaction=transaction, options=options)
        return result, present(result)

    def _on_loop(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        present: Callable[[StatementResult], T],
        cancellation: Cancellation,
    ) -> T:
        cancellation.check()
        engine = self.database.query_engine
        budget = Cancellation(engine.clock, engine.clock.monotonic_ns() + LOOP_BUDGET_NS)
        # Force read-only: registering a procedure may have changed the meaning of the text since it was timed.
        result = engine.execute(query, parameters, options=Options(cancellation=budget, read_only=True))
        self.served.on_loop += 1
        self.served.time_ns += result.summary.time_ns
        if result.summary.time_ns > SHORT_NS:
            self._short.pop(query, None)
        return present(result)

    def _remember(self, query: str, result: StatementResult) -> None:
        """Remember a short read. Statements with CALL are excluded, since a restart could repeat side effects."""
        summary = result.summary
        if (
            summary.query_type == "r"
            and summary.as_of is None  # a historical snapshot may have to be rebuilt first
            and summary.time_ns - summary.compile_ns <= SHORT_NS
            and len(query) <= SHORT_TEXT_MAX
            and "CALL" not in query.upper()
        ):
            if len(self._short) >= SHORT_MAX:
                self._short.clear()
            self._short[query] = None

    # --- retried writes

    @contextmanager
    def _writing(self, origin: Origin | None) -> Iterator[None]:
        """Mark a request as in flight. Used in the worker, which may commit even after the client disconnects."""
        if origin is None or origin.request is None:
            yield
            return
        self._in_work.add(origin.request)
        try:
            yield
        finally:
            self._in_work.discard(origin.request)

    async def commit(self, transaction: Transaction, origin: Origin | None) -> Committed:
        """Commit a transaction in a worker, recording ``origin`` with it."""

        def commit() -> Committed:
            if origin is not None:
                transaction.origin = origin
            with self._writing(origin):
                return transaction.commit()

        return await self.call(commit)

    async def outcome(self, request: str, since_us: int) -> Answered | None:
        """Wait until a request is no longer in flight, then look up its commit; see ``Engine.answered``."""
        while request in self._in_work:
            await asyncio.sleep(POLL_SECONDS)
        return await self.call(lambda: self.database.storage.answered(request, since_us))

    # --- workers

    async def call(self, work: Callable[[], T]) -> T:
        """Run any blocking function in a worker thread."""
        self._calls += 1
        try:
            return await asyncio.get_running_loop().run_in_executor(self._executor, work)
        finally:
            self._calls -= 1

    def cancel_all(self) -> None:
        """Stop every statement at its next batch."""
        for cancellation in self._running:
            cancellation.cancel()

    async def drain(self, seconds: float) -> None:
        """Wait up to ``seconds`` for running statements, then cancel the rest and wait for them to stop."""
        loop = asyncio.get_running_loop()
        end = loop.time() + seconds
        while (self._running or self._calls) and loop.time() < end:
            await asyncio.sleep(0.01)
        self.cancel_all()
        while self._running:
            await asyncio.sleep(0.01)

    def close(self) -> None:
        """Shut down the worker pool."""
        self._executor.shutdown(wait=True, cancel_futures=True)
