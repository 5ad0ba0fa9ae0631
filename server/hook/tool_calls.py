"""Read from a client's event what its model runs or edits, and what a failed command printed."""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

from memoradb.exchange.records import text_at

FILES_MAX: Final = 20

_EVENTS: Final = ("PreToolUse", "PostToolUse", "PostToolUseFailure", "AfterTool")
_SHELLS: Final = ("Bash", "PowerShell", "run_shell_command")
_EDITORS: Final = ("Edit", "MultiEdit", "Write", "NotebookEdit", "apply_patch", "write_file", "replace")
_PATCHED: Final = re.compile(r"^\*\*\* (?:(?:Add|Update|Delete) File|Move to): (.+)", re.MULTILINE)
_FAILED: Final = re.compile(r"^Exit Code: [1-9]|with exit code [1-9]\d*>", re.MULTILINE)
"""How Gemini CLI and Copilot CLI report a failure in a command's result."""


class ToolCall(NamedTuple):
    """A shell command or an edit."""

    command: str
    files: list[str]
    output: str
    """What the command printed, unless it is known to have succeeded."""


def tool_call_of(client: str, event_name: str, fields: dict[str, Any]) -> ToolCall | None:
    """Return the command or edit in an event, if it has one. Some clients send all tools, whatever the matcher."""
    if event_name not in _EVENTS:
        return None
    tool, command = text_at(fields, "tool_name"), text_at(fields, "tool_input.command")
    if tool in _EDITORS:
        path = text_at(fields, "tool_input.file_path tool_input.notebook_path tool_input.path")
        patch = command or text_at(fields, "tool_input tool_input.input")
        files = [path] if path else [name.strip() for name in _PATCHED.findall(patch)]
        return ToolCall("", files[:FILES_MAX], "") if files else None
    if tool and tool not in _SHELLS:
        return None
    output = _failure(client, fields)
    return ToolCall(command, [], output) if command or output else None


def _failure(client: str, fields: dict[str, Any]) -> str:
    if client == "codex":  # it does not tell the exit status
        return text_at(fields, "tool_response")
    result = text_at(fields, "tool_response.llmContent tool_result.text_result_for_llm")
    return result if _FAILED.search(result) else text_at(fields, "error")
