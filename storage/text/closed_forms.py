"""Find the words that are also written without their signs: *Wi-Fi*, *U.S.A.*, *AT&T*, *O'Brien* and *1,000*.

The tokenizer splits such a word into parts. Its *closed form* is these parts written together, such as *WiFi*.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator
from itertools import filterfalse
from string import ascii_letters, digits
from typing import Final

from memoradb.core.text.lazy_patterns import lazy_pattern

from .stop_words import STOP_LISTS
from .tokens import blanks_except, normalized, split_at
from .unspaced import UNSPACED

LETTERS_MAX: Final = 16
"""Longer words are file names, identifiers and phrases, which nobody writes closed. They would only grow the index."""
ENDING_MAX: Final = 3
"""The most letters after a dot, as in *ASP.NET*. Without it, attributes would grow an index of source code by 8 %."""

_WRAPPED: Final = "\0"
"""Stands for a hyphen and the line break after it. Such a word is joined whatever its length is."""
_SIGNS: Final = f"-.&',{_WRAPPED}"
_BLANKS: Final = blanks_except(ascii_letters + digits + _SIGNS + "@:/")
_LINE_END: Final = lazy_pattern(r"[-\u00ad\u2010](?<=[^\W\d_].)[ \t]*\r?\n[ \t]*(?=[^\W\d_])")
_ADDRESS: Final = lazy_pattern(r"\w@\w|://")
_OTHER_SIGN: Final = lazy_pattern(r"[^\w\0-\x7f]")
_RUN: Final = lazy_pattern(rf"(?<![^\W_])[^\W_]++(?:[{_SIGNS}][^\W_]++)+")
_SIGN: Final = lazy_pattern(f"([{_SIGNS}])")
_THOUSANDS: Final = lazy_pattern(r"(?<![\d.,'])\d{1,3}(?:[,']\d{2,3})*[,']\d{3}(?!\d|[,']\d)")

_CLITICS: Final = frozenset(("s", "t", "d", "m", "ll", "re", "ve"))
"""The endings of English contractions. *We'll* is not *well*."""
_MAY_JOIN: Final = lazy_pattern(rf"[-&.,'](?:(?<=-)|(?!(?<=')(?:{'|'.join(sorted(_CLITICS))})\b)\w)")
"""Most short texts have no such sign, and are not cut."""
_ELIDED: Final = frozenset(re.findall(r"\b(?:\w*[^\Waeiou]|qu)\b", f"{STOP_LISTS['french']} {STOP_LISTS['italian']}"))
"""Has the words that have lost their vowel before another word, as in *l'école*."""
_STOP_WORDS: Final = frozenset(STOP_LISTS["conversation"].split())


def chunks_with_signs(text: str) -> Iterator[str]:
    """Cut a short text quickly, and return the chunks that may have a joined word."""
    if text.isascii() and not _MAY_JOIN.search(text):
        return iter(())
    text = text.replace(_WRAPPED, " ")
    if "\n" in text:
        text = _LINE_END.sub(_WRAPPED, text)
    return filterfalse(str.isalnum, split_at(_BLANKS, text.replace(". ", " ").replace(", ", " ")))


def joined_parts(chunk: str) -> list[list[str]]:
    """Return the parts of each word in a chunk that has a closed form.

    >>> joined_parts("Wi-Fi's"), joined_parts("1,000"), joined_parts("1.5"), joined_parts("we'll")
    ([['Wi', 'Fi']], [['1', '000']], [], [])
    >>> joined_parts("AT&T-owned")
    [['AT', 'T', 'owned'], ['AT', 'T']]
    """
    if not chunk.isascii():
        chunk = UNSPACED.sub(" ", _OTHER_SIGN.sub(_as_ascii_hyphen, normalized(chunk)))
    if _ADDRESS.search(chunk):
        return []
    found: list[list[str]] = []
    for run in _RUN.findall(chunk):
        for segments in _words(run):
            found += _spellings(segments, may_be_long=_WRAPPED in run)
    return found


def _as_ascii_hyphen(found: re.Match[str]) -> str:
    """Replace any hyphen. Unicode has them in one category with the dashes, which separate words."""
    sign = found[0]
    is_hyphen = unicodedata.category(sign) == "Pd" and not re.search("DASH|BAR", unicodedata.name(sign))
    return "-" if is_hyphen else sign


def _words(run: str) -> Iterator[list[list[str]]]:
    """Cut a run of parts and signs into words. A word is a list of the segments between its hyphens."""
    first, *rest = _SIGN.split(run)
    in_numbers = {place for number in _THOUSANDS.finditer(run) for place in range(*number.span())}
    segments, place = [[first]], len(first)
    for sign, part in zip(rest[::2], rest[1::2], strict=True):
        if not (place in in_numbers or _joins(segments[-1][-1], sign, part)):
            yield segments
            segments = [[part]]
        elif sign == "-":
            segments.append([part])
        else:
            segments[-1].append(part)
        place += 1 + len(part)
    yield segments


def _joins(before: str, sign: str, after: str) -> bool:
    """Return whether a sign, other than a separator of thousands, is within a word."""
    if sign == "," or (before[-1].isdigit() and after[0].isdigit()):  # 1.5 is not 15
        return False
    if sign == ".":
        return len(after) <= ENDING_MAX and not before.isdigit()  # nor is 3.x the same as 3x
    if sign == "'":
        is_elision = before.lower() in _ELIDED and after[0].islower()
        return not is_elision and after.lower() not in _CLITICS
    return True


def _spellings(segments: list[list[str]], may_be_long: bool) -> list[list[str]]:
    """Return the parts of a word, and of the joined words within it, such as *Node.js* in *Node.js-based*."""
    spellings = [[part for segment in segments for part in segment]]
    if len(segments) > 1:
        spellings += segments
    if len(segments) > 2 and segments[1][0].lower() not in _STOP_WORDS:  # Wi-Fi-enabled, but not up-to-date
        spellings.append(segments[0] + segments[1])
    return [parts for parts in spellings if len(parts) > 1 and (may_be_long or sum(map(len, parts)) <= LETTERS_MAX)]
