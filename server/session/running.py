"""Run statements and transactions: admit each, pass it to the endpoint's ``Route``, and count and log it."""

from __future__ import annotations

import copy
from collections.abc import Callable, Hashable
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from msgspec import structs

from memoradb.core.caller import Caller
from memoradb.core.errors import ConfigurationError
from memoradb.memql.administration.statements import blanked, inside_use, on_one_database, table, with_tail
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import Command, parse_administration
from memoradb.storage.transactions.transaction import Committed

from ..access.administration import administer
from ..options import DEFAULT_OPTIONS, check_options
from ..request import NOT_NOW, Request
from ..running.disk_waits import AwaitedReply, Pending
from ..running.scheduler import Task
from ..tenants.databases import SYSTEM
from ..tenants.merged_recall import names_databases, recall_in_each
from .admission import SessionAdmission

if TYPE_CHECKING:
    from ..tenants.quotas import Claim

T = TypeVar("T")


class SessionRunner(SessionAdmission):
    """A protocol calls ``try_answer`` inside the socket's callback, and awaits ``run`` if that declines."""

    def try_answer(
        self,
        request: Request,
        present: Callable[[StatementResult], T],
        task: Task,
        reply: Callable[[T | Exception], None],
    ) -> bool:
        """Run a short statement at once, and call ``reply`` with ``present(result)`` or the error.

        A write replies when it is durable, which may be inside another statement, so ``reply`` must not start one.
        After False nothing has happened, and the caller passes the same ``task`` to ``run``.
        """
        task.tried = request.text
        usage, is_inside = self._core.usage(request, task), request.transaction is not None
        if usage is None or self.is_closed or (usage.writes and not (is_inside or self._route.commits_alone)):
            return False
        try:
            request = self._admitted(request, is_inside)
            if (claim := self._claim()) is not None and claim.try_begin() is not None:
                return False  # a refusal is delayed
            # The statement is admitted, so any outcome from here on is counted and logged.
            reply = partial(self._finish, request.text, self._engine.clock.monotonic_ns(), task, claim, reply)
            if request.stream is not None:
                present = request.stream.attach(self._endpoint, self._engine.storage, present)
            outcome = self._route.try_run(self._within(request.options), request, task, usage, present)
        except Exception as error:
            reply(error)
            return True
        if outcome is NOT_NOW:
            if claim is not None:
                claim.withdraw()
            return False
        if isinstance(outcome, Pending):
            outcome.then(reply)
        else:
            reply(outcome)
        return True

    def _finish(
        self, text: str, started_ns: int, task: Task, claim: Claim | None, reply: Callable[[Any], None], outcome: object
    ) -> None:
        if claim is not None:
            claim.end()
        if isinstance(outcome, BaseException):
            self._record(text, started_ns, error=outcome)
        else:
            self._record(text, started_ns, task.rows, task.was_on_loop)
        reply(outcome)

    async def run(self, request: Request, present: Callable[[StatementResult], T], task: Task | None = None) -> T:
        """Run a statement and return ``present(result)``. Cancelling the caller cancels the statement.

        A ``task`` that was made when the request arrived takes the place of its ``timeout_ms``.
        """
        return await self._dispatch(request, present, task or self.task(request.timeout_ms), may_use=True)

    async def _dispatch(
        self, request: Request, present: Callable[[StatementResult], T], task: Task, may_use: bool
    ) -> T:
        if task.tried != request.text:
            reply: AwaitedReply[T] = AwaitedReply()
            if self.try_answer(request, present, task, reply.set):
                return await reply.get()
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

    async def _run(
        self, request: Request, present: Callable[[StatementResult], T], task: Task, caller: Caller | None = None
    ) -> T:
        """Run an admitted request. A ``caller`` takes the place of the session's."""
        caller = caller or self._within(request.options)
        if request.stream is not None:
            present = request.stream.attach(self._endpoint, self._engine.storage, present)
        if not self.has_engine:  # the session at the owner counts and logs it
            return await self._awaited(task, self._route.run(caller, request, task, present))
        started, first_runs = self._engine.clock.monotonic_ns(), self._endpoint.first_runs

        def counted(result: StatementResult) -> T:
            task.rows = result.row_count
            return present(result)

        try:
            if first_runs.is_running(request.text):
                await self._awaited(task, first_runs.wait(request.text, task))
            with first_runs.running(request.text):
                shown = await self._awaited(task, self._route.run(caller, request, task, counted))
        except BaseException as error:
            self._record(request.text, started, error=error)
            raise
        self._record(request.text, started, task.rows, task.was_on_loop)
        return shown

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

    # --- transactions

    async def begin(self, request: Request) -> None:
        """Begin the request's transaction. Raises like ``OpenTransactions.begin``."""
        request, task = self._admitted(request, continues=False), self.task()
        await self._awaited(task, self._route.begin(self._within(request.options), request, task))

    async def commit(self, request: Request) -> Committed:
        """Commit the request's transaction, with its origin. The transaction ends even if this fails."""
        request, task = self._admitted(request, continues=True), self.task()
        task.is_shielded = task.is_commit = True
        return await self._awaited(task, self._route.commit(self.caller, request, task))

    def rollback(self, name: Hashable) -> None:
        """Roll back a transaction."""
        self._core.transactions.roll_back_one(self._owner, name)
