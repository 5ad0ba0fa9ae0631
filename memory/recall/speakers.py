"""Recognise the names of speakers in a question."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from memoradb.core.pieces import ITEMS
from memoradb.storage.text.analyzer import analyzer
from memoradb.storage.text.tokens import fold, tokens

from ..text.memo import memoized
from .patterns import MONTHS

_ROLES: Final = frozenset(("user", "assistant", "system", "tool", "human", "ai", "me", "you"))
"""Generic speaker labels, which are never matched as names."""
_AMBIGUOUS: Final = (
    analyzer("conversation").stop_words
    | frozenset(MONTHS)
    | frozenset("art bill grace hope joy mark rich rose".split())
)
"""Names that are also ordinary words. They match a speaker only when capitalised."""


@memoized
def _words(name: str) -> frozenset[str]:
    return frozenset(() if name.casefold() in _ROLES else map(fold, tokens(name)))


def named_in(asked: Sequence[str], speakers: Iterable[str], speaks: Callable[[str], bool]) -> dict[str, frozenset[str]]:
    """Map the speakers named in a question to the words that name them. Of several spellings, the first is used.

    A partial name ("Ann" for "Ann Lee") matches unless the question contains some speaker's full name.

    Args:
        asked: the question's tokens.
        speakers: the names that may occur.
        speaks: tests whether a speaker has a passage among those searched.
    """
    said = {word for token in asked if (word := fold(token)) not in _AMBIGUOUS or token[0].isupper()}
    spellings: dict[str, str] = {}
    for name in speakers:
        if not said.isdisjoint(_words(name[:ITEMS])):
            spellings.setdefault(name.casefold(), name)
    some = {name: _words(name[:ITEMS]) for name in spellings.values() if speaks(name)}
    whole = {name: words for name, words in some.items() if words <= said}
    return whole or {name: words & said for name, words in some.items()}
