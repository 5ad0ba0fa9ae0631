"""OpenClaw.

OpenClaw offers an MCP server's tools in every chat, also to strangers. So the plugin passes them on itself. Only a
tool's factory is told whether the sender is the owner, so a turn is reminded and captured if it was given the tools.
"""

from __future__ import annotations

import json
from functools import partial
from pathlib import Path
from typing import Final

from .declaration import Assistant, Hooks
from .folders import folder_in
from .setup import NAME, scripts
from .setup.client import Client, Setup, settings
from .setup.entries import AllowlistItem, Entry
from .setup.files import OwnFile
from .setup.launch import Launch
from .setup.scripts import PURPOSE

SETTINGS: Final = {"enabled": True, "hooks": {"allowConversationAccess": True}}
"""The plugin's entry. Without that access, OpenClaw drops its handlers silently."""
PACKAGE: Final = scripts.json_file(
    {"name": NAME, "version": "1.0.0", "type": "module", "openclaw": {"extensions": ["./index.js"]}}
)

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

// Others read a group's replies, even when the owner asks. The other keys are of runs that nobody has typed.
const notPrivate = /:(group|channel|cron|hook|subagent):|:incognito-/;
const hidesGroups = ({ session, bindings = [] }) =>
  session?.scope === "global" || [{ session }, ...bindings].some((route) => route.session?.groupScope === "main");
const isOwners = ({ senderIsOwner, sessionKey, messageChannel = "webchat", runtimeConfig, config }) => {
  if (senderIsOwner !== true || notPrivate.test(sessionKey ?? "")) return false;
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

    api.on("agent_end", async ({ messages, success }, { runId }) => {
      const { turn, prompt } = turns.get(runId) ?? {};
      if (!turns.delete(runId) || !success) return;
      const asked = messages.filter(({ role }) => role === "user"); // more may have arrived during the turn
      const start = messages.indexOf(asked.findLast((message) => textOf(message) === prompt) ?? asked.at(-1));
      const answers = messages.slice(start + 1).filter(({ role }) => role === "assistant");
      await stopped({ ...turn, transcript: [said("user", prompt, runId), ...answers.flatMap(partsOf).map(recordOf)] });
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
                folder_in("OPENCLAW_CONFIG_PATH", setup.home / "openclaw.json"),
                Entry(("plugins", "entries", NAME), SETTINGS),
                AllowlistItem(("plugins", "allow"), NAME),
            ),
        ],
        "A direct chat has the memory only if you are in commands.ownerAllowFrom.",
    )


ASSISTANT: Final = Assistant(
    name="openclaw",
    title="OpenClaw",
    home=home,
    install=_install,
    tested="2026.9.6",
    hooks=Hooks(is_forgetful=True),
)
