"""Print any operation's answer as an indented outline, without its empty fields."""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.text.printable import printable
from memoradb.display.notation import cell
from memoradb.memory.model.location import cited
from memoradb.memory.outputs import Location

from .memory_output import line_width, say, shortened
from .words import ORIGINS, origin_word, status_word

if TYPE_CHECKING:
    from memoradb.memory.operation import Operation

_TEXTS: Final = ("text", "content", "fact", "question")
"""The first of these that a record has is printed below its other fields."""
_NAMES: Final = ("id", "name", "at", "type", "status", "kind", "change")
"""Fields whose values need no label in a heading."""
_FOR_PROGRAMS: Final = ("memql", "parts", "weeks", "reply", "skip")
_USUAL: Final = {"status": "active", "version": 1}
"""Values that are not worth a place in a heading."""


def show_outline(operation: Operation[..., Any], rows: Sequence[Mapping[str, Any]]) -> None:
    """Print a list record by record, and a single answer field by field."""
    if operation.name == "inspect":  # its ``memory`` has only the beginning of the text
        rows = [{**rows[0]["memory"], **rows[0], "memory": None, "content": None}]
    if not any(map(_filled, rows)):
        say("Nothing was changed." if operation.writes else "Nothing found.")
    for row in rows:
        if operation.name == "forget":  # its `mode` has the words of programs, and so has its answer
            _record(row, "", status_of=str)
        elif operation.name == "explore":
            say_parts([_end(row["source"]), f"-{row['relation']}->", _end(row["target"])])
        elif operation.name == "why" and row.get("said"):
            now = f"\nSays now:  {row['now']}" if row["now"] else ""
            _record({**row, "content": f"Said then: {row['said']}{now}", "said": None, "now": None}, "")
        elif operation.is_list or _text_field(row):
            _record(row, "")
        else:
            for name, value in _filled(row).items():
                _field("memories" if name == "ids" else name, value, "")


def _end(node: Mapping[str, Any]) -> str:
    return f"{node.get('id') or node['kind']} {shortened(node.get('text') or '')!r}"


def _filled(record: Mapping[str, Any]) -> dict[str, Any]:
    return {name: v for name, v in record.items() if v not in (None, "", [], {}) and name not in _FOR_PROGRAMS}


def _text_field(record: Mapping[str, Any]) -> str | None:
    return next((name for name in _TEXTS if isinstance(record.get(name), str) and record[name]), None)


def _record(record: Mapping[str, Any], indent: str, status_of: Callable[[str], str] = status_word) -> None:
    """Print a heading of the plain fields, and below it the text and the nested ones."""
    text = _text_field(record)
    if location := record.get("location"):
        record = {**record, "location": cited(Location(**location))}
    fields = {n: v for n, v in _filled(record).items() if n != text and v is not False and v != _USUAL.get(n)}
    plain = {name: value for name, value in fields.items() if not isinstance(value, (list, dict))}
    if "status" in plain:
        plain["status"] = status_of(plain["status"])
    if plain.get("source") in ORIGINS:
        plain["origin"] = origin_word(plain.pop("source"), plain.get("author"))
    if "at" in plain:
        plain.pop("day", None)
    heading = [_word(plain[name]) for name in _NAMES if name in plain]
    heading += [
        _label(name) if value is True else f"{_label(name)}: {_word(value)}"
        for name, value in plain.items()
        if name not in _NAMES
    ]
    say_parts(heading, indent, dim=bool(text))
    if text:
        say(shortened(record[text]) if indent or text != "text" else record[text], indent + "  ")
    for name, value in fields.items():
        if name not in plain:
            _field(name, value, indent + "  ")


def _field(name: str, value: Any, indent: str) -> None:
    label = f"{_label(name)}:"
    if isinstance(value, dict):
        filled = _filled(value)
        if _text_field(value) or any(isinstance(one, (list, dict)) for one in filled.values()):
            say_parts([label], indent)
            _record(value, indent + "  ")
        elif filled:
            say_parts([label, *(f"{key or '(none)'}: {_word(one)}" for key, one in filled.items())], indent)
    elif isinstance(value, list) and all(isinstance(one, dict) for one in value):
        if name != "memories":  # they need no introduction
            say_parts([label], indent)
            indent += "  "
        for record in value:
            _record(record, indent)
    else:
        *others, last = map(_word, value if isinstance(value, list) else [value])
        say_parts([label, *(f"{one}," for one in others), last], indent, " ")


def say_parts(parts: Sequence[str], indent: str = "", gap: str = "  ", **style: Any) -> None:
    """Print parts on as few lines as fit, breaking between them where possible."""
    width, lines = max(line_width() - len(indent) - 4, 20), list[str]()
    for part in parts:
        for piece in textwrap.wrap(printable(part, keep=""), width, break_on_hyphens=False):
            if lines and len(lines[-1] + gap + piece) <= width:
                lines[-1] += gap + piece
            else:
                lines.append(piece)
    for number, line in enumerate(lines):
        say(line, indent + "    " * bool(number), **style)


def _label(name: str) -> str:
    return name.replace("_", " ")


def _word(value: Any) -> str:
    match value:
        case bool():
            return "yes" if value else "no"
        case float():
            return f"{round(value, 2):g}"
        case DateTime():
            return minute(value)
        case _:
            return cell(value)


def minute(time: DateTime) -> str:
    """Return a time to the minute, with its offset."""
    date, _, clock = str(time).partition("T")
    zone = clock.lstrip("0123456789:.").partition("[")[0]
    return f"{date} {clock[:5]}{zone}"
