"""Which memories an operation looks at, and how it shows them."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Final, TypedDict

import msgspec

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import DateTime

from .call import Call
from .fields import to_value
from .schema import CURRENT, Grade, MemoryType, Status
from .telling import Moment


class Selection(TypedDict, total=False):
    """Conditions; all that are given hold of what is found."""

    types: Annotated[list[MemoryType] | list[str] | str | None, "Only memories of these types."]
    speaker: Annotated[str | None, "Only what this speaker said."]
    session: Annotated[str | None, "Only what belongs to this session."]
    space: Annotated[str | None, "The part of the store to look at; what belongs to none, if left out."]
    since: Annotated[Moment | None, "Only what was said at this time or later."]
    until: Annotated[Moment | None, "Only what was said before this time."]
    importance: Annotated[Grade | int | str | None, "Only what matters at least so much."]
    confidence: Annotated[Grade | int | str | None, "Only what is at least so sure."]
    statuses: Annotated[
        list[Status] | list[str] | str | None, "Only memories in these states; the current ones, if left out."
    ]


_CONDITIONS: Final = {
    "speaker": "toLower(m.speaker) = toLower($speaker)",
    "session": "EXISTS { (m)-[:IN_SESSION]->(:Session {id: $session}) }",
    "since": "m.at >= $since",
    "until": "m.at < $until",
    "importance": "m.importance >= $importance",
    "confidence": "m.confidence >= $confidence",
}
"""What a condition says of the memory ``m``."""


class Remembered(msgspec.Struct):
    """A memory as it is shown."""

    id: Annotated[str, "Its id."]
    content: Annotated[str, "Its text."]
    type: Annotated[str, "What kind of memory it is."]
    at: Annotated[DateTime | None, "When it was said."] = None
    speaker: Annotated[str | None, "Who said it."] = None
    role: Annotated[str | None, "Whether a person or an assistant said it."] = None
    session: Annotated[str | None, "The conversation that it belongs to."] = None
    space: Annotated[str | None, "The part of the store that it belongs to."] = None
    about: Annotated[list[str], "What it is about, and its topics."] = []
    status: Annotated[str, "Whether it still holds."] = "active"
    importance: Annotated[int, "How much it matters, from 1 to 5."] = 3
    confidence: Annotated[int, "How sure it is, from 1 to 5."] = 3
    source: Annotated[str | None, "Where it comes from."] = None
    trust: Annotated[int, "How far it can be relied on, from 1 to 5."] = 3
    subject: Annotated[str | None, "Of a fact: what it is about."] = None
    predicate: Annotated[str | None, "Of a fact: what it says of its subject."] = None
    object: Annotated[str | None, "Of a fact: the value."] = None
    valid_from: Annotated[DateTime | None, "Since when it is true."] = None
    valid_to: Annotated[DateTime | None, "Until when it was true."] = None


_OWN: Final = (
    *("id", "content", "at", "speaker", "role", "space", "status", "importance", "confidence", "source", "trust"),
    *("subject", "predicate", "object", "valid_from", "valid_to"),
)
SHOWN: Final = f"""\
RETURN {textwrap.fill(", ".join(f"m.{name}" for name in _OWN), 100, subsequent_indent="  ")},
  [label IN labels(m) WHERE label <> 'Memory'] AS type,
  [(m)-[:IN_SESSION]->(s) | s.id] AS session, [(m)-[:ABOUT]->(e) | e.name] AS about"""
"""The end of a statement that finds memories ``m``."""


def check_period(selection: Mapping[str, Any]) -> None:
    """Raise ``ArgumentError`` if the selected period ends before it begins."""
    since, until = selection.get("since"), selection.get("until")
    if since is not None and until is not None and until.utc_ns() < since.utc_ns():
        raise ArgumentError(f"`until`, {until}, is before `since`, {since}.")


def conditions(selection: Selection) -> tuple[str, dict[str, Any]]:
    """What follows ``MATCH (m:Memory)`` in a statement that keeps to a selection, and its parameters."""
    check_period(selection)
    given: dict[str, Any] = {name: value for name, value in selection.items() if value is not None}
    parts = [text for name, text in _CONDITIONS.items() if name in given]
    parameters = {name: to_value(given[name]) for name in _CONDITIONS if name in given}
    if types := given.get("types"):
        parts.append(f"m:{'|'.join(sorted({type.capitalize() for type in types}))}")
    if (space := given.get("space")) is not None:
        parts.append("m.space = $space")
        parameters["space"] = space
    else:  # nothing of a space is seen without its name
        parts.append("m.space IS NULL")
    parameters["statuses"] = [str(status) for status in given.get("statuses") or CURRENT]
    return " AND ".join(["m.status IN $statuses", *parts]), parameters


def shown(call: Call, text: str, parameters: dict[str, Any]) -> Iterator[Remembered]:
    """The memories that a statement ending in ``SHOWN`` finds."""
    for *own, labels, session, about in call.rows(text, **parameters):
        values = {name: value for name, value in zip(_OWN, own, strict=True) if value is not None}
        type = labels[0].lower() if labels else "observation"
        yield Remembered(**values, type=type, session=session[0] if session else None, about=about)
