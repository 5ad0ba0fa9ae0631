"""``POST /api/v1/memory/NAME``: the operations of the memory layer, each with its inputs as a JSON object."""

from __future__ import annotations

from typing import Any

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import RemoteProtocolError
from memoradb.memory.memory import OPERATIONS
from memoradb.memory.operation import Operation, procedure_name
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.suggest import did_you_mean

from ..formats.http_values import json_rows
from ..formats.summary import note_of
from ..request import Request
from .base import Handler


class MemoryHandler(Handler):
    """Runs the memory operation named in the path."""

    takes = None  # the operation checks its inputs

    async def post(self, name: str) -> None:
        operation = OPERATIONS.get(procedure_name(name))
        if operation is None:
            hint = did_you_mean(name, OPERATIONS) or f"There are {', '.join(OPERATIONS)}."
            self.fail(RemoteProtocolError(f"There is no operation `{name}` of the memory layer.", hint=hint), 404)
            return
        await self.send_json(await self.result(operation, await self.body()))

    async def result(self, operation: Operation[..., Any], inputs: dict[str, Any]) -> dict[str, object]:
        """Run an operation and return its answer as JSON values."""

        def present(result: StatementResult) -> dict[str, object]:
            check_cancelled()
            rows = json_rows(result)
            check_cancelled()
            return {**note_of(result), **operation.json(rows, result.summary.transaction)}

        return await self.session.run(Request(operation.statement, operation.statement_parameters(inputs)), present)
