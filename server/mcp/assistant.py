"""The server's side of ``memoradb mcp --url``, whose other side is ``remote``. It does not import the SDK."""

from __future__ import annotations

from typing import Any

import msgspec

from memoradb.core.errors import ArgumentError
from memoradb.core.host.repository import Place
from memoradb.core.origin import Origin

from ..http.base import Handler
from .calls import call, find, prompt_text
from .catalogue import QUERY, callable_tools
from .relay import Client
from .replies import both_forms
from .resources import read_resource


class Step(msgspec.Struct):
    """A request of a model, and the project and branch in which its client works."""

    name: str = ""
    """The tool, or the URI of the resource."""
    arguments: dict[str, Any] = {}
    tools: str = "standard"
    projects: tuple[str, ...] = ()
    branch: str = ""
    conversation: str = ""
    is_captured: bool = False
    """Whether the client's sessions are captured there. Only then does the query log keep its words."""


class AssistantHandler(Handler):
    """POST /api/v1/assistant/KIND: one MCP tool call, prompt or resource, with the rights of a model."""

    protocol, is_model, takes = "mcp", True, Step

    async def post(self, kind: str) -> None:
        try:
            step = msgspec.convert(await self.body(), Step)
        except (msgspec.ValidationError, UnicodeError) as error:
            raise ArgumentError(f"The request is not valid: {error}.") from None
        session, place, structured = self.session, Place(step.projects, step.branch), None
        if not step.is_captured:
            session.mark_uncaptured()
        if kind == "prompt":
            text = await prompt_text(session, step.name, step.arguments, place)
        elif kind == "resource":
            text = await read_resource(session, step.name)
            await session.record_question("resource", {"uri": step.name}, text)
        else:
            offered = callable_tools(Client(step.tools, self.endpoint.config.mcp_read_only))
            tool = find(offered, step.name)
            text, structured = both_forms(
                await call(session, tool, step.arguments, place, Origin(), conversation=step.conversation)
            )
            if tool is QUERY:
                await session.record_question("query", step.arguments, text)
        await self.send_json({"text": text, "structured": structured})
