"""The texts of files that belong to MemoraDB as a whole."""

from __future__ import annotations

import json
import sys
from typing import Final

import yaml

from . import NAME
from .launch import Launch, shell_line

MARK: Final = "Written by `memoradb install`, which may replace or remove this file."

_OPENCODE: Final = """
// Resolves to the reminder, or to nothing after any failure.
const ask = (event) =>
  new Promise((resolve) => {
    const child = execFile(program, args, { timeout: 5000, windowsHide: true }, (_, output) => resolve(output));
    child.stdin.on("error", () => {}).end(JSON.stringify(event));
  })
    .then((output) => JSON.parse(output).hookSpecificOutput.additionalContext)
    .catch(() => {});

export const MemoraDB = async () => ({
  "chat.message": async ({ sessionID }, { message, parts }) => {
    const typed = parts.filter((part) => part.type === "text" && !part.synthetic);
    if (!typed.length) return;
    const prompt = typed.map((part) => part.text).join("\\n");
    const text = await ask({ hook_event_name: "UserPromptSubmit", session_id: sessionID, turn_id: message.id, prompt });
    const id = `${typed.at(-1).id}m`; // parts are sorted by id
    if (text) parts.push({ id, sessionID, messageID: message.id, type: "text", synthetic: true, text });
  },
  "experimental.text.complete": async ({ sessionID }, { text }) => {
    if (args.includes("--capture")) await ask({ hook_event_name: "Stop", session_id: sessionID, text });
  },
});
"""


def opencode_plugin(launch: Launch) -> str:
    """Return a plugin that passes OpenCode's messages to the hook as Claude Code's events."""
    head = f'// {MARK}\nimport {{ execFile }} from "node:child_process";\n\n'
    return f"{head}const [program, ...args] = {json.dumps(launch.hook())};\n{_OPENCODE}"


def cline_hook(launch: Launch) -> str:
    """Return a script that runs the hook. Windows PowerShell reads UTF-8 only after a byte order mark."""
    line = shell_line(launch.hook(), "powershell")
    return f"\ufeff# {MARK}\n{line}\n" if sys.platform == "win32" else f"#!/bin/sh\n# {MARK}\nexec {line}\n"


def continue_block(launch: Launch) -> str:
    """Return a configuration block for Continue."""
    server = {"name": NAME, "command": launch.server[0], "args": launch.server[1:]}
    block = {"name": NAME, "version": "1.0.0", "schema": "v1", "mcpServers": [server]}
    return f"# {MARK}\n{yaml.safe_dump(block, sort_keys=False)}"
