"""Find a text as whole words, as an erasure does, and tell that from a match inside a word or with other accents.

Case, white space and the encoding of accents never count. A word ends at whatever is no letter or digit, at a change
of case as in ``annSmith``, and between a letter and a digit. In some scripts a word may end anywhere.
"""

from __future__ import annotations

from itertools import accumulate
from typing import Final
from unicodedata import category, normalize

from memoradb.core.text.lazy_patterns import lazy_pattern

_UNDIVIDED: Final = lazy_pattern(
    "["
    "\u0590-\u074f\u0750-\u077f\u0870-\u08ff"  # Hebrew, Arabic, Syriac
    "\u0e00-\u0fff\u1000-\u109f\u1780-\u17ff"  # Thai, Lao, Tibetan, Burmese, Khmer
    "\u1200-\u139f"  # Ethiopic
    "\u1950-\u19df\u1a20-\u1aaf\u1b00-\u1b7f\ua980-\ua9df"  # the Tai scripts, Balinese, Javanese
    "\u3005-\u3007\u3040-\u312f\u31a0-\u31ff\u3400-\ua4cf\uf900-\ufaff\U00020000-\U0003ffff"  # Japanese, Chinese, Yi
    "\u1100-\u11ff\uac00-\ud7ff"  # Korean
    "]"
)
"""The scripts that have no blanks, or attach particles to a name."""
_ACCENTS: Final = lazy_pattern("[\xad\u0300-\u036f\u0591-\u05bd\u05bf\u05c1\u05c2\u05c7\u0640\u064b-\u065f\u0670]")
"""With the soft hyphen, and the optional vowels of Hebrew and Arabic. Other scripts' marks count as letters."""
_STROKED: Final = {"ø": "o", "ł": "l", "đ": "d", "ħ": "h"}
"""The letters whose accent Unicode does not take apart."""
_AFTER_ESCAPE: Final = lazy_pattern("(?<=%[0-9A-F]{2})")
"""As in ``to=bo%2Cann``."""
_IN_NEGATION: Final = lazy_pattern(r"(?i)(?<=n)['\u2019]t\b")
"""Any other apostrophe ends a word, but "don't" does not mention Don."""
_JSON_ESCAPE: Final = lazy_pattern(r"\\(?:u00[01][0-9a-f]|[bfnrt]|(.))")


class Words:
    """Some texts that are searched for.

    >>> [Words("Ann").are_in(text) for text in ("ANN's", "getAnn_2", "Ann은", "planned", "Änn")]
    [True, True, True, False, False]
    >>> [Words("Ann").are_near(text) for text in ("ANN's", "planned", "Änn", "An")]
    [True, True, True, False]
    """

    def __init__(self, *texts: str) -> None:
        self._folded = [folded for text in texts if (folded := _folded(_spaced(text)))]
        bare = [bare for folded in self._folded if (bare := _without_accents(folded).strip())]
        self._longest = [max(text.split(), key=len) for text in bare]
        self._bare = list(map(_spaced, bare))

    def are_in(self, text: str) -> bool:
        """Return whether a text has one of them as whole words."""
        if not self.are_near(text):
            return False
        spaced = _spaced(text)
        return any(_has_whole(spaced, sought) for sought in self._folded)

    def are_near(self, text: str) -> bool:
        """Return whether a text has one of them, even if only inside a word or with other accents."""
        bare = text.lower() if text.isascii() else _without_accents(text)
        # One word rules out most texts, and is far quicker to find than their white space is to even out.
        if not any(map(bare.__contains__, self._longest)):
            return False
        return any(map(_spaced(bare).__contains__, self._bare))

    def are_all_of(self, text: str) -> bool:
        """Return whether a text is one of them, and nothing more."""
        return _folded(_spaced(text)) in self._folded


def without_escapes(json: str) -> str:
    r"""Return a JSON text in a form to search, in which an escape does not run into the next word.

    >>> print(without_escapes(r'"Hi\nann, see \"C:\\new\""'))
    "Hi ann, see "C:\new""
    """
    return _JSON_ESCAPE.sub(lambda escape: escape[1] or " ", json) if "\\" in json else json


def _spaced(text: str) -> str:
    return " ".join(normalize("NFKC", text).replace("\N{SOFT HYPHEN}", "").split())


def _folded(text: str) -> str:
    # Turkish pairs its capitals and small letters of `i` otherwise, and the language is unknown.
    return text.replace("\u0130", "i").replace("\u0131", "i").casefold()


def _without_accents(text: str) -> str:
    """Return a text folded, and decomposed: a Korean syllable is still in parts."""
    bare = _ACCENTS.sub("", _folded(normalize("NFKD", text)))
    for letter, base in _STROKED.items():
        bare = bare.replace(letter, base)
    return bare


def _has_whole(text: str, sought: str) -> bool:
    folded = _folded(text)
    # Boundaries depend on the case, so they are judged in the text itself, where `ß` is one character and not two.
    offsets = None
    if len(folded) != len(text):
        starts = accumulate((len(_folded(character)) for character in text), initial=0)
        offsets = {start: offset for offset, start in enumerate(starts)}
    start = folded.find(sought)
    while start >= 0:
        ends = (start, start + len(sought))
        if offsets is not None:
            ends = map(offsets.get, ends)
        if all(end is not None and _is_boundary(text, end) for end in ends):
            return True
        start = folded.find(sought, start + 1)
    return False


def _is_boundary(text: str, offset: int) -> bool:
    """Return whether a word may begin or end before the character at an offset."""
    if offset in (0, len(text)) or _AFTER_ESCAPE.match(text, offset):
        return True
    base = offset - 1
    while base and _is_mark(text[base]):
        base -= 1
    before, after = text[base], text[offset]
    if before.isdigit() and after.isdigit():
        return False
    if _UNDIVIDED.match(before) or _UNDIVIDED.match(after):
        return True
    if not before.isalpha():
        return True
    if not after.isalpha():
        return not (_is_mark(after) or _IN_NEGATION.match(text, offset))
    if not after.isupper():
        return False
    if not before.isupper():
        return True
    # The last of several capitals begins a word in `HTMLPage`, but not in the plural `URLs`.
    rest = text[offset + 1 : offset + 3]
    return rest[:1].islower() and (rest[0] != "s" or rest[1:].islower())


def _is_mark(character: str) -> bool:
    return category(character).startswith("M")
