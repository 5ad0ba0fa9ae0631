"""Run writes on the leader, so that each request has one outcome and no outcome rests on an outdated state.

A write is applied and proposed in one step. Its wait for a majority then happens on the event loop. A short write also
runs there, which saves two handoffs between threads.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from time import thread_time_ns
from typing import Any, Final, cast

from msgspec import structs

from memoradb.core.cancellation import Cancellation
from memoradb.core.clock import Clock
from memoradb.core.errors import (
    ArgumentError,
    DeadlineExceeded,
    DiskFull,
    DuplicateRequest,
    MemoraDBError,
    NotLeader,
    ProposalDropped,
)
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.memql.result import StatementResult
from memoradb.storage.history import Answered
from memoradb.storage.store.requests import RequestTable
from memoradb.storage.transactions.transaction import Committed, Transaction
from memoradb.storage.view import Counters

from ..attempts import REFUSALS, VERDICTS, in_doubt, lost_transaction
from ..retried import check_kept_error, kept_error, kept_result
from ..scheduler import Task
from ..session import LOOP_BUDGET_NS
from .fingerprints import check_fingerprint
from .gateway import CANCEL_SECONDS, Gateway, LeaderWait

OUTDATED: Final = "OutdatedRequest"
"""The ``detail`` of the refusal of a request whose ``after`` is older than the table of requests."""

MAKE_WAY_SECONDS: Final = 2.0
"""How long a write that does not fit on the disk waits for another member to take over."""

QUORUM_SECONDS: Final = 60.0
"""Maximum wait for a majority while this member leads. A leader without one steps down much sooner."""


class _Budget(Cancellation):
    """Limits a write on the loop by processor time, so that a busy machine does not send it to a worker."""

    def __init__(self, clock: Clock) -> None:
        self._began_ns, self._end_ns = clock.monotonic_ns(), 0
        super().__init__(clock, self._began_ns + 10 * LOOP_BUDGET_NS)  # in case it waits for something

    def check(self) -> None:
        if (
            self._clock.monotonic_ns() > self._began_ns + LOOP_BUDGET_NS // 2
        ):  # reading the processor time is a system call
            self._end_ns = self._end_ns or thread_time_ns() + LOOP_BUDGET_NS // 2
            if thread_time_ns() > self._end_ns:
                self.end_by(0)
            super().check()


class Write:
    """One attempt at a write, in one term of this member's leadership."""

    def __init__(
        self,
        gateway: Gateway,
        in_worker: Callable[[Task, Callable[[], Any]], Awaitable[Any]],
        task: Task,
        hold: LeaderWait,
        origin: Origin,
    ) -> None:
        self._gateway, self._in_worker, self._task, self._hold, self._origin = gateway, in_worker, task, hold, origin
        self._storage = gateway.core.database.storage
        self._term, self._store = gateway.member.leading, self._storage.store
        self._requests = cast(RequestTable, self._store.requests)

    async def statement(
        self, query: str, parameters: Mapping[str, Any] | None, options: Options, is_repeated: bool
    ) -> StatementResult:
        """Run a statement, or return the result of an earlier attempt. Errors are as ``Attempts`` expects."""
        if not is_repeated and (self._origin.after or 0) < self._requests.floor:
            raise ProposalDropped("The request is too old to be told from a repetition.", detail=OUTDATED)
        try:
            try:
                result = await self._execute(query, parameters, options)
            except REFUSALS as error:
                if self._is_applied():  # earlier batches of IN TRANSACTIONS
                    raise in_doubt(error.message) from error
                raise
            except VERDICTS as error:
                if not self._is_applied():
                    await (self._record(kept_error(error)) if is_repeated else self._confirm())
                raise
            # Its request id puts even a write that changed nothing into the log.
            await self._committed(result.summary.position or 0)
        except DuplicateRequest as duplicate:
            return kept_result(await self._first(duplicate), query)
        except DiskFull:
            await self._make_way()
            raise
        return result

    async def commit(self, transaction: Transaction | None) -> Committed:
        """Commit a transaction. Without one, return the request's earlier commit, or rule it out for good."""
        try:
            if transaction is None:
                await self._record(kept_error(lost_transaction()))
                raise lost_transaction()
            member = self._gateway.member  # a leader pauses briefly for each change of membership
            await self._gateway.until(lambda: member.leading or member.leader != member.number, CANCEL_SECONDS)
            committed = await self._in_worker(self._task, partial(self._submit, transaction))
        except DuplicateRequest as duplicate:
            check_kept_error(first := await self._first(duplicate))
            return Committed(first.position, first.transaction, Counters())
        except DiskFull:
            await self._make_way()
            raise
        await self._committed(committed.position)
        return committed

    async def _make_way(self) -> None:
        """Raise ``NotLeader`` if another member, which may have room, can take the write."""
        if self._gateway.member.make_way() and not self._is_applied():
            if await self._gateway.until(lambda: not self._leads(), MAKE_WAY_SECONDS):
                raise NotLeader("The leader's disk is full, and it is handing over.")

    def _submit(self, transaction: Transaction) -> Committed:
        overlay = transaction.overlay
        if overlay.counters != Counters() or not overlay.changeset().is_empty:
            transaction.origin = self._origin  # its request id would put even a reader into the log
        return transaction.commit(wait=False)

    def _is_applied(self) -> bool:
        return self._requests.find(self._origin.request or "") is not None

    async def _execute(self, query: str, parameters: Mapping[str, Any] | None, options: Options) -> StatementResult:
        gateway, lock, task = self._gateway, self._storage.writer_lock, self._task
        engine = gateway.core.database.query_engine
        execute = partial(engine.execute, query, parameters, options=options)
        if not gateway.texts.is_short(query):
            return await self._in_worker(task, execute)
        while not lock.try_acquire():
            # Only one short write waits in a worker. A queue there would keep the lock from the loop for good.
            if not gateway.detours:
                with gateway.detour():
                    return await self._in_worker(task, execute)
            await gateway.until(lambda: not gateway.detours or task.is_stopped)
            task.check_stopped()
        try:
            gateway.group.join(self._store.position)
            return execute(options=structs.replace(options, cancellation=_Budget(engine.clock)))
        except DeadlineExceeded:
            pass  # it had no effect, and starts again in a worker
        finally:
            lock.release()
        gateway.texts.overran(query)
        return await self._in_worker(task, execute)

    async def _committed(self, position: int) -> None:
        """Wait until what this member applied up to ``position`` is committed, or raise ``OutcomeUnknown``."""
        store, storage, member, task = self._store, self._storage, self._gateway.member, self._task

        def is_decided() -> bool:
            return store.snapshot().position >= position or storage.store is not store

        await self._gateway.until(
            lambda: is_decided() or member.leader != member.number or task.is_stopped, QUORUM_SECONDS
        )
        if not is_decided():
            await self._gateway.until(lambda: is_decided() or task.is_stopped, self._hold.left())
            await self._gateway.until(is_decided, CANCEL_SECONDS / 2 if task.is_stopped else 0)
        if store.snapshot().position < position:
            raise in_doubt("No majority has confirmed it.")

    async def _confirm(self) -> None:
        """Raise ``NotLeader`` unless the state that an attempt without effect has read was current."""
        store, gateway = self._store, self._gateway
        position = store.position
        await gateway.catch_up(self._task, self._hold)
        await gateway.until(lambda: store.snapshot().position >= position or not self._leads(), self._hold.left())
        if store.snapshot().position < position or not self._leads():
            raise NotLeader("The leader has changed.")

    def _leads(self) -> bool:
        return 0 < self._term == self._gateway.member.leading and self._storage.store is self._store

    async def _record(self, answer: bytes) -> None:
        """Commit an outcome without effect, so that an attempt that is still on its way cannot have one."""

        def submit() -> int:
            with self._storage.begin(exclusive=True, origin=structs.replace(self._origin, answer=answer)) as own:
                if not self._leads():
                    raise NotLeader("The leader has changed.")
                return own.commit(wait=False).position

        await self._committed(await self._in_worker(self._task, submit))

    async def _first(self, duplicate: DuplicateRequest) -> Answered:
        """Return the commit of an earlier attempt."""
        await self._committed(duplicate.first)
        request, storage = self._origin.request or "", self._storage
        try:
            found = await self._in_worker(self._task, partial(storage.outcome, request, None))
            await self._in_worker(self._task, partial(check_fingerprint, storage.history, request, duplicate.first))
        except ArgumentError:
            raise
        except MemoraDBError as error:
            raise in_doubt(error.message) from error
        if found is None:
            raise in_doubt("Its first attempt is no longer known.")
        return found
