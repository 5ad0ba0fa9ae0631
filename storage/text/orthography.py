"""Unify the usual spellings of one word, in the scripts that have several.

An ``Orthography`` maps letters one by one, so a prefix of a word stays a prefix. It is applied after stemming, because
Snowball's stemmers expect the letters as they are written. The rules for Arabic are those of Larkey, Ballesteros and
Connell 2002, and those for Hindi of Larkey, Connell and Abduljaleel 2003. Lucene follows both.
"""

# ruff: noqa: RUF001 (letters of other scripts are meant)

from __future__ import annotations

import unicodedata
from collections.abc import Callable, Mapping
from typing import Final

from memoradb.core.text.lazy_patterns import lazy_pattern

from .stemming import snowball


class Orthography(dict[int, str]):
    """A table for ``str.translate`` that is filled on demand. It also turns the digits of every script into 0 to 9.

    Args:
        unified: returns the usual spelling of a letter.
        root: returns the stem that all spellings of a word share. It is indexed beside Snowball's.
        without_article: returns a unified word without the prefixes that a search for its beginning leaves out.
    """

    def __init__(
        self,
        unified: Callable[[str], str] = str,
        root: Callable[[str], str] | None = None,
        without_article: Callable[[str], str] = str,
    ) -> None:
        self._unified, self.root, self.without_article = unified, root, without_article

    def __missing__(self, code: int) -> str:
        letter = chr(code)
        found = str(unicodedata.decimal(letter)) if letter.isdecimal() else self._unified(letter)
        if code <= 0xFFFF:  # which bounds the table
            self[code] = found
        return found

    def __call__(self, word: str) -> str:
        """Return a word in the unified spelling."""
        return word if word.isascii() else word.translate(self) or word


def _replacing(letters: Mapping[str, str]) -> Callable[[str], str]:
    """Return a function that replaces a letter. One that Unicode composes of a base and a mark counts as these two."""

    def unified(letter: str) -> str:
        parts = unicodedata.normalize("NFD", letter)
        if letter in letters or letters.keys().isdisjoint(parts):
            return letters.get(letter, letter)
        return unicodedata.normalize("NFC", "".join([letters.get(part, part) for part in parts]))

    return unified


DIGITS: Final = Orthography()

# --- Arabic script

_ARABIC_LETTERS: Final = {"آ": "ا", "أ": "ا", "إ": "ا", "ى": "ي", "ة": "ه"}
_PERSIAN_LETTERS: Final = {"ی": "ي", "ے": "ي", "ک": "ك", "ہ": "ه", "ۀ": "ه", "\N{ARABIC HAMZA ABOVE}": ""}
_ARTICLE: Final = lazy_pattern("^(?:(?:[وبكف]?ال|لل)(?=..)|و(?=...))")
"""The article, also after a conjunction or preposition, or the conjunction *wa* alone."""
_ARABIC_SUFFIXES: Final = ("ها", "ان", "ات", "ون", "ين", "يه", "ه", "ي")


def _without_article(word: str) -> str:
    return _ARTICLE.sub("", word)


def _arabic_root(word: str) -> str:
    root = _without_article(ARABIC(word))
    for suffix in _ARABIC_SUFFIXES:
        if len(root) >= len(suffix) + 2:
            root = root.removesuffix(suffix)
    return root


ARABIC: Final[Orthography] = Orthography(_replacing(_ARABIC_LETTERS), _arabic_root, _without_article)
PERSIAN: Final[Orthography] = Orthography(_replacing(_ARABIC_LETTERS | _PERSIAN_LETTERS), lambda word: PERSIAN(word))

# --- Hindi

_ANUSVARA: Final = "\N{DEVANAGARI SIGN ANUSVARA}"
_VIRAMA: Final = "\N{DEVANAGARI SIGN VIRAMA}"
_HINDI_LETTERS: Final = {
    "\N{DEVANAGARI SIGN NUKTA}": "",
    "\N{DEVANAGARI SIGN CANDRABINDU}": _ANUSVARA,
    _VIRAMA: "",
    # Long vowels, and those for English sounds, are written as the short ones: first the letters, then their signs.
    **dict(zip("आईऊऐऍऎऔऑऒ", "अइउएएएओओओ", strict=True)),
    **dict(zip("\u0940\u0942\u0948\u0945\u0946", "\u093f\u0941\u0947\u0947\u0947", strict=True)),
    **dict.fromkeys("\u094c\u0949\u094a", "\u094b"),
}
_BEFORE_STEMMING: Final = Orthography(_replacing(_HINDI_LETTERS))
_NASALS: Final = dict.fromkeys((_ANUSVARA, "\N{DEVANAGARI SIGN CANDRABINDU}"), "न")
"""The signs stand for *na* without its vowel. Writing that letter for them keeps a prefix that ends in it."""
_SHORT_VERB: Final = lazy_pattern("(.[\u0947\u094b])(?:कर|[नत][\u093e\u093f\u0947])")
"""A form of a verb such as *lena* or *hona*. Snowball removes these endings only after a consonant."""


def _hindi_root(word: str) -> str:
    word = _BEFORE_STEMMING(word.replace("न" + _VIRAMA, _ANUSVARA))
    return HINDI(snowball("hindi", verb[1] if (verb := _SHORT_VERB.fullmatch(word)) else word))


HINDI: Final[Orthography] = Orthography(_replacing(_HINDI_LETTERS | _NASALS), _hindi_root)

# --- Latin script

_NAMED_LETTERS: Final = {"ETH": "d", "THORN": "th", "ENG": "n", "KRA": "q", "SCHWA": "a", "WYNN": "w", "YOGH": "z"}
"""The letters whose Unicode name is no letter of ASCII."""


def _ascii_letter(letter: str) -> str:
    """Return the base letters in a name such as LATIN SMALL LETTER H WITH STROKE."""
    name = unicodedata.name(letter, "").partition(" WITH ")[0].split()
    for word in name if name[:1] == ["LATIN"] else ():
        if len(word) <= 2 or word in _NAMED_LETTERS:
            return _NAMED_LETTERS.get(word, word.lower())
    return letter


ASCII: Final = Orthography(_ascii_letter)
