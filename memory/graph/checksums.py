"""The marks that recognise erased text in a place where it was never stored.

Unlike an ``Identity``, they depend on the words. Each has a text's length and 16 bits of its checksum: the text cannot
be read from that, but a guess can be tested. So they are written only for the two cases that need them: a line of an
instruction file, which may move to another, and the turns that coding assistants may be in during an erasure.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final
from unicodedata import normalize
from zlib import crc32

from memoradb.core.temporal.calendar import SECOND_NS

from ..model.typed import LIST_ITEM
from ..text.whole_words import Words
from .erased import Erased, Mark, source_of

TEXT_MIN: Final = 6
"""The fewest bytes of a text that gets a checksum. That of a shorter one, such as a PIN, would give it away."""
TURN_NS_MAX: Final = 86_400 * SECOND_NS
"""The time after which a turn no longer counts as running."""
_WITHIN_WORDS: Final = source_of("running within words")
"""Repeats the marks of running turns that also match inside a word."""


def line_mark(line: str, space: str) -> Mark | None:
    """Return the mark of an item of an instruction file, without its heading. A very short one has none."""
    bullet = LIST_ITEM.match(line)
    text = _plain(line[bullet.end() if bullet else 0 :]).rstrip(b".!")
    return (source_of("lines", space), f"{len(text)}/{_checksum(text)}") if len(text) >= TEXT_MIN else None


def running_marks(
    text: str, time_ns: int, space: str | None, session: str | None, *, within_words: bool = False
) -> list[Mark]:
    """Return the marks for the turns that run at a time and have a text. A very short text stands for any.

    None stands for all spaces, or for all sessions.
    """
    sought = plain if len(plain := _plain(text)) >= TEXT_MIN else b""
    position = f"{time_ns}/{len(sought)}/{_checksum(sought)}"
    marks = [(source_of("running", space, session), position)]
    if within_words:
        marks.append((_WITHIN_WORDS, position))
    return marks


def was_running(erased: Erased, texts: Iterable[str], began_ns: int, ended_ns: int, space: str, session: str) -> bool:
    """Return whether a part of a turn's texts was erased while it ran, or waited to be captured.

    It waits for at most ``TURN_NS_MAX``, since a checksum also matches by chance, and would thin out an old history.
    A mark that stands for any text counts only until ``ended_ns``.
    """
    sought: set[tuple[int, int, bool]] = set()
    for scope in ((None, None), (space, None), (space, session)):
        for position in erased.positions(source_of("running", *scope)):
            time_ns, length, checksum = map(int, position.split("/"))
            if began_ns <= time_ns <= ended_ns + (TURN_NS_MAX if length else 0):
                sought.add((length, checksum, not length or (_WITHIN_WORDS, position) in erased))
    return bool(sought) and any(_contains(text, *one) for text in texts for one in sought)


def _contains(text: str, length: int, checksum: int, within_words: bool) -> bool:
    plain = _plain(text)
    parts = (plain[start : start + length] for start in range(len(plain) - length + 1))
    found = (part for part in parts if _checksum(part) == checksum)
    return any(within_words or Words(part.decode(errors="replace")).are_in(text) for part in found)


def _plain(text: str) -> bytes:
    return " ".join(normalize("NFKC", text).casefold().split()).encode(errors="replace")


def _checksum(text: bytes) -> int:
    return crc32(text) & 0xFFFF
