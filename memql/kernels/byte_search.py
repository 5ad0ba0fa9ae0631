"""String conditions on UTF-8 bytes. No character's encoding occurs within another's, so a match of bytes is exact.

The strings must ascend in their text, as ``Dictionary.pieces`` yields them. A *screen* decides most of them, and leaves
the others to the same condition on decoded strings.

A dictionary is sorted once statements have spent about as much on doing without its order. So a first top-k does not
wait for a sort, one of its repetitions does, and later ones compare integers.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.columnar.encoded_strings import Bytes, EncodedStrings, windows

Convert: TypeAlias = Callable[[str], str]
"""``str.lower`` or ``str.upper``."""

Search: TypeAlias = Callable[[EncodedStrings, bytes], BoolArray]

Screen: TypeAlias = Callable[[EncodedStrings, Convert | None], tuple[BoolArray, BoolArray]]
"""Tests strings after an optional change of case. Returns the results, and a mask of those that are undecided."""

PART_MAX: Final = 256
"""The longest text, in characters, that is searched for in bytes. The worst case takes one pass for each byte."""

CANDIDATE_BYTES: Final = 256
"""Number of bytes that one pass compares in the time that verifying one possible match takes."""

MATCHING_COST: Final = 8
"""Number of strings that are searched in the time that a regular expression takes for one."""

_SAMPLE_BYTES: Final = 1_024
_ASCII: Final = re.compile(r"[\0-\x7f]*")

BECOME_ASCII: Final[dict[Convert, str]] = {
    str.lower: "\u0130\u212a",
    str.upper: "\xdf\u0131\u0149\u017f\u01f0\u1e96\u1e97\u1e98\u1e99\u1e9a\ufb00\ufb01\ufb02\ufb03\ufb04\ufb05\ufb06",
}
"""All other characters that a change of case turns into ASCII letters, such as the Kelvin sign and the sharp s."""

_TRIMMED_MAX: Final = 8
"""The white space, in bytes at each end of a string, that is skipped. Strings with more are left undecided."""

_IS_SPACE: Final = np.array([byte < 0x80 and chr(byte).isspace() for byte in range(256)])
_OTHER_SPACES: Final = [space.encode() for space in map(chr, range(0x80, 0x3001)) if space.isspace()]
_MAY_START_SPACE: Final = _IS_SPACE | np.bincount([space[0] for space in _OTHER_SPACES], minlength=256).astype(bool)
_MAY_END_SPACE: Final = _IS_SPACE | np.bincount([space[-1] for space in _OTHER_SPACES], minlength=256).astype(bool)


def stripped(strings: EncodedStrings) -> tuple[EncodedStrings, BoolArray]:
    """Skip ASCII white space at both ends. Also mark the strings that ``str.strip`` might shorten further."""
    text, starts, stops = strings.text, strings.starts, strings.stops
    inexact = np.zeros(len(strings), np.bool_)
    for _ in range(_TRIMMED_MAX + 1 if len(text) else 0):
        firsts, lasts = text.take(starts, mode="clip"), text.take(stops - 1, mode="clip")
        inexact = (_MAY_START_SPACE.take(firsts) | _MAY_END_SPACE.take(lasts)) & (starts < stops)
        if not (inexact & (_IS_SPACE.take(firsts) | _IS_SPACE.take(lasts))).any():
            break
        starts = starts + (_IS_SPACE.take(firsts) & (starts < stops))
        stops = stops - (_IS_SPACE.take(lasts) & (starts < stops))
    return EncodedStrings(text, starts, stops), inexact


def _compacted(strings: EncodedStrings) -> EncodedStrings:
    """Drop most bytes that belong to none of the strings, before a pass over the text."""
    start, stop = strings.starts[0], strings.stops[-1]
    if 8 * strings.lengths().sum() < stop - start:
        return EncodedStrings.at(*strings.packed())
    if not start:
        return EncodedStrings(strings.text[:stop], strings.starts, strings.stops)
    return EncodedStrings(strings.text[start:stop], strings.starts - start, strings.stops - start)


def _verified(text: Bytes, places: IntArray, part: bytes) -> BoolArray:
    """Return whether ``part`` occurs at each place."""
    found = windows(text, len(part))[places]
    if found.tobytes() == part * len(places):  # many times faster than NumPy's comparison
        return np.ones(len(places), np.bool_)
    return found == np.frombuffer(part, found.dtype)


def _occurs_at(text: Bytes, places: IntArray, fits: BoolArray, part: bytes) -> BoolArray:
    """Clear those of ``fits`` at whose places ``part`` does not occur."""
    if part and len(text):
        for offset in (len(part) - 1, 0):
            fits &= text.take(places + offset, mode="clip") == part[offset]
        if len(part) > 2 and len(rows := np.flatnonzero(fits)):
            fits[rows] = _verified(text, places.take(rows), part)
    return fits


def starts_with(strings: EncodedStrings, part: bytes) -> BoolArray:
    """Return whether each string starts with ``part``."""
    return _occurs_at(strings.text, strings.starts, strings.lengths() >= len(part), part)


def ends_with(strings: EncodedStrings, part: bytes) -> BoolArray:
    """Return whether each string ends with ``part``."""
    return _occurs_at(strings.text, strings.stops - len(part), strings.lengths() >= len(part), part)


def equals(strings: EncodedStrings, other: bytes) -> BoolArray:
    """Return whether each string equals ``other``."""
    return _occurs_at(strings.text, strings.starts, strings.lengths() == len(other), other)


def contains(strings: EncodedStrings, part: bytes) -> BoolArray:
    """Return whether each string contains ``part``."""
    strings = _compacted(strings)
    if not 0 < len(part) <= len(strings.text):
        return np.full(len(strings), not part)
    return _holding(strings, _occurrences(strings.text, part), len(part))


def _occurrences(text: Bytes, part: bytes) -> IntArray:
    """Find all offsets of ``part``. Its rarest bytes are compared everywhere, while that rules out enough."""
    frequencies = np.bincount(text[:_SAMPLE_BYTES], minlength=256).take(np.frombuffer(part, np.uint8))
    length = len(text) - len(part) + 1
    first, *others = frequencies.argsort(kind="stable").tolist()
    possible = text[first : first + length] == part[first]
    count = length
    for offset in others:
        before, count = count, np.count_nonzero(possible)
        if count * CANDIDATE_BYTES <= length or (count == before and count * len(part) <= length):
            places = np.flatnonzero(possible)
            return places.compress(_verified(text, places, part))
        possible &= text[offset : offset + length] == part[offset]
    return np.flatnonzero(possible)


def _holding(strings: EncodedStrings, places: IntArray, length: int) -> BoolArray:
    """Mark the strings that hold all ``length`` bytes from one of the ascending places in their compacted text."""
    if len(places) > len(strings):
        return np.append(places, len(strings.text)).take(places.searchsorted(strings.starts)) + length <= strings.stops
    found, rows = np.zeros(len(strings), np.bool_), strings.starts.searchsorted(places, "right") - 1
    found[rows.compress(places + length <= strings.stops.take(rows))] = True
    return found


def _not_ascii(strings: EncodedStrings) -> BoolArray:
    return _holding(strings, np.flatnonzero(strings.text >= 0xC0), 1)


def recased(strings: EncodedStrings, convert: Convert | None, sought: str | None) -> tuple[EncodedStrings, BoolArray]:
    """Change the case of ASCII letters. Also mark the strings in which other letters could matter.

    ``sought`` has the characters that the caller searches for, or is None if all matter.
    """
    inexact = np.zeros(len(strings), np.bool_)
    if convert is None:
        return strings, inexact
    strings = _compacted(strings)
    text = strings.text
    if text.max(initial=0) >= 0x80:
        if sought is None or not sought.isascii():
            inexact = _not_ascii(strings)
        else:
            for character in BECOME_ASCII[convert]:
                if any(letter in sought for letter in convert(character)):
                    inexact |= contains(strings, character.encode())
    changed = (text - np.uint8(ord(convert("a").swapcase())) < 26).view(np.uint8)
    changed *= np.uint8(0x20)
    changed ^= text
    return EncodedStrings(changed, strings.starts, strings.stops), inexact


def searching(search: Search, part: str) -> Screen | None:
    """Make the screen of a search for a constant, unless that is too long."""

    def screen(strings: EncodedStrings, convert: Convert | None) -> tuple[BoolArray, BoolArray]:
        if convert is not None and not part.isascii():  # no ASCII string matches, nor one without the part's ASCII
            possible = _not_ascii(strings := _compacted(strings))
            if (plain := max(_ASCII.findall(part), key=len)) and possible.any():
                strings, inexact = recased(strings, convert, plain)
                possible &= inexact | contains(strings, plain.encode())
            return np.zeros(len(strings), np.bool_), possible
        strings, inexact = recased(strings, convert, part)
        return search(strings, part.encode("utf-8", "surrogatepass")), inexact

    return screen if len(part) <= PART_MAX else None


def requiring(required: Callable[[], list[list[str]]]) -> Screen:
    """Make a screen that rejects a string unless it has one text of each list, after lowering its ASCII letters."""
    skipped = 0

    def screen(strings: EncodedStrings, convert: Convert | None) -> tuple[BoolArray, BoolArray]:
        nonlocal skipped
        found, possible = np.zeros(len(strings), np.bool_), np.ones(len(strings), np.bool_)
        if skipped or not (lists := required()):
            skipped = max(0, skipped - 1)
            return found, possible
        sought = "".join(map("".join, lists))
        strings, inexact = recased(strings, convert, sought + sought.upper())
        strings, _ = recased(strings, str.lower, "")
        for texts in lists:
            parts = (text[:PART_MAX].encode("utf-8", "surrogatepass") for text in texts)
            possible &= np.logical_or.reduce([contains(strings, part) for part in parts])
            if not possible.any():
                break
        possible |= inexact
        if np.count_nonzero(~possible) * MATCHING_COST < len(strings):  # try again once that has cost little
            skipped = MATCHING_COST
        return found, possible

    return screen
