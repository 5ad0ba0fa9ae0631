"""The client that speaks the wire protocol."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from memoradb.core.errors import ConnectionLost, MemoraDBError, ProtocolError, RemoteProtocolError, TransactionLost
from memoradb.core.origin import Origin
from memoradb.core.values import Value
from memoradb.memql.parameters import normalise
from memoradb.memql.result import StatementResult
from memoradb.result import Result
from memoradb.storage.transactions.transaction import Isolation

from ..wire.frames import FrameDecoder, encode_frame
from ..wire.messages import (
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
    Rows,
    Run,
    Welcome,
    decode_column,
    from_frame,
    to_frame,
    to_wire,
)
from .answers import check_text, remote_error, sendable, summary_of
from .connections import is_dropped
from .transaction import ClientTransaction, Transactions

if TYPE_CHECKING:
    from memoradb.memql.changes import CommittedChanges
    from memoradb.storage.history import Answered


class _Answer(NamedTuple):
    """What a request was answered."""

    number: int
    columns: tuple[str, ...]
    values: list[list[Any]]
    row_count: int
    summary: dict[str, Any]


class WireTransaction(ClientTransaction):
    """A transaction that can say who asks for it; ``origin`` may be set until the commit."""

    origin: Origin | None = None


class WireClient(Transactions):
    """Statements over the wire protocol; one connection, made anew where the server has closed it between two calls.

    Threads may share it: they take turns.
    """

    def __init__(
        self,
        dial: Callable[[], socket.socket],
        token: str | None = None,
        watch: Callable[[], None] | None = None,
    ) -> None:
        """``dial`` makes connections; ``watch`` is called whenever the connection's timeout passes without an answer.

        Without ``watch`` that is the end of the connection.
        """
        self._dial = dial
        self._token = token
        self._watch = watch
        self._lock = threading.Lock()
        self._number = 0
        self._is_closed = False
        self._connect()

    def _connect(self) -> None:
        self._socket = self._dial()
        self._decoder = FrameDecoder()
        self._waiting: list[Message] = []
        self._first = self._number + 1
        """The number of this connection's first request."""
        try:
            self._send(Hello(self._token, "memoradb-python"))
            match self._receive():
                case Welcome():
                    pass
                case Failure(error=error):
                    raise remote_error(error)
                case _:
                    raise RemoteProtocolError("The server did not welcome us.")
        except BaseException:
            self._socket.close()
            raise

    # --- statements

    def execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        timeout_ms: int | None = None,
        read_only: bool = False,
    ) -> Result:
        return self.run(query, parameters, timeout_ms=timeout_ms, read_only=read_only)

    def run(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        *,
        timeout_ms: int | None = None,
        read_only: bool = False,
        transaction: int | None = None,
        origin: Origin | None = None,
        as_of: Any = None,
    ) -> Result:
        """As ``execute``, with what is rarer: see ``memql.options.Options``."""
        check_text(query)
        given = sendable(parameters)
        then = to_wire(normalise(as_of, "as_of"))
        answer = self._ask(
            lambda n: Run(n, query, given, timeout_ms, read_only, transaction, origin, then), query, transaction
        )
        summary = summary_of(query, answer.summary)
        return Result(StatementResult(answer.columns, answer.values, answer.row_count, summary))

    def changes(self, after: int = 0, *, wait_ms: int = 0) -> Iterator[CommittedChanges]:
        """What each transaction after a position of the log did, as ``Database.changes``.

        Ends with the newest one; where ``wait_ms`` is given, when none came for so long.
        """
        from memoradb.memql.changes import Change, CommittedChanges

        while (answer := self._ask(partial(Changes, after=after, wait_ms=wait_ms))).row_count:
            for row in zip(*answer.values, strict=True):
                fields = dict(zip(answer.columns, row, strict=True))
                fields["changes"] = tuple(Change(**change) for change in fields["changes"])
                yield CommittedChanges(**fields)
            after = answer.summary["position"]

    def check_position(self, after: int) -> None:
        """ArgumentError where ``changes`` could not begin after a position."""
        self._ask(partial(Changes, after=after, limit=0))

    def outcome(self, request: str, since_us: int) -> Answered | None:
        """What became of a write whose answer was lost with its connection; see ``Engine.answered``."""
        from memoradb.storage.history import Answered

        found = self._ask(partial(Outcome, request=request, since_us=since_us)).summary
        return Answered(**found) if found else None

    # --- transactions

    def begin(self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None) -> WireTransaction:
        """An explicit transaction, as ``Database.begin``; use it as a context manager."""
        number = self._ask(partial(Begin, isolation=isolation, timeout_ms=timeout_ms)).number

        def execute(query: str, parameters: Mapping[str, Any] | None, timeout_ms: int | None) -> Result:
            return self.run(query, parameters, timeout_ms=timeout_ms, transaction=number)

        def end(commit: bool) -> None:
            kind = partial(Commit, origin=transaction.origin) if commit else Rollback
            self._ask(partial(kind, transaction=number), transaction=number)

        transaction = WireTransaction(execute, end)
        return transaction

    # --- requests and answers

    def _ask(self, request: Callable[[int], Request], query: str = "", transaction: int | None = None) -> _Answer:
        """Send a request, made of its number, and collect its answer.

        Raises:
            TransactionLost: ``transaction`` belonged to an earlier connection.
            ConnectionLost: the connection ended before the answer was there.
            MemoraDBError: the server's answer.
        """
        with self._lock:
            if self._is_closed:
                raise ProtocolError("The client is closed.")
            if is_dropped(self._socket):
                self._socket.close()
                if transaction is None:
                    self._connect()
            if transaction is not None and (transaction < self._first or self._socket.fileno() < 0):
                raise TransactionLost("The connection that the transaction belonged to is gone.", hint="Run it again.")
            self._number += 1
            number = self._number
            self._send(request(number))
            try:
                return self._collect(number, query)
            except KeyboardInterrupt:
                self._send(Cancel(number))
                raise

    def _collect(self, number: int, query: str) -> _Answer:
        values: list[list[Value]] = []
        count = 0
        while True:
            match self._receive():
                case Failure(id=-1, error=error):
                    self._socket.close()
                    raise remote_error(error)
                case Rows(id=n) | Done(id=n) | Failure(id=n) if n != number:
                    continue  # the rest of a statement that was given up
                case Rows(count=more, columns=columns):
                    if not values:
                        values = [[] for _ in columns]
                    for held, column in zip(values, columns, strict=True):
                        held.extend(decode_column(column, more))
                    count += more
                case Done(columns=names, summary=summary):
                    return _Answer(number, tuple(names), values or [[] for _ in names], count, summary)
                case Failure(error=error):
                    raise remote_error(error, query)
                case other:
                    raise RemoteProtocolError(f"A client does not take {type(other).__name__}.")

    # --- the connection

    @property
    def is_dropped(self) -> bool:
        """Whether the server has closed the connection; while nobody asks anything."""
        return is_dropped(self._socket)

    def _send(self, message: Message) -> None:
        frame = encode_frame(to_frame(message))
        try:
            self._socket.sendall(frame)
        except OSError as error:
            # A server that refused us said why before it hung up.
            try:
                refusal = self._receive()
            except MemoraDBError:
                refusal = None
            self._socket.close()
            if isinstance(refusal, Failure):
                raise remote_error(refusal.error) from error
            raise ConnectionLost(f"The connection is gone: {error}.") from error

    def _receive(self) -> Message:
        try:
            while not self._waiting:
                try:
                    data = self._socket.recv(1 << 16)
                except TimeoutError:
                    if self._watch is None:
                        raise
                    self._watch()
                    continue
                if not data:
                    self._decoder.end()
                    raise ConnectionLost("The server closed the connection.")
                self._waiting = [from_frame(f) for f in self._decoder.receive(data)]
        except OSError as error:
            self._socket.close()
            raise ConnectionLost(f"The connection is gone: {error}.") from error
        except ProtocolError:
            self._socket.close()
            raise
        return self._waiting.pop(0)

    def close(self) -> None:
        """End the connection; what it has open is rolled back."""
        self._is_closed = True
        self._socket.close()

    def __enter__(self) -> WireClient:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
