"""Claude Code."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Final

from .declaration import Additions, Assistant, Hooks, Kept, OwnFiles
from .folders import folder_in
from .reading.calls import Answer, Call, form_answer
from .reading.loader import Loader, start_of
from .reading.past import text_in
from .reading.prompt_tags import without_app_instructions
from .reading.reader import SWITCHED_OFF, Reader
from .reading.records import as_parts, joined_text, json_object, list_at, mapping_of, text_at, value_at
from .setup import NAME
from .setup.client import SERVER_KEYS, Client, Setup, Switch, group, settings
from .setup.entries import Entry, Item

INDEX_LINES: Final = 200
INDEX_BYTES: Final = 25_000
"""Claude Code loads ``MEMORY.md`` up to the first of these limits."""

_ACTIONS: Final = {
    "SubagentStart": "",
    "PreToolUse": "Bash|PowerShell|Edit|MultiEdit|Write|NotebookEdit",
    "PostToolUseFailure": "Bash|PowerShell",
    "PostToolUse": "Bash|PowerShell",  # a pipe hides a failure
}
_FOR_PATHS: Final = re.compile(r"---\s*\n(?:(?!---).*\n)*?paths:")
_MEMORY_OFF: Final = re.compile(r'"autoMemoryEnabled"\s*:\s*false|"CLAUDE_CODE_DISABLE_AUTO_MEMORY"\s*:\s*"1"')
_REFUSAL: Final = re.compile(
    r"The user doesn.t want to proceed with this tool use\.[^\n]*? the user said:(.*?)"
    r"(?:\n\nNote: The user's next message [^\n]*)?",
    re.DOTALL,
)
_NO_CHOICE: Final = "(notes only)"
_COMMAND: Final = re.compile(
    r"\s*(?:<command-message>[^<]*</command-message>\s*)?<command-name>([^<]*)</command-name>"
    r".{0,300}?<command-args>(.*)</command-args>",
    re.DOTALL,
)
"""How Claude Code records a slash command."""


def home() -> Path:
    """Return the folder of its settings."""
    return folder_in("CLAUDE_CONFIG_DIR", Path.home() / ".claude")


def slug_of(folder: str) -> str:
    """Return the name under which Claude Code keeps a project."""
    return re.sub("[^A-Za-z0-9]", "-", folder)


def _install(setup: Setup) -> Client:
    setup = setup._replace(takes_args=True)  # on Windows it has one of two shells
    servers = folder_in("CLAUDE_CONFIG_DIR", Path.home()) / ".claude.json"
    failure = setup.capture_on("StopFailure", group(setup.handler(captures=True)))
    return Client(
        [setup.home, servers, "claude"],
        [
            settings(servers, Entry(SERVER_KEYS, {"type": "stdio", **setup.stdio})),
            settings(setup.home / "settings.json", *setup.grouped(), failure, *setup.acting(_ACTIONS)),
        ],
        permission=settings(setup.home / "settings.json", Item(("permissions", "allow"), f"mcp__{NAME}")),
        switches=(Switch(setup.home / "settings.json", ("disableAllHooks",), off=True),),
    )


def _loaded(loader: Loader) -> list[str]:
    return _instructions(loader) + ([] if loader.is_subagent else [_memory_index(loader)])


def _instructions(loader: Loader) -> list[str]:
    folders = [loader.root, *loader.root.parents] if loader.root else []
    personal = home() / "CLAUDE.md"
    files: list[Path] = []
    for folder in folders:
        files += (folder / name for name in ("CLAUDE.md", ".claude/CLAUDE.md", "CLAUDE.local.md"))
    if not any(loader.read(path) for path in files if path != personal):
        files = [folder / "AGENTS.md" for folder in folders]
    for folder in (home(), *loader.in_root(".claude")):
        files += (rule for rule in folder.glob("rules/**/*.md") if not _FOR_PATHS.match(loader.read(rule)))
    return loader.with_imports([personal, *files])


def _memory_index(loader: Loader) -> str:
    files = [home() / "settings.json"]
    files += loader.in_root(".claude/settings.json", ".claude/settings.local.json")
    if loader.root is None or any(_MEMORY_OFF.search(loader.read(path)) for path in files):
        return ""
    usual = home() / "projects" / slug_of(str(loader.root)) / "memory"
    index = loader.read((_memory_folder(map(loader.read, files)) or usual) / "MEMORY.md")
    return start_of("\n".join(index.split("\n")[:INDEX_LINES]), INDEX_BYTES)


def _command(message: str) -> str | None:
    if not (command := _COMMAND.match(message)):
        return None
    return f"{command[1]} {command[2]}" if command[2].strip() else ""


class _Reader(Reader):
    """Reads ``{type: user | assistant, message: {content}}``."""

    bookkeeping = (
        r"system|summary|attachment|progress|queue-operation|last-prompt|pr-link|file-history-\w+"
        r"|(?:permission-)?mode|\w+-title|agent-\w+"
    )
    approves_with_text = True
    origin = "origin.kind"

    def __init__(self) -> None:
        self._started: set[str] = set()
        """The ids of the MCP calls that were reported as running."""

    def recognises(self, record: Any) -> bool:
        kind = text_at(record, "type")
        if "attachment" in record or "isSidechain" in record or kind in ("queue-operation", "progress"):
            return True
        return bool(kind) and "message" in record

    def is_notice(self, record: Any, parts: list[Any]) -> bool:
        return _is_tool_search(parts) or record.get("promptSource") == "system" or record.get("rowSource") == "harness"

    def is_scheduled(self, record: Any, typed: list[str]) -> bool:
        if record.get("scheduledTaskId") or record.get("turnOrigin") == "scheduled":
            return True
        return any("<scheduled-task" in text for text in typed)

    def is_final(self, record: Any) -> bool:
        return value_at(record, "message.stop_reason") == "end_turn"

    def resumes(self, record: Any, parts: list[Any]) -> bool:
        return bool(record.get("isMeta")) and joined_text(parts).startswith("Stop hook feedback:")

    def is_switched_off(self, record: Any, parts: list[Any]) -> bool:
        is_of_hook = text_at(record, "attachment.type").startswith("hook_")
        return is_of_hook and SWITCHED_OFF in str(record["attachment"].get("content"))

    def results(self, record: Any, parts: list[Any]) -> Iterator[tuple[str, Any]]:
        if value_at(record, "data.type") == "mcp_progress":
            self._started.add(text_at(record, "toolUseID"))
        return super().results(record, parts)

    def answers(self, call: Call, result: Any, record: Any) -> Iterator[Answer]:
        call.has_failed = bool(result.get("is_error"))
        if call.name == "AskUserQuestion":
            # Its refusal has no words of the user's: the client writes them when the user wants to talk first.
            yield from _form(call, record.get("toolUseResult"))
        elif call.has_failed:
            output = joined_text(result.get("content"))
            refusal = _REFUSAL.fullmatch(output)
            # Some versions report each MCP call that runs. If they have reported others, this one never ran.
            may_have_run = not self._started or call.id in self._started
            if _is_refusal(call, record, output, may_have_run):
                yield Answer(call.id, text_at(record, "userFeedback") or (refusal[1] if refusal else ""))


def _is_tool_search(parts: list[Any]) -> bool:
    """Return whether a record has the result of Claude Code's search for tools, to which it adds a text of its own."""
    found = (block for part in parts for block in list_at(part, "content"))
    return any(value_at(block, "type") == "tool_reference" for block in found)


def _is_refusal(call: Call, record: Any, output: str, may_have_run: bool) -> bool:
    """Return whether the client wrote an error's whole text itself, and not a tool."""
    if "toolDenialKind" in record or "permissionDecision" in record:
        return record.get("toolDenialKind") == "user-rejected"
    # Earlier versions mark nothing. They begin the error of a command with its status, but pass that of an MCP
    # server as it is.
    if call.name.startswith("mcp__") and may_have_run:
        return False
    return text_at(record, "toolUseResult") == f"Error: {output}" or "toolUseResult" not in record


def _form(call: Call, form: Any) -> Iterator[Answer]:
    if value_at(form, "afkTimeoutMs"):  # the client went on without the user
        return
    choices, annotations = (mapping_of(value_at(form, name)) for name in ("answers", "annotations"))
    questions = list_at(form, "questions") or list_at(call.arguments, "questions")
    by_text = {text_at(question, "question"): question for question in questions}
    for number, asked in enumerate(by_text | choices):
        chosen = [text for text in as_parts(choices.get(asked)) if text != _NO_CHOICE]
        notes = text_at(annotations.get(asked), "notes")
        yield form_answer(call, number, by_text.get(asked, {"question": asked}), [*chosen, notes])
    yield Answer(call.id, text_at(form, "response"), "\n".join(by_text))  # typed in place of all choices


def _memory_folder(settings_texts: Iterable[str]) -> Path | None:
    """Return the ``autoMemoryDirectory`` of the last settings that have one."""
    named = [os.path.expanduser(text_at(json_object(text), "autoMemoryDirectory")) for text in settings_texts]
    return next((Path(folder) for folder in reversed(named) if os.path.isabs(folder)), None)


def _kept(home: Path) -> list[Kept]:
    state = json_object(text_in(folder_in("CLAUDE_CONFIG_DIR", Path.home()) / ".claude.json"))
    # A repository's shared settings are left out, since others could name any folder in them.
    files = {project: Path(project, ".claude/settings.local.json") for project in mapping_of(state.get("projects"))}
    kept = [Kept(home / "agent-memory", "**/*.md", "searched")]
    for project, file in (files | {"": home / "settings.json"}).items():
        if folder := _memory_folder([text_in(file)]):
            kept.append(Kept(folder, "*.md", about=project))
    return kept


def _is_editors_terminal(variables: set[str]) -> bool:
    """Its extensions set variables in an editor's terminals too, but not the mark of its own commands."""
    return "CLAUDE_CODE_SSE_PORT" in variables and "CLAUDE_CODE_CHILD_SESSION" not in variables


ASSISTANT: Final = Assistant(
    name="claude-code",
    title="Claude Code",
    home=home,
    install=_install,
    features="briefing, reminders, rules and capture",
    tested="2.1.358",
    hooks=Hooks(
        briefing_bytes=9_000,  # it moves a text of over 10,000 characters to a file
        prompts=("UserPromptSubmit",),
        starts=("SessionStart", "SubagentStart"),
        compactions=("PreCompact",),
        ends=("Stop", "SessionEnd"),
        failures=("StopFailure",),
        break_marks=(
            '"isApiErrorMessage": true',
            '"text": "[Request interrupted by user',
            '"user", "content": "[Request interrupted by user',
        ),
        actions=_ACTIONS,
        shells=("Bash", "PowerShell"),
        editors=("Edit", "MultiEdit", "Write", "NotebookEdit"),
        shows_lines=True,
        needs_transcript=True,
        version_min=(2, 1, 139),
    ),
    additions=Additions(
        blocks=r"system-reminder|user-prompt-submit-hook|task-notification|scheduled-task|teammate-message"
        r"|(?:local-command|command|bash)-[a-z]+|ide_[a-z_]+",
        notices=r"\[Request interrupted[^\]]*\]|(?:Operation stopped by hook:|<scheduled-task\b"
        r"|Another Claude session sent a message[^\n]*:\n|\[SYSTEM NOTIFICATION - NOT USER INPUT\]).*",
        stand_ins=r"No response requested\.",
        without_context=without_app_instructions,
        pasted=r'<pasted_content (?P<paste>id="[\w-]{1,40}")>\n(.*?)(?:\n?</pasted_content (?P=paste)>|\Z)',
        command=_command,
        # The line after a report names the file that has the task's output.
        reports=r"\s*<((?:task|agent|bash)-notification)>(?s:.*?)</\1>(?:\n[^\n:]*: \S*[/\\].*)?",
        instructions="system-reminder",
    ),
    reader=_Reader,
    own_files=OwnFiles(
        "CLAUDE_CONFIG_DIR",
        personal=("CLAUDE.md",),
        rules="rules",
        projects="projects",
        history=("projects",),
        sessions="projects/*/*.jsonl",
        kept=_kept,
    ),
    loaded=_loaded,
    variables=("CLAUDECODE",),
    is_persons_terminal=_is_editors_terminal,
    program="claude",
    as_model=("-p", "--model", "haiku"),
    limit="If Claude Code starts another Claude Code, those prompts count as yours.",
)
