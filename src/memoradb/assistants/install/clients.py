"""List the files that each assistant declares, with MemoraDB's commands in them."""

from __future__ import annotations

from functools import partial
from typing import Any

from memoradb.clients.registry import ASSISTANTS
from memoradb.clients.setup.client import Client, Setup
from memoradb.clients.setup.launch import Launch


def clients(launch: Launch) -> dict[str, Client]:
    """Return all clients by name."""
    tools = partial(_tool_schemas, launch)
    return {
        name: assistant.install(Setup(name, assistant.home(), launch, assistant.hooks.windows_shell, tools))
        for name, assistant in ASSISTANTS.items()
    }


def _tool_schemas(launch: Launch) -> list[dict[str, Any]]:
    """Return the server's tools, for a plugin that passes them on. To ask the server would delay each start."""
    from memoradb.server.mcp.core_tools import TEAM_TOOLS, TOOLS  # loads all memory operations

    tools = TEAM_TOOLS if launch.is_in_team else TOOLS
    return [{"name": tool.name, "description": tool.description, "parameters": tool.input_schema} for tool in tools]
