"""Copilot CLI. It cannot show MCP prompts, so a skill lets it learn rules."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, ClassVar, Final

from memoradb.core.host.own_store import OFF_VARIABLE

from .declaration import Additions, Assistant, Hooks, Kept, Naming, OwnFiles, context_reply
from .folders import folder_in
from .reading.calls import Answer, Call
from .reading.loader import Loader
from .reading.past import Past, PastSession
from .reading.reader import Reader
from .reading.records import read_records, text_at, value_at
from .setup import NAME, scripts
from .setup.client import SERVER_KEYS, SKILL_PATH, Client, Setup, Switch, hook_on, settings
from .setup.entries import Default, Entry
from .setup.files import OwnFile, SharedFile

_ACTIONS: Final = {"subagentStart": "", "PostToolUse": "Bash|PowerShell|Edit|Write"}
"""Its PreToolUse would deny each call once the program is moved or removed."""
_REFUSAL: Final = "The user rejected this tool call. User feedback:"
_PLAN_REFUSAL: Final = "Plan not approved. User feedback:"
_INSTRUCTIONS: Final = "copilot-instructions.md"
_CHOICES: Final = ("User responded:", "User selected:")


def home() -> Path:
    """Return the folder of its settings."""
    return folder_in("COPILOT_HOME", Path.home() / ".copilot")


def hooks_file(setup: Setup) -> SharedFile:
    """Return the file of its hooks."""
    # Its SessionStart runs at the same time as the first prompt's hook, and a resumed session loses the reply.
    return settings(
        setup.home / f"hooks/{NAME}.json",
        hook_on("UserPromptSubmit", setup.handler(captures=True)),
        hook_on("PreCompact", setup.handler()),
        *setup.acting(_ACTIONS, is_grouped=False),
        setup.capture_on("Stop", setup.handler(captures=True)),
    )


def _install(setup: Setup) -> Client:

    return Client(
        [setup.home / "config.json", setup.home / "mcp-config.json", "copilot"],
        [
            settings(
                setup.home / "mcp-config.json",
                Entry(SERVER_KEYS, {"type": "stdio", **setup.stdio}),
                Default((*SERVER_KEYS, "tools"), ["*"]),
                Default((*SERVER_KEYS, "env", OFF_VARIABLE), f"${{{OFF_VARIABLE}}}"),
            ),
            hooks_file(setup),
            OwnFile(setup.home / SKILL_PATH, scripts.skill(setup.launch)),
        ],
        f"To allow its tools, start it with --allow-tool {NAME}.",
        # The same key in the user's settings.json does not stop the hooks of this file.
        switches=(Switch(hooks_file(setup).path, ("disableAllHooks",), off=True),),
    )


def _transcript_of(session: str, homes: Mapping[str, str]) -> str:
    user = Path.home() if sys.platform == "win32" else Path(homes.get("HOME") or Path.home())
    return str(Path(homes.get("COPILOT_HOME") or user / ".copilot", "session-state", session, "events.jsonl"))


def _rename(naming: Naming, fields: dict[str, Any], is_named: bool) -> Naming:
    if naming.client == "copilot" and not naming.event and "agentName" in fields:  # this event has no name
        return naming._replace(event="SubagentStart", agent=text_at(fields, "agentId"))
    return naming


def _reply(text: str, event: str, is_of_call: bool) -> dict[str, Any]:
    return {"additionalContext": text, **context_reply(text, event)}


class _Reader(Reader):
    """Reads ``{type: user.message | assistant.message, data: {content}}``."""

    speakers: ClassVar[Mapping[str, str]] = {"user.message": "user", "assistant.message": "assistant"}
    contents = ("data.content",)
    bookkeeping = r"(?:session|system|tool|permission|hook|subagent)\..*|assistant\.turn_\w+|abort"
    call_list = "data.toolRequests"
    not_typed = (*Reader.not_typed, "data.isAutopilotContinuation")
    origin = "data.source"

    def recognises(self, record: Any) -> bool:
        kind = text_at(record, "type")
        return kind in self.speakers or ("." in kind and "data" in record)

    def results(self, record: Any, parts: list[Any]) -> Iterator[tuple[str, Any]]:
        if record.get("type") in ("tool.execution_complete", "permission.completed"):
            yield text_at(record, "data.toolCallId"), record.get("data")

    def answers(self, call: Call, result: Any, record: Any) -> Iterator[Answer]:
        if value_at(result, "result.kind") == "denied-interactively-by-user":
            call.has_failed = True
            if text_at(result, "decisionSource") in ("", "human_response"):
                yield Answer(call.id, text_at(result, "result.feedback"))
            call.is_answered = True  # the call's error repeats the words
            return
        call.has_failed = value_at(result, "success") is False
        output = text_at(result, "error.message result.content")
        beginnings: tuple[str, ...] = ()
        if call.name == "ask_user":
            beginnings = _CHOICES
        elif call.name == "exit_plan_mode":
            beginnings = (_PLAN_REFUSAL,)
        elif value_at(result, "error.code") == "denied":
            beginnings = (_REFUSAL,)
        question = text_at(call.arguments, "question message") if call.name == "ask_user" else ""
        for beginning in filter(output.startswith, beginnings):
            yield Answer(call.id, output.removeprefix(beginning), question)


def _loaded(loader: Loader) -> list[str]:
    return [loader.read(ASSISTANT.home() / _INSTRUCTIONS), *loader.read_root("AGENTS.md", "CLAUDE.md", "GEMINI.md")]


def _past(state: Path) -> Iterator[PastSession]:
    for path in sorted([*state.glob("*/events.jsonl"), *state.glob("*.jsonl")]):
        _, start = next(read_records(str(path), lambda _: None, 0), (0, None))
        id = path.stem if path.parent == state else path.parent.name
        yield PastSession(id, path, text_at(start, "data.context.cwd"), text_at(start, "data.context.branch"))


ASSISTANT: Final = Assistant(
    name="copilot",
    title="Copilot CLI",
    home=home,
    install=_install,
    features="briefing, reminders, rules and capture",
    tested="1.0.102",
    hooks=Hooks(
        briefing_bytes=9_000,
        break_marks=('"type": "session.error"', '"type": "abort"', '"type": "session.shutdown"'),
        transcript_of=_transcript_of,
        actions=_ACTIONS,
        rename=_rename,
        reply=_reply,
    ),
    additions=Additions(blocks="system_reminder"),
    reader=_Reader,
    loaded=_loaded,
    variables=("COPILOT_AGENT",),
    own_files=OwnFiles(
        kept=lambda home: [Kept(home, _INSTRUCTIONS), Kept(home / "instructions", "**/*.md", "searched")],
        past=Past("session-state", _past),
    ),
)
