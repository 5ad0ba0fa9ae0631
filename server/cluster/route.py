"""The route on a member of a cluster.

Reads run here, once the member is as fresh as their level demands. One that names no level and brings no bookmark is
linearizable, since its client may just have written through another member. Writes and explicit transactions run on the
leader, which may be this member. While there is none, they are held. Every write has a request id, so it can be sent
again. Only a read-only transaction that accepts a stale state runs here.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Generator, Mapping
from contextlib import contextmanager, nullcontext, suppress
from typing import Final, TypeVar

from memoradb.core.caller import ADMINISTRATION, Caller
from memoradb.core.errors import MemoraDBError, MemQLError, NotLeader, ProposalDropped
from memoradb.core.outcomes import is_in_doubt
from memoradb.memql.plan.logical import LogicalPlan
from memoradb.memql.result import StatementResult
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Committed, Transaction

from ..core import SessionCore
from ..formats.messages import Client, Run
from ..forwarding.link import Link
from ..forwarding.sender import Remote, Sender
from ..forwarding.waits import REVIEW_SECONDS, Hold
from ..options import RequestOptions, ServerStatus, max_age_ms, restricted, unknown_bookmark
from ..request import NOT_NOW, NotNow, Request, signed
from ..running.attempts import REFUSALS, Attempts, lost_transaction
from ..running.disk_waits import Pending
from ..running.local_route import LocalRoute
from ..running.on_loop import OnLoop
from ..running.scheduler import Task
from ..running.short_statements import SHORT_MAX, SHORT_TEXT_MAX, Usage
from ..running.workers import Workers
from ..running.writes import identified
from .gateway import Gateway
from .member import Member
from .writes import LeaderWrite

T = TypeVar("T")

_WEAKER_READ: Final = (
    "To read what this member has, which may be old, ask for the read level `stale`: with read='stale', --read stale, "
    "the header `Memoradb-Read: stale`, or over Bolt the metadata {'memoradb.read': 'stale'}."
)

_ABOUT_MEMBER: Final = frozenset(("db.checkpoint", "db.copies", "dbms.listTransactions", "dbms.killTransactions"))
"""The procedures, besides those of ``ADMINISTRATION``, that concern this member and not the graph."""


class ClusterRoute(Sender):
    """A ``Route`` that behaves as a single server's, but may raise a ``ConsensusError``."""

    commits_alone = False

    def __init__(self, member: Member, core: SessionCore, workers: Workers) -> None:
        super().__init__(core, workers)
        self.member = member
        self._gateway, self._local = Gateway(member, core), LocalRoute(core, workers, "refuse")
        storage, group = core.database.storage, self._gateway.group
        self._on_loop = OnLoop(core, workers, lambda: group.join(storage.store.position))
        self._write_texts: set[str] = set()
        """The statements that are known to need the leader."""

    # --- reads

    async def freshen(self, options: RequestOptions, task: Task, position: int = 0) -> None:
        member, age_ms = self.member, _allowed_age_ms(options)
        if age_ms is None:
            position = max(position, self._needed(options))
        elif member.age_ns >= age_ms * 1_000_000:
            with _naming_weaker_read():
                await self._gateway.catch_up(task, Hold(options.hold_ms))
        if member.committed < position:
            with _naming_weaker_read() if age_ms is None else nullcontext():
                await self._gateway.catch_up(task, Hold(options.hold_ms), position=position)
            if age_ms is None and member.committed < options.bookmark:
                raise unknown_bookmark(options.bookmark)

    def _needed(self, options: RequestOptions) -> int:
        return max(options.bookmark, self._core.forwarded_position)

    async def outcome(self, request_id: str, options: RequestOptions, task: Task) -> Answered | None:
        await self._gateway.catch_up(task, Hold(options.hold_ms))
        return await self._local.outcome(request_id, options, task)

    async def _plan(self, request: Request, task: Task) -> LogicalPlan | None:
        """Return a statement's plan, or None if it has none on this member's graph. Running it then says why."""

        def prepare() -> LogicalPlan | None:
            with suppress(MemQLError):
                return database.query_engine.prepare(request.text, database.storage.snapshot()).plan.logical

        database = self._core.database
        return await self._workers.run(task, prepare)

    def _is_stale(self, options: RequestOptions) -> bool:
        if (age_ms := _allowed_age_ms(options)) is None:
            return self.member.committed < self._needed(options)
        return self.member.age_ns >= age_ms * 1_000_000

    async def _freshen_for(self, request: Request, task: Task) -> None:
        if self._is_stale(options := request.options):
            # Planning in a worker first is the price of a read that is going to wait anyway.
            is_known = self._core.short.get(request.text) is not None
            if is_known or not (plan := await self._plan(request, task)) or _reads_here(plan):
                await self.freshen(options, task)

    # --- statements

    def try_run(
        self, caller: Caller, request: Request, task: Task, usage: Usage, present: Callable[[StatementResult], T]
    ) -> T | Pending[T] | NotNow:
        if request.transaction is not None:
            if isinstance(self._core.transactions.find(request.owner, request.transaction), Remote):
                return NOT_NOW
        elif caller.is_forwarded or self._is_stale(request.options):
            return NOT_NOW
        return self._local.try_run(caller, request, task, usage, present)

    async def run(self, caller: Caller, request: Request, task: Task, present: Callable[[StatementResult], T]) -> T:
        if request.transaction is not None:
            if not isinstance(self._core.transactions.find(request.owner, request.transaction), Remote):
                return await self._local.run(caller, request, task, present)
            result = await self._run_remotely(caller, request, task)
        else:
            is_read = request.read_only or request.as_of is not None
            if is_read or not (caller.is_forwarded or request.text in self._write_texts):
                await self._freshen_for(request, task)
                with suppress(*() if is_read else (NotLeader,)):  # it turns out to write
                    return await self._local.run(caller, request, task, present)
            if len(self._write_texts) >= SHORT_MAX:
                self._write_texts.clear()
            if len(request.text) <= SHORT_TEXT_MAX:
                self._write_texts.add(request.text)
            result = await self._write(caller, request, task)
        task.is_shielded = True
        return await self._local.presented(result, task, present)

    async def _write(self, caller: Caller, request: Request, task: Task) -> StatementResult:
        origin = signed(caller, await identified(caller, request, task, self._workers))
        wait = Hold(request.options.hold_ms)

        async def attempt(link: Link | None, options: RequestOptions) -> StatementResult:
            if link is not None:
                run = Run(0, request.text, origin=origin, terms=restricted(_forwarded(options), caller.spaces))
                return await self._forward(link, run, caller, request, task, wait)
            write = LeaderWrite(self._gateway, self._on_loop, task, origin, options, wait)
            return await write.statement(request, self._local.options(caller, request, task))

        if self.member.leader not in (0, self.member.number):
            await self._check_forwardable(caller, request, task)
        return await self._at_leader(attempt, caller, request.options, task, wait)

    # --- reaching the leader

    async def _at_leader(
        self,
        attempt: Callable[[Link | None, RequestOptions], Awaitable[T]],
        caller: Caller,
        options: RequestOptions,
        task: Task,
        wait: Hold,
        writes: bool = True,
    ) -> T:
        """Call ``attempt`` until it has an outcome, with the link to the leader, or None if that is this member."""
        gateway, member = self._gateway, self.member

        def give_up(error: MemoraDBError) -> MemoraDBError | None:
            if wait.left() <= 0 or (caller.is_forwarded and member.leader != member.number):
                return error if isinstance(error, ProposalDropped) else gateway.not_leader()

        attempts = Attempts(options, give_up, writes)
        while True:
            seen = term, leader = member.leading, member.leader
            with attempts:
                task.check_wait()
                if not term and (caller.is_forwarded or leader in (0, member.number)):
                    raise gateway.not_leader()
                link = None if term else await gateway.link(leader, task, wait)
                return await attempt(link, attempts.sending(self._core.bookmark))
            await gateway.until(lambda seen=seen: (member.leading, member.leader) != seen, REVIEW_SECONDS)

    async def _check_forwardable(self, caller: Caller, request: Request, task: Task) -> None:
        if (
            caller.is_local
            and (caller.import_directory or caller.import_hosts)
            and (plan := await self._plan(request, task))
            and plan.reads_files
        ):
            raise self._gateway.not_leader("does not lead, and the leader cannot read this machine's files")

    def check_writes_here(self) -> None:
        if not self.member.leading:
            raise self._gateway.not_leader("does not lead, and an import runs on the leader's machine and directory")

    def _client(self, caller: Caller) -> Client:
        may_import = bool(caller.import_directory or caller.import_hosts) and not caller.is_local
        is_remote, lacks = not caller.is_local, caller.lacks.value
        return Client(caller.name, caller.protocol, caller.address, may_import, is_remote, lacks, person=caller.person)

    def _unreachable(self) -> MemoraDBError:
        return self._gateway.not_leader()

    async def _answered(self, link: Link, number: int, task: Task, wait: Hold) -> None:
        await self._gateway.answer(link, number, task, wait)

    def _heard(self, position: int) -> None:
        self._core.note_forwarded(position)

    # --- transactions

    async def begin(self, caller: Caller, request: Request, task: Task) -> None:
        if request.read_only and max_age_ms(request.options.read):  # Neo4j's drivers put most reads in a transaction
            await self.freshen(request.options, task)
            return await self._local.begin(caller, request, task)
        gateway, wait = self._gateway, Hold(request.options.hold_ms)

        async def attempt(link: Link | None, options: RequestOptions) -> None:
            if link is None:
                # A transaction that only reads is never validated, so its snapshot must be current.
                await gateway.catch_up(task, wait)
                with gateway.in_transit():
                    if self.member.is_handing_over or not self.member.leading:
                        raise gateway.not_leader()
                    return await self._local.begin(caller, request, task)
            await self._begin_remotely(link, caller, request, task, wait)

        options = RequestOptions(hold_ms=request.options.hold_ms)
        with _naming_weaker_read() if request.read_only else nullcontext():
            await self._at_leader(attempt, caller, options, task, wait, writes=False)

    async def commit(self, caller: Caller, request: Request, task: Task) -> Committed:
        transactions, name, after = self._core.transactions, request.transaction, request.options.after
        origin, wait = await identified(caller, request, task, self._workers), Hold(request.options.hold_ms)

        async def commit(transaction: Transaction | Remote | None, after: int | None) -> Committed:
            options = RequestOptions(after=after, hold_ms=request.options.hold_ms)
            if not isinstance(transaction, Remote):
                own = signed(caller, origin, transaction and transaction.origin)
                return await LeaderWrite(self._gateway, self._on_loop, task, own, options, wait).commit(transaction)
            return await self._commit_remotely(transaction, caller, origin, options, task, wait)

        if not request.has_id or transactions.find(request.owner, name) is not None:
            after = self._core.bookmark
            try:
                with self._gateway.in_transit():
                    return await commit(transactions.end(request.owner, name), None)
            except REFUSALS as error:
                raise lost_transaction() from error
            except MemoraDBError as error:
                if not is_in_doubt(error) or caller.is_forwarded:
                    raise
        if caller.is_read_only:  # there is nothing to rule out, and this client must not add to the log
            raise lost_transaction()

        async def settle(link: Link | None, options: RequestOptions) -> Committed:
            return await commit(link and Remote(link, 0), options.after)

        return await self._at_leader(settle, caller, RequestOptions(after=after, repeated=True), task, wait)

    # --- the member

    def status(self) -> ServerStatus:
        return ServerStatus(self._core.bookmark, self.member.number, self.member.leader)

    def bolt_addresses(self, database: str) -> tuple[list[str], str]:
        return self.member.operator.bolt_addresses()

    def health(self) -> dict[str, object]:
        return self.member.operator.health()

    def metrics(self) -> Mapping[str, float]:
        return self.member.operator.metrics() | {"cluster_catch_ups": self._gateway.catch_ups}

    def close(self) -> None:
        self._gateway.close()


@contextmanager
def _naming_weaker_read() -> Generator[None]:
    """Tell a read that fails for lack of a majority how to do without one."""
    try:
        yield
    except NotLeader as error:
        error.hint = f"{error.hint} {_WEAKER_READ}"
        raise


def _allowed_age_ms(options: RequestOptions) -> float | None:
    """Like ``max_age_ms``, but a missing bookmark allows no age."""
    age_ms = max_age_ms(options.read)
    return 0 if age_ms is None and not options.bookmark else age_ms


def _reads_here(plan: LogicalPlan) -> bool:
    """Return whether a statement answers from this member's graph, unlike a write or the member's status."""
    return plan.read_only and ADMINISTRATION.isdisjoint(plan.calls) and _ABOUT_MEMBER.isdisjoint(plan.procedures)


def _forwarded(options: RequestOptions) -> RequestOptions:
    return RequestOptions(after=options.after, repeated=options.repeated, hold_ms=options.hold_ms)
