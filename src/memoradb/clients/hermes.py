"""Hermes Agent. Its memory provider runs in Hermes's own Python, so it only starts MemoraDB's commands.

Hermes offers an MCP server's tools in every chat, also to strangers. So the provider passes them on itself.

Hermes has no notion of an owner, and calls every agent "primary". Any allowed user can move the home channel. What is
left is the list of allowed users: if it names one person, that is the owner.
"""

from __future__ import annotations

import inspect
import json
import os
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from itertools import chain
from pathlib import Path
from typing import Any, Final

from .declaration import Additions, Assistant, Hooks, Kept, OwnFiles
from .folders import folder_in, local_data
from .reading.past import Past, PastSession, querying, text_in
from .reading.records import text_at
from .setup import NAME
from .setup.client import Client, Setup, settings
from .setup.entries import Slot
from .setup.files import OwnFile
from .setup.launch import Launch
from .setup.scripts import MARK, PURPOSE

MANIFEST: Final = f"# {MARK}\nname: {NAME}\ndescription: {PURPOSE}\nkind: exclusive\n"

_SETTING: Final = re.compile(r"""^\s*(?:export +)?(\w+_ALLOWED_USERS) *= *["']?([^"'#\r\n]*)""", re.MULTILINE)
_SUMMARY: Final = re.compile(r"^\[CONTEXT (?:COMPACTION|SUMMARY)", re.MULTILINE)
_PARTS: Final = "\0json:"
"""Begins a stored content that is a list of parts."""
_NOTES: Final = re.compile(
    r'(?:\s*\[Replying to(?: your previous message)?: ".{0,500}"\](?=\n\n|\s*\Z)'  # it cuts a quotation to that length
    r"|\s*\[The user sent an image~ .*?\]\n\[If you need a closer look[^\n]*\]"
    r"|\s*\[(?:(?:The user|User) sent |Triggering message id: |System note: |Voice channel now: |voice message could "
    r"|Session was just handed off ).*?\](?=\n|\Z)"
    r"|\s*\[(?:Recent channel messages|Thread context).*\n\[(?:New message|End of thread context)\]"
    r"|\s*\(The user sent a message with no text content\))*",
    re.DOTALL,
)
"""What its gateway puts before a message."""
_CONTENT: Final = r"\[Content of [^\]\n]*\]:\n"
_ATTACHED: Final = re.compile(rf"(?m)^(?:{_CONTENT}|--- (?:Attached Context|Context Warnings) ---$)")
_SAVED: Final = re.compile(r"(?m)^\[The user sent a (?:text )?document: .*? saved at: (.+?)(?:\]$|\. Its text is not)")
_FILE_BYTES_MAX: Final = 100 << 10
"""The size up to which it puts a file's text into the message."""

_PROVIDER: Final = '''
HELLO = {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "hermes", "version": "1"}}


def run(command, messages, folder, timeout):
    """Give a command lines of JSON, and return those that it prints."""
    lines = "".join(json.dumps(message) + "\\n" for message in messages)
    hidden = getattr(subprocess, "CREATE_NO_WINDOW", 0)
    done = subprocess.run(
        command, input=lines.encode(), capture_output=True, cwd=folder, timeout=timeout, creationflags=hidden
    )
    return [json.loads(line) for line in done.stdout.splitlines()]


def calls_since(prompt, messages):
    """Return the tool calls after a prompt. One that removes a memory keeps its turn off the record."""
    asked = [index for index, message in enumerate(messages) if message.get("role") == "user"]
    same = [index for index in asked if prompt in str(messages[index].get("content"))]
    calls = []
    for message in messages[(same or asked or [0])[-1] :]:
        for call in message.get("tool_calls") or ():
            function = call["function"]
            calls.append({"type": "tool_use", "name": function["name"], "input": function["arguments"]})
    return calls


class MemoraDB(MemoryProvider):
    name = "memoradb"

    def __init__(self):
        self.serves = self.is_initialized = False
        self.session = self.folder = ""
        self.turns = {}

    def is_available(self):
        return os.environ.get("MEMORADB_OFF", "").strip().lower() not in ("1", "true", "yes", "on")

    def initialize(self, session_id, **context):
        self.is_initialized = True
        self.session, self.folder = session_id, str(resolve_agent_cwd())
        self.serves = is_owner(context, get_secret, Path(__file__).parents[2])
        if os.environ.get("HERMES_KANBAN_TASK"):  # a model writes the prompts of such a worker
            self.serves = False

    def on_session_switch(self, new_session_id, **_):
        self.session = new_session_id

    def ask(self, name, **fields):
        """Return the hook's text, or nothing after any failure."""
        if not self.serves:
            return ""
        event = {"hook_event_name": name, "session_id": self.session, "cwd": self.folder, **fields}
        try:
            return run(HOOK, [event], None, 5)[0]["hookSpecificOutput"]["additionalContext"]
        except (OSError, ValueError, LookupError, subprocess.SubprocessError):
            return ""

    def prefetch(self, query, **_):
        turn = self.turns[query] = uuid.uuid4().hex
        return self.ask("UserPromptSubmit", prompt=query, turn_id=turn, transcript=[])

    def sync_turn(self, user_content, assistant_content, *, session_id="", messages=None):
        turn = self.turns.pop(user_content, None) or uuid.uuid4().hex
        if "--capture" in HOOK:
            transcript = [
                {"type": "user", "content": user_content, "id": turn},
                {"type": "assistant", "content": calls_since(user_content, messages or [])},
                {"type": "assistant", "content": assistant_content},
            ]
            self.ask("Stop", session_id=session_id or self.session, transcript=transcript)

    def on_pre_compress(self, messages):
        self.ask("PreCompact")
        return ""

    def get_tool_schemas(self):
        # Hermes asks once for the names to route, before it says whose session this is, and again for the model.
        if self.is_initialized and not self.serves:
            return []
        return json.loads(Path(__file__).with_name("tools.json").read_bytes())["tools"]

    def handle_tool_call(self, tool_name, args, **_):
        if not self.serves:
            return json.dumps({"error": "Only the owner's own sessions have this tool."})
        requests = [
            {"id": 0, "method": "initialize", "params": HELLO},
            {"method": "notifications/initialized"},
            {"id": 1, "method": "tools/call", "params": {"name": tool_name, "arguments": args}},
        ]
        replies = run(SERVER, [{"jsonrpc": "2.0", **request} for request in requests], self.folder, 60)
        reply = next((reply for reply in replies if reply.get("id") == 1), {})
        if "result" not in reply:
            return json.dumps({"error": reply.get("error") or "MemoraDB gives no answer. Run `memoradb doctor`."})
        text = "\\n".join(part.get("text", "") for part in reply["result"]["content"])
        return json.dumps({"error": text}) if reply["result"].get("isError") else text


def register(context):
    context.register_memory_provider(MemoraDB())
'''
_IMPORTS: Final = """\
import json
import os
import subprocess
import uuid
from collections.abc import Callable
from pathlib import Path

from agent.memory_provider import MemoryProvider
from agent.runtime_cwd import resolve_agent_cwd
from agent.secret_scope import get_secret
"""


def is_owner(context: dict[str, object], setting: Callable[[str], str | None], home: Path) -> bool:
    """Return whether the owner writes in a session, and nobody else reads it. The provider has a copy of this."""
    platform, sender = str(context.get("platform")), str(context.get("user_id") or "")
    if platform in ("cli", "tui", "desktop", "acp"):
        return True
    # Mail and text messages are left out, since their senders can be forged.
    if platform not in ("telegram", "discord", "signal", "whatsapp", "slack") or context.get("chat_type") != "dm":
        return False
    if platform == "slack" and not str(context.get("chat_id")).startswith("D"):  # a small group is a "dm" too
        return False
    allowed = (setting(f"{platform.upper()}_ALLOWED_USERS") or setting("GATEWAY_ALLOWED_USERS") or "").strip(", ")
    if platform == "whatsapp":  # the list has bare telephone numbers, and the bridge maps linked ids to those
        allowed, sender = allowed.lstrip("+"), sender.removesuffix("@s.whatsapp.net")
        linked = sender.removesuffix("@lid").partition(":")[0]
        if sender.endswith("@lid") and linked.isdigit() and allowed.isdigit():
            for folder in ("platforms/whatsapp/session", "whatsapp/session"):
                for name, other in ((f"{linked}_reverse", allowed), (allowed, linked)):
                    path = home / folder / f"lid-mapping-{name}.json"
                    if path.is_file() and path.read_bytes().strip(b'"\r\n').partition(b"@")[0] == other.encode():
                        return True
    return bool(sender) and allowed == sender


def provider(launch: Launch) -> str:
    """Return the provider's module."""
    # JSON's escapes for characters outside the basic plane mean something else in Python.
    hook, server = (json.dumps(words, ensure_ascii=False) for words in (launch.hook("hermes"), launch.server))
    return f"# {MARK}\n{_IMPORTS}\nHOOK = {hook}\nSERVER = {server}\n\n\n{inspect.getsource(is_owner)}\n{_PROVIDER}"


def home() -> Path:
    """Return the folder of its settings."""
    return folder_in("HERMES_HOME", local_data() / "hermes" if sys.platform == "win32" else Path.home() / ".hermes")


def _install(setup: Setup) -> Client:
    folder = setup.home / "plugins" / NAME
    return Client(
        [setup.home],  # a program of this name may be the JavaScript engine
        [
            OwnFile(folder / "__init__.py", provider(setup.launch)),
            OwnFile(folder / "tools.json", setup.tools_file),
            OwnFile(folder / "plugin.yaml", MANIFEST),
            settings(setup.home / "config.yaml", Slot(("memory", "provider"), NAME)),
        ],
        "Chats get the memory only if you are the one allowed user, as in TELEGRAM_ALLOWED_USERS.",
    )


def _kept(home: Path) -> list[Kept]:
    kept = [Kept(home / "memories", name, "notes") for name in ("USER.md", "MEMORY.md")]
    return [*kept, Kept(home, "SOUL.md", "searched"), Kept(home / "profiles", "*/memories/*.md", "searched")]


def _past(database: Path) -> Iterator[PastSession]:
    allowed = {**os.environ, **dict(_SETTING.findall(text_in(database.with_name(".env"))))}
    seen: dict[object, set[object]] = {}
    with querying(database) as query:
        for session in query("SELECT * FROM sessions ORDER BY started_at"):
            id, rows = session["id"], []
            is_delegated = "_delegate_from" in text_at(session, "model_config")
            if not is_delegated and is_owner(session | {"platform": session["source"]}, allowed.get, database.parent):
                rows = query("SELECT * FROM messages WHERE session_id = ? ORDER BY id", id)
            if rows and text_at(rows[0], "content").startswith("work kanban task "):
                rows = []
            # Compacting and branching copy turns, within the session or into a new one.
            copied = set(seen.get(session.get("parent_session_id"), ()))
            seen[id], records = set(copied), []
            for turn in _turns(rows):
                if (said := (turn[0]["content"], turn[-1]["content"])) not in copied:
                    records += chain.from_iterable(map(_records, turn))
                seen[id].add(said)
                if turn[0].get("compacted"):
                    copied.add(said)
            yield PastSession(id, database, text_at(session, "cwd"), records=records)


def _turns(rows: list[dict[str, Any]]) -> list[list[dict[str, Any]]]:
    """Group stored messages into turns, without summaries and what ``/undo`` took back."""
    turns: list[list[dict[str, Any]]] = []
    for row in rows:
        if row.get("active", True) or row.get("compacted"):
            if row["role"] == "user" or _SUMMARY.search(text_at(row, "content")):
                turns.append([row])
            elif row["role"] == "assistant" and turns:
                turns[-1].append(row)
    return [turn for turn in turns if not _SUMMARY.search(text_at(turn[0], "content"))]


def _records(row: dict[str, Any]) -> Iterator[dict[str, Any]]:
    text, at = text_at(row, "content"), datetime.fromtimestamp(row["timestamp"], UTC).isoformat()
    record = {"type": row["role"], "id": f"{row['session_id']}@{at}", "timestamp": at}
    yield record | {"content": json.loads(text.removeprefix(_PARTS)) if text.startswith(_PARTS) else text}
    for call in json.loads(row.get("tool_calls") or "[]"):
        function = call.get("function", call)
        yield record | {"content": [{"type": "tool_use", "name": function["name"], "input": function["arguments"]}]}


def _without_files(prompt: str) -> str:
    """Remove the texts of attached files. Nothing marks where one ends and the user's caption begins."""
    for path in filter(os.path.isfile, _SAVED.findall(prompt)):
        with suppress(OSError, ValueError), open(path, "rb") as file:
            text = file.read(_FILE_BYTES_MAX).decode().rstrip()
            for heading in re.findall(_CONTENT, prompt) if text else ():
                prompt = prompt.replace(heading + text, "", 1)
    return prompt


def _without_context(prompt: str) -> str:
    """Remove the gateway's notes. A caption goes with a file's text that is still there."""
    return _ATTACHED.split(_NOTES.sub("", prompt, count=1), maxsplit=1)[0]


ASSISTANT: Final = Assistant(
    name="hermes",
    title="Hermes Agent",
    home=home,
    install=_install,
    features="briefing, reminders and capture",
    tested="0.19.0",
    own_files=OwnFiles(kept=_kept, past=Past("state.db", _past)),
    additions=Additions(
        without_context=_without_context,
        without_files=_without_files,
        notices=r"\[(?:IMPORTANT: |ASYNC DELEGATION |Continuing toward ).*",
    ),
    hooks=Hooks(checks_sender=True),
    limit="A forwarded message counts as yours, because Hermes drops its mark. "
    "A captured turn that `/undo` takes back stays stored.",
)
