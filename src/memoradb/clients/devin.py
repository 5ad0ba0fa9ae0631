"""Devin."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Final

from .declaration import Assistant, Kept, OwnFiles
from .folders import roaming_data
from .setup.client import server_only


def home() -> Path:
    """Return the folder of its settings."""
    return (roaming_data() if sys.platform == "win32" else Path.home() / ".config") / "devin"


ASSISTANT: Final = Assistant(
    name="devin",
    title="Devin",
    home=home,
    install=server_only("mcp_config.json"),
    own_files=OwnFiles(kept=lambda home: [Kept(home, "AGENTS.md")]),
)
