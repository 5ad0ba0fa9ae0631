"""Split text into tokens, and normalise their spelling.

Full-width forms, ligatures, soft hyphens, and Arabic and Hebrew vowel signs make no difference. An emoji is a token,
whatever its skin tone.
"""

from __future__ import annotations

import itertools
import re
import unicodedata
from collections.abc import Iterator
from functools import cache, cached_property
from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.text.lazy_patterns import lazy_pattern

PIECE: Final = 2_048
"""Characters analysed between checks for cancellation. A longer word is cut."""

_PIECE: Final = lazy_pattern(rf"(?s).{{1,{PIECE}}}(?:\Z|(?<=[\s。]))|.{{1,{PIECE}}}(?<=\W)|.{{1,{PIECE}}}")
_EMOJI: Final = (
    "[\U0001f1e6-\U0001f1ff]{2}"  # a flag
    "|[\u231a\u231b\u23e9-\u23fa\u2600-\u27bf\u2b05-\u2b55\U0001f000-\U0001faff]"
)
_IGNORED: Final = lazy_pattern(
    "[\u00ad\u200d\u2060\ufe00-\ufe0f\U000e0100-\U000e01ef"  # soft hyphen, joiners, variation selectors
    "\u0591-\u05bd\u05c1\u05c2\u0640\u064b-\u0652"  # optional signs of Hebrew and Arabic
    "\U0001f3fb-\U0001f3ff]"  # skin tones
)
_ACCENTS: Final = lazy_pattern("(?<=[a-z\u03b1-\u03c9\u0435])[\u0300-\u036f]+")
_PLAIN_LETTERS: Final = str.maketrans({"æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d", "\u0131": "i"})
ASCII_PARTS: Final = lazy_pattern(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+")
_RUNS: Final = lazy_pattern(r"[^\d_']+(?:'[^\d_']+)*|\d+")


def pieces(text: str) -> Iterator[str]:
    """Yield a text in pieces that end between words, checking for cancellation."""
    for found in _PIECE.finditer(text):
        check_cancelled()
        yield found[0]


def normalized(text: str) -> str:
    """Return the NFKC form of a text, with straight apostrophes and without characters that search ignores."""
    return unicodedata.normalize("NFKC", _IGNORED.sub("", text)).replace("\u2019", "'")


def blanks_except(kept: str) -> bytes:
    """Return a table for ``split_at`` that separates words at all other ASCII characters."""
    return bytes(code if code > 127 or chr(code) in kept else ord(" ") for code in range(256))


def split_at(blanks: bytes, text: str) -> list[str]:
    """Split a text at white space and at the separators of a table, several times faster than ``re`` does."""
    return text.encode("utf-8", "replace").translate(blanks).decode().split()


@cache
def _marks() -> str:
    return "".join(sign for sign in map(chr, range(0x300, 0x1E00)) if unicodedata.category(sign)[0] == "M")


class Tokenizer:
    """Finds emoji and words: runs of ``letter`` with single ``joiners`` between them, or matches of ``special``."""

    def __init__(self, letter: str, joiners: str = "", special: str = "") -> None:
        self._letter, self._joiners, self._special = letter, joiners, special

    @cached_property
    def _blanks(self) -> bytes:
        return blanks_except("".join(re.findall(self._letter, "".join(map(chr, range(128))))) + self._joiners)

    @cached_property
    def _stray_joiners(self) -> re.Pattern[str]:
        return re.compile(f"[{self._joiners}](?:(?!{self._letter})|(?<!{self._letter}.))")

    @cached_property
    def _unicode(self) -> re.Pattern[str]:
        # ``re`` does not treat combining marks as letters, and would split the words of Indic scripts at them.
        run = f"{self._letter}+(?:[{_marks()}]+{self._letter}*)*"
        word = f"{run}(?:[{self._joiners}]{run})*" if self._joiners else run
        return re.compile("|".join(filter(None, (self._special, word, _EMOJI))))

    def __call__(self, text: str) -> list[str]:
        """Return the normalised tokens of a text, preserving case."""
        if len(text) > PIECE:
            return list(itertools.chain.from_iterable(map(self, pieces(text))))
        if not text.isascii():
            return self._unicode.findall(normalized(text))
        if self._special:
            return re.findall(self._unicode.pattern, text, re.ASCII)
        return split_at(self._blanks, self._stray_joiners.sub(" ", text) if self._joiners else text)


tokens: Final = Tokenizer(r"[^\W_]")
"""Splits text into runs of letters and digits, and emoji."""


def lower(token: str) -> str:
    """Fold a token's case. The Turkish dotted capital becomes a plain i."""
    return token.lower() if token.isascii() else token.replace("İ", "i").casefold()


def fold(token: str) -> str:
    """Fold a token's case, and strip the accents from Latin and Greek letters and from ё.

    >>> fold("Café"), fold("Straße"), fold("ЁЛКОЙ")
    ('cafe', 'strasse', 'елкой')
    """
    if token.isascii():
        return token.lower()
    bare = _ACCENTS.sub("", unicodedata.normalize("NFD", token.casefold()))
    return unicodedata.normalize("NFC", bare).translate(_PLAIN_LETTERS)


def identifier_parts(token: str) -> list[str]:
    """Split a token at underscores, digits and capitals. An ordinary word has no parts.

    >>> identifier_parts("parseISODate_2"), identifier_parts("Naïve")
    (['parse', 'ISO', 'Date', '2'], [])
    """
    if token.isalpha() and token[1:] == token[1:].lower():
        return []
    if token.isascii() and "'" not in token:
        parts = ASCII_PARTS.findall(token)
    else:
        parts = [part for run in _RUNS.findall(token) for part in _at_capitals(run)]
    return parts if len(parts) > 1 else []


def _at_capitals(run: str) -> list[str]:
    cuts = [
        i for i in range(1, len(run)) if run[i].isupper() and (not run[i - 1].isupper() or run[i + 1 : i + 2].islower())
    ]
    return [run[a:b] for a, b in itertools.pairwise((0, *cuts, len(run)))]
