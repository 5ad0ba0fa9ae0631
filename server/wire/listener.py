"""Serve wire connections on the event loop. The encoding is in ``frames`` and ``messages``."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from itertools import chain
from socket import socket
from typing import Final, TypeVar, cast

from msgspec import structs

from memoradb.core.cancellation import Cancellation
from memoradb.core.errors import (
    AuthenticationError,
    LimitError,
    MemoraDBError,
    RemoteProtocolError,
    TransactionClosed,
)
from memoradb.core.version import __version__
from memoradb.memql.session import Options
from memoradb.storage.transactions.transaction import Isolation, Transaction

from ..changes import page, wait_for_changes
from ..retried import kept_answer
from ..session import SessionCore
from ..transport.runs import checked
from ..transport.traffic import Payload
from .connection import FrameConnection
from .frames import encode_frame
from .messages import (
    Begin,
    Cancel,
    Changes,
    Commit,
    Done,
    Failure,
    Hello,
    Message,
    Outcome,
    Request,
    Rollback,
    Run,
    Welcome,
    to_frame,
)
from .results import answer_frames, row_frames

T = TypeVar("T")

PIPELINED_MAX: Final = 1_000
"""Maximum queued requests per connection."""

TRANSACTIONS_MAX: Final = 16
"""Maximum open transactions per connection."""


COMMITTED: Final = ("position", "transaction", "time", "principal", "tool", "reason", "changes")
"""Columns of the change feed: the fields of ``CommittedChanges``."""

_NO_COUNTERS: Final = {"query_type": "", "counters": {}, "rows": 0, "time_ms": 0.0}

_log = logging.getLogger("memoradb.wire")


async def serve(core: SessionCore, connection: socket) -> None:
    """Serve the client on a connected socket until it disconnects."""
    loop = asyncio.get_running_loop()
    _, client = await loop.connect_accepted_socket(lambda: WireConnection(core, set()), connection)
    try:
        await client.ended.wait()
    finally:
        client.abort()
        await client.ended.wait()


class WireConnection(FrameConnection):
    """One client connection. Requests run one at a time in order, except that CANCEL takes effect immediately."""

    def __init__(self, core: SessionCore, connections: set[WireConnection]) -> None:
        super().__init__()
        self._core = core
        self._connections = connections
        self.ended = asyncio.Event()
        """Set when the connection is gone."""
        self._queue: asyncio.Queue[Request] = asyncio.Queue(PIPELINED_MAX)
        self._running: dict[int, Cancellation] = {}
        self._transactions: dict[int, Transaction] = {}
        self._worker: asyncio.Task[None] | None = None

    # --- asyncio callbacks

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self._connections.add(self)
        self._worker = asyncio.get_running_loop().create_task(self._work())

    def connection_lost(self, exc: Exception | None) -> None:
        self.ended.set()
        self._connections.discard(self)
        super().connection_lost(exc)
        while not self._queue.empty():
            self._queue.get_nowait()
        for cancellation in self._running.values():
            cancellation.cancel()
        if self._worker is not None:
            self._worker.cancel()

    async def _off_loop(self, work: Callable[[], T]) -> T:
        return await self._core.call(work)

    # --- messages

    def _received(self, message: Message) -> None:
        match message:
            case Hello(token=token):
                if not self._core.is_allowed(token):
                    raise AuthenticationError("A valid token is needed.", hint="memoradb.connect(url, token=...)")
                self._welcomed = True
                self._send(Welcome(f"MemoraDB/{__version__}"))
            case _ if not self._welcomed:
                raise RemoteProtocolError("The first message must be HELLO.")
            case Run(id=number, timeout_ms=timeout):
                self._running[number] = self._core.cancellation(timeout)
                self._enqueue(message)
            case Begin() | Commit() | Rollback() | Outcome() | Changes():
                self._enqueue(message)
            case Cancel(id=number):
                cancellation = self._running.get(number)
                if cancellation is not None:
                    cancellation.cancel()
            case _:
                raise RemoteProtocolError(f"A server does not take {type(message).__name__}.")

    def _enqueue(self, message: Request) -> None:
        try:
            self._queue.put_nowait(message)
        except asyncio.QueueFull:
            raise LimitError(
                f"More than {PIPELINED_MAX} requests wait on one connection.",
                limit="PIPELINED_MAX",
                value=PIPELINED_MAX,
                hint="Wait for answers, or open another connection.",
            ) from None

    async def _work(self) -> None:
        try:
            while True:
                message = await self._queue.get()
                try:
                    await self._answer(message)
                except MemoraDBError as error:
                    self._send(Failure(message.id, error.to_dict()))
                except Exception:
                    _log.exception("A statement failed inside the server.")
                    self._send(Failure(message.id, MemoraDBError("The server failed; its log says why.").to_dict()))
                finally:
                    self._running.pop(message.id, None)
                    self._answered()
                    del message  # an idle connection must not keep its last parameters
        finally:
            for transaction in self._transactions.values():
                transaction.rollback()

    async def _answer(self, message: Request) -> None:
        match message:
            case Run():
                await self._run(message)
                return
            case Begin(id=number, isolation=isolation, timeout_ms=timeout_ms):
                if len(self._transactions) >= TRANSACTIONS_MAX:
                    raise LimitError(
                        f"A connection may have {TRANSACTIONS_MAX} open transactions.",
                        limit="TRANSACTIONS_MAX",
                        value=TRANSACTIONS_MAX,
                    )
                self._transactions[number] = self._core.database.storage.begin(
                    isolation=cast(Isolation, isolation), timeout_ms=timeout_ms
                )
            case Commit(transaction=number, origin=origin):
                transaction = self._transaction(number)
                del self._transactions[number]
                committed = await self._core.commit(transaction, origin)
                done = {"position": committed.position, "transaction": committed.transaction}
                self._send(Done(message.id, [], {**_NO_COUNTERS, **done}))
                return
            case Outcome(request=request, since_us=since_us):
                answered = await self._core.outcome(request, since_us)
                self._send(Done(message.id, [], {} if answered is None else structs.asdict(answered)))
                return
            case Changes():
                await self._changes(message)
                return
            case Rollback(transaction=number):
                self._transaction(number).rollback()
                del self._transactions[number]
        self._send(Done(message.id, [], dict(_NO_COUNTERS)))

    def _transaction(self, number: int) -> Transaction:
        try:
            return self._transactions[number]
        except KeyError:
            raise TransactionClosed("The transaction was committed or rolled back before.") from None

    async def _changes(self, message: Changes) -> None:
        storage = self._core.database.storage
        await wait_for_changes(storage, message.after, message.wait_ms, self.ended.is_set)

        def frames() -> Payload:
            found = page(storage, message.after, message.limit)
            rows = [[getattr(commit, name) for name in COMMITTED] for commit in found.commits]
            for row in rows:
                row[-1] = [change.to_dict() for change in row[-1]]
            columns = [list(column) for column in zip(*rows, strict=True)]
            done = Done(message.id, list(COMMITTED), {"position": found.next})
            return checked(chain(row_frames(message.id, columns), (encode_frame(to_frame(done)),)), is_owed=False)

        await self._stream(await self._core.call(frames))

    async def _run(self, message: Run) -> None:
        origin = message.origin
        is_kept = origin is not None and origin.request is not None
        frames = await self._core.run(
            message.query,
            message.parameters,
            protocol="wire",
            present=lambda result: answer_frames(message.id, result),
            cancellation=self._running[message.id],
            read_only=message.read_only,
            transaction=None if message.transaction is None else self._transaction(message.transaction),
            options=Options(as_of=message.as_of, origin=origin, answer=kept_answer if is_kept else None),
        )
        await self._stream(frames)
