"""Answer at a database's owner an HTTP request that another server of the fleet has received and admitted."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from tornado.httputil import HTTPConnection, HTTPHeaders, RequestStartLine

from memoradb.core.errors import MemoraDBError

from ..session import Session, at_owner


class Relayed(HTTPConnection):
    """Takes the place of the client's connection, and keeps the response."""

    def __init__(self, session: Session, scheme: str) -> None:
        self.session = session
        self.context = SimpleNamespace(remote_ip=session.caller.address, protocol=scheme)
        self.stream = SimpleNamespace(close=self.finish)
        self.response: list[Any] = []
        """The status, the headers, and then the pieces of the body."""
        self.error: MemoraDBError | None = None
        """What the other server gets instead, so that it can try again."""
        self.finished = asyncio.Event()

    def set_close_callback(self, callback: Callable[[], None] | None) -> None:
        """Do nothing: the session is closed if the client goes."""

    def write_headers(self, start_line: Any, headers: HTTPHeaders, chunk: bytes | None = None) -> asyncio.Future[None]:
        self.response += [start_line.code, list(headers.get_all())]
        return self.write(chunk or b"")

    def write(self, chunk: bytes) -> asyncio.Future[None]:
        self.response.append(chunk)
        (written := asyncio.get_running_loop().create_future()).set_result(None)
        return written

    def finish(self) -> None:
        self.finished.set()


@at_owner
async def relay(session: Session, scheme: str, method: str, uri: str, headers: list[Any], body: bytes) -> list[Any]:
    """Pass a request to its handler, and return the ``Relayed.response``."""
    if session.absence is not None:
        raise session.absence
    connection, fields = Relayed(session, scheme), HTTPHeaders()
    for name, value in headers:
        fields.add(name, value)
    request = session.server.application.start_request(None, connection)
    await (request.headers_received(RequestStartLine(method, uri, "HTTP/1.1"), fields) or asyncio.sleep(0))
    request.data_received(body)
    request.finish()
    await connection.finished.wait()
    if connection.error is not None:
        raise connection.error
    return connection.response
