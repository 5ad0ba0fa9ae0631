"""The wire protocol client."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from memoradb.core.errors import ConnectionLost, MemoraDBError, ProtocolError, RemoteProtocolError, TransactionLost
from memoradb.core.origin import PROGRAM, Origin
from memoradb.core.values import Value
from memoradb.memql.parameters import normalise
from memoradb.memql.result import StatementResult
from memoradb.result import Result, reported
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
    for_peer,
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
    """The complete response to one request."""

    number: int
    columns: tuple[str, ...]
    values: list[list[Any]]
    row_count: int
    summary: dict[str, Any]


class WireTransaction(ClientTransaction):
    """A transaction whose ``origin`` is sent with the commit, and may be set at any time before it."""

    origin: Origin | None = None


class WireClient(Transactions):
    """Runs statements over one wire connection, reconnecting if the server closed it between calls.

    Thread-safe; requests are serialised.
    """

    def __init__(
        self,
        dial: Callable[[], socket.socket],
        token: str | None = None,
        watch: Callable[[], None] | None = None,
        import_directory: str = "",
    ) -> None:
        """Connect using ``dial``.

        ``watch`` is called each time the socket times out during a read. Without it, a timeout closes the connection.
        """
        self._dial = dial
        self._token = token
        self._watch = watch
        self._import_directory = import_directory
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
            self._send(
                Hello(self._token, PROGRAM.get() or "memoradb-python", self._import_directory, packed_lists=True)
            )
            match self._receive():
                case Welcome(packed_lists=packed_lists):
                    self._packed_lists = packed_lists
                case Failure(error=error):
                    raise remote_error(error)
                case _:
                    raise RemoteProtocolError("The server did not welcome us.")
        except BaseException:
            self._socket.close()
            raise

    # --- statements

    @reported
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
        """Run a statement like ``execute``, with additional options; see ``memql.options.Options``."""
        check_text(query)
        then = to_wire(normalise(as_of, "as_of"))

        def request(number: int) -> Run:
            given = for_peer(self._packed_lists, sendable, parameters)  # a new connection may reach another version
            return Run(number, query, given, timeout_ms, read_only, transaction, origin, then)

        answer = self._ask(request, query, transaction)
        summary = summary_of(query, answer.summary)
        return Result(StatementResult(answer.columns, answer.values, answer.row_count, summary))

    def changes(self, after: int = 0, *, wait_ms: int = 0) -> Iterator[CommittedChanges]:
        """Yield the transactions after a log position, like ``Database.changes``.

        Iteration stops at the newest transaction or, with ``wait_ms``, once none arrives within that time.
        """
        from memoradb.memql.changes import Change, CommittedChanges

        while (answer := self._ask(partial(Changes, after=after, wait_ms=wait_ms))).row_count:
            for row in zip(*answer.values, strict=True):
                fields = dict(zip(answer.columns, row, strict=True))
                fields["changes"] = tuple(Change(**change) for change in fields["changes"])
                yield CommittedChanges(**fields)
            after = answer.summary["position"]

    def check_position(self, after: int) -> None:
        """Raise ``ArgumentError`` if ``after`` is not a valid starting position for ``changes``."""
        self._ask(partial(Changes, after=after, limit=0))

    def outcome(self, request: str, since_us: int) -> Answered | None:
        """Look up whether a write committed after its response was lost; see ``Engine.answered``."""
        from memoradb.storage.history import Answered

        found = self._ask(partial(Outcome, request=request, since_us=since_us)).summary
        return Answered(**found) if found else None

    # --- transactions

    def begin(self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None) -> WireTransaction:
        """Begin an explicit transaction, like ``Database.begin``. Use it as a context manager."""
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
        """Build a request with the next request number, send it and collect the response.

        Raises:
            TransactionLost: ``transaction`` belonged to an earlier connection.
            ConnectionLost: the connection closed before the response was complete.
            MemoraDBError: the server reported an error.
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
                    continue  # left over from an interrupted statement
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
        """Whether the server has closed the connection. Valid only while no request is in flight."""
        return is_dropped(self._socket)

    def _send(self, message: Message) -> None:
        frame = encode_frame(to_frame(message))
        try:
            self._socket.sendall(frame)
        except OSError as error:
            # If the server rejected us, it sent the reason before closing the connection.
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
        """Close the connection. The server rolls back its open transactions."""
        self._is_closed = True
        self._socket.close()

    def __enter__(self) -> WireClient:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
