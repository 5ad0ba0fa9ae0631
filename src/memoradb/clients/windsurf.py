"""Windsurf. Its hooks can capture, but cannot give its model anything."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from .declaration import Assistant, Hooks, Kept, OwnFiles
from .setup.client import Client, Setup, settings


def _install(setup: Setup) -> Client:
    hidden = {"command": setup.handler(captures=True)["command"], "show_output": False}
    return Client(
        [setup.home],
        [
            settings(setup.home / "mcp_config.json", setup.server),
            settings(
                setup.home / "hooks.json",
                setup.capture_on("pre_user_prompt", hidden),
                setup.capture_on("post_cascade_response", hidden),
            ),
        ],
    )


ASSISTANT: Final = Assistant(
    name="windsurf",
    title="Windsurf",
    home=lambda: Path.home() / ".codeium/windsurf",
    install=_install,
    features="capture",
    hooks=Hooks(
        marks=("agent_action_name",),
        prompts=("pre_user_prompt",),
        ends=("post_cascade_response",),
        fields={
            "name": "agent_action_name",
            "session": "trajectory_id",
            "prompt": "tool_info.user_prompt",
            "response": "tool_info.response",
        },
        reply=None,
    ),
    own_files=OwnFiles(kept=lambda home: [Kept(home / "memories", "global_rules.md")]),
    variables=("WINDSURF_CASCADE_TERMINAL",),
)
