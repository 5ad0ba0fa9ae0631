"""String operations that give the results of Python's own, but work in pieces and count what they allocate."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable, Iterator
from functools import partial
from itertools import chain
from sys import getsizeof
from typing import Final, Literal

from ..concurrency import pieces
from ..concurrency.pieces import paced, slices, spend, text_pieces
from .allocation import SHORT_LIST, SHORT_TEXT, counted, joined_list, joined_text, new_list

_STRING_BYTES: Final = 56
_SEGMENT: Final = 1_024
"""Characters normalised per call. ``unicodedata`` orders a run of combining marks in quadratic time."""


def concatenated(a: str, b: str) -> str:
    """Return ``a + b``."""
    length = len(a) + len(b)
    if length <= SHORT_TEXT or not a or not b:
        return a + b
    if length <= pieces.CHARACTERS:
        spend(length >> 6)
        return counted(made := a + b, getsizeof(made))
    return joined_text(chain(text_pieces(a), text_pieces(b)), length, a, b)


def substring(text: str, start: int, stop: int) -> str:
    """Return ``text[start:stop]`` for bounds that are not negative."""
    if stop - start <= SHORT_TEXT or (length := min(stop, len(text)) - start) <= SHORT_TEXT or length == len(text):
        return text[start:stop]
    return joined_text(text_pieces(text, start, stop), length, text)


def _backwards(text: str) -> Iterator[str]:
    for places in slices(range(len(text))[::-1], pieces.CHARACTERS):
        yield text[places[-1] : places[0] + 1][::-1]


def reverse(text: str) -> str:
    """Return ``text[::-1]``."""
    return text[::-1] if len(text) <= SHORT_TEXT else joined_text(_backwards(text), len(text), text)


def recased(convert: Callable[[str], str], text: str) -> str:
    """Apply ``str.upper`` or ``str.lower``."""
    if len(text) <= SHORT_TEXT:
        return convert(text)

    def converted(places: range) -> str:
        # The lower case of a sigma depends on the letters around it.
        before, after = text[max(0, places.start - 64) : places.start], text[places.stop : places.stop + 64]
        whole = convert(before + text[places.start : places.stop] + after)
        spend(len(whole) >> 4)
        return whole[len(convert(before)) : len(whole) - len(convert(after))]

    step = pieces.CHARACTERS
    return joined_text((converted(range(at, at + step)) for at in range(0, len(text), step)), len(text), text)


def trimmed(text: str, characters: str | None, left: bool, right: bool) -> str:
    """Strip ``characters``, or whitespace, from the chosen ends."""
    unwanted = None if characters is None else set(paced(characters))

    def run(parts: Iterator[str]) -> int:
        length = 0
        for piece in chain.from_iterable(slices(part) for part in parts):
            rest = str(piece).lstrip(None if unwanted is None else "".join(sorted(unwanted.intersection(piece))))
            length += len(piece) - len(rest)
            if rest:
                break
        return length

    return substring(text, run(text_pieces(text)) if left else 0, len(text) - (run(_backwards(text)) if right else 0))


def contains(text: str, part: str) -> bool:
    """Return ``part in text``."""
    step = max(pieces.CHARACTERS, len(part))
    return any(text.find(part, at[0], at[-1] + len(part)) >= 0 for at in slices(range(len(text) + 1), step))


def _windows(text: str, mark: str, size: int) -> Iterator[str]:
    """Yield ``text`` in pieces of about ``size`` characters, without cutting an occurrence of ``mark``."""
    start, step = 0, size + 2 * len(mark)
    while start < len(text):
        window = text[start : start + step]
        spend(len(window) >> 2)
        if len(mark) > 1 and start + step < len(text):
            window = window[: step - min(len(mark) - 1, len(window.split(mark)[-1]))]
        start += len(window)
        yield window


def count(text: str, mark: str) -> int:
    """Return ``text.count(mark)`` for a mark that is not empty."""
    if len(text) <= pieces.CHARACTERS:
        return text.count(mark)
    return sum(window.count(mark) for window in _windows(text, mark, pieces.CHARACTERS))


def replaced(text: str, old: str, new: str, count: int) -> str:
    """Return ``text.replace(old, new, count)``, for a text in which ``old`` occurs at least that often."""

    def parts() -> Iterator[str]:
        left = count
        for window in _windows(text, old, pieces.CHARACTERS):
            if len(new) <= SHORT_LIST:
                yield window.replace(old, new, left)
            else:
                first, *rest = window.split(old, left)
                yield first
                for part in rest:
                    yield from text_pieces(new)
                    yield part
            left = max(0, left - window.count(old))

    return joined_text(parts(), len(text) + count * (len(new) - len(old)), text, new)


def split(text: str, mark: str) -> list[str]:
    """Return ``text.split(mark)``, or the characters if ``mark`` is empty."""
    if not mark:
        return joined_list((text,), "split()", 0 if text.isascii() else _STRING_BYTES)
    if len(text) <= SHORT_TEXT:
        parts = text.split(mark)
        return parts if len(parts) <= SHORT_LIST else counted(parts, _STRING_BYTES * len(parts))
    made = counted(new_list(count(text, mark) + 1, "split()", _STRING_BYTES), getsizeof(text))
    unfinished = ""
    for window in _windows(text, mark, pieces.CHARACTERS):
        first, *rest = window.split(mark)
        unfinished += first
        if rest:
            made.append(unfinished)
            unfinished = rest.pop()
            made += rest
    made.append(unfinished)
    return made


def normalized(form: Literal["NFC", "NFD", "NFKC", "NFKD"], text: str) -> str:
    """Return ``unicodedata.normalize(form, text)``. A run of over 1,024 combining marks is ordered in parts."""
    if len(text) <= SHORT_TEXT or text.isascii():
        return unicodedata.normalize(form, text)
    normalize = partial(unicodedata.normalize, form)

    def parts() -> Iterator[str]:
        rest = ""
        for piece in slices(text, _SEGMENT):
            done = normalize(rest + str(piece))
            # Later characters can change the result only from its last base character on.
            places = range(len(done))[: -_SEGMENT - 2 : -1]
            cut = next((at for at in places if not unicodedata.combining(done[at])), len(done))
            rest = done[cut:]
            yield done[:cut]
        yield rest

    return joined_text(parts(), len(text), text)


_LAST_BREAK: Final = re.compile(r"(?s).*[\s,.;]")


def at_word_breaks(text: str, size: int = pieces.ITEMS) -> Iterator[str]:
    """Yield ``text`` in pieces that end between words. Only a word of over ``size`` characters is cut."""
    start = 0
    while start < len(text):
        stop = start + size
        if stop < len(text) and (found := _LAST_BREAK.match(text, start, stop)):
            stop = found.end()
        spend(min(stop, len(text)) - start)
        yield text[start:stop]
        start = stop
