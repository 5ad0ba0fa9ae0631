"""Run requests in this process, on the event loop or in a worker as ``on_loop`` decides."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import nullcontext
from functools import partial
from typing import Any, TypeVar

from memoradb.core.caller import Caller
from memoradb.core.origin import Origin
from memoradb.memql.options import CommitMode, Options
from memoradb.memql.result import StatementResult
from memoradb.storage.history import Answered
from memoradb.storage.transactions.transaction import Committed, Transaction

from ..core import SessionCore
from ..options import RequestOptions, ServerStatus, max_age_ms, unknown_bookmark
from ..request import NOT_NOW, NotNow, Request, signed
from ..transport.runs import is_short
from .disk_waits import Pending
from .on_loop import OnLoop
from .scheduler import Task
from .short_statements import Usage
from .workers import Workers
from .writes import Write, identified, identify, is_quick_to_identify

T = TypeVar("T")


class LocalRoute:
    """The ``Route`` of a single server or holder. A member has one that refuses to commit, for its reads."""

    commits_alone = True

    def __init__(self, core: SessionCore, workers: Workers, commits: CommitMode = "wait") -> None:
        self._core, self._workers, self._engine = core, workers, core.database.query_engine
        self._commits: CommitMode = commits
        self._on_loop = OnLoop(core, workers)

    def try_run(
        self, caller: Caller, request: Request, task: Task, usage: Usage, present: Callable[[StatementResult], T]
    ) -> T | Pending[T] | NotNow:
        if request.options.bookmark and self._commits == "wait":
            self._check_bookmark(request.options)
        if request.transaction is not None:
            with self._core.transactions.use(request.owner, request.transaction) as inside:
                options = self.options(caller, request, task, inside)
                return self._on_loop.attempt(request, task, usage, options, inside, present)
        options = self.options(caller, request, task)
        if not usage.writes:
            return self._on_loop.attempt(request, task, usage, options, None, present)
        if request.read_only or not request.has_id:
            return self._on_loop.try_write(request, task, usage, options, present)
        if not is_quick_to_identify(request):
            return NOT_NOW
        origin = identify(caller, request, task)
        if options.origin is None or origin is not request.origin:  # otherwise the options have it signed already
            options.origin = signed(caller, origin)
        return self._write(task, options.origin, request.options).try_statement(request, usage, options, present)

    async def run(self, caller: Caller, request: Request, task: Task, present: Callable[[StatementResult], T]) -> T:
        core, name = self._core, request.transaction
        if request.options.bookmark and self._commits == "wait":
            await self.freshen(request.options, task)
        with nullcontext() if name is None else core.transactions.use(request.owner, name) as inside:
            options, usage = self.options(caller, request, task, inside), core.usage(request, task)
            if usage is not None and not usage.writes:  # it has had to wait for its read level
                if (shown := self._on_loop.attempt(request, task, usage, options, inside, present)) is not NOT_NOW:
                    return shown
            if name is None and self._commits == "wait" and not request.read_only and request.has_id:
                origin = await identified(caller, request, task, self._workers)
                result = await self._write(task, signed(caller, origin), request.options).statement(request, options)
                return await self.presented(result, task, present)
            return await self._workers.run(task, lambda: present(core.execute(request, task, options, inside)))

    def options(self, caller: Caller, request: Request, task: Task, inside: Transaction | None = None) -> Options:
        """Return the engine's options for a request."""
        return Options(
            cancellation=task,
            read_only=request.read_only,
            as_of=request.as_of,
            origin=signed(caller, request.origin, inside and inside.origin),
            import_directory=caller.import_directory,
            commit=self._commits,
            caller=caller,
            metadata=request.metadata,
            has_own_spaces=request.options.own_spaces,
        )

    async def presented(self, result: StatementResult, task: Task, present: Callable[[StatementResult], T]) -> T:
        """Return ``present`` of a result, on the loop if it is short."""
        return present(result) if is_short(result) else await self._workers.run(task, partial(present, result))

    async def begin(self, caller: Caller, request: Request, task: Task) -> None:
        engine: Any = self._engine  # outside a procedure, it begins no nested transaction
        begin = partial(engine.begin, request.isolation, request.timeout_ms, caller.origin, caller.spaces)
        self._core.transactions.begin(request.owner, request.transaction, begin, request.idle_ms)

    async def commit(self, caller: Caller, request: Request, task: Task) -> Committed:
        transactions, name, origin = self._core.transactions, request.transaction, request.origin
        is_repeat = False
        if request.has_id:
            origin = await identified(caller, request, task, self._workers)
            is_repeat = not caller.is_read_only and transactions.find(request.owner, name) is None
        transaction = None if is_repeat else transactions.end(request.owner, name)
        if transaction is not None and (committed := transaction.try_commit_reads()) is not None:
            return committed
        origin = signed(caller, origin, transaction and transaction.origin)
        return await self._write(task, origin, request.options).commit(transaction)

    def _write(self, task: Task, origin: Origin, options: RequestOptions) -> Write:
        return Write(self._on_loop, task, origin, options)

    async def freshen(self, options: RequestOptions, task: Task, position: int = 0) -> None:
        self._check_bookmark(options)

    def _check_bookmark(self, options: RequestOptions) -> None:
        if options.bookmark > self._core.bookmark and max_age_ms(options.read) is None:
            raise unknown_bookmark(options.bookmark)

    async def outcome(self, request_id: str, options: RequestOptions, task: Task) -> Answered | None:
        storage = self._engine.storage
        if storage.store.requests is None or storage.store.requests.find(request_id) is None:
            return None
        return await self._workers.run(task, partial(storage.pipeline.outcome, request_id))

    def check_writes_here(self) -> None:
        pass

    def status(self) -> ServerStatus:
        return ServerStatus(self._engine.storage.position)

    def bolt_addresses(self, database: str) -> tuple[list[str], str]:
        return [], ""

    def health(self) -> dict[str, object]:
        return {"mode": "single", "role": "leader", "nodes": 1}

    def metrics(self) -> Mapping[str, float]:
        return {}

    def close(self) -> None:
        pass
