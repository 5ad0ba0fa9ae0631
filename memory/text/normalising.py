"""Normalise texts for duplicate detection.

The rules are conservative, because duplicates are stored only once. Numbers, units, currencies, signs, negations, word
order, question marks and emoji are significant. Case, spacing, quotes, dashes, commas, full stops, character widths and
Unicode normal forms are not. NFKC is avoided because it turns 10² into 102, and ``casefold`` because it equates Maßen
with Massen.

Stores hold hashes of ``fold``, so its results must not change. Further rules go into the two comparisons: ``is_same``
recognises a text that was removed, and the stricter ``is_repetition`` decides whether a new one need not be stored.
"""

# ruff: noqa: RUF001, RUF002 - characters that look like others are what this is about

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable, Iterator
from typing import Final

from memoradb.core.text.lazy_patterns import lazy_pattern

FOLDED_MAX: Final = 20_000
"""Maximum characters to normalise. Longer texts are documents, and are compared exactly."""


def _table() -> dict[int, str | None]:
    """Build the translation table from typographic variants to canonical characters."""
    ways = {
        "'": "‘’‛′`´＇｀",
        '"': "“”„«»″‹›",
        "-": "‐‑‒–—−",
        ".": "。।॥۔።｡",
        ",": "、،؛､",
        "?": "؟\u037e",
        " ": "\xa0\u202f\u2009\u3000",
        "...": "…",
        "": "¿¡•「」『』【】〈〉《》〔〕｢｣",
        # Invisible characters: soft hyphens, zero-width and directional marks, variation selectors.
        None: "\xad\u200b\u200c\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2060\u2066\u2067\u2068\u2069"
        "\ufe0e\ufe0f\ufeff",
    }
    wide: dict[int, str | None] = {code: chr(code - 0xFEE0) for code in range(0xFF01, 0xFF5F)}
    return wide | {ord(character): same for same, characters in ways.items() for character in characters}


_ALIKE: Final = _table()

_CASED_UNITS: Final = frozenset("mw mb gb kb tb pb mbps gbps kbps mv mg mj ma mm ml mpa mhz mbit gbit kbit pg".split())
"""Units that are case-sensitive after a number: 5 mW is not 5 MW."""

_TOKEN: Final = lazy_pattern(
    r" ?("  # skipping a space is faster than trying every alternative on it
    r"[A-Za-z]+(?= )"  # plain words, first because they are the most frequent
    r"|(?:https?://|www\.)[^\s\"'<>]*[\w/]"
    r"|[A-Za-z]-(?<!\w\w-)(?![\w-])"  # grades and blood groups: A- is not A
    r"|[^\W\d]\w*(?:['.&-]\w+)*(?:\+\+|\+|\#)?"  # words: don't, e.g, re-sign, C++, C#
    r"|[+-]?(?<!\w)\d[\d.,:/]*\d|[+-]?(?<!\w)\d|\d+(?:[.,:/]\d+)*"  # numbers with their sign, times, dates, versions
    r"|-(?<=\d -)(?= \d)"
    r"|[:;=](?<!\S.)['-]?[()DPp3|]+(?!\w)"  # :) is not :(
    r"|[%$€£¥°²³½¼¾<>=*/+^~&@#?]"
    r"|[^\w\s.,;:!\"'()\[\]{}-]"  # emoji, and the signs of all other scripts
    r")"
)

_PLAIN: Final = lazy_pattern(r"[A-Za-z ]*(?:[.,] [A-Za-z ]*)*\.?")
"""Unaccented words, commas and full stops, which need no tokenizer."""

_FOOT_OR_INCH: Final = lazy_pattern(r"(?<=\d)['\"](?!\w)")


_DROPPED_SIGN: Final = lazy_pattern(
    r"(?<=\d) *[mм](?=[A-ZА-ЯΩ])"  # milli, not mega
    r"|!(?==)|(?<!\S)(?:\.(?=\d)|-(?=[$€£¥.]\d))"  # != is not =, .5 is not 5, -$5 is not $5
)
_GREEK: Final = lazy_pattern("[Α-ω]{2}")
_QUOTE_IN_CJK: Final = lazy_pattern('"(?:(?<=[ぁ-鿿]")|(?=[ぁ-鿿]))')
"""Such a mark divides no words, just as corner brackets do not."""
_TURKISH: Final = str.maketrans("Iİ", "ıi")


_WORD: Final = lazy_pattern(r"`[^`\n]+`|[^\s,;\"'`()\[\]{}\u3040-\u9fff]+")
"""A span of code, or a run of characters up to a space, a quote, a bracket or a script without spaces."""
_LITERAL: Final = lazy_pattern(
    r"^(?:`|--?[A-Za-z]|--$|\.\.?$|\.[A-Za-z]|[a-z]{2,}[A-Z])"  # `code`, -D, --, .., .env, getUser
    r"|[/\\_]|::|\w=|[$%][A-Za-z]|\w\w\.[A-Za-z]"  # ../build, API_URL, std::Vec, mode=A, $PATH, README.md
)
_INNER_CAPITAL: Final = lazy_pattern(r"\b\w*[a-z][A-Z]\w*")
_NO: Final = lazy_pattern(r"(?i)\b(?:no|non|não|nie|нет)\b((?:\s*[,.;:!]|\s+-)[\s,.;:!-]*(?=[^\W\d]))?")
"""A word that denies what follows it, unless a mark sets it apart as an answer. The group has that mark."""


def is_repetition(one: str, other: str) -> bool:
    """Return whether two texts are the same, and also agree in what is compared exactly.

    >>> is_repetition("Run git branch -D old", "run git branch -D old."), is_repetition("cd ../build", "cd ./build")
    (True, False)
    """
    return one == other or (is_same(one, other) and agree_in_literals(one, other))


def agree_in_literals(one: str, other: str) -> bool:
    """Return whether two texts have the same flags, paths and identifiers, and the same commas after "no"."""
    one, other = ("`".join(map(_canonical, text.split("`"))) for text in (one, other))
    if _literals(one, other) != _literals(other, one):
        return False
    if [bool(mark) for mark in _NO.findall(one)] != [bool(mark) for mark in _NO.findall(other)]:
        return False
    # UserId is not UserID. But a name such as GitHub is often typed without its inner capital.
    ours, theirs = ({word.lower(): word for word in _INNER_CAPITAL.findall(text)} for text in (one, other))
    return all(theirs.get(lowered, word) == word for lowered, word in ours.items())


def _literals(text: str, other: str) -> list[str]:
    """Return the flags, paths and identifiers of a text. Backticks are mere quotes if the ``other`` text has none."""
    found: list[str] = []
    for word in _WORD.findall(text if "`" in other else text.replace("`", " ")):
        is_path = word in (".", "..") or word.endswith(("/.", "/.."))
        bare = word if is_path else word.rstrip(".:!?")
        if _LITERAL.search(bare):
            found.append(bare)
    return found


def is_same(one: str, other: str) -> bool:
    """Return whether two texts have the same wording. Unlike equal normal forms, this is not transitive.

    >>> is_same("Maßen", "MASSEN"), is_same("Massen", "MASSEN"), is_same("Maßen", "Massen")
    (True, True, False)
    """
    if one == other or max(len(one), len(other)) > FOLDED_MAX:
        return one == other
    one, other = _with_signs(one), _with_signs(other)
    capitals = {word.lower() for word in re.findall(r"\w+", f"{one} {other}") if "SS" in word}

    def respelled(word: re.Match[str]) -> str:
        return plain if (plain := word[0].replace("ß", "ss")) in capitals else word[0]

    ours, theirs = (re.sub(r"\w+", respelled, fold(text)) if capitals else fold(text) for text in (one, other))
    return ours == theirs or fold(one.translate(_TURKISH)) == fold(other.translate(_TURKISH))


def _with_signs(text: str) -> str:
    """Replace the significant marks that ``fold`` drops with ones that it keeps."""
    text = _DROPPED_SIGN.sub("¬", _canonical(text))
    return text.replace(";", "?") if _GREEK.search(text) else text


def _canonical(text: str) -> str:
    return _QUOTE_IN_CJK.sub("", unicodedata.normalize("NFC", text.translate(_ALIKE)))


def key_forms(text: str) -> list[str]:
    """Return a form that a text shares with its duplicates, then its normal form if that differs, for older keys."""
    folded = fold(text)
    if folded.isascii() or len(text) > FOLDED_MAX:
        return [folded]
    coarse = fold(re.sub("[İı]", "i", _canonical(text))) if re.search("[ı\u0307ぁ-鿿]", folded) else folded
    coarse = coarse.replace(" ?", "") if _GREEK.search(coarse) else coarse
    return list(dict.fromkeys((coarse.replace("ß", "ss"), folded)))


def fold(text: str) -> str:
    """Return the normal form of a text. Most duplicates have equal normal forms.

    >>> fold("I’m  in MALMÖ."), fold("Bo owes 5 mW?")
    ("i'm in malmö", 'bo owes 5 mW ?')
    """
    if len(text) > FOLDED_MAX:
        return text
    if _PLAIN.fullmatch(text):
        return " ".join(text.lower().replace(",", "").replace(".", "").split())
    return " ".join(_tokens(text))


def _tokens(text: str) -> Iterator[str]:
    """Yield the tokens in order, without insignificant case and punctuation."""
    text = unicodedata.normalize("NFC", text.translate(_ALIKE))
    if text.count("'") % 2 or text.count('"') % 2:  # paired marks are quotes, not feet or inches
        text = _FOOT_OR_INCH.sub(_spelled_out, text)
    before = ""
    for token in _TOKEN.findall(text):
        if token == "?" == before:
            continue
        before = token if token.islower() or _is_cased(token, before) else token.lower()
        yield before


def _spelled_out(mark: re.Match[str]) -> str:
    return " ft" if mark[0] == "'" else " in"


def _is_cased(token: str, before: str) -> bool:
    """Return whether a token is case-sensitive: a URL, a unit, or a code such as xK9."""
    if token.isalpha():
        return before[-1:].isdigit() and token.lower() in _CASED_UNITS
    if "://" in token:
        return True
    return token[1:] != token[1:].lower() and token != token.upper() and any(map(str.isdigit, token))


def pattern_with_any(parts: Iterable[str]) -> str:
    """Return a pattern for ``=~`` that matches the texts which contain one of some strings."""
    return f"(?s).*(?:{'|'.join(map(re.escape, sorted(parts)))}).*"
