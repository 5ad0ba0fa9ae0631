r"""Parser for Lucene's regular expressions, which match whole words.

    a|b  a&b  ~a        either, both, anything else     a?  a*  a+  a{2,3}      repetition
    .  [a-c]  [^a]      one letter                      \d \s \w  \D \S \W      classes of ASCII
    @  #                any text, no text               "a.b"  \.               no operators
    (a)                 grouping                        <1-12>                  a number in a range

There are no anchors, and an operator where a letter is expected stands for itself.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from memoradb.core.errors import ArgumentError

from .automaton import ANY_LETTER, ANYTHING, EMPTY, NOTHING, Automaton, Expressions, too_complex

_REPETITIONS: Final = {"?": (0, 1), "*": (0, None), "+": (1, None)}
_SYMBOLS: Final = {".": ANY_LETTER, "@": ANYTHING, "#": NOTHING}
_CLASSES: Final = {"d": ("09",), "s": ("  ", "\t\n", "\r\r"), "w": ("az", "AZ", "09", "__")}
"""The first and last letter of each range."""


class Regex:
    """A parsed expression. ``spell`` returns letters as the searched words spell them.

    Raises:
        ArgumentError: it is malformed.
        LimitError: it is too complex.
    """

    def __init__(self, text: str, spell: Callable[[str], str] = str) -> None:
        self._text, self._at, self._spell, self._make = text, 0, spell, Expressions()
        try:
            self._whole = self._union() if text else EMPTY
        except RecursionError:
            raise too_complex() from None
        self._expect(r"\Z")

    def automaton(self) -> Automaton:
        """Return the automaton that accepts the matching words."""
        return self._make.automaton(self._whole)

    def _take(self, pattern: str) -> re.Match[str] | None:
        if found := re.compile(pattern, re.DOTALL | re.ASCII).match(self._text, self._at):
            self._at = found.end()
        return found

    def _expect(self, pattern: str) -> re.Match[str]:
        if found := self._take(pattern):
            return found
        raise self._malformed()

    def _malformed(self) -> ArgumentError:
        return ArgumentError(f"A regular expression is malformed at character {self._at + 1}.")

    def _union(self) -> int:
        parts = [self._intersection()]
        while self._take(r"\|"):
            parts.append(self._intersection())
        return self._make.any_of(parts)

    def _intersection(self) -> int:
        parts = [self._sequence()]
        while self._take("&"):
            parts.append(self._sequence())
        return self._make.all_of(parts)

    def _sequence(self) -> int:
        parts = [self._repetition()]
        while self._take("(?=[^)|&])"):
            parts.append(self._repetition())
        return self._make.sequence(parts)

    def _repetition(self) -> int:
        part = self._atom()
        while sign := self._take("[?*+{]"):
            least, most = _REPETITIONS.get(sign[0]) or self._counts()
            part = self._make.repeated(part, least, most)
        return part

    def _counts(self) -> tuple[int, int | None]:
        least, comma, most = self._expect(r"(\d{1,10}+)(,?)(\d{0,10})\}").groups()
        return int(least), None if comma and not most else int(most or least)

    def _atom(self) -> int:
        make, sign = self._make, self._take(r'\(\)|[~(\["<.@#]')
        if sign is None:
            return self._named_class() or make.text(self._spell(self._letter()))
        match sign[0]:
            case "()":
                return EMPTY
            case "~":
                return make.other_than(self._atom())
            case "(":
                inner = self._union()
                self._expect(r"\)")
                return inner
            case "[":
                return self._class()
            case '"':
                return make.text(self._spell(self._expect('([^"]*)"')[1]))
            case "<":
                return self._number(*sorted(self._expect(r"(\d{1,10})-(\d{1,10})>").groups(), key=int))
            case symbol:
                return _SYMBOLS[symbol]

    def _letter(self) -> str:
        return self._expect(r"\\?+(.)")[1]

    def _class(self) -> int:
        is_negated, parts = self._take(r"\^"), list[int]()
        while not (parts and self._take(r"\]")):
            parts.append(self._named_class() or self._range())
        letters = self._make.any_of(parts)
        return self._other_letter(letters) if is_negated else letters

    def _range(self) -> int:
        low = self._letter()
        high = self._letter() if self._take("-") else low
        first, last = self._spell(low), self._spell(high)
        if len(first) == len(last) == 1 and first <= last:
            return self._make.between(first, last)
        if low > high:
            raise self._malformed()
        return self._make.between(low, high)

    def _named_class(self) -> int | None:
        if (name := self._take(r"\\([dswDSW])")) is None:
            return None
        letters = self._make.any_of(self._make.between(*ends) for ends in _CLASSES[name[1].lower()])
        return self._other_letter(letters) if name[1].isupper() else letters

    def _other_letter(self, letters: int) -> int:
        return self._make.all_of((ANY_LETTER, self._make.other_than(letters)))

    def _number(self, low: str, high: str) -> int:
        """Match a number in a range: of the same width if its ends have one, and otherwise with any leading zeros."""
        if len(low) == len(high):
            return self._digits(low, high)
        make, least, most = self._make, int(low), int(high)
        widths = range(len(str(least)), len(str(most)) + 1)
        numbers = [self._digits(f"{least:0{width}}", str(min(most, 10**width - 1))) for width in widths]
        return make.sequence((make.repeated(make.text("0"), 0, None), make.any_of(numbers)))

    def _digits(self, low: str, high: str) -> int:
        """Match the strings of digits between two of the same length."""
        make, rest = self._make, len(low) - 1
        if not low.strip("0") and not high.strip("9"):
            return make.repeated(make.between("0", "9"), len(low), len(low))
        ways: list[int] = []
        for digit in map(str, range(int(low[0]), int(high[0]) + 1)):
            least = low[1:] if digit == low[0] else "0" * rest
            most = high[1:] if digit == high[0] else "9" * rest
            ways.append(make.sequence((make.text(digit), self._digits(least, most))))
        return make.any_of(ways)
