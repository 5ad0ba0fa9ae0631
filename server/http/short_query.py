"""Answer a short statement at ``/query`` without a ``RequestHandler``, which costs as much as the statement.

The delegate only sends a small, successful answer. It leaves every refusal, error and large answer to ``QueryHandler``.
"""

from __future__ import annotations

import time
from functools import lru_cache
from typing import Any, Final, cast

import tornado
from tornado.http1connection import HTTP1Connection
from tornado.httputil import HTTPHeaders, HTTPMessageDelegate, HTTPServerRequest, ResponseStartLine, format_timestamp

from memoradb.core.errors import MemoraDBError

from ..authority import credential
from ..endpoint import Endpoint
from ..formats.http_values import JSON, MSGPACK, json_result, msgpack_result
from ..options import to_headers
from ..request import NOT_NOW
from ..session import Session
from ..syncing import Pending
from ..transport.browsers import check_local
from ..transport.decoding import ON_LOOP_BYTES
from ..transport.traffic import SMALL_BYTES, Payload, Watchdog, stalled
from .base import DIGITS_MAX, Routes, is_accepted, options_in
from .body import decoded_object
from .query import QueryHandler, Tried, request_in

_OK: Final = ResponseStartLine("HTTP/1.1", 200, "OK")
_SERVER: Final = f"TornadoServer/{tornado.version}"
_FOR_THE_HANDLER: Final = frozenset(("Origin", "Content-Encoding", "Transfer-Encoding"))
_date_header: Final = lru_cache(maxsize=1)(format_timestamp)


class QueryRoutes(Routes):
    """The routes of the HTTP API. Its settings have the ``endpoint``."""

    def find_in_database(self, request: HTTPServerRequest) -> HTTPMessageDelegate:
        if request.path == "/query" and request.method == "POST" and isinstance(request.connection, HTTP1Connection):
            endpoint: Endpoint = self.settings["endpoint"]
            fields = list(request.headers.get_all())
            headers = dict(fields)  # Tornado's mapping raises and catches an error for each missing name
            length = headers.get("Content-Length", "")
            is_usual = len(headers) == len(fields) and _FOR_THE_HANDLER.isdisjoint(headers)
            if is_usual and length.isdecimal() and len(length) <= DIGITS_MAX:
                if int(length) <= min(ON_LOOP_BYTES, endpoint.config.body_bytes_max):
                    return ShortQuery(self, endpoint, request, headers)
        return super().find_in_database(request)


class ShortQuery(HTTPMessageDelegate):
    """One request to ``/query`` with a small body."""

    _media_type = JSON
    _is_handed_over = False

    def __init__(self, routes: Routes, endpoint: Endpoint, request: HTTPServerRequest, headers: dict[str, str]) -> None:
        self._routes, self._endpoint, self._request, self._headers = routes, endpoint, request, headers
        self._connection = cast(Any, request.connection)
        self._tried, self._watchdog = Tried(), Watchdog()

    def headers_received(self, start_line: Any, headers: HTTPHeaders) -> None:
        self._start_line = start_line
        self._connection.stream.is_background = False
        self._connection.stream.on_wait = self._watch  # a body that has come with its headers needs no timer

    def _watch(self) -> None:
        self._watchdog.watch(self._give_up)

    def _stop_watching(self) -> None:
        self._connection.stream.on_wait = None
        self._watchdog.stop()

    def data_received(self, chunk: bytes) -> None:
        self._tried.body += chunk

    def on_connection_close(self) -> None:
        self._stop_watching()

    def finish(self) -> None:
        self._stop_watching()
        if not self._is_handed_over and not self._try_to_answer():
            self._hand_over()

    def _give_up(self) -> None:
        self._tried.outcome = stalled()
        self._hand_over()

    def _try_to_answer(self) -> bool:
        """Run the statement if it is short. Return False if nothing has happened."""
        headers, tried = self._headers, self._tried
        try:
            session = self._open_session()
            request = request_in(decoded_object(tried.body, headers.get("Content-Type", "").startswith(MSGPACK)))
        except MemoraDBError:  # also for a password, which takes a thread to check
            return False
        if not session.try_enter():
            return False
        present = json_result
        if is_accepted(MSGPACK, headers.get("Accept", "")):
            present, self._media_type = msgpack_result, MSGPACK
        tried.task = session.task(request.timeout_ms)
        try:
            outcome = session.try_run(request, present, tried.task)
        except Exception as error:
            outcome = error
        if outcome is NOT_NOW:
            session.leave()
            return False
        tried.session = session
        if isinstance(outcome, Pending):
            outcome.then(self._answer)
        else:
            self._answer(outcome)
        return True

    def _open_session(self) -> Session:
        request, headers = self._request, self._headers
        session = Session(
            self._endpoint,
            QueryHandler.protocol,
            secret=credential(headers.get("Authorization", "")),
            name=headers.get("User-Agent", ""),
            address=request.remote_ip or "",
            options=options_in(headers),
            needs_access=QueryHandler.needs_access,
            database=getattr(request, "database", ""),
        )
        if session.identity is None:  # no credential is required
            check_local(request.host, None)
        return session

    def _answer(self, outcome: Payload | Exception) -> None:
        if isinstance(outcome, Exception) or outcome.size > SMALL_BYTES:
            self._tried.outcome = outcome
            self._hand_over()
            return
        session, headers = self._tried.session, HTTPHeaders()
        assert session is not None
        headers["Server"] = _SERVER
        headers["Content-Type"] = self._media_type
        headers["Date"] = _date_header(int(time.time()))
        headers["Content-Length"] = str(outcome.size)
        for name, value in to_headers(session.status()).items():
            headers[name] = value
        if self._endpoint.config.cors_origins:
            headers["Vary"] = "Origin"
        session.leave()
        self._connection.write_headers(_OK, headers, outcome.take())
        self._connection.finish()

    def _hand_over(self) -> None:
        self._is_handed_over = True
        arguments = {"endpoint": self._endpoint, "tried": self._tried}
        delegate = self._routes.get_handler_delegate(self._request, QueryHandler, arguments)
        delegate.headers_received(self._start_line, self._request.headers)
        delegate.finish()
