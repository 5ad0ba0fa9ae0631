"""Recognise a client by its event, and format the reply that it passes on to its model."""

from __future__ import annotations

import json
from typing import Any, Final, NamedTuple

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
_ENDS: Final = (
    "sessionend stop precompact precompress afteragent afteragentresponse taskcomplete post_cascade_response".split()
)
"""The events after a session or a turn, in lower case."""
_REPLIES: Final = "last_assistant_message prompt_response text tool_info.response taskComplete.taskMetadata.result"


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

    @property
    def is_prompt(self) -> bool:
        """Whether the model is about to answer the user."""
        return self.name in _PROMPTS

    @property
    def has_said(self) -> bool:
        """Whether there is something to capture. Without a transcript, each message is captured as it passes."""
        if self.name.lower() in _ENDS:
            return bool(self.transcript or self.response)
        return self.is_prompt and bool(self.prompt) and not self.transcript

    def reply(self, text: str) -> str:
        """Return what makes the client show ``text`` to its model."""
        if not text or self.client == "goose":
            return text
        forms = {
            "cursor": {"continue": True, "additional_context": text},
            "cline": {"cancel": False, "contextModification": text},
            "antigravity": {"injectSteps": [{"ephemeralMessage": text}]},
            "": {"hookSpecificOutput": {"hookEventName": self.name, "additionalContext": text}},
        }
        return json.dumps(forms[self.client]) + "\n" if self.client in forms else ""


def parse(raw: bytes) -> Event:
    """Read an event. Anything else gives an empty one."""
    fields = json_object(raw.decode("utf-8-sig", "replace"))
    client = next((name for field, name in _CLIENTS.items() if field in fields), "")
    name = text_at(fields, "hookName agent_action_name event hookEventName hook_event_name")
    if name == "beforeSubmitPrompt":
        client = "cursor"
    elif client == "antigravity":  # its events have no names; versions count a turn's model calls from 0 or 1
        name = "UserPromptSubmit" if fields.get("invocationNum") in (0, 1) else ""
        name = name if "invocationNum" in fields else "Stop"
    return Event(
        client,
        name,
        session=text_at(fields, "conversation_id conversationId session_id sessionId taskId trajectory_id"),
        turn=text_at(fields, "generation_id turn_id prompt_id"),
        prompt=text_at(fields, "prompt message userPromptSubmit.prompt tool_info.user_prompt"),
        response=text_at(fields, _REPLIES),
        transcript=text_at(fields, "transcript_path transcriptPath"),
    )


def json_object(text: str) -> dict[str, Any]:
    """Parse a JSON object. Anything else gives an empty one."""
    try:
        found = json.loads(text)
    except (ValueError, RecursionError):
        return {}
    return found if isinstance(found, dict) else {}


def value_at(value: Any, path: str) -> Any:
    """Return the value at a dotted path, or None."""
    for name in path.split("."):
        value = value.get(name) if isinstance(value, dict) else None
    return value


def text_at(fields: Any, paths: str) -> str:
    """Return the first text at one of several dotted paths, as valid Unicode."""
    found = (value_at(fields, path) for path in paths.split())
    return next((text for text in found if text and isinstance(text, str)), "").encode(errors="replace").decode()
