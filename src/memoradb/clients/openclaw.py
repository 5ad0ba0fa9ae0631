"""OpenClaw.

OpenClaw offers an MCP server's tools in every chat, also to strangers. So the plugin passes them on itself. Only a
tool's factory is told whether the sender is the owner, so a turn is reminded and captured if it was given the tools.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any, Final

from .declaration import Additions, Assistant, Hooks, Kept, OwnFiles
from .folders import folder_in
from .reading.past import Past, PastSession, querying, text_in
from .reading.records import as_parts, json_object, text_at, value_at
from .setup import NAME, scripts
from .setup.client import Client, Setup, Switch, settings
from .setup.entries import AllowlistItem, Entry
from .setup.files import OwnFile
from .setup.launch import Launch
from .setup.scripts import PURPOSE

SETTINGS: Final = {"enabled": True, "hooks": {"allowConversationAccess": True}}
"""The plugin's entry. Without that access, OpenClaw drops its handlers silently."""
PACKAGE: Final = scripts.json_file(
    {"name": NAME, "version": "1.0.0", "type": "module", "openclaw": {"extensions": ["./index.js"]}}
)

_NOT_PRIVATE: Final = re.compile(":(group|channel|cron|hook|subagent):|:incognito-")
"""Others read a group's replies, even when the owner asks. The other keys are of runs that nobody has typed."""
# The settings are JSON5.
_HIDES_GROUPS: Final = re.compile(r"""\b(?:scope["']?\s*:\s*["']global|groupScope["']?\s*:\s*["']main)["']""")
_WORKSPACE: Final = re.compile(r"""\bworkspace["']?\s*:\s*(["'])(.+?)\1""")
_MEDIA: Final = re.compile(r"(?m)^\[media attached(?: \d+/\d+)?: .*\]$\n?")
_OF_OTHERS: Final = re.compile(
    r'(?m)^(?:\[Forwarded from .*\]$|\[Reply chain - |<file name="[^"\n]*" mime="|<file name=.*\s+<<<EXTERNAL_)'
)
"""Begins what follows the user's words. Nothing marks the end of a forwarded message."""
_DESCRIBED: Final = re.compile(r"(?ms)^\[(?:Image|Video)(?: \d+/\d+)?\]\n(?:User text:\n(.*?)\n)?Description:\n.*")

_PLUGIN: Final = """
const { tools } = JSON.parse(readFileSync(new URL("tools.json", import.meta.url), "utf8"));
const hello = { protocolVersion: "2025-11-25", capabilities: {}, clientInfo: { name: "openclaw", version: "1" } };

const callTool = (name, input, cwd) =>
  new Promise((resolve) => {
    const options = { cwd, timeout: 60000, windowsHide: true };
    const child = execFile(SERVER[0], SERVER.slice(1), options, (_, output) => resolve(output));
    const requests = [
      { id: 0, method: "initialize", params: hello },
      { method: "notifications/initialized" },
      { id: 1, method: "tools/call", params: { name, arguments: input } },
    ];
    const lines = requests.map((request) => `${JSON.stringify({ jsonrpc: "2.0", ...request })}\\n`);
    child.stdin.on("error", () => {}).end(lines.join(""));
  }).then((output) => {
    const replies = output.split("\\n").filter(Boolean).map((line) => JSON.parse(line));
    const { result, error } = replies.find(({ id }) => id === 1) ?? {};
    if (!result) throw new Error(error?.message ?? "MemoraDB gives no answer. Run `memoradb doctor`.");
    if (result.isError) throw new Error(textOf(result));
    return { content: result.content, details: {} };
  });

const partsOf = ({ content }) => (typeof content === "string" ? [{ type: "text", text: content }] : (content ?? []));
const textOf = (message) => partsOf(message).flatMap((part) => (part.type === "text" ? [part.text] : [])).join("\\n");

// A call that removes a memory keeps its turn off the record. The model reaches most tools through `tool_call`.
const recordOf = ({ type, text, name, id, arguments: input }) => {
  if (type !== "toolCall") return said("assistant", [{ type, text }]);
  return name === "tool_call" ? called(input?.id, input?.args, id) : called(name, input, id);
};

// The agent's own workspace is a git repository, but what is said there belongs to no project.
const folderOf = ({ workspaceDir }) =>
  !workspaceDir || /^workspace(-|$)/.test(relative(STATE, workspaceDir)) ? homedir() : workspaceDir;

const hidesGroups = ({ session, bindings = [] }) =>
  session?.scope === "global" || [{ session }, ...bindings].some((route) => route.session?.groupScope === "main");
const isOwners = ({ senderIsOwner, sessionKey, messageChannel = "webchat", runtimeConfig, config }) => {
  if (senderIsOwner !== true || NOT_PRIVATE.test(sessionKey ?? "")) return false;
  return messageChannel === "webchat" || !hidesGroups(runtimeConfig ?? config ?? {});
};

// OpenClaw may load a plugin several times in one process.
const turns = (globalThis[Symbol.for("memoradb.turns")] ??= new Map());

export default {
  id: "memoradb",
  name: "MemoraDB",
  register(api) {
    if (/^\\s*(1|true|yes|on)\\s*$/i.test(process.env.MEMORADB_OFF ?? "")) return;
    const offer = (context) => {
      if (!isOwners(context)) return null;
      return tools.map((tool) => ({
        ...tool,
        label: tool.name,
        execute: (_, input) => callTool(tool.name, input, folderOf(context)),
      }));
    };
    api.registerTool(offer, { names: tools.map(({ name }) => name) });

    const remind = async (event, context) => {
      const origin = context.inputProvenance?.kind ?? "external_user"; // another session's message has this trigger too
      const isTyped = context.trigger === "user" && origin === "external_user";
      if (!isTyped || !context.toolAuthority?.allows("recall_memories")) return;
      const turn = { session_id: context.sessionId, cwd: folderOf(context) };
      const prompt = event.currentUserMessage ?? event.prompt;
      turns.set(context.runId, { turn, prompt });
      return { prependContext: await prompted({ ...turn, turn_id: context.runId, prompt }) };
    };
    api.on("before_prompt_build", remind, { requiresToolAuthority: true });

    // Only the context that the model gets tells that a message was forwarded.
    api.on("llm_input", ({ runId, historyMessages = [] }) => {
      const latest = historyMessages.slice(historyMessages.findLastIndex(({ role }) => role === "assistant") + 1);
      const contexts = latest.filter(({ customType }) => customType === "openclaw.runtime-context");
      const isForwarded = textOf(contexts.at(-1) ?? {}).includes("Forwarded message context:");
      if (turns.has(runId)) turns.get(runId).mark ||= isForwarded ? "[Forwarded from a contact]\\n" : "";
    });

    api.on("agent_end", async ({ messages, success }, { runId }) => {
      const { turn, prompt, mark } = turns.get(runId) ?? {};
      if (!turns.delete(runId) || (!success && mark === undefined)) return;
      const asked = messages.filter(({ role }) => role === "user"); // more may have arrived during the turn
      const start = messages.indexOf(asked.findLast((message) => textOf(message) === prompt) ?? asked.at(-1));
      const answers = messages.slice(start + 1).filter(({ role }) => role === "assistant");
      const parts = answers.flatMap(partsOf).filter(({ type }) => success || type === "toolCall");
      const transcript = [said("user", (mark ?? "") + prompt, runId), ...parts.map(recordOf)];
      await stopped({ ...turn, transcript });
    });
  },
};
"""
_IMPORTS: Final = """\
import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { relative } from "node:path";
"""


def plugin(launch: Launch, state: str) -> str:
    """Return the plugin's module. ``state`` is OpenClaw's own folder."""
    constants = f"const SERVER = {json.dumps(launch.server)};\nconst STATE = {json.dumps(state)};\n"
    constants += f"const NOT_PRIVATE = /{_NOT_PRIVATE.pattern}/;\n"
    return f"{scripts.plugin_head(launch, 'openclaw', _IMPORTS)}\n{constants}{_PLUGIN}"


def manifest(setup: Setup) -> str:
    """Return ``openclaw.plugin.json``. It has no ``kind``, with which it would replace OpenClaw's own memory."""
    names = [tool["name"] for tool in setup.tools()]
    return scripts.json_file(
        {
            "id": NAME,
            "name": "MemoraDB",
            "description": PURPOSE,
            "activation": {"onStartup": True},
            "contracts": {"tools": names},
            "toolMetadata": {name: {"profiles": ["coding", "messaging"]} for name in names},
            "configSchema": {"type": "object", "additionalProperties": False},
        }
    )


def home() -> Path:
    """Return the folder of its settings."""
    return folder_in("OPENCLAW_STATE_DIR", folder_in("OPENCLAW_HOME", Path.home()) / ".openclaw")


def _install(setup: Setup) -> Client:
    folder = setup.home / "extensions" / NAME
    return Client(
        [setup.home, "openclaw"],
        [
            OwnFile(folder / "index.js", plugin(setup.launch, str(setup.home))),
            OwnFile(folder / "tools.json", setup.tools_file),
            OwnFile(folder / "openclaw.plugin.json", partial(manifest, setup)),
            OwnFile(folder / "package.json", PACKAGE),
            settings(
                _settings_file(setup.home),
                Entry(("plugins", "entries", NAME), SETTINGS),
                AllowlistItem(("plugins", "allow"), NAME),
            ),
        ],
        "A direct chat has the memory only if you are in commands.ownerAllowFrom.",
        switches=(
            Switch(_settings_file(setup.home), ("plugins", "enabled"), off=False),
            Switch(_settings_file(setup.home), ("plugins", "deny")),
        ),
    )


def _settings_file(home: Path) -> Path:
    return folder_in("OPENCLAW_CONFIG_PATH", home / "openclaw.json")


def _kept(home: Path) -> list[Kept]:
    named = [Path(os.path.expanduser(path)) for _, path in _WORKSPACE.findall(text_in(_settings_file(home)))]
    workspaces = [folder_in("OPENCLAW_WORKSPACE_DIR", home / "workspace"), *sorted(home.glob("workspace-*")), *named]
    kept: list[Kept] = []
    for folder in dict.fromkeys(filter(Path.is_absolute, workspaces)):
        kept += (Kept(folder, name, "notes") for name in ("USER.md", "MEMORY.md"))
        kept += (Kept(folder / "memory", "*.md", "notes"), Kept(folder, "*.md", "searched"))
    return kept


def _past(database: Path) -> Iterator[PastSession]:
    hides_groups = _HIDES_GROUPS.search(text_in(_settings_file(home())))
    with querying(database) as query:
        for session in query("SELECT * FROM session_windows ORDER BY created_at"):
            id, rows = session["session_id"], []
            is_shared = _NOT_PRIVATE.search(session["session_key"]) or session.get("chat_type") in ("group", "channel")
            if not (is_shared or hides_groups):  # a session keeps only its last channel
                rows = query("SELECT * FROM transcript_events WHERE session_id = ? ORDER BY seq", id)
            yield PastSession(id, database, records=list(_owners_records(rows)))


def _owners_records(rows: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield the records of the turns that the owner began. Several senders may share a session."""
    from memoradb.core.encoding.codec import zstd  # only an import needs it

    is_owners = False
    for row in rows:
        event = json_object(row["event_json"] or zstd.decompress(row["event_zstd"]).decode())
        role = text_at(event, "message.role")
        if role == "user":
            is_typed = text_at(event, "message.provenance.kind") in ("", "external_user")
            is_owners = is_typed and value_at(event, "message.__openclaw.senderIsOwner") is True
        if is_owners and role in ("user", "assistant"):
            content = list(map(_part, as_parts(value_at(event, "message.content"))))
            yield {"type": role, "id": event.get("id"), "timestamp": event.get("timestamp"), "content": content}


def _part(part: Any) -> Any:
    if text_at(part, "type") != "toolCall":
        return part
    name, given = ("arguments.id", "arguments.args") if part.get("name") == "tool_call" else ("name", "arguments")
    return {"type": "tool_use", "id": part.get("id"), "name": text_at(part, name), "input": value_at(part, given)}


def _without_context(prompt: str) -> str:
    own = _OF_OTHERS.split(_MEDIA.sub("", prompt), maxsplit=1)[0]
    return _DESCRIBED.sub(r"\1", own)


ASSISTANT: Final = Assistant(
    name="openclaw",
    title="OpenClaw",
    home=home,
    install=_install,
    features="briefing, reminders and capture",
    limit="In imported sessions, a forwarded message counts as yours. A crash loses the current turn.",
    tested="2026.9.6",
    own_files=OwnFiles(kept=_kept, past=Past("agents/*/agent/openclaw-agent.sqlite", _past)),
    hooks=Hooks(is_forgetful=True, checks_sender=True, revises_prompt=True),
    additions=Additions(without_context=_without_context),
)
