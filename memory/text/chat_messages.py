"""Read chat messages in the shapes of OpenAI's, Anthropic's and Gemini's APIs, and of Vercel's AI SDK.

Only what a person or the assistant said is kept. Prompts, tool calls and results, reasoning and images are left out.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import at_instant

from .off_record import kept_out_by, mark_for

_ROLES: Final[dict[str, str]] = {
    **dict.fromkeys(("user", "human", "person"), "user"),
    **dict.fromkeys(("assistant", "ai", "model", "bot"), "assistant"),
}
_UNSPOKEN: Final = ("system", "developer", "tool", "function")
_UNSAID: Final = re.compile("reasoning|summary|thinking|tool", re.IGNORECASE)
"""The types of content parts whose ``text`` nobody said."""
_BODIES: Final = ("content", "parts", "refusal", "audio", "tool_calls", "function_call")
_CALLS: Final = ("function", "function_call", "functionCall", "toolInvocation")
_NO_TEXT: Final = re.compile("(?:inline|file)_?data|function_?(?:call|response)|executable|code_?exec|thought", re.I)
"""The members by which Gemini tells that a part is no text. Its parts have no ``type``."""
_TIMES: Final = ("at", "timestamp", "created_at", "createdAt", "createTime", "create_time", "time")
"""The APIs give a message no time. Programs add one under these names."""
_SHAPE: Final = 'A message looks like {"role": "user", "content": "Hello"}.'


class Said(NamedTuple):
    """What one message says."""

    role: str
    """``user`` or ``assistant``."""
    speaker: str
    """The message's ``name``, or else its role."""
    at: Any
    """The time in a form that ``store`` takes, or None."""
    text: str


def read_message(message: object) -> Said | None:
    """Return what a message says, or None if nobody says anything in it. It is a mapping or an SDK's object.

    Raises:
        ArgumentError: it is not a message.

    >>> read_message({"role": "user", "name": "Ada", "content": [{"type": "text", "text": "Hi"}, {"type": "image"}]})
    Said(role='user', speaker='Ada', at=None, text='Hi')
    >>> read_message({"type": "function_call", "name": "search", "arguments": "{}"})
    """
    role, kind, content = (_field(message, name) for name in ("role", "type", "content"))
    if role is None and isinstance(kind, str) and kind != "message":
        if not isinstance(content, str) and kind not in _ROLES and not _text(message):
            return None  # an item of the Responses API, of which there are many types
        role = kind if kind in (*_ROLES, *_UNSPOKEN) else None  # LangChain's name for the role
    if role is None and kind is None and _field(message, "parts"):
        role = "user"  # Gemini's default
    if not isinstance(role, str):
        raise ArgumentError("The message has no `role`.", hint=_SHAPE)
    if role.lower() in _UNSPOKEN:
        return None
    if (known := _ROLES.get(role.lower())) is None:
        hint = "A speaker's name goes in `name`."
        raise ArgumentError(f"The `role` is user, assistant, system, developer or tool, not {role[:40]!r}.", hint=hint)
    if isinstance(message, Mapping) and message.keys().isdisjoint(_BODIES):
        raise ArgumentError("The message has no `content`.", hint=_SHAPE)
    content = content or _field(message, "parts")
    content = content or _field(message, "refusal") or _field(_field(message, "audio"), "transcript") or ()
    texts = map(_text, content if isinstance(content, list | tuple) else [content])
    # Anthropic's citations split a sentence into parts, which carry their own spaces.
    is_cited = isinstance(content, list) and any(_field(part, "citations") for part in content)
    if not (text := ("" if is_cited else "\n\n").join(filter(None, texts)).strip()):
        return None
    name = _field(message, "name") or _field(message, "speaker")
    return Said(known, name if isinstance(name, str) else known, _time(message), text)


def read_messages(given: Any) -> list[Said]:
    """Read several messages, a request that has them, or a single one. A plain text is the user's.

    A tool call that forgets something becomes a message of its own, whose text is all private.
    """
    given = _field(given, "messages") or _field(given, "contents") or given
    if isinstance(given, str | Mapping) or not isinstance(given, Iterable) or hasattr(given, "model_dump"):
        given = [given]  # pydantic's objects iterate over their fields
    found: list[Said] = []
    for number, message in enumerate(given, 1):
        try:
            said = read_message({"role": "user", "content": message} if isinstance(message, str) else message)
        except ArgumentError as error:
            error.message = f"In message {number}: {error.message}"
            raise
        found += [said] if said else []
        if mark := mark_of_calls(message):
            found.append(Said("assistant", "assistant", None, mark))
    return found


def mark_of_calls(message: object) -> str:
    """Return the private text that stands for a message's tool calls that forget something, if it has any."""
    calls = [message]
    for listed in (_field(message, "tool_calls"), _field(message, "content"), _field(message, "parts")):
        calls += listed if isinstance(listed, list | tuple) else ()
    marks = ""
    for call in calls:
        function = next(filter(None, (_field(call, name) for name in _CALLS)), call)
        kind = str(_field(function, "type"))
        name = _field(function, "name") or _field(function, "toolName") or kind.partition("tool-")[2]
        arguments = (_field(function, field) for field in ("arguments", "input", "args"))
        given = next((value for value in arguments if value is not None), None)
        if isinstance(name, str) and given is not None:
            marks += mark_for(kept_out_by(name, given))
    return marks


def _field(holder: Any, name: str) -> Any:
    return holder.get(name) if isinstance(holder, Mapping) else getattr(holder, name, None)


def _text(part: object) -> str:
    if isinstance(part, str):
        return part
    kind, text = str(_field(part, "type") or "text"), _field(part, "text")
    if _field(part, "thought") is True or (text is None and _is_other_part(part)):
        return ""
    if kind != "text":
        text = "" if _UNSAID.search(kind) else text or _field(part, "refusal") or ""
    if not isinstance(text, str):
        raise ArgumentError("The `content` is a text, or a list of parts with a `type` and a `text`.", hint=_SHAPE)
    return text


def _is_other_part(part: object) -> bool:
    members = part if isinstance(part, Mapping) else getattr(part, "__dict__", ())
    return any(_NO_TEXT.match(str(name)) for name in members)


def _time(message: object) -> Any:
    times = [_field(message, name) for name in _TIMES]
    time = next(filter(None, times), None) or _field(_field(message, "metadata"), "createdAt")
    if not isinstance(time, int | float):
        return time
    if not 0 < time < 1e14:
        raise ArgumentError(f"A time is a date, or seconds or milliseconds since 1970, not {time}.")
    milliseconds = time if time > 1e11 else time * 1000  # 1e11 seconds end in the year 5138
    return at_instant(round(milliseconds) * 1_000_000, 0)
