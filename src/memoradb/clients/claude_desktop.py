"""Claude Desktop."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from .declaration import Assistant
from .folders import applications, existing, local_data
from .setup.client import server_only


def home() -> Path:
    """Return the folder of its settings."""
    return existing(*local_data().glob("Packages/Claude_*/LocalCache/Roaming/Claude"), applications() / "Claude")


ASSISTANT: Final = Assistant(
    name="claude-desktop",
    title="Claude Desktop",
    home=home,
    install=server_only("claude_desktop_config.json"),
    mcp_name="claudeai",
)
