"""Guess whether a text is German, French or Spanish rather than English.

Each token votes for the languages in which it is a common word, or else for those whose spelling it has.

The analyzer ``conversation`` adds the stems of that language to the English ones, tagged as in ``haus/g``. A question
tries every language that it could be in, so one word is enough.
"""

from __future__ import annotations

import re
from typing import Final

from .stemming import WORD_MAX
from .stop_words import STOP_LISTS

LANGUAGES: Final = {"g": "german", "f": "french", "s": "spanish"}
"""The languages by the letter that stands for a vote. ``e`` is a vote for English."""

_COMMON: Final = {
    vote: frozenset(f"{STOP_LISTS[name]} {more}".split())
    for vote, name, more in (
        ("e", "conversation", "all out like new now one get got hey hi thanks yes see take good great"),
        ("g", "german", "heute gestern morgen gern gerne immer oft viel viele zwei drei alle jeden neue alte gibt"),
        (
            "f",
            "french",
            "hier demain souvent toujours beaucoup deux trois chaque bien aime fait veut "
            "lundi mardi mercredi jeudi vendredi samedi dimanche matin soir jamais va faut peut",
        ),
        ("s", "spanish", "hoy ayer siempre nunca mucho muchos dos tres cada bien gusta tiene tengo quiero quiere"),
    )
}
_ALSO_ENGLISH: Final = frozenset(
    "man war die hat bin den dir im um son ton pour par plus sans dont ma eu ai est c j l n y e o u era sin con soy "
    "hay ha ya al yo la las los".split()
)
_SPELLING: Final = re.compile(
    r"(?P<g>.*[äöüß].*|.{3,}(?:ungen|[hk]eit|lich|isch|iert|cht)(?:e[nmrs]?)?|sch[lmnrw].+)"
    r"|(?P<f>.*[àâçèêëîôùûœ].*|.{2,}(?:aux|eux|aient|ée?s|ée))"
    r"|(?P<s>.*[áíóúñ].*|.{3,}(?:[aei]mos|ieron|aron|iendo|ciones))"
    r"|(?P<fs>.*é.*)"
)


def votes_of(token: str) -> str:
    """Return a letter for each language that a token suggests.

    ``w`` marks a weak vote: a common foreign word that is also an English word or an acronym.

    >>> votes_of("de"), votes_of("Häuser"), votes_of("hat"), votes_of("table")
    ('fs', 'g', 'gw', '')
    """
    word = token[:WORD_MAX].lower()
    if votes := "".join([vote for vote, words in _COMMON.items() if word in words]):
        is_weak = "e" not in votes and (word in _ALSO_ENGLISH or token.isupper())
        return votes + "w" if is_weak else votes
    spelling = _SPELLING.fullmatch(word)
    return (spelling and spelling.lastgroup) or ""


def stop_lists_for(votes: str) -> list[str]:
    """Return the stop lists for a text with these votes. English wins ties, and Russian has its own letters."""
    leaders = leading(votes.replace("w", "e"))
    return ["russian", *(["conversation"] if "e" in leaders else map(LANGUAGES.__getitem__, leaders))]


def leading(votes: str) -> str:
    """Return the letters of the languages that have the most votes; all of them if there is no vote."""
    counts = list(map(votes.count, "egfs"))
    most = max(counts)
    return "".join([vote for vote, count in zip("egfs", counts, strict=True) if count == most])
