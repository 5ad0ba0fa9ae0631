"""The client session: the only way from a protocol handler to the database.

A session applies the client's identity, access mode and time limit to everything it runs, and counts and logs it.

Statements normally run in worker threads. A read that proved short runs directly on the loop next time, because a
thread handoff costs more than a point read. If it overruns its budget there, it is aborted and restarted in a worker,
which is safe only for reads.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Hashable, Mapping
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, Self, TypeVar, cast

from msgspec import structs

from memoradb.core.caller import Caller
from memoradb.core.cancellation import CURRENT, Cancellation
from memoradb.core.errors import AuthenticationError, DatabaseClosed, DeadlineExceeded, MemQLError
from memoradb.core.origin import WINDOW_TOOL, Origin
from memoradb.core.retry import ATTEMPTS, run_retried
from memoradb.core.values import Value
from memoradb.memory.attribute import HasMemory
from memoradb.memory.question_log import Asked
from memoradb.memql.options import CommitMode, Options
from memoradb.memql.result import StatementResult
from memoradb.result import Result
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Committed, Isolation, Transaction
from memoradb.storage.view import GraphView

from .changes import Page, page, wait_for_changes
from .endpoint import POLL_SECONDS, Endpoint
from .metrics import Metrics, collect
from .options import DEFAULT_OPTIONS, RequestOptions, max_age_ms, unknown_bookmark
from .retried import kept_answer
from .scheduler import DECODING_NS, LONG_NS, Task
from .tokens import UNNAMED
from .transactions import Owner

T = TypeVar("T")

LOOP_BUDGET_NS: Final = 2_000_000
"""Nanoseconds that a statement may block the loop, and thus all other clients, before it moves to a worker."""

NAME_MAX: Final = 256
"""Characters kept of the name that a client gives itself."""

WINDOW: Final = "window"
"""The protocol of the window, and its principal unless the person has a named token."""


def bearer(header: str) -> str | None:
    """Extract the token from an ``Authorization`` header that was decoded as Latin-1.

    Most clients send UTF-8, but Python's ``http.client`` sends Latin-1.

    >>> bearer("Bearer pä".encode().decode("latin-1")), bearer("bearer pä"), bearer("Basic x")
    ('pä', 'pä', None)
    """
    if header[:7].lower() != "bearer ":
        return None
    try:
        return header[7:].encode("latin-1").decode()
    except UnicodeError:
        return header[7:]


class Session:
    """An authenticated client, for the duration of a connection or of one request. Use it on the endpoint's loop."""

    is_member = False
    terms = DEFAULT_OPTIONS
    """The terms of the current request."""
    _commits: CommitMode = "wait"

    def __new__(cls, endpoint: Endpoint, *_: Any, **__: Any) -> Self:
        """Create a ``MemberSession`` on a member of a cluster, so that no protocol can bypass it."""
        return object.__new__(endpoint.session_class or cls)

    def __init__(
        self,
        endpoint: Endpoint,
        protocol: str,
        *,
        secret: str | None = None,
        name: str = "",
        address: str = "",
        is_connection: bool = False,
        import_directory: str = "",
        is_forwarded: bool = False,
    ) -> None:
        """Authenticate a client.

        Args:
            endpoint: where the client came in.
            protocol: the label for counters and logs.
            secret: the token that the client presents.
            name: what the client calls itself. It is the principal only if no token is required.
            address: the client's host or process.
            is_connection: whether transactions end with this session, instead of belonging to the token.
            import_directory: a local process's directory for LOAD CSV. Clients of a server get the server's.
            is_forwarded: whether another member has authenticated the client, and sets its time limits.

        Raises:
            AuthenticationError: a token is required, and this one is not valid.
        """
        self._endpoint, self._core = endpoint, endpoint.core
        self._engine = self._core.database.query_engine
        if protocol != WINDOW:
            self._core.scheduler.note_activity()
        token = self._token = endpoint.tokens.find(secret)
        self._is_forwarded = is_forwarded
        if token is None and not is_forwarded and endpoint.tokens.required:
            raise _unauthenticated()
        self.protocol = protocol
        self.principal = token.name if token else name[:NAME_MAX].encode("utf-8", "replace").decode() or protocol
        if protocol == WINDOW and self.principal == UNNAMED:
            self.principal = WINDOW
        self.read_only = token is not None and token.read_only
        self.is_closed = False
        self.is_background = False
        """Whether its tasks give way to all others. Only for reads."""
        self.decoding_ns = 0
        """The time that the latest request took to decode. It counts towards the limits of the next task."""
        self._was_decoding_long = False
        self._address = address
        self._is_remote = is_forwarded or not endpoint.is_local
        self._imports = import_directory if endpoint.is_local else endpoint.config.import_directory or ""
        self._origin = Origin(self.principal, WINDOW_TOOL if protocol == WINDOW else None)
        self._owner = Owner(endpoint, token, object() if is_connection else None)
        self._tasks: set[Task] = set()
        # A joined ``Database`` behaves like an embedded one, which has no time limit.
        self._limit_ms = (
            None if is_forwarded or (endpoint.is_local and is_connection) else endpoint.config.query_timeout_ms
        )

    def close(self) -> None:
        """Cancel the session's requests, and roll back the transactions of its connection."""
        self.is_closed = True
        for task in self._tasks:
            task.cancel()
        if self._owner.connection is not None:
            self._core.transactions.roll_back(self._owner)

    # --- identity and limits

    def expect(self, terms: RequestOptions | None) -> None:
        """Set the terms of the next request, or raise ``ArgumentError``. A single node satisfies every read level."""
        self.terms = terms or DEFAULT_OPTIONS
        if terms is not None and max_age_ms(terms.read) is None:
            if terms.bookmark < 0 or (not self.is_member and terms.bookmark > self._core.bookmark):
                raise unknown_bookmark(terms.bookmark)

    def _admit(self, continues: bool = False) -> None:
        """Raise unless the client may start a request now. One that ``continues`` earlier work may while draining."""
        endpoint, token = self._endpoint, self._token
        if not self.is_background:
            self._core.scheduler.note_activity()
        if not (endpoint.tokens.is_valid(token) if token else self._is_forwarded or not endpoint.tokens.required):
            self._core.transactions.roll_back(self._owner)
            raise _unauthenticated()
        if endpoint.is_stopped if continues else endpoint.is_draining:
            raise DatabaseClosed("The server is stopping.", hint="The request had no effect. Send it again later.")

    def _signed(self, claimed: Origin | None, transaction: Transaction | None) -> Origin:
        """Return the origin to record. Only a client without a token may choose its principal."""
        origin = (transaction and transaction.origin) or self._origin
        if claimed is None:
            return origin
        if claimed.principal is claimed.tool is claimed.reason is None:
            return structs.replace(origin, request=claimed.request or origin.request)
        principal = None if self._token else claimed.principal
        return origin.updated(structs.replace(claimed, principal=principal, answer=None))

    def _caller(self, origin: Origin | None) -> Caller:
        return Caller(is_local=not self._is_remote, is_model=origin is not None and origin.tool == "mcp")

    def check_writable(self) -> None:
        """Raise ``MemQLError`` if the client's token is read-only."""
        if self.read_only:
            message = f"The token `{self.principal}` may only read."
            raise MemQLError(message, code="Neo.ClientError.Statement.AccessMode", gqlstatus="25G02")

    def task(self, timeout_ms: int | None = None, is_capped: bool = True) -> Task:
        """Return the cancellation token for one request. If ``is_capped``, the server's time limit applies too."""
        clock = self._engine.clock
        task = Task(self._core.scheduler, (self.principal, self._address), clock)
        task.is_background = self.is_background
        task.arrived_ns -= self.decoding_ns
        if self.decoding_ns and self._was_decoding_long:
            task.used_ns = LONG_NS
        self.decoding_ns = 0
        for limit in (timeout_ms, self._limit_ms if is_capped else None):
            if limit is not None:
                task.limit(limit)
        return task

    # --- statements

    async def run(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        present: Callable[[StatementResult], T],
        *,
        task: Task | None = None,
        read_only: bool = False,
        transaction: Hashable = None,
        origin: Origin | None = None,
        as_of: Value = None,
    ) -> T:
        """Run a statement and return ``present(result)``. Both run in a worker unless known to be short.

        ``transaction`` is a name given to ``begin``. If ``origin`` has a request id, a write's result is stored for
        ``outcome``. Cancelling the caller cancels the statement.
        """
        self._admit(transaction is not None)
        task = task or self.task()
        started, rows, on_loop = self._engine.clock.monotonic_ns(), None, False

        def execute(options: Options, inside: Transaction | None = None) -> T:
            nonlocal rows
            result = self._engine.execute(query, parameters, transaction=inside, options=options)
            rows, summary = result.row_count, result.summary
            # A failure would tell the client that the write had no effect.
            task.is_shielded = summary.query_type != "r" or summary.transaction is not None
            self._core.classify(query, summary)
            return present(result)

        try:
            shown: list[T] = []
            if transaction is None and as_of is None and query in self._core.short:
                task.check_stopped()
                on_loop = bool(shown := self._on_loop(execute, started))
            if not on_loop:
                held = nullcontext() if transaction is None else self._core.transactions.use(self._owner, transaction)
                with held as inside:
                    task.request = origin.request if origin else None
                    options = Options(
                        cancellation=task,
                        read_only=read_only or self.read_only,
                        as_of=as_of,
                        origin=self._signed(origin, inside),
                        answer=None if task.request is None else kept_answer,
                        import_directory=self._imports,
                        commit=self._commits,
                        caller=self._caller(origin),
                    )
                    if inside is None:
                        self._core.short.discard(query)
                    shown = [await self._in_worker(task, partial(execute, options, inside))]
        except BaseException as error:
            self._record(query, started, error=error)
            raise
        self._record(query, started, rows, on_loop)
        return shown[0]

    def _on_loop(self, execute: Callable[[Options], T], started_ns: int) -> list[T]:
        """Return the result in a list, which is empty if the statement overran its budget."""
        budget = Cancellation(self._engine.clock, started_ns + LOOP_BUDGET_NS)
        previous = CURRENT.set(budget)
        try:
            # Force read-only: registering a procedure may have changed the meaning of the text since it was timed.
            return [execute(Options(cancellation=budget, read_only=True, origin=self._origin, import_directory=""))]
        except DeadlineExceeded:
            return []
        finally:
            CURRENT.reset(previous)

    def _record(
        self,
        query: str,
        started_ns: int,
        rows: int | None = None,
        on_loop: bool = False,
        error: BaseException | None = None,
    ) -> None:
        """Count and log a finished statement. Those of local processes go to a server's log, if there is one."""
        duration_ns = self._engine.clock.monotonic_ns() - started_ns
        self._core.served.count(self.protocol, self.principal, duration_ns, error is not None, on_loop)
        for log in self._core.logs[:1] if self._endpoint.is_local else (self._endpoint.log,):
            log.record(
                query,
                principal=self.principal,
                protocol=self.protocol,
                duration_ns=duration_ns,
                client=self._address,
                rows=rows,
                error=error,
            )

    def record_question(self, operation: str, inputs: Mapping[str, Any], reply: str) -> None:
        """Record an assistant's read that is not a memory operation; those record themselves."""
        asked = Asked(self._engine.clock.now_ns() // 1_000, self.principal, operation, inputs, reply=reply)
        self._core.database.question_log.add(asked)

    async def perform(self, work: Callable[[Access], T], given: object = None) -> T:
        """Run a function that issues several statements in a worker. One time limit covers them all.

        A cluster compares ``given``, the request's data, when an idempotency key comes again.
        """
        self._admit()
        task = self.task()
        return await self._in_worker(task, partial(work, Access(self, task)))

    async def call(self, work: Callable[[], T]) -> T:
        """Run a function that needs no database, such as encoding, within the client's share of the workers."""
        return await self._in_worker(self.task(), work)

    async def decode(self, work: Callable[[], T]) -> T:
        """Decode a request like ``call``. The time counts towards the next ``task``, which must follow at once."""
        task = self.task()
        task.used_ns = LONG_NS - DECODING_NS
        found = await self._in_worker(task, work)
        self._was_decoding_long = task.is_long
        self.decoding_ns = self._engine.clock.monotonic_ns() - task.arrived_ns
        return found

    async def _in_worker(self, task: Task, work: Callable[[], T]) -> T:
        if self.is_closed or self._endpoint.is_stopped:
            task.cancel()
        self._tasks.add(task)
        try:
            return await self._endpoint.workers.run(task, work)
        finally:
            self._tasks.discard(task)

    async def _to_the_end(self, work: Callable[[], T], request: str | None = None) -> T:
        """Run a function in a worker, regardless of the time limit and of a disconnect."""
        task = self.task()
        task.is_shielded, task.request = True, request
        return await self._in_worker(task, work)

    # --- transactions

    async def begin(
        self, name: Hashable, isolation: str = "serializable", timeout_ms: int | None = None, idle_ms: int | None = None
    ) -> None:
        """Begin a transaction under ``name``. Raises like ``OpenTransactions.begin``."""
        self._admit()
        self._core.transactions.begin(self._owner, name, partial(self._begin, isolation, timeout_ms), idle_ms)

    def _begin(self, isolation: str = "serializable", timeout_ms: int | None = None) -> Transaction:
        return cast(Transaction, self._engine.begin(cast(Isolation, isolation), timeout_ms, self._origin))

    async def commit(self, name: Hashable, origin: Origin | None = None) -> Committed:
        """Commit a transaction, recording ``origin`` with it. The transaction ends even if this fails."""
        self._admit(continues=True)
        transaction = self._core.transactions.end(self._owner, name)
        transaction.origin = self._signed(origin, transaction)
        return await self._to_the_end(transaction.commit, origin.request if origin else None)

    def rollback(self, name: Hashable) -> None:
        """Roll back a transaction."""
        self._core.transactions.end(self._owner, name).rollback()

    # --- the log

    async def outcome(self, request: str, since_us: int) -> Answered | None:
        """Wait until a request is no longer in flight, then look up its commit; see ``Engine.outcome``."""
        self._admit(continues=True)
        while self._core.is_in_flight(request):
            await asyncio.sleep(POLL_SECONDS)
        return await self.call(lambda: self._engine.storage.outcome(request))

    async def changes(self, after: int, limit: int, wait_ms: int, present: Callable[[Page], T]) -> T:
        """Wait up to ``wait_ms`` for a commit after a log position, and return ``present`` of the page there."""
        self._admit()
        storage = self._engine.storage
        await wait_for_changes(storage, after, wait_ms, lambda: self.is_closed or self._endpoint.is_draining)
        self._admit(continues=True)
        return await self.call(lambda: present(page(storage, after, limit)))

    def snapshot(self) -> GraphView:
        """Return a read-only view of the latest committed state."""
        return self._engine.storage.snapshot()

    def latest(self) -> tuple[int, int]:
        """Return the log position and the time of the latest question, which change when there is more to read."""
        self._admit()
        return self._engine.storage.position, self._core.database.question_log.latest_us

    # --- administration

    async def metrics(self) -> Metrics:
        """Return the server's metrics."""
        self._admit(continues=True)
        return collect(self._endpoint, await self.call(lambda: self._engine.storage.history.horizon))

    async def checkpoint(self) -> tuple[int, bool]:
        """Write a checkpoint. Return the log position, and whether the database is on disk."""
        self._admit()
        self.check_writable()
        storage = self._engine.storage
        await self._to_the_end(self._core.database.checkpoint)
        return storage.position, storage.path is not None


@dataclass(frozen=True)
class Access(HasMemory):
    """A session's blocking interface, for the function that ``Session.perform`` runs."""

    session: Session
    _task: Task
    _transaction: Transaction | None = None

    def execute(self, query: str, parameters: Mapping[str, Any] | None = None) -> Result:
        """Run one statement."""
        session, engine = self.session, self.session._engine
        options = Options(
            cancellation=self._task,
            read_only=session.read_only,
            origin=session._origin,
            import_directory="",
            caller=session._caller(None),
        )
        started = engine.clock.monotonic_ns()
        try:
            result = engine.execute(query, parameters, transaction=self._transaction, options=options)
        except BaseException as error:
            session._record(query, started, error=error)
            raise
        session._record(query, started, result.row_count)
        return Result(result)

    def transaction(self, work: Callable[[Access], None]) -> None:
        """Run ``work`` in a transaction and commit, retrying on conflicts. The request cannot be stopped afterwards."""

        def attempt(transaction: Transaction) -> None:
            work(replace(self, _transaction=transaction))
            transaction.commit()

        engine = self.session._engine
        run_retried(self.session._begin, attempt, ATTEMPTS, engine.clock, engine.random)
        self._task.is_shielded = True

    def snapshot(self) -> GraphView:
        """Return a read-only view of the latest committed state."""
        return self.session.snapshot()


def _unauthenticated() -> AuthenticationError:
    hint = "Send it as `Authorization: Bearer ...`, or use memoradb.connect(url, token=...)."
    return AuthenticationError("A valid token is needed.", hint=hint)
