"""The routes for the server's backup. Each calls a procedure, without the time limit of statements."""

from __future__ import annotations

from typing import Any

from memoradb.backup.procedures import OPTIONS
from memoradb.result import Result

from ..fields import check_names
from ..formats.http_values import json_value
from ..request import Request
from .base import Handler


class _BackupHandler(Handler):
    takes, has_optional_body = None, True  # the fields depend on the procedure

    async def call(self, name: str) -> list[dict[str, Any]]:
        options = await self.body()
        inputs = ("target", "directory") if name == "restore" else ("target",)
        check_names(options, (*inputs, *OPTIONS[name].__struct_fields__))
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
