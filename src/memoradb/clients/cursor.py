"""Cursor. It also runs the hooks of Claude Code, and does not document ``additional_context`` for a prompt's hook."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from .declaration import Additions, Assistant, Hooks, Naming, OwnFiles
from .reading.past import Past, PastSession, text_in
from .reading.reader import Reader
from .reading.records import json_object, text_at
from .setup.client import START_SECONDS, Client, Setup, hook_on, settings
from .setup.entries import Default

_ACTIONS: Final = {"postToolUse": "Shell|Write"}


def _install(setup: Setup) -> Client:

    return Client(
        [setup.home, "cursor"],
        [
            settings(setup.home / "mcp.json", setup.server),
            settings(
                setup.home / "hooks.json",
                Default(("version",), 1),
                hook_on("sessionStart", setup.handler(seconds=START_SECONDS)),
                hook_on("beforeSubmitPrompt", setup.handler(captures=True)),
                hook_on("preCompact", setup.handler()),
                *setup.acting(_ACTIONS, is_grouped=False),
                setup.capture_on("stop", setup.handler(captures=True)),
            ),
        ],
    )


def _rename(naming: Naming, fields: dict[str, Any], is_named: bool) -> Naming:
    return naming._replace(client="cursor") if naming.event == "beforeSubmitPrompt" else naming


def _reply(text: str, event: str, is_of_call: bool) -> dict[str, Any]:
    return {"additional_context": text} if is_of_call else {"continue": True, "additional_context": text}


class _Reader(Reader):
    """Reads ``{role, message: {content}}``."""

    def recognises(self, record: Any) -> bool:
        return "message" in record and not text_at(record, "type")


def _past(transcripts: Path) -> Iterator[PastSession]:
    project = transcripts.parent
    folder = text_at(json_object(text_in(project / ".workspace-trusted")), "workspacePath")
    slug = project.name.replace("-", "--", 1) if sys.platform == "win32" else f"-{project.name}"
    for path in sorted([*transcripts.glob("*.jsonl"), *transcripts.glob("*/*.jsonl")]):  # subagents' lie deeper
        yield PastSession(path.stem, path, folder, slug=slug)


ASSISTANT: Final = Assistant(
    name="cursor",
    title="Cursor",
    home=lambda: Path.home() / ".cursor",
    install=_install,
    features="briefing, reminders, rules and capture",
    hooks=Hooks(
        briefing_bytes=9_000,  # it drops a text of over 10,000 characters
        marks=("cursor_version",),
        prompts=("beforeSubmitPrompt",),
        ends=("afterAgentResponse",),
        actions=_ACTIONS,
        unanswered=("pretooluse", "posttoolusefailure", "subagentstart"),
        fields={"response": "text", "folder": "workspace_roots"},
        shells=("Shell",),
        rename=_rename,
        reply=_reply,
        passes_as_typed=True,
    ),
    additions=Additions(blocks="system_reminder", wrapper="user_query"),
    reader=_Reader,
    loaded=lambda loader: loader.read_root("AGENTS.md", "CLAUDE.md"),
    variables=("CURSOR_AGENT",),
    own_files=OwnFiles(past=Past("projects/*/agent-transcripts", _past, has_times=False)),
)
