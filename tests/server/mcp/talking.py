"""Talk to an MCP server through the SDK's client."""

from __future__ import annotations

import asyncio
import json
from typing import Any

from memoradb.core.limits import MCP_REPLY_BYTES


def talk(target: Any, *work: Any, **options: Any) -> Any:
    """Run each ``work(client)`` against a server and return the last result."""
    from mcp.client import Client
    from mcp_types import Implementation

    async def run() -> Any:
        async with Client(target, client_info=Implementation(name="an assistant", version="1"), **options) as client:
            return [await part(client) for part in work][-1]

    return asyncio.run(run())


async def call(client: Any, tool: str, **arguments: Any) -> Any:
    """Call a tool, checking the reply's size and that its text and structured content agree."""
    answer = await client.call_tool(tool, arguments)
    (content,) = answer.content
    assert not answer.is_error, content.text
    assert json.loads(content.text) == answer.structured_content
    assert len(content.text.splitlines()) == 1
    assert 2 * len(content.text.encode()) < MCP_REPLY_BYTES
    return answer.structured_content


async def refused(client: Any, tool: str, **arguments: Any) -> str:
    answer = await client.call_tool(tool, arguments)
    assert answer.is_error
    return answer.content[0].text
