"""Walk through JSON text of any size, holding only one inner value at a time."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any, Final

TWO_LINES: Final = re.compile(r"^[ \t]*\{.*\}[ \t\r]*\n\s*\{", re.MULTILINE)
"""Matches in JSON lines, and never in a single JSON value."""

_DECODER: Final = json.JSONDecoder(strict=False)
_VISIBLE: Final = re.compile(r"[^\s\ufeff\x1a]")
_TOKEN_CHARACTERS: Final = 16
"""Distance from the end of the buffer within which a number, literal or escape may be incomplete."""


class JsonScanner:
    """Lets the caller parse the outer levels, and decodes inner values whole. Damage raises ``ValueError``."""

    def __init__(self, pieces: Iterator[str], line: int = 1) -> None:
        self._pieces, self._line = pieces, line
        self._text, self._at = "", 0
        self._counted = 0
        """The offset up to which ``_line`` counts line breaks."""
        self._start = 0
        """The offset of the last value."""

    @property
    def line(self) -> int:
        """The number of the current line."""
        self._line += self._text.count("\n", self._counted, self._at)
        self._counted = self._at
        return self._line

    @property
    def unread(self) -> int:
        """The number of buffered characters that are not consumed yet."""
        return len(self._text) - self._at

    def at_array_of_objects(self) -> bool:
        """Return whether the next value is an array that begins with an object."""
        while self.peek() == "[":
            if found := _VISIBLE.search(self._text, self._at + 1):
                return found[0] == "{"
            if not self._fill():
                break
        return False

    def source(self) -> str:
        """Consume a value and return its text."""
        self.value()
        return self._text[self._start : self._at]

    def elements(self, closing: str) -> Iterator[None]:
        """Consume brackets and commas, pausing before each element."""
        self._at += 1
        while self.peek() != closing:
            yield
            if self.peek() != closing:
                self.expect(",")
        self._at += 1

    def expect(self, mark: str) -> None:
        """Consume a punctuation mark."""
        if (found := self.peek()) != mark:
            raise ValueError(f"expected {mark!r}, not {found!r}" if found else "it is cut off")
        self._at += 1

    def peek(self) -> str:
        """Skip whitespace and return the next character, or an empty string at the end."""
        while not (found := _VISIBLE.search(self._text, self._at)):
            if not self._fill():
                return ""
        self._at = found.start()
        return found[0]

    def value(self) -> Any:
        """Consume and return a value."""
        self.peek()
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
                    self._start, self._at = self._at, end
                    return value

    def _fill(self) -> bool:
        """Double the unread text, so that retrying a long value takes linear time. Return False at the end."""
        more: list[str] = []
        wanted = self.unread
        while wanted >= 0 and (piece := next(self._pieces, None)) is not None:
            more.append(piece)
            wanted -= len(piece)
        if more:
            self._line, self._counted = self.line, 0
            self._text, self._at = "".join((self._text[self._at :], *more)), 0
        return bool(more)
