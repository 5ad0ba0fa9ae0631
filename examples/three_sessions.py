"""Show the MCP calls of an assistant that remembers across three sessions, including a correction.

Each session starts its own `memoradb mcp` process, as an MCP client would. The user's lines and the model's choice of
tools are scripted; the calls and their responses are real.

python examples/three_sessions.py [DIRECTORY]
"""

from __future__ import annotations

import asyncio
import json
import os
import sys
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from mcp import Client
from mcp.client.stdio import StdioServerParameters


class Memory:
    """The assistant's side of a session. Prints each call and a summary of its response."""

    def __init__(self, client: Client) -> None:
        self._client = client

    async def call(self, tool: str, **arguments: Any) -> dict[str, Any]:
        """Call an MCP tool and return its structured result."""
        print(f"    {tool}({', '.join(f'{name}={json.dumps(value)}' for name, value in arguments.items())})")
        answer = await self._client.call_tool(tool, arguments)
        assert answer.structured_content is not None and not answer.is_error, answer.content
        return answer.structured_content

    async def recall(self, question: str) -> list[dict[str, Any]]:
        """Return the memories relevant to a question, best first, or none if the fit is too low."""
        found = (await self.call("recall_memories", question=question, min_fit=0.3))["memories"]
        for memory in found[:1]:
            print(f"      {memory['at'][:10]}  {memory['content']}  ({memory['why']})")
        if not found:
            print("      nothing known")
        return found

    async def store(self, content: str, **more: Any) -> None:
        """Remember a sentence."""
        answer = await self.call("store_memory", content=content, about=["Ada"], **more)
        ended = f", and {len(answer['ended'])} older one no longer holds" if answer.get("ended") else ""
        print(f"      {answer['status']}{ended}")


@asynccontextmanager
async def session(directory: str, title: str) -> AsyncIterator[Memory]:
    """Run `memoradb mcp` for the duration of one conversation."""
    print(title)
    arguments = ["-m", "memoradb", "mcp", "--data", directory]
    async with Client(StdioServerParameters(command=sys.executable, args=arguments, env=dict(os.environ))) as client:
        yield Memory(client)


async def main(directory: str) -> None:
    """Run three conversations against one store."""
    async with session(directory, "Monday") as memory:
        print("  Ada: I live in Lisbon, and I am allergic to peanuts.")
        await memory.store("Ada lives in Lisbon.", at="2026-03-02")
        await memory.store("Ada is allergic to peanuts.", at="2026-03-02", importance="very_high")

    async with session(directory, "Thursday, in another program") as memory:
        print("  Ada: We have moved! Porto is lovely.")
        known = await memory.recall("Where does Ada live?")
        await memory.store("Ada lives in Porto.", at="2026-03-05", supersedes=[known[0]["id"]])

    async with session(directory, "A month later") as memory:
        print("  Ada: Find me a Thai restaurant near home.")
        await memory.recall("Where does Ada live?")
        await memory.recall("Is Ada allergic to any food?")
        print("  Ada: What was the name of my dentist again?")
        await memory.recall("Who is the dentist?")


if __name__ == "__main__":
    if len(sys.argv) > 1:
        asyncio.run(main(sys.argv[1]))
    else:
        with tempfile.TemporaryDirectory() as place:
            asyncio.run(main(f"{place}/memory"))
