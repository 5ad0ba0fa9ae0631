"""A list of words that only grows, stored in graph notes of bounded size.

The log has the whole value of each note that a commit writes. So the words are kept in the notes ``name``, ``name.1``,
``name.2`` and so on, and adding some rewrites only the last. Releases up to 0.7.0 read and write only the first.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import count
from typing import Final

from memoradb.core.values import Value

PIECE_CHARACTERS: Final = 4_096
"""The length from which a note takes no more words: one page of the log."""


def words_in(notes: Mapping[str, Value], name: str) -> list[str]:
    """Return the words of a list in the order in which they were added."""
    return " ".join(str(notes[piece]) for piece in _pieces(notes, name)).split()


def appended(notes: Mapping[str, Value], name: str, words: Iterable[str]) -> dict[str, str]:
    """Return the notes to write in order to add some words to a list.

    >>> appended({"a": "x" * 4_094}, "a", ["y", "z"]) == {"a": "x" * 4_094 + " y", "a.1": "z"}
    True
    """
    number = max(0, sum(1 for _ in _pieces(notes, name)) - 1)
    text, written = str(notes.get(_piece(name, number)) or ""), dict[str, str]()
    for word in words:
        if len(text) >= PIECE_CHARACTERS:
            number, text = number + 1, ""
        text = written[_piece(name, number)] = f"{text} {word}" if text else word
    return written


def list_of(note: str) -> str:
    """Return the name of the list to which a note belongs. A list's own name must not end in a short number."""
    name, _, number = note.rpartition(".")
    return name if number.isdecimal() and len(number) < 10 else note


def _piece(name: str, number: int) -> str:
    return f"{name}.{number}" if number else name


def _pieces(notes: Mapping[str, Value], name: str) -> Iterator[str]:
    for number in count():
        if notes.get(piece := _piece(name, number)) is None:
            return
        yield piece
