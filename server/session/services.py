"""The requests that are not one statement: work in several steps, reading the log, and administration.

In a fleet, what needs more of the database than statements is a function marked ``at_owner``.
"""

from __future__ import annotations

import asyncio
import copy
import secrets
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from msgspec import structs

from memoradb.core.caller import Action, Caller, Need, authorize
from memoradb.core.concurrency import sections
from memoradb.core.errors import HistoryUnavailable, MemoraDBError, TransactionClosed
from memoradb.core.spaces import Spaces
from memoradb.database import Database
from memoradb.memory.activity.question_log import Asked
from memoradb.memory.attribute import HasMemory
from memoradb.memql.time_zone import zone_of
from memoradb.result import Result
from memoradb.storage.history import Answered
from memoradb.storage.view import GraphView, IndexDefinition

from ..changes import Page, page, wait_for_changes
from ..endpoint import POLL_SECONDS
from ..observing.metrics import Metrics, collect
from ..options import RequestOptions, check_options
from ..request import OwnerRoute, Request
from ..running.scheduler import Task
from .running import SessionRunner

if TYPE_CHECKING:
    from memoradb.memory.sync.state import State

T = TypeVar("T")

OwnerFunction = Callable[..., Awaitable[list[Any]]]
"""Takes a session and MemQL values, and returns such values."""

AT_OWNER: Final[dict[str, OwnerFunction]] = {}


def at_owner(function: OwnerFunction) -> OwnerFunction:
    """Let ``Session.ask_owner`` run a function. Its name is part of the protocol between a fleet's servers."""
    AT_OWNER[function.__name__] = function
    return function


class Session(SessionRunner):
    """An authenticated client, for the duration of a connection or of one request. Use it on the endpoint's loop."""

    async def perform(self, work: Callable[[Access], T], is_capped: bool = True) -> T:
        """Run a function that issues several statements in a worker. If ``is_capped``, one time limit covers all."""
        task = self.task(is_capped=is_capped)
        await self.freshen(task)
        return await self._within_quota(partial(self._in_worker, task, partial(work, Access(self, task))))

    async def freshen(self, task: Task | None = None) -> None:
        """Wait until ``snapshot`` and ``latest`` satisfy the session's read level."""
        self._admit()
        task = task or self.task()
        await self._awaited(task, self._route.freshen(self.options, task))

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

    def snapshot(self) -> GraphView:
        """Return a read-only view of the latest committed state."""
        self._check_database()
        assert self.has_engine, "only the owner has the database"
        return self._engine.storage.snapshot(self._within(self.options).spaces)

    def indexes(self) -> list[IndexDefinition]:
        """Return the indexes. Unlike ``snapshot``, this never has to work out what a restricted caller may see."""
        self._check_database()
        return list(self._engine.storage.snapshot().indexes())

    # --- the logs of commits and questions

    async def outcome(self, request_id: str) -> Answered | None:
        """Wait until a request is no longer under way, and return its commit if it has one."""
        if not self.has_engine:
            found = await self.ask_owner(_outcome, request_id)
            return Answered(*found) if found else None
        self._admit(continues=True)
        if self.caller.is_restricted:
            authorize(self.caller, Action.SEE_OTHERS)
        while self._core.is_in_flight(request_id):
            await asyncio.sleep(POLL_SECONDS)
        task = self.task()
        return await self._awaited(task, self._route.outcome(request_id, self.options, task))

    async def changes(
        self, after: int, limit: int, wait_ms: int, present: Callable[[Page], T], options: RequestOptions | None = None
    ) -> T:
        """Wait up to ``wait_ms`` for a commit after a log position, and return ``present`` of the page there."""
        if not self.has_engine:
            rights = self._rights
            values = await self.ask_owner(_changes, after, limit, wait_ms, options=options)
            self._admit(continues=True)
            if self._rights != rights:  # they have changed during the wait
                return await self.changes(after, limit, 0, present, options)
            return await self.call(lambda: present(Page.from_values(values)))
        self._admit()
        storage, task = self._engine.storage, self.task()
        await self._awaited(task, self._route.freshen(check_options(options or self.options), task, after))
        await wait_for_changes(storage, after, wait_ms, lambda: self.is_closed or self._endpoint.is_draining)
        self._admit(continues=True)
        spaces = self._within(options or self.options).spaces
        return await self._within_quota(partial(self.call, lambda: present(page(storage, after, limit, spaces))))

    async def transaction_at(self, position: int) -> int:
        """Return the transaction whose state a log position has. An AS OF such as ``datetime()`` cannot be repeated."""

        def find(_: Access) -> int:
            history = self._engine.storage.history
            if position < history.horizon:
                raise HistoryUnavailable(
                    "The state that this result came from is no longer kept.", horizon=history.horizon
                )
            return history.transaction_at(position)

        return await self.perform(find)

    def latest(self) -> tuple[int, int]:
        """Return the log position and the time of the latest question, which change when there is more to read."""
        self._admit()
        return self._engine.storage.position, self._core.database.question_log.latest_us

    def asking_clients(self) -> set[str]:
        """Return the clients in the log of questions. It covers all spaces, so only who may see the files is told."""
        return self.database.question_log.clients() if self.caller.may_see_files and self.has_engine else set()

    async def record_question(self, operation: str, inputs: Mapping[str, Any], reply: str) -> None:
        """Record an assistant's read that is not a memory operation; those record themselves."""
        if not self.has_engine:
            with suppress(MemoraDBError):  # the read has succeeded
                await self.ask_owner(_record_question, operation, dict(inputs), reply)
            return
        asked = Asked(self._engine.clock.now_ns() // 1_000, self.caller.name, operation, inputs, reply=reply)
        asked.spaces = (self.spaces or Spaces()).read
        self.database.question_log.add(asked.without_wording() if self.caller.is_uncaptured else asked)

    # --- administration

    async def metrics(self) -> Metrics:
        """Return the server's metrics."""
        is_monitor = bool(self.identity and self.identity.token and self.identity.token.metrics_only)
        self._admit(continues=True, needs_access=False)
        if not is_monitor:
            self._check_access()
            authorize(self._within(self.options), Action.WATCH_SERVER)
        return await collect(self._endpoint, self.call)

    def latencies(self) -> dict[str, list[int]]:
        """Return the histogram that goes with ``metrics``."""
        return self._core.served.latencies()

    @property
    def directory(self) -> str | None:
        """The database's directory, or None if it is in memory."""
        return self.database.storage.path

    @property
    def uuid(self) -> str:
        """The id of the database's graph."""
        return self.database.storage.uuid

    def zone(self) -> str:
        """Return the store's time zone. SHOW SETTINGS needs a right, but every caller's times are in this zone."""
        storage = self._engine.storage
        return zone_of(storage.snapshot(), storage.initial_zone) or "UTC"

    def restricted(self, space: str) -> Database:
        """Return one space of the database for an administrator, whose statements there may name any client."""
        self.authorize(Action.ADMINISTER, Request())
        return self.database.restricted(space)

    def sync_groups(self) -> list[State]:
        """Return the groups that the database syncs with."""
        from memoradb.memory.sync.state import groups  # loads the memory layer

        self.authorize(Action.WATCH_SERVER, Request())
        return groups(self.database.storage.snapshot().notes)

    async def checkpoint(self) -> tuple[int, bool]:
        """Write a checkpoint. Return the log position, and whether the database is on disk."""
        self._admit()
        authorize(self._within(self.options), Action.CHECKPOINT)
        storage = self._engine.storage
        await self._in_worker(self.task().shielded(), partial(sections.outside, self._core.database.checkpoint))
        return storage.position, storage.path is not None


class Access(HasMemory):
    """A session's blocking interface, for the function that ``Session.perform`` runs."""

    def __init__(self, session: Session, task: Task) -> None:
        self.session, self._task, self._loop = session, task, asyncio.get_running_loop()
        self._transaction: str | None = None

    def begin(self) -> Access:
        """Return a copy whose statements run in a new transaction, which ``rollback`` ends."""
        inside = copy.copy(self)
        inside._memory = None  # it would run its operations outside
        inside._transaction = secrets.token_urlsafe(18)
        begin = self.session.begin(Request(transaction=inside._transaction))
        asyncio.run_coroutine_threadsafe(begin, self._loop).result()
        return inside

    def rollback(self) -> None:
        """Roll back the transaction of ``begin``, unless it has ended already."""

        async def roll_back() -> None:
            with suppress(TransactionClosed):
                self.session.rollback(self._transaction)

        asyncio.run_coroutine_threadsafe(roll_back(), self._loop).result()

    def execute(self, query: str, parameters: Mapping[str, Any] | None = None, *, has_key: bool = False) -> Result:
        """Run one statement. ``has_key`` marks the one write to which the request's idempotency key belongs."""
        return self._run(query, parameters, has_key)

    def change_schema(self, statement: str) -> None:
        """Create an index or constraint that the server itself needs, whatever the caller's roles and spaces."""
        self._run(statement, None, False, structs.replace(self.session.caller, lacks=Need.NOTHING, spaces=None))

    def _run(
        self, query: str, parameters: Mapping[str, Any] | None, has_key: bool, caller: Caller | None = None
    ) -> Result:
        session, given = self.session, self.session.options
        self._task.check_stopped()
        options = RequestOptions(bookmark=session.status().bookmark, hold_ms=given.hold_ms)  # the read level is met
        # The step has its own share of the workers, because this thread waits for it.
        task = session.task(self._task.left_ms)
        task.client = (task.client, "step")
        request = Request(query, parameters, self._transaction, options=given if has_key else options)

        async def run() -> Result:
            result = await session._run(session._admitted(request, continues=True), Result, task, caller)
            if result.summary.position is not None:
                self._task.is_shielded |= has_key
                await session._awaited(task, session._route.freshen(options, task))  # for ``snapshot``
            return result

        return asyncio.run_coroutine_threadsafe(run(), self._loop).result()

    def snapshot(self) -> GraphView:
        """Return a read-only view of the latest committed state."""
        return self.session.snapshot()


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
