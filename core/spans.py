"""Source locations in query text, and the carets that point to them in error messages."""

from __future__ import annotations

import unicodedata
from typing import ClassVar, Final

from msgspec import Struct
from msgspec.structs import astuple

from .scalars.serializable import SerializableStruct


class Span(Struct, frozen=True):
    """A half-open range of character offsets in the query text."""

    start: int
    end: int


NOWHERE: Final = Span(0, 0)


class Located(Struct, frozen=True):
    """Base class of tree nodes whose field ``span`` is their source location.

    Equality, hashing and ``repr`` ignore the span and any fields after it.
    """

    IGNORED: ClassVar[int] = 1
    """The number of those fields."""

    def __eq__(self, other: object) -> bool:
        return other.__class__ is self.__class__ and _said(self) == _said(other)  # pyright: ignore[reportArgumentType]

    def __hash__(self) -> int:
        return hash(_said(self))

    def __repr__(self) -> str:
        named = zip(self.__struct_fields__, _said(self), strict=False)
        return f"{type(self).__name__}({', '.join(f'{name}={value!r}' for name, value in named)})"


def _said(node: Located) -> tuple[object, ...]:
    return astuple(node)[: -node.IGNORED]


class Position(SerializableStruct, Struct, frozen=True):
    """A source position for display: a zero-based offset with a one-based line and column."""

    offset: int
    line: int
    column: int


def position_of(text: str, offset: int) -> Position:
    r"""Return the line and column of ``offset`` in ``text``.

    >>> position_of("MATCH (n)\nRETURN m", 17)
    Position(offset=17, line=2, column=8)
    """
    line_start = text.rfind("\n", 0, offset) + 1
    return Position(offset, text.count("\n", 0, offset) + 1, offset - line_start + 1)


def render_caret(text: str, span: Span, width: int = 100) -> str:
    """Render the line in which ``span`` starts, with carets under the span.

    Long lines are trimmed around the span. Unprintable and control characters become replacement characters.

    >>> print(render_caret("RETURN frend.age", Span(7, 12)))
      RETURN frend.age
             ^^^^^
    """
    start = text.rfind("\n", 0, span.start) + 1
    end = text.find("\n", span.start)
    end = len(text) if end < 0 else end
    before, after = "", ""
    if end - start > width:
        cut = max(start, span.start - width // 2)
        before = "..." if cut > start else ""
        start = cut
        after = "..." if start + width < end else ""
        end = min(end, start + width)
    indent = len(before) + _columns(text[start : span.start])
    carets = max(1, _columns(text[span.start : min(span.end, end)]))
    shown = "".join(_visible(c) for c in text[start:end])
    return f"  {before}{shown}{after}\n  {' ' * indent}{'^' * carets}"


def _visible(character: str) -> str:
    if character.isprintable():
        return character
    return " " if character in "\t\r\x0b\x0c" or character.isspace() else "\ufffd"


def _columns(text: str) -> int:
    """Return the terminal width of ``text``: wide characters count as two columns, combining ones as zero."""
    if text.isascii():
        return len(text)
    return sum(0 if unicodedata.combining(c) else 2 if unicodedata.east_asian_width(c) in "WF" else 1 for c in text)


def truncated(text: str, length: int) -> str:
    """Cut a text to ``length`` characters, marking the cut."""
    return text if len(text) <= length else f"{text[: length - 3]}..."


def shortened(text: str, length: int = 40) -> str:
    """Return ``text`` as a single printable line of at most ``length`` characters, for use in messages.

    >>> shortened("x" * 100, 10)
    'xxxxxxx...'
    """
    return "".join(map(_visible, truncated(text, length)))
