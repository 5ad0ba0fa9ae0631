"""VS Code. It shares Copilot CLI's hooks, and ignores their matchers."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from . import copilot
from .declaration import Assistant, Hooks
from .folders import applications
from .setup import NAME
from .setup.client import Client, Setup, settings
from .setup.entries import Entry


def _install(setup: Setup) -> Client:

    return Client(
        [setup.home],
        [
            settings(setup.home / "mcp.json", Entry(("servers", NAME), {"type": "stdio", **setup.stdio})),
            copilot.hooks_file(setup._replace(client="copilot", home=Path.home() / ".copilot")),
        ],
    )


ASSISTANT: Final = Assistant(
    name="vscode",
    title="VS Code",
    home=lambda: applications() / "Code/User",
    install=_install,
    hooks=Hooks(
        shells=("run_in_terminal",), editors=("create_file", "replace_string_in_file", "insert_edit_into_file")
    ),
    mcp_name="visualstudiocode",
)
