"""The checks, quotas and time limit of every request, whether it runs on the event loop or in a worker."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, TypeVar

from msgspec import structs

from memoradb.core.errors import Cancelled, ConfigurationError, DatabaseClosed, DatabaseNotFound

from ..endpoint import Endpoint
from ..options import DEFAULT_OPTIONS, check_options
from ..request import Request
from ..running.scheduler import DECODING_NS, LONG_NS, Task
from ..tenants.databases import SYSTEM
from .entry import SessionEntry

if TYPE_CHECKING:
    from ..tenants.quotas import Claim

T = TypeVar("T")


class SessionAdmission(SessionEntry):
    """Decides whether a request may start, and when it must stop."""

    is_background = False
    """Whether its tasks give way to all others. Only for reads."""
    decoding_ns = 0
    """The time that the latest request took to decode. It counts towards the limits of the next task."""
    _was_decoding_long = False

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

    def _admit(self, continues: bool = False, needs_access: bool = True) -> None:
        """Raise unless the client may start a request now. One that ``continues`` earlier work may while draining."""
        endpoint = self._endpoint
        if not self.is_background:
            endpoint.workers.note_activity()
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

    def _check_database(self) -> None:
        self._check_access()
        if not self.has_database:
            hint = "Name one: with /db/NAME in the address, connect(database=...), or USE NAME before the statement."
            raise self.absence or ConfigurationError("This server has several databases.", hint=hint)

    def _claim(self) -> Claim | None:
        """Return a request's use of the quotas, if there are any. In a fleet, it counts at the database's owner."""
        quotas = self._endpoint.quotas
        if quotas is None or not self.has_engine or not quotas.exist:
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
            task.end_by(task.arrived_ns + timeout_ms * 1_000_000)
        if is_capped and self._limit_ms is not None:
            task.end_by(task.arrived_ns + self._limit_ms * 1_000_000)
        return task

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


def _dropped(name: str) -> DatabaseNotFound:
    return DatabaseNotFound(f"The database `{name}` was dropped.")
