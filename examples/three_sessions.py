"""Say it once, and correct it once: what an assistant is told over three sessions.

Each session starts its own `memoradb mcp` process, as an assistant would. The user's lines and the model's choice of
tools are scripted; the calls and what the assistant is told are real.

python examples/three_sessions.py [DIRECTORY]
"""

from __future__ import annotations

import asyncio
import os
import re
import sys
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from mcp import Client
from mcp.client.stdio import StdioServerParameters

PROMPT = "Plan a cake for Ines"
MEMORY_LINE = re.compile(r'^- (".*") \[(\w+)', re.MULTILINE)


class Assistant:
    """The assistant's side of a session."""

    def __init__(self, client: Client, title: str) -> None:
        self._client, self._title = client, title

    async def call(self, tool: str, **arguments: Any) -> dict[str, Any]:
        """Call an MCP tool and return its structured result."""
        answer = await self._client.call_tool(tool, arguments)
        assert answer.structured_content is not None and not answer.is_error, answer.content
        return answer.structured_content

    async def hear(self, prompt: str) -> list[str]:
        """Pass a prompt to the hook, print what the model is told with it, and return the ids of those memories."""
        print(f"  You: {prompt}")
        answer = await self.call("remind", prompt=prompt, session=self._title)
        told = MEMORY_LINE.findall(answer.get("hookSpecificOutput", {}).get("additionalContext", ""))
        for text, _ in told:
            print(f"    The assistant is told: {text}")
        return [id for _, id in told]


@asynccontextmanager
async def session(directory: str, title: str) -> AsyncIterator[Assistant]:
    """Run `memoradb mcp` for the duration of one conversation."""
    print(title)
    arguments = ["-m", "memoradb", "mcp", "--data", directory]
    async with Client(StdioServerParameters(command=sys.executable, args=arguments, env=dict(os.environ))) as client:
        assistant = Assistant(client, title)
        await assistant.call("recall_memories", question=PROMPT)  # a person would still be typing while the store opens
        yield assistant


async def main(directory: str) -> None:
    """Run three conversations against one store."""
    async with session(directory, "Monday: said once") as assistant:
        await assistant.hear("Ines is allergic to walnuts.")
        await assistant.call("store_memory", content="Ines is allergic to walnuts.", about=["Ines"], everywhere=True)
        print("    The assistant stores it.")

    async with session(directory, "Thursday, with another assistant: known, and corrected once") as assistant:
        (id,) = await assistant.hear(PROMPT)
        await assistant.hear("Hazelnuts too!")
        await assistant.call("update_memory", id=id, content="Ines is allergic to walnuts and hazelnuts.")
        print("    The assistant corrects it.")

    async with session(directory, "A month later") as assistant:
        await assistant.hear(PROMPT)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        asyncio.run(main(sys.argv[1]))
    else:
        with tempfile.TemporaryDirectory() as place:
            asyncio.run(main(f"{place}/memory"))
