"""POST /query: run one statement and return its rows as JSON or MessagePack."""

from __future__ import annotations

from collections.abc import Awaitable, Iterable
from contextlib import suppress
from itertools import chain
from typing import Any

from msgspec import Struct, structs

from memoradb.core.errors import Cancelled, MemoraDBError, RemoteProtocolError
from memoradb.core.values import Value
from memoradb.memql.result import StatementResult

from ..formats.http_values import (
    JSON,
    MSGPACK,
    json_ending,
    json_opening,
    json_result,
    json_run,
    msgpack_pieces,
    msgpack_result,
)
from ..items import Statement
from ..request import Request
from ..running.scheduler import Task
from ..running.streaming import ResultStream
from ..session import Session
from ..transport.runs import checked
from ..transport.traffic import Payload
from . import shapes
from .base import Handler
from .errors import problem, status_of
from .transactions import origin_in


class Tried(Struct):
    """How far ``short_query`` has come with a request that it hands over."""

    body: bytes = b""
    task: Task | None = None
    session: Session | None = None
    """Set if the statement has run."""
    outcome: Payload | Exception | None = None


class StatementHandler(Handler):
    """A route that is one statement, which ``short_query`` tries first."""

    @classmethod
    def statement(cls, session: Session, given: dict[str, Any]) -> Statement | None:
        """Return the statement for a body, or for the ``counts`` and ``node_id`` of a GET. It has no effect."""
        raise NotImplementedError

    def prepare(self) -> Awaitable[None] | None:
        self._tried: Tried = vars(self.request).pop("tried", None) or Tried()
        if self._tried.session is not None:
            self.session = self._tried.session
            return self.admit()
        if isinstance(self._tried.outcome, MemoraDBError):  # the body has not arrived
            return self.refuse(self._tried.outcome, None)
        return super().prepare()

    def admit(self) -> None:
        super().admit()
        if self._tried.body:
            self.data_received(self._tried.body)

    async def outcome(self, given: dict[str, Any], statement: Statement | None = None) -> Payload | None:
        """Take the answer that was handed over, or else run the statement."""
        tried, self._tried = self._tried, Tried()
        if isinstance(tried.outcome, Exception):
            raise tried.outcome
        if tried.session is not None:
            return tried.outcome
        if self._is_gone:  # before there was a session to close
            raise Cancelled("The client has disconnected.")
        statement = statement or self.statement(self.session, given)
        return statement and await self.session.run(*statement, tried.task)


def request_in(body: dict[str, Any]) -> Request:
    """Return the request that a body describes, or raise ``RemoteProtocolError``."""
    query, parameters = body.get("query"), body.get("parameters")
    if not isinstance(query, str):
        raise RemoteProtocolError("`query` must be a string.", hint='Send {"query": "RETURN 1"}.')
    if parameters is not None and not isinstance(parameters, dict):
        raise RemoteProtocolError("`parameters` must be an object.", hint='Send {"parameters": {"name": value}}.')
    timeout, read_only = body.get("timeout_ms"), body.get("read_only", False)
    if timeout is not None and (type(timeout) is not int or timeout <= 0):
        raise RemoteProtocolError("`timeout_ms` must be a positive whole number.")
    if type(read_only) is not bool:
        raise RemoteProtocolError("`read_only` must be true or false.")
    name = body.get("transaction")
    if name is not None and not isinstance(name, str):
        raise RemoteProtocolError("`transaction` must be a string.")
    return Request(query, parameters, name, timeout, read_only, body.get("as_of"), origin_in(body))


class QueryHandler(StatementHandler):
    """Takes ``{"query": text, "parameters": {...}}`` and returns ``{"columns", "rows", "summary"}``.

    Optional fields are ``timeout_ms``, ``read_only`` (reject writes), ``transaction`` (the id of an open transaction
    to run in), ``as_of`` and ``origin``.
    """

    takes, gives = shapes.Query, shapes.Rows
    administers = True
    needs_access = False  # a user may have to change the password first

    @classmethod
    def statement(cls, session: Session, given: dict[str, Any]) -> Statement:
        return request_in(given), json_result

    async def post(self) -> None:
        body = await self.body(msgpack=self.request.headers.get("Content-Type", "").startswith(MSGPACK), timed=True)
        request = request_in(body)
        task = self._tried.task = self._tried.task or self.session.task(request.timeout_ms)
        rows = (_MsgpackBody if self.accepts(MSGPACK) else _JsonBody)(self, task)
        try:
            rest = await self.outcome(body, (structs.replace(request, stream=rows), rows.rest))
            assert rest is not None
        except Exception as error:
            if not self._has_sent_headers:
                raise
            await self._break_off(rows.failure(error) if isinstance(error, MemoraDBError) else b"")
            self.log_exception(type(error), error, error.__traceback__)
        else:
            if rows.has_begun:
                self.finish(rest.take())
            else:
                await self.send(rest, rows.media_type)

    async def _break_off(self, reason: bytes) -> None:
        """Hang up without the last chunk. The status was 200, so only that keeps the rows from looking complete."""
        self.session.leave()
        with suppress(Cancelled, OSError):
            await self.send_step(reason)
        self._is_finished = True
        self._stream.close()
        self.on_finish()


class _Body(ResultStream[Payload]):
    """A response that is chunked if the result is large."""

    media_type: str

    def __init__(self, handler: Handler, task: Task) -> None:
        super().__init__(task)
        self._handler = handler

    async def send(self, part: Payload) -> None:
        self._handler.set_header("Content-Type", self.media_type)
        try:
            for step in part.steps():
                await self._handler.send_step(step)
        except OSError:
            raise Cancelled("The client has disconnected.") from None
        finally:
            part.close()
        self._handler._watchdog.stop()  # the statement may take long to find its next row


class _JsonBody(_Body):
    media_type = JSON
    _separator = b""

    def encode(self, run: list[list[Value]], is_light: bool) -> Payload:
        before, self._separator = self._separator or json_opening(self.columns), b","
        return checked(chain((before,), json_run(run, is_light)), is_owed=is_light or self.has_committed)

    def rest(self, result: StatementResult) -> Payload:
        return Payload((json_ending(result),), is_owed=True) if self.has_begun else json_result(result)

    def failure(self, error: MemoraDBError) -> bytes:
        """Return a last line with the problem document, which leaves the body invalid as JSON."""
        return b"\n" + problem(error, status_of(error))


class _MsgpackBody(_Body):
    media_type = MSGPACK
    takes_running = False  # the format has the count first, and then one column after another

    def parts_of_whole(self, result: StatementResult) -> Iterable[Payload]:
        return (Payload((piece,), is_owed=True) for piece in msgpack_pieces(result))

    def rest(self, result: StatementResult) -> Payload:
        return Payload() if self.has_begun else msgpack_result(result)

    def failure(self, error: MemoraDBError) -> bytes:
        return b""  # any bytes could pass for values
