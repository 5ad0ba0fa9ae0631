"""The routes that operate a cluster. Each calls the procedure of its name."""

from __future__ import annotations

from memoradb.core.errors import ConfigurationError, ProcedureError
from memoradb.result import Result

from ..request import Request
from . import shapes
from .base import Handler


class _ClusterHandler(Handler):
    async def call(self, name: str, parameters: dict[str, object]) -> None:
        statement = f"CALL cluster.{name}({'$member' if parameters else ''})"
        try:
            result = await self.session.run(Request(statement, parameters), Result)
        except ProcedureError:
            raise ConfigurationError("This server is not a member of a cluster.") from None
        self.answer(result.single().data())


class ClusterStatusHandler(_ClusterHandler):
    """GET /api/v1/cluster: the cluster as this member sees it."""

    async def get(self) -> None:
        await self.call("status", {})


class ClusterCommandHandler(_ClusterHandler):
    """POST /api/v1/cluster/COMMAND, with ``{"member": number}`` if the command takes one."""

    takes, has_optional_body = shapes.ClusterCommand, True

    async def post(self, name: str) -> None:
        await self.call(name, await self.body())
