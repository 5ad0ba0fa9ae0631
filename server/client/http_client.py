"""The HTTP client."""

from __future__ import annotations

import contextlib
import http.client
import threading
from collections.abc import Iterator, Mapping
from typing import Any, Final

import orjson

from memoradb.core.errors import MemoraDBError, ProtocolError, RemoteProtocolError
from memoradb.core.origin import PROGRAM
from memoradb.result import Result, reported
from memoradb.storage.transactions.transaction import Isolation

from ..http.values import MSGPACK
from ..wire.messages import encode_value
from .answers import check_text, decode_result, remote_error, sendable
from .connections import is_dropped
from .transaction import ClientTransaction, Transactions

_TRANSACTIONS: Final = "/api/v1/transactions"


class HttpClient(Transactions):
    """Runs statements through ``POST /query`` on one persistent connection. Thread-safe; requests are serialised."""

    def __init__(self, host: str, port: int, token: str | None, timeout: float) -> None:
        self._connection = http.client.HTTPConnection(host, port, timeout=timeout)
        self._lock = threading.Lock()
        self._open: set[str] = set()
        """Ids of this client's open transactions."""
        self._is_closed = False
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
    ) -> Result:
        return self._execute(query, parameters, timeout_ms, read_only, None)

    def _execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        timeout_ms: int | None,
        read_only: bool,
        transaction: str | None,
    ) -> Result:
        check_text(query)
        body = {"query": query, "parameters": sendable(parameters), "read_only": read_only}
        if timeout_ms is not None:
            body["timeout_ms"] = timeout_ms
        if transaction is not None:
            body["transaction"] = transaction
        status, media_type, answer = self._request("POST", "/query", encode_value(body), self._headers)
        if status >= 400 or media_type != MSGPACK:
            raise _http_error(status, answer, query)
        return Result(decode_result(answer, query))

    def _json(self, method: str, path: str, body: Any = None) -> Any:
        """Send a JSON request and return the decoded response."""
        headers = self._headers | {"Content-Type": "application/json", "Accept": "application/json"}
        status, _, answer = self._request(method, path, b"" if body is None else orjson.dumps(body), headers)
        if status >= 400:
            raise _http_error(status, answer, "")
        return orjson.loads(answer)

    def _request(self, method: str, path: str, body: bytes, headers: Mapping[str, str]) -> tuple[int, str, bytes]:
        with self._lock:
            if self._is_closed:
                raise ProtocolError("The client is closed.")
            if self._connection.sock is not None and is_dropped(self._connection.sock):
                self._connection.close()  # the request reconnects
            try:
                self._connection.request(method, path, body, dict(headers))
                response = self._connection.getresponse()
                return response.status, response.headers.get("Content-Type", ""), response.read()
            except (OSError, http.client.HTTPException) as error:
                self._connection.close()
                where = f"{self._connection.host}:{self._connection.port}"
                raise ProtocolError(f"The server at {where} cannot be reached: {error}.") from error
            except BaseException:  # after Ctrl-C, the pending response would be mistaken for the next one
                self._connection.close()
                raise

    # --- transactions

    def begin(self, *, isolation: Isolation = "serializable", timeout_ms: int | None = None) -> ClientTransaction:
        """Begin an explicit transaction, like ``Database.begin``. Use it as a context manager.

        The server rolls it back after a minute of inactivity.
        """
        body = {"isolation": isolation} | ({} if timeout_ms is None else {"timeout_ms": timeout_ms})
        name = self._json("POST", _TRANSACTIONS, body)["id"]

        def execute(query: str, parameters: Mapping[str, Any] | None, timeout_ms: int | None) -> Result:
            return self._execute(query, parameters, timeout_ms, False, name)

        self._open.add(name)
        return ClientTransaction(execute, lambda commit: self._end(name, commit))

    def _end(self, name: str, commit: bool) -> None:
        self._open.discard(name)
        self._json("POST", f"{_TRANSACTIONS}/{name}/{'commit' if commit else 'rollback'}")

    # --- the change feed

    def changes(self, after: int = 0, *, wait_ms: int = 0) -> Iterator[dict[str, Any]]:
        """Yield the transactions after a log position as JSON; see ``GET /api/v1/changes``.

        Iteration stops at the newest transaction or, with ``wait_ms``, once none arrives within that time.
        """
        while True:
            page = self._json("GET", f"/api/v1/changes?after={after}&wait_ms={wait_ms}")
            yield from page["commits"]
            if page["next"] == after or (not wait_ms and page["next"] == page["newest"]):
                return
            after = page["next"]

    def close(self) -> None:
        """Roll back this client's open transactions and close the connection."""
        with contextlib.suppress(MemoraDBError):  # on failure, the server's idle timeout rolls them back
            for name in list(self._open):
                self._end(name, commit=False)
        self._is_closed = True
        self._connection.close()

    def __enter__(self) -> HttpClient:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _http_error(status: int, answer: bytes, query: str) -> MemoraDBError:
    try:
        fields = orjson.loads(answer)
        fields = {**fields, "message": fields["detail"], "detail": fields["reason"]}
    except (orjson.JSONDecodeError, KeyError, TypeError):
        return RemoteProtocolError(f"What answers there (status {status}) is no MemoraDB server.")
    return remote_error(fields, query)
