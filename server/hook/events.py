"""Recognise a client by its event, and format the reply that it passes on to its model."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import Any, Final, NamedTuple

from memoradb.core.local_paths import identity_of, path_of
from memoradb.core.model_marks import is_marked
from memoradb.core.spaces import Spaces, bound_to
from memoradb.exchange.records import json_object, text_at, value_at

from . import FAULT, OPTIONS, PRINT, QUIET, REMOTE, SPACES, UNABLE, WRITE
from .tool_calls import ToolCall, tool_call_of

_CLIENTS: Final = {
    "cursor_version": "cursor",  # first, because Cursor also runs the hooks of Claude Code
    "hookName": "cline",
    "agent_action_name": "windsurf",
    "invocationNum": "antigravity",
    "workspacePaths": "antigravity",
    "event": "goose",
}
"""The field that identifies each client. All others follow Claude Code."""
_PROMPTS: Final = ("UserPromptSubmit", "BeforeAgent", "beforeSubmitPrompt", "pre_user_prompt")
_STARTS: Final = ("sessionstart", "taskstart", "subagentstart")
_COMPACTIONS: Final = ("precompact", "precompress")
_ENDS: Final = (
    *_COMPACTIONS,
    *"sessionend stop afteragent afteragentresponse taskcomplete post_cascade_response".split(),
)
"""The events after a session or a turn, in lower case."""
_REPLIES: Final = (
    "last_assistant_message prompt_response text tool_info.response taskComplete.taskMetadata.result turn.outputText"
)
_OF_CLINE_CLI: Final = {"prompt_submit": "UserPromptSubmit", "agent_end": "TaskComplete"}
"""The names that Cline's command line gives the extension's scripts. It drops what they print."""
_SESSIONS: Final = "conversation_id conversationId session_id sessionId taskId trajectory_id"
_FOLDERS: Final = ("cwd", "working_dir", "workspace_roots", "workspaceRoots", "workspacePaths")
_WITHOUT_REPLY: Final = ("windsurf", "cline-cli")
_SHOWING: Final = ("claude-code", "codex", "gemini")
"""The clients that show a ``systemMessage`` to their user."""
_PASSING_AS_TYPED: Final = ("cursor", "antigravity")
"""The clients that wrap a prompt only in their transcripts."""
_FORGETFUL: Final = ("goose", "antigravity", "openclaw")
"""The clients that show a reminder to their model for one turn only."""


class Scope(NamedTuple):
    """The folders in which sessions are captured. Of those that contain a folder, the nearest decides."""

    only: tuple[str, ...] = ()
    excepted: tuple[str, ...] = ()

    def has(self, folder: str) -> bool:
        """Return whether a session in a folder is captured."""
        if not (self.only or self.excepted):
            return True
        only = {identity_of(_resolved(named)) for named in self.only}
        excepted = {identity_of(_resolved(named)) for named in self.excepted}
        path = _resolved(folder)
        for identity in map(identity_of, (path, *path.parents)):
            if identity in excepted:
                return False
            if identity in only:
                return True
        return not only

    def has_open(self, folder: str) -> bool:
        """Like ``has``, for a running session. A folder that is not found may be an excepted one by another name."""
        if self.excepted and not (folder and os.path.isdir(_resolved(folder))):
            return False
        return self.has(folder)


def _resolved(folder: str) -> Path:
    return Path(os.path.realpath(os.path.expanduser(path_of(folder).replace("\0", ""))))


class Event(NamedTuple):
    """A client's event. What it lacks is empty."""

    client: str
    name: str
    session: str
    turn: str
    prompt: str
    response: str
    transcript: str
    """The path of the session's transcript."""
    records: list[Any] | None
    """What a plugin sends in place of a transcript."""
    source: str
    """Why a session starts: startup, resume, clear or compact."""
    folder: str
    scope: Scope
    deadline: float
    """The ``time.monotonic`` after which the hook no longer waits; 0 if unknown."""
    remote: tuple[str, ...] = ()
    """The hook's ``--url``, ``--token-file`` and ``--ca-file``, if it uses a server."""
    token: str = ""
    """The hook's MEMORADB_TOKEN, if it uses a server."""
    spaces: Spaces | None = None
    """The spaces that the hook is bound to."""
    unable: tuple[bytes, ...] = ()
    """The kinds of reply that the hook could not deliver."""
    agent: str = ""
    """The id of the subagent that starts or acts."""
    tool_call: ToolCall | None = None
    """What the model runs or edits, if that may need a rule or a fix."""
    fault: str = ""
    """A line about a lasting failure, which the user is to read."""
    is_quiet: bool = False
    """Whether the user wants no line when all is well."""

    @property
    def url(self) -> str:
        """The address of the hook's server; empty if it uses none."""
        return self.remote[0] if self.remote else ""

    @property
    def delivery(self) -> bytes:
        """How the hook hands a reply to the client."""
        return WRITE if self.client == "goose" else PRINT

    @property
    def adder(self) -> str:
        """The client whose additions ``prompt`` and ``response`` may have, as ``typed_text`` names it."""
        if self.client in _PASSING_AS_TYPED:
            return ""
        if not self.client:  # the hook of a plugin names none
            return "gemini" if self.name in ("BeforeAgent", "AfterAgent") else "claude-code"
        return self.client.removesuffix("-cli")

    @property
    def is_start(self) -> bool:
        """Whether a session starts, or goes on after a compaction."""
        return self.name.lower() in _STARTS

    @property
    def loses_context(self) -> bool:
        """Whether the model no longer has what it was given before."""
        if self.is_start:
            return self.source in ("compact", "clear")
        return self.name.lower() in _COMPACTIONS or (self.is_prompt and self.client in _FORGETFUL)

    @property
    def reaches_model(self) -> bool:
        """Whether the client gets a reply to this event, and passes it on."""
        if self.delivery in self.unable or is_marked(self.folder, self.prompt):
            return False
        return (self.is_prompt or self.is_start or self.tool_call is not None) and bool(self.reply("text"))

    @property
    def is_prompt(self) -> bool:
        """Whether the model is about to answer the user."""
        return self.name in _PROMPTS

    @property
    def has_said(self) -> bool:
        """Whether there is something to capture. Without a transcript, each message is captured as it passes."""
        if self.agent or is_marked(self.folder, self.prompt) or not self.scope.has_open(self.folder):
            return False
        if self.name.lower() in _ENDS:
            return bool(self.transcript or self.records or self.response)
        return self.is_prompt and bool(self.prompt) and not self.transcript and self.records is None

    @property
    def is_unsaved(self) -> bool:
        """Whether the user has told the client not to save the session, as with ``codex exec --ephemeral``."""
        return self.client in ("claude-code", "codex") and not os.path.isfile(os.path.expanduser(self.transcript))

    @property
    def shows_lines(self) -> bool:
        """Whether the client can show a line to its user."""
        return self.adder in _SHOWING

    def answer(self, text: str, shown: str = "") -> str:
        """Like ``reply``, with a line ``shown`` to the user. A ``fault`` replaces that, or goes by the model."""
        if not self.shows_lines:
            from memoradb.memory.search.lines import ASKING  # loads much that capture does not need

            return self.reply("\n".join(filter(None, (text, self.fault and f"{ASKING} tell the user: {self.fault}"))))
        if not (shown := self.fault or shown):
            return self.reply(text)
        return json.dumps({"systemMessage": shown} | json.loads(self.reply(text) or "{}")) + "\n"

    def reply(self, text: str) -> str:
        """Return what makes the client show ``text`` to its model."""
        if not text or self.client == "goose":
            return text
        specific = {"hookSpecificOutput": {"hookEventName": self.name, "additionalContext": text}}
        forms = {
            "cursor": {"additional_context": text}
            if self.tool_call
            else {"continue": True, "additional_context": text},
            "cline": {"cancel": False, "contextModification": text, **specific},  # its extension and the plugin
            "antigravity": {"injectSteps": [{"ephemeralMessage": text}]},
            "copilot": {"additionalContext": text, **specific},
        }
        return "" if self.client in _WITHOUT_REPLY else json.dumps(forms.get(self.client, specific)) + "\n"


def parse(raw: bytes) -> Event:
    """Read an event, after the hook's own options if it has them. Anything else gives an empty one."""
    options: dict[str, list[str]] = {}
    if raw.startswith(OPTIONS):
        listed, _, raw = raw[1:].partition(OPTIONS * 2)
        for name, _, value in (os.fsdecode(option).partition("=") for option in listed.split(OPTIONS)):
            options.setdefault(name, []).append(value)
    fields = json_object(raw.decode("utf-8-sig", "replace"))
    client = next((name for field, name in _CLIENTS.items() if field in fields), options.get("--client", [""])[-1])
    name = text_at(fields, "hookName agent_action_name event hookEventName hook_event_name")
    if name == "beforeSubmitPrompt":
        client = "cursor"
    elif name in _OF_CLINE_CLI and "--client" not in options:  # with that option comes a plugin, which does more
        client, name = "cline-cli", _OF_CLINE_CLI[name]
    elif client == "antigravity" and not name:
        # Its events have no names. Versions count a turn's model calls from 0 or 1.
        name = "UserPromptSubmit" if fields.get("invocationNum") in (0, 1) else ""
        name = name if "invocationNum" in fields else "Stop"
    agent = "" if "hookName" in fields else text_at(fields, "agent_id")  # Cline's scripts also name the main agent
    if client == "copilot" and not name and "agentName" in fields:  # this event has no name
        name, agent = "SubagentStart", text_at(fields, "agentId")
    elif agent and name in _PROMPTS:  # a model wrote this prompt
        name = "SubagentStart"
    # Cursor runs these hooks of Claude Code too, but takes a reply to them for a decision.
    if client == "cursor" and name.lower() in ("pretooluse", "posttoolusefailure", "subagentstart"):
        name = ""
    return Event(
        client,
        name,
        session=(agent and text_at(fields, "parent_agent_id parentAgentId")) or text_at(fields, _SESSIONS),
        turn=text_at(fields, "generation_id turn_id prompt_id"),
        prompt=text_at(fields, "prompt message userPromptSubmit.prompt tool_info.user_prompt"),
        response=text_at(fields, _REPLIES),
        transcript=text_at(fields, "transcript_path transcriptPath"),
        records=records if isinstance(records := fields.get("transcript"), list) else None,
        source=text_at(fields, "source"),
        folder=_folder(fields) or options.get("cwd", [""])[0],
        scope=_scope(fields, options),
        deadline=float(options.get("deadline", [0])[-1]),
        spaces=bound_to(*(options.get(name, ()) for name in SPACES)),
        remote=tuple(options.get(name, [""])[-1] for name in REMOTE) if REMOTE[0] in options else (),
        token=options.get("token", [""])[0],
        unable=tuple(map(os.fsencode, options.get(UNABLE, ()))),
        agent=agent or (name if name == "SubagentStart" else ""),
        tool_call=tool_call_of(name, fields),
        fault=options.get(FAULT, [""])[-1],
        is_quiet=QUIET in options,
    )


def _scope(fields: dict[str, Any], options: dict[str, list[str]]) -> Scope:
    """Return the folders to capture. A prompt may be about any root of a workspace, so an excepted one excepts all."""
    scope = Scope(tuple(options.get("--only", ())), tuple(options.get("--except", ())))
    for name in _FOLDERS if scope.excepted else ():
        roots = value_at(fields, name)
        if isinstance(roots, list) and len(roots) > 1 and not all(scope.has(path_of(str(root))) for root in roots):
            return scope._replace(excepted=(*scope.excepted, _folder(fields)))
    return scope


def _folder(fields: dict[str, Any]) -> str:
    found = next(filter(None, (value_at(fields, name) for name in _FOLDERS)), "")
    folder = text_at({"first": found[0] if isinstance(found, list) else found}, "first")
    return path_of(folder)
