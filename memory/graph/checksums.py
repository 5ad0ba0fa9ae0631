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

from memoradb.core.calendar import SECOND_NS

from ..model.typed import LIST_ITEM
from .erased import Erased, Mark, source_of

TEXT_MIN: Final = 6
"""The fewest bytes of a text that gets a checksum. That of a shorter one, such as a PIN, would give it away."""
TURN_NS_MAX: Final = 86_400 * SECOND_NS
"""The time after which a turn no longer counts as running."""


def line_mark(line: str, space: str) -> Mark | None:
    """Return the mark of an item of an instruction file, without its heading. A very short one has none."""
    bullet = LIST_ITEM.match(line)
    text = _plain(line[bullet.end() if bullet else 0 :]).rstrip(b".!")
    return (source_of("lines", space), f"{len(text)}/{_checksum(text)}") if len(text) >= TEXT_MIN else None


def running_mark(text: str, time_ns: int, space: str | None, session: str | None) -> Mark:
    """Return the mark for the turns that run at a time and have a text. A very short text stands for any.

    None stands for all spaces, or for all sessions.
    """
    sought = plain if len(plain := _plain(text)) >= TEXT_MIN else b""
    return source_of("running", space, session), f"{time_ns}/{len(sought)}/{_checksum(sought)}"


def was_running(erased: Erased, texts: Iterable[str], began_ns: int, ended_ns: int, space: str, session: str) -> bool:
    """Return whether a part of a turn's texts was erased while it ran, or waited to be captured.

    It waits for at most ``TURN_NS_MAX``, since a checksum also matches by chance, and would thin out an old history.
    A mark that stands for any text counts only until ``ended_ns``.
    """
    sought: set[tuple[int, int]] = set()
    for scope in ((None, None), (space, None), (space, session)):
        for position in erased.positions(source_of("running", *scope)):
            time_ns, length, checksum = map(int, position.split("/"))
            if began_ns <= time_ns <= ended_ns + (TURN_NS_MAX if length else 0):
                sought.add((length, checksum))
    return bool(sought) and any(_contains(_plain(text), *one) for text in texts for one in sought)


def _contains(text: bytes, length: int, checksum: int) -> bool:
    return any(_checksum(text[start : start + length]) == checksum for start in range(len(text) - length + 1))


def _plain(text: str) -> bytes:
    return " ".join(normalize("NFKC", text).casefold().split()).encode(errors="replace")


def _checksum(text: bytes) -> int:
    return crc32(text) & 0xFFFF
