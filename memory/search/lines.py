"""Format memories for a model. Text is quoted as a JSON string, so stored text cannot forge a line of its own."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import replace

from memoradb.core.printable import printable

from ..model.headings import SEPARATOR, own_text
from ..schema import CURRENT
from .hits import Found

_UNSAFE: Final = re.compile(r"<(?![=\d]| +[^ /])|[\u061c\u200e\u200f\U000e0000-\U000e007f]")
"""What ``printable`` leaves: the start of a tag, marks of the writing direction, and invisible tag characters."""


class Quotation(NamedTuple):
    """The lines that are given for a thread, or for some memories."""

    lines: list[str]
    messages: list[Found]
    """The memories that they quote."""

    @property
    def size_bytes(self) -> int:
        """The length of the text."""
        return sum(len(line.encode()) + 1 for line in self.lines)


class Excerpt(NamedTuple):
    """All or some items of a note's section."""

    heading: str
    items: dict[int, Found]
    """By their places in it, from 1. Their texts lack the heading path."""
    total: int
    matches: list[Found]
    """The ranked memories that are in the section, best first."""

    def below(self, item: Found) -> str:
        """Return the headings between that of the section and an item."""
        return (item.heading or "")[len(self.heading + SEPARATOR) :]

    def lines(self, *, with_project: bool = False) -> list[str]:
        """Format it, with the path and the marks that the items share in the first line."""
        first = replace(next(iter(self.items.values())), refers_to=[], outdated_by=None, valid_from=None)
        shared = _marks(first, with_project)
        extent = f"all {self.total} items"
        if len(self.items) < self.total:
            extent = f"partial: {len(self.items)} of {self.total} items; recall an id to read on"
        lines = [f"- {_said(first)}{quoted(self.heading)}, {extent} {_bracketed(shared)}"]
        above, last = "", 0
        for number, item in self.items.items():
            if number > last + 1:
                lines.append("  ...")
            if (below := self.below(item)) != above:
                lines.append(f"  {quoted(below or self.heading)}:")
            own = [mark for mark in _marks(item, with_project) if mark not in shared]
            lines.append(f"  - {quoted(item.content)} {_bracketed([item.id, *own])}")
            above, last = below, number
        return lines


def line_of(memory: Found, *, with_project: bool = False) -> str:
    """Format a memory, as in ``- 2026-03-01, "Ada": "I moved to Lisbon" [id user_input trust=4]``."""
    text = memory.content
    if memory.heading and own_text(text, memory.heading) == text:  # it was corrected, or is a later passage
        text = f"{memory.heading}\n{text}"
    return f"- {_said(memory)}{quoted(text)} {_bracketed([memory.id, *_marks(memory, with_project)])}"


def _said(memory: Found) -> str:
    day = "" if memory.at is None else str(memory.at)[:10]
    speaker = "" if memory.speaker is None else quoted(memory.speaker)
    said = ", ".join(filter(None, (day, speaker)))
    return f"{said}: " if said else ""


def _marks(memory: Found, with_project: bool) -> list[str]:
    former = None if memory.status in CURRENT else memory.status
    former = "perhaps outdated" if memory.outdated_by else former
    project = f"project={memory.project}" if with_project and memory.project else None
    days = f"refers_to={','.join(memory.refers_to)}" if memory.refers_to else None
    start = f"valid_from={str(memory.valid_from)[:10]}" if memory.valid_from else None
    return list(filter(None, (days, start, former, project, memory.source, f"trust={memory.trust}")))


def _bracketed(marks: list[str]) -> str:
    return f"[{quoted(' '.join(marks))[1:-1]}]"


def quoted(text: str) -> str:
    """Quote text as a JSON string that cannot close a client's tag, or hide or reorder what a person reads."""
    return _UNSAFE.sub(lambda found: _escaped(found[0]), printable(msgspec.json.encode(text).decode()))


def _escaped(character: str) -> str:
    return "\\u" + character.encode("utf-16-be").hex(" ", 2).replace(" ", "\\u")
