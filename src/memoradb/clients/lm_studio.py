"""LM Studio."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from .declaration import Assistant
from .folders import existing
from .setup.client import server_only

ASSISTANT: Final = Assistant(
    name="lm-studio",
    title="LM Studio",
    home=lambda: existing(Path.home() / ".lmstudio", Path.home() / ".cache/lm-studio"),
    install=server_only("mcp.json"),
)
