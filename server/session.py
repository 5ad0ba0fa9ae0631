"""The client session: the only way from a protocol handler to the database.

A session authenticates its ``Caller``, admits each ``Request``, gives it a time limit, passes it to the endpoint's
``Route``, and counts and logs it. ``try_run`` does all that for a short statement inside the socket's callback.

On a server with several databases, a session begins at the endpoint of ``system``, where it can only administer. The
protocol calls ``enter`` before each request and ``leave`` after it, so an idle connection keeps no database open.

In a fleet, ``enter`` only chooses the route to the database's owner, where a second session serves the same caller.
What needs more of the database than statements is a function marked ``at_owner``.
"""

from __future__ import annotations

import asyncio
import copy
from collections.abc import Awaitable, Callable, Hashable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from msgspec import structs

from memoradb.core.caller import Action, Caller, authorize, refusal
from memoradb.core.errors import (
    AuthenticationError,
    Cancelled,
    ConfigurationError,
    DatabaseClosed,
    DatabaseNotFound,
    MemoraDBError,
)
from memoradb.core.origin import MODEL_TOOL, WINDOW_TOOL, Origin
from memoradb.core.spaces import Spaces, narrowed
from memoradb.database import Database
from memoradb.memory.activity.question_log import Asked
from memoradb.memory.attribute import HasMemory
from memoradb.memql.administration.catalogue import ALL_RIGHTS, Rights
from memoradb.memql.administration.statements import blanked, inside_use, on_one_database, table, with_tail
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import Command, parse_administration
from memoradb.result import Result
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Committed
from memoradb.storage.view import GraphView, IndexDefinition

from .administration import administer
from .authority import FORBIDDEN, Secret
from .changes import Page, page, wait_for_changes
from .databases import SYSTEM
from .endpoint import POLL_SECONDS, Endpoint
from .metrics import Metrics, collect
from .options import DEFAULT_OPTIONS, RequestOptions, ServerStatus, check_options, restricted
from .recalling import names_databases, recall_in_each
from .request import NOT_NOW, NotNow, OwnerRoute, Request
from .scheduler import DECODING_NS, LONG_NS, Task
from .syncing import Pending
from .tokens import UNNAMED
from .transactions import Owner

if TYPE_CHECKING:
    from memoradb.memory.sync.state import State

    from .quotas import Claim

T = TypeVar("T")

NAME_MAX: Final = 256
"""Characters kept of the name that a client gives itself."""

WINDOW: Final = "window"
"""The protocol of the window, and its principal unless the person has a named token."""

OwnerFunction = Callable[..., Awaitable[list[Any]]]
"""Takes a session and MemQL values, and returns such values."""

AT_OWNER: Final[dict[str, OwnerFunction]] = {}


def at_owner(function: OwnerFunction) -> OwnerFunction:
    """Let ``Session.ask_owner`` run a function. Its name is part of the protocol between a fleet's servers."""
    AT_OWNER[function.__name__] = function
    return function


class Session:
    """An authenticated client, for the duration of a connection or of one request. Use it on the endpoint's loop."""

    def __init__(
        self,
        endpoint: Endpoint,
        protocol: str,
        *,
        secret: Secret = None,
        name: str = "",
        address: str = "",
        is_connection: bool = False,
        is_model: bool = False,
        import_directory: str = "",
        options: RequestOptions | None = None,
        forwarded: Caller | None = None,
        needs_access: bool = True,
        database: str = "",
        import_hosts: str = "",
        accepts_stale: bool = False,
    ) -> None:
        """Authenticate a client.

        Args:
            endpoint: where the client came in.
            protocol: the label for counters and logs.
            secret: the token that the client presents, or the result of ``Authority.login``.
            name: what the client calls itself. It is the principal only if no token is required.
            address: the client's host or process.
            is_connection: whether transactions end with this session, instead of belonging to the token.
            is_model: whether a language model makes the requests.
            import_directory: a local process's directory for LOAD CSV. Clients of a server get the server's.
            options: the headers of an HTTP request, which hold for all that its session does.
            forwarded: a caller that another server has authenticated. For a connection, that sets the time limits.
            needs_access: whether to refuse at once a client that may not use the database. If not, each request does.
            database: the database that the client names. The default is its home, if it has one.
            import_hosts: the hosts that go with ``import_directory``.
            accepts_stale: whether the last known users and tokens will do while the store is away. Only for metrics.

        Raises:
            AuthenticationError: a credential is required, and this one is not valid or has no access.
            ArgumentError: the options are invalid.
            DatabaseNotFound: it names a database, and the server has only one.
        """
        self._bind(endpoint)
        if protocol != WINDOW:
            self._core.scheduler.note_activity()
        self.secret, self._connection = secret, object() if is_connection else None
        self._accepts_stale = accepts_stale
        identity = self.identity = None if forwarded else endpoint.authority.identify(secret, accepts_stale)
        name = identity.name if identity else name[:NAME_MAX].encode("utf-8", "replace").decode() or protocol
        tool = WINDOW_TOOL if protocol == WINDOW else MODEL_TOOL if is_model else None
        self._unlimited = forwarded or Caller(
            Origin(WINDOW if protocol == WINDOW and name == UNNAMED else name, tool),
            protocol,
            address,
            identity.key if identity else None,
            is_local=endpoint.is_local,
            is_model=is_model,
            import_directory=import_directory if endpoint.is_local else endpoint.config.import_directory or "",
            user=name if identity and identity.user else None,
            import_hosts=import_hosts if endpoint.is_local else endpoint.config.import_hosts or "",
            has_window_key=protocol == WINDOW and isinstance(secret, str) and endpoint.is_window_key(secret),
        )
        if database and endpoint.databases is None:
            hint = "Name none, or start the server with --databases."
            raise DatabaseNotFound(f"This server has one database, and no `{database[:100]}`.", hint=hint)
        self.database_name = database or (endpoint.databases and identity and identity.home) or endpoint.name
        self._opens_system = bool(forwarded and database)
        self.absence: MemoraDBError | None = None
        """Why ``enter`` could not open the database."""
        self._limit_to(endpoint.authority.rights(identity, self.database_name))
        if needs_access:
            self._check_access()
        self.options = check_options(options) if options else DEFAULT_OPTIONS
        self.is_closed = False
        self.is_background = False
        """Whether its tasks give way to all others. Only for reads."""
        self.decoding_ns = 0
        """The time that the latest request took to decode. It counts towards the limits of the next task."""
        self._was_decoding_long = False
        self._tasks: set[Task] = set()
        # A joined ``Database`` behaves like an embedded one, which has no time limit.
        is_unlimited = is_connection and (forwarded or endpoint.is_local)
        self._limit_ms = None if is_unlimited else endpoint.config.query_timeout_ms

    def close(self) -> None:
        """Cancel the session's requests, and roll back the transactions of its connection."""
        self.is_closed = True
        for task in self._tasks:
            task.cancel()
        if self._owner.connection is not None:
            self._core.transactions.roll_back(self._owner)

    # --- several databases

    def _bind(self, endpoint: Endpoint) -> None:
        self._endpoint, self._core, self._route = endpoint, endpoint.core, endpoint.route
        self._engine = self._core.engine
        self._place: _Place = _HERE

    async def enter(self) -> None:
        """Open the session's database if it has access. A failure is raised only by requests that need the database."""
        if (databases := self._endpoint.databases) is None:
            return
        if not self.caller.is_forwarded:
            self._authenticate()
        endpoint, route, self.absence = self._endpoint.system, None, None
        if (self.database_name != SYSTEM or self._opens_system) and self._rights.refusal is None:
            try:
                if endpoint.route_to is None or self.caller.is_forwarded:
                    endpoint = await databases.acquire(self.database_name, self)
                else:
                    route = endpoint.route_to(self.database_name, True)
            except MemoraDBError as error:
                self.absence = error.with_traceback(None)
        self._bind(endpoint)
        if route is not None:
            self._route, self._place = route, _ELSEWHERE
        if self.is_closed:
            self.leave()

    def try_enter(self) -> bool:
        """Like ``enter``, for a database that is already open in this process. Return whether it is."""
        if (databases := self._endpoint.databases) is None:
            return True
        if self.server.route_to is not None or self.database_name == SYSTEM or self._rights.refusal is not None:
            return False
        if (endpoint := databases.try_acquire(self.database_name, self)) is not None:
            self._bind(endpoint)
            self.absence = None
        return endpoint is not None

    def leave(self) -> None:
        """Let the database close once its requests and transactions have ended. Further calls do nothing."""
        if (databases := self._endpoint.databases) is not None:
            databases.release(self.database_name, self)
            if self._connection is not None and not self.has_transaction:
                self._bind(self._endpoint.system)  # or the connection would keep a closed database in memory

    @property
    def has_database(self) -> bool:
        """Whether there is a graph that it can ask for."""
        return self._place.has_database(self)

    @property
    def has_engine(self) -> bool:
        """Whether this process can read the database itself. In a fleet, only the owner can."""
        return self._place.has_engine

    @property
    def server(self) -> Endpoint:
        """The endpoint at which the client came in."""
        return self._endpoint.system

    async def ask_owner(
        self,
        function: OwnerFunction,
        *arguments: Any,
        options: RequestOptions | None = None,
        writes: bool = False,
        about: str | None = None,
    ) -> list[Any]:
        """Run a function where the database is open, with a session of this caller. It may run more than once.

        With ``about``, it runs at the owner of that database instead, which does not open it.
        """
        if (route_to := self._endpoint.route_to) is None or self.caller.is_forwarded:
            return await function(self, *arguments)
        self._admit(needs_access=about is None)
        route = cast(OwnerRoute, self._route) if about is None else route_to(about, False)
        options, task = check_options(options or self.options), self.task(is_capped=False)
        work = route.call(self._within(options), function.__name__, arguments, options, task, writes)
        return await self._awaited(task, work)

    @property
    def database(self) -> Database:
        """The database itself, which checks none of the caller's rights."""
        return self._core.database

    def status(self) -> ServerStatus:
        """Return what an answer says about the server and the session's database."""
        return self._route.status() if self._place.has_database(self) or self._endpoint.route_to else ServerStatus(0)

    def _check_database(self) -> None:
        self._check_access()
        if not self._place.has_database(self):
            hint = "Name one: with /db/NAME in the address, connect(database=...), or USE NAME before the statement."
            raise self.absence or ConfigurationError("This server has several databases.", hint=hint)

    async def _use(self, command: Command, request: Request, present: Callable[[StatementResult], T], task: Task) -> T:
        """Run the rest of a ``USE`` statement, with the rights that the caller has in that database."""
        name, rest = command.fields["name"], command.fields["rest"]
        request = structs.replace(request, text=blanked(request.text, rest))
        if name == self.database_name:
            return await self._dispatch(request, present, task, may_use=False)
        if self.caller.is_model or request.transaction is not None:
            raise ConfigurationError(f"A {'model' if self.caller.is_model else 'transaction'} stays in its database.")
        if self.caller.is_forwarded:  # only its rights in this database are known here
            raise ConfigurationError("This request stays in its database.")
        if self._endpoint.route_to is not None:  # the client's positions are in the log of its own database
            options = self.options_of(request)
            after = None if options.after is None else 0
            request = structs.replace(request, options=structs.replace(options, bookmark=0, after=after))
        other = copy.copy(self)
        other.database_name = name
        other._bind(self._endpoint.system)
        other._limit_to(self._endpoint.authority.rights(self.identity, name))
        try:
            await other.enter()
            return await other._dispatch(request, present, task, may_use=False)
        finally:
            other.leave()

    # --- rights and limits

    def authorize(self, action: Action, request: Request) -> None:
        """Raise unless the caller is allowed an action in a request."""
        authorize(self._within(request.options), action, request.read_only)

    def may(self, action: Action) -> bool:
        """Return whether the caller is allowed an action."""
        return refusal(self._within(self.options), action) is None

    @property
    def spaces(self) -> Spaces | None:
        """The spaces that the session is restricted to, by its rights and its options."""
        return self._within(self.options).spaces

    def options_of(self, request: Request) -> RequestOptions:
        """Return a request's own options, or else the session's."""
        return self.options if request.options is DEFAULT_OPTIONS else request.options

    def hide_withheld(self) -> None:
        """Hide from now on the memories that no model may see."""
        spaces = structs.replace(self.options.spaces or self.caller.spaces or Spaces(), hides_withheld=True)
        self.options = restricted(self.options, spaces) or self.options

    def _within(self, options: RequestOptions) -> Caller:
        """Return the caller, narrowed to the spaces that it has asked for."""
        if (asked := options.spaces or self.options.spaces) is None:
            return self.caller
        return structs.replace(self.caller, spaces=narrowed(self.caller.spaces or Spaces(), asked))

    def _limit_to(self, rights: Rights) -> None:
        """Set the caller's rights. They are part of the owner, so a transaction never outlives those it began with."""
        self._rights = rights
        self.caller = self._unlimited if rights is ALL_RIGHTS else rights.on(self._unlimited)
        self._principal = self.caller.name
        self._client = self._principal, self.caller.address, self.database_name
        token = self.identity and (self.identity.key, self.identity.token, rights)
        self._owner = Owner(self._endpoint.system, (token, self.database_name), self._connection)

    def _check_access(self) -> None:
        if self._rights.refusal is not None:
            raise AuthenticationError(self._rights.refusal, code=FORBIDDEN)

    def _authenticate(self) -> None:
        """Check the secret and its rights again. If either has changed, roll back the caller's transactions."""
        authority = self._endpoint.authority
        try:
            self.identity = authority.identify(self.secret if self.identity else None, self._accepts_stale)
        except AuthenticationError:
            self._core.transactions.roll_back(self._owner)
            raise
        rights = authority.rights(self.identity, self.database_name)
        if rights is not self._rights and rights != self._rights:
            self._core.transactions.roll_back(self._owner)
            self._limit_to(rights)

    def _admit(self, continues: bool = False, needs_access: bool = True) -> None:
        """Raise unless the client may start a request now. One that ``continues`` earlier work may while draining."""
        endpoint = self._endpoint
        if not self.is_background:
            self._core.scheduler.note_activity()
        if not self.caller.is_forwarded:
            self._authenticate()
        if needs_access:
            if self._rights.refusal is not None or endpoint.name == SYSTEM:
                self._check_database()
            if endpoint.is_dropped:
                raise _dropped(endpoint.name)
        else:
            endpoint = endpoint.system
        if endpoint.is_stopped if continues else endpoint.is_draining:
            raise DatabaseClosed("The server is stopping.", hint="The request had no effect. Send it again later.")

    def _admitted(self, request: Request, continues: bool) -> Request:
        """Admit a request, and return it with the session's options, transactions and access mode."""
        self._admit(continues)
        if request.options is not DEFAULT_OPTIONS:
            check_options(request.options)
        elif self.options is not DEFAULT_OPTIONS:
            request = structs.replace(request, options=self.options)
        if request.transaction is not None:
            request = structs.replace(request, owner=self._owner)
        return structs.replace(request, read_only=True) if self.caller.is_read_only else request

    def _claim(self) -> Claim | None:
        """Return a request's use of the quotas, if there are any. In a fleet, it counts at the database's owner."""
        quotas = self._endpoint.quotas
        if quotas is None or not self._place.has_engine or not quotas.exist:
            return None
        return quotas.claim(self._endpoint.name, self.caller.user)

    def _within_quota(self, start: Callable[[], Awaitable[T]]) -> Awaitable[T]:
        """Start a request that counts towards the quotas."""
        quotas, claim = self._endpoint.quotas, self._claim()
        return start() if quotas is None or claim is None else quotas.run(claim, start)

    def task(self, timeout_ms: int | None = None, is_capped: bool = True) -> Task:
        """Return the cancellation token for one request. If ``is_capped``, the server's time limit applies too."""
        task = Task(self._core.scheduler, self._client, self._engine.clock)
        if self.is_background:
            task.is_background = True
        if self.decoding_ns:
            task.arrived_ns -= self.decoding_ns
            task.used_ns, self.decoding_ns = LONG_NS if self._was_decoding_long else 0, 0
        if timeout_ms is not None:
            task.limit(timeout_ms)
        if is_capped and self._limit_ms is not None:
            task.limit(self._limit_ms)
        return task

    async def _awaited(self, task: Task, work: Awaitable[T], endpoint: Endpoint | None = None) -> T:
        """Await work that closing the session cancels, and that the endpoint waits for when it stops."""
        endpoint = endpoint or self._endpoint
        if self.is_closed or endpoint.is_stopped:
            task.cancel()
        self._tasks.add(task)
        endpoint.workers.awaited.add(task)
        try:
            return await work
        except Cancelled:
            if endpoint.is_dropped:
                raise _dropped(endpoint.name) from None
            if endpoint.is_stopped and self.caller.is_forwarded and self.server.route_to:  # the next owner will run it
                raise DatabaseClosed(f"The database `{endpoint.name}` is moving to another server.") from None
            raise
        finally:
            self._tasks.discard(task)
            endpoint.workers.awaited.discard(task)

    # --- statements

    def try_answer(
        self,
        request: Request,
        present: Callable[[StatementResult], T],
        task: Task,
        reply: Callable[[T | Exception], None],
    ) -> bool:
        """Run a short statement at once, and call ``reply`` with its outcome. After False, nothing has happened."""
        try:
            outcome = self.try_run(request, present, task)
        except Exception as error:
            outcome = error
        if outcome is NOT_NOW:
            return False
        if isinstance(outcome, Pending):
            outcome.then(reply)
        else:
            reply(outcome)
        return True

    def try_run(self, request: Request, present: Callable[[StatementResult], T], task: Task) -> T | Pending[T] | NotNow:
        """Run a short statement at once, and return ``present(result)``; for a write, once that is durable.

        After ``NOT_NOW`` nothing has happened, and the caller passes the same ``task`` to ``run``.
        """
        usage, is_inside = self._core.usage(request, task), request.transaction is not None
        if usage is None or self.is_closed or (usage.writes and not (is_inside or self._route.commits_alone)):
            return NOT_NOW
        request = self._admitted(request, is_inside)
        if (claim := self._claim()) is not None and claim.try_begin() is not None:
            return NOT_NOW  # a refusal is delayed
        if request.stream is not None:
            present = request.stream.attach(self._endpoint, self._engine.storage, present)
        started_ns = self._engine.clock.monotonic_ns()
        try:
            outcome = self._route.try_run(self._within(request.options), request, task, usage, present)
        except BaseException as error:
            self._finish(request.text, started_ns, task, claim, error)
            raise
        if isinstance(outcome, Pending):
            outcome.then(partial(self._finish, request.text, started_ns, task, claim))
        elif outcome is not NOT_NOW:
            self._finish(request.text, started_ns, task, claim, outcome)
        elif claim is not None:
            claim.withdraw()
        return outcome

    def _finish(self, text: str, started_ns: int, task: Task, claim: Claim | None, outcome: object) -> None:
        if claim is not None:
            claim.end()
        if isinstance(outcome, BaseException):
            self._record(text, started_ns, error=outcome)
        else:
            self._record(text, started_ns, task.rows, task.was_on_loop)

    async def run(self, request: Request, present: Callable[[StatementResult], T], task: Task | None = None) -> T:
        """Run a statement and return ``present(result)``. Cancelling the caller cancels the statement.

        A ``task`` that was made when the request arrived takes the place of its ``timeout_ms``.
        """
        return await self._dispatch(request, present, task or self.task(request.timeout_ms), may_use=True)

    async def _dispatch(
        self, request: Request, present: Callable[[StatementResult], T], task: Task, may_use: bool
    ) -> T:
        if (outcome := self.try_run(request, present, task)) is not NOT_NOW:
            return cast("T", await outcome) if isinstance(outcome, Pending) else outcome
        if command := parse_administration(request.text, request.parameters):
            self._admit(needs_access=False)
            if command.kind == "use" and self._endpoint.databases is not None:
                if not (may_use and command.fields["rest"]):
                    raise ConfigurationError("USE needs one statement after it.", hint="USE ada MATCH (n) RETURN n")
                return await self._use(command, request, present, task)
            if command.kind == "use":
                if isinstance(command := inside_use(command, request.text, request.parameters), str):
                    return await self._dispatch(structs.replace(request, text=command), present, task, may_use=False)
            return present(await self._administer(command, request, task))
        if self.database_name == SYSTEM and self.caller.protocol == "bolt" and not self.has_database:
            self._admit(needs_access=False)
            return present(await self._administer(Command("probe", {}, request.text), request, task))
        if self._endpoint.databases is not None and names_databases(request):
            request = structs.replace(request, stream=None)  # the results are merged first
            return present(await recall_in_each(request, task, partial(self.run, present=lambda result: result)))
        request = self._admitted(request, request.transaction is not None)
        return await self._within_quota(partial(self._run, request, present, task))

    async def _administer(self, command: Command, request: Request, task: Task) -> StatementResult:
        started, endpoint = self._engine.clock.monotonic_ns(), self._endpoint
        options = self.options if request.options is DEFAULT_OPTIONS else check_options(request.options)
        try:
            if command.is_explained:
                result = table(command)
            elif (handler := endpoint.statements.get(command.kind)) is not None:
                # Dropping its own database must not wait for it.
                result = await self._awaited(task, handler(self, command, request), endpoint.system)
            elif (result := on_one_database(command)) is None:
                request = structs.replace(request, options=options)
                work = administer(endpoint, self._within(options), self.identity, command, request, task)
                result = await self._awaited(task, work, endpoint.system)
            if command.tail and not command.is_explained:
                tailed = partial(with_tail, command, result, request.parameters, Options(cancellation=task))
                result = await self._in_worker(task, tailed)
        except BaseException as error:
            self._record(command.text, started, error=error)
            raise
        self._record(command.text, started, result.row_count)
        return result

    def _run(self, request: Request, present: Callable[[StatementResult], T], task: Task) -> Awaitable[T]:
        if request.stream is not None:
            present = request.stream.attach(self._endpoint, self._engine.storage, present)
        return self._place.run(self, request, present, task)

    def _record(
        self,
        query: str,
        started_ns: int,
        rows: int | None = None,
        on_loop: bool = False,
        error: BaseException | None = None,
    ) -> None:
        """Count and log a finished statement. Those of local processes go to a server's log, if there is one."""
        duration_ns, caller = self._engine.clock.monotonic_ns() - started_ns, self.caller
        self._core.served.count(caller.protocol, self._principal, duration_ns, error is not None, on_loop)
        for log in self._core.logs[:1] if self._endpoint.is_local else (self._endpoint.log,):
            if duration_ns < log.logged_from_ns:
                continue
            log.record(
                query,
                principal=self._principal,
                protocol=caller.protocol,
                duration_ns=duration_ns,
                client=caller.address,
                rows=rows,
                error=error,
                database=self.database_name,
            )

    def asking_clients(self) -> set[str]:
        """Return the clients in the log of questions. It covers all spaces, so only who may see the files is told."""
        return self.database.question_log.clients() if self.caller.may_see_files and self.has_engine else set()

    async def record_question(self, operation: str, inputs: Mapping[str, Any], reply: str) -> None:
        """Record an assistant's read that is not a memory operation; those record themselves."""
        await self._place.record_question(self, operation, inputs, reply)

    async def perform(self, work: Callable[[Access], T], is_capped: bool = True) -> T:
        """Run a function that issues several statements in a worker. If ``is_capped``, one time limit covers all."""
        self._admit()
        task = self.task(is_capped=is_capped)
        await self._awaited(task, self._route.freshen(self.options, task))
        return await self._within_quota(partial(self._in_worker, task, partial(work, Access(self, task))))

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
        return await self._awaited(task, self._endpoint.workers.run(task, work))

    # --- transactions

    async def begin(self, request: Request) -> None:
        """Begin the request's transaction. Raises like ``OpenTransactions.begin``."""
        request, task = self._admitted(request, continues=False), self.task()
        await self._awaited(task, self._route.begin(self._within(request.options), request, task))

    async def commit(self, request: Request) -> Committed:
        """Commit the request's transaction, with its origin. The transaction ends even if this fails."""
        request, task = self._admitted(request, continues=True), self.task()
        task.is_shielded = True  # its time limit ends only a wait for the disk
        return await self._awaited(task, self._route.commit(self.caller, request, task))

    @property
    def has_transaction(self) -> bool:
        """Whether the caller has an open transaction."""
        return self._core.transactions.has(self._owner)

    def rollback(self, name: Hashable) -> None:
        """Roll back a transaction."""
        self._core.transactions.end(self._owner, name).rollback()

    # --- the log

    async def outcome(self, request_id: str) -> Answered | None:
        """Wait until a request is no longer under way, and return its commit if it has one."""
        return await self._place.outcome(self, request_id)

    async def changes(
        self, after: int, limit: int, wait_ms: int, present: Callable[[Page], T], options: RequestOptions | None = None
    ) -> T:
        """Wait up to ``wait_ms`` for a commit after a log position, and return ``present`` of the page there."""
        return await self._place.changes(self, after, limit, wait_ms, present, options)

    def snapshot(self) -> GraphView:
        """Return a read-only view of the latest committed state."""
        self._check_database()
        assert self.has_engine, "only the owner has the database"
        return self._engine.storage.snapshot(self._within(self.options).spaces)

    def indexes(self) -> list[IndexDefinition]:
        """Return the indexes. Unlike ``snapshot``, this never has to work out what a restricted caller may see."""
        self._check_database()
        return list(self._engine.storage.snapshot().indexes())

    def latest(self) -> tuple[int, int]:
        """Return the log position and the time of the latest question, which change when there is more to read."""
        self._admit()
        return self._engine.storage.position, self._core.database.question_log.latest_us

    # --- administration

    async def metrics(self) -> Metrics:
        """Return the server's metrics."""
        is_monitor = bool(self.identity and self.identity.token and self.identity.token.metrics_only)
        self._admit(continues=True, needs_access=False)
        if not is_monitor:
            self._check_access()
            authorize(self._within(self.options), Action.WATCH_SERVER)
        return await collect(self._endpoint, self.call)

    @property
    def directory(self) -> str | None:
        """The database's directory, or None if it is in memory."""
        return self.database.storage.path

    def restricted(self, space: str) -> Database:
        """Return one space of the database for an administrator, whose statements there may name any client."""
        self.authorize(Action.ADMINISTER, Request())
        return self.database.restricted(space)

    def sync_groups(self) -> list[State]:
        """Return the groups that the database syncs with."""
        from memoradb.memory.sync.state import groups  # loads the memory layer

        self.authorize(Action.WATCH_SERVER, Request())
        return groups(self.database.storage.snapshot().notes)

    def latencies(self) -> dict[str, list[int]]:
        """Return the histogram that goes with ``metrics``."""
        return self._core.served.latencies()

    async def checkpoint(self) -> tuple[int, bool]:
        """Write a checkpoint. Return the log position, and whether the database is on disk."""
        self._admit()
        authorize(self._within(self.options), Action.CHECKPOINT)
        storage = self._engine.storage
        await self._in_worker(self.task().shielded(), self._core.database.checkpoint)
        return storage.position, storage.path is not None


class Access(HasMemory):
    """A session's blocking interface, for the function that ``Session.perform`` runs."""

    def __init__(self, session: Session, task: Task) -> None:
        self.session, self._task, self._loop = session, task, asyncio.get_running_loop()

    def execute(self, query: str, parameters: Mapping[str, Any] | None = None, *, has_key: bool = False) -> Result:
        """Run one statement. ``has_key`` marks the one write to which the request's idempotency key belongs."""
        session, given = self.session, self.session.options
        self._task.check_stopped()
        # The read level is met. The step has its own share of the workers, because this thread waits for it.
        options, task = RequestOptions(hold_ms=given.hold_ms), session.task(self._task.left_ms)
        task.client = (task.client, "step")
        request = Request(query, parameters, options=given if has_key else options)

        async def run() -> Result:
            result = await session._run(session._admitted(request, continues=True), Result, task)
            if result.summary.position is not None:
                self._task.is_shielded |= has_key
                await session._awaited(task, session._route.freshen(options, task))  # for ``snapshot``
            return result

        return asyncio.run_coroutine_threadsafe(run(), self._loop).result()

    def snapshot(self) -> GraphView:
        """Return a read-only view of the latest committed state."""
        return self.session.snapshot()


class _Here:
    """A session's side of a route whose database is open in this process, also on a member of a cluster."""

    has_engine = True

    def has_database(self, session: Session) -> bool:
        return session._endpoint.name != SYSTEM or session._endpoint is not session.server

    async def run(self, session: Session, request: Request, present: Callable[[StatementResult], T], task: Task) -> T:
        started = session._engine.clock.monotonic_ns()

        def counted(result: StatementResult) -> T:
            task.rows = result.row_count
            return present(result)

        try:
            work = session._route.run(session._within(request.options), request, task, counted)
            shown = await session._awaited(task, work)
        except BaseException as error:
            session._record(request.text, started, error=error)
            raise
        session._record(request.text, started, task.rows, task.was_on_loop)
        return shown

    async def record_question(self, session: Session, operation: str, inputs: Mapping[str, Any], reply: str) -> None:
        asked = Asked(session._engine.clock.now_ns() // 1_000, session.caller.name, operation, inputs, reply=reply)
        asked.spaces = (session.spaces or Spaces()).read
        session.database.question_log.add(asked)

    async def outcome(self, session: Session, request_id: str) -> Answered | None:
        session._admit(continues=True)
        if session.caller.is_restricted:
            authorize(session.caller, Action.SEE_OTHERS)
        while session._core.is_in_flight(request_id):
            await asyncio.sleep(POLL_SECONDS)
        task = session.task()
        return await session._awaited(task, session._route.outcome(request_id, session.options, task))

    async def changes(
        self,
        session: Session,
        after: int,
        limit: int,
        wait_ms: int,
        present: Callable[[Page], T],
        options: RequestOptions | None,
    ) -> T:
        session._admit()
        storage, task = session._engine.storage, session.task()
        await session._awaited(task, session._route.freshen(check_options(options or session.options), task, after))
        await wait_for_changes(storage, after, wait_ms, lambda: session.is_closed or session._endpoint.is_draining)
        session._admit(continues=True)
        spaces = session._within(options or session.options).spaces
        return await session._within_quota(partial(session.call, lambda: present(page(storage, after, limit, spaces))))


class _Elsewhere:
    """A session's side of the route to a database's owner in a fleet. The session there counts and logs requests."""

    has_engine = False

    def has_database(self, session: Session) -> bool:
        return True

    async def run(self, session: Session, request: Request, present: Callable[[StatementResult], T], task: Task) -> T:
        work = session._route.run(session._within(request.options), request, task, present)
        return await session._awaited(task, work)

    async def record_question(self, session: Session, operation: str, inputs: Mapping[str, Any], reply: str) -> None:
        with suppress(MemoraDBError):  # the read has succeeded
            await session.ask_owner(_record_question, operation, dict(inputs), reply)

    async def outcome(self, session: Session, request_id: str) -> Answered | None:
        found = await session.ask_owner(_outcome, request_id)
        return Answered(*found) if found else None

    async def changes(
        self,
        session: Session,
        after: int,
        limit: int,
        wait_ms: int,
        present: Callable[[Page], T],
        options: RequestOptions | None,
    ) -> T:
        rights = session._rights
        values = await session.ask_owner(_changes, after, limit, wait_ms, options=options)
        session._admit(continues=True)
        if session._rights != rights:  # they have changed during the wait
            return await session.changes(after, limit, 0, present, options)
        return await session.call(lambda: present(Page.from_values(values)))


_Place = _Here | _Elsewhere
_HERE: Final = _Here()
_ELSEWHERE: Final = _Elsewhere()


@at_owner
async def _record_question(session: Session, operation: str, inputs: Mapping[str, Any], reply: str) -> list[Any]:
    session.snapshot()  # raises if the database is not here
    await session.record_question(operation, inputs, reply)
    return []


@at_owner
async def _outcome(session: Session, request_id: str) -> list[Any]:
    found = await session.outcome(request_id)
    return [*structs.astuple(found)] if found else []


@at_owner
async def _changes(session: Session, after: int, limit: int, wait_ms: int) -> list[Any]:
    return await session.changes(after, limit, wait_ms, Page.to_values)


def _dropped(name: str) -> DatabaseNotFound:
    return DatabaseNotFound(f"The database `{name}` was dropped.")
