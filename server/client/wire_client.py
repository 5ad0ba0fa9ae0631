"""The wire protocol client."""

from __future__ import annotations

import math
import socket
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
from functools import partial
from typing import Any, Final

from msgspec import UNSET

from memoradb.backend import Settings
from memoradb.core.concurrency.cancellation import interrupted
from memoradb.core.concurrency.signals import is_from_handler
from memoradb.core.errors import (
    ConnectionLost,
    MemoraDBError,
    ProtocolError,
    RemoteProtocolError,
    TransactionLost,
)
from memoradb.core.origin import PROGRAM, Origin
from memoradb.database import Database
from memoradb.memql.options import Options
from memoradb.memql.parameters import normalise
from memoradb.memql.result import StatementResult
from memoradb.result import Result

from ..formats.answers import Answer, check_text, collect, remote_error, sendable
from ..formats.frames import FrameDecoder, encode_frame
from ..formats.messages import (
    Begin,
    Cancel,
    Changes,
    Commit,
    Done,
    Failure,
    Hello,
    Message,
    RequestMessage,
    Rollback,
    Run,
    Welcome,
    for_peer,
    from_frame,
    to_frame,
    to_wire,
)
from ..options import RequestOptions, ServerStatus
from .connections import is_dropped, send_patiently, shorten_timeout
from .pooled import CONNECTIONS_MAX, PooledBackend
from .releases import check_version
from .remote import FeedPage, RemoteCommit
from .routing import TICK_SECONDS, Credential, Dial, RoutedConnection

_DROPPED: Final = socket.socket()
"""Stands for a connection that has not been made yet."""
_DROPPED.close()


class WireClient(Database):
    """What ``memoradb.connect`` returns for ``memoradb://``. The other arguments are those of ``WireConnection``."""

    def __init__(
        self,
        dial: Dial | Sequence[Dial],
        *arguments: Any,
        path: str | None = None,
        settings: Settings | None = None,
        connections_max: int = CONNECTIONS_MAX,
        **more: Any,
    ) -> None:
        first = WireConnection([dial] if callable(dial) else dial, *arguments, **more)
        super().__init__(PooledBackend(first, connections_max), path, settings)

    def run(self, query: str, parameters: Mapping[str, Any] | None, *, read: str | None = None, **more: Any) -> Result:
        """Call ``execute`` with the fields of ``Options`` as keywords."""
        return self.execute(query, parameters, options=Options(**more), read=read)


class WireConnection(RoutedConnection):
    """Runs statements over one wire connection, reconnecting if the server closed it between calls."""

    _socket = _DROPPED
    _ticks = 0
    """How often the socket has timed out since the server last took or gave anything."""
    _silence_seconds_max = 0.0
    """The time after which those timeouts end the connection. A socket to one of several members keeps its own."""

    def __init__(
        self,
        dials: Sequence[Dial],
        token: Credential = None,
        timeout: float = math.inf,
        read: str = "bookmark",
        retry_seconds: float | None = 0.0,
        *,
        watch: Callable[[], None] | None = None,
        import_directory: str = "",
        database: str = "",
        import_hosts: str = "",
    ) -> None:
        """Connect using one of the ``dials``. See ``connect`` for the next arguments.

        ``watch`` is called each time the socket times out. Without it, the dial's timeout closes the connection.
        """
        super().__init__(dials, token, timeout, read, retry_seconds, database)
        self._watch = watch
        self._import_directory, self._import_hosts = import_directory, import_hosts
        self._routed(lambda _: None)

    def _start_disconnected(self) -> None:
        self._number, self._socket = 0, _DROPPED

    def __del__(self) -> None:
        self._socket.close()  # this never waits, and the server rolls back what was open

    def _greet(self, dial: Dial, seconds: float) -> ServerStatus | None:
        with closing(WireConnection([partial(dial, timeout=seconds)], self._credential)) as probe:
            return probe._standing

    def _open_socket(self) -> socket.socket:
        return self._socket

    def _disconnect(self) -> None:
        self._socket.close()

    def _connect(self) -> None:
        if not is_dropped(self._socket):
            return
        self._socket.close()
        self._open.clear()
        self._socket = self._dial()
        if self._watch is None and len(self._dials) == 1:
            self._silence_seconds_max = shorten_timeout(self._socket, TICK_SECONDS)
        try:
            self._decoder = FrameDecoder()
            self._waiting: list[Message] = []
            user, token = self._token if isinstance(self._token, tuple) else (UNSET, self._token)
            agent = PROGRAM.get() or "memoradb-python"
            database, hosts = self._database_name or UNSET, self._import_hosts or UNSET
            self._send(
                Hello(
                    token, agent, self._import_directory, packed_lists=True, user=user, db=database, import_hosts=hosts
                )
            )
            match self._receive():
                case Welcome() as welcome:
                    check_version(welcome.server.removeprefix("MemoraDB/"))
                    self._packed_lists = welcome.packed_lists
                case Failure(error=error):
                    raise remote_error(error)
                case _:
                    raise RemoteProtocolError("The server sent an unexpected reply to HELLO.")
        except BaseException:
            self._socket.close()
            raise

    # --- requests and answers

    def send_statement(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        options: Options,
        terms: RequestOptions | None = None,
        transaction: int | None = None,
    ) -> StatementResult:
        check_text(query)
        given, as_of = for_peer(self._packed_lists, sendable, parameters), to_wire(normalise(options.as_of, "as_of"))
        fields = query, given, options.timeout_ms, options.read_only, transaction, options.origin, as_of, terms
        if options.is_interrupted():
            raise interrupted()
        return self._ask(lambda number: Run(number, *fields), query, transaction, options.is_interrupted).result(query)

    def _pass_on_interrupt(self) -> None:
        if self._is_interrupted():
            self._is_interrupted = bool
            self._send(Cancel(self._number))  # the answer then tells whether it came in time

    def send_begin(self, isolation: str, timeout_ms: int | None, terms: RequestOptions | None) -> int:
        self._open.add(number := self._ask(lambda number: Begin(number, isolation, timeout_ms, terms)).number)
        return number

    def send_end(
        self, transaction: int, commit: bool, origin: Origin | None, terms: RequestOptions | None
    ) -> RemoteCommit:
        kind = partial(Commit, origin=origin) if commit else Rollback
        try:
            request = partial(kind, transaction=transaction, terms=terms)
            return RemoteCommit.of(self._ask(request, transaction=None if terms else transaction).summary)
        finally:
            self._open.discard(transaction)

    def send_changes(self, after: int, wait_ms: int, limit: int, terms: RequestOptions | None) -> FeedPage:
        from memoradb.memql.changes import Change, CommittedChanges

        answer, commits = self._ask(lambda number: Changes(number, after, wait_ms, limit, terms)), []
        for row in zip(*answer.values, strict=True):
            fields = dict(zip(answer.columns, row, strict=True))
            fields["changes"] = tuple(Change(**change) for change in fields["changes"])
            commits.append(CommittedChanges(**fields))
        return FeedPage(commits, answer.summary["position"], self._standing.bookmark if self._standing else math.inf)

    def _ask(
        self,
        request: Callable[[int], RequestMessage],
        query: str = "",
        transaction: int | None = None,
        is_interrupted: Callable[[], bool] = bool,
    ) -> Answer:
        """Build a request with the next request number, send it and collect the response.

        Raises:
            TransactionLost: ``transaction`` belonged to an earlier connection.
            ConnectionLost: the connection closed before the response was complete.
            MemoraDBError: the server reported an error.
        """
        with self._lock:
            if transaction is not None and (transaction not in self._open or self.is_dropped):
                raise TransactionLost("The connection that the transaction belonged to is gone.", hint="Run it again.")
            self._number += 1
            number = self._number
            self._send(sent := request(number))
            try:
                self._is_interrupted = is_interrupted
                return self._collect(number, query)
            except MemoraDBError:
                raise
            except BaseException:  # such as Ctrl-C
                self._number += 1
                undo = Rollback(self._number, number) if type(sent) is Begin else Cancel(number)
                with suppress(OSError):  # closing the connection has the same effect
                    self._socket.sendall(encode_frame(to_frame(undo)))
                raise
            finally:
                self._is_interrupted = bool

    def _collect(self, number: int, query: str) -> Answer:
        return collect(self._receive, number, query)

    # --- the connection

    @property
    def is_dropped(self) -> bool:
        """Whether the server has closed the connection. Valid only while no request is in flight."""
        return is_dropped(self._socket)

    def _on_timeout(self) -> None:
        """Raise unless the wait for the server should go on."""
        if self._watch is not None:
            return self._watch()
        self._ticks += 1
        if self._ticks * TICK_SECONDS >= self._silence_seconds_max:
            raise TimeoutError("timed out")

    def _send(self, message: Message) -> None:
        frame = encode_frame(to_frame(message))
        self._ticks = 0
        try:
            send_patiently(self._socket, frame, self._on_timeout)
        except OSError as error:
            if is_from_handler(error):
                self._socket.close()
                raise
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
                self._pass_on_interrupt()
                try:
                    # Unlike an assignment, this lets no signal handler run between receiving the bytes and noting them.
                    taken.extend(map(self._socket.recv, (1 << 16,)))
                except TimeoutError as error:
                    if is_from_handler(error):
                        raise
                    self._on_timeout()
                    continue
                self._ticks = 0
                if not taken[0]:
                    self._decoder.end()
                    raise ConnectionLost("The server closed the connection.")
                self._waiting = [from_frame(f) for f in self._decoder.receive(taken[0])]
                taken.clear()
        except OSError as error:
            if is_from_handler(error):  # like Ctrl-C, it cancels the request
                raise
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
        self._heard(getattr(message, "standing", None), type(message) is Done)
        if type(message) is Failure and message.id == -1:
            self._socket.close()
        return message
