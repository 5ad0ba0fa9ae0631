"""Format replies for a model: limit their size, report truncation and escape stored text.

Clients pass the model a reply's text, its structured content or both. The two are therefore identical, and fit the
limit together. Stored text appears only inside JSON strings, with line breaks escaped.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import msgspec

from memoradb.core.errors import MemoraDBError
from memoradb.core.limits import MCP_REPLY_BYTES
from memoradb.core.values import Node, Path, Relationship, Value
from memoradb.memory.model.former import HEADER
from memoradb.memory.text.patterns import SHORT_ANSWER_MAX, opens_with_objection
from memoradb.result import plain

from ..formats.http_values import json_bytes, json_value

ROOM: Final = MCP_REPLY_BYTES // 2 - 500
"""Bytes available for results. A reply contains them twice, plus some metadata."""

INTEGER_MAX: Final = 2**53 - 1
"""The largest safe integer in JavaScript, in which many clients are written."""

VECTOR_MIN: Final = 33
"""Length from which a float list in a node or relationship is replaced by its length; models cannot use vectors."""

_LINE_ENDS: Final = {ord(c): f"\\u{ord(c):04x}" for c in "\n\r\v\f\x1c\x1d\x1e\x85\u2028\u2029"}


def one_line(text: str) -> str:
    r"""Replace line breaks with JSON escapes.

    >>> print(one_line("first\n\u2028second"))
    first\u000a\u2028second
    """
    return text.translate(_LINE_ENDS)


def json_text(value: Any) -> str:
    """Serialise a value as a single line of JSON."""
    return one_line(json_bytes(value).decode())


def both_forms(answer: dict[str, Any] | str) -> tuple[str, dict[str, Any] | None]:
    """Return a reply as text and as structured content, identical even if invalid Unicode had to be replaced."""
    if isinstance(answer, str):
        return answer.encode(errors="replace").decode(), None
    text = json_text(answer)
    return text, msgspec.json.decode(text)


def error_text(error: MemoraDBError) -> str:
    """Format an error, escaping line breaks because it may quote stored text."""
    error.message = one_line(error.message)
    error.hint = error.hint and one_line(error.hint)
    return str(error).encode(errors="replace")[:ROOM].decode(errors="ignore")


# --- values


def model_value(value: Value) -> Any:
    """Convert a value to JSON as HTTP does, but with large integers as strings and vector properties abbreviated."""
    if isinstance(value, (list, tuple)):
        return [model_value(item) for item in value]
    if isinstance(value, dict):
        return {name: model_value(item) for name, item in value.items()}
    if isinstance(value, Path):
        return {"nodes": model_value(value.nodes), "relationships": model_value(value.relationships)}
    if isinstance(value, (Node, Relationship)):
        properties = {name: _brief(name, item) for name, item in value.properties.items()}
        return {**plain(msgspec.structs.replace(value, properties={})), "properties": properties}
    if isinstance(value, int) and abs(value) > INTEGER_MAX:
        return str(value)
    if isinstance(value, bytes) and HEADER in value:  # former texts, alone or within the record for sync
        return f"[{len(value)} bytes]"
    return json_value(value)


def _brief(name: str, stored: Value) -> Any:
    if name == "synced" and isinstance(stored, bytes):
        return f"[{len(stored)} bytes]"
    value = model_value(stored)
    if isinstance(value, list) and len(value) >= VECTOR_MIN and all(isinstance(item, float) for item in value):
        return f"[{len(value)} numbers]"
    return value


# --- size


def first_part(rows: Sequence[Any], name: str, room: int = ROOM) -> tuple[list[Any], list[str]]:
    """Return the leading rows that fit in ``room`` bytes, and truncation notes if even the first is too long.

    ``name`` is the key of the rows in the reply.
    """
    size = 0
    for number, row in enumerate(rows):
        size += _size_of(row)
        if size > room:
            if number:
                return list(rows[:number]), []
            short, cut = shortened(row, f"{name}[0]", room)
            return [short], cut
    return list(rows), []


def fits(rows: Sequence[Any]) -> bool:
    """Return whether a reply has room for all of some rows."""
    return sum(map(_size_of, rows)) <= ROOM


def fullest(bare: Sequence[Any], whole: Sequence[Any]) -> list[Any]:
    """Return each row in its whole form if that takes no other row's room, and else bare. The first rows go first."""
    rows = list(bare)
    kept, _ = first_part(bare, "")
    spare = ROOM - sum(map(_size_of, kept))
    for place in range(len(kept)):
        added = _size_of(whole[place]) - _size_of(bare[place])
        if added <= spare:
            rows[place] = whole[place]
            spare -= added
    return rows


def without_replies(found: dict[str, Any]) -> dict[str, Any]:
    """Return a result of ``recall`` without its reply and follow-up. If one objects, their beginnings stay."""
    quotes = {name: found[name] for name in ("reply", "follow_up") if found[name]}
    if not any(opens_with_objection(quote["content"]) for quote in quotes.values()):
        return found | dict.fromkeys(quotes)
    return found | {name: _beginning_of(quote) for name, quote in quotes.items()}


def _beginning_of(quote: dict[str, Any]) -> dict[str, Any]:
    if len(quote["content"]) <= SHORT_ANSWER_MAX:
        return quote
    start = quote["passage"][0] if quote["passage"] else 0
    return quote | {"content": quote["content"][:SHORT_ANSWER_MAX], "passage": [start, start + SHORT_ANSWER_MAX]}


def _size_of(row: Any) -> int:
    """Return the bytes that a row takes in a list."""
    return len(json_text(row).encode()) + 1


def shortened(value: Any, name: str, room: int = ROOM) -> tuple[Any, list[str]]:
    """Truncate a JSON value to fit ``room`` bytes. Return it with a note for each truncated path.

    >>> shortened({"a": "xyz" * 50, "b": 1}, "n", 100)
    ({'a': 'xyzxyzxyzxyzxyzxyzxyzxyzxyzxyzxyzxyzxyzxyzxyzxyzxy', 'b': 1}, ['n.a: 50 of 150 characters'])
    """
    most = room
    while True:
        cut: list[str] = []
        short = _cut(value, most, name, cut)
        if most <= 1 or len((json_text(short) + json_text(cut)).encode()) <= room:
            return short, cut
        most //= 2


def _cut(value: Any, most: int, place: str, cut: list[str]) -> Any:
    """Truncate strings to ``most`` characters and collections to about ``most / 8`` items, noting each in ``cut``."""
    if isinstance(value, str):
        if len(value) > most:
            cut.append(f"{place}: {most} of {len(value)} characters")
        return value[:most]
    if isinstance(value, (list, dict)):
        items = most // 8 + 1
        if len(value) > items:
            cut.append(f"{place}: {items} of {len(value)} items")
        if isinstance(value, list):
            return [_cut(item, most, f"{place}[{number}]", cut) for number, item in enumerate(value[:items])]
        return {key: _cut(value[key], most, f"{place}.{key}", cut) for key in list(value)[:items]}
    return value
