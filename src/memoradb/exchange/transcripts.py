"""Read a client's transcript turn by turn: what the user typed, what the assistant said, and the files it changed.

===========  ========================================================================
Claude Code  ``{type: user | assistant, message: {content}}``
Cursor       ``{role, message: {content}}``
Codex        ``{type: response_item, payload: {role, content}}``
Gemini CLI   ``{type: user | gemini, content}``, or one document with ``messages``
Copilot      ``{type: user.message | assistant.message, data: {content}}``
Antigravity  ``{type: USER_INPUT | PLANNER_RESPONSE, content}``
===========  ========================================================================

Clients also file skills, instructions and notifications under the user's role. Those would get the user's trust, so
only the records that a client marks as typed count.

Without a terminal, Cline puts a workflow's text into the prompt unmarked, so that text counts as the user's.
"""

from __future__ import annotations

import codecs
import io
import json
import os
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from itertools import chain, pairwise
from typing import Any, Final, NamedTuple

from msgspec import Struct, field

from memoradb.core.model_marks import is_marked
from memoradb.memory.text.off_record import Extent, kept_out_by
from memoradb.memory.text.redacting import has_private

from .typed_text import ACKNOWLEDGEMENT, Words, is_block, own_words, without_mention

SWITCHED_OFF: Final = "MemoraDB is off for this session."
"""What the hook says at the start of a session without memory, so that its transcript shows that."""

_SPEAKERS: Final = {
    **dict.fromkeys(("user", "user.message", "USER_INPUT"), "user"),
    **dict.fromkeys(("assistant", "assistant.message", "gemini", "PLANNER_RESPONSE"), "assistant"),
}
_WITH_ROLE: Final = ("", "message", "response_item")
"""The types of records whose role names the speaker."""
_NOT_SAID: Final = (
    "isSidechain",
    "isCompactSummary",
    "isApiErrorMessage",
    "agentId",
    "metadata.compaction_output",
)
_NOT_TYPED: Final = ("isMeta", "planContent", "scheduledTaskId", "data.isAutopilotContinuation")
"""Fields of records that start a turn although the user has typed nothing."""
_CONTENTS: Final = ("displayContent", "message.content", "payload.content", "data.content", "content")
_KINDS: Final = "payload.internal_chat_message_metadata_passthrough.content_item_kinds"
_CALLS: Final = ("tool_use", "function_call", "custom_tool_call", "local_shell_call")
_EDITS: Final = re.compile(r"edit|write|replace|create", re.IGNORECASE)
_PATCHED: Final = re.compile(r"\*\*\* (?:Add|Update) File: (.+?)(?:\\n|$)", re.MULTILINE)
_TAG: Final = re.compile(r"\s*<[a-z][\w -]*>\s*")
_CLIENTS: Final = {
    **dict.fromkeys(("user.message", "assistant.message"), "copilot"),
    **dict.fromkeys(("USER_INPUT", "PLANNER_RESPONSE"), "antigravity"),
    "gemini": "gemini",
}
"""The types of records that only one client writes."""


class Message(NamedTuple):
    """Something that ``user`` or ``assistant`` said."""

    speaker: str
    text: str
    at: datetime | None = None


class Turn(Struct):
    """A prompt and all that follows it until the next. What the transcript does not tell is empty."""

    id: str = ""
    """The client's id of the prompt, which a forked session repeats."""
    offset_bytes: int = 0
    session: str = ""
    folder: str = ""
    branch: str = ""
    remote: str = ""
    messages: list[Message] = field(default_factory=list)
    changed: list[str] = field(default_factory=list)
    is_answered: bool = False
    """Whether the last message is the assistant's, with no tool call after it."""
    is_off_record: bool = False
    """Whether it has private text or forgets something. Nothing of such a turn is stored."""
    ends_capture: bool = False
    """Whether the model keeps the whole session out in it."""
    parent: str = ""
    """The session that its session was forked from."""
    began: datetime | None = None
    ended: datetime | None = None
    """The time of the latest record of its messages and tool calls."""

    def add(self, message: Message) -> None:
        """Append a message."""
        self.messages.append(message)
        self.is_answered = message.speaker == "assistant"


def read_turns(path: str, on_damaged: Callable[[int], None] = lambda _: None, start_bytes: int = 0) -> Iterator[Turn]:
    """Yield a file's turns from an offset, and pass each damaged line's number to ``on_damaged``.

    A file that is missing or unreadable is empty.
    """
    return turns(_records(os.path.expanduser(path), on_damaged, start_bytes))


def turns(records: Iterable[tuple[int, Any]], plugin: str = "") -> Iterator[Turn]:
    """Yield the turns in some records, each given with its offset. MemoraDB's own requests to a model are left out.

    ``plugin`` names the client if a plugin has sent the records, since their form does not tell it.
    """
    for turn in _all_turns(records, plugin):
        if not is_marked(turn.folder, turn.messages[0].text if turn.messages else ""):
            yield turn


def _all_turns(records: Iterable[tuple[int, Any]], plugin: str) -> Iterator[Turn]:
    turn, next_id, is_switched_off = Turn(), "", False
    for offset, record in _without_copies(records):
        # A scheduled prompt is marked like a skill's text, but starts a turn.
        if any(value_at(record, at) for at in _NOT_SAID) or (record.get("isMeta") and "turnOrigin" not in record):
            continue
        kind, content = text_at(record, "type"), next(filter(None, (value_at(record, at) for at in _CONTENTS)), "")
        speaker = _SPEAKERS.get(text_at(record, "payload.role message.role role") if kind in _WITH_ROLE else kind)
        parts = content if isinstance(content, list) else [content]
        texts = list(map(_text, parts)) if speaker else []
        client = _client(record, kind, parts, plugin)
        if speaker == "user" and any(texts):
            texts = _typed(record, texts)
            id = text_at(record, "uuid id") or next_id
            if texts or not id or id != turn.id:  # Codex adds a skill's text to the prompt's own turn
                yield from [turn] if turn.messages or turn.is_off_record else []
                is_off = is_switched_off or (turn.is_off_record and _goes_on(record, texts, client))
                turn = Turn(id, offset, turn.session, turn.folder, turn.branch, turn.remote, parent=turn.parent)
                turn.is_off_record, turn.began = is_off, _time(record)
        elif value_at(record, "attachment.commandMode") == "prompt":  # typed while Claude Code was working
            queued = record["attachment"]
            parts = queued["prompt"] if isinstance(queued.get("prompt"), list) else [queued.get("prompt")]
            speaker, texts = "user", _typed(queued, list(map(_text, parts)))
        said = _said(texts, client, speaker)
        if text := "\n".join(words.text for words in said if words.text):
            turn.add(Message(speaker or "", text, _time(record)))
        turn.is_off_record |= any(words.is_off_record for words in said)
        is_switched_off = is_switched_off or _is_switched_off(record, parts)
        calls = list(_calls(record, parts))
        if speaker or calls:
            turn.ended = _time(record) or turn.ended
        for call in calls:
            if extent := _kept_out(call):
                turn.is_off_record = True
                turn.ends_capture |= extent == "session"
            turn.is_answered = False
            turn.changed += _changed(call)
        next_id = text_at(record, "payload.turn_id") or next_id
        turn.session = (
            text_at(record, "sessionId payload.id" if kind == "session_meta" else "sessionId") or turn.session
        )
        turn.parent = text_at(record, "forkedFrom.sessionId payload.forked_from_id") or turn.parent
        turn.folder = text_at(record, "cwd payload.cwd") or turn.folder
        turn.branch = text_at(record, "gitBranch payload.git.branch") or turn.branch
        turn.remote = text_at(record, "payload.git.repository_url") or turn.remote
    if turn.messages or turn.is_off_record:  # the reply to a wholly private prompt may be still to come
        yield turn


def _client(record: Any, kind: str, parts: list[Any], plugin: str) -> str:
    """Tell the client by the form of its record. Cursor also runs the hooks of Claude Code, so an event may not."""
    if kind in _CLIENTS:
        return _CLIENTS[kind]
    if "payload" in record:
        return "codex"
    if "message" in record:
        return "claude-code" if kind else "cursor"
    if "attachment" in record:
        return "claude-code"
    is_googles = "timestamp" in record or any(isinstance(part, dict) and "type" not in part for part in parts)
    return plugin or ("gemini" if is_googles else "claude-code")


def _said(texts: list[str], client: str, speaker: str | None) -> list[Words]:
    if speaker == "user":
        return [own_words(without_mention(text, client), client) for text in texts]
    return [own_words(text, client, is_by_user=False) for text in texts]


def _goes_on(record: Any, typed: list[str], client: str) -> bool:
    """Return whether a record that starts a turn only continues the last one, as a background task's notice does."""
    is_scheduled = record.get("scheduledTaskId") or record.get("turnOrigin") == "scheduled"
    is_scheduled = is_scheduled or any("<scheduled-task" in text for text in typed)
    return not is_scheduled and not any(words.text for words in _said(typed, client, "user"))


def _without_copies(records: Iterable[tuple[int, Any]]) -> Iterator[tuple[int, dict[str, Any]]]:
    """Leave out the summary and the recent messages that Gemini CLI appends, with new ids, when it compresses."""
    is_copy = False
    for (offset, record), (_, following) in pairwise(chain(records, [(0, None)])):
        if isinstance(record, dict):
            is_summary = offset and _is_summary(_joined(record), following)
            if not (is_copy := "id" in record and (is_copy or is_summary)):  # a record without an id follows them
                yield offset, record


def _is_summary(text: str, following: Any) -> bool:
    """Tell Gemini CLI's summary from a prompt that has the same tag."""
    if "<state_snapshot>" not in text:
        return False
    return _joined(following) == ACKNOWLEDGEMENT or (is_block(text, "state_snapshot") and not has_private(text))


def _joined(record: Any) -> str:
    content = value_at(record, "content")
    return "".join(map(_text, content if isinstance(content, list) else [content]))


def _typed(record: Any, texts: list[str]) -> list[str]:
    """Return the texts of a record with the user's role that the user has typed."""
    origin = text_at(record, "origin.kind data.source")
    if any(value_at(record, at) for at in _NOT_TYPED) or origin not in ("", "human", "user"):
        return []
    if "payload" not in record:
        return texts
    if isinstance(kinds := value_at(record, _KINDS) or value_at(record, "payload.content_item_kinds"), list):
        return [text for text, kind in zip(texts, kinds, strict=False) if kind == "user.text"]
    # Earlier versions of Codex have no marks, but each of their additions is a part of its own.
    return [text for text in texts if has_private(text) or not (_TAG.fullmatch(text) or is_block(text))]


def _calls(record: Any, parts: list[Any]) -> Iterator[Any]:
    yield from (part for part in (*parts, record.get("payload")) if text_at(part, "type") in _CALLS)
    for listed in (record.get("toolCalls"), record.get("tool_calls"), value_at(record, "data.toolRequests")):
        yield from listed if isinstance(listed, list) else ()


def _kept_out(call: Any) -> Extent | None:
    """Return what a tool call keeps out, if it forgets something."""
    arguments = next(filter(None, (value_at(call, at) for at in ("input", "arguments", "args", "action"))), None)
    is_patch = isinstance(arguments, str) and _PATCHED.search(arguments)
    return None if is_patch else kept_out_by(text_at(call, "name"), arguments)


def _is_switched_off(record: Any, parts: list[Any]) -> bool:
    """Return whether a record is the hook's word that the session has no memory. Claude Code and Codex keep that."""
    if text_at(record, "attachment.type").startswith("hook_"):
        return SWITCHED_OFF in str(record["attachment"].get("content"))
    return text_at(record, "payload.role") == "developer" and SWITCHED_OFF in map(str.strip, map(_text, parts))


def _changed(call: Any) -> list[str]:
    """Return the paths that a tool call writes."""
    if patched := _PATCHED.findall(text_at(call, "input arguments")):
        return patched
    path = text_at(call, "input.file_path input.notebook_path input.path args.file_path arguments.path")
    return [path] if path and _EDITS.search(text_at(call, "name")) else []


def _records(path: str, on_damaged: Callable[[int], None], offset: int) -> Iterator[tuple[int, Any]]:
    if not os.path.isfile(path):
        return
    with suppress(OSError), open(path, "rb") as file:
        lines: Any = file
        if file.read(2) in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE):  # saved again by an editor
            file.seek(0)
            lines = io.BytesIO(file.read().decode("utf-16", "replace").encode())
        lines.seek(offset)
        for number, raw in enumerate(lines, 1):
            line = raw.decode("utf-8-sig", "replace").strip()
            record = json_object(line + lines.read().decode(errors="replace") if not offset and line == "{" else line)
            if not record and line not in ("", "{}"):
                on_damaged(number)
            inner = record.get("messages") or value_at(record, "$set.messages")
            yield from ((offset, one) for one in (inner if isinstance(inner, list) else [record]))
            offset += len(raw)


def _text(part: Any) -> str:
    part = part if isinstance(part, dict) else {"text": part}
    is_text = part.get("type") in (None, "text", "input_text", "output_text") and not part.get("thought")
    return text_at(part, "text") if is_text else ""


def _time(record: Any) -> datetime | None:
    with suppress(ValueError, OverflowError, OSError):
        return datetime.fromisoformat(text_at(record, "timestamp created_at")).astimezone(UTC)
    return None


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
