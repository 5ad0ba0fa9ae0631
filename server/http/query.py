"""POST /query: run one statement and return its rows as JSON or MessagePack."""

from __future__ import annotations

from typing import Final

from memoradb.core.errors import RemoteProtocolError

from ..formats.http_values import JSON, MSGPACK, json_result, msgpack_result
from ..request import Request
from . import shapes
from .base import Handler
from .transactions import origin_in

_FIELDS: Final = frozenset(shapes.Query.__annotations__)


class QueryHandler(Handler):
    """Takes ``{"query": text, "parameters": {...}}`` and returns ``{"columns", "rows", "summary"}``.

    Optional fields are ``timeout_ms``, ``read_only`` (reject writes), ``transaction`` (the id of an open transaction
    to run in), ``as_of`` and ``origin``.
    """

    takes, gives = shapes.Query, shapes.Rows
    administers = True
    needs_access = False  # a user may have to change the password first

    async def post(self) -> None:
        body = await self.body(msgpack=self.request.headers.get("Content-Type", "").startswith(MSGPACK), timed=True)
        query, parameters = body.get("query"), body.get("parameters")
        if query is None and (unknown := body.keys() - _FIELDS):
            raise RemoteProtocolError(f"There is no field `{min(map(str, unknown))}`.", hint="Did you mean `query`?")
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
        typed = self.accepts(MSGPACK)
        present = msgpack_result if typed else json_result
        request = Request(query, parameters, name, timeout, read_only, body.get("as_of"), origin_in(body))
        answer = await self.session.run(request, present)
        await self.send(answer, MSGPACK if typed else JSON)
