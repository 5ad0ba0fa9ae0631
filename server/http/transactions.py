"""Endpoints that begin, commit and roll back explicit transactions. Their statements go to ``/query``."""

from __future__ import annotations

import secrets
from typing import Any

from memoradb.core.errors import RemoteProtocolError
from memoradb.core.origin import Origin

from ..request import Request
from . import shapes
from .base import Handler


class BeginHandler(Handler):
    """POST /api/v1/transactions."""

    takes, gives, success = shapes.Begin, shapes.Begun, 201
    has_optional_body = True

    async def post(self) -> None:
        body = await self.body()
        isolation = body.get("isolation", "serializable")
        if not isinstance(isolation, str):
            raise RemoteProtocolError("`isolation` must be a string.")
        name = secrets.token_urlsafe(18)  # unguessable, because clients may share a token or have none
        timeout_ms, idle_ms = _milliseconds(body, "timeout_ms"), _milliseconds(body, "idle_ms")
        await self.session.begin(Request(transaction=name, timeout_ms=timeout_ms, isolation=isolation, idle_ms=idle_ms))
        self.answer({"id": name}, 201)


class CommitHandler(Handler):
    """POST /api/v1/transactions/:name/commit."""

    takes = shapes.Commit
    has_optional_body = True

    async def post(self, name: str) -> None:
        body = await self.body()
        committed = await self.session.commit(Request(transaction=name, origin=origin_in(body)))
        self.answer({"status": "ok", "position": committed.position, "transaction": committed.transaction})


class RollbackHandler(Handler):
    """POST /api/v1/transactions/:name/rollback."""

    has_optional_body = True

    async def post(self, name: str) -> None:
        await self.body()
        self.session.rollback(name)
        self.answer({"status": "ok"})


def origin_in(body: dict[str, Any]) -> Origin | None:
    """Return what a request's field ``origin`` asks to record with a write."""
    if (given := body.get("origin")) is None:
        return None
    if not isinstance(given, dict):
        raise RemoteProtocolError("`origin` must be an object with `principal`, `tool` or `reason`.")
    return Origin(**given)


def _milliseconds(body: dict[str, Any], name: str) -> int | None:
    value = body.get(name)
    if value is not None and (type(value) is not int or value <= 0):
        raise RemoteProtocolError(f"`{name}` must be a positive whole number.")
    return value
