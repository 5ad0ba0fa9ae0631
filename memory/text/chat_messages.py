"""Read chat messages in the shapes of OpenAI's, Anthropic's and Gemini's APIs, and of Vercel's AI SDK.

Only what a person or the assistant said is kept. Prompts, tool calls and results, reasoning and images are left out.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import DateTime, at_instant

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
_MAPPINGS: Final = (dict, Mapping)
"""The first spares most messages the slow test for an abstract class."""
_SIMPLE: Final = frozenset(("role", "content", "name", "at"))
"""The members of the usual message, and of each one that a client sends to the store."""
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
    role, kind, content = _fields(message, ("role", "type", "content"))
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
        if said := _read_simple(message):
            found.append(said)
            continue
        try:
            said = read_message({"role": "user", "content": message} if isinstance(message, str) else message)
        except ArgumentError as error:
            error.message = f"In message {number}: {error.message}"
            raise
        found += [said] if said else []
        if mark := mark_of_calls(message):
            found.append(Said("assistant", "assistant", None, mark))
    return found


def _read_simple(message: Any) -> Said | None:
    """Read a message of the usual shape several times faster, or return None to leave it to ``read_message``."""
    if type(message) is not dict or not _SIMPLE.issuperset(message):
        return None
    role, content, name, at = message.get("role"), message.get("content"), message.get("name"), message.get("at")
    if role not in ("user", "assistant") or type(content) is not str or not (text := content.strip()):
        return None
    if not (name is None or type(name) is str) or not (at is None or isinstance(at, str | DateTime)):
        return None
    return Said(role, name or role, at or None, text)


def mark_of_calls(message: object) -> str:
    """Return the private text that stands for a message's tool calls that forget something, if it has any."""
    calls = [message]
    for listed in _fields(message, ("tool_calls", "content", "parts")):
        calls += listed if isinstance(listed, list | tuple) else ()
    marks = ""
    for call in calls:
        function = next(filter(None, _fields(call, _CALLS)), call)
        given = [value for value in _fields(function, ("arguments", "input", "args")) if value is not None]
        if not given:
            continue
        kind = str(_field(function, "type"))
        name = _field(function, "name") or _field(function, "toolName") or kind.partition("tool-")[2]
        if isinstance(name, str):
            marks += mark_for(kept_out_by(name, given[0]))
    return marks


def _field(holder: Any, name: str) -> Any:
    return holder.get(name) if isinstance(holder, _MAPPINGS) else getattr(holder, name, None)


def _fields(holder: Any, names: Iterable[str]) -> list[Any]:
    if isinstance(holder, _MAPPINGS):
        return list(map(holder.get, names))
    return [getattr(holder, name, None) for name in names]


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
    time = next(filter(None, _fields(message, _TIMES)), None) or _field(_field(message, "metadata"), "createdAt")
    if not isinstance(time, int | float):
        return time
    if not 0 < time < 1e14:
        raise ArgumentError(f"A time is a date, or seconds or milliseconds since 1970, not {time}.")
    milliseconds = time if time > 1e11 else time * 1000  # 1e11 seconds end in the year 5138
    return at_instant(round(milliseconds) * 1_000_000, 0)
