"""Send one attempt at a statement, begin or commit over a link. The route chooses the link, and tries again."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, cast

from msgspec import structs

from memoradb.core.caller import Caller
from memoradb.core.errors import (
    Cancelled,
    ConnectionLost,
    MemoraDBError,
    TransactionClosed,
)
from memoradb.core.origin import Origin
from memoradb.core.outcomes import is_in_doubt
from memoradb.memql.result import StatementResult
from memoradb.storage.transactions.transaction import Committed, Transaction
from memoradb.storage.view import Counters

from ..core import SessionCore
from ..formats.answers import Answer, check_text, collect, sendable
from ..formats.frames import Frame, encode_frame
from ..formats.messages import (
    Begin,
    Client,
    Commit,
    Done,
    Progress,
    Rollback,
    Run,
    for_peer,
    from_frame,
    to_frame,
    to_wire,
)
from ..options import RequestOptions, restricted
from ..request import Request
from ..running.attempts import REFUSALS, lost_transaction
from ..running.scheduler import Task
from ..running.streaming import ResultStream, broken_off
from ..running.workers import Workers
from ..transport.decoding import ON_LOOP_BYTES
from ..transport.runs import is_light
from .link import Link
from .waits import Hold


@dataclass(slots=True)
class Remote:
    """Stands in for a transaction that is open on another server."""

    link: Link
    number: int

    def rollback(self) -> None:
        """Tell the other server to roll back, without waiting."""
        self.link.send(encode_frame(to_frame(Rollback(0, self.number))))


class _SourceEnded(Exception):
    """The peer has ended a result of which a part still waits for the client."""


class Sender:
    """The base of the routes that forward."""

    def __init__(self, core: SessionCore, workers: Workers) -> None:
        self._core, self._workers = core, workers

    def _client(self, caller: Caller) -> Client:
        """Describe a caller for the peer."""
        raise NotImplementedError

    def _unreachable(self) -> MemoraDBError:
        """Return the refusal of a request that could not be sent."""
        raise NotImplementedError

    async def _answered(self, link: Link, number: int, task: Task, wait: Hold) -> None:
        """Wait for the answer to a request, or raise ``ConnectionLost``."""
        raise NotImplementedError

    def _heard(self, position: int) -> None:
        """Note the peer's position, which came with an answer."""
        raise NotImplementedError

    async def _check_forwardable(self, caller: Caller, request: Request, task: Task) -> None:
        """Raise if a statement needs this machine."""

    async def _forward(
        self, link: Link, run: Run, caller: Caller, request: Request, task: Task, wait: Hold
    ) -> StatementResult:
        """Run a statement on the peer, within the rest of the task's time."""
        check_text(run.query)
        run.id, run.client = next(link.numbers), self._client(caller)
        stream = request.stream if request.stream and request.stream.takes_running else None
        if stream is not None:
            run.paced = True
        if request.metadata:
            run.metadata = sendable(request.metadata)

        def encode() -> bytes:
            run.parameters, run.timeout_ms = for_peer(True, sendable, request.parameters), task.left_ms
            return encode_frame(to_frame(run))

        frame = encode() if is_light(request.parameters) else await self._workers.run(task, encode)
        try:
            answer = await self._ask(link, run.id, frame, task, wait, run.query, stream)
        except MemoraDBError as error:
            if stream is None or not stream.has_begun:
                raise
            # The route must not try again, since the client would get the first rows twice.
            is_lost = isinstance(error, (ConnectionLost, *REFUSALS)) or is_in_doubt(error)
            raise stream.reported(broken_off("the server that sent it is gone") if is_lost else error) from None
        if stream is not None and stream.has_begun:
            answer = answer._replace(row_count=answer.summary["rows"])
        return answer.result(run.query)

    async def _relay(self, link: Link, frames: list[Frame], stream: ResultStream[Any]) -> None:
        """Pass a part of a result to the client, and ask for the next."""
        news = cast(Progress, from_frame(frames.pop()))
        stream.has_begun, stream.columns, stream.has_committed = True, news.value["columns"], news.value["committed"]
        stream.task.is_shielded |= stream.has_committed
        self._heard(news.value["position"])

        def recode() -> list[Any]:
            messages = iter([*map(from_frame, frames), Done(news.id, [], {})])
            return list(stream.parts([collect(messages.__next__, news.id, "").values]))

        def check_source() -> None:
            if link.is_closed or link.has_answered(news.id):
                raise _SourceEnded

        with suppress(_SourceEnded):  # the caller finds the peer's error, or the closed link
            for part in await self._workers.run(stream.task.shielded(), recode):
                await stream.deliver(part, check_source)
            stream.task.check_stopped()
            link.send(encode_frame(to_frame(Progress(news.id, {}))))

    async def _ask(
        self,
        link: Link,
        number: int,
        frame: bytes,
        task: Task,
        wait: Hold,
        query: str = "",
        stream: ResultStream[Any] | None = None,
    ) -> Answer:
        if link.is_closed:
            raise self._unreachable()
        link.send(frame, number)
        try:
            await self._answered(link, number, task, wait)
            while stream is not None and (part := link.take_part(number)):
                await self._relay(link, part, stream)
                await self._answered(link, number, task, wait)
        finally:
            frames = link.take(number)
        last = cast(Done, from_frame(frames.pop()))
        if last.standing is not None:
            self._heard(last.standing.bookmark)

        def decode() -> Answer:
            return collect(iter([*map(from_frame, frames), last]).__next__, number, query)

        try:
            is_small = sum(len(frame.payload) for frame in frames) <= ON_LOOP_BYTES
            return decode() if is_small else await self._workers.run(task.shielded(), decode)
        except Cancelled:
            task.check_stopped()  # the reason may have been the time limit
            raise

    # --- transactions

    async def _begin_remotely(self, link: Link, caller: Caller, request: Request, task: Task, wait: Hold) -> None:
        remote, passed = Remote(link, next(link.numbers)), RequestOptions(hold_ms=request.options.hold_ms)
        begin = Begin(
            remote.number,
            request.isolation,
            request.timeout_ms,
            restricted(passed, caller.spaces),
            self._client(caller),
        )
        try:
            await self._ask(link, begin.id, encode_frame(to_frame(begin)), task, wait)
            task.check_stopped()
            stand_in = partial(cast, Transaction, remote)
            self._core.transactions.begin(request.owner, request.transaction, stand_in, request.idle_ms)
        except BaseException:
            remote.rollback()
            raise

    async def _run_remotely(self, caller: Caller, request: Request, task: Task) -> StatementResult:
        with self._core.transactions.use(request.owner, request.transaction) as found:
            await self._check_forwardable(caller, request, task)
            remote, as_of = cast(Remote, found), to_wire(request.as_of)
            origin, wait = _claimed(caller, request.origin), Hold(request.options.hold_ms)
            run = Run(0, request.text, {}, None, request.read_only, remote.number, origin, as_of)
            terms = RequestOptions(own_spaces=True) if request.options.own_spaces else None
            run.terms = restricted(terms, caller.spaces)
            try:
                return await self._forward(remote.link, run, caller, request, task, wait)
            except (ConnectionLost, TransactionClosed, *REFUSALS) as error:
                remote.rollback()
                raise lost_transaction() from error

    async def _commit_remotely(
        self, remote: Remote, caller: Caller, origin: Origin, options: RequestOptions, task: Task, wait: Hold
    ) -> Committed:
        link = remote.link
        message = Commit(next(link.numbers), remote.number, _claimed(caller, origin), options, self._client(caller))
        summary = (await self._ask(link, message.id, encode_frame(to_frame(message)), task, wait)).summary
        return Committed(summary["position"], summary["transaction"], Counters())


def _claimed(caller: Caller, origin: Origin | None) -> Origin | None:
    """Return what the caller may add to the origin of a transaction on another server."""
    return structs.replace(origin, principal=None) if origin and caller.token else origin
