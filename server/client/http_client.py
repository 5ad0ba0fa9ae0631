"""The HTTP client."""

from __future__ import annotations

import contextlib
import http.client
import socket
import time
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from functools import partial
from typing import Any, Final, TypeVar, cast
from urllib.parse import quote
from weakref import proxy

import msgspec

from memoradb.backend import Settings
from memoradb.core.clock import monotonic
from memoradb.core.concurrency.cancellation import interrupted
from memoradb.core.concurrency.signals import is_from_handler
from memoradb.core.errors import ConfigurationError, ConnectionLost, MemoraDBError, ProtocolError
from memoradb.core.origin import PROGRAM, Origin
from memoradb.core.outcomes import in_doubt
from memoradb.database import Database
from memoradb.memql.options import Options
from memoradb.memql.parameters import normalise
from memoradb.memql.result import StatementResult

from ..formats.answers import check_text, decode_result, sendable
from ..formats.http_values import MSGPACK
from ..formats.messages import encode_value, to_wire
from ..options import RequestOptions, ServerStatus, from_headers, to_headers
from .connections import is_dropped, shorten_timeout, watched
from .http_errors import BAD_GATEWAY, answer_error
from .pooled import CONNECTIONS_MAX, PooledBackend
from .remote import FeedPage, RemoteCommit
from .routing import PAUSE_SECONDS, TICK_SECONDS, Credential, Dial, RoutedConnection

T = TypeVar("T")

_HEALTH: Final = "/api/v1/health"
_TRANSACTIONS: Final = "/api/v1/transactions"


class HttpClient(Database):
    """What ``memoradb.connect`` returns for ``http://``. The other arguments are those of ``HttpConnection``."""

    def __init__(
        self,
        *arguments: Any,
        path: str | None = None,
        settings: Settings | None = None,
        connections_max: int = CONNECTIONS_MAX,
        **more: Any,
    ) -> None:
        super().__init__(PooledBackend(HttpConnection(*arguments, **more), connections_max), path, settings)


class JsonCommit(dict[str, Any]):
    """A transaction as in ``GET /api/v1/changes``. It also has the attributes of ``CommittedChanges``."""

    def __getattr__(self, name: str) -> Any:
        from memoradb.core.temporal.datetimes import from_python
        from memoradb.memql.changes import Change

        if name not in self:
            raise AttributeError(name)
        if name == "time":
            return from_python(datetime.fromisoformat(self[name]))
        return tuple(Change(**change) for change in self[name]) if name == "changes" else self[name]


class HttpConnection(RoutedConnection):
    """Runs statements through ``POST /query`` on one persistent connection."""

    def __init__(
        self,
        dials: Sequence[Dial],
        token: Credential,
        timeout: float,
        read: str = "bookmark",
        retry_seconds: float | None = 0,
        database: str = "",
    ) -> None:
        """Each of the ``dials`` is ``connections.dial`` with a host and port. See ``connect`` for the rest."""
        super().__init__(dials, token, timeout, read, retry_seconds, database)
        self._must_greet = len(dials) == 1 and self._retry_seconds > 0
        self._headers = {"Content-Type": MSGPACK, "Accept": MSGPACK, "User-Agent": PROGRAM.get() or "memoradb-python"}

    def send_statement(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        options: Options,
        terms: RequestOptions | None = None,
        transaction: str | None = None,
    ) -> StatementResult:
        check_text(query)
        as_of = to_wire(normalise(options.as_of, "as_of"))
        more = {"timeout_ms": options.timeout_ms, "transaction": transaction, "as_of": as_of, **_shown(options.origin)}
        body = {"query": query, "parameters": sendable(parameters), "read_only": options.read_only or as_of is not None}
        body |= {name: value for name, value in more.items() if value is not None}
        if transaction is not None:
            self._connect()
        if options.is_interrupted():
            raise interrupted()
        self._is_interrupted = options.is_interrupted
        try:
            status, media_type, answer = self._request("POST", "/query", encode_value(body), self._headers, terms)
        except ConnectionLost:
            if not options.is_interrupted():
                raise
            raise (interrupted() if body["read_only"] else in_doubt("It was interrupted.")) from None
        finally:
            self._is_interrupted = bool
        if status >= 400 or media_type != MSGPACK:
            raise answer_error(status, answer, query)
        result = decode_result(answer, query)
        if as_of is not None and result.summary.as_of is None and result.summary.plan is None:
            raise ConfigurationError("This server ignores `as_of`.", hint="Write AS OF in the text, or upgrade it.")
        return result

    def _pass_on_interrupt(self) -> None:
        if self._is_interrupted():
            raise ConnectionAbortedError("interrupted")  # HTTP has no other way: the server stops when we hang up

    def send_begin(self, isolation: str, timeout_ms: int | None, terms: RequestOptions | None) -> str:
        body = {"isolation": isolation} | ({} if timeout_ms is None else {"timeout_ms": timeout_ms})
        return self._json("POST", _TRANSACTIONS, body, terms)["id"]

    def send_end(
        self, transaction: str, commit: bool, origin: Origin | None, terms: RequestOptions | None
    ) -> RemoteCommit:
        self._connect()
        path = f"{_TRANSACTIONS}/{transaction}/{'commit' if commit else 'rollback'}"
        return RemoteCommit.of(self._json("POST", path, _shown(origin) or None, terms))

    def send_changes(self, after: int, wait_ms: int, limit: int, terms: RequestOptions | None) -> FeedPage:
        page = self._json("GET", f"/api/v1/changes?after={after}&wait_ms={wait_ms}&limit={limit or 1}", None, terms)
        return FeedPage(cast("list[Any]", list(map(JsonCommit, page["commits"]))), page["next"], page["newest"])

    def post(self, path: str, body: Mapping[str, Any]) -> Any:
        """Send JSON to any route, and return the decoded response."""
        # Without a greeting: a hook connects for each request, and its user is waiting.
        return super()._routed(lambda terms: self._json("POST", path, body, terms), writes=True)

    def bearer_token(self) -> str | None:
        """Return the token that the server is sent."""
        self._connect()
        return self._token if isinstance(self._token, str) else None

    def _json(self, method: str, path: str, body: Any, terms: RequestOptions | None) -> Any:
        """Send a JSON request and return the decoded response."""
        headers = self._headers | {"Content-Type": "application/json", "Accept": "application/json"}
        status, _, answer = self._request(
            method, path, b"" if body is None else msgspec.json.encode(body), headers, terms
        )
        if status < 300:
            with contextlib.suppress(ValueError):
                return msgspec.json.decode(answer)
        raise answer_error(status, answer)

    def _request(
        self, method: str, path: str, body: bytes, headers: dict[str, str], terms: RequestOptions | None = None
    ) -> tuple[int, str, bytes]:
        path = f"/db/{quote(self._database_name, safe='', errors='replace')}{path}" if self._database_name else path
        headers = headers | self._authorization
        try:
            self._connection.request(method, path, body, headers | to_headers(terms) if terms else headers)
            response = self._connection.getresponse()
            is_result = response.status < 400 and not path.endswith(_HEALTH)
            self._heard(from_headers(ServerStatus, response.headers.get), is_result)
            return response.status, response.headers.get("Content-Type", ""), response.read()
        except (OSError, http.client.HTTPException) as error:
            self._disconnect()
            if is_from_handler(error):
                raise
            raise self._unreachable(error) from error
        except BaseException:  # after Ctrl-C, the pending response would be mistaken for the next one
            self._disconnect()
            raise

    # --- the connection

    def _greet(self, dial: Dial, seconds: float) -> ServerStatus | None:
        with contextlib.closing(HttpConnection([partial(dial, timeout=seconds)], self._credential, seconds)) as probe:
            probe._routed(probe._ask_standing)
            return probe._standing

    def _ask_standing(self, terms: RequestOptions | None) -> None:
        status, _, answer = self._request("GET", _HEALTH, b"", {}, terms)
        if self._standing is None and (error := answer_error(status, answer)).detail == BAD_GATEWAY:
            raise error

    def _routed(self, send: Callable[[RequestOptions | None], T], read: str | None = None, writes: bool = False) -> T:
        # A lone address may be a cluster's load balancer. Find out first, or the first request could not be repeated.
        end = monotonic() + self._retry_seconds
        while self._must_greet and self._standing is None:
            try:
                super()._routed(self._ask_standing)
                self._must_greet = False
            except ConnectionLost as error:
                if error.detail != BAD_GATEWAY or monotonic() >= end:
                    raise
                time.sleep(PAUSE_SECONDS)
        return super()._routed(send, read, writes)

    def _connect(self) -> None:
        if self._connection.sock is None or is_dropped(self._connection.sock):
            self._disconnect()
            self._connection = http.client.HTTPConnection(*cast("partial[Any]", self._dials[0]).args)
            self._connection.auto_open = False  # only ``_dial`` knows which token a server may be sent
            try:
                self._connection.sock = self._dial()
            except ProtocolError as error:
                if error.hint:  # TLS has failed, and says why
                    raise
                raise self._unreachable(error.__cause__ or error) from error
            self._authorization = _authorization(self._token)

    def _dial(self) -> socket.socket:
        connection = super()._dial()
        if len(self._dials) > 1:
            return connection
        client = proxy(self)  # the pool counts on a dropped connection being freed at once
        return watched(connection, shorten_timeout(connection, TICK_SECONDS), lambda: client._pass_on_interrupt())

    def _start_disconnected(self) -> None:
        self._connection, self._authorization = http.client.HTTPConnection(""), dict[str, str]()

    def __del__(self) -> None:
        # Only the socket: in a forked child, closing a response would wait for the thread that was reading it.
        if (connection := vars(self).get("_connection")) is not None and connection.sock is not None:
            connection.sock.close()

    def _open_socket(self) -> socket.socket | None:
        return self._connection.sock

    def _disconnect(self) -> None:
        self._connection.close()

    def _unreachable(self, error: BaseException | None) -> ConnectionLost:
        where = f"{self._connection.host}:{self._connection.port}"
        return ConnectionLost(f"The server at {where} cannot be reached: {error}.")

    def close(self) -> None:
        """Roll back the open transaction, if any, and disconnect for good."""
        with contextlib.suppress(MemoraDBError):  # on failure, the server's idle timeout rolls them back
            for name in list(self._open):
                self.end(name, commit=False)
        super().close()


def _authorization(token: str | tuple[str, str] | None) -> dict[str, str]:
    if isinstance(token, tuple):
        return {"Authorization": f"Basic {b64encode(':'.join(token).encode()).decode()}"}
    return {} if token is None else {"Authorization": f"Bearer {token}".encode().decode("latin-1")}  # sent as UTF-8


def _shown(origin: Origin | None) -> dict[str, Any]:
    return {"origin": {"principal": origin.principal, "tool": origin.tool, "reason": origin.reason}} if origin else {}
