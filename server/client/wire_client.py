"""The wire protocol client."""

from __future__ import annotations

import math
import socket
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from memoradb.core.errors import ConnectionLost, MemoraDBError, ProtocolError, RemoteProtocolError, TransactionLost
from memoradb.core.origin import PROGRAM, Origin
from memoradb.memql.parameters import normalise
from memoradb.result import Result, reported
from memoradb.storage.transactions.transaction import Isolation

from ..options import RequestOptions, ServerStatus
from ..wire.frames import FrameDecoder, encode_frame
from ..wire.messages import (
    Begin,
    Cancel,
    Changes,
    Commit,
    Failure,
    Hello,
    Message,
    Outcome,
    RequestMessage,
    Rollback,
    Run,
    Welcome,
    for_peer,
    from_frame,
    to_frame,
    to_wire,
)
from .answers import Answer, check_text, collect, remote_error, sendable
from .connections import is_dropped, send_patiently
from .routing import Dial, RoutingClient
from .transaction import ClientTransaction

if TYPE_CHECKING:
    from memoradb.memql.changes import CommittedChanges
    from memoradb.storage.history import Answered


class WireTransaction(ClientTransaction):
    """A transaction whose ``origin`` is sent with the commit, and may be set at any time before it."""

    origin: Origin | None = None


class WireClient(RoutingClient):
    """Runs statements over one wire connection, reconnecting if the server closed it between calls.

    Thread-safe; requests are serialised.
    """

    def __init__(
        self,
        dial: Dial | Sequence[Dial],
        token: str | None = None,
        watch: Callable[[], None] | None = None,
        import_directory: str = "",
        *,
        timeout: float = math.inf,
        read: str = "bookmark",
        retry_seconds: float = 0.0,
    ) -> None:
        """Connect using ``dial``, or one of several. The keyword arguments are those of ``connect``.

        ``watch`` is called each time the socket times out. Without it, a timeout closes the connection.
        """
        super().__init__([dial] if callable(dial) else dial, timeout, read, retry_seconds)
        self._token = token
        self._watch = watch
        self._import_directory = import_directory
        self._number = 0
        self._socket = socket.socket()
        self._socket.close()  # stands for a connection that was dropped
        self._routed(lambda _: None)

    def _greet(self, dial: Dial, seconds: float) -> ServerStatus | None:
        with WireClient(partial(dial, timeout=seconds), self._token) as probe:
            return probe._standing

    def _disconnect(self) -> None:
        self._socket.close()

    def _connect(self) -> None:
        if not is_dropped(self._socket):
            return
        self._socket.close()
        self._open.clear()
        self._socket = self._dial()
        try:
            self._decoder = FrameDecoder()
            self._waiting: list[Message] = []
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
        read: str | None = None,
    ) -> Result:
        return self.run(query, parameters, timeout_ms=timeout_ms, read_only=read_only, read=read)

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
        read: str | None = None,
    ) -> Result:
        """Run a statement like ``execute``, with additional options; see ``memql.options.Options``."""
        check_text(query)
        then = to_wire(normalise(as_of, "as_of"))

        def send(terms: RequestOptions | None = None) -> Answer:
            given = for_peer(self._packed_lists, sendable, parameters)  # a new connection may reach another version
            fields = query, given, timeout_ms, read_only, transaction, origin, then, terms
            return self._ask(lambda number: Run(number, *fields), query, transaction)

        answer = self._routed(send, read, not read_only) if transaction is None else self._within(transaction, send)
        return Result(answer.result(query))

    def changes(self, after: int = 0, *, wait_ms: int = 0) -> Iterator[CommittedChanges]:
        """Yield the transactions after a log position, like ``Database.changes``.

        Iteration stops at the newest transaction or, with ``wait_ms``, once none arrives within that time.
        """
        from memoradb.memql.changes import Change, CommittedChanges

        while (answer := self._query(Changes, after=after, wait_ms=wait_ms)).row_count:
            for row in zip(*answer.values, strict=True):
                fields = dict(zip(answer.columns, row, strict=True))
                fields["changes"] = tuple(Change(**change) for change in fields["changes"])
                yield CommittedChanges(**fields)
            after = answer.summary["position"]

    def check_position(self, after: int) -> None:
        """Raise ``ArgumentError`` if ``after`` is not a valid starting position for ``changes``."""
        self._query(Changes, after=after, limit=0)

    def outcome(self, request: str, since_us: int) -> Answered | None:
        """Look up whether a write committed after its response was lost; see ``Engine.outcome``."""
        from memoradb.storage.history import Answered

        found = self._query(Outcome, request=request, since_us=since_us).summary
        return Answered(**found) if found else None

    # --- transactions

    def begin(self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None) -> WireTransaction:
        """Begin an explicit transaction, like ``Database.begin``. Use it as a context manager."""
        with self._lock:
            self._open.add(number := self._query(Begin, isolation=isolation, timeout_ms=timeout_ms).number)

        def execute(query: str, parameters: Mapping[str, Any] | None, timeout_ms: int | None) -> Result:
            return self.run(query, parameters, timeout_ms=timeout_ms, transaction=number)

        def end(commit: bool, terms: RequestOptions | None) -> None:
            kind = partial(Commit, origin=transaction.origin) if commit else Rollback
            self._ask(partial(kind, transaction=number, terms=terms), transaction=None if terms else number)

        transaction = WireTransaction(execute, lambda commit: self._end(number, commit, partial(end, commit)))
        return transaction

    # --- requests and answers

    def _query(self, kind: Callable[..., RequestMessage], **fields: Any) -> Answer:
        """Send a request that is harmless to repeat."""
        return self._routed(lambda terms: self._ask(partial(kind, terms=terms, **fields)))

    def _ask(self, request: Callable[[int], RequestMessage], query: str = "", transaction: int | None = None) -> Answer:
        """Build a request with the next request number, send it and collect the response. Call this under the lock.

        Raises:
            TransactionLost: ``transaction`` belonged to an earlier connection.
            ConnectionLost: the connection closed before the response was complete.
            MemoraDBError: the server reported an error.
        """
        if transaction is not None and (transaction not in self._open or self.is_dropped):
            raise TransactionLost("The connection that the transaction belonged to is gone.", hint="Run it again.")
        self._number += 1
        number = self._number
        self._send(sent := request(number))
        try:
            return self._collect(number, query)
        except MemoraDBError:
            raise
        except BaseException:  # such as Ctrl-C
            self._number += 1
            undo = Rollback(self._number, number) if type(sent) is Begin else Cancel(number)
            with suppress(OSError):  # closing the connection has the same effect
                self._socket.sendall(encode_frame(to_frame(undo)))
            raise

    def _collect(self, number: int, query: str) -> Answer:
        return collect(self._receive, number, query)

    # --- the connection

    @property
    def is_dropped(self) -> bool:
        """Whether the server has closed the connection. Valid only while no request is in flight."""
        return is_dropped(self._socket)

    def _send(self, message: Message) -> None:
        frame = encode_frame(to_frame(message))
        try:
            if self._watch is None:
                self._socket.sendall(frame)
            else:
                send_patiently(self._socket, frame, self._watch)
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
        except BaseException:  # after Ctrl-C, the server may have half a frame
            self._socket.close()
            raise

    def _receive(self) -> Message:
        taken: list[bytes] = []
        try:
            while not self._waiting:
                try:
                    # Unlike an assignment, this lets no signal handler run between receiving the bytes and noting them.
                    taken.extend(map(self._socket.recv, (1 << 16,)))
                except TimeoutError:
                    if self._watch is None:
                        raise
                    self._watch()
                    continue
                if not taken[0]:
                    self._decoder.end()
                    raise ConnectionLost("The server closed the connection.")
                self._waiting = [from_frame(f) for f in self._decoder.receive(taken[0])]
                taken.clear()
        except OSError as error:
            self._socket.close()
            raise ConnectionLost(f"The connection is gone: {error}.") from error
        except ProtocolError as error:
            self._socket.close()
            if self._is_clustered:  # a damaged answer leaves the outcome as open as none
                raise ConnectionLost(error.message) from error
            raise
        finally:
            if taken:  # the stream cannot go on without these bytes
                self._socket.close()
        message = self._waiting.pop(0)
        self._heard(getattr(message, "standing", None))
        if type(message) is Failure and message.id == -1:
            self._socket.close()
        return message

    def close(self) -> None:
        """Close the connection. The server rolls back its open transactions."""
        self._is_closed = True
        self._socket.close()

    def __enter__(self) -> WireClient:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
