"""Edit JSON that may have comments and trailing commas."""

from __future__ import annotations

import json
import re
from typing import Any, Final, NamedTuple

from . import Keys, append_lines, newline

_STRING: Final = r'"(?:[^"\\]++|\\.)*+"'
_COMMENT: Final = re.compile(rf"{_STRING}|(//[^\r\n]*|/\*.*?\*/)", re.DOTALL)
_TRAILING_COMMA: Final = re.compile(rf"{_STRING}|[\[{{]\s*,|(,)(?=\s*[\]}}])")
_TOKEN: Final = re.compile(r"\S")


class _Member(NamedTuple):
    """An item of an object or array, with its offsets in the text."""

    key: str | int
    start: int
    value: int
    end: int
    comma: int | None


def load(text: str) -> Any:
    """Parse a document; an empty one is an empty object."""
    strict = _blank(_TRAILING_COMMA, _blank(_COMMENT, text))
    return json.loads(strict) if strict.strip() else {}


def insert(text: str, keys: Keys, value: Any) -> str:
    """Add a last member to the container at ``keys[:-1]``."""
    if not _blank(_COMMENT, text).strip():
        text = append_lines(text, "{}\n")
    opening, members, closing = _container(text, keys[:-1])
    step = found[1] if (found := re.search(r'^([ \t]+)"', text, re.MULTILINE)) else "  "
    label = f"{json.dumps(keys[-1])}: " if isinstance(keys[-1], str) else ""
    is_one_line = not re.search("[\r\n]", text[opening:closing])
    if members and is_one_line:
        new = " " + label + json.dumps(value, ensure_ascii=False)
    else:
        margin = _margin(text, members[-1].start) if members else _margin(text, opening) + step
        new = f"\n{label}{json.dumps(value, indent=step, ensure_ascii=False)}".replace("\n", newline(text) + margin)
        new += newline(text) + _margin(text, opening) if is_one_line else ""
    at = len(text[:closing].rstrip())
    if line_end := re.search("[\r\n]", text[at:closing]):
        at += line_end.start()
    if members and members[-1].comma is None:
        return f"{text[: members[-1].end]},{text[members[-1].end : at]}{new}{text[at:]}"
    return text[:at] + new + ("," if members else "") + text[at:]


def delete(text: str, keys: Keys) -> str:
    """Remove a member and one comma."""
    opening, members, closing = _container(text, keys[:-1])
    _, start, _, end, comma = {member.key: member for member in members}[keys[-1]]
    if not (text[opening + 1 : start] + text[end:closing]).strip():
        return text[: opening + 1] + text[closing:]
    before, after = text[:start], text[end:] if comma is None else text[end:comma] + text[comma + 1 :]
    if after[0] in "\r\n":  # otherwise the rest of the line could become part of a comment
        before = before.rstrip(" \t").removesuffix("\n").removesuffix("\r")
    else:
        before = before.removesuffix(" ")
    if comma is None and len(members) > 1 and (previous := members[-2].comma):
        before = before[:previous] + before[previous + 1 :]
    return before + after


def _blank(pattern: re.Pattern[str], text: str) -> str:
    """Replace the pattern's group with spaces, so that offsets and line numbers stay."""
    return pattern.sub(lambda found: re.sub(".", " ", found[0]) if found[1] else found[0], text)


def _margin(text: str, at: int) -> str:
    line = text[text.rfind("\n", 0, at) + 1 : at]
    return line.removesuffix(line.lstrip(" \t"))


def _container(text: str, keys: Keys) -> tuple[int, list[_Member], int]:
    """Return the opening offset, members and closing offset of a container in a valid document."""
    text = _blank(_COMMENT, text)
    strict, decode = _blank(_TRAILING_COMMA, text), json.JSONDecoder().raw_decode

    def token(at: int) -> int:
        return next(_TOKEN.finditer(text, at)).start()

    opening = token(0)
    while True:
        members, at = list[_Member](), token(opening + 1)
        while text[at] not in "]}":
            key, value = len(members), at
            if text[opening] == "{":
                key, end = decode(strict, at)
                value = token(token(end) + 1)
            end = decode(strict, value)[1]
            comma = token(end) if text[token(end)] == "," else None
            members.append(_Member(key, at, value, end, comma))
            at = token(comma + 1 if comma else end)
        if not keys:
            return opening, members, at
        opening, keys = {member.key: member.value for member in members}[keys[0]], keys[1:]
