"""The session on a member of a cluster.

Reads run here, once the member is as fresh as their level demands. Writes and explicit transactions run on the leader,
which may be this member. While there is none, they are held. Every write has a request id, so it can be sent again.
"""

from __future__ import annotations

import asyncio
import os
import re
from collections.abc import Awaitable, Callable, Coroutine, Generator, Hashable, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from hashlib import blake2b
from typing import Any, Final, TypeVar, cast

from msgspec import structs

from memoradb.core.errors import Cancelled, ConnectionLost, MemoraDBError, NotLeader, ProposalDropped, TransactionClosed
from memoradb.core.origin import Origin
from memoradb.core.retry import ATTEMPTS, run_retried
from memoradb.core.values import Value
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.result import Result
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Committed, Transaction
from memoradb.storage.view import Counters

from ..attempts import REFUSALS, Attempts, in_doubt, lost_transaction
from ..changes import Page
from ..client.answers import Answer, check_text, collect, sendable
from ..endpoint import Endpoint
from ..options import RequestOptions, max_age_ms, unknown_bookmark
from ..retried import kept_answer
from ..scheduler import Task
from ..session import Access, Session
from ..transport.decoding import ON_LOOP_BYTES
from ..transport.runs import is_light, is_short
from ..wire.frames import encode_frame
from ..wire.messages import Begin, Client, Commit, Done, Rollback, Run, for_peer, from_frame, to_frame, to_wire
from .fingerprints import fingerprint
from .gateway import REVIEW_SECONDS, Gateway, LeaderWait
from .link import Link
from .writes import OUTDATED, Write

T = TypeVar("T")

_MANAGES: Final = re.compile(r"\s*CALL\s+(cluster|backup)\.", re.IGNORECASE)
_LOADS: Final = re.compile(r"\bLOAD\s+CSV\b", re.IGNORECASE)


@dataclass(slots=True)
class Remote:
    """Stands in for a transaction that is open on another member."""

    link: Link
    number: int

    def rollback(self) -> None:
        """Tell the other member to roll back, without waiting."""
        self.link.send(encode_frame(to_frame(Rollback(0, self.number))))


class MemberSession(Session):
    """A client of a member. The methods behave as on a single node, but may raise a ``ConsensusError``."""

    is_member = True
    _commits = "refuse"

    @classmethod
    def on_behalf(cls, endpoint: Endpoint, client: Client) -> MemberSession:
        """Return a session for a client of another member. It never forwards in turn."""
        name, address = client.principal, client.address
        session = cls(endpoint, client.protocol, name=name, address=address, is_connection=True, is_forwarded=True)
        session._imports = session._imports if client.may_import else ""
        session._is_remote = client.is_remote
        return session

    @property
    def _gateway(self) -> Gateway:
        return cast(Gateway, self._endpoint.gateway)

    # --- reads

    async def _freshen(self, task: Task, position: int = 0) -> None:
        """Wait until reads here satisfy the request's level, and include ``position`` if the log has it."""
        terms, member = self.terms, self._gateway.member
        if (age_ms := max_age_ms(terms.read)) is None:
            position = max(position, terms.bookmark, self._core.forwarded_position, 1)  # a joiner starts with nothing
        elif member.age_ns >= age_ms * 1_000_000:
            await self._held(task, self._gateway.catch_up(task, LeaderWait(terms.hold_ms)))
        if member.committed < position:
            await self._held(task, self._gateway.catch_up(task, LeaderWait(terms.hold_ms), position=position))
            if age_ms is None and member.committed < terms.bookmark:
                raise unknown_bookmark(terms.bookmark)

    async def _held(self, task: Task, work: Awaitable[T]) -> T:
        """Await work that the endpoint waits for when it stops, and that closing the session cancels."""
        self._endpoint.held[task] = self
        if self.is_closed:
            task.cancel()
        try:
            return await work
        finally:
            del self._endpoint.held[task]

    def close(self) -> None:
        super().close()
        for task, session in self._endpoint.held.items():
            if session is self:
                task.cancel()

    async def changes(self, after: int, limit: int, wait_ms: int, present: Callable[[Page], T]) -> T:
        await self._freshen(self.task(), after)
        return await super().changes(after, limit, wait_ms, present)

    async def outcome(self, request: str, since_us: int) -> Answered | None:
        self._admit(continues=True)
        await self._gateway.until(lambda: all(task.request != request for task in self._endpoint.held))
        await self._gateway.catch_up(self.task(), LeaderWait(self.terms.hold_ms))
        return await self.call(partial(self._engine.storage.outcome, request, None))

    async def perform(self, work: Callable[[Access], T], given: object = None) -> T:
        self._admit()
        task, terms = self.task(), self.terms
        await self._freshen(task)
        origin = await self._identified(None, task, given)
        access = _MemberAccess(self, task, loop=asyncio.get_running_loop(), origin=origin, terms=terms)
        self.terms = RequestOptions(hold_ms=terms.hold_ms)  # the level is met, and the key belongs to the transaction
        try:
            return await self._in_worker(task, partial(work, access))
        finally:
            self.terms = terms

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
        task, read_only = task or self.task(), read_only or self.read_only
        if transaction is None:
            is_local = read_only or as_of is not None or not (self._is_forwarded or query in self._gateway.texts)
            if is_local and not _MANAGES.match(query):  # an operator needs these most when there is no leader
                await self._freshen(task)
        else:
            is_local = not isinstance(self._core.transactions.find(self._owner, transaction), Remote)
        if is_local:
            how = {"task": task, "read_only": read_only, "transaction": transaction, "origin": origin, "as_of": as_of}
            try:
                return await super().run(query, parameters, present, **how)
            except NotLeader:
                if read_only or as_of is not None or transaction is not None:
                    raise
        self._admit(transaction is not None)
        started = self._engine.clock.monotonic_ns()
        try:
            if transaction is None:
                self._gateway.texts.add(query)
                origin = await self._identified(origin, task, parameters or {}, query)
                result = await self._write(query, parameters, task, origin)
            else:
                run = Run(0, query, read_only=read_only, origin=self._claimed(origin), as_of=to_wire(as_of))
                result = await self._held(task, self._run_remotely(transaction, run, parameters, task))
        except BaseException as error:
            super()._record(query, started, error=error)
            raise
        super()._record(query, started, result.row_count)
        task.is_shielded = True
        return present(result) if is_short(result) else await self._in_worker(task, partial(present, result))

    def _record(
        self,
        query: str,
        started_ns: int,
        rows: int | None = None,
        on_loop: bool = False,
        error: BaseException | None = None,
    ) -> None:
        if not isinstance(error, NotLeader):  # the statement turned out to write, and is not finished
            super()._record(query, started_ns, rows, on_loop, error)

    def _claimed(self, origin: Origin | None) -> Origin | None:
        """Return what the client may add to the origin of a transaction on another member."""
        return structs.replace(origin, principal=None) if origin and self._token else origin

    async def _identified(self, origin: Origin | None, task: Task, given: object, query: str = "") -> Origin:
        """Add a request id. A key counts for one token and statement, so a client cannot get another's answer."""
        if origin is not None and origin.request is not None:
            return origin
        if key := self.terms.key:
            scope = f"{self._token and self._token.name}\0{key}\0{query}"
            request = blake2b(scope.encode(errors="replace"), digest_size=12).hexdigest()
            if given is not None and self.terms.after is None:  # our clients send ``after``, and never reuse a key
                hashing = partial(fingerprint, given)
                request += hashing() if is_light(given) else await self._in_worker(task, hashing)
        else:
            request = os.urandom(12).hex()
        return Origin(request=request) if origin is None else structs.replace(origin, request=request)

    async def _write(
        self, query: str, parameters: Mapping[str, Any] | None, task: Task, claimed: Origin
    ) -> StatementResult:
        attempts, hold = Attempts(is_in_doubt=self.terms.repeated), LeaderWait(self.terms.hold_ms)
        origin, task.request = self._signed(claimed, None), claimed.request

        async def attempt(link: Link | None, after: int) -> StatementResult:
            if link is not None:
                terms = RequestOptions(after=after, repeated=attempts.is_in_doubt, hold_ms=self.terms.hold_ms)
                return await self._forward(link, Run(0, query, origin=origin, terms=terms), parameters, task, hold)
            own = structs.replace(origin, after=after)
            options = Options(
                cancellation=task,
                origin=own,
                answer=kept_answer,
                import_directory=self._imports,
                commit="submit",
                caller=self._caller(origin),
            )
            write = Write(self._gateway, self._in_worker, task, hold, own)
            return await write.statement(query, parameters, options, attempts.is_in_doubt)

        if self._gateway.member.leader not in (0, self._gateway.member.number):
            self._check_forwardable(query)
        return await self._held(task, self._at_leader(attempt, attempts, task, hold, self.terms.after))

    # --- reaching the leader

    async def _at_leader(
        self,
        attempt: Callable[[Link | None, int], Awaitable[T]],
        attempts: Attempts,
        task: Task,
        hold: LeaderWait,
        after: int | None = None,
    ) -> T:
        """Call ``attempt`` until it has an outcome, with the link to the leader (None here) and ``after``."""
        gateway, member, position = self._gateway, self._gateway.member, after
        while True:
            seen = term, leader = member.leading, member.leader
            if position is None or (after is None and not attempts.is_in_doubt):
                position = self._core.bookmark
            try:
                task.check_stopped()
                if not term and (self._is_forwarded or leader in (0, member.number)):
                    raise gateway.not_leader()
                return await attempt(None if term else await gateway.link(leader, task, hold), position)
            except MemoraDBError as error:
                if not attempts.may_retry(error) or (error.detail == OUTDATED and after is not None):
                    raise attempts.final(error) from None
                if hold.left() <= 0 or (self._is_forwarded and member.leader != member.number):
                    raise attempts.final(
                        error if isinstance(error, ProposalDropped) else gateway.not_leader()
                    ) from None
            await gateway.until(lambda seen=seen: (member.leading, member.leader) != seen, REVIEW_SECONDS)

    def _check_forwardable(self, query: str) -> None:
        if self._endpoint.is_local and _LOADS.search(query):
            raise self._gateway.not_leader("does not lead, and the leader cannot read this machine's files")

    async def _forward(
        self, link: Link, run: Run, parameters: Mapping[str, Any] | None, task: Task, hold: LeaderWait
    ) -> StatementResult:
        """Run a statement on the leader, within the rest of the task's time."""
        check_text(run.query)
        run.id, run.client = next(link.numbers), self._client()

        def encode() -> bytes:
            run.parameters, run.timeout_ms = for_peer(True, sendable, parameters), task.left_ms
            return encode_frame(to_frame(run))

        frame = encode() if is_light(parameters) else await self._in_worker(task, encode)
        return (await self._ask(link, run.id, frame, task, hold, run.query)).result(run.query)

    def _client(self) -> Client:
        may_import = bool(self._imports) and not self._endpoint.is_local
        return Client(self.principal, self.protocol, self._address, may_import, self._is_remote)

    async def _ask(
        self, link: Link, number: int, frame: bytes, task: Task, hold: LeaderWait, query: str = ""
    ) -> Answer:
        if link.is_closed:
            raise self._gateway.not_leader()
        link.send(frame, number)
        try:
            await self._gateway.answer(link, number, task, hold)
        finally:
            frames = link.take(number)
        last = cast(Done, from_frame(frames.pop()))
        if last.standing is not None:
            self._core.note_forwarded(last.standing.bookmark)

        def decode() -> Answer:
            return collect(iter([*map(from_frame, frames), last]).__next__, number, query)

        try:
            is_small = sum(len(frame.payload) for frame in frames) <= ON_LOOP_BYTES
            return decode() if is_small else await self._to_the_end(decode)
        except Cancelled:
            task.check_stopped()  # the reason may have been the time limit
            raise

    # --- transactions

    async def begin(
        self, name: Hashable, isolation: str = "serializable", timeout_ms: int | None = None, idle_ms: int | None = None
    ) -> None:
        await self._begin_within(self.task(), LeaderWait(self.terms.hold_ms), name, isolation, timeout_ms, idle_ms)

    async def _begin_within(
        self,
        task: Task,
        hold: LeaderWait,
        name: Hashable,
        isolation: str = "serializable",
        timeout_ms: int | None = None,
        idle_ms: int | None = None,
    ) -> None:
        async def attempt(link: Link | None, _: int) -> None:
            if link is None:
                # A transaction that only reads is never validated, so its snapshot must be current.
                await self._gateway.catch_up(task, hold)
                with self._gateway.in_transit():
                    if self._gateway.member.is_handing_over or not self._gateway.member.leading:
                        raise self._gateway.not_leader()
                    return await Session.begin(self, name, isolation, timeout_ms, idle_ms)
            remote = Remote(link, next(link.numbers))
            begin = Begin(
                remote.number, isolation, timeout_ms, RequestOptions(hold_ms=self.terms.hold_ms), self._client()
            )
            try:
                await self._ask(link, begin.id, encode_frame(to_frame(begin)), task, hold)
                task.check_stopped()
                self._core.transactions.begin(self._owner, name, lambda: cast(Transaction, remote), idle_ms)
            except BaseException:
                remote.rollback()
                raise

        self._admit()
        await self._held(task, self._at_leader(attempt, Attempts(writes=False), task, hold))

    async def _run_remotely(
        self, name: Hashable, run: Run, parameters: Mapping[str, Any] | None, task: Task
    ) -> StatementResult:
        self._check_forwardable(run.query)
        with self._core.transactions.use(self._owner, name) as found:
            remote = cast(Remote, found)
            run.transaction = remote.number
            try:
                return await self._forward(remote.link, run, parameters, task, LeaderWait(self.terms.hold_ms))
            except (ConnectionLost, TransactionClosed, *REFUSALS) as error:
                remote.rollback()
                raise lost_transaction() from error

    async def commit(self, name: Hashable, origin: Origin | None = None) -> Committed:
        self._admit(continues=True)
        has_id = self.terms.key or (origin and origin.request)
        task, attempts, hold = self.task(), Attempts(), LeaderWait(self.terms.hold_ms)
        origin = await self._identified(origin, task, name if isinstance(name, str) else None)
        task.is_shielded, task.request = True, origin.request
        after = self.terms.after
        if not has_id or self._core.transactions.find(self._owner, name) is not None:
            after = self._core.bookmark
            try:
                return await self._commit_once(name, origin, task, hold)
            except MemoraDBError as error:
                if not attempts.may_retry(error) or self._is_forwarded:
                    raise
        if self.read_only:  # there is nothing to rule out, and this client must not add to the log
            raise lost_transaction()

        async def settle(link: Link | None, after: int) -> Committed:
            return await self._commit(link and Remote(link, 0), origin, task, hold, after)

        return await self._held(task, self._at_leader(settle, Attempts(is_in_doubt=True), task, hold, after))

    async def _commit_once(self, name: Hashable, origin: Origin, task: Task, hold: LeaderWait) -> Committed:
        try:
            with self._gateway.in_transit():
                transaction = self._core.transactions.end(self._owner, name)
                return await self._held(task, self._commit(transaction, origin, task, hold))
        except REFUSALS as error:
            raise lost_transaction() from error

    async def _commit(
        self,
        transaction: Transaction | Remote | None,
        origin: Origin,
        task: Task,
        hold: LeaderWait,
        after: int | None = None,
    ) -> Committed:
        """Run ``Write.commit``, here or on the member that has the transaction."""
        if not isinstance(transaction, Remote):
            origin = structs.replace(self._signed(origin, transaction), after=after)
            return await Write(self._gateway, self._in_worker, task, hold, origin).commit(transaction)
        link, terms = transaction.link, RequestOptions(after=after, hold_ms=self.terms.hold_ms)
        commit = Commit(next(link.numbers), transaction.number, self._claimed(origin), terms, self._client())
        summary = (await self._ask(link, commit.id, encode_frame(to_frame(commit)), task, hold)).summary
        return Committed(summary["position"], summary["transaction"], Counters())


@dataclass(frozen=True, kw_only=True)
class _MemberAccess(Access):
    """Hands the statements of a worker to the session's loop."""

    loop: asyncio.AbstractEventLoop
    origin: Origin
    """Holds the request id of the commit."""
    terms: RequestOptions
    name: Hashable = None
    """The name of the open transaction, if any."""

    def _call(self, work: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self.loop).result()

    def _step(self) -> Task:
        """Return a task for one step. It has its own share of the workers, because this thread waits for it."""
        self._task.check_stopped()
        task = self.session.task(self._task.left_ms)
        task.client = (task.client, "step")
        return task

    def execute(self, query: str, parameters: Mapping[str, Any] | None = None) -> Result:
        session = cast(MemberSession, self.session)
        result = self._call(session.run(query, parameters, Result, task=self._step(), transaction=self.name))
        if result.summary.position is not None:
            self._call(session._freshen(self._step()))  # for ``snapshot``
        return result

    def transaction(self, work: Callable[[Access], None]) -> None:
        """Run ``work`` again even if its commit is in doubt: all runs have one request id, so one of them counts."""
        session = cast(MemberSession, self.session)
        attempts, hold = Attempts(is_in_doubt=self.terms.repeated), LeaderWait(self.terms.hold_ms)

        def roll_back(name: Hashable) -> None:
            with suppress(TransactionClosed):
                session.rollback(name)

        @contextmanager
        def begin() -> Generator[Hashable]:
            self._call(session._begin_within(self._step(), hold, name := object()))
            try:
                yield name
            except BaseException:
                self.loop.call_soon_threadsafe(roll_back, name)
                raise

        def attempt(name: Hashable) -> None:
            work(replace(self, name=name))
            task = self._step()
            task.is_shielded = True
            try:
                self._call(session._commit_once(name, self.origin, task, hold))
            except MemoraDBError as error:
                raise (lost_transaction() if attempts.may_retry(error) else error) from None

        try:
            run_retried(begin, attempt, ATTEMPTS, session._engine.clock, session._engine.random)
        except MemoraDBError as error:
            raise (in_doubt(error.message) if attempts.is_in_doubt else error) from None
        self._task.is_shielded = True
