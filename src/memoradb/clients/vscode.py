"""VS Code. It shares Copilot CLI's hooks, and ignores their matchers."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Final

from memoradb.core.host.local_paths import path_of

from . import copilot
from .declaration import Assistant, Hooks, Kept, OwnFiles
from .folders import applications
from .reading.past import Past, PastSession, text_in
from .reading.records import json_object, text_at
from .setup import NAME
from .setup.client import Client, Setup, Switch, settings
from .setup.entries import Entry


def _install(setup: Setup) -> Client:

    return Client(
        [setup.home],
        [
            settings(setup.home / "mcp.json", Entry(("servers", NAME), {"type": "stdio", **setup.stdio})),
            copilot.hooks_file(setup._replace(client="copilot", home=Path.home() / ".copilot")),
        ],
        switches=(Switch(setup.home / "settings.json", ("chat.useHooks",), off=False),),
    )


def _kept(home: Path) -> list[Kept]:
    return [
        Kept(home / "globalStorage/github.copilot-chat/memory-tool/memories", "*.md"),
        Kept(home / "workspaceStorage", "*/GitHub.copilot-chat/memory-tool/memories/**/*.md", "searched"),
        Kept(home / "prompts", "*.instructions.md", "searched"),
    ]


def _past(transcripts: Path) -> Iterator[PastSession]:
    folder = path_of(text_at(json_object(text_in(transcripts.parents[1] / "workspace.json")), "folder"))
    return (PastSession(path.stem, path, folder) for path in sorted(transcripts.glob("*.jsonl")))


ASSISTANT: Final = Assistant(
    name="vscode",
    title="VS Code",
    home=lambda: applications() / "Code/User",
    install=_install,
    features="briefing, reminders, rules and capture",
    hooks=Hooks(
        briefing_bytes=8_000,
        shells=("run_in_terminal",),
        editors=("create_file", "replace_string_in_file", "multi_replace_string_in_file", "insert_edit_into_file"),
    ),
    mcp_name="visualstudiocode",
    own_files=OwnFiles(kept=_kept, past=Past("workspaceStorage/*/GitHub.copilot-chat/transcripts", _past)),
)
