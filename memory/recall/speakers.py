"""Encode speakers, and recognise their names in a question."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from .patterns import MONTHS
from .words import STOP, fold, tokens

NOBODY: Final = -1
"""Speaker code of a memory without a speaker."""
UNKNOWN: Final = -2
_ROLES: Final = frozenset(("user", "assistant", "system", "tool", "human", "ai", "me", "you"))
"""Generic speaker labels, which are never matched as names."""
_AMBIGUOUS: Final = STOP | frozenset(MONTHS) | frozenset("art bill grace hope joy mark rich rose".split())
"""Names that are also ordinary words. They match a speaker only when capitalised."""


def role_of(speaker: str | None, role: str | None) -> str:
    """Return ``role`` if given, else ``assistant`` for a speaker of that name and ``person`` for any other.

    >>> role_of("Assistant", None), role_of("Ann", None), role_of("Ann", "assistant")
    ('assistant', 'person', 'assistant')
    """
    if role is None:
        return "assistant" if speaker is not None and speaker.casefold() == "assistant" else "person"
    return role


class Speakers:
    """A case-insensitive dictionary of speakers. It is append-only, so index versions can share it."""

    def __init__(self) -> None:
        self._numbers: dict[str, int] = {}
        self._by_word: dict[str, tuple[int, ...]] = {}
        self._words: list[frozenset[str]] = []
        self.names: list[str] = []
        """Names by code, in the spelling first seen."""

    def number(self, name: str | None) -> int:
        """Return a speaker's code, assigning one if the name is new."""
        if name is None:
            return NOBODY
        folded = name.casefold()
        known = self._numbers.get(folded)
        if known is not None:
            return known
        words = frozenset(map(fold, tokens(name)))
        number = len(self._words)
        self._words.append(words)
        self.names.append(name)
        if folded not in _ROLES:
            for word in words:
                self._by_word[word] = (*self._by_word.get(word, ()), number)
        self._numbers[folded] = number
        return number

    def find(self, name: str) -> int:
        """Return a speaker's code, or ``UNKNOWN``."""
        return self._numbers.get(name.casefold(), UNKNOWN)

    def named_in(self, asked: Sequence[str], speaks: Callable[[int], bool]) -> dict[int, frozenset[str]]:
        """Map the codes of the speakers named in a question to the words that name them.

        A partial name ("Ann" for "Ann Lee") matches unless the question contains some speaker's full name.

        Args:
            asked: the question's tokens.
            speaks: tests whether a speaker occurs in the index version being searched.
        """
        said = {fold(token) for token in asked if fold(token) not in _AMBIGUOUS or token[0].isupper()}
        some = {number for word in said for number in self._by_word.get(word, ()) if speaks(number)}
        whole = {number for number in some if self._words[number] <= said}
        return {number: self._words[number] & said for number in whole or some}
