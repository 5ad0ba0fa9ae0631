"""The routes for the server's backup. Each calls a procedure, without the time limit of statements."""

from __future__ import annotations

from typing import Any

from memoradb.result import Result

from ..formats.http_values import json_value
from ..request import Request
from .base import Handler


class _BackupHandler(Handler):
    async def call(self, name: str) -> list[dict[str, Any]]:
        options = await self.body() if self.received_bytes else {}
        inputs = ("target", "directory") if name == "restore" else ("target",)
        parameters = {field: options.pop(field, None) for field in inputs} | {"options": options}
        statement = f"CALL backup.{name}(${', $'.join(parameters)})"
        result = await self.session.run(Request(statement, parameters), Result, self.session.task(is_capped=False))
        return [json_value(row) for row in result.to_dicts()]


class BackupHandler(_BackupHandler):
    """GET /api/v1/backup lists what can be restored, and POST sends what is new."""

    async def get(self) -> None:
        self.answer({"spans": await self.call("list")})

    async def post(self) -> None:
        self.answer((await self.call("create"))[0])


class BackupCommandHandler(_BackupHandler):
    """POST /api/v1/backup/verify, and /api/v1/backup/restore with ``directory`` and optionally ``to``."""

    async def post(self, name: str) -> None:
        self.answer((await self.call(name))[0])
