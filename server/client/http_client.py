"""The HTTP client."""

from __future__ import annotations

import contextlib
import http.client
from collections.abc import Hashable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final, cast

import msgspec

from memoradb.core.errors import ConnectionLost, MemoraDBError, ProtocolError, RemoteProtocolError
from memoradb.core.origin import PROGRAM
from memoradb.result import Result, reported
from memoradb.storage.transactions.transaction import Isolation

from ..http.values import MSGPACK
from ..options import RequestOptions, ServerStatus, from_headers, to_headers
from ..wire.messages import encode_value
from .answers import check_text, decode_result, remote_error, sendable
from .connections import is_dropped
from .routing import Dial, RoutingClient
from .transaction import ClientTransaction

_TRANSACTIONS: Final = "/api/v1/transactions"


class HttpClient(RoutingClient):
    """Runs statements through ``POST /query`` on one persistent connection. Thread-safe; requests are serialised."""

    def __init__(
        self, dials: Sequence[Dial], token: str | None, timeout: float, read: str = "bookmark", retry_seconds: float = 0
    ) -> None:
        """Each of the ``dials`` is ``connections.dial`` with a host and port. See ``connect`` for the rest."""
        super().__init__(dials, timeout, read, retry_seconds)
        self._connection = http.client.HTTPConnection("")
        self._headers = {"Content-Type": MSGPACK, "Accept": MSGPACK, "User-Agent": PROGRAM.get() or "memoradb-python"}
        if token is not None:
            self._headers["Authorization"] = f"Bearer {token}".encode().decode("latin-1")  # sent as UTF-8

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
        return self._execute(query, parameters, timeout_ms, read_only, None, read)

    def _execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        timeout_ms: int | None,
        read_only: bool,
        transaction: str | None,
        read: str | None = None,
    ) -> Result:
        check_text(query)
        body = {"query": query, "parameters": sendable(parameters), "read_only": read_only}
        if timeout_ms is not None:
            body["timeout_ms"] = timeout_ms
        if transaction is not None:
            body["transaction"] = transaction

        def send(terms: RequestOptions | None = None) -> Result:
            if transaction is not None:
                self._connect()
            status, media_type, answer = self._request("POST", "/query", encode_value(body), self._headers, terms)
            if status >= 400 or media_type != MSGPACK:
                raise _http_error(status, answer, query)
            return Result(decode_result(answer, query))

        return self._routed(send, read, not read_only) if transaction is None else self._within(transaction, send)

    def _json(self, method: str, path: str, body: Any, terms: RequestOptions | None) -> Any:
        """Send a JSON request and return the decoded response."""
        headers = self._headers | {"Content-Type": "application/json", "Accept": "application/json"}
        status, _, answer = self._request(
            method, path, b"" if body is None else msgspec.json.encode(body), headers, terms
        )
        if status >= 400:
            raise _http_error(status, answer, "")
        return msgspec.json.decode(answer)

    def _request(
        self, method: str, path: str, body: bytes, headers: dict[str, str], terms: RequestOptions | None = None
    ) -> tuple[int, str, bytes]:
        try:
            self._connection.request(method, path, body, headers | to_headers(terms) if terms else headers)
            response = self._connection.getresponse()
            self._heard(from_headers(ServerStatus, response.headers.get))
            return response.status, response.headers.get("Content-Type", ""), response.read()
        except (OSError, http.client.HTTPException) as error:
            self._disconnect()
            raise self._unreachable(error) from error
        except BaseException:  # after Ctrl-C, the pending response would be mistaken for the next one
            self._disconnect()
            raise

    # --- the connection

    def _greet(self, dial: Dial, seconds: float) -> ServerStatus | None:
        with HttpClient([partial(dial, timeout=seconds)], None, seconds) as probe:
            probe._routed(partial(probe._request, "GET", "/api/v1/health", b"", {}))
            return probe._standing

    def _connect(self) -> None:
        if self._connection.sock is None or is_dropped(self._connection.sock):
            self._disconnect()
            self._connection = http.client.HTTPConnection(*cast("partial[Any]", self._dials[0]).args)
            try:
                self._connection.sock = self._dial()
            except ProtocolError as error:
                raise self._unreachable(error.__cause__) from error

    def _after_fork(self) -> None:
        super()._after_fork()
        self._connection = http.client.HTTPConnection("")  # closing would wait for a thread that was reading

    def _disconnect(self) -> None:
        self._connection.close()

    def _unreachable(self, error: BaseException | None) -> ConnectionLost:
        where = f"{self._connection.host}:{self._connection.port}"
        return ConnectionLost(f"The server at {where} cannot be reached: {error}.")

    # --- transactions

    def begin(self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None) -> ClientTransaction:
        """Begin an explicit transaction, like ``Database.begin``. Use it as a context manager.

        The server rolls it back after a minute of inactivity.
        """
        body = {"isolation": isolation} | ({} if timeout_ms is None else {"timeout_ms": timeout_ms})
        with self._lock:
            self._open.add(name := self._routed(partial(self._json, "POST", _TRANSACTIONS, body))["id"])

        def execute(query: str, parameters: Mapping[str, Any] | None, timeout_ms: int | None) -> Result:
            return self._execute(query, parameters, timeout_ms, False, name)

        return ClientTransaction(execute, partial(self._finish, name))

    def _finish(self, name: Hashable, commit: bool) -> None:
        def send(terms: RequestOptions | None) -> None:
            self._connect()
            self._json("POST", f"{_TRANSACTIONS}/{name}/{'commit' if commit else 'rollback'}", None, terms)

        self._end(name, commit, send)

    # --- the change feed

    def changes(self, after: int = 0, *, wait_ms: int = 0) -> Iterator[dict[str, Any]]:
        """Yield the transactions after a log position as JSON; see ``GET /api/v1/changes``.

        Iteration stops at the newest transaction or, with ``wait_ms``, once none arrives within that time.
        """
        while True:
            page = self._routed(partial(self._json, "GET", f"/api/v1/changes?after={after}&wait_ms={wait_ms}", None))
            yield from page["commits"]
            if page["next"] == after or (not wait_ms and page["next"] == page["newest"]):
                return
            after = page["next"]

    def close(self) -> None:
        """Roll back this client's open transactions and close the connection."""
        with contextlib.suppress(MemoraDBError):  # on failure, the server's idle timeout rolls them back
            for name in list(self._open):
                self._finish(name, commit=False)
        self._is_closed = True
        self._connection.close()

    def __enter__(self) -> HttpClient:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _http_error(status: int, answer: bytes, query: str) -> MemoraDBError:
    try:
        fields = msgspec.json.decode(answer)
        fields = {**fields, "message": fields["detail"], "detail": fields["reason"]}
    except (ValueError, KeyError, TypeError):
        return RemoteProtocolError(f"What answers there (status {status}) is no MemoraDB server.")
    return remote_error(fields, query)
