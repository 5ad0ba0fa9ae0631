"""Answer a short statement without a ``RequestHandler``, which costs as much as the statement.

The delegate only sends a small, successful answer. It leaves every refusal, error and large answer to the handler.
"""

from __future__ import annotations

import re
import time
from collections.abc import Awaitable
from functools import lru_cache
from hashlib import sha1
from typing import Any, Final

import tornado
from tornado.httputil import (
    HTTPConnection,
    HTTPHeaders,
    HTTPMessageDelegate,
    HTTPServerRequest,
    ResponseStartLine,
    format_timestamp,
)

from memoradb.core.errors import AuthenticationError

from ..access.authority import credential
from ..endpoint import Endpoint
from ..formats.http_values import JSON, MSGPACK, msgpack_result
from ..options import to_headers
from ..session import Session
from ..transport.browsers import check_local
from ..transport.decoding import ON_LOOP_BYTES
from ..transport.traffic import SMALL_BYTES, Payload, Watchdog, stalled
from .base import DIGITS_MAX, Routes, is_accepted, options_in
from .body import decoded_object
from .query import QueryHandler, StatementHandler, Tried

_SUCCESS: Final = {200: ResponseStartLine("HTTP/1.1", 200, "OK"), 201: ResponseStartLine("HTTP/1.1", 201, "Created")}
_SERVER: Final = f"TornadoServer/{tornado.version}"
_FOR_THE_HANDLER: Final = frozenset(("Origin", "Content-Encoding", "Transfer-Encoding", "If-None-Match"))
_TARGET: Final = r"(?a)(?:/db/([\w.-]+))?%s(?:\?(?P<name>\w+)=(?P<count>[0-9]{1,9}))?"
_HOST: Final = re.compile(r"(?:[\w.-]+|\[[0-9a-f:]+\])(?::[0-9]{1,5})?", re.ASCII)
"""The usual hosts. Tornado judges all others."""
_date_header: Final = lru_cache(maxsize=1)(format_timestamp)


class QueryRoutes(Routes):
    """The routes of the HTTP API. Its settings have the ``endpoint``."""

    def __init__(self, rules: list[Any], **settings: Any) -> None:
        super().__init__(rules, **settings)
        self.statements = [
            (kind.methods()[0].upper(), re.compile(_TARGET % pattern), kind)
            for pattern, kind, _ in rules
            if issubclass(kind, StatementHandler)
        ]

    def start_request(self, server_conn: object, request_conn: HTTPConnection) -> HTTPMessageDelegate:
        if server_conn is None:  # another server has relayed it, with its session
            return super().start_request(server_conn, request_conn)
        return ShortQuery(self, server_conn, request_conn)


class ShortQuery(HTTPMessageDelegate):
    """One request. Unless that goes to a ``StatementHandler`` with a small body, it is passed on to the routes."""

    _media_type = JSON
    _routed: HTTPMessageDelegate | None = None
    _watchdog: Watchdog | None = None

    def __init__(self, routes: QueryRoutes, server_connection: object, connection: Any) -> None:
        self._routes, self._server_connection, self._connection = routes, server_connection, connection
        self._endpoint: Endpoint = routes.settings["endpoint"]
        self._tried = Tried()

    def headers_received(self, start_line: Any, headers: HTTPHeaders) -> Awaitable[None] | None:
        for method, pattern, kind in self._routes.statements:
            target = pattern.fullmatch(start_line.path) if method == start_line.method else None
            if (
                target
                and (target["name"] is None or target["name"] in kind.counts)
                and self._take_headers(headers, method)
            ):
                self._start_line, self._all_headers, self._target, self._kind = start_line, headers, target, kind
                self._connection.stream.is_background = False
                self._connection.stream.on_wait = self._watch  # a body that has come with its headers needs no timer
                return None
        self._routed = Routes.start_request(self._routes, self._server_connection, self._connection)
        return self._routed.headers_received(start_line, headers)

    def _take_headers(self, given: HTTPHeaders, method: str) -> bool:
        """Return whether the headers are ordinary ones, and announce a small body."""
        fields = list(given.get_all())
        headers = self._headers = dict(fields)  # Tornado's mapping raises and catches an error for each missing name
        if len(headers) < len(fields) or not _FOR_THE_HANDLER.isdisjoint(headers):
            return False
        length = headers.get("Content-Length", "0")
        if not (length.isdecimal() and len(length) <= DIGITS_MAX and _HOST.fullmatch(headers.get("Host", ""))):
            return False
        if method == "GET":
            return length == "0"
        return int(length) <= min(ON_LOOP_BYTES, self._endpoint.config.body_bytes_max)

    def data_received(self, chunk: bytes) -> Awaitable[None] | None:
        if self._routed is not None:
            return self._routed.data_received(chunk)
        self._tried.body += chunk
        return None

    def on_connection_close(self) -> None:
        self._stop_watching()
        if self._routed is not None:
            self._routed.on_connection_close()

    def finish(self) -> None:
        self._stop_watching()
        if self._routed is not None:
            self._routed.finish()
        elif self._tried.outcome is None and not self._try_to_answer():  # a stalled request has an outcome
            self._start_again()

    def _watch(self) -> None:
        self._watchdog = self._watchdog or Watchdog()
        self._watchdog.watch(self._give_up)

    def _stop_watching(self) -> None:
        self._connection.stream.on_wait = None
        if self._watchdog is not None:
            self._watchdog.stop()

    def _give_up(self) -> None:
        self._tried.outcome = stalled()
        self._hand_over()

    def _try_to_answer(self) -> bool:
        """Run the statement if it is short. Return False if nothing has happened."""
        try:
            session = self._tried.session = self._open_session()
            statement = session.try_enter() and self._kind.statement(session, self._given())
        except Exception:  # the handler reports it, or checks a password, which takes a thread
            self._connection.stream.session = None
            return False
        if not statement:
            return False
        request, present = statement
        if self._kind is QueryHandler and is_accepted(MSGPACK, self._headers.get("Accept", "")):
            present, self._media_type = msgpack_result, MSGPACK
        task = self._tried.task = session.task(request.timeout_ms)
        return session.try_answer(request, present, task, self._answer)

    def _given(self) -> dict[str, Any]:
        if self._start_line.method == "GET":
            name, count = self._target.group("name", "count")
            return {**self._kind.counts, **({name: int(count)} if name else {}), "node_id": self._target[2]}
        is_msgpack = self._kind is QueryHandler and self._headers.get("Content-Type", "").startswith(MSGPACK)
        return decoded_object(self._tried.body, is_msgpack, self._kind.takes)

    def _open_session(self) -> Session:
        """Return the session of the connection's last request if that came from the same client, or else a new one."""
        headers, stream = self._headers, self._connection.stream
        authorization, name = headers.get("Authorization", ""), headers.get("User-Agent", "")
        client = authorization, name, (options := options_in(headers)), (database := self._target[1] or "")
        if stream.session is None or stream.session[0] != client:
            session = Session(
                self._endpoint,
                QueryHandler.protocol,
                secret=credential(authorization),
                name=name,
                address=self._connection.context.remote_ip,
                options=options,
                needs_access=False,  # each statement checks it
                database=database,
            )
            # Among several databases, it would keep a closed one in memory, and miss a change of its user's home.
            stream.session = (client, session) if self._endpoint.databases is None else None
        else:
            session = stream.session[1]
        if session.identity is None:  # no credential is required
            check_local(headers["Host"], None)
        return session

    def _answer(self, outcome: Payload | Exception | None) -> None:
        if isinstance(outcome, Payload) and outcome.size <= SMALL_BYTES:
            self._send(outcome.take())
        elif isinstance(outcome, AuthenticationError):  # the session is an earlier request's; a new one may be admitted
            self._connection.stream.session = None
            self._start_again()
        else:
            self._tried.outcome = outcome
            self._hand_over()

    def _send(self, body: bytes) -> None:
        session, headers = self._tried.session, HTTPHeaders()
        assert session is not None
        headers["Server"] = _SERVER
        headers["Content-Type"] = self._media_type
        headers["Date"] = _date_header(int(time.time()))
        if self._start_line.method == "GET":
            headers["Etag"] = f'"{sha1(body, usedforsecurity=False).hexdigest()}"'
        headers["Content-Length"] = str(len(body))
        for name, value in to_headers(session.status()).items():
            headers[name] = value
        if self._endpoint.config.cors_origins:
            headers["Vary"] = "Origin"
        session.leave()
        self._connection.write_headers(_SUCCESS[self._kind.success], headers, body)
        self._connection.finish()

    def _start_again(self) -> None:
        if self._tried.session is not None:
            self._tried.session.leave()
            self._tried.session = None
        self._hand_over()

    def _hand_over(self) -> None:
        request = HTTPServerRequest(start_line=self._start_line, headers=self._all_headers, connection=self._connection)
        vars(request)["tried"] = self._tried
        delegate = self._routes.find_handler(request)
        delegate.headers_received(self._start_line, self._all_headers)
        delegate.finish()
