"""Run a write so that it has one outcome, however often it is sent. The proof is the database's request table."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from functools import partial
from hashlib import blake2b
from typing import Any, TypeVar, cast

from msgspec import structs

from memoradb.core.caller import Caller
from memoradb.core.errors import ArgumentError, DeadlineExceeded, DuplicateRequest, MemoraDBError, ProposalDropped
from memoradb.core.origin import FINGERPRINT, Origin
from memoradb.core.outcomes import in_doubt
from memoradb.memql.options import CommitMode, Options
from memoradb.memql.result import StatementResult
from memoradb.storage.history import Answered
from memoradb.storage.store.requests import RequestTable
from memoradb.storage.transactions.transaction import Committed, Transaction
from memoradb.storage.view import Counters

from ..formats.messages import encode_value, to_wire
from ..options import RequestOptions
from ..request import NOT_NOW, NotNow, Request
from ..transport.runs import is_light
from .attempts import OUTDATED, REFUSALS, VERDICTS, lost_transaction
from .disk_waits import Pending
from .on_loop import OnLoop
from .scheduler import Task
from .short_statements import Usage
from .stored_answers import check_kept_error, kept_answer, kept_error, kept_result
from .workers import Workers

T = TypeVar("T")


def is_quick_to_identify(request: Request) -> bool:
    """Return whether ``identify`` may run on an event loop."""
    return not request.options.key or request.options.after is not None or is_light(request.parameters)


async def identified(caller: Caller, request: Request, task: Task, workers: Workers) -> Origin:
    """Call ``identify``, in a worker if it takes long."""
    work = partial(identify, caller, request, task)
    return work() if is_quick_to_identify(request) else await workers.run(task, work)


def identify(caller: Caller, request: Request, task: Task) -> Origin:
    """Return the request's origin with an id. A key holds for one token and text, so none gets another's answer."""
    origin, key = request.origin or Origin(), request.options.key
    if origin.request is None and not key:
        origin = structs.replace(origin, request=os.urandom(12).hex())
    elif origin.request is None:
        id = _hashed(caller.token, key, request.text, *_scope(caller))
        given = (request.parameters or {}) if request.text else request.transaction
        if request.options.after is None and not isinstance(given, int):  # our clients never reuse a key
            id += _fingerprint(given)
        origin = structs.replace(origin, request=id)
    elif caller.token and caller.is_restricted and not caller.is_forwarded:
        # It could name the request of a caller who sees more.
        origin = structs.replace(origin, request=_hashed(caller.token, origin.request))
    task.request = origin.request
    return origin


def _hashed(*parts: object) -> str:
    return blake2b("\0".join(map(str, parts)).encode(errors="replace"), digest_size=12).hexdigest()


def _scope(caller: Caller) -> list[str]:
    """Return what tells apart the restricted callers that share a token."""
    return [caller.spaces.home] if caller.spaces and caller.is_restricted else []


def _fingerprint(given: object) -> str:
    """Return the suffix that tells a repeated request from another with its key. The order of keys does not matter."""

    def plain(value: Any) -> str:
        return encode_value(to_wire(value)).hex()

    try:
        text = json.dumps(given, sort_keys=True, default=plain)
    except TypeError, ValueError, RecursionError:
        text = ""  # no statement accepts such a value
    return FINGERPRINT + blake2b(text.encode(), digest_size=8).hexdigest()


class Write:
    """One attempt at a write. Its errors are as ``Attempts`` expects them. A leader adds the waits for its majority."""

    _commits: CommitMode = "wait"

    def __init__(self, on_loop: OnLoop, task: Task, origin: Origin, options: RequestOptions) -> None:
        self._on_loop, self._workers, self._task, self._is_repeated = on_loop, on_loop.workers, task, options.repeated
        self._origin = structs.replace(origin, after=options.after)
        self._storage = on_loop.core.engine.storage
        # Keeping the whole store would keep its files mapped, and on Windows block a purge that the request awaits.
        self._requests = cast(RequestTable, self._storage.store.requests)

    def try_statement(
        self, request: Request, usage: Usage, options: Options, present: Callable[[StatementResult], T]
    ) -> T | Pending[T] | NotNow:
        """Run a short statement on the loop, unless its outcome may depend on an earlier attempt."""
        if self._is_repeated or self._is_outdated() or self._is_applied():
            return NOT_NOW
        try:
            return self._on_loop.try_write(request, self._task, usage, self._recording(options), present)
        except DuplicateRequest:  # a worker has committed it just now
            return NOT_NOW

    def _is_outdated(self) -> bool:
        return self._origin.after is not None and self._origin.after < self._requests.floor

    def _recording(self, options: Options) -> Options:
        return structs.replace(options, origin=self._origin, answer=kept_answer, commit=self._commits)

    async def statement(self, request: Request, options: Options) -> StatementResult:
        """Run a statement, or return the result of an earlier attempt."""
        if not self._is_repeated and self._is_outdated():
            raise ProposalDropped("The request is too old to be told from a repetition.", detail=OUTDATED)
        options, was_applied = self._recording(options), self._is_applied()
        try:
            try:
                result = await self._on_loop.write(request, self._task, options)
            except REFUSALS as error:
                if self._is_applied():  # earlier batches of IN TRANSACTIONS
                    raise in_doubt(error.message) from error
                raise
            except DeadlineExceeded as error:
                if was_applied:  # it ended before it could find its first attempt
                    raise in_doubt(error.message) from error
                raise
            except VERDICTS as error:
                if not self._is_applied():
                    await (self._record(kept_error(error)) if self._is_repeated else self._confirm())
                raise
            # Its request id puts even a write that changed nothing into the log.
            await self._committed(result.summary.position or 0)
        except DuplicateRequest as duplicate:
            return kept_result(await self._first(duplicate), request.text)
        return result

    async def commit(self, transaction: Transaction | None) -> Committed:
        """Commit a transaction. Without one, return the request's earlier commit, or rule it out for good."""
        try:
            if transaction is None:
                await self._record(kept_error(lost_transaction()))
                raise lost_transaction()
            self._origin = structs.replace(self._origin, after=None)  # it is still open, so this is the first attempt
            submit = partial(self._submit, transaction)
            committed = await self._on_loop.commit(transaction, self._task, submit, self._commits == "wait")
        except DuplicateRequest as duplicate:
            check_kept_error(first := await self._first(duplicate))
            return Committed(first.position, first.transaction, Counters())
        await self._committed(committed.position)
        return committed

    def _submit(self, transaction: Transaction, wait: bool) -> Committed:
        if transaction.has_changes:
            transaction.origin = self._origin  # its request id would put even a reader into the log
        return transaction.commit(wait)

    def _is_applied(self) -> bool:
        return self._requests.find(self._origin.request or "") is not None

    async def _committed(self, position: int) -> None:
        """Wait until what was applied up to ``position`` is committed, or raise ``OutcomeUnknown``."""

    async def _confirm(self) -> None:
        """Raise ``NotLeader`` unless the state that an attempt without effect has read was current."""

    def _check_leads(self) -> None:
        """Raise ``NotLeader`` if this attempt may no longer commit."""

    async def _record(self, answer: bytes) -> None:
        """Commit an outcome without effect, so that an attempt that is still on its way cannot have one."""

        def submit() -> int:
            with self._storage.begin(exclusive=True, origin=structs.replace(self._origin, answer=answer)) as own:
                self._check_leads()
                return own.commit(wait=self._commits == "wait").position

        await self._committed(await self._workers.run(self._task, submit))

    async def _first(self, duplicate: DuplicateRequest) -> Answered:
        """Return the commit of an earlier attempt, or raise ``ArgumentError`` if it had other parameters."""
        await self._committed(duplicate.first)
        request, storage = self._origin.request or "", self._storage

        def read() -> tuple[Answered | None, str | None]:
            found = storage.pipeline.outcome(request)
            commit = storage.history.commit_at(duplicate.first) if FINGERPRINT in request else None
            return found, commit and commit.changeset.origin and commit.changeset.origin.request

        try:
            found, first = await self._workers.run(self._task, read)
        except MemoraDBError as error:
            raise in_doubt(error.message) from error
        if first and FINGERPRINT in first and first != request:
            hint = "The request had no effect. Give each write a new key."
            raise ArgumentError("This idempotency key was already used with other parameters.", hint=hint)
        if found is None:
            raise in_doubt("Its first attempt is no longer known.")
        return found
