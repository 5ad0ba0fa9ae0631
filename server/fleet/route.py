"""The route to a database's owner. It takes a link even if this server is the owner, so that all requests are alike.

While the owner is missing, or refuses because it disagrees about the ring, requests are held and sent again. Every
statement has a request id, so that a write commits once however many owners receive it.
"""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final, TypeVar, cast

import msgspec
from msgspec import structs

from memoradb.core.caller import Caller
from memoradb.core.errors import ConnectionLost, DatabaseClosed, MemoraDBError
from memoradb.core.outcomes import is_in_doubt
from memoradb.memql.result import StatementResult
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Committed

from ..endpoint import Endpoint
from ..formats.frames import encode_frame
from ..formats.messages import Call, Client, Run, to_frame, to_wire
from ..forwarding.link import Link
from ..forwarding.sender import Remote, Sender
from ..forwarding.waits import Hold
from ..options import DEFAULT_OPTIONS, RequestOptions, ServerStatus
from ..request import NOT_NOW, NotNow, Request
from ..running.attempts import REFUSALS, Attempts, lost_transaction
from ..running.disk_waits import Pending
from ..running.scheduler import Task
from ..running.short_statements import Usage
from ..running.writes import identified
from ..transport.runs import is_light, is_short
from .links import Links

T = TypeVar("T")

HOLD_MS: Final = 20_000
"""How long a request waits for an owner, unless it says otherwise. Gossip notices a death well within it."""

PAUSE_SECONDS: Final = 0.25
"""The longest pause between attempts, unless the ring changes."""


class FleetRoute(Sender):
    """An ``OwnerRoute`` for one request, or for the database ``system``."""

    commits_alone = False

    def __init__(self, links: Links, front: Endpoint, database: str, opens: bool) -> None:
        """Unless it ``opens`` the database, the route only serves to create or drop that."""
        super().__init__(front.core, front.workers)
        self._links, self._database, self._opens = links, database, opens
        self._position = links.positions.get(database, 0)

    def try_run(
        self, caller: Caller, request: Request, task: Task, usage: Usage, present: Callable[[StatementResult], T]
    ) -> T | Pending[T] | NotNow:
        return NOT_NOW

    async def run(self, caller: Caller, request: Request, task: Task, present: Callable[[StatementResult], T]) -> T:
        if request.transaction is not None:
            result = await self._run_remotely(caller, request, task)
        else:
            origin, as_of = await identified(caller, request, task, self._workers), to_wire(request.as_of)

            def attempt(link: Link, options: RequestOptions, wait: Hold) -> Awaitable[StatementResult]:
                run = Run(0, request.text, {}, None, request.read_only, None, origin, as_of, options)
                return self._forward(link, run, caller, request, task, wait)

            result = await self._at_owner(attempt, request.options, task, writes=not request.read_only)
        task.is_shielded = True
        return present(result) if is_short(result) else await self._workers.run(task, partial(present, result))

    async def begin(self, caller: Caller, request: Request, task: Task) -> None:
        def attempt(link: Link, options: RequestOptions, wait: Hold) -> Awaitable[None]:
            return self._begin_remotely(link, caller, request, task, wait)

        await self._at_owner(attempt, RequestOptions(hold_ms=request.options.hold_ms), task, writes=False)

    async def commit(self, caller: Caller, request: Request, task: Task) -> Committed:
        transactions, name, after = self._core.transactions, request.transaction, request.options.after
        origin = await identified(caller, request, task, self._workers)
        if not request.has_id or transactions.find(request.owner, name) is not None:
            remote, after = cast(Remote, transactions.end(request.owner, name)), self._position
            try:
                return await self._commit_remotely(remote, caller, origin, DEFAULT_OPTIONS, task, Hold(0))
            except REFUSALS as error:
                raise lost_transaction() from error
            except MemoraDBError as error:
                if not is_in_doubt(error):
                    raise
        if caller.is_read_only:  # there is nothing to rule out, and this client must not add to the log
            raise lost_transaction()

        def settle(link: Link, options: RequestOptions, wait: Hold) -> Awaitable[Committed]:
            return self._commit_remotely(Remote(link, 0), caller, origin, options, task, wait)

        return await self._at_owner(settle, RequestOptions(after=after, repeated=True), task, writes=True)

    async def call(
        self, caller: Caller, name: str, arguments: Sequence[Any], options: RequestOptions, task: Task, writes: bool
    ) -> list[Any]:
        async def attempt(link: Link, terms: RequestOptions, wait: Hold) -> list[Any]:
            number = next(link.numbers)
            if options.key:  # with an ``after``, the owner would not check that the key had the same parameters
                terms = structs.replace(terms, after=options.after)
            terms = structs.replace(terms, key=key)

            def encode() -> bytes:
                given = {"values": to_wire(list(arguments), any_text=True)}
                return encode_frame(to_frame(Call(number, name, given, terms, self._client(caller))))

            frame = encode() if is_light(list(arguments)) else await self._workers.run(task, encode)
            return (await self._ask(link, number, frame, task, wait)).values[0]

        key = options.key or (os.urandom(12).hex() if writes else "")
        return await self._at_owner(attempt, options, task, writes)

    # --- reaching the owner

    async def _at_owner(
        self,
        attempt: Callable[[Link, RequestOptions, Hold], Awaitable[T]],
        options: RequestOptions,
        task: Task,
        writes: bool,
    ) -> T:
        """Call ``attempt`` with the link to the owner until it has an outcome."""
        links, pause = self._links, PAUSE_SECONDS / 16
        wait = Hold(HOLD_MS if options.hold_ms == DEFAULT_OPTIONS.hold_ms else options.hold_ms)
        # The spaces are the caller's by now. A client's position may be that of no database, before its first answer.
        options = structs.replace(options, spaces=None, after=options.after if options.repeated else None)

        def give_up(error: MemoraDBError) -> MemoraDBError | None:
            if wait.left() <= 0:
                links.failures += 1
                return error
            links.retries += 1
            return None

        attempts = Attempts(options, give_up, writes)
        while True:
            owner = links.members.owner(self._database)
            with attempts:
                task.check_wait()
                link = links.to(owner)
                await links.until(lambda link=link: link.is_open or link.is_closed or task.is_stopped)
                task.check_wait()
                if not link.is_open:
                    raise self._unreachable()
                links.forwarded += owner.name != links.members.me.name
                return await attempt(link, attempts.sending(self._position), wait)
            await links.until(lambda was=owner: links.members.owner(self._database).name != was.name, pause)
            pause = min(2 * pause, PAUSE_SECONDS)

    def _client(self, caller: Caller) -> Client:
        opened, whole = self._database if self._opens else "", msgspec.msgpack.encode(caller)
        return Client(caller.name, caller.protocol, caller.address, False, True, 0, opened, whole)

    def _unreachable(self) -> MemoraDBError:
        owner = self._links.members.owner(self._database).name
        hint = "The request had no effect. Send it again later; `memoradb servers` shows the servers."
        return DatabaseClosed(f"The server {owner}, which owns `{self._database}`, cannot be reached.", hint=hint)

    async def _answered(self, link: Link, number: int, task: Task, wait: Hold) -> None:
        # There is no time limit: a silent owner may be running a long query. Its link closes if gossip finds it dead.
        await self._links.until(lambda: link.has_answered(number) or link.is_closed or task.is_stopped)
        await self._links.pass_on_cancellation(link, number, task)
        if not link.has_answered(number):
            raise ConnectionLost(f"The owner of `{self._database}` did not answer.")

    def _heard(self, position: int) -> None:
        if position:  # a server that refuses has none
            self._position = position
            self._links.note_position(self._database, position)

    # --- this server

    async def freshen(self, options: RequestOptions, task: Task, position: int = 0) -> None:
        raise NotImplementedError("Only the owner reads the database itself; see `at_owner`.")

    async def outcome(self, request_id: str, options: RequestOptions, task: Task) -> Answered | None:
        raise NotImplementedError("Only the owner reads the database itself; see `at_owner`.")

    def check_writes_here(self) -> None:
        raise NotImplementedError("Only a local process imports, and none can join a fleet's database.")

    def status(self) -> ServerStatus:
        # To a client, each server is like a cluster's leader: it takes all requests, and knows a repeated one.
        return ServerStatus(self._position, member=1, leader=1)

    def bolt_addresses(self, database: str) -> tuple[list[str], str]:
        members = self._links.members
        offering = [one for one in members.all() if one.bolt]
        fit = [one for one in offering if not (one.is_draining or one.is_suspect)]
        return [one.bolt for one in fit or offering], members.owner(database).bolt

    def health(self) -> dict[str, object]:
        members = self._links.members
        is_drained = members.me.name not in members.ring.weights
        return {"mode": "fleet", "role": "server", "nodes": len(members.all()), "drained": is_drained}

    def metrics(self) -> Mapping[str, float]:
        links, members = self._links, self._links.members.all()
        return {
            "fleet_members": len(members),
            "fleet_members_suspect": sum(member.is_suspect for member in members),
            "fleet_members_drained": sum(member.is_draining for member in members),
            "fleet_forwarded": links.forwarded,
            "fleet_retries": links.retries,
            "fleet_forward_failures": links.failures,
        }

    def close(self) -> None:
        pass
