"""The texts of files that belong to MemoraDB as a whole."""

from __future__ import annotations

import json
import re
import sys
from typing import Any, Final

import yaml

from . import NAME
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
_OPENCODE: Final = """
export const MemoraDB = async ({ directory: cwd } = {}) => {
  const turns = new Map(), commands = new Map(), parents = new Map(), compacting = new Set();
  const actor = (id) => ({ session_id: parents.get(id) ?? id, agent_id: parents.has(id) ? id : undefined, cwd });
  const permissions = new Map(), refused = new Set();
  const answered = (sessionID, id, content, question) =>
    turns.get(actor(sessionID).session_id)?.push({ type: "user.answer", id, content, question });
  let stopping;
  const stop = (session_id) => {
    const transcript = turns.get(session_id);
    if (turns.delete(session_id)) stopping = stopped({ session_id, cwd, transcript });
  };
  return {
    "command.execute.before": async (input) => {
      commands.set(input.sessionID, `/${input.command} ${input.arguments}`);
    },
    "chat.message": async ({ sessionID }, { message, parts }) => {
      const typed = parts.filter((part) => part.type === "text" && !part.synthetic);
      const prompt = commands.get(sessionID) ?? typed.map((part) => part.text).join("\\n");
      commands.delete(sessionID);
      if (!typed.length) return;
      const isSubagent = parents.has(sessionID);
      if (!isSubagent) turns.set(sessionID, [...(turns.get(sessionID) ?? []), said("user", prompt, message.id)]);
      const text = await (isSubagent ? delegated : prompted)({ ...actor(sessionID), turn_id: message.id, prompt });
      const id = `${typed.at(-1).id}m`; // parts are sorted by id
      if (text) parts.push({ id, sessionID, messageID: message.id, type: "text", synthetic: true, text });
    },
    "experimental.text.complete": async ({ sessionID }, { text }) => {
      if (!compacting.delete(sessionID)) turns.get(sessionID)?.push(said("assistant", text));
    },
    "tool.execute.after": async ({ sessionID, callID, tool, args }, result) => {
      const { filePath: path, patchText, command, keep_out } = args ?? {};
      turns.get(sessionID)?.push(called(tool, storing(tool, args) ?? patchText ?? { path, command, keep_out }));
      if (tool === "question")
        result?.metadata?.answers?.forEach((chosen, number) =>
          answered(sessionID, `${callID} ${number}`, chosen.join("\\n"), args.questions[number]?.question),
        );
      let text;
      if (tool === "bash") text = await ran(actor(sessionID), command, result?.output);
      if (["edit", "write", "apply_patch"].includes(tool)) text = await edited(actor(sessionID), patchText ?? { path });
      if (text && typeof result?.output === "string") result.output += `\\n\\n${text}`;
    },
    "experimental.session.compacting": async ({ sessionID }) => {
      compacting.add(sessionID); // the next text is the summary
      await ask({ hook_event_name: "PreCompact", ...actor(sessionID) });
    },
    event: async ({ event: { type, properties } }) => {
      if (type === "session.created" && properties.info.parentID)
        parents.set(properties.info.id, properties.info.parentID);
      if (type === "permission.asked") permissions.set(properties.id, properties.tool?.callID);
      if (type === "permission.replied") {
        if (properties.reply === "reject") refused.add(permissions.get(properties.requestID));
        permissions.delete(properties.requestID);
      }
      // Only the call's error has the words of a refusal, and a tool could fail with the same.
      const { sessionID, callID, state } = properties?.part ?? {};
      if (state?.status === "error" && refused.delete(callID))
        answered(sessionID, callID, state.error.match(/following feedback: (.*)/s)?.[1]);
      if (type === "session.idle") stop(properties.sessionID);
    },
    dispose: async () => stopping,
  };
};
"""
_CLINE: Final = """
let cwd;
const textOf = ({ content }) => content.flatMap((part) => (part.type === "text" ? [part.text] : [])).join("\\n");
const wrapped = /^\\s*(<mode_notice>[^<]*<\\/mode_notice>\\s*)?<user_(input|command) /;
const isTyped = (message) => message.role === "user" && wrapped.test(textOf(message));
const hasFailed = ({ type, isError, output }) => type === "tool-result" && (isError || output?.success === false);
const actor = ({ conversationId, parentAgentId, agentId }) =>
  parentAgentId ? { session_id: parentAgentId, agent_id: agentId, cwd } : { session_id: conversationId, cwd };
const recorded = (input) =>
  input?.input ?? { path: input?.path, command: input?.commands ?? input?.command, keep_out: input?.keep_out };

export default {
  name: "memoradb",
  manifest: { capabilities: ["hooks"] },
  setup(_, context) {
    cwd = context?.workspaceInfo?.rootPath;
  },
  hooks: {
    async beforeRun({ snapshot }) {
      if (snapshot.parentAgentId) return { appendContext: await delegated(actor(snapshot)) };
      const last = snapshot.messages.at(-1);
      if (!last || !isTyped(last)) return;
      return { appendContext: await prompted({ ...actor(snapshot), turn_id: last.id, prompt: textOf(last) }) };
    },
    async afterTool({ snapshot, toolCall: { toolName }, input, result }) {
      if (["editor", "apply_patch"].includes(toolName))
        return { appendContext: await edited(actor(snapshot), recorded(input)) };
      if (toolName !== "run_commands" || !Array.isArray(result?.output)) return;
      const commands = result.output.map((run) => run?.query).join("\\n");
      const outputs = result.output.flatMap((run) => [run?.result, run?.error]);
      return { appendContext: await ran(actor(snapshot), commands, outputs.join("\\n")) };
    },
    async afterRun({ snapshot: { parentAgentId, conversationId }, result: { messages } }) {
      const start = messages.findLastIndex(isTyped);
      if (parentAgentId || start < 0) return;
      const answers = messages.slice(start).flatMap(({ role, content }) => (role === "assistant" ? content : []));
      const transcript = answers.map(({ type, text, toolName, toolCallId, input }) =>
        toolName
          ? called(toolName, storing(toolName, input) ?? recorded(input), toolCallId)
          : said("assistant", [{ type, text }]),
      );
      const failed = messages.slice(start).flatMap(({ content }) => content).filter(hasFailed);
      for (const { toolCallId } of failed)
        transcript.push(said("user", [{ type: "tool_result", tool_use_id: toolCallId, is_error: true }]));
      transcript.unshift(said("user", textOf(messages[start]), messages[start].id));
      await stopped({ session_id: conversationId, cwd, transcript });
    },
  },
};
"""
_SKILL: Final = """\
---
name: memoradb-learn
description: Learn the user's rules from earlier sessions in this project. Use it only when the user asks for that.
---

<!-- {mark} -->

Run this in the project's folder, and do what it prints:

    {line}

Run it again while it says that more prompts wait, unless the user wants to stop.
"""
_PLUGINS: Final = {"opencode": _OPENCODE, "cline": _CLINE}


def plugin(launch: Launch, client: str) -> str:
    """Return a plugin that passes a client's messages to the hook as Claude Code's events."""
    return plugin_head(launch, client) + _PLUGINS[client]


def plugin_head(launch: Launch, client: str, imports: str = "") -> str:
    """Return the start of a plugin in JavaScript, with the functions that ask the hook."""
    head = f'// {MARK}\nimport {{ execFile }} from "node:child_process";\n{imports}\n'
    return f"{head}const [program, ...args] = {json.dumps(launch.hook(client))};\n{_ASK}"


def json_file(fields: dict[str, Any]) -> str:
    """Return a JSON file that is marked as MemoraDB's."""
    return json.dumps({"//": MARK, **fields}, indent=2) + "\n"


def tool_schemas(launch: Launch) -> list[dict[str, Any]]:
    """Return the server's tools, for a plugin that passes them on. To ask the server would delay each start."""
    from memoradb.server.mcp.core_tools import TEAM_TOOLS, TOOLS  # loads all memory operations

    tools = TEAM_TOOLS if launch.is_in_team else TOOLS
    return [{"name": tool.name, "description": tool.description, "parameters": tool.input_schema} for tool in tools]


def tools_file(launch: Launch) -> str:
    """Return the file from which a plugin reads ``tool_schemas``."""
    return json_file({"tools": tool_schemas(launch)})


def server_command(text: str) -> list[str]:
    """Return the server's command in a plugin that passes the tools on, or an empty list."""
    listed = re.search(r"(?m)^(?:const )?SERVER = (\[.*\])", text)
    return json.loads(listed[1]) if listed else []


def cline_hook(launch: Launch) -> str:
    """Return a script for Cline's extensions. Windows PowerShell reads UTF-8 only after a byte order mark."""
    line = shell_line(launch.hook("cline"), "powershell")
    return f"\ufeff# {MARK}\n{line}\n" if sys.platform == "win32" else f"#!/bin/sh\n# {MARK}\nexec {line}\n"


def hook_commands(text: str, path: str) -> list[HookCommand]:
    """Return the command in the text of a plugin, or of ``cline_hook``."""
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


def continue_block(launch: Launch) -> str:
    """Return a configuration block for Continue."""
    server = {"name": NAME, "command": launch.server[0], "args": launch.server[1:]}
    block = {"name": NAME, "version": "1.0.0", "schema": "v1", "mcpServers": [server]}
    return f"# {MARK}\n{yaml.safe_dump(block, sort_keys=False)}"
