"""Read from a client's event what its model runs or edits, and what a command printed."""

from __future__ import annotations

import os
import re
from typing import Any, Final, NamedTuple

from memoradb.clients.reading.records import json_object, list_at, text_at, value_at
from memoradb.clients.registry import HOOKS

FILES_MAX: Final = 20

_EVENTS: Final = {event for hooks in HOOKS for event, tools in hooks.actions.items() if tools}
_SHELLS: Final = {tool for hooks in HOOKS for tool in hooks.shells}
_EDITORS: Final = {tool for hooks in HOOKS for tool in hooks.editors}
_PATHS: Final = "tool_input.file_path tool_input.notebook_path tool_input.path tool_input.filePath"
_PATCHED: Final = re.compile(r"^\*\*\* (?:(?:Add|Update|Delete) File|Move to): (.+)", re.MULTILINE)
_ENTERED: Final = re.compile(r"""(?:(?:^|[;&(]) *cd|\bgit -C) +["']?([^"';&|\s]+)""")


class ToolCall(NamedTuple):
    """A shell command or an edit."""

    command: str
    files: list[str]
    output: str
    """What the command printed."""

    @property
    def folders(self) -> list[str]:
        """The folders that it enters or edits in. They may be relative."""
        return [*_ENTERED.findall(self.command)[:1], *map(os.path.dirname, self.files[:1])]


def tool_call_of(event_name: str, fields: dict[str, Any]) -> ToolCall | None:
    """Return the command or edit in an event, if it has one. Some clients send all tools, whatever the matcher."""
    if event_name not in _EVENTS:
        return None
    tool, command = text_at(fields, "tool_name"), text_at(fields, "tool_input.command")
    if tool in _EDITORS:
        path = text_at(fields, _PATHS)
        patch = command or text_at(fields, "tool_input tool_input.input")
        files = [path] if path else [name.strip() for name in _PATCHED.findall(patch)]
        replaced = (text_at(one, "filePath") for one in list_at(fields, "tool_input.replacements"))
        files += dict.fromkeys(filter(None, replaced))
        return ToolCall("", files[:FILES_MAX], "") if files else None
    if tool and tool not in _SHELLS:
        return None
    output = _output(fields)
    return ToolCall(command, [], output) if command or output else None


def _output(fields: dict[str, Any]) -> str:
    """Return what a command printed, whatever its status: that of a pipe tells nothing of the commands before it."""
    result = value_at(fields, "tool_response")
    if cursors := text_at(fields, "tool_output"):  # JSON in a string
        result = json_object(cursors) or cursors
    streams = (text_at(result, name) for name in ("stdout", "stderr", "output")) if isinstance(result, dict) else ()
    others = "error tool_response.llmContent tool_result.text_result_for_llm"
    return (result if isinstance(result, str) else "\n".join(filter(None, streams))) or text_at(fields, others)
