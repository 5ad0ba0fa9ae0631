"""Build and encode strings of many megabytes without holding the interpreter lock for long.

``+=`` copies a whole string in one call when it has to move, or needs wider characters. CPython's C interface can
instead allocate a string without touching its pages, and fill it in pieces.
"""

from __future__ import annotations

from collections.abc import Iterable
from ctypes import PYFUNCTYPE, c_ssize_t, c_uint32, c_void_p, py_object, pythonapi
from typing import Final

from .pieces import CHARACTERS, slices

HUGE: Final = 1 << 22
"""Characters or bytes from which one call takes too long."""

_new: Final = PYFUNCTYPE(py_object, c_ssize_t, c_uint32)(("PyUnicode_New", pythonapi))
_copy: Final = PYFUNCTYPE(c_ssize_t, c_void_p, c_ssize_t, py_object, c_ssize_t, c_ssize_t)(
    ("PyUnicode_CopyCharacters", pythonapi)
)


class _Buffer:
    """A partly filled string. CPython refuses to write to it unless ``text`` is the only reference."""

    def __init__(self, room: int, widest: int) -> None:
        self.text: str = _new(room, widest)
        self.widest = widest
        self.used = 0

    def add(self, source: str, count: int) -> None:
        for part in slices(range(count), CHARACTERS):
            self.used += _copy(id(self.text), self.used, source, part.start, len(part))

    def moved(self, room: int, widest: int) -> _Buffer:
        other = _Buffer(room, widest)
        other.add(self.text, self.used)
        return other


def _widest(text: str) -> int:
    """Return the highest code point of the narrowest layout for ``text``. Equal strings must have the same layout."""
    if text.isascii():
        return 0x7F
    if len(text.encode("latin-1", "ignore")) == len(text):
        return 0xFF
    return 0xFFFF if len(text.encode("utf-16-le", "surrogatepass")) == 2 * len(text) else 0x10FFFF


def assembled(pieces: Iterable[str], length: int) -> str:
    """Concatenate pieces that have about ``length`` characters in all."""
    buffer = _Buffer(length, 0x7F)
    for piece in pieces:
        needed, widest = buffer.used + len(piece), max(buffer.widest, _widest(piece))
        if needed > length or widest > buffer.widest:
            length = length if needed <= length else 2 * needed
            buffer = buffer.moved(length, widest)
        buffer.add(piece, len(piece))
    return (buffer if buffer.used == length else buffer.moved(buffer.used, buffer.widest)).text


def utf8(text: str) -> bytes:
    """Encode like ``text.encode("utf-8", "surrogatepass")``. Joining bytes releases the interpreter lock."""
    starts = range(0, len(text), CHARACTERS)
    return b"".join([text[start : start + CHARACTERS].encode("utf-8", "surrogatepass") for start in starts])
