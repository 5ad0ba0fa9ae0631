"""Read what the user and the assistant said from a client's transcript, without tools, thoughts or injected context.

===========  ========================================================================
Claude Code  ``{type: user | assistant, message: {content}}``
Cursor       ``{role, message: {content}}``
Codex        ``{type: response_item, payload: {role, content}}``
Gemini CLI   ``{type: user | gemini, content}``, or one document with ``messages``
VS Code      ``{type: user.message | assistant.message, data: {content}}``
Antigravity  ``{type: USER_INPUT | PLANNER_RESPONSE, content}``
===========  ========================================================================
"""

from __future__ import annotations

import codecs
import os
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple

from memoradb.memory.operations.remind import HEADING

from .events import json_object, text_at, value_at

_SPEAKERS: Final = {
    **dict.fromkeys(("user", "user.message", "USER_INPUT"), "user"),
    **dict.fromkeys(("assistant", "assistant.message", "gemini", "PLANNER_RESPONSE"), "assistant"),
}
_NOT_SAID: Final = ("isMeta", "isSidechain", "isCompactSummary", "isApiErrorMessage")
_CONTENTS: Final = ("displayContent", "message.content", "payload.content", "data.content", "content")
_REQUEST: Final = re.compile(r"<(user_query|USER_REQUEST)>(.*?)(?:</\1>|\Z)", re.DOTALL)
_INJECTED: Final = re.compile(
    r"<(system[-_]reminder|hook_context|user-prompt-submit-hook|(?:environment|session)_context|user_instructions"
    r"|turn_aborted|task-notification|(?:local-command|command|bash)-[a-z]+|ide_[a-z_]+)>(?:(?!<\1>).)*?</\1>"
    r"|\A(?:# AGENTS\.md instructions|\[Request interrupted).*",
    re.DOTALL,
)
_REMINDER: Final = re.compile(rf'{re.escape(HEADING)}|^[> ]*- .*" \[[^"\n]* trust=\d\]\r?$\n?', re.MULTILINE)


class Message(NamedTuple):
    """Something that ``user`` or ``assistant`` said."""

    speaker: str
    text: str
    at: datetime | None = None


def messages(path: str, on_damaged: Callable[[int], None] = lambda _: None) -> Iterator[Message]:
    """Yield a transcript's messages, and pass each damaged line's number to ``on_damaged``. A missing file is empty."""
    for record in _records(os.path.expanduser(path), on_damaged):
        speaker = _SPEAKERS.get(text_at(record, "payload.role message.role role type"))
        if speaker and not any(map(record.get, _NOT_SAID)):
            content = next(filter(None, (value_at(record, place) for place in _CONTENTS)), "")
            parts = map(_text, content if isinstance(content, list) else [content])
            if text := "\n".join(filter(None, parts)):
                yield Message(speaker, text, _time(record))


def own_words(text: str) -> str:
    """Remove what a client or the hook added to a message."""
    if request := _REQUEST.search(text):
        text = request[2]
    return _REMINDER.sub("", _INJECTED.sub("", text)).strip()


def _records(path: str, on_damaged: Callable[[int], None]) -> Iterator[Any]:
    if not os.path.isfile(path):
        return
    with suppress(OSError):
        with open(path, "rb") as file:
            encoding = "utf-16" if file.read(2) in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE) else "utf-8-sig"
        with open(path, encoding=encoding, errors="replace") as lines:
            for number, line in enumerate(lines, 1):
                record = json_object(line + lines.read() if number == 1 and line.strip() == "{" else line)
                if not record and line.strip() not in ("", "{}"):
                    on_damaged(number)
                inner = record.get("messages") or value_at(record, "$set.messages")
                yield from inner if isinstance(inner, list) else [record]


def _text(part: Any) -> str:
    part = part if isinstance(part, dict) else {"text": part}
    is_text = part.get("type") in (None, "text", "input_text", "output_text") and not part.get("thought")
    return own_words(text_at(part, "text")) if is_text else ""


def _time(record: Any) -> datetime | None:
    with suppress(ValueError, OverflowError, OSError):
        return datetime.fromisoformat(text_at(record, "timestamp created_at")).astimezone(UTC)
    return None
