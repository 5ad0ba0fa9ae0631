"""The texts of files that belong to MemoraDB as a whole."""

from __future__ import annotations

import json
import re
from typing import Any, Final

from .launch import HookCommand, Launch, is_hook_line, shell_line, shell_words

MARK: Final = "Written by `memoradb install`, which may replace or remove this file."
PURPOSE: Final = "Long-term memory for the owner's own sessions, shared with other assistants."

_ASK: Final = """
// Resolves to the reminder, or to nothing after any failure.
const ask = (event) =>
  new Promise((resolve) => {
    const child = execFile(program, args, { timeout: 5000, windowsHide: true }, (_, output) => resolve(output));
    child.stdin.on("error", () => {}).end(JSON.stringify(event));
  })
    .then((output) => JSON.parse(output).hookSpecificOutput.additionalContext)
    .catch(() => {});

// A turn is sent with its end, as the records of a transcript.
const prompted = (event) => ask({ hook_event_name: "UserPromptSubmit", transcript: [], ...event });
const stopped = (event) => args.includes("--capture") && ask({ hook_event_name: "Stop", ...event });
const said = (type, content, id) => ({ type, content, id });
const called = (name, input, id) => said("assistant", [{ type: "tool_use", name, input, id }]);

const storing = (name, input) =>
  /(store|update)_memor(y|ies)$/.test(name) ? { content: input?.content, items: input?.items } : undefined;

const delegated = (event) => ask({ hook_event_name: "SubagentStart", ...event });
const edited = (event, tool_input) => ask({ hook_event_name: "PostToolUse", tool_name: "Edit", tool_input, ...event });
const ran = (event, command, error) =>
  ask({ hook_event_name: "PostToolUse", tool_input: { command }, error, ...event });
"""
_SKILL: Final = """\
---
name: memoradb-learn
description: Learn the user's rules from earlier sessions in this project. Use it only when the user asks for that.
---

<!-- {mark} -->

Call MemoraDB's MCP tool `learn_rules`, and do what its text says. Call it again for as long as that text tells you to.

Only if you lack that tool, run this in the project's folder instead:

    {line}

A sandbox may keep this command from reaching the store. The tool works there too.
"""


def plugin_head(launch: Launch, client: str, imports: str = "") -> str:
    """Return the start of a plugin in JavaScript, with the functions that ask the hook."""
    head = f'// {MARK}\nimport {{ execFile }} from "node:child_process";\n{imports}\n'
    return f"{head}const [program, ...args] = {json.dumps(launch.hook(client))};\n{_ASK}"


def json_file(fields: dict[str, Any]) -> str:
    """Return a JSON file that is marked as MemoraDB's."""
    return json.dumps({"//": MARK, **fields}, indent=2) + "\n"


def server_command(text: str) -> list[str]:
    """Return the server's command in a plugin that passes the tools on, or an empty list."""
    listed = re.search(r"(?m)^(?:const )?SERVER = (\[.*\])", text)
    return json.loads(listed[1]) if listed else []


def hook_commands(text: str, path: str) -> list[HookCommand]:
    """Return the command in the text of a plugin, or of a script."""
    if listed := re.search(r"(?m)(?:\.\.\.args\]|^HOOK) = (\[.*\])", text):
        return [HookCommand(tuple(json.loads(listed[1])))]
    lines = filter(is_hook_line, (line.removeprefix("exec ") for line in text.splitlines()))
    return [HookCommand(tuple(shell_words(line)), script=path) for line in lines]


def skill(launch: Launch) -> str:
    """Return the skill by which an assistant without MCP prompts learns rules."""
    # The command knows one space, and the first is the one that is written to.
    options = dict(reversed(list(zip(launch.options[::2], launch.options[1::2], strict=True))))
    words = [word for name in options if name != "--read-space" for word in (name, options[name])]
    return _SKILL.format(mark=MARK, line=shell_line([*launch.program, "memory", "learn", *words], "powershell"))
