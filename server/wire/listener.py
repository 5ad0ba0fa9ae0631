"""Serve wire connections on the event loop. The encoding is in ``server.formats``."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping
from functools import partial
from itertools import chain
from socket import socket
from typing import Final, TypeVar

from msgspec import structs

from memoradb.core.caller import Action, authorize
from memoradb.core.errors import (
    ArgumentError,
    LimitError,
    MemoraDBError,
    RemoteProtocolError,
)
from memoradb.core.version import __version__
from memoradb.memql.result import StatementResult

from ..authority import Password, Secret
from ..changes import Page
from ..endpoint import Endpoint
from ..formats.answers import sendable
from ..formats.frames import encode_frame
from ..formats.messages import (
    Begin,
    Call,
    Cancel,
    Changes,
    Commit,
    Done,
    Failure,
    Hello,
    Message,
    Outcome,
    Progress,
    RequestMessage,
    Rollback,
    Run,
    Welcome,
    for_peer,
    to_frame,
)
from ..formats.wire_results import answer_frames, plain_answer, row_frames
from ..options import DEFAULT_OPTIONS
from ..request import NOT_NOW, Request
from ..scheduler import Task
from ..session import Session
from ..syncing import Pending
from ..transport.runs import checked
from ..transport.traffic import SMALL_BYTES, Payload
from .calls import Handler, Running
from .connection import FrameConnection
from .rows import RowFrames

T = TypeVar("T")

PIPELINED_MAX: Final = 1_000
"""Maximum queued requests per connection."""

COMMITTED: Final = ("position", "transaction", "time", "principal", "tool", "reason", "changes")
"""Columns of the change feed: the fields of ``CommittedChanges``."""

_NO_COUNTERS: Final = {"query_type": "", "counters": {}, "rows": 0, "time_ms": 0.0}

_log = logging.getLogger("memoradb.wire")


def wire_refusal(error: MemoraDBError) -> bytes:
    """Encode an error for a connection that is closed before it is served."""
    return encode_frame(to_frame(Failure(-1, error.to_dict())))


async def serve(endpoint: Endpoint, connection: socket, address: str, calls: Mapping[str, Handler] = {}) -> None:
    """Serve the client on a connected socket until it disconnects."""
    loop = asyncio.get_running_loop()
    _, client = await loop.connect_accepted_socket(lambda: WireConnection(endpoint, set(), address, calls), connection)
    try:
        await client.ended.wait()
    finally:
        client.abort()
        await client.ended.wait()
        if client.worker is not None:  # a call may have a server to stop
            await asyncio.wait([client.worker])


def _request_of(message: Run, rows: RowFrames | None = None) -> Request:
    return Request(
        message.query,
        message.parameters,
        message.transaction,
        read_only=message.read_only,
        as_of=message.as_of,
        origin=message.origin,
        options=message.terms or DEFAULT_OPTIONS,
        stream=rows,
        metadata=message.metadata or None,
    )


class WireConnection(FrameConnection):
    """One client connection. Requests run one at a time in order, except that CANCEL takes effect immediately."""

    def __init__(
        self, endpoint: Endpoint, connections: set[WireConnection], address: str = "", calls: Mapping[str, Handler] = {}
    ) -> None:
        super().__init__()
        self._endpoint = endpoint
        self._address = address
        self._handlers, self._calls = calls, dict[int, Running]()
        self._connections = connections
        self._session: Session | None = None
        self._packed_lists = False
        self.ended = asyncio.Event()
        """Set when the connection is gone."""
        self._queue: asyncio.Queue[RequestMessage] = asyncio.Queue(PIPELINED_MAX)
        self._pending: dict[int, Task] = {}
        """The requests that are not answered yet, by id."""
        self.worker: asyncio.Task[None] | None = None
        self._may_serve = asyncio.Event()
        """Clear while a request that has bypassed the queue waits for the disk or the socket."""
        self._may_serve.set()
        self._sender: asyncio.Task[None] | None = None

    # --- asyncio callbacks

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self._connections.add(self)
        self._address = self._address or (transport.get_extra_info("peername") or ("",))[0]

    def connection_lost(self, exc: Exception | None) -> None:
        self.ended.set()
        self._connections.discard(self)
        super().connection_lost(exc)
        while not self._queue.empty():
            self._queue.get_nowait()
        if self._session is not None:
            self._session.close()
        if self.worker is not None:
            self.worker.cancel()

    async def _off_loop(self, work: Callable[[], T]) -> T:
        return await (asyncio.to_thread(work) if self._session is None else self._session.decode(work))

    # --- short statements, in the socket's callback

    def _deliver_alone(self, message: Message, size: int) -> None:
        session, is_idle = self._session, not self._pending and self._writable.is_set()
        if type(message) is not Run or session is None or not is_idle or not session.try_enter():
            super()._deliver_alone(message, size)
            return
        task = self._pending[message.id] = session.task(message.timeout_ms)
        try:
            outcome = session.try_run(_request_of(message), partial(self._encoded, session, message.id), task)
        except Exception as error:
            self._reply(session, message.id, error)
            return
        if outcome is NOT_NOW:
            session.leave()
            self._expect_answer(size)
            self._enqueue(message)
        elif isinstance(outcome, Pending):
            self._may_serve.clear()
            outcome.then(partial(self._reply, session, message.id))
        else:
            self._reply(session, message.id, outcome)

    def _encoded(self, session: Session, number: int, result: StatementResult) -> bytes | Payload:
        return plain_answer(number, result, session.status()) or self._frames_of(session, number, result)

    def _reply(self, session: Session, number: int, outcome: bytes | Payload | Exception) -> None:
        if isinstance(outcome, bytes):
            self._write(outcome)
        elif isinstance(outcome, Exception):
            self._fail(session, number, outcome)
        elif outcome.size <= SMALL_BYTES:
            self._write(outcome.take())
        else:
            self._may_serve.clear()
            self._sender = asyncio.create_task(self._reply_in_steps(session, number, outcome))
            return
        self._replied(session, number)

    async def _reply_in_steps(self, session: Session, number: int, frames: Payload) -> None:
        try:
            await self._stream(frames)
        finally:
            self._replied(session, number)

    def _replied(self, session: Session, number: int) -> None:
        session.leave()
        del self._pending[number]
        self._may_serve.set()

    # --- messages

    def _received(self, message: Message) -> None:
        match message:
            case _ if self._session is None and self.worker is not None:
                raise RemoteProtocolError("Wait for WELCOME after a HELLO with a password or a provider's token.")
            case Hello(token=token, user=user):
                if self._session is not None:
                    raise RemoteProtocolError("HELLO is sent only once.", hint="Open another connection.")
                secret = Password(user, token or "") if user else token
                if self._endpoint.authority.is_slow(secret):
                    self.worker = asyncio.get_running_loop().create_task(self._login(message, secret))
                else:
                    self._welcome(message, secret)
            case Run() | Begin() | Commit() | Rollback() | Outcome() | Changes() | Call() if self._session is not None:
                if message.id in self._pending:
                    # Close the connection: the client could not tell which request a failure with this id ends.
                    raise RemoteProtocolError(
                        f"Request id {message.id} is in use.", hint="Ids must be unique among pending requests."
                    )
                self._pending[message.id] = self._session.task(message.timeout_ms if type(message) is Run else None)
                if type(message) is Call:
                    self._calls[message.id] = Running(self._endpoint, self._session, message, self._transport)
                self._enqueue(message)
            case _ if self._session is None:
                raise RemoteProtocolError("The first message must be HELLO.")
            case Cancel(id=number):
                self._session.decoding_ns = 0
                if (task := self._pending.get(number)) is not None:
                    task.cancel()
                if number in self._calls:
                    self._calls[number].cancelled.set()
            case Progress(id=number, value=value):
                if number in self._calls:
                    self._calls[number].latest = value
            case _:
                raise RemoteProtocolError(f"A server does not take {type(message).__name__}.")

    async def _login(self, message: Hello, secret: Secret) -> None:
        try:
            self._welcome(message, await self._endpoint.authority.login(secret, self._address))
        except MemoraDBError as error:
            self._refuse(error)

    def _welcome(self, message: Hello, secret: Secret) -> None:
        self._session = Session(
            self._endpoint,
            "wire",
            secret=secret,
            name=message.agent,
            address=self._address,
            is_connection=True,
            needs_access=False,
            import_directory=message.import_directory,
            import_hosts=message.import_hosts or "",
            database=message.db or "",
        )
        self.worker = asyncio.get_running_loop().create_task(self._work(self._session))
        self._welcomed = True
        self._packed_lists = message.packed_lists
        welcome = Welcome(f"MemoraDB/{__version__}", packed_lists=True, db=message.db)
        self._send(structs.replace(welcome, standing=self._session.status(), request_table=True))

    def _enqueue(self, message: RequestMessage) -> None:
        try:
            self._queue.put_nowait(message)
        except asyncio.QueueFull:
            raise LimitError(
                f"More than {PIPELINED_MAX} requests wait on one connection.",
                limit="PIPELINED_MAX",
                value=PIPELINED_MAX,
                hint="Wait for answers, or open another connection.",
            ) from None

    async def _work(self, session: Session) -> None:
        while not session.is_closed:
            await self._serve(session, await self._next())
            if not self._queue.empty():
                await asyncio.sleep(0)  # pipelined reads that run on the loop would not yield by themselves

    async def _next(self) -> RequestMessage:
        """Return the next request once the earlier ones are answered, and the client has room for its answer."""
        message = await self._queue.get()
        await self._may_serve.wait()
        await self._writable.wait()
        return message

    async def _serve(self, session: Session, message: RequestMessage) -> None:
        try:
            await session.enter()
            await self._answer(session, message)
        except Exception as error:
            self._fail(session, message.id, error)
        finally:
            session.leave()
            self._answered()
            del self._pending[message.id]
            self._calls.pop(message.id, None)

    def _fail(self, session: Session, number: int, error: Exception) -> None:
        if isinstance(error, MemoraDBError):
            self._send(Failure(number, error.to_dict(), session.status()))
        else:
            _log.error("A statement failed inside the server.", exc_info=error)
            self._send(Failure(number, MemoraDBError("The server failed; its log says why.").to_dict()))

    async def _answer(self, session: Session, message: RequestMessage) -> None:
        summary: dict[str, object] = dict(_NO_COUNTERS)
        options = getattr(message, "terms", None) or DEFAULT_OPTIONS
        match message:
            case Run():
                await self._run(session, message)
                return
            case Changes():
                await self._changes(session, message)
                return
            case Begin(id=number, isolation=isolation, timeout_ms=timeout_ms):
                await session.begin(
                    Request(transaction=number, timeout_ms=timeout_ms, options=options, isolation=isolation)
                )
            case Commit(transaction=number, origin=origin):
                committed = await session.commit(Request(transaction=number, origin=origin, options=options))
                summary |= {"position": committed.position, "transaction": committed.transaction}
            case Rollback(transaction=number):
                session.rollback(number)
            case Call(id=number, name=name):
                authorize(session.caller, Action.CALL)
                if name not in self._handlers:
                    raise ArgumentError(f"The process that has the database open has no `{name}`.", hint="Upgrade it.")
                summary = sendable(await self._handlers[name](self._calls[number]))
                await asyncio.sleep(0)  # its last progress goes first
            case Outcome(request=request_id):
                answered = await session.outcome(request_id)
                summary = {} if answered is None else structs.asdict(answered)
        self._send(Done(message.id, [], summary, session.status()))

    async def _changes(self, session: Session, message: Changes) -> None:
        def frames(found: Page) -> Payload:
            rows = [[getattr(commit, name) for name in COMMITTED] for commit in found.commits]
            for row in rows:
                row[-1] = [change.to_dict() for change in row[-1]]
            columns = [list(column) for column in zip(*rows, strict=True)]
            done = Done(message.id, list(COMMITTED), {"position": found.next}, session.status())
            return checked(chain(row_frames(message.id, columns), (encode_frame(to_frame(done)),)), is_owed=False)

        encode = partial(for_peer, self._packed_lists, frames)
        await self._stream(await session.changes(message.after, message.limit, message.wait_ms, encode, message.terms))

    def _frames_of(self, session: Session, number: int, result: StatementResult) -> Payload:
        return for_peer(self._packed_lists, answer_frames, number, result, session.status())

    async def _run(self, session: Session, message: Run) -> None:
        rows = self._rows(session, message)
        request, present = _request_of(message, rows), partial(self._frames_of, session, message.id)
        try:
            ending = await session.run(request, present, self._pending[message.id])
        except MemoraDBError:
            if rows is not None and rows.sending is not None:
                session.leave()
                await rows.sending
            raise
        await self._stream(ending)

    def _rows(self, session: Session, message: Run) -> RowFrames | None:
        return RowFrames(self._pending[message.id], message.id, self._packed_lists, self._stream)
