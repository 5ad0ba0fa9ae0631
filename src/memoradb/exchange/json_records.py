"""Stream the records of a JSON or JSON Lines file, keeping those that are whole if it is damaged.

A record is a top-level object, an element of a top-level array, or an element of an array named in ``LISTS``.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from itertools import chain
from typing import Any, Final

LISTS: Final = frozenset(("conversations", "results", "memories", "entities", "relations"))
"""Members in which exports wrap their records."""

_DECODER: Final = json.JSONDecoder(strict=False)
_VISIBLE: Final = re.compile(r"[^\s\ufeff\x1a]")
_TWO_LINES: Final = re.compile(r"^[ \t]*\{.*\}[ \t\r]*\n\s*\{", re.MULTILINE)
_TOKEN_CHARACTERS: Final = 16
"""Distance from the end of the buffer within which a number, literal or escape may be incomplete."""


class Partial(dict[str, Any]):
    """The whole members and array elements of an object that is damaged."""


def is_json(head: str) -> bool:
    """Return whether a text starts like an export in JSON."""
    return bool(re.match(r'\s*(?:\[\s*)?\{\s*"|\s*\[\s*\]\s*\Z|"\{', head))


def records(head: str, rest: Iterator[str], damaged: Callable[[str], None]) -> Iterator[Any]:
    """Yield the records of a text. After reporting damage, go on at the next line of JSON Lines, or else stop."""
    pieces = chain([head], rest)
    parts = (iter([line]) for line in _lines(pieces)) if _TWO_LINES.search(head) else [pieces]
    for number, part in enumerate(parts, 1):
        reader = _Reader(part, number)
        try:
            yield from reader.records()
        except (ValueError, RecursionError) as error:
            damaged(f"line {reader.line}: {error}")
            if reader.unfinished:
                yield Partial(reader.unfinished)


def _lines(pieces: Iterator[str]) -> Iterator[str]:
    started: list[str] = []
    for piece in pieces:
        *ends, rest = piece.split("\n")
        for end in ends:
            yield "".join((*started, end))
            started.clear()
        started.append(rest)
    yield "".join(started)


class _Reader:
    """Parses the outer levels of JSON itself, and leaves each inner value to the standard decoder."""

    def __init__(self, pieces: Iterator[str], line: int) -> None:
        self._pieces, self._first_line = pieces, line
        self._text, self._at = "", 0
        self.unfinished: dict[str, Any] = {}
        """The top-level object being read."""

    @property
    def line(self) -> int:
        """The number of the current line."""
        return self._first_line + self._text.count("\n", 0, self._at)

    def records(self) -> Iterator[Any]:
        """Yield records, and raise ``ValueError`` at the first damage."""
        while first := self._peek():
            if first == "[":
                yield from (self._value() for _ in self._elements("]"))
            elif first == "{":
                yield from self._object(self.unfinished)
                whole, self.unfinished = self.unfinished, {}
                if not any(whole.get(name) == [] for name in LISTS):
                    yield whole
            elif first == '"' and is_json(value := self._value()):  # some of Letta's files are encoded twice
                yield from _Reader(iter([value]), 1).records()
            else:
                raise ValueError(f"expected a JSON object or array, not {first!r}")

    def _object(self, members: dict[str, Any]) -> Iterator[Any]:
        """Read an object into ``members``, but yield the elements of ``LISTS`` instead of keeping them."""
        for _ in self._elements("}"):
            name = str(self._value())
            self._expect(":")
            if self._peek() != "[":
                members[name] = self._value()
                continue
            elements = members[name] = list[Any]()
            for _ in self._elements("]"):
                if name in LISTS:
                    yield self._value()
                elif name == "agents" and self._peek() == "{":  # one agent can be most of a file
                    elements.append({})
                    yield from self._object(elements[-1])
                else:
                    elements.append(self._value())

    def _elements(self, closing: str) -> Iterator[None]:
        """Consume brackets and commas, pausing before each element."""
        self._at += 1
        while self._peek() != closing:
            yield
            if self._peek() != closing:
                self._expect(",")
        self._at += 1

    def _expect(self, mark: str) -> None:
        if (found := self._peek()) != mark:
            raise ValueError(f"expected {mark!r}, not {found!r}" if found else "it is cut off")
        self._at += 1

    def _peek(self) -> str:
        while not (found := _VISIBLE.search(self._text, self._at)):
            if not self._fill():
                return ""
        self._at = found.start()
        return found[0]

    def _value(self) -> Any:
        self._peek()
        while True:
            try:
                value, end = _DECODER.raw_decode(self._text, self._at)
            except json.JSONDecodeError as error:
                is_cut = error.msg.startswith("Unterminated") or len(self._text) - error.pos < _TOKEN_CHARACTERS
                if not (is_cut and self._fill()):
                    self._at = error.pos
                    raise ValueError("it is cut off" if is_cut else error.msg) from None
            else:
                if len(self._text) - end >= _TOKEN_CHARACTERS or not self._fill():
                    self._at = end
                    return value

    def _fill(self) -> bool:
        """Double the unread text, so that retrying a long value takes linear time. Return False at the end."""
        more: list[str] = []
        wanted = len(self._text) - self._at
        while wanted >= 0 and (piece := next(self._pieces, None)) is not None:
            more.append(piece)
            wanted -= len(piece)
        if more:
            self._first_line = self.line
            self._text, self._at = "".join((self._text[self._at :], *more)), 0
        return bool(more)
